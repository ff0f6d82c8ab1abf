package catalog

import "github.com/tradepost-crm/tradepost/crm"

// activity is a logged interaction or a task, such as a call, an email or a meeting. Activities are
// normally append-only, except that tasks are marked as completed.
func activity() *crm.Entity {
	return &crm.Entity{ID: Activity, Name: "activity", Label: "Activity", Plural: "Activities",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "account",
		Title: []string{"subject"},
		Indexes: []crm.Index{
			{ID: 1, Fields: []string{"account", "at"}},
			{ID: 2, Fields: []string{"owner", "done", "due_date"}},
			{ID: 3, Fields: []string{"queue", "done", "due_date"}},
			{ID: 4, Fields: []string{"done", "due_date"}},
			{ID: 5, Fields: []string{"done", "remind_at"}},
			{ID: 6, Fields: []string{"kind", "done", "due_date", "at"}},
			{ID: 7, Fields: []string{"direction", "at"}},
		},
		Fields: []*crm.Field{
			externalID("ActivityId", "TaskId", "EventId", "Legacy ID"),
			owner("Activity owner", "Sales rep"),
			choice(18, "kind", "Type", required, defaultValue("note"), options("call", "email", "meeting", "letter", "fax", "web_form", "chat", "note", "task"),
				alias("Activity type", "TaskSubtype")),
			text(19, "subject", "Subject", searchable, maxBytes(255), alias("Activity subject", "Call subject", "Name")),
			text(20, "body", "Description", searchable, maxBytes(crm.MaxLongText), alias("Comments", "Notes", "Message", "Text")),
			instant(21, "at", "Date", required, indexed, alias("ActivityDate", "When", "StartDateTime", "Start time", "Activity time")),
			link(22, "account", "Account", "account", alias("AccountId", "AccountName", "Company", "Company name", "Customer")),
			link(23, "contact", "Contact", "contact", alias("ContactId", "WhoId", "Contact.Name", "Person")),
			link(24, "opportunity", "Opportunity", "opportunity", alias("OpportunityId", "Opportunity.Name", "Deal", "Deal name")),
			link(25, "case", "Case", "case", alias("CaseId", "Case number", "Ticket", "Ticket ID")),
			yesNo(26, "done", "Completed", alias("IsClosed", "Is done")),
			choice(27, "direction", "Direction", options("in", "out"), alias("CallType", "Call direction")),
			date(28, "due_date", "Due date", alias("Due", "Deadline")),
			integer(29, "duration_minutes", "Duration (min)", alias("DurationInMinutes", "Duration", "Minutes")),
			link(30, "lead", "Lead", "lead", alias("LeadId", "Lead.Name")),
			link(31, "order", "Order", "order", alias("OrderId", "OrderNumber", "Order.OrderNumber")),

			// Type-specific fields: addresses for an email, number and outcome for a call, location and end time for a
			// meeting, tracking number for a letter, pages for a fax, name and page for a web form, and channel for a
			// chat.
			email(32, "sender", "From", alias("From address")),
			text(33, "recipients", "To", maxBytes(4000), alias("To address", "Recipient")),
			text(34, "copies", "Cc", maxBytes(4000), alias("Cc address")),
			text(35, "message_id", "Message ID", indexed, maxBytes(255), alias("MessageIdentifier")),
			phone(36, "number", "Phone number", indexed, alias("Called number", "Fax number")),
			choice(37, "result", "Outcome", options("reached", "no_answer", "busy", "left_message", "failed"),
				alias("CallDisposition", "Call result", "Call outcome")),
			text(38, "location", "Location", maxBytes(1000), alias("Place", "Meeting location", "Venue")),
			instant(39, "ends_at", "End time", alias("EndDateTime")),
			text(40, "tracking_number", "Tracking number", maxBytes(120), alias("Registered no")),
			integer(41, "pages", "Pages"),
			text(42, "form", "Form", indexed, maxBytes(255), alias("Form name")),
			webAddress(43, "page", "Page URL", alias("Referrer")),
			choice(44, "channel", "Channel", alias("Chat channel", "Messenger")),

			// Task fields.
			link(45, "queue", "Queue", "queue", alias("Team")),
			instant(46, "remind_at", "Reminder", alias("ReminderDateTime")),
			choice(47, "repeat", "Repeat", options("daily", "workdays", "weekly", "monthly", "yearly"), alias("RecurrenceType", "Recurrence")),
			date(48, "repeat_until", "Repeat until", alias("RecurrenceEndDateOnly")),
			date(82, "repeat_from", "Repeat from", alias("RecurrenceStartDateOnly")),
			date(83, "original_due_date", "Original due date", derived),

			choices(89, "mentions", "Mentioned users", indexed), // their IDs

			// Fields of the emails and faxes that Tradepost sends and receives.
			choice(ActivityDelivery, "delivery", "Delivery", deliveryStates),
			text(91, "delivery_note", "Delivery details", maxBytes(1000)),
			text(92, "html", "HTML body", maxBytes(crm.MaxLongText)), // body with formatting; not safe to display: any writer can set it
			text(93, "thread", "Thread", indexed, maxBytes(36)),
			text(94, "references", "References", maxBytes(2000)), // message IDs, separated by spaces
			text(95, "blind_copies", "Bcc", maxBytes(4000)),
			email(96, "mailbox", "Mailbox"),
			choice(97, "automatic", "Automatic message", options("auto_reply", "bounce", "bulk", "generated")),
			link(98, "quote", "Quote", "quote"),
			link(99, "invoice", "Invoice", "invoice"),
			email(110, "reply_to", "Reply to"),
			yesNo(115, "authentication_failed", "Sender authentication failed"),
			yesNo(150, "marketing", "Marketing email"),
			text(151, "purpose", "Consent purpose", maxBytes(255)),        // that a marketing email needs
			email(160, "relayed_by", "Relayed by"),                        // a list or form; if it is also the sender, reply_to is the unverified author
			text(161, "loop_key", "Mail loop key", indexed, maxBytes(36)), // the same for the emails that count toward one limit
			yesNo(175, "third_party", "With a third party"),               // to or from someone other than the customer
			text(176, "included_files", "Included files", maxBytes(4000)), // IDs of other emails' files, separated by spaces

			text(156, "workflow_step", "Workflow step", indexed, maxBytes(255)), // that queued the email, as RUN/PATH

			// Fields of the calls that a phone line reports.
			choice(105, "call_status", "Call status"),
			choices(106, "call_agents", "Agents"), // IDs of the users whose phones rang
			instant(107, "answered_at", "Answered"),
			integer(108, "duration_seconds", "Duration (s)"),
		}}
}

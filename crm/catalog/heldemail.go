package catalog

import "github.com/tradepost-crm/tradepost/crm"

// HeldEmail is the entity that lists the messages of shared and support mailboxes that were not stored in full, or that
// opened no case.
const HeldEmail crm.EntityID = 160

// The states of a held email.
const (
	HeldWaiting   = "held"
	HeldAccepted  = "accepted" // the masters are to read the message again
	HeldDismissed = "dismissed"
	HeldStored    = "stored"
)

// Why an email is held.
const (
	HeldJunk        = "junk"
	HeldAutomatic   = "automatic"
	HeldOwnAddress  = "own_address"
	HeldEcho        = "echo"
	HeldSystem      = "system_email"
	HeldSenderLimit = "sender_limit"
	HeldRejected    = "rejected"
	HeldIncomplete  = "incomplete"
	HeldUnreadable  = "unreadable"
	HeldDeleted     = "deleted"
)

// MaxPreview limits the preview of a held email, in bytes.
const MaxPreview = 300

// heldEmail has no body, which stays on the mail server.
func heldEmail() *crm.Entity {
	reasons := options(HeldJunk, HeldAutomatic, HeldOwnAddress, HeldEcho, HeldSystem, HeldSenderLimit,
		HeldRejected, HeldIncomplete, HeldUnreadable, HeldDeleted)
	states := options(HeldWaiting, HeldAccepted, HeldDismissed, HeldStored)
	return &crm.Entity{ID: HeldEmail, Name: "held_email", Label: "Held email", Plural: "Held emails",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "account",
		Title:   []string{"subject"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"status", "at"}}},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			text(18, "subject", "Subject", maxBytes(255)),
			email(19, "sender", "From"),
			email(20, "mailbox", "Mailbox"),
			instant(21, "at", "Date"),
			choice(22, "reason", "Reason", reasons),
			choice(23, "status", "Status", required, defaultValue(HeldWaiting), states),
			text(24, "description", "Description", maxBytes(1000)),
			link(25, "account", "Account", "account"),
			link(26, "contact", "Contact", "contact"),
			link(27, "lead", "Lead", "lead"),
			link(28, "activity", "Activity", "activity"),         // what was stored, if anything
			text(29, "location", "Location", maxBytes(300)),      // on the mail server, as "UIDVALIDITY/UID/folder"
			link(30, "queue", "Queue", "queue"),                  // of its mailbox, if the sender is unknown
			text(31, "preview", "Preview", maxBytes(MaxPreview)), // the start of the text of spam
		}}
}

package catalog

import "github.com/tradepost-crm/tradepost/crm"

// IDs of the campaign entities.
const (
	Campaign       crm.EntityID = 102
	CampaignMember crm.EntityID = 103
)

// campaign is a marketing effort to which leads and opportunities are attributed. Package app/campaign sends its email.
func campaign() *crm.Entity {
	return &crm.Entity{ID: Campaign, Name: "campaign", Label: "Campaign", Plural: "Campaigns",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("CampaignId"),
			owner("Campaign owner"),
			text(18, "name", "Name", required, searchable, maxBytes(255), alias("Campaign name")),
			choice(19, "status", "Status", required, defaultValue("draft"), options("draft", "scheduled", "sending", "paused", "completed", "cancelled")),
			text(20, "description", "Description", searchable),
			money(21, "cost", "Cost", alias("ActualCost")),

			choice(22, "audience", "Audience", required, defaultValue("contact"), options("contact", "lead")),
			text(23, "filter", "Filter", maxBytes(8<<10)),
			text(24, "exclude", "Exclusions", maxBytes(8<<10)),                               // a filter
			text(25, "purpose", "Consent purpose", defaultValue("newsletter"), maxBytes(64)), // empty: no consent is needed
			text(26, "template", "Template", lookup(crm.LookupTemplate), indexed, maxBytes(120)),
			email(155, "sender", "Sender"), // a shared mailbox; empty: the company's address
			text(156, "sender_name", "Sender name", maxBytes(120)),
			email(27, "reply_to", "Reply-to address"),
			integer(28, "hourly_limit", "Emails per hour"),

			instant(29, "send_at", "Send date"),
			instant(30, "started_at", "Start date"), // when the list of members was complete
			instant(31, "finished_at", "End date"),
			text(32, "last_error", "Last error", maxBytes(500)),
			text(33, "checksum", "Checksum", maxBytes(64)), // of what was scheduled; its stamp is the author of the sending
			email(34, "test_to", "Test recipient"),         // set while a test is waiting to be sent
		}}
}

// campaignMember is one recipient of a campaign. Like a consent, it is stored in the territory of its contact or lead.
func campaignMember() *crm.Entity {
	return &crm.Entity{ID: CampaignMember, Name: "campaign_member", Label: "Campaign member", Plural: "Campaign members",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "contact",
		Title: []string{"email"}, Indexes: []crm.Index{{ID: 1, Fields: []string{"campaign", "status", "retry_at"}}},
		Fields: []*crm.Field{
			externalID("CampaignMemberId"),
			owner(),
			link(18, "campaign", "Campaign", "campaign", required, immutable, alias("CampaignId")),
			link(19, "contact", "Contact", "contact", immutable, alias("ContactId")),
			link(20, "lead", "Lead", "lead", immutable, alias("LeadId")),
			email(21, "email", "Email"),
			choice(22, "status", "Status", options("pending", "sent", "failed", "skipped", "unknown")),
			choice(23, "skip_reason", "Skip reason", options("excluded", "no_email", "opted_out", "suppressed",
				"no_consent", "duplicate", "unavailable", "cancelled")),
			text(24, "last_error", "Last error", maxBytes(500)),
			integer(25, "attempts", "Failed attempts"),
			instant(26, "retry_at", "Next attempt"),
			instant(27, "sent_at", "Sent date"),
			instant(28, "replied_at", "Reply date", alias("FirstRespondedDate")),
			instant(29, "bounced_at", "Bounce date"),
			instant(30, "unsubscribed_at", "Unsubscribe date"),
			instant(155, "complained_at", "Spam complaint date"),
		}}
}

// sourceCampaign is the campaign to which a lead or an opportunity is attributed.
func sourceCampaign() *crm.Field {
	return link(100, "campaign", "Campaign", "campaign")
}

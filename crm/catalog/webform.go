package catalog

import "github.com/tradepost-crm/tradepost/crm"

// webForm is a public form that creates leads or cases. Every node serves it.
func webForm() *crm.Entity {
	return &crm.Entity{ID: WebForm, Name: "web_form", Label: "Web form", Plural: "Web forms",
		Home: crm.HomeShared, Scope: crm.ScopeCompany,
		Title: []string{"title"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			text(18, "name", "Name", required, unique, ignoreCase, maxBytes(64)), // the last segment of its URL
			text(19, "title", "Title", required, searchable, maxBytes(200)),
			choice(20, "creates", "Creates", required, defaultValue("lead"), options("lead", "case")),
			yesNo(21, "active", "Active", defaultValue("true")),
			text(22, "form_fields", "Fields", required, maxBytes(2000)), // names in display order, separated by commas
			text(23, "required_fields", "Required fields", maxBytes(2000)),
			link(24, "assignee", "Assign to", "user"),
			link(25, "queue", "Queue", "queue"),
			text(26, "lead_territory", "Territory", lookup(crm.LookupTerritory), maxBytes(40)),
			link(27, "campaign", "Campaign", "campaign"),
			text(28, "consent_purpose", "Consent purpose", maxBytes(64)),
			text(29, "consent_text", "Consent text", maxBytes(2000)),
			text(30, "thank_you", "Thank-you message", maxBytes(2000)),
			webAddress(31, "redirect", "Redirect URL"),
			text(32, "locale", "Language", maxBytes(35)), // empty: the visitor's
			integer(33, "hourly_limit", "Submissions per hour", required, defaultValue("200")),
			yesNo(165, "portal", "Offer in the customer portal", defaultValue("true")), // only for cases
		}}
}

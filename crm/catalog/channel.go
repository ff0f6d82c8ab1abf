package catalog

import "github.com/tradepost-crm/tradepost/crm"

// ActivityDelivery is the field that holds the state of an email or fax that Tradepost sends.
const ActivityDelivery crm.FieldID = 90

// The values of ActivityDelivery.
const (
	DeliveryDraft   = "draft"
	DeliveryQueued  = "queued" // the masters send it once, on behalf of whoever set this value
	DeliverySent    = "sent"
	DeliveryFailed  = "failed" // certainly not sent
	DeliveryBounced = "bounced"
	DeliveryUnknown = "unknown" // the mail server's answer was lost
)

// deliveryStates has no way back from sent, so a draft that two offline nodes queue is sent once. A draft can get a
// result, because a cancellation can come too late.
func deliveryStates(f *crm.Field) {
	options(DeliveryDraft, DeliveryQueued, DeliverySent, DeliveryFailed, DeliveryBounced, DeliveryUnknown)(f)
	transitions(DeliveryDraft, DeliveryQueued, DeliverySent, DeliveryUnknown, DeliveryBounced)(f)
	transitions(DeliveryQueued, DeliveryDraft, DeliverySent, DeliveryFailed, DeliveryUnknown, DeliveryBounced)(f)
	transitions(DeliverySent, DeliveryBounced)(f)
	transitions(DeliveryFailed, DeliveryQueued)(f)
	transitions(DeliveryUnknown, DeliveryQueued, DeliverySent, DeliveryBounced)(f)
}

// messageTemplate is the text of an email or letter, with merge fields. Templates with the same name are translations.
// Names ignore case, accents and spacing, as index keys do, and fit in one.
func messageTemplate() *crm.Entity {
	return &crm.Entity{ID: MessageTemplate, Name: "message_template", Label: "Template", Plural: "Templates",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title: []string{"name", "language"},
		Fields: []*crm.Field{
			externalID("EmailTemplateId", "Legacy ID"),
			owner("Template owner"),
			text(18, "name", "Name", required, indexed, searchable, maxBytes(90), alias("Template name")),
			text(19, "language", "Language", maxBytes(35), alias("Locale")),
			text(20, "entity", "Object", maxBytes(64)),
			text(21, "subject", "Subject", maxBytes(255)),
			text(22, "body", "Body", required, maxBytes(128<<10), alias("HtmlValue")),
			choices(23, "former_names", "Former names", indexed, derived),
		}}
}

// suppression is an address that gets no automatic email. An unsubscription is an opt-out instead.
func suppression() *crm.Entity {
	return &crm.Entity{ID: Suppression, Name: "suppression", Label: "Suppressed address", Plural: "Suppressed addresses",
		Home: crm.HomeHeadOffice, Scope: crm.ScopeCompany,
		Title: []string{"email"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			email(18, "email", "Email", required, indexed, alias("Email address")),
			choice(19, "reason", "Reason", required, defaultValue("manual"), options("manual", "bounced", "complained")),
		}}
}

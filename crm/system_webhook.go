package crm

// EntityWebhook is a subscription to events. Its deliveries are queued jobs.
const EntityWebhook EntityID = 82

// Fields of a webhook.
const (
	WebhookName           FieldID = 16
	WebhookURL            FieldID = 17
	WebhookEvents         FieldID = 18 // patterns such as "account.*"
	WebhookSecret         FieldID = 19
	WebhookOldSecret      FieldID = 20
	WebhookOldSecretUntil FieldID = 21
	WebhookDisabled       FieldID = 22 // the reason; empty: enabled
	WebhookCursorRev      FieldID = 23 // with WebhookCursorIndex, the position up to which events have been queued
	WebhookCursorIndex    FieldID = 24
)

func webhookEntity() *Entity {
	return privateEntity(EntityWebhook, "webhook", "Webhook", nil,
		newField(WebhookName, "name", "Name", Text).with(unique), newField(WebhookURL, "url", "URL", Text).with(required).with(maxBytes(2000)),
		newField(WebhookEvents, "events", "Events", Choices),
		newField(WebhookSecret, "secret", "Secret", Encrypted), newField(WebhookOldSecret, "old_secret", "Previous secret", Encrypted),
		newField(WebhookOldSecretUntil, "old_secret_until", "Previous secret expires", Instant), newField(WebhookDisabled, "disabled", "Disabled", Text),
		newField(WebhookCursorRev, "cursor_rev", "Cursor revision", Integer), newField(WebhookCursorIndex, "cursor_index", "Cursor index", Integer))
}

package api

import "time"

// A NewWebhook is a request to send events to a URL.
type NewWebhook struct {
	Name   string   `json:"name"` // 1 to 64 lowercase letters, digits and hyphens
	URL    string   `json:"url"`
	Events []string `json:"events"` // such as account.created, account.*, *.erased or *.*; none if only workflows call it
}

// A Webhook sends events to a URL.
type Webhook struct {
	ID string `json:"id"`
	NewWebhook
	Disabled string `json:"disabled,omitempty"` // why nothing is sent; empty if it is enabled
	Secret   string `json:"secret,omitempty"`   // returned only when it is created or rotated
	Warning  string `json:"warning,omitempty"`  // why deliveries would fail; returned only by an edit
}

// A WebhookChange is a partial update of a webhook.
type WebhookChange struct {
	URL     *string  `json:"url,omitempty"`
	Events  []string `json:"events,omitzero"`
	Enabled *bool    `json:"enabled,omitempty"`
}

// A WebhookReplay selects the deliveries to send again.
type WebhookReplay struct {
	Since time.Time `json:"since,omitzero"` // only those that ended at or after this time
	All   bool      `json:"all,omitempty"`  // also those that succeeded
}

// A WebhookReplayResult says how many deliveries were queued again.
type WebhookReplayResult struct {
	Queued int `json:"queued"`
}

// A WebhookPayload is the body of a webhook request.
type WebhookPayload struct {
	Type      string    `json:"type"` // such as account.created, or workflow.NAME for a workflow step
	Timestamp time.Time `json:"timestamp"`
	Data      Event     `json:"data"`
}

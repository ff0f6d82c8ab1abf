package api

import "time"

// An Update describes a change to a record.
type Update struct {
	At           time.Time  `json:"at"`
	By           string     `json:"by,omitempty"` // who made the change; absent for a due date
	Record       SearchHit  `json:"record"`
	ActivityKind string     `json:"activity_kind,omitempty"` // the record's type, if it is an activity
	Fields       []string   `json:"fields,omitempty"`        // names of the changed fields; absent for a new record
	About        *SearchHit `json:"about,omitempty"`         // the record that an activity is about, or the account of another record
}

// A Notification is an update that needs the user's attention.
type Notification struct {
	Key    string `json:"key"` // the same on every node
	Kind   string `json:"kind" enum:"mention,assignment,claim_lost,request,unrouted,reply,reminder,due,undelivered,mailbox,held_email,follow"`
	Unread bool   `json:"unread"`
	Update
}

// A NotificationCount counts the caller's notifications.
type NotificationCount struct {
	Unread int `json:"unread"` // at most 100
}

// A MarkReadRequest names the notifications to mark as read.
type MarkReadRequest struct {
	Keys []string `json:"keys"` // 1 to 100
}

package api

import "time"

// The notifications that a user gets by email.
const (
	EmailNone      = "none"
	EmailReminders = "reminders" // reminders and due tasks
	EmailAll       = "all"
)

// NotificationEmail selects the notifications that the caller gets by email.
type NotificationEmail struct {
	Email string `json:"email" enum:"none,reminders,all"`
}

// NotificationSettings say how the caller is notified outside the web app.
type NotificationSettings struct {
	NotificationEmail
	MailServer     bool      `json:"mail_server" doc:"Whether head office can send email"`
	CalendarLinkAt time.Time `json:"calendar_link_at,omitzero" doc:"When the calendar link was created; absent if there is no valid one"`
}

// A CalendarLink gives a calendar program read access to a user's meetings, calls and tasks.
type CalendarLink struct {
	URL string `json:"url" doc:"Returned only once. It is a path if no master has a URL."`
}

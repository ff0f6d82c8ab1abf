package api

// An AgendaItem is a task, a reminder or a case deadline.
type AgendaItem struct {
	Kind    string `json:"kind" enum:"task,reminder,respond,resolve"`
	Due     string `json:"due"` // a date for a task; otherwise RFC 3339 in the assignee's time zone
	Overdue bool   `json:"overdue"`
	Entity  string `json:"entity"`
	ID      string `json:"id"`
	Title   string `json:"title"`
	Account string `json:"account,omitempty"` // the account's title
}

package api

// A Duty is something that is to be done by some time.
type Duty struct {
	What    string `json:"what" enum:"task,reminder,answer,solve"`
	By      string `json:"by"` // a date of a task, else RFC 3339 in the time zone of whom it is for
	Late    bool   `json:"late"`
	Entity  string `json:"entity"`
	ID      string `json:"id"`
	Title   string `json:"title"`
	Account string `json:"account,omitempty"` // its title
}

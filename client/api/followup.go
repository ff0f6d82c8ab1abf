package api

// A FollowUpText says how much of a document goes into the next one, and what is to stand there.
type FollowUpText struct {
	Lines   Fields `json:"lines,omitempty"`   // quantities by number or id of the line, nil: all that is left of it; none: of all lines
	Shipped bool   `json:"shipped,omitempty"` // an invoice: only of what has gone out
	Fields  Fields `json:"fields,omitempty"`  // of what is made
}

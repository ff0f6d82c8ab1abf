package api

// A Likeness is a record that may be the same as what a lead tells of.
type Likeness struct {
	ID      string   `json:"id"`
	Title   string   `json:"title"`
	Reasons []string `json:"reasons"` // "same name"; of an account also "Ana Silva is there"
}

// Likenesses are the records that a lead may be, the likeliest first.
type Likenesses struct {
	Accounts []Likeness `json:"accounts"`
	Contacts []Likeness `json:"contacts"`
}

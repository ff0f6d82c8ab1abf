package api

// HeldWork counts the open records of one entity that name a user in one field.
type HeldWork struct {
	Entity string `json:"entity"`
	Field  string `json:"field"`
	Count  int    `json:"count"`
	// The part of Count that the new owner could not work on, because of their role or site.
	Excluded int `json:"excluded,omitempty"`
	// The mass updates that reassign the others, if a new owner was given.
	Updates []MassUpdate `json:"updates,omitempty"`
}

// A WinOffer says how a quote would win its opportunity. It is empty unless the quote is accepted, the opportunity is
// open, and the caller may edit it.
type WinOffer struct {
	Opportunity *SearchHit `json:"opportunity,omitempty"`
	Stage       string     `json:"stage,omitempty"`  // name of the first won stage of the opportunity's pipeline
	Amount      *Money     `json:"amount,omitempty"` // the quote's total without tax; omitted if the opportunity has priced lines
}

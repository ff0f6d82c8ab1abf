package api

// A Revealed is the answer to a reveal.
type Revealed struct {
	ID    string `json:"id"`
	Field string `json:"field"`
	Value string `json:"value"` // "" if the record has none
}

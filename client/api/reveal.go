package api

// A Revealed is the answer to a reveal.
type Revealed struct {
	ID    string `json:"id"`
	Field string `json:"field"`
	Value string `json:"value"` // "" if the record has none
}

// A RevealRequest asks for the plaintext of an encrypted field.
type RevealRequest struct {
	Field  string `json:"field"`
	Reason string `json:"reason" doc:"Stored in the audit log; 1 to 500 bytes"`
}

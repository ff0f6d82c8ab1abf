package api

// A RevealResponse holds the plaintext of an encrypted field.
type RevealResponse struct {
	ID    string `json:"id"`
	Field string `json:"field"`
	Value string `json:"value"` // "" if the field has no value
}

// A RevealRequest asks for the plaintext of an encrypted field.
type RevealRequest struct {
	Field  string `json:"field"`
	Reason string `json:"reason" doc:"Stored in the audit log; 1 to 500 bytes"`
}

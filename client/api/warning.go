package api

// A Warning is a non-fatal problem with an edit that was saved.
type Warning struct {
	Field   string `json:"field"`
	Message string `json:"message"` // what is wrong and what to do; never includes the entered value
}

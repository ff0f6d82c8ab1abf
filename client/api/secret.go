package api

// A Warning is about an edit that stands.
type Warning struct {
	Field   string `json:"field"`
	Message string `json:"message"` // what is wrong and what to do; never what was entered
}

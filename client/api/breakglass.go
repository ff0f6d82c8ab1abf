package api

// A BreakGlassRequest asks for temporary access to an extra role.
type BreakGlassRequest struct {
	Role    string `json:"role"`
	Reason  string `json:"reason"`
	Ticket  string `json:"ticket,omitempty"`
	Minutes int    `json:"minutes,omitempty"` // at most 60; 0 means 60
}

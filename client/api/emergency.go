package api

// An EmergencyText asks for a role for a while.
type EmergencyText struct {
	Role    string `json:"role"`
	Reason  string `json:"reason"`
	Ticket  string `json:"ticket,omitempty"`
	Minutes int    `json:"minutes,omitempty"` // 60 at most, which 0 means too
}

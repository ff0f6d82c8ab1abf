package api

// A LeadMatch is an existing account or contact that may match a lead.
type LeadMatch struct {
	ID      string   `json:"id"`
	Title   string   `json:"title"`
	Reasons []string `json:"reasons"` // such as "same name"; an account can also match through one of its contacts
}

// LeadMatches are the possible matches for a lead, most likely first.
type LeadMatches struct {
	Accounts []LeadMatch `json:"accounts"`
	Contacts []LeadMatch `json:"contacts"`
}

package api

// A ConvertLeadRequest converts a lead into an account, a contact and optionally an opportunity.
type ConvertLeadRequest struct {
	// The id of an existing account, or NewRecord; "" creates an account only if no existing one may match the lead.
	Account       string `json:"account,omitempty"`
	Contact       string `json:"contact,omitempty"`     // like Account
	Opportunity   Fields `json:"opportunity,omitempty"` // field values for the new opportunity
	NoOpportunity bool   `json:"no_opportunity,omitempty"`
}

// NewRecord is the value of ConvertLeadRequest.Account or Contact that asks for a new record instead of
// naming an existing one.
const NewRecord = "new"

package api

// A ConversionText says what a lead is to become.
type ConversionText struct {
	Account     string `json:"account,omitempty"`     // id of one that there is, or NewRecord; "": a new one, unless there may be one
	Contact     string `json:"contact,omitempty"`     // the same
	Opportunity Fields `json:"opportunity,omitempty"` // what is known of it
	NoDeal      bool   `json:"no_opportunity,omitempty"`
}

// NewRecord, in place of an id in a ConversionText, asks for a new record.
const NewRecord = "new"

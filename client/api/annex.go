package api

// An Annex is what the page of any record shows beside its fields.
type Annex struct {
	Files     []FileText  `json:"files"`     // the last one first
	Attention []Attention `json:"attention"` // the first page of what is open, the newest first
}

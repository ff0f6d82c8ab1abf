package crm

// KindCollision is the kind of review item that reports concurrent edits which together break an
// invariant that spans records, such as two credit notes that add up to more than their invoice.
const KindCollision = "collision"

// A Remedy is one way to resolve a collision. A review item stores its remedies as a JSON array.
type Remedy struct {
	Action string   `json:"action"` // what the remedy does to the record, such as void or restore
	Entity string   `json:"entity"`
	Record string   `json:"record"`
	Ops    []OpJSON `json:"ops,omitempty"` // the edit that applies the remedy
}

// ResolutionRepaired is the resolution of a collision that closed itself, because a later edit repaired
// its records.
const ResolutionRepaired = "repaired"

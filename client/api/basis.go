package api

// Basis is embedded in every result that counts, sums or analyzes records.
type Basis struct {
	Coverage *Coverage `json:"coverage,omitempty" doc:"The part of the company's records that the result covers; absent if it covers all"`
}

// Covers returns b.Coverage, for code that handles several types of results.
func (b Basis) Covers() *Coverage { return b.Coverage }

// A Coverage describes a part of the company's records. It has Territories, Owners or both.
type Coverage struct {
	Territories []CoveredTerritory `json:"territories,omitempty" doc:"Sorted by code. The shared territory is always covered, and is listed only if no other is."`
	LimitedBy   string             `json:"limited_by,omitempty" enum:"branch,role" doc:"Why other territories are missing. A role still shows their records that belong to the caller's team or are shared with the caller."`
	Owners      string             `json:"owners,omitempty" enum:"own,team" doc:"Set if the role shows only the records of the caller or of the caller's team, and those shared with the caller"`
}

// A CoveredTerritory is a territory in a Coverage.
type CoveredTerritory struct {
	Code string `json:"code"`
	Name string `json:"name"`
}

// SalesBasis is the Basis of an analysis of sales.
type SalesBasis struct {
	Basis
	Source string `json:"source,omitempty" enum:"orders,invoices" doc:"The documents that were analyzed: placed orders, or issued invoices with revenue net of issued credit notes"`
}

// SalesSource returns b.Source, for code that handles several types of results.
func (b SalesBasis) SalesSource() string { return b.Source }

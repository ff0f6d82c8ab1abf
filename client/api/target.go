package api

// A TargetsQuery selects the months and users of a [TargetReport].
type TargetsQuery struct {
	Month  string `query:"month" doc:"First month, such as 2027-01; the current one by default"`
	Months int    `query:"months" minimum:"1" maximum:"36" doc:"Number of months; 1 by default"`
	Site   string `query:"site" doc:"Only the users of the site with this name"`
}

// A TargetReport compares the opportunities of each salesperson with their targets.
type TargetReport struct {
	Basis
	From         string        `json:"from" doc:"First day"`
	To           string        `json:"to" doc:"Last day"`
	Currency     string        `json:"currency,omitempty"`
	Rows         []TargetRow   `json:"rows" doc:"Sorted by name. Opportunities without an owner come last."`
	Total        TargetRow     `json:"total"`
	Undated      DealCount     `json:"undated" doc:"Won opportunities that are in no month, because they have no close date"`
	MissingRates []MissingRate `json:"missing_rates,omitempty"`
}

// A TargetRow holds the figures of one salesperson, or their total.
type TargetRow struct {
	User        string   `json:"user,omitempty" doc:"ID of the user"`
	Name        string   `json:"name,omitempty"`
	Deactivated bool     `json:"deactivated,omitempty"`
	Target      string   `json:"target,omitempty" doc:"Sum of the monthly targets, as a decimal; absent if there is none"`
	Won         DealSum  `json:"won" doc:"Won opportunities whose close date is in the period"`
	Pipeline    DealSum  `json:"pipeline" doc:"Open opportunities whose close date is in the period"`
	Open        DealSum  `json:"open" doc:"All open opportunities"`
	Attainment  *float64 `json:"attainment,omitempty" doc:"Won divided by target"`
}

// A DealSum is the amount of some opportunities.
type DealSum struct {
	Amount string `json:"amount" doc:"A decimal"`
	Filter string `json:"filter" doc:"Selects the opportunities"`
}

// A TargetInput sets the same target for consecutive months.
type TargetInput struct {
	User   string `json:"user" doc:"ID of the user"`
	Month  string `json:"month" doc:"First month, such as 2027-01"`
	Months int    `json:"months,omitempty" doc:"Number of months, up to 36; 1 by default"`
	Amount string `json:"amount" doc:"For each month, such as 20000 or 20000 EUR. Empty removes the target."`
}

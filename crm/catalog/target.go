package catalog

import "github.com/tradepost-crm/tradepost/crm"

// salesTarget is the amount that a user should win in one month. Its ID is derived from both, so there is only one.
func salesTarget() *crm.Entity {
	return &crm.Entity{ID: SalesTarget, Name: "sales_target", Label: "Sales target", Plural: "Sales targets",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title: []string{"month"},
		Fields: []*crm.Field{
			externalID("Legacy ID"),
			owner(),
			link(18, "user", "Salesperson", "user", required, immutable, alias("QuotaOwnerId", "Sales rep")),
			date(19, "month", "Month", required, immutable, indexed, alias("StartDate")), // any day of it
			money(20, "amount", "Amount", alias("QuotaAmount", "Quota", "Target", "Goal")),
		}}
}

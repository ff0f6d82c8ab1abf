package api

import "github.com/tradepost-crm/tradepost/crm"

// A DashboardSummary describes a dashboard without its cards.
type DashboardSummary struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Shared bool   `json:"shared,omitempty"`
	Owner  string `json:"owner,omitempty"` // the user who owns the dashboard
}

// A Dashboard is a dashboard with the current results of its reports.
type Dashboard struct {
	DashboardSummary
	Cards []DashboardCard `json:"cards"` // in display order
}

// A DashboardCard is a widget: one report on a dashboard. Result is set if the report ran, and Problem if
// it failed.
type DashboardCard struct {
	ID       string        `json:"id"`
	Position string        `json:"position"`
	Width    int64         `json:"width"` // in grid columns, out of four
	Report   SavedReport   `json:"report"`
	Result   *ReportResult `json:"result,omitempty"`
	Problem  *Problem      `json:"problem,omitempty"`
}

// MailStatus says whether a node can send scheduled reports.
type MailStatus struct {
	Mail bool       `json:"mail"`
	Node crm.NodeID `json:"node"`
}

package api

import "github.com/tradepost-crm/tradepost/crm"

// A DashboardText is a page of reports.
type DashboardText struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Shared bool   `json:"shared,omitempty"`
	By     string `json:"by,omitempty"` // whose dashboard it is
}

// A Dashboard is a dashboard with the current results of its reports.
type Dashboard struct {
	DashboardText
	Cards []Card `json:"cards"` // in their order
}

// A Card is the place of a report on a dashboard. It has either a result or a problem.
type Card struct {
	ID      string      `json:"id"`
	Place   string      `json:"place"`
	Width   int64       `json:"width"` // in columns, of which there are four
	Report  SavedReport `json:"report"`
	Result  *ReportText `json:"result,omitempty"`
	Problem *Problem    `json:"problem,omitempty"`
}

// MailStatus says whether a node can send scheduled reports.
type MailStatus struct {
	Mail bool       `json:"mail"`
	Node crm.NodeID `json:"node"`
}

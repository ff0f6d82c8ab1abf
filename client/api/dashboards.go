package api

// A DashboardText is a page of reports.
type DashboardText struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Shared bool   `json:"shared,omitempty"`
	By     string `json:"by,omitempty"` // whose dashboard it is
}

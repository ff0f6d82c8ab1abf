package catalog

import "github.com/tradepost-crm/tradepost/crm"

// savedReport is a report definition. It is private to its creator unless it is shared. Its text fields
// use the syntax of package report.
func savedReport() *crm.Entity {
	return &crm.Entity{ID: SavedReport, Name: "saved_report", Label: "Report", Plural: "Reports",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title:   []string{"name"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"entity", "name"}}},
		Fields: []*crm.Field{
			externalID("Report ID"),
			owner("Report owner"),
			text(18, "name", "Name", required, maxBytes(120), alias("Report name", "Title")),
			text(19, "entity", "Object", required, immutable, maxBytes(64), alias("Module")),
			text(20, "group", "Group by", maxBytes(2000)),
			text(21, "measure", "Metrics", maxBytes(4000)),
			text(22, "filter", "Filter", maxBytes(8<<10), alias("Criteria")),
			text(23, "period", "Date range", maxBytes(200)),
			text(24, "sort", "Sort by", maxBytes(500), alias("Order by")),
			integer(25, "limit", "Row limit"),
			text(26, "currency", "Currency", maxBytes(3)),
			text(27, "rate_date", "Exchange rate date", maxBytes(200)),
			choice(28, "chart", "Display as", defaultValue("table"), options("table", "pivot", "bars", "line", "funnel", "map", "number")),
			yesNo(29, "shared", "Shared", alias("Public")),
			text(30, "description", "Description", maxBytes(1000)),
			text(31, "having", "Result filter", maxBytes(2000)),
			integer(32, "top", "Top rows per group"),
		}}
}

// dashboard is a page of reports.
func dashboard() *crm.Entity {
	return &crm.Entity{ID: Dashboard, Name: "dashboard", Label: "Dashboard", Plural: "Dashboards",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("Dashboard ID"),
			owner("Dashboard owner"),
			text(18, "name", "Name", required, maxBytes(120), alias("Dashboard name", "Title")),
			yesNo(19, "shared", "Shared", alias("Public")),
			text(20, "description", "Description", maxBytes(1000)),
		}}
}

// dashboardCard positions a report on a dashboard, which is four columns wide.
func dashboardCard() *crm.Entity {
	return &crm.Entity{ID: DashboardCard, Name: "dashboard_card", Label: "Dashboard widget", Plural: "Dashboard widgets",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory, Parent: "dashboard", Owned: true,
		Title: []string{"report"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			link(18, "dashboard", "Dashboard", "dashboard", required, immutable),
			link(19, "report", "Report", "saved_report", required),
			decimal(20, "position", "Position", scale(6)),
			integer(21, "width", "Width (columns)"),
		}}
}

// reportSchedule makes one node email a report or a dashboard daily, weekly or monthly.
func reportSchedule() *crm.Entity {
	return &crm.Entity{ID: ReportSchedule, Name: "report_schedule", Label: "Scheduled report", Plural: "Scheduled reports",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title: []string{"report", "dashboard"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			link(18, "report", "Report", "saved_report", immutable),
			choice(19, "every", "Frequency", required, defaultValue("week"), options("day", "week", "month")),
			integer(20, "hour", "Hour"),
			text(21, "time_zone", "Time zone", maxBytes(64)),
			text(22, "to", "Recipients", required, maxBytes(2000)),
			choice(23, "format", "Format", required, defaultValue("pdf"), options("pdf", "csv")),
			text(24, "language", "Language", maxBytes(35)),
			integer(25, "node", "Sending node"),
			date(26, "last_run", "Last run"),
			text(27, "last_error", "Last error", maxBytes(1000)),
			link(28, "dashboard", "Dashboard", "dashboard", immutable),
			integer(150, "postponed", "Postponed recipients"), // of the last run, counted from the end of the list
		}}
}

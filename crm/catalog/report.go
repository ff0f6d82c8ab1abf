package catalog

import "github.com/tradepost-crm/tradepost/crm"

// savedReport is a report as somebody wants to see it again. It is its creator's, and
// everybody's if it is shared. Its texts are those of package report.
func savedReport() *crm.Entity {
	return &crm.Entity{ID: SavedReport, Name: "saved_report", Label: "Report", Plural: "Reports", Home: crm.HomeShared, Title: []string{"name"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"entity", "name"}}},
		Fields: []*crm.Field{
			externalID("Report ID"),
			owner("Report owner"),
			text(18, "name", "Name", required, limit(120), alias("Report name", "Title")),
			text(19, "entity", "Entity", required, fixed, limit(64), alias("Object", "Module")),
			text(20, "group", "Group by", limit(2000)),
			text(21, "measure", "Measures", limit(4000)),
			text(22, "filter", "Filter", limit(8<<10), alias("Criteria")),
			text(23, "period", "Period", limit(200)),
			text(24, "sort", "Sort by", limit(500), alias("Order by")),
			integer(25, "limit", "Rows at most"),
			text(26, "currency", "Currency", limit(3)),
			text(27, "rate_date", "Date of the exchange rate", limit(200)),
			choice(28, "shown", "Shown as", byDefault("table"), options("table", "pivot", "bars", "line", "funnel", "map", "number")),
			yesNo(29, "shared", "For everybody", alias("Public")),
			text(30, "description", "Description", limit(1000)),
		}}
}

// dashboard is a page of reports.
func dashboard() *crm.Entity {
	return &crm.Entity{ID: Dashboard, Name: "dashboard", Label: "Dashboard", Plural: "Dashboards", Home: crm.HomeShared, Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("Dashboard ID"),
			owner("Dashboard owner"),
			text(18, "name", "Name", required, limit(120), alias("Dashboard name", "Title")),
			yesNo(19, "shared", "For everybody", alias("Public")),
			text(20, "description", "Description", limit(1000)),
		}}
}

// dashboardCard is the place of a report on a dashboard that is four columns wide.
func dashboardCard() *crm.Entity {
	return &crm.Entity{ID: DashboardCard, Name: "dashboard_card", Label: "Card of a dashboard", Plural: "Cards of dashboards", Home: crm.HomeShared, Parent: "dashboard", Owned: true,
		Title: []string{"report"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			link(18, "dashboard", "Dashboard", "dashboard", required, fixed),
			link(19, "report", "Report", "saved_report", required),
			decimal(20, "place", "Place", scale(6)),
			integer(21, "width", "Width in columns"),
		}}
}

// reportSchedule has one node send a report or a dashboard by mail, once for each day, week or month.
func reportSchedule() *crm.Entity {
	return &crm.Entity{ID: ReportSchedule, Name: "report_schedule", Label: "Report by mail", Plural: "Reports by mail", Home: crm.HomeShared,
		Title: []string{"report", "dashboard"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			link(18, "report", "Report", "saved_report", fixed),
			choice(19, "every", "Every", required, byDefault("week"), options("day", "week", "month")),
			integer(20, "hour", "At (hour)"),
			text(21, "time_zone", "Time zone", limit(64)),
			text(22, "to", "To", required, limit(2000)),
			choice(23, "format", "As", required, byDefault("pdf"), options("pdf", "csv")),
			text(24, "language", "Language", limit(35)),
			integer(25, "node", "Sent by node"),
			date(26, "last_run", "Last sent for"),
			text(27, "trouble", "Trouble", limit(1000)),
			link(28, "dashboard", "Dashboard", "dashboard", fixed),
		}}
}

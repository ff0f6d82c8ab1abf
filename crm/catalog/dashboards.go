package catalog

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A builtinReport holds the definition of a saved report and its width on the dashboard.
type builtinReport struct {
	name, entity, group, measure, filter, period, sort, chart string
	width                                                     int64
}

// The web app's ready-made views use the same filters.
const (
	OpenOpportunities = `result == "open"`
	WonOpportunities  = `result == "won"`
	openCases         = `!(status in ["closed", "rejected", "duplicate"])`
	unshippedOrders   = `status in ["open", "confirmed"] && !(shipment_status in ["all", "too_much"])`
	placedOrders      = `!(status in ["draft", "cancelled"])`
	unpaidInvoices    = `status == "issued" && balance > 0`
	issued            = `status == "issued"`
	moneyReceived     = `(invoice != null || historical != true) && method != "moved_credit"`
)

// A customer's balance is the balance of the OutstandingInvoices, which include those that were overpaid, less the
// UnallocatedPayments and the paid amounts of the PrepaidDrafts.
const (
	OutstandingInvoices = `(` + unpaidInvoices + ` || status != "draft" && balance < 0)`
	UnallocatedPayments = `invoice == null && historical != true`
	PrepaidDrafts       = `status == "draft" && paid > 0`
)

// Revenue excludes tax. There are two sums, because an imported document may have no tax amount.
const (
	netRevenue = "sum(total) - sum(tax_amount) as revenue, count"
	netAndTax  = "sum(total) - sum(tax_amount) as revenue, sum(tax_amount), sum(total)"
	toDate     = ", running(sum(total)) as to_date"
	taxByRate  = "sum(taxable_amount), sum(tax_share) as tax"
	eachTax    = "tax_rate, tax_code" // two countries can have the same percentage

	// What no line has a share of: freight at a rate of its own, and imported documents without lines.
	otherByRate = "sum(other_taxable), sum(other_tax) as tax"
	hasOther    = issued + " && (other_taxable != null || other_tax != null)"
)

var (
	latestMonths       = crm.Input{Field: 32, Value: crm.IntegerValue(13)} // per currency; a period would restart the running total
	separateCurrencies = crm.Input{Field: 26, Value: crm.TextValue("off")} // tax is declared in its own currency
)

// reportSettings holds an additional field of some built-in reports, by name.
var reportSettings = map[string]crm.Input{
	"Invoiced by month": latestMonths, "Credited by month": latestMonths, "Payments by month": latestMonths,
	"Tax invoiced by rate": separateCurrencies, "Tax credited by rate": separateCurrencies,
	"Other charges invoiced by rate": separateCurrencies, "Other charges credited by rate": separateCurrencies,
}

// builtinDashboards are the dashboards of a new cluster.
var builtinDashboards = []struct {
	name    string
	reports []builtinReport
}{
	{"Sales", []builtinReport{
		{"Open opportunities", "opportunity", "", "sum(amount) as amount, count", OpenOpportunities, "", "", "number", 1},
		{"Won this month", "opportunity", "", "sum(amount) as amount, count", WonOpportunities, "close_date:this_month", "", "number", 1},
		{"Closing in the next 30 days", "opportunity", "", "sum(amount) as amount, count", OpenOpportunities, "close_date:next_30_days", "", "number", 1},
		{"Overdue opportunities", "opportunity", "", "count", OpenOpportunities, "close_date:past", "", "number", 1},
		{"Opportunities by stage", "opportunity", "stage", "count, sum(amount) as amount", OpenOpportunities, "", "", "funnel", 2},
		{"Won by month", "opportunity", "close_date:month", "sum(amount) as amount, count", WonOpportunities, "close_date:last_12_months", "", "bars", 2},
		{"Forecast by month", "opportunity", "close_date:month", "sum(amount*probability*0.01) as forecast",
			OpenOpportunities, "close_date:next_12_months", "", "bars", 2},
		{"Won by industry", "opportunity", "account.industry", "sum(amount) as amount, count",
			WonOpportunities, "close_date:last_12_months", "-amount", "bars", 2}}},
	{"Service", []builtinReport{
		{"Open cases", "case", "", "count", openCases, "", "", "number", 1},
		{"Overdue cases", "case", "", "count", openCases, "resolve_by:past", "", "number", 1},
		{"New cases this week", "case", "", "count", "", "created_at:this_week", "", "number", 1},
		{"First response time (hours)", "case", "", "avg((responded_at-created_at)*0.000277778) as hours", "", "responded_at:last_30_days", "", "number", 1},
		{"Open cases by priority", "case", "priority", "count", openCases, "", "", "bars", 2},
		{"Satisfaction by month", "feedback", "given_at:month", "avg(score) as score, count", `kind == "csat"`, "given_at:last_12_months", "", "line", 2},
		{"Cases by status and priority", "case", "status,priority", "count", "", "", "", "pivot", 2},
		{"Cases by type", "case", "type", "count", "", "created_at:last_12_months", "-count", "bars", 2}}},
	{"Shipping", []builtinReport{
		{"Orders to ship", "order", "", "count", unshippedOrders, "", "", "number", 1},
		{"Late orders", "order", "", "count", unshippedOrders, "required_date:past", "", "number", 1},
		{"Shipments in transit", "shipment", "", "count", `status == "in_transit"`, "", "", "number", 1},
		{"Shipped this month", "shipment", "", "count", "", "shipped_date:this_month", "", "number", 1},
		{"Shipments by carrier", "shipment", "carrier", "count", "", "shipped_date:last_12_months", "-count", "bars", 2},
		{"Shipments by month", "shipment", "shipped_date:month", "count", "", "shipped_date:last_12_months", "", "line", 2},
		{"Orders by country", "order", "shipping_address.country", "count", placedOrders, "order_date:last_12_months", "-count", "map", 4}}},
	{"Marketing", []builtinReport{
		{"New leads this month", "lead", "", "count", "", "created_at:this_month", "", "number", 1},
		{"Converted this month", "lead", "", "count", "", "converted_at:this_month", "", "number", 1},
		{"Uncontacted leads", "lead", "", "count", `status in ["new", "assigned"]`, "", "", "number", 1},
		{"New accounts this month", "account", "", "count", "", "created_at:this_month", "", "number", 1},
		{"Leads by source", "lead", "lead_source", "count", "", "created_at:last_12_months", "-count", "bars", 2},
		{"Leads by status", "lead", "status", "count", "", "created_at:last_12_months", "", "funnel", 2},
		{"Leads by month", "lead", "created_at:month", "count", "", "created_at:last_12_months", "", "line", 2},
		{"Opportunities by source", "opportunity", "lead_source", "count, sum(amount) as amount", "", "created_at:last_12_months", "-count", "bars", 2}}},
	{"Management", []builtinReport{
		{"Order revenue this month", "order", "", netRevenue, placedOrders, "order_date:this_month", "", "number", 1},
		{"Order revenue this year", "order", "", netRevenue, placedOrders, "order_date:this_year", "", "number", 1},
		{"Receivables", "invoice", "", "sum(balance) as open, count", OutstandingInvoices, "", "", "number", 1},
		{"Overdue receivables", "invoice", "", "sum(balance) as open, count", unpaidInvoices, "due_date:past", "", "number", 1},
		{"Order revenue by month", "order", "order_date:month", netRevenue, placedOrders, "order_date:last_12_months", "", "line", 4},
		{"Order revenue by territory", "order", "account.territory", netRevenue, placedOrders, "order_date:last_12_months", "-revenue", "bars", 2},
		{"Order revenue by industry", "order", "account.industry", netRevenue, placedOrders, "order_date:last_12_months", "-revenue", "bars", 2}}},
	{"Accounting", []builtinReport{
		{"Invoiced by month", "invoice", "invoice_date:month as month", netAndTax + toDate, issued, "", "-month", "table", 2},
		{"Credited by month", "credit_note", "credit_date:month as month", netAndTax + toDate, issued, "", "-month", "table", 2},
		{"Payments by month", "payment", "payment_date:month as month", "sum(amount), count, running(sum(amount)) as to_date",
			moneyReceived, "", "-month", "table", 2},
		{"Unallocated payments", "payment", "account", "sum(amount), count", UnallocatedPayments, "", "", "table", 2},
		{"Tax invoiced by rate", "invoice_line", eachTax, taxByRate, "invoice." + issued, "invoice.invoice_date:last_month", "", "table", 2},
		{"Tax credited by rate", "credit_note_line", eachTax, taxByRate, "credit_note." + issued, "credit_note.credit_date:last_month", "", "table", 2},
		{"Other charges invoiced by rate", "invoice", "freight_tax_rate", otherByRate, hasOther, "invoice_date:last_month", "", "table", 2},
		{"Other charges credited by rate", "credit_note", "freight_tax_rate", otherByRate, hasOther, "credit_date:last_month", "", "table", 2},
		{"Invoiced by territory", "invoice", "issued_territory", netAndTax, issued, "invoice_date:last_month", "", "table", 2},
		{"Credited by territory", "credit_note", "invoice.issued_territory", netAndTax, issued, "credit_date:last_month", "", "table", 2},
		{"Aged invoice balances as of today", "invoice", "account, (due_date-today):30 as days_until_due", "sum(balance) as open",
			OutstandingInvoices, "", "", "pivot", 4}}},
}

// DashboardRequests returns one request per built-in dashboard, which creates the dashboard and its
// reports. The dashboards and reports are shared with all users and have deterministic IDs.
func DashboardRequests(actor string) []crm.Request {
	var out []crm.Request
	for _, d := range builtinDashboards {
		dashboardID := crm.RecordID{}.Derive("dashboard " + d.name)
		req := crm.Request{Actor: actor, Intent: "catalog.dashboards"}
		add := func(e crm.EntityID, id crm.RecordID, cells ...crm.Input) {
			op := crm.Op{Kind: crm.OpCreate, Entity: e, Record: id}
			for _, c := range cells {
				if !c.Value.IsNull() {
					op.Cells = append(op.Cells, c)
				}
			}
			req.Ops = append(req.Ops, op)
		}
		textInput := func(f crm.FieldID, text string) crm.Input { return crm.Input{Field: f, Value: crm.TextValue(text)} }
		add(Dashboard, dashboardID, textInput(18, d.name), crm.Input{Field: 19, Value: crm.BoolValue(true)})
		for i, r := range d.reports {
			id := dashboardID.Derive("report " + strings.ToLower(r.name))
			add(SavedReport, id, textInput(18, r.name), textInput(19, r.entity), textInput(20, r.group),
				textInput(21, r.measure), textInput(22, r.filter), textInput(23, r.period), textInput(24, r.sort), reportSettings[r.name],
				crm.Input{Field: 28, Value: crm.ChoiceValue(r.chart)}, crm.Input{Field: 29, Value: crm.BoolValue(true)})
			add(DashboardCard, id.Derive("card"), crm.Input{Field: 18, Value: crm.LinkValue(dashboardID)}, crm.Input{Field: 19, Value: crm.LinkValue(id)},
				crm.Input{Field: 20, Value: crm.DecimalValue(int64(i+1), 0, "")}, crm.Input{Field: 21, Value: crm.IntegerValue(r.width)})
		}
		out = append(out, req)
	}
	return out
}

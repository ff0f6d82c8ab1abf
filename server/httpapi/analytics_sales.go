package httpapi

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/app/sales"
)

func salesAnalysisRoutes(cfg *Config) []route {
	a := cfg.Analytics
	return []route{
		newRoute("GET /api/v1/analytics/forecast", "analyze_forecast", staff, app.AuditRead,
			handleCall(a.Forecast).withQueryMetrics("report"), "Forecast revenue or orders"),
		newRoute("GET /api/v1/analytics/funnel", "analyze_funnel", staff, app.AuditRead,
			handleCall(a.Funnel).withQueryMetrics("report"), "Get the conversion and time in each stage of a pipeline"),
		newRoute("GET /api/v1/analytics/trends", "analyze_trends", staff, app.AuditRead,
			handleCall(a.Trends).withQueryMetrics("report"), "List the groups whose revenue grew and shrank most"),
		newRoute("GET /api/v1/analytics/targets", "analyze_targets", staff, app.AuditRead,
			handleCall(cfg.Reports.Targets).withQueryMetrics("report"), "Get won, pipeline and target for each salesperson"),
		newRoute("GET /api/v1/analytics/receivables", "analyze_receivables", staff, app.AuditRead,
			handleRead("report", sales.Receivables), "Get what each customer owed on a day, by age"),
		newRoute("GET /api/v1/analytics/outdated-rates", "analyze_outdated_rates", staff, app.AuditRead,
			handleRead("report", sales.OutdatedRates), "List the invoices that were issued at an outdated exchange rate"),
		newRoute("PUT /api/v1/analytics/targets", "set_target", staff, app.AuditEdit,
			handleCall(reports.SetTarget), "Set or remove a user's monthly target"),
	}
}

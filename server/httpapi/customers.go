package httpapi

import "github.com/tradepost-crm/tradepost/app"

func customerAnalysisRoutes(cfg *Config) []route {
	a := cfg.Analytics
	return []route{
		newRoute("GET /api/v1/analytics/rfm", "analyze_rfm", staff, app.AuditRead,
			handleCall(a.RFM).withQueryMetrics("report"), "Group customers by recency, frequency and monetary value"),
		newRoute("GET /api/v1/analytics/clusters", "analyze_clusters", staff, app.AuditRead,
			handleCall(a.Clusters).withQueryMetrics("report"), "Find groups of similar customers"),
		newRoute("GET /api/v1/analytics/customer-value", "analyze_customer_value", staff, app.AuditRead,
			handleCall(a.CustomerValue).withQueryMetrics("report"),
			"Predict the purchases, revenue and churn risk of customers"),
		newRoute("GET /api/v1/analytics/segments", "list_segments", staff, app.AuditRead,
			handleRead("list", a.Segments), "List the segments that filters can use"),
		newRoute("GET /api/v1/analytics/customers/{id}/scores", "get_customer_scores", staff, app.AuditRead,
			handleCall(a.CustomerScores).withQueryMetrics("overview"),
			"Get the segments, predicted value and churn risk of an account"),
	}
}

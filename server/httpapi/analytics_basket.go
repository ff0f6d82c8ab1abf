package httpapi

import "github.com/tradepost-crm/tradepost/app"

func basketRoutes(cfg *Config) []route {
	a := cfg.Analytics
	return []route{
		newRoute("GET /api/v1/analytics/rules", "find_association_rules", staff, app.AuditRead,
			handleCall(a.Rules).withQueryMetrics("report"), "Find products that are bought together"),
		newRoute("GET /api/v1/analytics/suggestions", "suggest_products", staff, app.AuditRead,
			handleRead("list", a.Suggestions), "Suggest products for an account or an order from a saved model"),
		newRoute("GET /api/v1/analytics/suggestions/on-demand", "suggest_products_on_demand", staff, app.AuditRead,
			handleCall(a.SuggestionsOnDemand).withQueryMetrics("report"),
			"Suggest products from the orders that you may read, with a back-test"),
	}
}

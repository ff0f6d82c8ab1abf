package httpapi

// analyticsRoutes returns the routes below /api/v1/analytics. A route that scans records uses the query kind
// "report", so that the concurrency limit of reports applies.
func analyticsRoutes(cfg *Config) []route {
	var routes []route
	routes = append(routes, salesAnalysisRoutes(cfg)...)
	routes = append(routes, customerAnalysisRoutes(cfg)...)
	routes = append(routes, modelRoutes(cfg)...)
	routes = append(routes, basketRoutes(cfg)...)
	routes = append(routes, referenceRoutes(cfg)...)
	return withTag("analytics", routes...)
}

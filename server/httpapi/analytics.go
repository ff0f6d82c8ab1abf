package httpapi

// analyticsRoutes returns the routes below /api/v1/analytics. A route that scans records uses the query kind
// "report", so that the concurrency limit of reports applies.
func (s *Server) analyticsRoutes() []route {
	var routes []route
	routes = append(routes, s.salesAnalysisRoutes()...)
	routes = append(routes, s.customerAnalysisRoutes()...)
	routes = append(routes, s.modelRoutes()...)
	routes = append(routes, s.basketRoutes()...)
	routes = append(routes, s.referenceRoutes()...)
	return withTag("analytics", routes...)
}

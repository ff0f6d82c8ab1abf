package httpapi

import "github.com/tradepost-crm/tradepost/app"

func (s *Server) salesAnalysisRoutes() []route {
	a := s.cfg.Analytics
	return []route{
		newRoute("GET /api/v1/analytics/forecast", "analyze_forecast", staff, app.AuditRead,
			handleCall(a.Forecast).withQueryMetrics("report"), "Forecast revenue or orders"),
		newRoute("GET /api/v1/analytics/funnel", "analyze_funnel", staff, app.AuditRead,
			handleCall(a.Funnel).withQueryMetrics("report"), "Get the conversion and time in each stage of a pipeline"),
		newRoute("GET /api/v1/analytics/trends", "analyze_trends", staff, app.AuditRead,
			handleCall(a.Trends).withQueryMetrics("report"), "List the groups whose revenue grew and shrank most"),
	}
}

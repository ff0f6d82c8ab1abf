package httpapi

import "github.com/tradepost-crm/tradepost/app"

// modelRoutes returns the routes for scores and models. Every node serves models, but only masters change them.
func modelRoutes(cfg *Config) []route {
	a := cfg.Analytics
	atMaster := func(h handler) handler { return h.onlyIf(cfg.App.Env().Master, "manage models", "a master") }
	return []route{
		newRoute("GET /api/v1/analytics/scores", "rank_records", staff, app.AuditRead,
			handleCall(a.Scores).withQueryMetrics("report"), "Rank open records by the probability of an outcome"),
		newRoute("GET /api/v1/analytics/record-scores", "score_record", staff, app.AuditRead,
			handleCall(a.RecordScores).withQueryMetrics("list"), "Get the scores of one record, with their reasons"),
		newRoute("GET /api/v1/analytics/models", "list_analytics_models", staff, app.AuditRead,
			handleRead("list", a.ListModels), "List the models whose inputs you may read"),
		// Without the last segment, the path would overlap /{entity}/{id}/history.
		newRoute("GET /api/v1/analytics/models/{name}/details", "get_analytics_model", staff, app.AuditRead,
			handleRead("point", a.GetModel), "Get a model with its parameters and back-tests"),
		newRoute("POST /api/v1/analytics/models", "save_analytics_model", admins, app.AuditAction,
			atMaster(handleCall(a.SaveModel)), "Create a model or replace its definition"),
		newRoute("POST /api/v1/analytics/models/{name}/refit", "refit_analytics_model", admins, app.AuditAction,
			atMaster(handleCall(a.RefitModel)), "Request a fit of a model"),
		newRoute("DELETE /api/v1/analytics/models/{name}", "remove_analytics_model", admins, app.AuditAction,
			atMaster(handleCall(a.RemoveModel)), "Remove a model"),
	}
}

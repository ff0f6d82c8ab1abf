package httpapi

import "github.com/tradepost-crm/tradepost/app"

// mirrorRoutes returns the routes for the PostgreSQL mirror.
func mirrorRoutes(cfg *Config) []route {
	m := cfg.Mirror
	atMaster := func(h handler) handler { return h.onlyIf(m != nil, "manage the PostgreSQL mirror", "a master") }
	return withTag("mirror",
		newRoute("GET /api/v1/mirror", "get_mirror", admins, app.AuditDenials, atMaster(handleCall(m.Status)),
			"Get the settings, the lag and the error of the PostgreSQL mirror"),
		newRoute("PUT /api/v1/mirror", "set_mirror", admins, app.AuditAction, atMaster(handleCall(m.Set)),
			"Set up or change the PostgreSQL mirror, and copy all records", needsRecentLogin),
		newRoute("DELETE /api/v1/mirror", "remove_mirror", admins, app.AuditAction, atMaster(handleCall(m.Remove)),
			"Stop the PostgreSQL mirror, and leave its tables"))
}

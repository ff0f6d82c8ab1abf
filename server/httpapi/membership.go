package httpapi

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet"
)

// membershipRoutes returns the routes that change sites, territories and nodes. The record routes can
// only read them.
func (s *Server) membershipRoutes() []route {
	return withTag("nodes",
		newRoute("POST /api/v1/sites", "add_site", admins, app.AuditAction,
			handleCall(fleet.AddSite), "Add a site, at a master", created, supportsWait, idempotent),
		newRoute("PATCH /api/v1/sites/{site}", "change_site", admins, app.AuditAction,
			handleCall(fleet.ChangeSite), "Change the settings or territories of a site, at a master",
			supportsWait, idempotent),
		newRoute("DELETE /api/v1/sites/{site}", "remove_site", admins, app.AuditAction,
			handleCall(fleet.RemoveSite), "Remove a site that is no longer in use, at a master",
			supportsWait, idempotent),
		newRoute("POST /api/v1/territories", "add_territory", admins, app.AuditAction,
			handleCall(fleet.AddTerritory), "Add a territory, at a master", created, supportsWait, idempotent),
		newRoute("PATCH /api/v1/territories/{code}", "rename_territory", admins, app.AuditAction,
			handleCall(fleet.RenameTerritory), "Rename a territory, at a master", supportsWait, idempotent),
		newRoute("POST /api/v1/nodes/{node}/remove", "remove_node", admins, app.AuditAction,
			handleCall(s.cfg.Fleet.Remove), "Permanently remove a node and count the data on its disk, at a master"),
	)
}

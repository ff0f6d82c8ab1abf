package httpapi

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/client/api"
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
			handleCall(s.removeNode), "Permanently remove a node and count the data on its disk, at a master"),
	)
}

// approveNode grants a replica's request. An empty approval readmits one that joined after the restored backup.
func (s *Server) approveNode(ctx context.Context, c *app.Call, in fleet.Input[api.NodeApproval]) (app.None, error) {
	if recovery := s.cfg.Recovery; recovery != nil && in.Body == (api.NodeApproval{}) {
		if lost, err := recovery.WasLost(ctx, c, in.Node.Node); err != nil {
			return app.None{}, err
		} else if lost {
			return app.None{}, recovery.Readmit(ctx, c, in.Node.Node)
		}
	}
	return fleet.Approve(ctx, c, in)
}

// removeNode removes a member, or a replica that joined after the restored backup. The latter cannot be drained.
func (s *Server) removeNode(
	ctx context.Context, c *app.Call, in fleet.Input[api.NodeRemoval],
) (out api.NodeHoldings, err error) {
	unknown := false
	if s.cfg.Recovery != nil {
		if unknown, err = s.cfg.Recovery.IsUnknown(ctx, c, in.Node.Node); err != nil {
			return out, err
		}
	}
	if unknown {
		if err := s.cfg.Recovery.Reject(ctx, c, in.Node.Node); err != nil {
			return out, err
		}
		if !in.Body.Stolen { // a theft is reported like that of any removed node
			return app.Query(ctx, c, func(rd *app.Reader) (api.NodeHoldings, error) { return fleet.Holdings(rd, in.Node) })
		}
	}
	return s.cfg.Fleet.Remove(ctx, c, in)
}

package httpapi

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/internal/backup"
)

// This file has the routes that operate the node and its cluster. Most of them only call a function in
// Config.

func (s *Server) nodeRoutes() []route {
	c, scrape := &s.cfg, scrapes(s.cfg.Registry)
	scraper := staff
	if c.OpenMetrics {
		scraper = anyone
	}
	metrics := handler{in: new(binder), media: []string{"text/plain"}, serve: func(x *exchange) error { scrape.ServeHTTP(x, x.r); return nil }}
	clustered := func(h handler) handler { return h.only(c.Peering != nil, "operate the cluster", "a node of a cluster") }
	return tagged("nodes",
		op("GET /livez", "live", anyone, app.AuditDenials, get(live), "Check that the process is running"),
		op("GET /readyz", "ready", anyone, app.AuditDenials, get(s.ready), "Check that the node can serve"),
		op("GET /metrics", "metrics", scraper, app.AuditDenials, metrics, "Get metrics for Prometheus", whileLocked),
		op("GET /api/v1/status", "get_status", staff, app.AuditDenials, get(c.Status), "Get the status of this node", whileLocked),
		op("GET /api/v1/status/profile", "get_profile", admins, app.AuditRead, call(profile).as(mediaBytes), "Get a profile of the process, for go tool pprof", slow),
		op("GET /api/v1/status/gossip", "get_gossip", admins, app.AuditRead, clustered(get(func(context.Context) (api.Gossip, error) { return c.Peering.Gossip(), nil })), "List the gossip members and keys"),
		op("GET /api/v1/status/certificates", "list_certificates", admins, app.AuditRead, clustered(list(func(context.Context) ([]api.Certificate, error) { return c.Peering.Certificates() })), "List the certificates of this node and of the cluster's CA"),
		op("POST /api/v1/status/certificates/rotate", "rotate_certificate", admins, app.AuditAction, clustered(do(func(x *exchange, _ app.None) error { return c.Peering.RotateCertificate(x.ctx()) })), "Renew this node's certificate"),
		op("GET /api/v1/outbox", "list_outbox", staff, app.AuditRead, call(s.outbox).only(c.Outbox != nil, "outbox", "a replica (masters commit edits immediately)"), "List the edits that the masters have not committed yet", whileDrained),
		op("GET /api/v1/check", "check_store", admins, app.AuditRead, list(c.Check).only(c.Check != nil, "check", "the node itself: run the check on its data directory"), "Check the stored files", whileLocked, slow),
		op("GET /api/v1/nodes", "list_nodes", staff, app.AuditRead, call(c.Fleet.Nodes).measured("list"), "List the nodes of the cluster", whileLocked),
		op("GET /api/v1/discovery", "discover", staff, app.AuditDenials, handle(s.discover), "List the nodes that serve a site, nearest healthy node first", whileLocked),
		op("POST /api/v1/nodes/{node}/serve", "configure_node", admins, app.AuditAction, call(fleet.Serve), "Set a node's client address and roles", idempotent),
		op("POST /api/v1/nodes/{node}/drain", "drain_node", admins, app.AuditAction, call(fleet.Drain), "Drain a node: send its clients to other nodes", idempotent),
		op("POST /api/v1/nodes/{node}/resume", "resume_node", admins, app.AuditAction, call(fleet.Resume), "End a drain and cancel a pending restart", idempotent),
		op("POST /api/v1/nodes/{node}/restart", "restart_node", admins, app.AuditAction, call(fleet.Restart), "Restart a node with the binary on its disk", idempotent),
		op("GET /api/v1/nodes/{node}/held", "count_held", admins, app.AuditRead, read("list", fleet.Held), "Count the records on the disk of a replica"),
		op("POST /api/v1/nodes/{node}/thaw", "thaw_node", admins, app.AuditAction, ofNode(c.Thaw).only(c.Thaw != nil, "thaw node", "the leader"), "Accept the next disk of a frozen node"),
		op("POST /api/v1/node/{id}/recovery", "create_recovery_key", admins, app.AuditAction, call(fleet.RecoveryKey), "Get the key that unlocks an offline branch; requires the Tradepost-Reason header", recentLogin),
		op("POST /api/v1/tokens", "create_join_token", admins, app.AuditAction, call(s.createToken).only(c.CreateToken != nil, "create join token", "a master"), "Create a join token for one new node", created, recentLogin),
		op("GET /api/v1/tokens", "list_join_tokens", admins, app.AuditRead, call(fleet.JoinTokens), "List the join tokens without their secrets, at a master"),
		op("DELETE /api/v1/tokens/{id}", "revoke_join_token", admins, app.AuditAction, call(fleet.RevokeJoinToken), "Revoke a join token, at a master"),
		op("GET /api/v1/keys", "list_keys", admins, app.AuditRead, call(fleet.Keys), "List this node's keys for encrypted fields"),
		op("POST /api/v1/keys", "rotate_keys", admins, app.AuditAction, call(fleet.RotateKeys), "Rotate the keys for encrypted fields, at a master"),
		op("POST /api/v1/keys/export", "export_keys", admins, app.AuditAction, call(fleet.ExportKeys), "Export all keys, encrypted for an age recipient", recentLogin),
	)
}

func live(context.Context) (api.Health, error) { return api.Health{Status: "live"}, nil }

func (s *Server) ready(context.Context) (api.Health, error) {
	if err := s.cfg.App.Ready(); err != nil {
		return api.Health{}, &crm.Error{Code: crm.CodeUnavailable, Op: "ready", Message: err.Error()}
	}
	return api.Health{Status: "ready"}, nil
}

func (s *Server) outbox(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.OutboxEntry], err error) {
	all, err := s.cfg.Outbox(ctx)
	if err == nil {
		out.Items, err = fleet.Outbox(ctx, c, all)
	}
	return out, err
}

// nodeCommand adapts a command that targets the node in the path.
func ofNode(order func(ctx context.Context, actor string, n crm.NodeID) error) handler {
	return do(func(x *exchange, in fleet.Node) error { return order(x.ctx(), x.call.Actor, in.Node) })
}

// The default and maximum lifetime of a join token.
const (
	defaultTTL = time.Hour
	maxTTL     = 30 * 24 * time.Hour
)

func (s *Server) createToken(ctx context.Context, _ *app.Call, in api.JoinTokenRequest) (api.JoinToken, error) {
	ttl := time.Duration(*cmp.Or(in.TTL, new(api.Duration(defaultTTL))))
	switch {
	case ttl <= 0 || ttl > maxTTL:
		return api.JoinToken{}, app.Invalid("ttl", "%q is not valid; use a duration such as 24h, up to %s", ttl, maxTTL)
	case in.Site == "":
		return api.JoinToken{}, &crm.Error{Code: crm.CodeRequired, Item: "site", Message: "a join token requires a site"}
	case in.Role != "master" && in.Role != "replica":
		return api.JoinToken{}, app.Invalid("role", "%q is not master or replica", app.Truncate(in.Role))
	}
	return s.cfg.CreateToken(ctx, in.Site, in.Role, ttl)
}

type peerInput struct {
	ID string `path:"id" doc:"Raft ID of the server"`
}

// masterRoutes returns the routes that only masters offer.
func (s *Server) masterRoutes() []route {
	m, p, b := s.cfg.Masters, cmp.Or(s.cfg.Peers, new(Peers)), cmp.Or(s.cfg.Backups, new(Backups))
	master := func(h handler) handler { return h.only(m != nil, "operate the cluster", "a master") }
	peer := func(h handler) handler {
		return h.only(s.cfg.Peers != nil, "raft peers", "a master (replicas are not Raft members)")
	}
	backs := func(h handler) handler {
		return h.only(s.cfg.Backups != nil, "back up", "a master (it has all of a branch's records; pending edits are in the branch's journal)")
	}
	order := func(fn func(context.Context) error) handler {
		return master(do(func(x *exchange, _ app.None) error { return fn(x.ctx()) }))
	}
	return tagged("masters",
		op("GET /api/v1/raft/peers", "list_peers", admins, app.AuditRead, peer(list(p.List)), "List the Raft servers", whileLocked),
		op("DELETE /api/v1/raft/peers/{id}", "remove_peer", admins, app.AuditAction, peer(do(func(x *exchange, in peerInput) error { return p.Remove(x.ctx(), in.ID) })), "Remove a Raft server"),
		op("POST /api/v1/raft/peers/transfer", "transfer_leadership", admins, app.AuditAction, peer(do(func(x *exchange, in api.TransferRequest) error { return p.Transfer(x.ctx(), in.To) })), "Transfer leadership"),
		op("POST /api/v1/nodes/{node}/promote", "promote_node", admins, app.AuditAction, master(ofNode(func(ctx context.Context, actor string, n crm.NodeID) error { return m.Promote(ctx, actor, n) })), "Make a master a voter"),
		op("POST /api/v1/nodes/{node}/demote", "demote_node", admins, app.AuditAction, master(ofNode(func(ctx context.Context, actor string, n crm.NodeID) error { return m.Demote(ctx, actor, n) })), "Make a master a non-voter, if a healthy majority remains"),
		op("GET /api/v1/raft/autopilot/state", "get_autopilot_state", admins, app.AuditRead, master(get(func(ctx context.Context) (api.AutopilotState, error) { return m.Health(ctx) })), "Get the health and the failure tolerance of the masters"),
		op("GET /api/v1/raft/autopilot", "get_autopilot_policy", admins, app.AuditRead, master(get(func(context.Context) (api.AutopilotPolicy, error) { return m.Policy() })), "Get the autopilot policy"),
		op("PATCH /api/v1/raft/autopilot", "update_autopilot_policy", admins, app.AuditAction, master(call(s.changePolicy)), "Change the autopilot policy of all masters"),
		op("GET /api/v1/raft/upgrade", "get_upgrade_status", admins, app.AuditRead, master(get(func(ctx context.Context) (upgrade.Status, error) { return m.Upgrade(ctx) })), "Get the cluster version and the versions that the nodes support"),
		op("POST /api/v1/raft/upgrade/hold", "hold_upgrade", admins, app.AuditAction, order(func(context.Context) error { return m.Hold(true) }), "Require upgrades to be finalized manually"),
		op("DELETE /api/v1/raft/upgrade/hold", "release_upgrade", admins, app.AuditAction, order(func(context.Context) error { return m.Hold(false) }), "Release this master's upgrade hold"),
		op("POST /api/v1/raft/upgrade/finalize", "finalize_upgrade", admins, app.AuditAction, order(func(ctx context.Context) error { return m.Finalize(ctx) }), "Activate the version that all masters support"),
		op("POST /api/v1/status/gossip/rotate", "rotate_gossip_key", admins, app.AuditAction, order(func(context.Context) error { return m.RotateGossipKey() }), "Rotate the gossip key"),
		op("GET /api/v1/backup", "download_backup", admins, app.AuditExport, backs(stream(b.download, mediaBytes)), "Download a snapshot of the masters' data", whileLocked),
		op("POST /api/v1/backup", "announce_backup", admins, app.AuditAction, backs(do(func(x *exchange, in api.BackupInfo) error { return b.Announce(x.ctx(), in) })), "Notify the cluster that a backup is stored safely", whileLocked),
		op("GET /api/v1/backup/schedule", "get_backup_schedule", admins, app.AuditRead, backs(get(scheduled(b, (*backup.Scheduler).Schedule))), "Get this master's backup schedule and its results"),
		op("POST /api/v1/backup/run", "run_backup", admins, app.AuditAction, backs(get(scheduled(b, (*backup.Scheduler).Backup))), "Back up to the configured target now", created, slow),
	)
}

// changePolicy updates the autopilot policy. Settings that the request omits keep the leader's values.
func (s *Server) changePolicy(ctx context.Context, _ *app.Call, in api.AutopilotChange) (api.AutopilotPolicy, error) {
	health, err := s.cfg.Masters.Health(ctx)
	if err != nil {
		return api.AutopilotPolicy{}, err
	}
	p := in.Apply(health.Policy)
	return p, s.cfg.Masters.SetPolicy(ctx, p)
}

func (b *Backups) download(x *exchange, _ app.None) error {
	return x.download(mediaBytes, func(w io.Writer) error { return b.Write(x.ctx(), w) })
}

// withScheduler adapts a method of the backup scheduler. The result returns not_found if the master has no
// scheduler.
func scheduled[T any](b *Backups, method func(*backup.Scheduler, context.Context) (T, error)) func(context.Context) (T, error) {
	return func(ctx context.Context) (none T, err error) {
		if b.Scheduler == nil {
			return none, &crm.Error{Code: crm.CodeNotFound, Op: "back up", Item: "backup.target",
				Message: "scheduled backups are not configured on this master; set a target and recipients in its settings (see `tradepost backup schedule --help`) and restart it"}
		}
		return method(b.Scheduler, ctx)
	}
}

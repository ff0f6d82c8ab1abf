package httpapi

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/internal/backup"
)

// This file has the routes that operate the node and its cluster. Most of them only call a function in
// Config.

func (s *Server) nodeRoutes() []route {
	c, scrape := &s.cfg, metricsHandler(s.cfg.Registry)
	metricsPermission := staff
	if c.PublicMetrics {
		metricsPermission = anyone
	}
	metrics := handler{input: new(binder), mediaTypes: []string{"text/plain"}, serve: func(x *exchange) error { scrape.ServeHTTP(x, x.r); return nil }}
	clusterOnly := func(h handler) handler {
		return h.onlyIf(c.Peering != nil, "operate the cluster", "a node of a cluster")
	}
	recoveryOnly := func(h handler) handler { return h.onlyIf(c.Recovery != nil, "recover lost data", "a master") }
	ready := func(context.Context) (api.ProbeResult, error) { return health.Readiness(c.Health()) }
	gossip := func(context.Context) (api.GossipStatus, error) { return c.Peering.Gossip(), nil }
	certificates := func(context.Context) ([]api.Certificate, error) { return c.Peering.Certificates() }
	rotateCertificate := func(x *exchange, _ app.None) error { return c.Peering.RotateCertificate(x.ctx()) }
	outbox := handleCall(s.outbox).onlyIf(c.Outbox != nil, "outbox", "a replica (masters commit edits immediately)")
	checkStore := handleList(c.CheckIntegrity).
		onlyIf(c.CheckIntegrity != nil, "check", "`tradepost node check --dir` on its data directory")
	return withTag("nodes",
		newRoute("GET /livez", "live", anyone, app.AuditDenials, handleNoInput(live), "Check that the process is running"),
		newRoute("GET /readyz", "ready", anyone, app.AuditDenials, handleNoInput(ready), "Check that the node's users can read and save"),
		newRoute("GET /metrics", "metrics", metricsPermission, app.AuditDenials, metrics, "Get metrics for Prometheus", whileLocked),
		newRoute("GET /api/v1/status", "get_status", staff, app.AuditDenials, handleNoInput(c.Status), "Get the status of this node", whileLocked),
		newRoute("POST /api/v1/status/lease/extend", "extend_lease", staff, app.AuditAction,
			handleCall(c.Fleet.ExtendLease), "Extend this replica's offline lease with a code from head office", whileLocked),
		newRoute("POST /api/v1/status/clock/confirm", "confirm_clock", staff, app.AuditAction,
			handle(s.confirmClock), "Confirm this node's system clock; a master requires an admin", whileLocked),
		newRoute("GET /api/v1/status/profile", "get_profile", admins, app.AuditRead,
			handleCall(s.captureProfile).withMediaTypes(mediaBytes),
			"Get a profile of the process, for go tool pprof", noDeadline),
		newRoute("GET /api/v1/status/gossip", "get_gossip", admins, app.AuditRead,
			clusterOnly(handleNoInput(gossip)), "List the gossip members and keys"),
		newRoute("GET /api/v1/status/certificates", "list_certificates", admins, app.AuditRead,
			clusterOnly(handleList(certificates)), "List the certificates of this node"),
		newRoute("POST /api/v1/status/certificates/rotate", "rotate_certificate", admins, app.AuditAction,
			clusterOnly(handleNoResult(rotateCertificate)), "Renew this node's certificate", operatesMasters),
		newRoute("GET /api/v1/outbox", "list_outbox", staff, app.AuditRead,
			outbox, "List the edits that the masters have not committed yet", whileDrained),
		newRoute("GET /api/v1/check", "check_store", admins, app.AuditRead,
			checkStore, "Check the stored files", whileLocked, noDeadline),
		newRoute("GET /api/v1/nodes", "list_nodes", staff, app.AuditRead,
			handleCall(c.Fleet.Nodes).withQueryMetrics("list"), "List the nodes of the cluster", whileLocked),
		newRoute("GET /api/v1/discovery", "discover", staff, app.AuditDenials,
			handle(s.discover), "List the nodes that serve a site, nearest healthy node first", whileLocked),
		newRoute("POST /api/v1/nodes/{node}/serve", "configure_node", admins, app.AuditAction,
			handleCall(fleet.SetServices), "Set a node's roles", idempotent),
		newRoute("POST /api/v1/nodes/{node}/drain", "drain_node", admins, app.AuditAction,
			handleCall(fleet.Drain), "Drain a node: send its clients to other nodes", idempotent),
		newRoute("POST /api/v1/nodes/{node}/resume", "resume_node", admins, app.AuditAction,
			handleCall(fleet.Resume), "End a drain and cancel a pending restart", idempotent),
		newRoute("POST /api/v1/nodes/{node}/restart", "restart_node", admins, app.AuditAction,
			handleCall(fleet.Restart), "Restart a node with the binary on its disk", idempotent),
		newRoute("GET /api/v1/nodes/{node}/holdings", "get_node_holdings", admins, app.AuditRead,
			handleRead("list", fleet.Holdings), "Count the records on the disk of a replica"),
		newRoute("POST /api/v1/nodes/{node}/thaw", "thaw_node", admins, app.AuditAction,
			nodeCommand(c.Thaw).onlyIf(c.Thaw != nil, "thaw node", "the leader"), "Accept the next disk of a frozen node"),
		newRoute("POST /api/v1/node/{id}/unlock-key", "create_unlock_key", admins, app.AuditAction,
			handleCall(fleet.UnlockKey),
			"Get the key that unlocks an offline branch; requires the Tradepost-Reason header", needsRecentLogin),
		newRoute("POST /api/v1/nodes/{node}/extension-code", "create_extension_code", admins, app.AuditAction,
			handleCall(c.Fleet.ExtensionCode),
			"Get a code that extends the lease of an offline replica, at a master; requires the Tradepost-Reason header",
			needsRecentLogin),
		newRoute("POST /api/v1/nodes/{node}/approve", "approve_node", admins, app.AuditAction,
			handleCall(s.approveNode),
			"Approve a replica's new URL or certificate, or with neither, a replica that a restore lost, at a master",
			needsRecentLogin),
		newRoute("POST /api/v1/nodes", "add_node", admins, app.AuditAction,
			handleCall(c.Fleet.AddNode), "Create the join token of a new node, and its site, at a master", created, needsRecentLogin),
		newRoute("GET /api/v1/tokens", "list_join_tokens", admins, app.AuditRead,
			handleCall(fleet.JoinTokens), "List the join tokens without their secrets, at a master"),
		newRoute("DELETE /api/v1/tokens/{id}", "revoke_join_token", admins, app.AuditAction,
			handleCall(fleet.RevokeJoinToken), "Revoke a join token, at a master"),
		newRoute("GET /api/v1/recovery", "list_recovery", admins, app.AuditRead,
			recoveryOnly(handleRead("list", c.Recovery.List)),
			"List the data that a restore lost and that branches offer, at a master"),
		newRoute("POST /api/v1/recovery/confirm", "confirm_recovery", admins, app.AuditAction,
			recoveryOnly(handleCall(c.Recovery.Confirm)), "Recover listed data from the branches, at a master",
			noDeadline, editsCustomerData),
		newRoute("POST /api/v1/recovery/finish", "finish_recovery", admins, app.AuditAction,
			recoveryOnly(handleCall(c.Recovery.Finish)), "End a recovery without the data that is still listed, at a master"),
		newRoute("GET /api/v1/keys", "list_keys", admins, app.AuditRead, handleCall(fleet.Keys), "List this node's keys for encrypted fields"),
		newRoute("POST /api/v1/keys", "rotate_keys", admins, app.AuditAction,
			handleCall(fleet.RotateKeys), "Rotate the keys for encrypted fields, at a master"),
		newRoute("POST /api/v1/keys/recovery", "replace_recovery_key", admins, app.AuditAction,
			handleCall(fleet.ReplaceRecoveryKey), "Create a new recovery key for backups, at a master", needsRecentLogin),
	)
}

func live(context.Context) (api.ProbeResult, error) { return api.ProbeResult{Status: "live"}, nil }

func (s *Server) outbox(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.OutboxEntry], err error) {
	entries, err := s.cfg.Outbox(ctx)
	if err == nil {
		out.Items, err = fleet.FilterOutbox(ctx, c, entries)
	}
	return out, err
}

// nodeCommand adapts a command that targets the node in the path.
func nodeCommand(command func(ctx context.Context, actor string, n crm.NodeID) error) handler {
	return handleNoResult(func(x *exchange, in fleet.Node) error { return command(x.ctx(), x.call.Actor, in.Node) })
}

// masterRoutes returns the routes that only masters offer.
func (s *Server) masterRoutes() []route {
	m, p, b := s.cfg.Masters, cmp.Or(s.cfg.Peers, new(Peers)), cmp.Or(s.cfg.Backups, new(Backups))
	masterOnly := func(h handler) handler { return h.onlyIf(m != nil, "operate the cluster", "a master") }
	raftOnly := func(h handler) handler {
		return h.onlyIf(s.cfg.Peers != nil, "raft peers", "a master (replicas are not Raft members)")
	}
	backupOnly := func(h handler) handler {
		return h.onlyIf(s.cfg.Backups != nil, "back up", "a master (a replica with backup.target keeps a second copy of its unsent work continuously)")
	}
	command := func(fn func(context.Context) error) handler {
		return masterOnly(handleNoResult(func(x *exchange, _ app.None) error { return fn(x.ctx()) }))
	}
	transfer := func(x *exchange, in api.TransferLeaderRequest) error { return p.TransferLeadership(x.ctx(), in.To) }
	promote := func(ctx context.Context, actor string, n crm.NodeID) error { return m.Promote(ctx, actor, n) }
	demote := func(ctx context.Context, actor string, n crm.NodeID) error { return m.Demote(ctx, actor, n) }
	autopilot := func(ctx context.Context) (api.AutopilotState, error) { return m.Health(ctx) }
	policy := func(context.Context) (api.AutopilotPolicy, error) { return m.Policy() }
	upgradeStatus := func(ctx context.Context) (upgrade.Status, error) { return m.UpgradeStatus(ctx) }
	holdUpgrade := func(context.Context) error { return m.Hold(true) }
	releaseUpgrade := func(context.Context) error { return m.Hold(false) }
	finalizeUpgrade := func(ctx context.Context) error { return m.Finalize(ctx) }
	rotateGossipKey := func(context.Context) error { return m.RotateGossipKey() }
	announceBackup := func(x *exchange, in api.BackupInfo) error { return b.Announce(x.ctx(), in) }
	backupSchedule := withScheduler(b, (*backup.Scheduler).Schedule)
	runBackup := withScheduler(b, (*backup.Scheduler).Backup)
	return withTag("masters",
		newRoute("GET /api/v1/raft/peers", "list_peers", admins, app.AuditRead, raftOnly(handleList(p.List)), "List the Raft servers", whileLocked),
		newRoute("POST /api/v1/raft/peers/transfer", "transfer_leadership", admins, app.AuditAction,
			raftOnly(handleNoResult(transfer)), "Transfer leadership", operatesMasters),
		newRoute("POST /api/v1/nodes/{node}/promote", "promote_node", admins, app.AuditAction,
			masterOnly(nodeCommand(promote)), "Make a master a voter", operatesMasters),
		newRoute("POST /api/v1/nodes/{node}/demote", "demote_node", admins, app.AuditAction,
			masterOnly(nodeCommand(demote)), "Make a master a non-voter, if a healthy majority remains", operatesMasters),
		newRoute("GET /api/v1/raft/autopilot/state", "get_autopilot_state", admins, app.AuditRead,
			masterOnly(handleNoInput(autopilot)), "Get the health and the failure tolerance of the masters"),
		newRoute("GET /api/v1/raft/autopilot", "get_autopilot_policy", admins, app.AuditRead,
			masterOnly(handleNoInput(policy)), "Get the autopilot policy"),
		newRoute("PATCH /api/v1/raft/autopilot", "update_autopilot_policy", admins, app.AuditAction,
			masterOnly(handleCall(s.updateAutopilotPolicy)), "Change the autopilot policy of all masters", operatesMasters),
		newRoute("GET /api/v1/raft/upgrade", "get_upgrade_status", admins, app.AuditRead,
			masterOnly(handleNoInput(upgradeStatus)), "Get the cluster version and the versions that the nodes support"),
		newRoute("POST /api/v1/raft/upgrade/hold", "hold_upgrade", admins, app.AuditAction,
			command(holdUpgrade), "Require upgrades to be finalized manually", operatesMasters),
		newRoute("DELETE /api/v1/raft/upgrade/hold", "release_upgrade", admins, app.AuditAction,
			command(releaseUpgrade), "Release this master's upgrade hold", operatesMasters),
		newRoute("POST /api/v1/raft/upgrade/finalize", "finalize_upgrade", admins, app.AuditAction,
			command(finalizeUpgrade), "Activate the version that all masters support", operatesMasters),
		newRoute("POST /api/v1/status/gossip/rotate", "rotate_gossip_key", admins, app.AuditAction,
			command(rotateGossipKey), "Rotate the gossip key"),
		newRoute("GET /api/v1/backup", "download_backup", admins, app.AuditExport,
			backupOnly(handleStream(b.download, mediaBytes)), "Download a snapshot of the masters' data", whileLocked),
		newRoute("POST /api/v1/backup", "announce_backup", admins, app.AuditAction,
			backupOnly(handleNoResult(announceBackup)), "Notify the cluster that a backup is stored safely", whileLocked),
		newRoute("GET /api/v1/backup/schedule", "get_backup_schedule", admins, app.AuditRead,
			backupOnly(handleNoInput(backupSchedule)), "Get this master's backup schedule and its results"),
		newRoute("POST /api/v1/backup/run", "run_backup", admins, app.AuditAction,
			backupOnly(handleNoInput(runBackup)), "Back up to the configured target now", created, noDeadline),
		newRoute("POST /api/v1/backup/import", "import_second_copy", admins, app.AuditAction,
			backupOnly(handleCall(b.importCopy)), "Import one file of a replica's second copy; send them in the order of their paths",
			noDeadline, editsCustomerData),
	)
}

// updateAutopilotPolicy changes the autopilot policy. Settings that the request omits keep the leader's
// values.
func (s *Server) updateAutopilotPolicy(ctx context.Context, _ *app.Call, in api.AutopilotChange) (api.AutopilotPolicy, error) {
	state, err := s.cfg.Masters.Health(ctx)
	if err != nil {
		return api.AutopilotPolicy{}, err
	}
	p := in.Apply(state.Policy)
	return p, s.cfg.Masters.SetPolicy(ctx, p)
}

func (b *Backups) download(x *exchange, _ app.None) error {
	return x.download(mediaBytes, func(w io.Writer) error { return b.Write(x.ctx(), w) })
}

type importCopyInput struct {
	Edits bool      `query:"edits" doc:"The file is the log of edits, whose name starts with 1-edits-"`
	Until time.Time `query:"until" doc:"Leave out later edits. Without it, the copy of a removed node is only previewed"`
	Body  io.Reader `contentType:"application/octet-stream"`
}

func (b *Backups) importCopy(ctx context.Context, c *app.Call, in importCopyInput) (api.CopyImport, error) {
	out, err := b.Import(ctx, in.Body, in.Edits, in.Until)
	for _, file := range out.Missing {
		c.DiscloseIDString(file.Entity, file.Record)
	}
	return out, err
}

// withScheduler adapts a method of the backup scheduler. The returned function fails with not_found if the
// master has no scheduler.
func withScheduler[T any](b *Backups, method func(*backup.Scheduler, context.Context) (T, error)) func(context.Context) (T, error) {
	return func(ctx context.Context) (zero T, err error) {
		if b.Scheduler == nil {
			return zero, &crm.Error{Code: crm.CodeNotFound, Op: "back up", Item: "backup.target",
				Message: "scheduled backups are not configured on this master; " +
					"set backup.target in its tradepost.yaml and reload it, or save a file with `tradepost backup run FILE`"}
		}
		return method(b.Scheduler, ctx)
	}
}

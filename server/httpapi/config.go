package httpapi

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/analytics"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/channel/document"
	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/app/mirror"
	"github.com/tradepost-crm/tradepost/app/plugin"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/app/workflow"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/server/config"
)

// Config configures a Server. App, Reports, Analytics, Accounts, Authenticate, Status and Registry are required.
// If an optional operation is nil, its routes return not_found.
type Config struct {
	Hosted bool         // the node shares its process with other organizations
	Quota  api.OrgQuota // of a hosted node

	App       *app.App
	Workflows *workflow.Engine // nil: workflows cannot be managed
	Plugins   *plugin.Host
	Mirror    *mirror.Service // nil at a replica
	Reports   *reports.Service
	Analytics *analytics.Service
	Accounts  *accounts.Service
	Jobs      *bulk.Jobs
	Documents document.Renderer
	Fleet     fleet.Service
	Unlocker  Unlocker // nil at a master
	WebCA     WebCA

	// Authenticate returns the actor that an Authorization header value identifies.
	Authenticate func(header string) (actor string, err error)
	// CheckUnlocked returns an error while reading records at this node is blocked. If it is nil, the node is
	// never locked.
	CheckUnlocked func() error
	// CheckMember returns an error once the node knows that it was removed. It then signs nobody in, and is locked for
	// everyone but its operator, who may need to recover unsent edits. It may be nil.
	CheckMember func() error

	// Operations on the node and its cluster.
	Status         func(ctx context.Context) (api.Status, error)
	Health         func() api.Health
	ObserveLatency func(time.Duration) // called for each successful record request or search
	Outbox         func(ctx context.Context) ([]api.OutboxEntry, error)
	CheckIntegrity func(ctx context.Context) ([]api.Finding, error)
	Thaw           func(ctx context.Context, actor string, n crm.NodeID) error // unfreezes a node, so that one of its disks can resume
	VerifyAudit    func() (v audit.VerifyResult, signer string, err error)
	Sign           func(text string) ([]byte, error) // signs text with the node's key and appends the node's certificate
	Peers          *Peers
	Masters        Masters
	Peering        Peering
	Backups        *Backups
	WAN            *config.WAN
	Prober         *probe.Prober
	Rollouts       *Rollouts
	Recovery       *records.Recovery

	Demo         *config.Demo // nil: the demo routes do not exist
	CookieSuffix string       // appended to cookie names; must differ between nodes that share a host name

	Version    string   // the release that the MCP endpoint reports
	MCPWriters []string // names of the service accounts that may use the MCP write tools

	Tunnels *tunnel.Listener // accepts replicas that cannot reach the sync port; may be nil

	Web fs.FS // the web app's files; nil: no web app

	Registry          *prometheus.Registry // the node's metrics registry; New adds the metrics of the server and of App
	Tracer            *tracing.Tracer      // nil: tracing is disabled
	RateLimit         int                  // rate limit per user, service account or address, in records scanned per second; 0: no limit
	TrustedProxies    []netip.Prefix       // networks of trusted proxies, in addition to loopback
	PublicMetrics     bool                 // whether /metrics is served without a token
	HeartbeatInterval time.Duration        // interval of heartbeat events on a change stream; 0: 5 s
}

// Backups holds a master's backup operations.
type Backups struct {
	// Write writes a backup file: a database, and a trailer that describes it.
	Write func(ctx context.Context, w io.Writer) error
	// Announce notifies the cluster that the backup described by trailer is safely stored.
	Announce func(ctx context.Context, trailer api.BackupInfo) error
	// Import imports one file of a replica's second copy.
	Import func(ctx context.Context, file io.Reader, hasEdits bool, until time.Time) (api.CopyImport, error)
	// Scheduler is nil if no backup target is configured.
	Scheduler *backup.Scheduler
}

// Peers holds the operations on the masters' Raft configuration.
type Peers struct {
	List               func(ctx context.Context) ([]api.Peer, error)
	TransferLeadership func(ctx context.Context, id string) error // an empty id lets Raft choose the new leader
}

// Masters manages voters, cluster versions and the gossip key. These operations work on any master, not only
// on the leader. Package master defines their errors.
type Masters interface {
	Promote(ctx context.Context, actor string, n crm.NodeID) error
	Demote(ctx context.Context, actor string, n crm.NodeID) error
	Health(ctx context.Context) (api.AutopilotState, error)
	Policy() (api.AutopilotPolicy, error)
	SetPolicy(ctx context.Context, p api.AutopilotPolicy) error
	UpgradeStatus(ctx context.Context) (upgrade.Status, error)
	Hold(on bool) error
	Finalize(ctx context.Context) error
	RotateGossipKey() error
}

// Peering gives access to a node's certificates and gossip state.
type Peering interface {
	Certificates() ([]api.Certificate, error)
	RotateCertificate(ctx context.Context) error
	Gossip() api.GossipStatus
}

// Rollouts applies and verifies placement plans at a master.
type Rollouts struct {
	*rollout.Runner
	Verify func(*rollout.State) api.RolloutReport
}

// validate returns an error if a required field is missing.
func (c Config) validate() error {
	switch {
	case c.App == nil:
		return errors.New("httpapi: Config.App is nil")
	case c.Reports == nil:
		return errors.New("httpapi: Config.Reports is nil")
	case c.Analytics == nil:
		return errors.New("httpapi: Config.Analytics is nil")
	case c.Accounts == nil:
		return errors.New("httpapi: Config.Accounts is nil")
	case c.Authenticate == nil:
		return errors.New("httpapi: Config.Authenticate is nil")
	case c.Status == nil:
		return errors.New("httpapi: Config.Status is nil")
	case c.Registry == nil:
		return errors.New("httpapi: Config.Registry is nil")
	}
	return nil
}

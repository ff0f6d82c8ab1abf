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
	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/internal/tracing"
)

// Config says what a server serves. App, Authenticate, Status and Registry are required. Where a node
// lacks one of the operations, its routes answer not_found.
type Config struct {
	App      *app.App
	Reports  *reports.Service  // nil: one with the default cache
	Accounts *accounts.Service // nil: nobody signs in
	Jobs     *jobs.Jobs
	Fleet    fleet.Service

	// Authenticate returns the actor of an Authorization header's value.
	Authenticate func(header string) (actor string, err error)
	// Locked returns an error while nobody may read records at this node. Nil: never.
	Locked func() error

	// Operations on the node and its cluster.
	Status      func(ctx context.Context) (api.Status, error)
	Outbox      func(ctx context.Context) ([]api.OutboxEntry, error)
	Check       func(ctx context.Context) ([]api.Finding, error)
	CreateToken func(ctx context.Context, site, role string, ttl time.Duration) (api.JoinToken, error)
	Thaw        func(ctx context.Context, actor string, n crm.NodeID) error // lets a disk of a frozen node go on
	VerifyAudit func() (v audit.Verified, signer string, err error)
	Sign        func(text string) ([]byte, error) // as the node, followed by its certificate
	Peers       *Peers
	Masters     Masters
	Peering     Peering
	Backups     *Backups
	Wan         *Wan
	Prober      *probe.Prober
	Rollouts    *Rollouts

	Web    fs.FS  // the browser app; nil: none
	Colour string // of the portal, as #1864ab; "": the default

	Registry    *prometheus.Registry // the metrics of the whole node; the server adds its own and the App's
	Tracer      *tracing.Tracer      // nil: nothing is traced
	Load        int                  // records a second that the node examines for one user, service account or address; 0: no limit
	MaxFile     int64                // size limit of an attachment, in bytes; 0: records.DefaultMaxFile
	Proxies     []netip.Prefix       // networks of trusted proxies, besides those on this machine
	OpenMetrics bool                 // whether /metrics is served without a token
	Heartbeat   time.Duration        // between comments on an idle stream of changes; 0: 15 s
}

// Backups are the operations on copies of a master's data.
type Backups struct {
	// Write writes a backup file: a database, and a trailer that describes it.
	Write func(ctx context.Context, w io.Writer) error
	// Announce tells the cluster that the file which the trailer describes is safe.
	Announce func(ctx context.Context, trailer api.BackupInfo) error
	// Scheduler is nil where the settings name no target.
	Scheduler *backup.Scheduler
}

// Peers are the operations on the masters' Raft configuration.
type Peers struct {
	List     func(ctx context.Context) ([]api.Peer, error)
	Remove   func(ctx context.Context, id string) error
	Transfer func(ctx context.Context, id string) error // "": to whom Raft likes
}

// Wan are the operations on a simulated WAN.
type Wan struct {
	Links func(ctx context.Context) ([]api.SimulatedLink, error)
	Cut   func(ctx context.Context, site string) error
	Heal  func(ctx context.Context, site string) error // "": every link
}

// Masters are the operations on voters, versions and the key of gossip. Every master offers them, whether it leads
// or not; package master has their errors.
type Masters interface {
	Promote(ctx context.Context, actor string, n crm.NodeID) error
	Demote(ctx context.Context, actor string, n crm.NodeID) error
	Health(ctx context.Context) (api.AutopilotState, error)
	Policy() (api.AutopilotPolicy, error)
	SetPolicy(ctx context.Context, p api.AutopilotPolicy) error
	Upgrade(ctx context.Context) (upgrade.Status, error)
	Hold(on bool) error
	Finalize(ctx context.Context) error
	RotateGossipKey() error
}

// Peering is what a node shows to others, and how it hears of them.
type Peering interface {
	Certificates() ([]api.Certificate, error)
	RotateCertificate(ctx context.Context) error
	Gossip() api.Gossip
}

// Rollouts are what a master does with plans.
type Rollouts struct {
	*rollout.Runner
	Verify func(*rollout.State) api.RolloutReport
}

// validate reports what a Config lacks.
func (c Config) validate() error {
	switch {
	case c.App == nil:
		return errors.New("httpapi: Config.App is nil")
	case c.Authenticate == nil:
		return errors.New("httpapi: Config.Authenticate is nil")
	case c.Status == nil:
		return errors.New("httpapi: Config.Status is nil")
	case c.Registry == nil:
		return errors.New("httpapi: Config.Registry is nil")
	}
	return nil
}

package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/internal/tracing"
)

// Config says what a server serves. The funcs after Ready are powers that only
// some nodes have; where one is nil its paths answer not_found.
type Config struct {
	App  *app.App
	Role string     // "master" or "replica": the role label of the metrics
	Self crm.NodeID // marked in the list of nodes; 0: unknown
	// Authenticate returns the actor of an Authorization header's value.
	Authenticate func(header string) (actor string, err error)
	// Locked returns why nobody may see records here now; nil, or an error of nil: all may.
	Locked func() error
	// Hints returns what is heard of the nodes, for a client at the site; nil: nothing is.
	Hints func(fleet discovery.Fleet, site string) map[crm.NodeID]discovery.Hint
	// Status returns what /api/v1/status shows; it must encode as JSON.
	Status func(ctx context.Context) (any, error)

	Members     func(ctx context.Context) ([]Member, error)
	Outbox      func(ctx context.Context) ([]api.OutboxEntry, error)
	Check       func(ctx context.Context) ([]api.Finding, error)
	CreateToken func(ctx context.Context, site, role string, ttl time.Duration) (api.JoinToken, error)
	Thaw        func(ctx context.Context, actor string, n crm.NodeID) error // lets a disk of a frozen node go on
	Peers       *Peers
	Masters     Masters
	Peering     Peering
	Backups     *Backups
	Wan         *Wan
	Prober      *probe.Prober
	Rollouts    *Rollouts
	Jobs        *jobs.Jobs
	Audit       *audit.Log // the witness of all that is asked; nil: there is none
	VerifyAudit func() (v audit.Verified, signer string, err error)
	Tokens      *auth.Tokens                      // of its users
	Watch       *anomaly.Watch                    // of what people see; nil: nobody watches
	Uses        *auth.Uses                        // when connectors were served here last; nil: none is idle
	Gate        *identity.Gate                    // by which people come in
	Portal      *identity.Portal                  // by which customers come in; nil: they do not
	Web         fs.FS                             // the browser app; nil: none
	Mail        *mail.Sender                      // by which the node writes to people; nil: it sends no mail
	Address     string                            // as people reach this node, https://lisbon.example.com: links in letters begin with it
	Company     Company                           // whom letters are from
	Sign        func(text string) ([]byte, error) // as the node, with its certificate behind
	Keys        *keyring.Keeper                   // of sealed fields; nil: nothing is sealed or revealed

	Registry    *prometheus.Registry // the metrics of the whole node; the server adds its own
	Tracer      *tracing.Tracer      // nil: nothing is traced
	Load        int                  // records a second that the node looks at for one user, connector or address; 0: no limit
	MaxFile     int64                // bytes of the longest file that a record takes; 0: DefaultFile
	Proxies     []netip.Prefix       // networks of proxies that are believed for whom they ask, beside those on this machine
	OpenMetrics bool                 // whether /metrics is served without a token
	Logger      *slog.Logger         // nil: slog.Default
	Now         func() time.Time     // nil: time.Now
	Rand        io.Reader            // of record ids; nil: crypto/rand.Reader
	Heartbeat   time.Duration        // between comments on an idle stream of changes; 0: 15 s
	// ReportMemory bounds the bytes that columns for reports hold between reports;
	// 0: store.DefaultColumnBytes.
	ReportMemory int64
}

// A Company is what people see of whom the cluster belongs to.
type Company struct {
	Name   string // in letters, and above the portal
	Colour string // of the portal, as #1864ab; "": that of Tradepost
}

// A Member is a node as this one knows it, apart from its record. Zero values mean
// unknown.
type Member struct {
	Node  crm.NodeID
	State string        // by gossip: alive, suspect, dead or left
	Since time.Time     // when State last changed
	RTT   time.Duration // smoothed round trip from here
	Heard time.Time     // when a sign of life came last, by whatever way but gossip

	Vitals *api.Vitals // what it said of itself last; nil: this node has not heard it
	Told   time.Time   // when it said so
	Silent bool        // nothing was heard for longer than it would take if its line were up

	Frozen      string    // why the masters refuse its edits
	FrozenSince time.Time //
	Thawed      time.Time // since when a thaw waits for one of its disks
}

// Backups are the operations on copies of a master's data.
type Backups struct {
	// Write writes a backup file: a database, and a trailer that describes it.
	Write func(ctx context.Context, w io.Writer) error
	// Announce tells the cluster that the file which the trailer describes is safe.
	Announce func(ctx context.Context, trailer json.RawMessage) error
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
	Links func(ctx context.Context) ([]api.WanLink, error)
	Cut   func(ctx context.Context, site string) error
	Heal  func(ctx context.Context, site string) error // "": every link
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
	case c.Role != "master" && c.Role != "replica":
		return errors.New("httpapi: Config.Role is neither master nor replica")
	}
	return nil
}

func outcomeText(o *crm.Outcome) *api.OutcomeText {
	if o == nil {
		return nil
	}
	return &api.OutcomeText{Kind: o.Kind.String(), Rev: o.Rev, Code: o.Code, Message: o.Message}
}

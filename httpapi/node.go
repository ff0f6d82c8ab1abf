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
	"github.com/tradepost-crm/tradepost/audit"
	"github.com/tradepost-crm/tradepost/auth"
	"github.com/tradepost-crm/tradepost/backup"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/discovery"
	"github.com/tradepost-crm/tradepost/insider"
	"github.com/tradepost-crm/tradepost/jobs"
	"github.com/tradepost-crm/tradepost/keyring"
	"github.com/tradepost-crm/tradepost/mail"
	"github.com/tradepost-crm/tradepost/probe"
	"github.com/tradepost-crm/tradepost/signin"
	"github.com/tradepost-crm/tradepost/tracing"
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
	Outbox      func(ctx context.Context) ([]OutboxEntry, error)
	Check       func(ctx context.Context) ([]Finding, error)
	CreateToken func(ctx context.Context, site, role string, ttl time.Duration) (JoinToken, error)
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
	Watch       *insider.Watch                    // of what people see; nil: nobody watches
	Uses        *auth.Uses                        // when connectors were served here last; nil: none is idle
	Gate        *signin.Gate                      // by which people come in
	Portal      *signin.Portal                    // by which customers come in; nil: they do not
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

	Vitals *Vitals   // what it said of itself last; nil: this node has not heard it
	Told   time.Time // when it said so
	Silent bool      // nothing was heard for longer than it would take if its line were up

	Frozen      string    // why the masters refuse its edits
	FrozenSince time.Time //
	Thawed      time.Time // since when a thaw waits for one of its disks
}

// Vitals are how a node is, as it tells the others. Zero values are left out.
type Vitals struct {
	Version         string    `json:"version"`                   // of the program
	NotReady        string    `json:"not_ready,omitempty"`       // why it does not serve
	DrainWaits      string    `json:"drain_waits,omitempty"`     // what keeps it from being drained
	Requests        float64   `json:"request_rate,omitempty"`    // of clients a second, over about half a minute
	Leads           bool      `json:"leads,omitempty"`           // of a master
	Connected       bool      `json:"connected,omitempty"`       // of a replica, as all up to Lease: to the node above
	Above           string    `json:"above,omitempty"`           // sync address of the master or relay in session, or of the last one
	AboveMillis     float64   `json:"above_ms,omitempty"`        // round trip to it
	Trouble         string    `json:"trouble,omitempty"`         // code of why there is no session
	LagSeconds      float64   `json:"lag_seconds,omitempty"`     // how old is what it shows of the masters' order
	Unsent          int       `json:"unsent,omitempty"`          // edits that no master has decided
	Oldest          time.Time `json:"oldest_unsent,omitzero"`    // when the first of them was made
	Differs         bool      `json:"differs,omitempty"`         // some of its records are not the masters', and are being repaired
	Lease           string    `json:"lease,omitempty"`           // open, read_only or locked
	LeaseSeconds    float64   `json:"lease_seconds,omitempty"`   // until people can only read; negative since then
	Records         int       `json:"records,omitempty"`         // without those of the cluster itself
	DiskUsed        int64     `json:"disk_used,omitempty"`       // bytes of its directory
	DiskFree        int64     `json:"disk_free,omitempty"`       // bytes
	CertificateEnds time.Time `json:"certificate_ends,omitzero"` //
	Clock           time.Time `json:"clock,omitzero"`            // what its own showed, to the second

	Verified  crm.Rev `json:"verified,omitempty"`   // of a replica: the last Rev at which its digests were the masters'
	MarkIndex uint64  `json:"mark_index,omitempty"` // of a master: the raft index at which it has last summed up its state
	MarkSum   string  `json:"mark_sum,omitempty"`   // and the sum
}

// An OutboxEntry is an edit of this node that the master has not decided.
type OutboxEntry struct {
	Seq    crm.Seq      `json:"seq"`
	At     time.Time    `json:"at"`
	Actor  string       `json:"actor"`
	Intent string       `json:"intent"`
	Bytes  int          `json:"bytes"`
	Ops    []crm.OpText `json:"ops"`
}

// A Finding is something wrong that a check of the stored files found. Territory
// and Bucket say which part of the digest it concerns, if it does: at a replica
// that is what a repair would fetch again.
type Finding struct {
	Kind      string          `json:"kind"`
	Item      string          `json:"item"`
	Message   string          `json:"message"`
	Territory crm.TerritoryID `json:"territory,omitempty"`
	Bucket    *byte           `json:"bucket,omitempty"`
}

// A JoinToken is what lets one new node join; Token is a secret until used.
type JoinToken struct {
	Token   string    `json:"token"`
	Site    string    `json:"site"`
	Role    string    `json:"role"`
	Expires time.Time `json:"expires"`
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
	List     func(ctx context.Context) ([]Peer, error)
	Remove   func(ctx context.Context, id string) error
	Transfer func(ctx context.Context, id string) error // "": to whom Raft likes
}

// A Peer is a server of the masters' Raft configuration.
type Peer struct {
	ID       string `json:"id"`
	Address  string `json:"address"`
	Suffrage string `json:"suffrage"` // voter or nonvoter
	Leader   bool   `json:"leader"`
	Stale    bool   `json:"stale,omitempty"` // no leader confirms it: it is what the master that answers knew last
}

// Wan are the operations on a simulated WAN.
type Wan struct {
	Links func(ctx context.Context) ([]WanLink, error)
	Cut   func(ctx context.Context, site string) error
	Heal  func(ctx context.Context, site string) error // "": every link
}

// A WanLink is a simulated line between two sites.
type WanLink struct {
	A         string  `json:"a"`
	B         string  `json:"b"`
	RTTMillis float64 `json:"rtt_ms"`
	Cut       bool    `json:"cut"`
	Bytes     int64   `json:"bytes"` // carried both ways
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

// OutcomeText is the master's verdict as the API writes it.
type OutcomeText struct {
	Kind    string   `json:"kind"` // accepted, merged, parked or rejected
	Rev     crm.Rev  `json:"rev"`
	Code    crm.Code `json:"code,omitempty"`
	Message string   `json:"message,omitempty"`
}

func outcomeText(o *crm.Outcome) *OutcomeText {
	if o == nil {
		return nil
	}
	return &OutcomeText{Kind: o.Kind.String(), Rev: o.Rev, Code: o.Code, Message: o.Message}
}

// Written is the answer to an edit.
type Written struct {
	Saved    string            `json:"saved"` // here or everywhere
	Node     crm.NodeID        `json:"node"`
	Seq      crm.Seq           `json:"seq"`
	Outcome  *OutcomeText      `json:"outcome"`            // null until the master decided
	Warnings []Warning         `json:"warnings,omitempty"` // of what the author had better take back
	Record   json.RawMessage   `json:"record,omitempty"`   // of an edit of one record: as this node shows it now, null if deleted
	Records  []json.RawMessage `json:"records,omitempty"`  // of a mutation: the same for each of its records, in its order
}

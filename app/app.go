package app

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"net/netip"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// readTimeout limits how long a read waits for the requested consistency level.
const readTimeout = 10 * time.Second

// Config holds the dependencies of an App. Only Node is required.
type Config struct {
	Node   Node
	Self   crm.NodeID // this node's ID; 0 if unknown
	Site   string     // name of the node's site
	Master bool       // the node is a master, and so holds all records
	// URL returns the URL at which users reach this node, or "" if it is unknown. It may be nil.
	URL func() string
	// UsesWebCA reports whether only the company's browsers trust this node's certificate. It may be nil.
	UsesWebCA func() bool
	// Hosted is true if the node shares its process and its domain with other organizations.
	Hosted bool
	// UpstreamURL returns the URL of the master with which a replica last synced directly, or "". It may be nil.
	UpstreamURL func() string
	// CheckActor returns an error if the actor has lost access by a change that the node has yet to apply. It may be nil.
	CheckActor func(actor string) error
	// CheckLease returns an error while the node may not accept edits because its offline lease has expired.
	// It is nil if the node needs no lease.
	CheckLease func() error
	// SitesBehind implements [App.SitesBehind]. It is nil at a branch.
	SitesBehind func([]crm.TerritoryID) ([]string, error)
	// CallMaster calls exchange at most once, with a stream to [ServeForwarded] at a master. If it reaches none, it
	// returns [ErrNeedsHeadOffice]. It is nil at a master.
	CallMaster   func(ctx context.Context, exchange func(io.ReadWriter) error) error
	Blobs        *blobsync.Replicator // stores the content of files; required to use them
	MaxFileBytes int64                // size limit of an attachment, in bytes; 0 means DefaultMaxFile
	ColumnBytes  int64                // memory limit of the columns for reports and lists; 0 means store.DefaultColumnBytes
	TempDir      string               // for large temporary files; "" is the system's directory
	Hook         Hook                 // runs the plug-ins before an edit; may be nil
	FollowUp     FollowUp             // runs after the hook; may be nil
	Validators   []Validator          // run in order on every edit
	Keys         *keyring.Keeper      // encrypts the values of encrypted fields; nil: values pass unchanged
	Audit        *audit.Log           // nil: nothing is logged
	Anomalies    *anomaly.Detector    // enforces the hourly read quota of each user; nil: no quota
	Background   *crashloop.Guard     // nil: background work is never suspended
	Mail         MailConfig
	EgressAllow  []netip.Prefix   // private networks that the node may call
	Logger       *slog.Logger     // nil: slog.Default
	Now          func() time.Time // nil: time.Now
	Rand         io.Reader        // for record ids and tokens; nil: crypto/rand.Reader
}

// An App reads and writes the records of one node. It is safe for concurrent use.
type App struct {
	cfg               Config
	alerts            chan crm.Op     // review items that Run has yet to commit
	failing           concurrency.Map // by message, when AlertFailing last raised it
	anonymousRequests anonymousCounter
	visits            vipVisitTracker
	refusals          refusalLog
	metrics           metrics
	columns           *store.Columns
	segments          store.SegmentResolver // may be nil
}

// New returns an App. It panics if cfg.Node is nil.
func New(cfg Config) *App {
	if cfg.Node == nil {
		panic("app: Config.Node is nil")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Rand == nil {
		cfg.Rand = rand.Reader
	}
	if cfg.URL == nil {
		cfg.URL = func() string { return "" }
	}
	cfg.Mail.Monitor = new(mail.Monitor)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	return &App{cfg: cfg, alerts: make(chan crm.Op, maxQueuedAlerts), metrics: newMetrics(), columns: store.NewColumns(cfg.ColumnBytes)}
}

// Columns returns the cache that lists, reports and analyses share.
func (a *App) Columns() *store.Columns { return a.columns }

// SetSegmentResolver makes segment("name") available in filters and workflow conditions. Call it before the App is
// used. It is not part of Config, because the resolver is a use case that needs the App.
func (a *App) SetSegmentResolver(resolve store.SegmentResolver) { a.segments = resolve }

// Now returns the time of the node's clock.
func (a *App) Now() time.Time { return a.cfg.Now() }

// NewID returns a new record id.
func (a *App) NewID() crm.RecordID { return crm.NewRecordID(a.cfg.Now(), a.cfg.Rand) }

// Env returns the dependencies that use cases may access directly.
func (a *App) Env() Env {
	c := &a.cfg
	return Env{Self: c.Self, Site: c.Site, Master: c.Master, Hosted: c.Hosted, URL: c.URL, UsesWebCA: c.UsesWebCA,
		Keys: cmp.Or(c.Keys, noKeys), Audit: c.Audit, UpstreamURL: c.UpstreamURL,
		Anomalies: c.Anomalies, Mail: c.Mail, EgressAllow: c.EgressAllow, Logger: c.Logger, Rand: c.Rand,
		Background: c.Background, TempDir: c.TempDir, Blobs: c.Blobs, MaxFileBytes: cmp.Or(c.MaxFileBytes, DefaultMaxFile)}
}

// Env is the part of a [Config] that use cases may use. It lacks the Node, so that they cannot
// bypass Read and Write.
type Env struct {
	Self      crm.NodeID
	Site      string
	Master    bool
	Hosted    bool
	URL       func() string     // never nil; links use [URLs]
	UsesWebCA func() bool       // may be nil
	Keys      *keyring.Keeper   // never nil
	Audit     *audit.Log        // may be nil
	Anomalies *anomaly.Detector // may be nil
	Mail      MailConfig
	Logger    *slog.Logger
	Rand      io.Reader

	UpstreamURL  func() string // may be nil
	EgressAllow  []netip.Prefix
	Blobs        *blobsync.Replicator // checks no permissions, so read the record first
	MaxFileBytes int64
	TempDir      string
	Background   *crashloop.Guard // runs all background work
}

var noKeys = new(keyring.Keeper)

// IsRestricted reports whether the actor has fewer than all permissions. Service accounts always count as
// restricted.
func (a *App) IsRestricted(ctx context.Context, actor string) (restricted bool, err error) {
	if !access.NeedsAuthorization(actor) {
		return false, nil // skip the read, so that an operator can repair a node whose data is unreadable
	}
	_, err = a.Read(ctx, Caller{Actor: actor}, Local, func(rd *store.Reader) error { restricted = rd.Restricted(); return nil })
	return restricted || access.IsServiceAccount(actor), err
}

// CheckAccess returns an error of [App.RequireRole], or one with crm.CodeUnauthorized, if the actor may no longer read anything.
func (a *App) CheckAccess(ctx context.Context, actor string) error {
	if !access.NeedsAuthorization(actor) {
		return nil
	}
	_, err := a.Read(ctx, Caller{Actor: actor}, Local, func(rd *store.Reader) error {
		if err := requireRole(rd, actor); err != nil {
			return err
		}
		if len(rd.Schema().Entities) == 0 {
			return &crm.Error{Code: crm.CodeUnauthorized, Item: actor, Message: "this account no longer has any permission: ask an administrator"}
		}
		return nil
	})
	return err
}

// Local is the consistency level that reads the node's current state without waiting.
var Local = crm.Consistency{Level: crm.Local}

// Read calls fn once with the records and fields that the caller may see, at the given consistency level,
// and returns the freshness of that data. The Reader is valid until fn returns.
//
// Read waits at most 10 seconds for the consistency level. It returns the error from the node or from fn.
func (a *App) Read(ctx context.Context, c Caller, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	return a.read(ctx, c, consistency, func(scoped, _ *store.Reader) error { return fn(scoped) })
}

func (a *App) read(ctx context.Context, c Caller, consistency crm.Consistency, fn func(scoped, unscoped *store.Reader) error) (crm.Freshness, error) {
	if a.cfg.CheckActor != nil {
		if err := a.cfg.CheckActor(c.Actor); err != nil {
			return crm.Freshness{}, err
		}
	}
	if consistency.Level != crm.Local {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, readTimeout)
		defer cancel()
	}
	return a.cfg.Node.Read(ctx, consistency, func(unscoped *store.Reader) error {
		unscoped.UseSegments(ctx, a.segments)
		unscoped.UseColumns(ctx, a.columns)
		unscoped.UseClock(a.cfg.Now)
		scoped, err := a.scopedReader(unscoped, c)
		if err != nil {
			return err
		}
		return fn(scoped, unscoped)
	})
}

// Await returns the outcome of an edit of this node once the masters have decided it and the result is
// readable here. [RejectionError] turns an outcome into an error.
func (a *App) Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error) {
	return a.cfg.Node.Await(ctx, seq)
}

// Subscribe returns the IDs of changed records, as [Node] does. They are not filtered by permission, so
// call Read for each record before reporting it to a caller.
func (a *App) Subscribe(ctx context.Context) <-chan crm.Change { return a.cfg.Node.Subscribe(ctx) }

// Ready returns nil if the node can serve, or the reason why it cannot.
func (a *App) Ready() error { return a.cfg.Node.Ready() }

// TrustedNode returns a Node for code that performs its own authentication, such as sign-in. Its Commit and Try
// run every step of [App.Write] for the actor of the request. Its Read is not scoped to any caller and also
// returns credentials.
func (a *App) TrustedNode(ch Channel) Node { return trustedNode{a.cfg.Node, a, ch} }

type trustedNode struct {
	Node
	app     *App
	channel Channel
}

func (t trustedNode) Read(ctx context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	return t.Node.Read(ctx, consistency, func(rd *store.Reader) error {
		rd.UseSegments(ctx, t.app.segments)
		rd.UseClock(t.app.cfg.Now)
		return fn(rd)
	})
}

func (t trustedNode) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	return t.app.Commit(ctx, Caller{Actor: req.Actor, Channel: t.channel}, req)
}

func (t trustedNode) Try(ctx context.Context, req crm.Request) (crm.Decision, error) {
	return t.app.Try(ctx, Caller{Actor: req.Actor, Channel: t.channel}, crm.Consistency{Level: crm.Local}, prebuilt(req))
}

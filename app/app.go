package app

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/store"
)

// readTimeout bounds how long a read waits for a state that meets its consistency demand.
const readTimeout = 10 * time.Second

// Config holds the dependencies of an App. Only Node is required.
type Config struct {
	Node   Node
	Self   crm.NodeID // number of the node; 0: unknown
	Site   string     // name of the node's site
	Master bool       // the node is a master, and so holds all records
	// Lease returns an error while the node may not take edits because its offline lease has
	// expired. Nil: the node has no lease.
	Lease      func() error
	Validators []Validator     // run in order on every edit
	Keys       *keyring.Keeper // encrypts the values of encrypted fields; nil: values pass unchanged
	Audit      *audit.Log      // nil: nothing is logged
	Watch      *anomaly.Watch  // limits how many records a user reads in an hour; nil: no limit
	Mail       Mailer
	Logger     *slog.Logger     // nil: slog.Default
	Now        func() time.Time // nil: time.Now
	Rand       io.Reader        // for record ids and tokens; nil: crypto/rand.Reader
}

// An App reads and writes the records of one node. It is safe for concurrent use.
type App struct {
	cfg       Config
	alerts    chan crm.Op // review items that Run has yet to commit
	anonymous anonymousCounter
	visits    visits
	metrics   metrics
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
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	return &App{cfg: cfg, alerts: make(chan crm.Op, maxAlerts), metrics: newMetrics()}
}

// Now returns the time of the node's clock.
func (a *App) Now() time.Time { return a.cfg.Now() }

// NewID returns a new record id.
func (a *App) NewID() crm.RecordID { return crm.NewRecordID(a.cfg.Now(), a.cfg.Rand) }

// Env returns what use cases need besides records.
func (a *App) Env() Env {
	c := &a.cfg
	return Env{Self: c.Self, Master: c.Master, Keys: cmp.Or(c.Keys, noKeys), Audit: c.Audit, Watch: c.Watch, Mail: c.Mail, Logger: c.Logger, Rand: c.Rand}
}

// Env is the part of a [Config] that use cases may use. It lacks the Node, so that they cannot
// bypass Read and Write.
type Env struct {
	Self   crm.NodeID
	Master bool
	Keys   *keyring.Keeper // never nil
	Audit  *audit.Log      // may be nil
	Watch  *anomaly.Watch  // may be nil
	Mail   Mailer
	Logger *slog.Logger
	Rand   io.Reader
}

var noKeys = new(keyring.Keeper)

// Limited reports whether the actor lacks any permission. Service accounts always do.
func (a *App) Limited(ctx context.Context, actor string) (limited bool, err error) {
	if !access.Asks(actor) {
		return false, nil // an operator must be able to repair a node that cannot be read
	}
	_, err = a.Read(ctx, Caller{Actor: actor}, Local, func(rd *store.Reader) error { limited = rd.Limited(); return nil })
	return limited || access.IsConnector(actor), err
}

// CheckAccess returns a crm.CodeUnauthorized error if the actor may no longer read anything.
func (a *App) CheckAccess(ctx context.Context, actor string) error {
	if !access.Asks(actor) {
		return nil
	}
	_, err := a.Read(ctx, Caller{Actor: actor}, Local, func(rd *store.Reader) error {
		if len(rd.Schema().Entities) == 0 {
			return &crm.Error{Code: crm.CodeUnauthorized, Item: actor, Message: "this account no longer has any permission: ask an administrator"}
		}
		return nil
	})
	return err
}

// Local is the demand for whatever the node holds now.
var Local = crm.Demand{Level: crm.Local}

// Read calls fn once with the records and fields that the caller may see, in a state that meets
// the demand, and describes that state. The Reader is valid until fn returns.
//
// Read waits at most 10 seconds for such a state. It returns the node's error or that of fn.
func (a *App) Read(ctx context.Context, c Caller, d crm.Demand, fn func(*store.Reader) error) (crm.Freshness, error) {
	return a.read(ctx, c, d, func(scoped, _ *store.Reader) error { return fn(scoped) })
}

func (a *App) read(ctx context.Context, c Caller, d crm.Demand, fn func(scoped, all *store.Reader) error) (crm.Freshness, error) {
	if d.Level != crm.Local {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, readTimeout)
		defer cancel()
	}
	return a.cfg.Node.Read(ctx, d, func(all *store.Reader) error {
		scoped, err := all.As(c.Actor, access.Read, a.cfg.Now())
		if err != nil {
			return err
		}
		return fn(scoped, all)
	})
}

// Await returns the outcome of an edit of this node once the masters have decided it and the
// result is readable here. [Rejected] turns an outcome into an error.
func (a *App) Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error) {
	return a.cfg.Node.Await(ctx, seq)
}

// Subscribe returns the ids of changed records, as [Node] does. They are not filtered by
// permission: Read each record before telling a caller about it.
func (a *App) Subscribe(ctx context.Context) <-chan crm.Change { return a.cfg.Node.Subscribe(ctx) }

// Ready returns nil if the node can serve, or the reason why it cannot.
func (a *App) Ready() error { return a.cfg.Node.Ready() }

// Trusted returns the node for code that authenticates callers itself, such as sign-in. Its
// Commit and Try run every step of [App.Write] for the actor of the request. Its Read is not
// scoped to any caller and shows credentials too.
func (a *App) Trusted(ch Channel) Node { return trusted{a.cfg.Node, a, ch} }

type trusted struct {
	Node
	app     *App
	channel Channel
}

func (t trusted) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	return t.app.Commit(ctx, Caller{Actor: req.Actor, Channel: t.channel}, req)
}

func (t trusted) Try(ctx context.Context, req crm.Request) (crm.Decision, error) {
	return t.app.Try(ctx, Caller{Actor: req.Actor, Channel: t.channel}, crm.Demand{Level: crm.Local}, prebuilt(req))
}

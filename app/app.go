package app

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/store"
)

// readTimeout bounds how long a read waits for a state that meets its consistency demand.
const readTimeout = 10 * time.Second

// Config holds the dependencies of an App. Only Node is required.
type Config struct {
	Node Node
	Site string // name of the node's site
	// Lease returns an error while the node may not take edits because its offline lease has
	// expired. Nil: the node has no lease.
	Lease      func() error
	Validators []Validator      // run in order on every edit
	Keys       *keyring.Keeper  // encrypts the values of encrypted fields; nil: values pass unchanged
	Audit      *audit.Log       // nil: edits are not logged
	Now        func() time.Time // nil: time.Now
}

// An App reads and writes the records of one node. It is safe for concurrent use.
type App struct {
	cfg Config
}

// New returns an App. It panics if cfg.Node is nil.
func New(cfg Config) *App {
	if cfg.Node == nil {
		panic("app: Config.Node is nil")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &App{cfg}
}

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

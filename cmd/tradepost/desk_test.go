package main

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/store"
)

// testLineage is the lineage of a cluster that was never restored.
var deskLineage = crm.Lineage{Timeline: 1}

// testNodeID is the ID of a testNode.
const deskNode = crm.NodeID(3)

// remoteNodeID is the author of edits that are concurrent with those of a testNode.
const farNode = crm.NodeID(9)

// noon is the initial time of a testNode's clock.
var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// A testNode is a minimal standalone node with the real store, decision logic and HTTP API.
type desk struct {
	tb     testing.TB
	base   *store.DB
	url    string
	token  string // path of the token file
	site   string
	audit  *audit.Log // nil disables the audit log
	watch  *anomaly.Watch
	signer *auth.Node // signs the node's statements; nil if the test needs no signatures

	mu      sync.Mutex // protects the fields below
	now     time.Time
	seq     crm.Seq
	commits int
	failAt  int // 1-based number of the commit that fails as unavailable; 0 for none
	unready error
	offline bool // commits return no outcome; set before any command runs
	links   []api.SimulatedLink
}

func newDesk(tb testing.TB) *desk {
	tb.Helper()
	return newDeskAt(tb, "lisbon")
}

func newDeskAt(tb testing.TB, site string) *desk {
	tb.Helper()
	base, err := store.Open(filepath.Join(tb.TempDir(), "base.db"), store.Options{NoSync: true})
	must(tb, err)
	tb.Cleanup(func() { must(tb, base.Close()) })
	d := &desk{tb: tb, base: base, site: site, now: noon}
	must(tb, base.Update(func(tx *store.Tx) error { return tx.SetLineage(deskLineage) }))
	for _, req := range catalog.Requests("system") {
		d.mustCommit(req)
	}
	d.mustCommit(crm.Request{Actor: "system", Intent: "node.create", Ops: []crm.Op{{
		Kind: crm.OpCreate, Entity: crm.EntityNode, Record: crm.RecordID{2},
		Cells: []crm.Input{{Field: crm.NodeSite, Value: crm.TextValue("lisbon")}, {Field: crm.NodeRole, Value: crm.ChoiceValue("replica")}, {Field: crm.NodeStatus, Value: crm.ChoiceValue("active")}},
	}}})
	d.serve()
	return d
}

func (d *desk) serve() {
	tokens, err := auth.LoadTokens(d.tb.TempDir())
	must(d.tb, err)
	token, err := auth.NewBearer(rand.Reader)
	must(d.tb, err)
	must(d.tb, tokens.Add("test", "ana", token, noon))
	d.token = filepath.Join(d.tb.TempDir(), "token")
	must(d.tb, os.WriteFile(d.token, []byte(token+"\n"), 0o600))
	keys, err := keyring.Open(keyring.Config{Now: d.clock})
	must(d.tb, err)
	must(d.tb, keys.Grow())
	core := app.New(app.Config{Node: d, Self: deskNode, Master: true, Audit: d.audit, Watch: d.watch, Keys: keys, Logger: slog.New(slog.DiscardHandler),
		Now: d.clock, Validators: slices.Concat(records.Validators(), reports.Validators())})
	work, err := jobs.Open(jobs.Config{Dir: filepath.Join(d.tb.TempDir(), "jobs"), App: core, Site: d.site, Now: d.clock, Logger: slog.New(slog.DiscardHandler),
		Replace: func(path string, b []byte) error { return os.WriteFile(path, b, 0o600) }, MinFree: 1})
	must(d.tb, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { work.Run(ctx) })
	d.tb.Cleanup(func() { cancel(); running.Wait() })
	sessions, err := auth.LoadSessions(d.tb.TempDir(), time.Hour, time.Hour)
	must(d.tb, err)
	gate := identity.New(identity.Config{Node: core.Trusted(app.SignIn), Sessions: sessions, Passwords: auth.InsecureTestPasswords(), Now: d.clock})
	s, err := httpapi.New(httpapi.Config{
		App: core, Jobs: work, Accounts: accounts.New(accounts.Service{App: core, Tokens: tokens, Gate: gate}), Sign: d.sign, Registry: prometheus.NewRegistry(),
		Authenticate: func(h string) (string, error) { _, actor, err := tokens.Check(h); return actor, err },
		Status: func(context.Context) (api.Status, error) {
			s := api.Status{Role: "replica", Site: d.site, Node: deskNode, Ready: true, Head: 12, ReplicaStatus: &api.ReplicaStatus{Connected: true, Master: "hq:7400", RTTMillis: 80, Cursor: 12, Verified: 12}}
			if err := d.Ready(); err != nil {
				s.Ready, s.NotReady = false, err.Error()
			}
			return s, nil
		},
		Outbox: func(context.Context) ([]api.OutboxEntry, error) {
			return []api.OutboxEntry{{Seq: 7, At: noon, Actor: "ana", Intent: "account.patch", Bytes: 120, Ops: []crm.OpText{{Op: "patch", Entity: "account"}}}}, nil
		},
		Check: func(ctx context.Context) (found []api.Finding, err error) {
			err = d.base.View(func(tx *store.Tx) error {
				list, err := tx.Check(ctx)
				for _, f := range list {
					found = append(found, api.Finding{Kind: f.Bucket, Item: f.Item, Message: f.Detail})
				}
				return err
			})
			return found, err
		},
		CreateToken: func(_ context.Context, site, role string, ttl time.Duration) (api.JoinToken, error) {
			return api.JoinToken{Token: "tpj1.secret", Site: site, Role: role, Expires: noon.Add(ttl)}, nil
		},
		Thaw: func(context.Context, string, crm.NodeID) error { return nil },
		Peers: &httpapi.Peers{
			List: func(context.Context) ([]api.Peer, error) {
				return []api.Peer{{ID: "1", Address: "10.0.0.1:7401", Suffrage: "voter", Leader: true}}, nil
			},
			Remove:   func(context.Context, string) error { return nil },
			Transfer: func(context.Context, string) error { return nil },
		},
		Wan: &httpapi.Wan{Links: d.wan, Cut: d.cut(true), Heal: d.cut(false)},
	})
	must(d.tb, err)
	ts := httptest.NewServer(s)
	d.tb.Cleanup(ts.Close)
	d.url = ts.URL
	d.links = []api.SimulatedLink{{A: "lisbon", B: "tokyo", RTTMillis: 255.5, Bytes: 1024}}
}

// sign signs a statement with d.signer.
func (d *desk) sign(text string) ([]byte, error) { return d.signer.State(text) }

func (d *desk) wan(context.Context) ([]api.SimulatedLink, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]api.SimulatedLink(nil), d.links...), nil
}

func (d *desk) cut(cut bool) func(context.Context, string) error {
	return func(_ context.Context, site string) error {
		d.mu.Lock()
		defer d.mu.Unlock()
		for i := range d.links {
			if l := &d.links[i]; site == "" || l.A == site || l.B == site {
				l.Cut = cut
			}
		}
		return nil
	}
}

func (d *desk) newest() crm.Seq {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.seq
}

func (d *desk) clock() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.now
}

func (d *desk) mustCommit(req crm.Request) {
	d.tb.Helper()
	_, err := d.Commit(context.Background(), req)
	must(d.tb, err)
}

// Commit commits an edit like a real node: an edit that violates a rule is rejected immediately.
func (d *desk) Commit(_ context.Context, req crm.Request) (crm.Receipt, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.commits++; d.commits == d.failAt {
		return crm.Receipt{}, &crm.Error{Code: crm.CodeUnavailable, Message: "this node is stopping"}
	}
	o, err := d.decide(deskNode, req)
	if d.offline {
		return crm.Receipt{Node: deskNode, Seq: d.seq}, err
	}
	return crm.Receipt{Node: deskNode, Seq: d.seq, Outcome: &o}, err
}

func (d *desk) Recall(context.Context, crm.KeyID, bool) (*crm.KeyRecord, error) { return nil, nil }

func (d *desk) Try(_ context.Context, req crm.Request) (dec crm.Decision, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := req.Mutation(deskNode, deskLineage)
	m.Seq, m.HLC = d.seq+1, crm.NewHLC(d.now.UnixMilli())
	err = d.base.View(func(tx *store.Tx) error {
		dec, err = decide.Decide(tx, m, d.env(crm.Pending, m.HLC))
		return err
	})
	return dec, err
}

func (d *desk) env(rev crm.Rev, at crm.HLC) decide.Env {
	return decide.Env{Rev: rev, HLC: at, Site: d.site, Home: crm.FirstTerritory, Admin: true, Lineage: deskLineage, Business: rule.Business{}}
}

// commitRemote commits an edit from another node, whose author has not seen this node's edits.
func (d *desk) far(req crm.Request) crm.Outcome {
	d.mu.Lock()
	defer d.mu.Unlock()
	o, err := d.decide(farNode, req)
	must(d.tb, err)
	return o
}

func (d *desk) decide(node crm.NodeID, req crm.Request) (crm.Outcome, error) {
	d.now = d.now.Add(time.Second)
	m := req.Mutation(node, deskLineage)
	m.Seq, m.HLC = d.seq+1, crm.NewHLC(d.now.UnixMilli())
	if n := len(crm.AppendMutation(nil, m)); n > crm.MaxMutation {
		return crm.Outcome{}, &crm.Error{Code: crm.CodeTooLarge, Message: "the edit is over 64 KiB"}
	}
	var dec crm.Decision
	err := d.base.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		if dec, err = decide.Decide(tx, m, d.env(rev+1, m.HLC)); err != nil {
			return err
		}
		if o := dec.Outcome; o.Kind == crm.Rejected {
			return &crm.Error{Code: o.Code, Message: o.Message}
		}
		for _, r := range dec.Writes {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		return tx.SetRev(rev + 1)
	})
	if err == nil {
		d.seq = m.Seq
	}
	return dec.Outcome, err
}

func (d *desk) Await(ctx context.Context, _ crm.Seq) (crm.Outcome, error) {
	if !d.offline {
		panic("unexpected Await: an online testNode returns the outcome from Commit")
	}
	<-ctx.Done()
	return crm.Outcome{}, &crm.Error{Code: crm.CodeTimeout, Err: ctx.Err()}
}

func (d *desk) Read(_ context.Context, _ crm.Demand, fn func(*store.Reader) error) (crm.Freshness, error) {
	f := crm.Freshness{Mark: crm.Mark{Timeline: deskLineage.Timeline, Node: deskNode, Seq: d.newest()}, AsOf: d.clock(), Connected: !d.offline}
	err := d.base.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		if err != nil {
			return err
		}
		return fn(rd)
	})
	return f, err
}

func (d *desk) Subscribe(ctx context.Context) <-chan crm.Change {
	ch := make(chan crm.Change)
	context.AfterFunc(ctx, func() { close(ch) })
	return ch
}

func (d *desk) Ready() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.unready
}

// A result is the exit code and output of a command.
type result struct {
	code           int
	stdout, stderr string
}

package httpapi

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// The territory and ID of a testNode.
const (
	deskTerritory = crm.FirstTerritory
	deskNode      = crm.NodeID(3)
	farNode       = crm.NodeID(9) // the author of remote edits
)

// testLineage is the lineage of a cluster that was restored once.
var deskLineage = crm.Lineage{Timeline: 36, Forks: []crm.Fork{{Timeline: 35, Rev: 5}}} // "10" and "z" in base 36

// noon is the initial time of a testNode's clock.
var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

// A testNode is a minimal node with the real store and the real decision logic, and an in-process master.
// While it is offline, the master commits nothing and edits wait in the journal's overlay, as at a
// disconnected branch.
type desk struct {
	tb      testing.TB
	base    *store.DB
	journal *store.Journal

	mu       sync.Mutex // guards the fields below
	held     bool
	noLeader bool
	unready  error
	now      time.Time
	asOf     time.Time // freshness reported while offline
	seq      crm.Seq
	pending  []*crm.Mutation
	outcomes map[crm.Seq]crm.Outcome
	decided  chan struct{} // closed and replaced when new outcomes arrive
	watchers map[chan crm.Change]bool
}

func newDesk(tb testing.TB) *desk {
	tb.Helper()
	dir := tb.TempDir()
	base, err := store.Open(filepath.Join(dir, "base.db"), store.Options{NoSync: true})
	must(tb, err)
	tb.Cleanup(func() { must(tb, base.Close()) })
	journal, err := store.OpenJournal(filepath.Join(dir, "journal.db"), store.Options{NoSync: true})
	must(tb, err)
	tb.Cleanup(func() { must(tb, journal.Close()) })
	d := &desk{tb: tb, base: base, journal: journal, now: noon, asOf: noon, outcomes: map[crm.Seq]crm.Outcome{},
		decided: make(chan struct{}), watchers: map[chan crm.Change]bool{}}
	must(tb, base.Update(func(tx *store.Tx) error { return tx.SetLineage(deskLineage) }))
	for _, req := range catalog.Requests("system") {
		d.mustCommit(req)
	}
	d.mustCommit(crm.Request{Actor: "system", Intent: "territory.create", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityTerritory, Record: crm.RecordID{1},
		Cells: []crm.Input{{Field: crm.TerritoryCode, Value: crm.TextValue("lis")}, {Field: crm.TerritoryName, Value: crm.TextValue("Lisbon")}}}}})
	d.mustCommit(crm.Request{Actor: "system", Intent: "node.create", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityNode, Record: crm.RecordID{2},
		Cells: []crm.Input{{Field: crm.NodeSite, Value: crm.TextValue("Lisbon")}, {Field: crm.NodeRole, Value: crm.ChoiceValue("replica")}, {Field: crm.NodeStatus, Value: crm.ChoiceValue("active")}}}}})
	return d
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func (d *desk) mustCommit(req crm.Request) crm.Outcome {
	d.tb.Helper()
	receipt, err := d.Commit(context.Background(), req)
	must(d.tb, err)
	if receipt.Outcome.Kind == crm.Rejected {
		d.tb.Fatalf("%s: %+v", req.Intent, receipt.Outcome)
	}
	return *receipt.Outcome
}

// goOffline stops the master from committing. goOnline commits all pending edits.
func (d *desk) hold() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.held = true
}

func (d *desk) settle() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.held = false
	for _, m := range d.pending {
		must(d.tb, d.dropOverlay(m))
		_, err := d.decide(m)
		must(d.tb, err)
	}
	d.pending = nil
	close(d.decided)
	d.decided = make(chan struct{})
}

func (d *desk) dropOverlay(m *crm.Mutation) error {
	return d.base.View(func(tx *store.Tx) error {
		return d.journal.Update(func(j *store.JTx) error {
			for _, op := range m.Ops {
				if err := j.DropOverlay(tx.Schema(), op.Entity, op.Record); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// commitRemote commits an edit from another node, based on the given record version.
func (d *desk) far(seen crm.Token, op crm.Op) crm.Outcome {
	d.tb.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	op.Seen = seen
	d.seq++
	m := crm.Request{Actor: "far", Intent: "far", Ops: []crm.Op{op}}.Mutation(farNode, deskLineage)
	m.Seq, m.HLC = d.seq, crm.NewHLC(d.now.UnixMilli())
	o, err := d.decide(m)
	must(d.tb, err)
	return o
}

func (d *desk) Commit(_ context.Context, req crm.Request) (crm.Receipt, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.now = d.now.Add(time.Second)
	m := req.Mutation(deskNode, deskLineage)
	m.Seq, m.HLC = d.seq+1, crm.NewHLC(d.now.UnixMilli())
	if len(crm.AppendMutation(nil, m)) > crm.MaxMutation {
		return crm.Receipt{}, &crm.Error{Code: crm.CodeTooLarge, Message: "the edit is over 64 KiB"}
	}
	receipt := crm.Receipt{Node: deskNode, Seq: m.Seq}
	if !d.held {
		o, err := d.decide(m)
		if err == nil {
			d.seq, receipt.Outcome = m.Seq, &o
		}
		return receipt, err
	}
	if err := d.overlay(m); err != nil {
		return crm.Receipt{}, err
	}
	d.seq = m.Seq
	d.pending = append(d.pending, m)
	return receipt, nil
}

func (d *desk) Recall(context.Context, crm.KeyID, bool) (*crm.KeyRecord, error) { return nil, nil }

func (d *desk) Try(_ context.Context, req crm.Request) (dec crm.Decision, err error) {
	m := req.Mutation(deskNode, deskLineage)
	m.Seq, m.HLC = d.seq+1, crm.NewHLC(d.now.UnixMilli())
	err = d.base.View(func(tx *store.Tx) error {
		if dec, err = decide.Decide(tx, m, deskEnv(crm.Pending, m.HLC)); err == nil && !dec.Outcome.Stands() {
			err = &crm.Error{Code: dec.Outcome.Code, Message: dec.Outcome.Message}
		}
		return err
	})
	return dec, err
}

func deskEnv(rev crm.Rev, at crm.HLC) decide.Env {
	return decide.Env{Rev: rev, HLC: at, Home: deskTerritory, Admin: true, Lineage: deskLineage, Business: rule.Business{}}
}

// decide applies a mutation as the master does.
func (d *desk) decide(m *crm.Mutation) (crm.Outcome, error) {
	var dec crm.Decision
	err := d.base.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		dec, err = decide.Decide(tx, m, deskEnv(rev+1, m.HLC))
		if err != nil {
			return err
		}
		for _, r := range dec.Writes {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		for _, r := range dec.Refused {
			if err := tx.SetRefused(r.Record, r.Attention); err != nil {
				return err
			}
		}
		return tx.SetRev(rev + 1)
	})
	if m.Node == deskNode {
		d.outcomes[m.Seq] = dec.Outcome
	}
	d.publish(dec)
	return dec.Outcome, err
}

// overlay applies a mutation optimistically, as a branch does.
func (d *desk) overlay(m *crm.Mutation) error {
	var dec crm.Decision
	err := d.journal.Update(func(j *store.JTx) error {
		return d.base.View(func(tx *store.Tx) error {
			rd, err := store.NewReader(tx, j)
			if err != nil {
				return err
			}
			if dec, err = decide.Decide(rd, m, decide.Env{Rev: crm.Pending, HLC: m.HLC, Site: "lisbon", Home: deskTerritory, Lineage: deskLineage, Business: rule.Business{}}); err != nil {
				return err
			}
			if o := dec.Outcome; o.Kind == crm.Rejected {
				return &crm.Error{Code: o.Code, Message: o.Message}
			}
			for _, r := range dec.Writes {
				if err := j.PutOverlay(tx.Schema(), r); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err == nil {
		d.publish(dec)
	}
	return err
}

func (d *desk) publish(dec crm.Decision) {
	for _, r := range dec.Writes {
		for w := range d.watchers {
			select {
			case w <- crm.Change{Entity: r.Entity, Record: r.ID, Rev: r.Stamp.Rev, Deleted: r.Deleted}:
			default:
				close(w)
				delete(d.watchers, w)
			}
		}
	}
}

func (d *desk) Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error) {
	for {
		d.mu.Lock()
		o, ok := d.outcomes[seq]
		decided := d.decided
		d.mu.Unlock()
		if ok {
			return o, nil
		}
		select {
		case <-decided:
		case <-ctx.Done():
			return o, ctx.Err()
		}
	}
}

func (d *desk) Read(_ context.Context, demand crm.Demand, fn func(*store.Reader) error) (crm.Freshness, error) {
	d.mu.Lock()
	f := crm.Freshness{Mark: crm.Mark{Timeline: deskLineage.Timeline, Node: deskNode, Seq: d.seq}, AsOf: d.now, Pending: len(d.pending), Connected: !d.held}
	if d.held {
		f.AsOf = d.asOf
	}
	now, noLeader := d.now, d.noLeader
	d.mu.Unlock()
	if demand.Level == crm.Leader && noLeader {
		return f, &crm.Error{Code: crm.CodeNoLeader, Message: "no cluster leader"}
	}
	if demand.Level == crm.Bounded && now.Sub(f.AsOf) > demand.MaxStale {
		return f, &crm.Error{Code: crm.CodeStale, Message: "this node is too far behind"}
	}
	err := d.journal.View(func(j *store.JTx) error {
		return d.base.View(func(tx *store.Tx) error {
			var err error
			if f.Rev, err = tx.Rev(); err != nil {
				return err
			}
			if demand.Level == crm.Session && (demand.Session.Rev > f.Rev || demand.Session.Node == deskNode && demand.Session.Seq > f.Seq) {
				return &crm.Error{Code: crm.CodeStale, Message: "this node is behind the session token"}
			}
			rd, err := store.NewReader(tx, j)
			if err != nil {
				return err
			}
			return fn(rd)
		})
	})
	return f, err
}

func (d *desk) Subscribe(ctx context.Context) <-chan crm.Change {
	w := make(chan crm.Change, 16)
	d.mu.Lock()
	d.watchers[w] = true
	d.mu.Unlock()
	context.AfterFunc(ctx, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.watchers[w] {
			close(w)
			delete(d.watchers, w)
		}
	})
	return w
}

func (d *desk) Ready() error { return d.unready }

// advance moves the clock forward.
func (d *desk) pass(by time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.now = d.now.Add(by)
}

// clock returns the server's current time.
func (d *desk) clock() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.now.Add(250 * time.Millisecond)
}

// A testServer is an HTTP server in front of a testNode.
type site struct {
	*desk
	setup  setup
	server *checked
	url    string
	client *client.Client
	token  string
}

// A setup is the configuration of a testServer.
type setup struct {
	Config
	Core   app.Config
	Access accounts.Service
}

// newTestServer starts a testServer. edit, if not nil, changes its setup first.
func newSite(tb testing.TB, edit func(*setup)) *site {
	tb.Helper()
	d := newDesk(tb)
	tokens, err := auth.LoadTokens(tb.TempDir())
	must(tb, err)
	token, err := auth.NewBearer(constant{})
	must(tb, err)
	must(tb, tokens.Add("test", "ana", token, noon))
	s := &site{desk: d, token: token, setup: setup{
		Core: app.Config{Node: d, Now: d.clock, Logger: slog.New(slog.DiscardHandler), Validators: slices.Concat(records.Validators(), reports.Validators())},
		Config: Config{
			Authenticate: func(h string) (string, error) { _, actor, err := tokens.Check(h); return actor, err },
			Status:       func(context.Context) (api.Status, error) { return api.Status{Role: "replica", Site: "Lisbon"}, nil }}}}
	s.restart(edit)
	ts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.server.ServeHTTP(w, r) }))
	tb.Cleanup(func() { s.server.stop(); ts.Close() })
	s.url, s.client = ts.URL, &client.Client{BaseURL: ts.URL, Token: token, HTTP: ts.Client()}
	return s
}

// restart replaces the server with one that uses the edited setup. edit may be nil.
func (s *site) restart(edit func(*setup)) {
	s.tb.Helper()
	if edit != nil {
		edit(&s.setup)
	}
	cfg, access := s.setup.Config, s.setup.Access
	cfg.App, cfg.Registry = app.New(s.setup.Core), prometheus.NewRegistry()
	access.App = cfg.App
	cfg.Accounts = accounts.New(access)
	server, err := New(cfg)
	must(s.tb, err)
	s.server = &checked{Server: server, tb: s.tb}
}

// constantRand is a deterministic source of random bytes.
type constant struct{}

func (constant) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = 0xa5
	}
	return len(b), nil
}

// revOf returns the revision in a record version, as decimal text. seqOf returns its sequence number.
func revOf(tb testing.TB, token string) string {
	tb.Helper()
	t, err := crm.ParseToken(token)
	must(tb, err)
	return strconv.FormatUint(uint64(t.Rev), 10)
}

func seqOf(tb testing.TB, token string) crm.Seq {
	tb.Helper()
	t, err := crm.ParseToken(token)
	must(tb, err)
	return t.Seq
}

// mustCreate creates a record through the API.
func (s *site) mustCreate(tb testing.TB, entity string, fields api.Fields) client.Edited {
	tb.Helper()
	out, err := s.client.Create(tb.Context(), entity, fields, 0)
	must(tb, err)
	return out
}

var errPlain = errors.New("the disk is on fire at /secret/path")

// panicky is a node that panics when read.
type panicky struct{ app.Node }

func (panicky) Read(context.Context, crm.Demand, func(*store.Reader) error) (crm.Freshness, error) {
	panic("boom")
}

// broken is a node that fails with err when read.
type broken struct {
	app.Node
	err error
}

func (b broken) Read(context.Context, crm.Demand, func(*store.Reader) error) (crm.Freshness, error) {
	return crm.Freshness{}, b.err
}

// waitFor waits until cond, called with the lock held, returns true.
func (d *desk) waitFor(cond func() bool) {
	for {
		d.mu.Lock()
		ok := cond()
		d.mu.Unlock()
		if ok {
			return
		}
		runtime.Gosched()
	}
}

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
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// The territory and node ID of a testNode, and the ID of another node.
const (
	testTerritory = crm.FirstTerritory
	testNodeID    = crm.NodeID(3)
	remoteNodeID  = crm.NodeID(9) // the author of remote edits
)

// testLineage is the lineage of a cluster that was restored once.
var testLineage = crm.Lineage{Timeline: 36, Forks: []crm.Fork{{Timeline: 35, Rev: 5}}} // in a record version, these timelines appear in base 36 as "10" and "z"

// noon is the initial time of a testNode's clock.
var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

// A testNode is a minimal node with the real store and the real decision logic, and an in-process master.
// While it is offline, the master commits nothing and edits wait in the journal's overlay, as at a
// disconnected branch.
type testNode struct {
	tb      testing.TB
	base    *store.DB
	journal *store.Journal

	mu       sync.Mutex // guards the fields below
	offline  bool
	noLeader bool
	readyErr error
	now      time.Time
	asOf     time.Time // freshness reported while offline
	seq      crm.Seq
	pending  []*crm.Mutation
	outcomes map[crm.Seq]crm.Outcome
	decided  chan struct{} // closed and replaced when new outcomes arrive
	watchers map[chan crm.Change]bool
}

func newTestNode(tb testing.TB) *testNode {
	tb.Helper()
	dir := tb.TempDir()
	base, err := store.Open(filepath.Join(dir, "base.db"), store.Options{NoSync: true})
	must(tb, err)
	tb.Cleanup(func() { must(tb, base.Close()) })
	journal, err := store.OpenJournal(filepath.Join(dir, "journal.db"), store.Options{NoSync: true})
	must(tb, err)
	tb.Cleanup(func() { must(tb, journal.Close()) })
	n := &testNode{tb: tb, base: base, journal: journal, now: noon, asOf: noon, outcomes: map[crm.Seq]crm.Outcome{},
		decided: make(chan struct{}), watchers: map[chan crm.Change]bool{}}
	must(tb, base.Update(func(tx *store.Tx) error { return tx.SetLineage(testLineage) }))
	for _, req := range append(catalog.Requests("system"), catalog.PipelineRequest("system")) {
		n.mustCommit(req)
	}
	n.mustCommit(crm.Request{Actor: "system", Intent: "territory.create", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityTerritory, Record: crm.RecordID{1},
		Cells: []crm.Input{{Field: crm.TerritoryCode, Value: crm.TextValue("lis")}, {Field: crm.TerritoryName, Value: crm.TextValue("Lisbon")}}}}})
	n.mustCommit(crm.Request{Actor: "system", Intent: "node.create", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityNode, Record: crm.RecordID{2},
		Cells: []crm.Input{{Field: crm.NodeSite, Value: crm.TextValue("Lisbon")}, {Field: crm.NodeRole, Value: crm.ChoiceValue("replica")}, {Field: crm.NodeStatus, Value: crm.ChoiceValue("active")}}}}})
	return n
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func (n *testNode) mustCommit(req crm.Request) crm.Outcome {
	n.tb.Helper()
	receipt, err := n.Commit(context.Background(), req)
	must(n.tb, err)
	if receipt.Outcome.Kind == crm.Rejected {
		n.tb.Fatalf("%s: %+v", req.Intent, receipt.Outcome)
	}
	return *receipt.Outcome
}

// goOffline stops the master from committing. goOnline commits all pending edits.
func (n *testNode) goOffline() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.offline = true
}

func (n *testNode) goOnline() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.offline = false
	for _, m := range n.pending {
		must(n.tb, n.dropOverlay(m))
		_, err := n.decide(m)
		must(n.tb, err)
	}
	n.pending = nil
	close(n.decided)
	n.decided = make(chan struct{})
}

func (n *testNode) dropOverlay(m *crm.Mutation) error {
	return n.base.View(func(tx *store.Tx) error {
		return n.journal.Update(func(j *store.JournalTx) error {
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
func (n *testNode) commitRemote(baseVersion crm.Version, op crm.Op) crm.Outcome {
	n.tb.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	op.BaseVersion = baseVersion
	n.seq++
	m := crm.Request{Actor: "far", Intent: "far", Ops: []crm.Op{op}}.Mutation(remoteNodeID, testLineage)
	m.Seq, m.HLC = n.seq, crm.NewHLC(n.now.UnixMilli())
	o, err := n.decide(m)
	must(n.tb, err)
	return o
}

func (n *testNode) Commit(_ context.Context, req crm.Request) (crm.Receipt, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.now = n.now.Add(time.Second)
	m := req.Mutation(testNodeID, testLineage)
	m.Seq, m.HLC = n.seq+1, crm.NewHLC(n.now.UnixMilli())
	if len(crm.AppendMutation(nil, m)) > crm.MaxEdit {
		return crm.Receipt{}, &crm.Error{Code: crm.CodeTooLarge, Message: "the edit is over 64 KiB"}
	}
	receipt := crm.Receipt{Node: testNodeID, Seq: m.Seq}
	if !n.offline {
		o, err := n.decide(m)
		if err == nil {
			n.seq, receipt.Outcome = m.Seq, &o
		}
		return receipt, err
	}
	if err := n.applyToOverlay(m); err != nil {
		return crm.Receipt{}, err
	}
	n.seq = m.Seq
	n.pending = append(n.pending, m)
	return receipt, nil
}

func (n *testNode) Recall(context.Context, crm.KeyID, bool) (*crm.IdempotencyEntry, error) {
	return nil, nil
}

func (n *testNode) Try(_ context.Context, req crm.Request) (dec crm.Decision, err error) {
	m := req.Mutation(testNodeID, testLineage)
	m.Seq, m.HLC = n.seq+1, crm.NewHLC(n.now.UnixMilli())
	err = n.base.View(func(tx *store.Tx) error {
		if dec, err = decide.Decide(tx, m, masterEnv(crm.Pending, m.HLC)); err == nil && !dec.Outcome.Applied() {
			err = &crm.Error{Code: dec.Outcome.Code, Message: dec.Outcome.Message}
		}
		return err
	})
	return dec, err
}

func masterEnv(rev crm.Rev, at crm.HLC) decide.Env {
	return decide.Env{Rev: rev, HLC: at, Home: testTerritory, AtMaster: true, Lineage: testLineage, Business: rule.Business{}}
}

// decide applies a mutation as the master does.
func (n *testNode) decide(m *crm.Mutation) (crm.Outcome, error) {
	var dec crm.Decision
	err := n.base.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		env := masterEnv(rev+1, m.HLC)
		env.AtMaster = m.KnownRev == 0 // only a branch sets it
		dec, err = decide.Decide(tx, m, env)
		if err != nil {
			return err
		}
		for _, r := range dec.Writes {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		for _, r := range dec.Refused {
			if err := tx.SetRefused(r.Record, r.ReviewItem); err != nil {
				return err
			}
		}
		return tx.SetRev(rev + 1)
	})
	if m.Node == testNodeID {
		n.outcomes[m.Seq] = dec.Outcome
	}
	n.publish(dec)
	return dec.Outcome, err
}

// applyToOverlay applies a mutation optimistically, as a branch does.
func (n *testNode) applyToOverlay(m *crm.Mutation) error {
	var dec crm.Decision
	err := n.journal.Update(func(j *store.JournalTx) error {
		return n.base.View(func(tx *store.Tx) error {
			rd, err := store.NewReader(tx, j)
			if err != nil {
				return err
			}
			if dec, err = decide.Decide(rd, m, decide.Env{Rev: crm.Pending, HLC: m.HLC, Site: "lisbon", Home: testTerritory, Lineage: testLineage, Business: rule.Business{}}); err != nil {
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
		n.publish(dec)
	}
	return err
}

func (n *testNode) publish(dec crm.Decision) {
	for _, r := range dec.Writes {
		for w := range n.watchers {
			select {
			case w <- crm.Change{Entity: r.Entity, Record: r.ID, Rev: r.Stamp.Rev, Deleted: r.Deleted}:
			default:
				close(w)
				delete(n.watchers, w)
			}
		}
	}
}

func (n *testNode) Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error) {
	for {
		n.mu.Lock()
		o, ok := n.outcomes[seq]
		decided := n.decided
		n.mu.Unlock()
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

func (n *testNode) Read(_ context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	n.mu.Lock()
	f := crm.Freshness{SessionToken: crm.SessionToken{Timeline: testLineage.Timeline, Node: testNodeID, Seq: n.seq}, AsOf: n.now, Pending: len(n.pending), Connected: !n.offline}
	if n.offline {
		f.AsOf = n.asOf
	}
	now, noLeader := n.now, n.noLeader
	n.mu.Unlock()
	if consistency.Level == crm.Leader && noLeader {
		return f, &crm.Error{Code: crm.CodeNoLeader, Message: "no cluster leader"}
	}
	if consistency.Level == crm.Bounded && now.Sub(f.AsOf) > consistency.MaxStale {
		return f, &crm.Error{Code: crm.CodeStale, Message: "this node is too far behind"}
	}
	err := n.journal.View(func(j *store.JournalTx) error {
		return n.base.View(func(tx *store.Tx) error {
			var err error
			if f.Rev, err = tx.Rev(); err != nil {
				return err
			}
			if consistency.Level == crm.Session && (consistency.Session.Rev > f.Rev || consistency.Session.Node == testNodeID && consistency.Session.Seq > f.Seq) {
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

func (n *testNode) Subscribe(ctx context.Context) <-chan crm.Change {
	w := make(chan crm.Change, 16)
	n.mu.Lock()
	n.watchers[w] = true
	n.mu.Unlock()
	context.AfterFunc(ctx, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.watchers[w] {
			close(w)
			delete(n.watchers, w)
		}
	})
	return w
}

func (n *testNode) Ready() error { return n.readyErr }

// advance moves the clock forward.
func (n *testNode) advance(duration time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.now = n.now.Add(duration)
}

// clock returns the server's current time.
func (n *testNode) clock() time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.now.Add(250 * time.Millisecond)
}

// A testServer is an HTTP server in front of a testNode.
type testServer struct {
	*testNode
	setup  setup
	server *validatingServer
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
func newTestServer(tb testing.TB, edit func(*setup)) *testServer {
	tb.Helper()
	n := newTestNode(tb)
	tokens, err := auth.LoadTokens(tb.TempDir())
	must(tb, err)
	token, err := auth.NewBearer(constantRand{})
	must(tb, err)
	must(tb, tokens.Add("test", "ana", token, noon))
	s := &testServer{testNode: n, token: token, setup: setup{
		Core: app.Config{Node: n, Now: n.clock, Logger: slog.New(slog.DiscardHandler), Validators: slices.Concat(records.Validators(), reports.Validators())},
		Config: Config{
			Authenticate: func(h string) (string, error) { _, actor, err := tokens.Check(h); return actor, err },
			Status:       func(context.Context) (api.Status, error) { return api.Status{Role: "replica", Site: "Lisbon"}, nil }}}}
	s.restart(edit)
	ts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.server.ServeHTTP(w, r) }))
	tb.Cleanup(func() { s.server.stopStreams(); ts.Close() })
	s.url, s.client = ts.URL, &client.Client{BaseURL: ts.URL, Token: token, HTTP: ts.Client()}
	return s
}

// restart replaces the server with one that uses the edited setup. edit may be nil.
func (s *testServer) restart(edit func(*setup)) {
	s.tb.Helper()
	if edit != nil {
		edit(&s.setup)
	}
	if s.setup.Core.Blobs == nil {
		s.setup.Core.Blobs = blobsync.New(blobsync.Config{Dir: blob.Dir(s.tb.TempDir())})
	}
	cfg, access := s.setup.Config, s.setup.Access
	cfg.App, cfg.Registry = app.New(s.setup.Core), prometheus.NewRegistry()
	access.App = cfg.App
	cfg.Accounts = accounts.New(access)
	server, err := New(cfg)
	must(s.tb, err)
	s.server = &validatingServer{Server: server, tb: s.tb}
}

// constantRand is a deterministic source of random bytes.
type constantRand struct{}

func (constantRand) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = 0xa5
	}
	return len(b), nil
}

// revOf returns the revision in a record version, as decimal text. seqOf returns its sequence number.
func revOf(tb testing.TB, token string) string {
	tb.Helper()
	t, err := crm.ParseVersion(token)
	must(tb, err)
	return strconv.FormatUint(uint64(t.Rev), 10)
}

func seqOf(tb testing.TB, token string) crm.Seq {
	tb.Helper()
	t, err := crm.ParseVersion(token)
	must(tb, err)
	return t.Seq
}

// mustCreate creates a record through the API.
func (s *testServer) mustCreate(tb testing.TB, entity string, fields api.Fields) client.EditResult {
	tb.Helper()
	out, err := s.client.Records().Create(tb.Context(), entity, fields, 0)
	must(tb, err)
	return out
}

var errUntyped = errors.New("the disk is on fire at /secret/path")

// A panickingNode panics when read.
type panickingNode struct{ app.Node }

func (panickingNode) Read(context.Context, crm.Consistency, func(*store.Reader) error) (crm.Freshness, error) {
	panic("boom")
}

// A failingNode fails with err when read.
type failingNode struct {
	app.Node
	err error
}

func (b failingNode) Read(context.Context, crm.Consistency, func(*store.Reader) error) (crm.Freshness, error) {
	return crm.Freshness{}, b.err
}

// waitFor waits until cond, called with the lock held, returns true.
func (n *testNode) waitFor(cond func() bool) {
	for {
		n.mu.Lock()
		ok := cond()
		n.mu.Unlock()
		if ok {
			return
		}
		runtime.Gosched()
	}
}

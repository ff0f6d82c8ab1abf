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
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/app/plugin"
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
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// testLineage is the timeline history of a cluster that was never restored.
var testLineage = crm.Lineage{Timeline: 1}

// testNodeID is the ID of a testNode.
const testNodeID = crm.NodeID(3)

// remoteNodeID is the ID of the other node from which commitRemote makes concurrent edits.
const remoteNodeID = crm.NodeID(9)

// noon is the initial time of a testNode's clock.
var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// A testNode is a minimal standalone node with the real store, decision logic and HTTP API.
type testNode struct {
	tb        testing.TB
	base      *store.DB
	url       string
	tokenFile string // path of the token file
	site      string
	audit     *audit.Log // nil disables the audit log
	anomalies *anomaly.Detector
	signer    *auth.NodeCert // signs the node's statements; nil if the test needs no signatures

	mu           sync.Mutex // protects the fields below
	now          time.Time
	seq          crm.Seq
	commits      int
	failAtCommit int // 1-based number of the commit that fails as unavailable; 0 for none
	notReadyErr  error
	offline      bool // if true, commits return no outcome; set it before running any command
	links        []api.SimulatedLink
}

func newTestNode(tb testing.TB) *testNode {
	tb.Helper()
	return newTestNodeAt(tb, "lisbon")
}

func newTestNodeAt(tb testing.TB, site string) *testNode {
	tb.Helper()
	base, err := store.Open(filepath.Join(tb.TempDir(), "base.db"), store.Options{NoSync: true, Site: site})
	must(tb, err)
	tb.Cleanup(func() { must(tb, base.Close()) })
	d := &testNode{tb: tb, base: base, site: site, now: noon}
	must(tb, base.Update(func(tx *store.Tx) error { return tx.SetLineage(testLineage) }))
	for _, req := range append(catalog.Requests("system"), catalog.PipelineRequest("system")) {
		d.mustCommit(req)
	}
	d.mustCommit(crm.Request{Actor: "system", Intent: "node.create", Ops: []crm.Op{{
		Kind: crm.OpCreate, Entity: crm.EntityNode, Record: crm.RecordID{2},
		Cells: []crm.Input{{Field: crm.NodeSite, Value: crm.TextValue("lisbon")}, {Field: crm.NodeRole, Value: crm.ChoiceValue("replica")}, {Field: crm.NodeStatus, Value: crm.ChoiceValue("active")}},
	}}})
	d.serve()
	return d
}

func (d *testNode) serve() {
	tokens, err := auth.LoadTokens(d.tb.TempDir())
	must(d.tb, err)
	token, err := auth.NewBearer(rand.Reader)
	must(d.tb, err)
	must(d.tb, tokens.Add("test", "ana", token, noon))
	d.tokenFile = filepath.Join(d.tb.TempDir(), "token")
	must(d.tb, os.WriteFile(d.tokenFile, []byte(token+"\n"), 0o600))
	keys, err := keyring.Open(keyring.Config{Now: d.clock})
	must(d.tb, err)
	must(d.tb, keys.AddRoot())
	blobs := blobsync.New(blobsync.Config{Dir: blob.Dir(d.tb.TempDir())})
	core := app.New(app.Config{Node: d, Blobs: blobs, Self: testNodeID, Master: true, Audit: d.audit,
		Anomalies: d.anomalies, Keys: keys, Logger: slog.New(slog.DiscardHandler),
		Now: d.clock, Validators: slices.Concat(records.Validators(), reports.Validators())})
	jobRunner, err := bulk.Open(bulk.Config{Dir: filepath.Join(d.tb.TempDir(), "jobs"), App: core, Site: d.site, Now: d.clock, Logger: slog.New(slog.DiscardHandler),
		WriteFileAtomic: func(path string, b []byte) error { return os.WriteFile(path, b, 0o600) }, MinFreeBytes: 1})
	must(d.tb, err)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { jobRunner.Run(ctx) })
	d.tb.Cleanup(func() { cancel(); wg.Wait() })
	sessions, err := auth.LoadSessions(d.tb.TempDir(), time.Hour, time.Hour)
	must(d.tb, err)
	authenticator := identity.New(identity.Config{Node: core.TrustedNode(app.SignIn), Sessions: sessions, Keys: keys, Passwords: auth.InsecureTestPasswords(), Now: d.clock})
	plugins := plugin.NewHost(plugin.Config{Blobs: blobs, Node: core.TrustedNode(app.System), Logger: core.Env().Logger, Now: core.Now, Rand: core.Env().Rand})
	d.tb.Cleanup(plugins.Close)
	s, err := httpapi.New(httpapi.Config{
		App: core, Jobs: jobRunner, Plugins: plugins, Accounts: accounts.New(accounts.Service{App: core, Tokens: tokens, Authenticator: authenticator}), Sign: d.sign, Registry: prometheus.NewRegistry(),
		Authenticate: func(h string) (string, error) { _, actor, err := tokens.Check(h); return actor, err },
		Status: func(context.Context) (api.Status, error) {
			s := api.Status{Role: "replica", Site: d.site, Node: testNodeID, Ready: true, Revision: 12,
				ReplicaStatus: &api.ReplicaStatus{Sync: api.SyncStatus{State: api.SyncUpToDate}, Connected: true,
					Master: "hq:7400", RTTMillis: 80, Cursor: 12, Verified: 12}}
			if err := d.Ready(); err != nil {
				s.Ready, s.NotReady = false, err.Error()
			}
			return s, nil
		},
		Outbox: func(context.Context) ([]api.OutboxEntry, error) {
			return []api.OutboxEntry{{Seq: 7, At: noon, Actor: "ana", Intent: "account.patch", Bytes: 120, Ops: []crm.OpJSON{{Op: "patch", Entity: "account"}}}}, nil
		},
		CheckIntegrity: func(ctx context.Context) (findings []api.Finding, err error) {
			err = d.base.View(func(tx *store.Tx) error {
				list, err := tx.Check(ctx)
				for _, f := range list {
					findings = append(findings, api.Finding{Kind: f.Bucket, Item: f.Item, Message: f.Detail})
				}
				return err
			})
			return findings, err
		},
		CreateJoinToken: func(_ context.Context, site, role string, ttl time.Duration) (api.JoinToken, error) {
			return api.JoinToken{Token: "tpj1.secret", Site: site, Role: role, ExpiresAt: noon.Add(ttl)}, nil
		},
		Thaw: func(context.Context, string, crm.NodeID) error { return nil },
		Peers: &httpapi.Peers{
			List: func(context.Context) ([]api.Peer, error) {
				return []api.Peer{{ID: "1", Address: "10.0.0.1:7401", Suffrage: "voter", Leader: true}}, nil
			},
			Remove:             func(context.Context, string) error { return nil },
			TransferLeadership: func(context.Context, string) error { return nil },
		},
		WAN: &httpapi.WAN{Links: d.wanLinks, Cut: d.linkCutSetter(true), Heal: d.linkCutSetter(false)},
	})
	must(d.tb, err)
	ts := httptest.NewServer(s)
	d.tb.Cleanup(ts.Close)
	d.url = ts.URL
	d.links = []api.SimulatedLink{{A: "lisbon", B: "tokyo", RTTMillis: 255.5, Bytes: 1024}}
}

// sign signs a statement with d.signer.
func (d *testNode) sign(text string) ([]byte, error) { return d.signer.SignStatement(text) }

func (d *testNode) wanLinks(context.Context) ([]api.SimulatedLink, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]api.SimulatedLink(nil), d.links...), nil
}

func (d *testNode) linkCutSetter(cut bool) func(context.Context, string) error {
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

func (d *testNode) lastSeq() crm.Seq {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.seq
}

func (d *testNode) clock() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.now
}

func (d *testNode) mustCommit(req crm.Request) {
	d.tb.Helper()
	_, err := d.Commit(context.Background(), req)
	must(d.tb, err)
}

// Commit commits an edit like a real node: an edit that violates a rule is rejected immediately.
func (d *testNode) Commit(_ context.Context, req crm.Request) (crm.Receipt, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.commits++; d.commits == d.failAtCommit {
		return crm.Receipt{}, &crm.Error{Code: crm.CodeUnavailable, Message: "this node is stopping"}
	}
	o, err := d.decide(testNodeID, req)
	if d.offline {
		return crm.Receipt{Node: testNodeID, Seq: d.seq}, err
	}
	return crm.Receipt{Node: testNodeID, Seq: d.seq, Outcome: &o}, err
}

func (d *testNode) Recall(context.Context, crm.KeyID, bool) (*crm.IdempotencyEntry, error) {
	return nil, nil
}

func (d *testNode) Try(_ context.Context, req crm.Request) (dec crm.Decision, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := req.Mutation(testNodeID, testLineage)
	m.Seq, m.HLC = d.seq+1, crm.NewHLC(d.now.UnixMilli())
	err = d.base.View(func(tx *store.Tx) error {
		if dec, err = decide.Decide(tx, m, d.decideEnv(crm.Pending, m.HLC)); err != nil {
			return err
		}
		return dec.TrialErr(req.Intent)
	})
	return dec, err
}

func (d *testNode) decideEnv(rev crm.Rev, at crm.HLC) decide.Env {
	return decide.Env{Rev: rev, HLC: at, Site: d.site, Home: crm.FirstTerritory, AtMaster: true, Lineage: testLineage, Business: rule.Business{}}
}

// commitRemote commits an edit from another node, whose author has not seen this node's edits.
func (d *testNode) commitRemote(req crm.Request) crm.Outcome {
	d.mu.Lock()
	defer d.mu.Unlock()
	o, err := d.decide(remoteNodeID, req)
	must(d.tb, err)
	return o
}

func (d *testNode) decide(node crm.NodeID, req crm.Request) (crm.Outcome, error) {
	d.now = d.now.Add(time.Second)
	m := req.Mutation(node, testLineage)
	m.Seq, m.HLC = d.seq+1, crm.NewHLC(d.now.UnixMilli())
	if n := len(crm.AppendMutation(nil, m)); n > crm.MaxEdit {
		return crm.Outcome{}, &crm.Error{Code: crm.CodeTooLarge, Message: "the edit is over 64 KiB"}
	}
	var dec crm.Decision
	err := d.base.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		if dec, err = decide.Decide(tx, m, d.decideEnv(rev+1, m.HLC)); err != nil {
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

func (d *testNode) Await(ctx context.Context, _ crm.Seq) (crm.Outcome, error) {
	if !d.offline {
		panic("unexpected Await: an online testNode returns the outcome from Commit")
	}
	<-ctx.Done()
	return crm.Outcome{}, &crm.Error{Code: crm.CodeTimeout, Err: ctx.Err()}
}

func (d *testNode) Read(_ context.Context, _ crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	f := crm.Freshness{SessionToken: crm.SessionToken{Timeline: testLineage.Timeline, Node: testNodeID, Seq: d.lastSeq()}, AsOf: d.clock(), Connected: !d.offline}
	err := d.base.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		if err != nil {
			return err
		}
		return fn(rd)
	})
	return f, err
}

func (d *testNode) Subscribe(ctx context.Context) <-chan crm.Change {
	ch := make(chan crm.Change)
	context.AfterFunc(ctx, func() { close(ch) })
	return ch
}

func (d *testNode) Ready() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.notReadyErr
}

// A result is the exit code and output of a command.
type result struct {
	code           int
	stdout, stderr string
}

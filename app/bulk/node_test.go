package bulk

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

var (
	lineage = crm.Lineage{Timeline: 1}
	noon    = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
)

// A testNode is a minimal node with the real store and the real decision logic.
type testNode struct {
	app.Node // nil: jobs call only the methods below

	checkEncryption func() error // see Config.CheckEncryption
	master          bool         // see app.Config.Master
	tb              testing.TB
	base            *store.DB

	mu           sync.Mutex // protects the fields below
	seq          crm.Seq
	beforeCommit func() error // if not nil, called before each edit is applied

	audit *audit.Log // audit log that startJobs passes to the app; may be nil
}

func newTestNode(tb testing.TB) *testNode {
	tb.Helper()
	base, err := store.Open(filepath.Join(tb.TempDir(), "base.db"), store.Options{NoSync: true})
	must(tb, err)
	tb.Cleanup(func() { must(tb, base.Close()) })
	n := &testNode{tb: tb, base: base}
	must(tb, base.Update(func(tx *store.Tx) error { return tx.SetLineage(lineage) }))
	for _, req := range catalog.Requests("system") {
		n.edit(req)
	}
	return n
}

func (n *testNode) edit(req crm.Request) {
	n.tb.Helper()
	_, err := n.Commit(context.Background(), req)
	must(n.tb, err)
}

func (n *testNode) Commit(_ context.Context, req crm.Request) (crm.Receipt, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.beforeCommit != nil {
		if err := n.beforeCommit(); err != nil {
			return crm.Receipt{}, err
		}
	}
	err := n.base.Update(func(tx *store.Tx) error {
		dec, rev, err := n.decide(tx, req)
		if err != nil {
			return err
		}
		for _, r := range dec.Writes {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		return tx.SetRev(rev)
	})
	if err == nil {
		n.seq++
	}
	return crm.Receipt{Node: 2, Seq: n.seq, Outcome: &crm.Outcome{Kind: crm.Accepted}}, err
}

func (n *testNode) Try(_ context.Context, req crm.Request) (dec crm.Decision, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	err = n.base.View(func(tx *store.Tx) error {
		dec, _, err = n.decide(tx, req)
		return err
	})
	return dec, err
}

// decide decides the node's next mutation, and returns its revision. A rejection is an error.
func (n *testNode) decide(tx *store.Tx, req crm.Request) (crm.Decision, crm.Rev, error) {
	rev, err := tx.Rev()
	if err != nil {
		return crm.Decision{}, 0, err
	}
	m := req.Mutation(2, lineage)
	m.Seq, m.HLC = n.seq+1, crm.NewHLC(noon.UnixMilli()+int64(n.seq))
	dec, err := decide.Decide(tx, m, decide.Env{Rev: rev + 1, HLC: m.HLC, Home: crm.FirstTerritory, AtMaster: true, Lineage: lineage,
		Business: rule.Business{}})
	if out := dec.Outcome; err == nil && out.Kind == crm.Rejected {
		err = &crm.Error{Code: out.Code, Message: out.Message}
	}
	return dec, rev + 1, err
}

func (n *testNode) Await(context.Context, crm.Seq) (crm.Outcome, error) {
	panic("unexpected Await: a testNode decides before Commit returns")
}

func (n *testNode) Read(_ context.Context, _ crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	n.mu.Lock()
	f := crm.Freshness{SessionToken: crm.SessionToken{Timeline: 1, Node: 2, Seq: n.seq}}
	n.mu.Unlock()
	return f, n.base.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		if err != nil {
			return err
		}
		return fn(rd)
	})
}

// accounts returns the live accounts by name.
func (n *testNode) accounts() map[string]*crm.Record {
	n.tb.Helper()
	out := map[string]*crm.Record{}
	_, err := n.Read(context.Background(), crm.Consistency{}, func(rd *store.Reader) error {
		e := rd.Schema().Entity("account")
		for rec, err := range rd.Scan(e) {
			if err != nil {
				return err
			}
			out[rec.Value(e.Field("name").ID).Str()] = rec
		}
		return nil
	})
	must(n.tb, err)
	return out
}

// keys is the keyring shared by all test nodes.
var keys keyring.Keeper

// readJobFile returns the plaintext of a job file, and checks that it is encrypted on disk.
func readJobFile(tb testing.TB, j *Jobs, path string) []byte {
	tb.Helper()
	f, err := j.files.openFile(path, os.O_RDONLY)
	must(tb, err)
	defer f.Close()
	b, err := io.ReadAll(f)
	must(tb, err)
	raw, err := os.ReadFile(path)
	must(tb, err)
	if len(b) > 16 && bytes.Contains(raw, b[:16]) {
		tb.Errorf("%s is not encrypted", path)
	}
	return b
}

// startJobs opens the jobs in dir and runs them until the test ends or stop is called.
func (n *testNode) startJobs(dir string) (j *Jobs, stop func()) {
	n.tb.Helper()
	blobs := blobsync.New(blobsync.Config{Replica: true, Dir: blob.Dir(filepath.Join(dir, "blobs"))}) // a copy of dir includes the uploads
	j, err := Open(Config{Dir: dir, App: app.New(app.Config{Node: n, Blobs: blobs, Audit: n.audit, Master: n.master}), Site: "lisbon",
		MediaType: func(_ string, head []byte) string { return http.DetectContentType(head) },
		Keys:      &keys, CheckEncryption: n.checkEncryption, Logger: slog.New(slog.DiscardHandler), MinFreeBytes: 1,
		Now:             func() time.Time { return noon },
		WriteFileAtomic: func(path string, b []byte) error { return os.WriteFile(path, b, 0o600) }})
	must(n.tb, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { j.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	n.tb.Cleanup(stop)
	return j, stop
}

// setNode replaces the node that j uses. Call it before creating any job.
func (j *Jobs) setNode(n app.Node) {
	j.cfg.App = app.New(app.Config{Node: n, Blobs: j.files.blobs()})
	j.trustedNode = j.cfg.App.TrustedNode(app.Job)
}

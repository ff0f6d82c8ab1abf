package jobs

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/store"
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

// An office is the smallest node: the real store and the real decision.
type office struct {
	app.Node // nil: jobs call only the methods below

	sealing func() error // see Config
	tb      testing.TB
	base    *store.DB

	mu     sync.Mutex // protects what follows
	seq    crm.Seq
	before func() error // called before each edit is taken, unless nil

	audit *audit.Log // of its jobs
}

func newOffice(tb testing.TB) *office {
	tb.Helper()
	base, err := store.Open(filepath.Join(tb.TempDir(), "base.db"), store.Options{NoSync: true})
	must(tb, err)
	tb.Cleanup(func() { must(tb, base.Close()) })
	o := &office{tb: tb, base: base}
	must(tb, base.Update(func(tx *store.Tx) error { return tx.SetLineage(lineage) }))
	for _, req := range catalog.Requests("system") {
		o.edit(req)
	}
	return o
}

func (o *office) edit(req crm.Request) {
	o.tb.Helper()
	_, err := o.Commit(context.Background(), req)
	must(o.tb, err)
}

func (o *office) Commit(_ context.Context, req crm.Request) (crm.Receipt, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.before != nil {
		if err := o.before(); err != nil {
			return crm.Receipt{}, err
		}
	}
	m := req.Mutation(2, lineage)
	m.Seq, m.HLC = o.seq+1, crm.NewHLC(noon.UnixMilli()+int64(o.seq))
	err := o.base.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		dec, err := decide.Decide(tx, m, decide.Env{Rev: rev + 1, HLC: m.HLC, Home: crm.FirstTerritory, Admin: true, Lineage: lineage})
		if err != nil {
			return err
		}
		if out := dec.Outcome; out.Kind == crm.Rejected {
			return &crm.Error{Code: out.Code, Message: out.Message}
		}
		for _, r := range dec.Writes {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		return tx.SetRev(rev + 1)
	})
	if err == nil {
		o.seq = m.Seq
	}
	return crm.Receipt{Node: 2, Seq: o.seq, Outcome: &crm.Outcome{Kind: crm.Accepted}}, err
}

func (o *office) Await(context.Context, crm.Seq) (crm.Outcome, error) {
	panic("an office decides before Commit returns")
}

func (o *office) Read(_ context.Context, _ crm.Demand, fn func(*store.Reader) error) (crm.Freshness, error) {
	o.mu.Lock()
	f := crm.Freshness{Mark: crm.Mark{Timeline: 1, Node: 2, Seq: o.seq}}
	o.mu.Unlock()
	return f, o.base.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		if err != nil {
			return err
		}
		return fn(rd)
	})
}

// accounts returns the live accounts by name.
func (o *office) accounts() map[string]*crm.Record {
	o.tb.Helper()
	out := map[string]*crm.Record{}
	_, err := o.Read(context.Background(), crm.Demand{}, func(rd *store.Reader) error {
		e := rd.Schema().Entity("account")
		for rec, err := range rd.Scan(e) {
			if err != nil {
				return err
			}
			out[rec.Value(e.Field("name").ID).Str()] = rec
		}
		return nil
	})
	must(o.tb, err)
	return out
}

// keys are those of all nodes of these tests.
var keys keyring.Keeper

// plain returns what a file of a job holds. Its bytes on the disk are others.
func plain(tb testing.TB, j *Jobs, path string) []byte {
	tb.Helper()
	f, err := j.open(path, os.O_RDONLY)
	must(tb, err)
	defer f.Close()
	b, err := io.ReadAll(f)
	must(tb, err)
	raw, err := os.ReadFile(path)
	must(tb, err)
	if len(b) > 16 && bytes.Contains(raw, b[:16]) {
		tb.Errorf("%s lies open", path)
	}
	return b
}

// service returns the jobs in dir, which run until the test ends or stop is called.
func (o *office) service(dir string) (j *Jobs, stop func()) {
	o.tb.Helper()
	j, err := Open(Config{Dir: dir, App: app.New(app.Config{Node: o, Audit: o.audit}), Site: "lisbon", Keys: &keys, Sealing: o.sealing, Logger: slog.New(slog.DiscardHandler), MinFree: 1,
		Now:     func() time.Time { return noon },
		Replace: func(path string, b []byte) error { return os.WriteFile(path, b, 0o600) }})
	must(o.tb, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { j.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	o.tb.Cleanup(stop)
	return j, stop
}

// use replaces the node of a service that has no job yet.
func (j *Jobs) use(n app.Node) {
	j.cfg.App = app.New(app.Config{Node: n})
	j.node = j.cfg.App.Trusted(app.Job)
}

package bulk_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// A testNode is a node on which a test opens its own jobs, so that it can stop and reopen them. Tests without one
// use the jobs that the node itself runs.
type testNode struct {
	*servertest.Node
	tb testing.TB

	edits        int          // that the jobs have sent to the node
	beforeCommit func() error // if not nil, called before each of them
}

func newTestNode(tb testing.TB) *testNode {
	tb.Helper()
	n := &testNode{Node: servertest.NewMaster(tb), tb: tb}
	var mu sync.Mutex // an import sends several edits at once
	n.Wrap(servertest.BeforeEdit(n.Backend(), func() error {
		mu.Lock()
		defer mu.Unlock()
		if n.beforeCommit != nil {
			if err := n.beforeCommit(); err != nil {
				return err
			}
		}
		n.edits++
		return nil
	}))
	return n
}

func (n *testNode) edit(req crm.Request) {
	n.tb.Helper()
	_, err := n.Backend().Commit(n.tb.Context(), req)
	must(n.tb, err)
}

// openJobs opens the jobs in dir without running them.
func (n *testNode) openJobs(dir string, options ...func(*bulk.Config)) *bulk.Jobs {
	n.tb.Helper()
	cfg := bulk.Config{
		Dir: dir, App: n.App(), Site: n.Identity().Site, Now: n.Env.Now, Logger: n.Env.Logger, MinFreeBytes: 1,
		Keys: n.Keys(), CheckEncryption: n.Keys().CheckCanEncrypt,
		MediaType:       records.Files{DetectType: http.DetectContentType}.MediaType,
		WriteFileAtomic: func(path string, b []byte) error { return atomicfile.Write(path, b, 0o600) },
	}
	for _, option := range options {
		option(&cfg)
	}
	j, err := bulk.Open(cfg)
	must(n.tb, err)
	return j
}

// startJobs opens the jobs in dir and runs them until the test ends or stop is called.
func (n *testNode) startJobs(dir string, options ...func(*bulk.Config)) (j *bulk.Jobs, stop func()) {
	n.tb.Helper()
	j = n.openJobs(dir, options...)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = j.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	n.tb.Cleanup(stop)
	return j, stop
}

func (n *testNode) blobsDir() string { return string(datadir.Blobs(n.Settings.Dir)) }

// saveCrash copies the jobs in dir and their uploads to crashDir, as a crash would leave them.
func (n *testNode) saveCrash(crashDir, dir string) error {
	return errors.Join(os.CopyFS(crashDir, os.DirFS(dir)), os.CopyFS(crashDir+"-blobs", os.DirFS(n.blobsDir())))
}

// startAfterCrash starts the jobs that saveCrash has copied.
func (n *testNode) startAfterCrash(crashDir string) *bulk.Jobs {
	n.tb.Helper()
	must(n.tb, errors.Join(os.RemoveAll(n.blobsDir()), os.Rename(crashDir+"-blobs", n.blobsDir())))
	j, _ := n.startJobs(crashDir)
	return j
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// accounts returns the live accounts by name.
func (n *testNode) accounts() map[string]*crm.Record {
	n.tb.Helper()
	out := map[string]*crm.Record{}
	_, err := n.Backend().Read(context.Background(), crm.Consistency{}, func(rd *store.Reader) error {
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

// readJobFile returns the plaintext of a job file, and checks that it is encrypted on disk.
func (n *testNode) readJobFile(path string) []byte {
	tb := n.tb
	tb.Helper()
	f, err := jobfile.Open(path, os.O_RDONLY, n.Keys())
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

// through makes the jobs use a wrapper that the node's background tasks do not see.
func (n *testNode) through(wrapper app.Node) func(*bulk.Config) {
	return func(c *bulk.Config) { c.App = app.New(app.Config{Node: wrapper, Blobs: n.Blobs(), Master: true}) }
}

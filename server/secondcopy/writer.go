package secondcopy

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

const (
	writeInterval = 200 * time.Millisecond // how often new work is written
	checkInterval = 2 * time.Second        // how often the disk is looked at without new work, or after a failure
	hangTimeout   = 10 * time.Second       // how long an operation takes before it is reported
	stopTimeout   = time.Second            // how long a shutdown waits for the last work, and then for the disk
)

// Config holds the dependencies of a Writer.
type Config struct {
	Target  string // the directory that gets a folder for this node; it is never created
	DataDir string
	Cert    *auth.NodeCert
	CA      *x509.Certificate
	Edits   replica.History
	Blobs   *blobsync.Replicator
	Audit   *audit.Log // may be nil
	Logger  *slog.Logger
}

// A Writer keeps a replica's second copy current. Only Run accesses the target, so a disk that hangs blocks nothing
// else. It is safe for concurrent use.
type Writer struct {
	cfg    Config
	sealer sealer
	folder string

	refused atomic.Bool // see spaceMeter

	mu       sync.Mutex // protects the rest; never held during I/O
	parts    []part     // nil while no disk is attached
	tasks    [4]task    // the directory, and then the parts
	sameDisk bool
	others   []string // the other copies in the target
}

// A part copies one kind of data. Only isCurrent may be called concurrently.
type part interface {
	attach(ctx context.Context, progress func()) error
	// step does a bounded amount of work, and reports whether there is more. Without work, it does not access the disk.
	step(context.Context) (more bool, err error)
	// check returns an error that wraps fs.ErrNotExist if the disk is gone.
	check() error
	isCurrent() bool
}

// A task is the state of a goroutine that accesses the target.
type task struct {
	busySince time.Time // zero while it waits
	err       error     // of its last operation
}

// NewWriter returns a Writer. It does no I/O.
func NewWriter(c Config) (*Writer, error) {
	s, err := newSealer(c.Cert, c.CA)
	id, cluster := c.Cert.Identity, auth.Pin(c.CA)
	return &Writer{cfg: c, sealer: s, folder: fmt.Sprintf("tradepost-%s-node%d-%.4x", id.Site, id.Node, cluster)}, err
}

// Run writes the copy until ctx ends, and returns nil. It leaves a goroutine behind if that is blocked in the file
// system, where nothing can interrupt it.
func (w *Writer) Run(ctx context.Context) error {
	writing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for ok := true; ok; ok = concurrency.Sleep(writing, checkInterval) {
			w.useDisk(writing)
		}
	}()
	<-ctx.Done()
	for start := time.Now(); w.State() == api.CopyWriting && time.Since(start) < stopTimeout; {
		concurrency.Sleep(writing, writeInterval/10)
	}
	cancel()
	select {
	case <-stopped:
	case <-time.After(stopTimeout):
		w.cfg.Logger.Warn("the disk of the second copy does not respond; stopping without it", "dir", w.cfg.Target)
	}
	return nil
}

// useDisk writes to the disk at the target until that is gone.
func (w *Writer) useDisk(ctx context.Context) {
	var parts []part
	if w.do(&w.tasks[0], func() (err error) { parts, err = w.attach(ctx); return err }) != nil {
		return
	}
	w.update(func() { w.parts = parts; clear(w.tasks[:]) })
	defer w.update(func() { w.parts = nil })
	group, ctx := errgroup.WithContext(ctx)
	for i, p := range parts {
		group.Go(func() error { return w.keepCurrent(ctx, &w.tasks[i+1], p) })
	}
	group.Go(func() (err error) {
		for err == nil && concurrency.Sleep(ctx, checkInterval) {
			err = w.do(&w.tasks[0], w.inspect)
		}
		return err
	})
	_ = group.Wait() // the task that failed has the error
}

// attach prepares this node's folder. It renames one that has work which the node lacks.
func (w *Writer) attach(ctx context.Context) ([]part, error) {
	dir := location{w.cfg.Target, w.folder}
	if err := cmp.Or(w.inspect(), dir.makeDir()); err != nil {
		return nil, err
	}
	// The names give the order of an import. The content is attached last, because that removes files.
	parts := []part{&logCopy{sealer: w.sealer, dir: dir, kind: kindEdits, name: "1-edits", source: editSource{w.cfg.Edits}}}
	if w.cfg.Audit != nil {
		parts = append(parts, &logCopy{sealer: w.sealer, dir: dir, kind: kindAudit, name: "3-audit", source: auditSource{w.cfg.Audit}})
	}
	meter := spaceMeter{folder: dir, refused: &w.refused}
	parts = append(parts, &contentCopy{sealer: w.sealer, dir: dir.join("2-files"), blobs: w.cfg.Blobs, meter: meter})
	for _, p := range parts {
		err := p.attach(ctx, func() { w.update(func() { w.tasks[0].busySince = time.Now() }) })
		if errors.Is(err, errDiverged) {
			if err = dir.rename(w.folder + "-earlier-" + rand.Text()[:6]); err == nil {
				return w.attach(ctx)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return parts, nil
}

// inspect finds out where the target is, and what else it holds.
func (w *Writer) inspect() error {
	names, err := location{w.cfg.Target, "."}.list("tradepost-*-node*")
	sameDisk := platform.SameFileSystem(w.cfg.Target, w.cfg.DataDir)
	w.update(func() {
		w.sameDisk, w.others = sameDisk, slices.DeleteFunc(names, func(name string) bool { return name == w.folder })
	})
	return err
}

// keepCurrent runs a part until the disk is gone. Any other failure, such as a file that does not fit, leaves the other
// parts running.
func (w *Writer) keepCurrent(ctx context.Context, t *task, p part) error {
	for checkedAt := time.Now(); ctx.Err() == nil; {
		more, start := false, time.Now()
		err := w.do(t, func() (err error) {
			if more, err = p.step(ctx); time.Since(checkedAt) >= checkInterval {
				checkedAt, err = time.Now(), cmp.Or(p.check(), err)
			}
			return err
		})
		if errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if _, isIO := errors.AsType[*fs.PathError](err); isIO && platform.IsDiskFull(err) {
			w.refused.Store(true)
		}
		if err != nil { // a retry reads and encrypts the same data again
			concurrency.Sleep(ctx, min(writeInterval+10*time.Since(start), hangTimeout))
		} else if !more {
			concurrency.Sleep(ctx, writeInterval)
		}
	}
	return nil
}

// do runs an operation on the target, and records its start and its result.
func (w *Writer) do(t *task, operation func() error) error {
	wasWorking := w.failure() == nil
	w.update(func() { t.busySince = time.Now() })
	err := operation()
	if w.update(func() { *t = task{err: err} }); wasWorking && err != nil && !errors.Is(err, context.Canceled) {
		w.cfg.Logger.Warn("failed to write the second copy; will retry", "dir", w.cfg.Target, "error", err)
	}
	return err
}

func (w *Writer) update(fn func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fn()
}

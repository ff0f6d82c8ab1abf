// Package crashloop suspends background work that keeps ending the process, such as by exhausting its stack or memory.
//
// A file lists the running work, so the next start knows what a crash interrupted. Work that crashes have interrupted
// repeatedly is a suspect. Suspects start one at a time, each for a trial, and a crash during a trial suspends only
// that work. See docs/internals/design/0039-job-queue-and-webhooks.md.
package crashloop

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

// CodeSuspended means that work is not run, because it was running during repeated crashes.
const CodeSuspended crm.Code = "work_suspended"

// Work identifies background work.
type Work struct {
	Name    string // unique, and the same at every master; it appears in alerts, so it must not contain customer data
	Version string // a change ends a suspension, so it must change when a user retries the work
	Resume  string // how a user can do that, as an imperative; optional
	Group   string // names all work that could have the same fault, such as the runs of a workflow; optional
	// Routine work also runs at an idle node. It is recorded only after a crash, so that such a node writes nothing.
	Routine bool
}

// Trials is held by the suspect that is on trial. All nodes of a process must share it.
type Trials chan struct{}

// NewTrials returns the Trials for a process.
func NewTrials() Trials { return make(Trials, 1) }

// Config holds the dependencies of a Guard. All are required.
type Config struct {
	Path   string
	Trials Trials
	Now    func() time.Time
	Logger *slog.Logger
	Alert  func(code crm.Code, message string) // called once for each suspension; it must not block
}

// A Guard runs the background work of one node. It is safe for concurrent use. A nil Guard only catches panics.
type Guard struct {
	cfg        Config
	file       *os.File  // the history, then a slot for each run; nil if it could not be written
	firstSlot  int64     // offset
	watchUntil time.Time // routine work is recorded until then

	mu       sync.Mutex
	history  history
	shared   string          // the latest result of Merge
	used     []bool          // by slot
	advanced map[run]bool    // by the last crash of the work
	alerted  map[string]bool // by message
}

// openMark follows the history in the file until the Guard is closed.
const openMark = "open\n"

// Open counts the work in the file as crashed. Call it while the node's directory is locked. It only logs errors,
// because a node must start on a full disk.
func Open(cfg Config) *Guard {
	g := &Guard{cfg: cfg, advanced: map[run]bool{}, alerted: map[string]bool{}}
	text, err := os.ReadFile(cfg.Path)
	if !errors.Is(err, fs.ErrNotExist) {
		g.logFailure(err)
	}
	runs, now := parseHistory(string(text)), cfg.Now()
	if runs.String() != string(text) {
		g.watchUntil = now.Add(quietPeriod)
	}
	for i := range runs {
		if runs[i].crashed == 0 {
			runs[i].crashed = now.UnixMilli()
		}
	}
	g.history = union(runs, nil)
	g.shared = g.history.String()
	g.firstSlot = int64(len(g.shared + openMark))
	if err = atomicfile.Write(cfg.Path, []byte(g.shared+openMark), 0o600); err == nil {
		g.file, err = os.OpenFile(cfg.Path, os.O_WRONLY, 0)
	}
	g.logFailure(err)
	return g
}

// Close records a clean stop. Call it after all work has returned.
func (g *Guard) Close() {
	if g != nil && g.file != nil {
		g.logFailure(errors.Join(g.file.Truncate(g.firstSlot-int64(len(openMark))), g.file.Close()))
	}
}

func (g *Guard) logFailure(err error) {
	if err != nil {
		g.cfg.Logger.Warn("failed to record the running background work", "error", err)
	}
}

// Merge adds the crashes from another Guard's Merge, and returns all known crashes in at most 30,000 bytes.
func (g *Guard) Merge(other string) string {
	if g == nil {
		return other
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if other != g.shared {
		g.history = union(g.history, parseHistory(other))
		g.shared = g.history.String()
	}
	return g.shared
}

type suspension struct {
	error
	until time.Time
}

func (s suspension) Unwrap() error { return s.error }

// SuspendedUntil reports whether err has [CodeSuspended], and when that suspension ends.
func SuspendedUntil(err error) (time.Time, bool) {
	s, ok := errors.AsType[suspension](err)
	return s.until, ok
}

// check returns an error with [CodeSuspended] if w is suspended.
func (g *Guard) check(w Work) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.cfg.Now()
	name, s := w.Name, g.history.series(hash(w.Name), now.UnixMilli())
	if !s.suspends(now) || s.last.version != hash(w.Version) {
		if name, s = w.Group, g.history.groupSeries(hash(w.Group), now.UnixMilli()); name == "" || !s.suspends(now) {
			return nil
		}
	}
	until := s.suspendedUntil()
	const format = "%s is suspended until %s, because it was running during %d crashes"
	message := fmt.Sprintf(format, name, until.Format("2006-01-02 15:04 MST"), s.crashes)
	if w.Resume != "" {
		message += "; to resume it sooner, " + w.Resume
	}
	if !g.alerted[message] {
		g.alerted[message] = true
		g.cfg.Logger.Error("background work suspended", "work", name, "until", until, "crashes", s.crashes)
		g.cfg.Alert(CodeSuspended, message)
	}
	return suspension{&crm.Error{Code: CodeSuspended, Message: message}, until}
}

// Do calls fn unless w is suspended. A suspect first waits for its trial. The error has [CodeSuspended], or is that
// of ctx or fn, or [concurrency.ErrPanic].
func (g *Guard) Do(ctx context.Context, w Work, fn func(context.Context) error) error {
	if g == nil {
		return concurrency.CatchPanic(nil, func() error { return fn(ctx) })
	}
	if err := g.check(w); err != nil {
		return err
	}
	e := &execution{guard: g, run: run{key: hash(w.Name), version: hash(w.Version), group: hash(w.Group)}, slot: -1}
	g.mu.Lock()
	s := e.series()
	e.advanced = g.advanced[s.last]
	g.mu.Unlock()
	if trial := s.trial(e.advanced); trial > 0 {
		select {
		case g.cfg.Trials <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		e.onTrial = true
		defer time.AfterFunc(trial, func() { e.update(e.endTrial) }).Stop()
	}
	if !w.Routine || s.crashes > 0 || g.cfg.Now().Before(g.watchUntil) {
		e.update(e.start)
		defer e.update(func() { e.end(ctx.Err() == nil) })
	}
	return concurrency.CatchPanic(g.cfg.Logger, func() error { return fn(context.WithValue(ctx, executionKey{}, e)) })
}

// Progress reports that the work that got ctx from [Guard.Do] has saved a step, which it would not repeat after a crash.
func Progress(ctx context.Context) {
	if e, ok := ctx.Value(executionKey{}).(*execution); ok {
		e.update(e.advance)
	}
}

type executionKey struct{}

// An execution is a run in this process. Its methods other than update need the guard's mutex.
type execution struct {
	run
	guard *Guard
	slot  int // -1 while it is not recorded
}

// update applies a change and records the result.
func (e *execution) update(change func()) {
	e.guard.mu.Lock()
	defer e.guard.mu.Unlock()
	change()
	e.write(e.run.String())
}

// write needs no fsync: the kernel keeps the data if the process dies, and a power cut is not the work's fault.
func (e *execution) write(line string) {
	if g := e.guard; g.file != nil && e.slot >= 0 {
		_, err := g.file.WriteAt(fmt.Appendf(nil, "%*s", runBytes, line), g.firstSlot+int64(e.slot*runBytes))
		g.logFailure(err)
	}
}

func (e *execution) series() series {
	return e.guard.history.series(e.key, e.guard.cfg.Now().UnixMilli())
}

func (e *execution) start() {
	g := e.guard
	if e.slot = slices.Index(g.used, false); e.slot < 0 {
		e.slot, g.used = len(g.used), append(g.used, false)
	}
	g.used[e.slot], e.active = true, g.cfg.Now().UnixMilli()
}

func (e *execution) advance() {
	s := e.series()
	e.guard.advanced[s.last] = s.crashes > 0
	e.advanced, e.active = true, e.guard.cfg.Now().UnixMilli()
	if s.trial(true) == 0 {
		e.endTrial()
	}
}

func (e *execution) endTrial() {
	if e.onTrial {
		e.onTrial = false
		<-e.guard.cfg.Trials
	}
}

func (e *execution) end(completed bool) {
	if completed {
		e.advance()
	}
	e.endTrial()
	e.write("\n")
	e.guard.used[e.slot], e.slot = false, -1
}

func hash(s string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(s))
	return h.Sum64()
}

package raftnode

import (
	"context"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// idleWait is how long the commit loop waits for more entries to add to a transaction.
	idleWait = time.Millisecond
	// commitPauseFactor is the pause between commits under load, as a multiple of the last commit's duration.
	commitPauseFactor = 4
	// A commit with at least backlogThreshold decisions indicates a backlog rather than interactive use. The
	// next commit may then wait up to maxBacklogPause, so that outcomes return in fewer, larger batches. That
	// way more edits share each database page write, both here and at the branch.
	backlogThreshold = 256
	maxBacklogPause  = 500 * time.Millisecond
)

// A raftFSM adapts an FSM to Raft and commits it automatically. See snapshot.go for the rest of raft.FSM.
type raftFSM struct {
	*fsm.FSM
	now            func() time.Time
	commitEvery    time.Duration // maximum delay before an evaluated entry is committed
	observe        Observer
	entriesPending chan struct{} // signaled when there are uncommitted entries
	readerWaiting  chan struct{} // signaled when a reader waits for a commit
	writerWaiting  chan struct{} // signaled when a writer waits for a commit
}

func openRaftFSM(cfg Config, watch *watchdog, fatal func(error)) (*raftFSM, error) {
	o := cfg.Observe
	machine, err := fsm.Open(fsm.Config{
		Path: filepath.Join(cfg.Dir, "master.db"),
		Store: store.Options{
			Site:            cfg.Site,
			Logger:          cfg.Logger,
			GrowBytes:       cfg.GrowBytes,
			CheckpointBytes: cfg.CheckpointBytes,
			NoSync:          cfg.Volatile,
			OnCommit:        cfg.Observe.StoreCommit,
		},
		Business:   cfg.Business,
		MaxVersion: cfg.Protocol,
		Now:        cfg.Now,
		Logger:     cfg.Logger,
		Fatal:      fatal,
		Watch:      watch.watch,
		Observe:    fsm.Observer{Commit: o.Commit, Outcome: o.Outcome, Frozen: o.Frozen, Panicked: o.Panicked, Diverged: o.Diverged},
	})
	if err != nil {
		return nil, err
	}
	return &raftFSM{
		FSM:            machine,
		now:            cfg.Now,
		commitEvery:    cfg.CommitEvery,
		observe:        o,
		entriesPending: make(chan struct{}, 1),
		readerWaiting:  make(chan struct{}, 1),
		writerWaiting:  make(chan struct{}, 1),
	}, nil
}

// Apply evaluates one entry. Raft normally calls ApplyBatch instead.
func (f *raftFSM) Apply(log *raft.Log) any { return f.ApplyBatch([]*raft.Log{log})[0] }

// ApplyBatch evaluates entries and returns an ApplyResult for each.
func (f *raftFSM) ApplyBatch(logs []*raft.Log) []any {
	start := f.now()
	results, mutations := f.applyAll(logs)
	select {
	case f.entriesPending <- struct{}{}:
	default:
	}
	if f.observe.Batch != nil {
		f.observe.Batch(len(logs), mutations)
	}
	if f.observe.Apply != nil {
		f.observe.Apply(f.now().Sub(start))
	}
	return results
}

func (f *raftFSM) applyAll(logs []*raft.Log) (results []any, mutations int) {
	for _, log := range logs {
		result := f.applyLog(log)
		mutations += len(result.Results)
		results = append(results, result)
	}
	return results, mutations
}

func (f *raftFSM) applyLog(log *raft.Log) fsm.ApplyResult {
	if log.Type == raft.LogConfiguration {
		return f.ApplyConfiguration(fsm.Position{Index: log.Index, Term: log.Term}, raft.DecodeConfiguration(log.Data))
	}
	return f.FSM.Apply(log.Index, log.Term, log.Data)
}

// commitLoop commits whenever no more entries are queued and the pause after the last commit is over,
// until ctx ends.
func (f *raftFSM) commitLoop(ctx context.Context) {
	var next time.Time // earliest time for the next commit
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.entriesPending:
		}
		f.waitToCommit(ctx, time.Until(next))
		decided, start := f.Evaluated()-f.Head(), time.Now()
		_ = f.Flush() // a failure halts the FSM, which reports it
		next = time.Now().Add(f.commitPause(time.Since(start), decided))
	}
}

// commitPause returns how long to wait after a commit with the given duration and number of decisions.
func (f *raftFSM) commitPause(took time.Duration, decided crm.Rev) time.Duration {
	if decided < backlogThreshold {
		return min(commitPauseFactor*took, f.commitEvery)
	}
	return min(commitPauseFactor*took, maxBacklogPause)
}

// waitToCommit blocks until the next commit is due: when the pause is over and no batch has arrived for
// idleWait. It waits at most f.commitEvery or the pause, whichever is longer. The pause is needed because
// commits block evaluation, and back-to-back commits would leave little time for it. A waiting writer ends
// the wait immediately. During a backlog, a waiting reader or writer ends it after f.commitEvery.
func (f *raftFSM) waitToCommit(ctx context.Context, pause time.Duration) {
	deadline := time.After(max(f.commitEvery, pause))
	writerSignal := f.writerWaiting
	if pause > f.commitEvery {
		writerSignal = nil
	}
	select {
	case <-time.After(min(pause, f.commitEvery)):
	case <-writerSignal:
		return
	case <-ctx.Done():
		return
	}
	if pause > f.commitEvery {
		select {
		case <-time.After(pause - f.commitEvery):
		case <-f.readerWaiting:
			return
		case <-f.writerWaiting:
			return
		case <-ctx.Done():
			return
		}
	}
	for {
		select {
		case <-f.entriesPending:
		case <-time.After(idleWait):
			return
		case <-f.writerWaiting:
			return
		case <-deadline:
			return
		case <-ctx.Done():
			return
		}
	}
}

// wait blocks until ok is true for the committed state. It shortens the long commit pause that applies
// during a backlog. If ctx ends first, the error has code stale.
func (f *raftFSM) wait(ctx context.Context, what string, ok func(fsm.State) bool) error {
	if !ok(f.Committed()) {
		select {
		case f.readerWaiting <- struct{}{}:
		default:
		}
	}
	return f.Wait(ctx, what, ok)
}

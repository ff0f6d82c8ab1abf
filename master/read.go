package master

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// readTimeout limits how long a read waits if its context has no deadline.
	readTimeout = 5 * time.Second
	// lagInterval is how often a follower asks the leader for its latest revision.
	lagInterval = 2 * time.Second
)

// A reader serves reads at each consistency level, and tracks how far this master lags the leader.
type reader struct {
	*base
	liveness *liveness

	lag lag
}

// Read calls fn with a reader of a database snapshot that satisfies the requested consistency, and returns
// that snapshot's freshness. The reader is valid until fn returns. Read returns the error from fn, an
// error with code no_leader, or one with code stale if the consistency is not reached before ctx ends (5 s
// if ctx has no deadline).
func (r *reader) Read(ctx context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	if err := r.awaitConsistency(ctx, consistency); err != nil {
		return crm.Freshness{}, err
	}
	var f crm.Freshness
	err := r.raftNode.DB().View(func(tx *store.Tx) (err error) {
		if f, err = r.freshness(tx); err != nil {
			return err
		}
		view, err := store.NewReader(tx, nil)
		if err != nil {
			return err
		}
		return fn(view)
	})
	return f, r.raftNode.CheckCorruption(err)
}

// awaitConsistency waits until this master's committed state satisfies the requested consistency.
func (r *reader) awaitConsistency(ctx context.Context, consistency crm.Consistency) error {
	switch consistency.Level {
	case crm.Local, "":
		return nil
	case crm.Session, crm.Bounded, crm.Leader:
	default:
		message := fmt.Sprintf("%q is not one of local, session, bounded, leader", consistency.Level)
		return &crm.Error{Code: crm.CodeInvalid, Op: "read", Item: "level", Message: message}
	}
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, readTimeout)
		defer cancel()
	}
	switch {
	case consistency.Level == crm.Session:
		return r.awaitSession(ctx, consistency.Session)
	case consistency.Level == crm.Bounded && r.now().Sub(r.asOf()) <= consistency.MaxStale:
		return nil
	}
	return r.awaitLeaderRev(ctx)
}

// awaitLeaderRev waits until this master has everything that was committed before the call.
func (r *reader) awaitLeaderRev(ctx context.Context) error {
	rev, err := r.leaderRev(ctx)
	if err != nil {
		return err
	}
	return r.raftNode.WaitRev(ctx, rev)
}

// awaitSession waits until this master has caught up with the session token.
func (r *reader) awaitSession(ctx context.Context, at crm.SessionToken) error {
	return r.raftNode.WaitFor(ctx, "the state that the session has seen", func(tx *store.Tx) (bool, error) {
		timeline, err := tx.Timeline()
		if err != nil {
			return false, err
		}
		if at.Timeline != 0 && at.Timeline != timeline {
			const message = "the cluster was restored from a backup after this session began; start a new session"
			return false, &crm.Error{Code: crm.CodeStale, Op: "read", Item: "session", Message: message}
		}
		rev, err := tx.Rev()
		if err != nil || rev < at.Rev || at.Seq == 0 {
			return rev >= at.Rev, err
		}
		st, _, err := tx.Node(at.Node)
		return st.LastSeq >= at.Seq, err
	})
}

// leaderRev returns a revision at or above everything committed before the call. The error has code
// no_leader or stale.
func (r *reader) leaderRev(ctx context.Context) (rev crm.Rev, err error) {
	err = r.raftNode.Retry(ctx, func() (err error) {
		rev, err = r.askLeader(ctx)
		return err
	})
	if errors.Is(err, syncserver.ErrOutcomeUnknown) {
		err = &crm.Error{Code: crm.CodeNoLeader, Op: "ask the leader", Message: "the leader did not respond", Err: err}
	}
	return rev, err
}

func (r *reader) askLeader(ctx context.Context) (crm.Rev, error) {
	requestedAt := r.now()
	id, _, self := r.raftNode.Leader()
	if self {
		err := r.raftNode.AwaitReadIndex(ctx)
		rev := r.raftNode.Head()
		if err == nil {
			r.lag.observe(rev, requestedAt, r.raftNode.Head())
		}
		return rev, err
	}
	if id == "" {
		return 0, syncserver.NoLeaderError("ask the leader")
	}
	answer, err := r.liveness.askMaster(ctx, raftnode.NodeOf(id))
	if err != nil {
		return 0, err
	}
	if answer.Code != "" {
		return 0, &crm.Error{Code: answer.Code, Op: "ask the leader", Message: answer.Message}
	}
	r.lag.observe(answer.Rev, requestedAt, r.raftNode.Head())
	return answer.Rev, nil
}

func (r *reader) freshness(tx *store.Tx) (f crm.Freshness, err error) {
	if f.Rev, err = tx.Rev(); err != nil {
		return f, err
	}
	if f.Timeline, err = tx.Timeline(); err != nil {
		return f, err
	}
	st, _, err := tx.Node(r.node)
	f.Node, f.Seq, f.AsOf = r.node, st.LastSeq, r.asOf()
	leader, _, _ := r.raftNode.Leader()
	f.Connected = leader != ""
	return f, err
}

// A lag tracks when this master was last known to be caught up with the leader.
type lag struct {
	mu          sync.Mutex // protects the rest
	asOf        time.Time  // this master has everything that was committed by this time
	pendingAsOf time.Time  // becomes asOf once this master has committed pendingRev
	pendingRev  crm.Rev
	pending     bool
}

// observe records that the leader was at rev at the given time. An earlier observation that is still
// pending is kept instead, because this master will reach it sooner.
func (l *lag) observe(rev crm.Rev, at time.Time, head crm.Rev) {
	l.refreshAsOf(head)
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.pending {
		l.pendingRev, l.pendingAsOf, l.pending = rev, at, true
	}
}

// refreshAsOf returns asOf, after moving it to pendingAsOf if head has reached pendingRev.
func (l *lag) refreshAsOf(head crm.Rev) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending && head >= l.pendingRev {
		l.pending = false
		if l.pendingAsOf.After(l.asOf) {
			l.asOf = l.pendingAsOf
		}
	}
	return l.asOf
}

// staleness returns how long ago this master was last known to be caught up, or 0 on the leader. A
// partitioned master still serves its replicas, so they need to know how stale it is.
func (r *reader) staleness() time.Duration {
	if _, _, self := r.raftNode.Leader(); self {
		return 0
	}
	return max(time.Millisecond, r.now().Sub(r.asOf()))
}

func (r *reader) asOf() time.Time { return r.lag.refreshAsOf(r.raftNode.Head()) }

// lagLoop polls the leader so that this master knows how stale its reads are.
func (r *reader) lagLoop(ctx context.Context) error {
	tick := time.NewTicker(lagInterval)
	defer tick.Stop()
	for {
		r.measureLag(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (r *reader) measureLag(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lagInterval)
	defer cancel()
	rev, err := r.askLeader(ctx)
	if err != nil {
		r.log.Debug("failed to get the leader's revision", "error", err)
	} else {
		r.cfg.Metrics.lagEntries.Set(float64(max(rev, r.raftNode.Head()) - r.raftNode.Head()))
	}
}

// recallTimeout bounds how long Recall waits to catch up with the leader.
const recallTimeout = 2 * time.Second

// Recall looks up an idempotency key. It returns the key's entry, including the outcome of its edit, or nil
// if the masters have committed no edit with that key in the last [crm.IdempotencyKeyTTL].
//
// A follower may lag. If latest is true, Recall first catches up with the leader. If that takes more than
// 2 seconds or there is no leader, it answers from this master's local state.
func (r *reader) Recall(ctx context.Context, id crm.KeyID, latest bool) (record *crm.IdempotencyEntry, err error) {
	if leader, _, _ := r.raftNode.Leader(); latest && leader != "" {
		ctx, cancel := context.WithTimeout(ctx, recallTimeout)
		defer cancel()
		_ = r.awaitConsistency(ctx, crm.Consistency{Level: crm.Leader}) // a miss is safe: the state machine checks the key again
	}
	err = r.raftNode.DB().View(func(tx *store.Tx) error {
		if record, err = tx.IdempotencyEntry(id, r.nowMillis()); record == nil {
			return err
		}
		o, stored, err := tx.Outcome(record.Node, record.Seq)
		if !stored {
			o = crm.Outcome{Node: record.Node, Seq: record.Seq, Rev: record.Rev, Kind: crm.Accepted}
		}
		record.Outcome = &o
		return err
	})
	return record, r.raftNode.CheckCorruption(err)
}

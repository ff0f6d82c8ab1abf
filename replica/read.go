package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Read calls fn once with a snapshot that meets the consistency requirement, and returns the snapshot's
// freshness. The Reader and anything obtained from it are valid only until fn returns. fn must not call
// the Replica, which may be waiting for fn's transactions to end.
//
// Read waits until the requirement is met or ctx ends. It returns fn's error, a store error, CodeStale if
// the requirement cannot be met in time or at all, or CodeUnavailable if the node has no data yet.
func (r *Replica) Read(ctx context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	if err := r.state.checkBootstrapped(); err != nil {
		return crm.Freshness{}, err
	}
	if err := r.awaitConsistency(ctx, consistency); err != nil {
		return crm.Freshness{}, err
	}
	var f crm.Freshness
	err := r.files.viewBoth(func(j *store.JournalTx, tx *store.Tx) error {
		rd, err := store.NewReader(tx, j)
		if err != nil {
			return err
		}
		if j.HasOverlay() { // only the versions of pending records have an incarnation
			missing, err := missingOwnEdits(j, tx)
			if err != nil {
				return err
			}
			if missing.Last != 0 {
				rd.OmitIncarnation()
			}
		}
		if f, err = r.freshness(j, tx); err != nil {
			return err
		}
		return fn(rd)
	})
	return f, r.repairer.handleCorruption(err)
}

// freshness describes the snapshot that the two transactions see.
func (r *Replica) freshness(j *store.JournalTx, tx *store.Tx) (f crm.Freshness, err error) {
	if err := checkHasData(tx); err != nil {
		return f, err
	}
	if f.Rev, err = tx.Rev(); err != nil {
		return f, err
	}
	if f.Timeline, err = tx.Timeline(); err != nil {
		return f, err
	}
	id, err := j.Identity()
	if err != nil {
		return f, err
	}
	f.Node, f.Seq = id.Node, id.NextSeq-1
	f.Pending, err = j.Pending()
	r.state.view(func(_ position, l *link) { f.AsOf, f.Connected = l.asOf, l.sessionState != nil })
	if f.AsOf.IsZero() {
		f.AsOf = r.SavedAsOf()
	}
	return f, err
}

// SavedAsOf returns [Config.SavedAsOf].
func (r *Replica) SavedAsOf() time.Time { return r.cfg.SavedAsOf }

// awaitConsistency waits until the files meet the consistency requirement.
func (r *Replica) awaitConsistency(ctx context.Context, consistency crm.Consistency) error {
	var err error
	switch consistency.Level {
	case "", crm.Local:
	case crm.Session:
		err = r.awaitSession(ctx, consistency.Session)
	case crm.Bounded:
		err = r.awaitBounded(ctx, consistency.MaxStale)
	case crm.Leader:
		err = r.awaitLeader(ctx)
	default:
		const message = "unknown consistency level; use local, session, bounded or leader"
		return &crm.Error{Code: crm.CodeInvalid, Op: "read", Item: string(consistency.Level), Message: message}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return staleError(string(consistency.Level)+": not reached in time", err)
	}
	return err
}

func staleError(message string, cause error) error {
	return &crm.Error{Code: crm.CodeStale, Op: "read", Message: message, Err: cause}
}

// awaitSession waits until everything that a session has read or written is visible. Local edits are
// visible once acknowledged. Edits at other nodes are covered by the token's revision.
func (r *Replica) awaitSession(ctx context.Context, token crm.SessionToken) error {
	p := r.state.position()
	if token.Timeline != 0 && token.Timeline != p.timeline && token.Timeline != p.visiblePoint().timeline {
		return staleError("the masters were restored from a backup after the session token was issued; retry without the token", nil)
	}
	if token.Node == r.cfg.ID.Node && r.state.currentSeq(token.Seq) > p.lastSeq {
		return staleError(fmt.Sprintf("edit %d is not on this disk: it was rolled back", token.Seq), nil)
	}
	return r.state.waitUntil(ctx, func(p position, _ *link) bool {
		at := p.visiblePoint()
		return (token.Timeline == 0 || token.Timeline == at.timeline) && at.rev >= token.Rev
	})
}

// awaitBounded waits until the base is known to be at most maxStale behind the leader. If the last known
// head is too old, it requests a new one.
func (r *Replica) awaitBounded(ctx context.Context, maxStale time.Duration) error {
	since := r.cfg.Now().Add(-maxStale)
	var probedSession *session
	return r.state.waitUntil(ctx, func(_ position, l *link) bool {
		if !l.asOf.Before(since) {
			return true
		}
		if s := l.session; s != nil && s != probedSession {
			probedSession = s
			notify(s.headNeeded)
		}
		return false
	})
}

// awaitLeader asks the leader for the revision that a linearizable read must see, and waits until the base
// reaches it.
func (r *Replica) awaitLeader(ctx context.Context) error {
	for {
		var s *session
		if err := r.state.waitUntil(ctx, func(_ position, l *link) bool { s = l.session; return s != nil }); err != nil {
			return err
		}
		notify(s.readWaiting) // so that the revision arrives with the answer
		rev, err := s.leaderRev(ctx)
		if errors.Is(err, errSessionEnded) {
			if err := r.state.waitUntil(ctx, func(_ position, l *link) bool { return l.session != s }); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return err
		}
		return r.state.waitUntil(ctx, func(p position, _ *link) bool { return !p.isSwitching() && p.rev >= rev })
	}
}

// Ready returns nil if the node can serve reads and writes. Otherwise the error has CodeRemoved, or has
// CodeUnavailable and says what the node is waiting for.
func (r *Replica) Ready() error { return r.state.ready() }

func notReadyError(message string) error {
	return &crm.Error{Code: crm.CodeUnavailable, Op: "serve", Message: message}
}

// checkHasData returns an error if the base in tx has not been bootstrapped.
func checkHasData(tx *store.Tx) error {
	rev, err := tx.Rev()
	if err == nil && rev == 0 {
		err = notReadyError("this node has no data yet and is waiting for a master")
	}
	return err
}

// Subscribe returns a channel of future changes, each delivered once it is readable. It delivers both
// local edits, whose revision is crm.Pending, and changes that the masters have committed. See
// [store.Subscribers] for when the channel is closed.
// A bootstrap, or a territory that is sent in full, may add records without a notification.
func (r *Replica) Subscribe(ctx context.Context) <-chan crm.Change {
	return r.subscribers.Subscribe(ctx)
}

package master

import (
	"context"
	"iter"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// trimInterval is how often the leader checks for tombstones to trim.
	trimInterval = time.Hour
	// maxOfflineForTrim is how long a replica may be offline before trimming stops waiting for it. When it
	// reconnects it receives a full copy of its data, and its edits are accepted as usual.
	maxOfflineForTrim = auth.MaxOfflineDays * 24 * time.Hour
)

// trimLoop periodically drops the tombstones and move-out markers that every replica has already applied
// and that the recycle bin no longer needs.
func (p *progress) trimLoop(ctx context.Context) error {
	return runEvery(ctx, trimInterval, func() {
		if err := p.trim(ctx); err != nil {
			p.log.Debug("failed to trim tombstones", "error", err)
		}
	})
}

func (p *progress) trim(ctx context.Context) error {
	if _, _, self := p.raftNode.Leader(); !self {
		return nil
	}
	var trimRev, trimmed crm.Rev
	err := p.raftNode.DB().View(func(tx *store.Tx) (err error) {
		if trimmed, err = tx.TrimmedRev(); err != nil {
			return err
		}
		members, err := p.server.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		if trimRev, err = Watermark(tx, members, p.now()); err != nil {
			return err
		}
		firstDeleted, err := tx.FirstRevDeletedAfter(p.now().Add(-p.cfg.KeepDeleted))
		if firstDeleted > 0 {
			trimRev = min(trimRev, firstDeleted-1)
		}
		return err
	})
	if err != nil || trimRev <= trimmed {
		return err
	}
	p.log.Info("trimming tombstones and move-out markers", "up_to", trimRev)
	_, _, err = p.raftNode.Propose(ctx, fsm.TrimEntry{Rev: trimRev})
	return err
}

// Watermark returns the highest revision up to which no replica needs tombstones or move-out markers. That is
// the lowest revision that any active, admitted replica has applied or may still refer to. The result is 0
// while a replica is bootstrapping, because records that the replica has received but not yet applied may be
// deleted in the meantime. Replicas that have been offline for longer than maxOfflineForTrim are ignored.
func Watermark(tx *store.Tx, members *syncserver.Membership, now time.Time) (crm.Rev, error) {
	trimRev, err := tx.Rev()
	if err != nil {
		return 0, err
	}
	for st, err := range recentReplicas(tx, members, now) {
		if err != nil {
			return 0, err
		}
		trimRev = min(trimRev, st.Cursor)
		if st.MinPendingSeenRev != 0 {
			trimRev = min(trimRev, st.MinPendingSeenRev)
		}
	}
	return trimRev, nil
}

// recentReplicas yields, in no particular order, the active replicas that have been admitted and have not
// been offline for longer than maxOfflineForTrim.
func recentReplicas(tx *store.Tx, members *syncserver.Membership, now time.Time) iter.Seq2[store.NodeState, error] {
	cutoff := now.Add(-maxOfflineForTrim).UnixMilli()
	return func(yield func(store.NodeState, error) bool) {
		for _, n := range members.Nodes {
			if !n.Active || n.Role != auth.RoleReplica {
				continue
			}
			st, admitted, err := tx.Node(n.Node)
			if err == nil && (!admitted || st.LastContactMillis != 0 && st.LastContactMillis < cutoff) {
				continue
			}
			if !yield(st, err) || err != nil {
				return
			}
		}
	}
}

package master

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// recallTimeout bounds how long Recall waits to catch up with the leader.
const recallTimeout = 2 * time.Second

// Recall looks up an idempotency key. It returns the key's entry, including the outcome of its edit, or nil
// if the masters have committed no edit with that key in the last [crm.IdempotencyKeyTTL].
//
// A follower may lag. If latest is true, Recall first catches up with the leader. If that takes more than
// 2 seconds or there is no leader, it answers from this master's local state.
func (m *Master) Recall(ctx context.Context, id crm.KeyID, latest bool) (record *crm.IdempotencyEntry, err error) {
	if leader, _, _ := m.raftNode.leader(); latest && leader != "" {
		ctx, cancel := context.WithTimeout(ctx, recallTimeout)
		defer cancel()
		_ = m.awaitConsistency(ctx, crm.Consistency{Level: crm.Leader}) // a miss is safe: the state machine checks the key again
	}
	err = m.raftNode.db().View(func(tx *store.Tx) error {
		if record, err = tx.IdempotencyEntry(id, m.nowMillis()); record == nil {
			return err
		}
		o, stored, err := tx.Outcome(record.Node, record.Seq)
		if !stored {
			o = crm.Outcome{Node: record.Node, Seq: record.Seq, Rev: record.Rev, Kind: crm.Accepted}
		}
		record.Outcome = &o
		return err
	})
	return record, m.checkCorruption(err)
}

// decideIdempotent is safeDecide with idempotency key handling. Keys expire by the leader's receive time,
// which is in the log, so all masters agree.
//
// If the key is already in use, a master's edit is rejected without a review item: it was never acknowledged,
// and its caller gets the first edit's outcome. A replica has already acknowledged its edit, so that edit is
// applied as usual and the key still refers to the first edit.
func (f *FSM) decideIdempotent(m *mutation, env decide.Env, sender *member, receivedMillis int64) (crm.Decision, error) {
	if m.Key == nil {
		return f.safeDecide(m, env)
	}
	first, err := f.tx.IdempotencyEntry(m.Key.ID, receivedMillis)
	if err == nil && first == nil {
		err = f.tx.PutIdempotencyEntry(m.IdempotencyEntry(env.Rev, receivedMillis))
	}
	if err != nil {
		return crm.Decision{}, err
	}
	if first != nil && sender.master {
		e := crm.KeyInUseError(m.Intent)
		return crm.Decision{Outcome: crm.Outcome{Node: m.Node, Seq: m.Seq, Rev: env.Rev, Kind: crm.Rejected, Code: e.Code, Message: e.Message}}, nil
	}
	return f.safeDecide(m, env)
}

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

// Recall returns the record of an idempotency key with the outcome of its edit, or nil if the
// masters have decided no edit with that key in the last [crm.KeyTTL].
//
// A follower may lag. With latest, Recall first catches up with the leader; if that takes more
// than 2 seconds or there is no leader, it answers from this master's state.
func (m *Master) Recall(ctx context.Context, id crm.KeyID, latest bool) (k *crm.KeyRecord, err error) {
	if leader, _, _ := m.ledger.leader(); latest && leader != "" {
		ctx, cancel := context.WithTimeout(ctx, recallTimeout)
		defer cancel()
		_ = m.meet(ctx, crm.Demand{Level: crm.Leader}) // a miss is safe: the state machine checks the key again
	}
	err = m.ledger.db().View(func(tx *store.Tx) error {
		if k, err = tx.KeyRecord(id, m.millis()); k == nil {
			return err
		}
		o, kept, err := tx.Outcome(k.Node, k.Seq)
		if !kept {
			o = crm.Outcome{Node: k.Node, Seq: k.Seq, Rev: k.Rev, Kind: crm.Accepted}
		}
		k.Outcome = &o
		return err
	})
	return k, m.met(err)
}

// decideOnce is safeDecide for a Mutation that may have an idempotency key, which it stores. Keys
// expire by the leader's receive time, which is in the log, so all masters agree.
//
// A master's edit whose key is in use is rejected without a review item: it was never acknowledged,
// and its caller gets the outcome of the first. A replica has acknowledged its edit, so that is
// decided as usual, and the key stays with the first.
func (f *FSM) decideOnce(m *mutation, env decide.Env, who *member, receivedMillis int64) (crm.Decision, error) {
	if m.Key == nil {
		return f.safeDecide(m, env)
	}
	first, err := f.tx.KeyRecord(m.Key.ID, receivedMillis)
	if err == nil && first == nil {
		err = f.tx.PutKeyRecord(m.KeyRecord(env.Rev, receivedMillis))
	}
	if err != nil {
		return crm.Decision{}, err
	}
	if first != nil && who.master {
		e := crm.KeyInUse(m.Intent)
		return crm.Decision{Outcome: crm.Outcome{Node: m.Node, Seq: m.Seq, Rev: env.Rev, Kind: crm.Rejected, Code: e.Code, Message: e.Message}}, nil
	}
	return f.safeDecide(m, env)
}

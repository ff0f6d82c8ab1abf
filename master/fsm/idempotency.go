package fsm

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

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

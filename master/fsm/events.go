package fsm

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// logEvents appends an event for each business record that the decision of m changes. Call it before the records
// are written. It is in the same transaction, so a change is in the log exactly once.
func logEvents(v *batchView, m *crm.Mutation, env decide.Env, dec crm.Decision) error {
	var depth uint8
	for _, r := range dec.Writes {
		if f := r.Entity.Properties().EventDepth; f != 0 {
			depth = max(depth, uint8(r.Value(f).Int()))
		}
	}
	for i, r := range dec.Writes {
		if r.Entity.IsSystem() {
			continue
		}
		old, err := v.Record(r.Entity, r.ID)
		if err != nil {
			return err
		}
		ev, changed := store.EventOf(v.Schema().EntityByID(r.Entity), old, r)
		if !changed {
			continue
		}
		if env.AtMaster && m.Intent == crm.IntentReencrypt { // a branch could claim the intent falsely
			ev.Fields = nil // only ciphertexts and the stamp change
		}
		ev.Rev, ev.Index, ev.At, ev.Actor = env.Rev, uint32(i), env.HLC, m.Actor
		ev.Imported, ev.Versioned, ev.Depth = crm.IsImportIntent(m.Intent), crm.IsVersionedIntent(m.Intent), depth
		if err := v.AppendEvent(&ev); err != nil {
			return err
		}
	}
	return nil
}

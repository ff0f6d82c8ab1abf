package fsm

import (
	"encoding/binary"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// renumberedKey returns the metadata key for the Seq under which a renumbered mutation was decided: 8 bytes,
// big-endian.
func renumberedKey(m *mutation) string {
	return fmt.Sprintf("renumbered/%d/%x", m.Node, m.Original.Chain[:])
}

// decideOnce is decideIdempotent, except for a renumbered mutation that another copy of the node's disk has sent
// under another number. That one changes nothing and gets the earlier outcome.
func (f *FSM) decideOnce(m *mutation, env decide.Env, sender *member, receivedMillis int64) (crm.Decision, error) {
	if m.Original.Seq != 0 {
		o, decided, err := f.earlierOutcome(m)
		if err != nil {
			return crm.Decision{}, err
		}
		if decided && o.Code != crm.CodeRedacted { // a redacted mutation lacked the values that m has
			// The message is omitted because an erasure would clear only the earlier one.
			return crm.Decision{Outcome: crm.Outcome{Node: m.Node, Seq: m.Seq, Rev: env.Rev, Kind: o.Kind, Code: o.Code}}, nil
		}
		if err := f.tx.SetMeta(renumberedKey(m), binary.BigEndian.AppendUint64(nil, uint64(m.Seq))); err != nil {
			return crm.Decision{}, err
		}
	}
	return f.decideIdempotent(m, env, sender, receivedMillis)
}

// earlierOutcome returns the outcome of a renumbered mutation under its original number or another new one.
func (f *FSM) earlierOutcome(m *mutation) (_ crm.Outcome, decided bool, _ error) {
	seq := m.Original.Seq
	renumbered, err := f.tx.Meta(renumberedKey(m))
	if err != nil {
		return crm.Outcome{}, false, err
	}
	if len(renumbered) == 8 {
		seq = crm.Seq(binary.BigEndian.Uint64(renumbered))
	} else if hash, known, err := syncserver.ReadChainHash(f.tx, m.Node, seq); !known || hash != m.Original.Chain {
		return crm.Outcome{}, false, err
	}
	o, err := f.outcome(m.Node, seq)
	return o, true, err
}

package fsm

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// Creating a territory twice is rejected, so the outcome shows whether a mutation was evaluated.
func TestFSM_DecidesRenumberedMutationOnce(t *testing.T) {
	b, c := newTestFSM(t), edittest.FirstWriter()
	push := func(name string, original crm.Original, territory string, want crm.OutcomeKind) {
		t.Helper()
		c.Seq++
		raw := crm.AppendMutation(nil, &crm.Mutation{
			Node: c.Node, Incarnation: c.Incarnation, Seq: c.Seq, Prev: c.PrevHash, Original: original,
			Actor: "ana", Intent: "test", Ops: []crm.Op{edittest.TerritoryOp(territory)},
		})
		c.PrevHash = crm.Chain(c.PrevHash, raw)
		if got := b.mustApply(pushFrom(c, raw))[0]; got.Kind != want || got.Seq != c.Seq {
			t.Errorf("%s: got %+v, want %s", name, got, want)
		}
	}
	push("original", crm.Original{}, "one", crm.Accepted)
	push("repeat of the original", crm.Original{Seq: 1, Chain: c.PrevHash}, "one", crm.Accepted)

	accepted, rejected := crm.Original{Seq: 1, Chain: crm.ChainHash{1}}, crm.Original{Seq: 1, Chain: crm.ChainHash{2}}
	push("renumbered", accepted, "two", crm.Accepted)
	push("repeat of the renumbered", accepted, "two", crm.Accepted)
	push("another edit with the same original number", rejected, "two", crm.Rejected)
	push("repeat of the rejected", rejected, "three", crm.Rejected)

	c.Seq++
	redacted := crm.Redacted{Node: c.Node, Incarnation: c.Incarnation, Seq: c.Seq, Prev: c.PrevHash, After: crm.ChainHash{3}}
	b.mustApply(pushFrom(c, crm.AppendRedacted(nil, redacted)))
	c.PrevHash = redacted.After
	push("intact copy of a redacted edit", crm.Original{Seq: c.Seq, Chain: c.PrevHash}, "three", crm.Accepted)

	redacted.Seq, redacted.Prev, redacted.After, redacted.Original = c.Seq+1, c.PrevHash, crm.ChainHash{4}, accepted
	if got := b.mustApply(pushFrom(c, crm.AppendRedacted(nil, redacted)))[0]; got.Kind != crm.Accepted {
		t.Errorf("redacted copy of an accepted edit: got %+v, want accepted", got)
	}
}

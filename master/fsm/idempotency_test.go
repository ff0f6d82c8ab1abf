package fsm

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// pushWithKey pushes a mutation with an idempotency key, as received by the leader at the given time.
func (b *testFSM) pushWithKey(c *edittest.Writer, key byte, receivedMillis int64, op crm.Op) MutationResult {
	b.t.Helper()
	c.Seq++
	raw := crm.AppendMutation(nil, &crm.Mutation{Node: c.Node, Incarnation: c.Incarnation, Seq: c.Seq, Prev: c.PrevHash, Actor: "ana", Intent: "test",
		Ops: []crm.Op{op}, Key: &crm.RequestKey{ID: crm.KeyID{key}}})
	c.PrevHash = crm.Chain(c.PrevHash, raw)
	e := pushFrom(c, raw)
	e.ReceivedMillis = receivedMillis
	return b.mustApply(e)[0]
}

// seqForKey returns the sequence number of the edit stored under the key, expired or not, or 0 if there is
// none.
func (b *testFSM) seqForKey(key byte) crm.Seq {
	b.t.Helper()
	k, err := b.tx.IdempotencyEntry(crm.KeyID{key}, 0)
	if err != nil {
		b.t.Fatal(err)
	}
	if k == nil {
		return 0
	}
	return k.Seq
}

func TestFSM_KeysExpireByLogTime(t *testing.T) {
	b, c := newTestFSM(t), edittest.FirstWriter()
	const start = 5000
	end := start + crm.IdempotencyKeyTTL.Milliseconds()
	b.pushWithKey(c, 1, start, edittest.TerritoryOp("one"))
	b.pushWithKey(c, 2, start, edittest.TerritoryOp("two"))
	if d := b.pushWithKey(c, 1, end-1, edittest.TerritoryOp("three")); d.Kind != crm.Rejected || d.Code != crm.CodeKeyInUse || b.seqForKey(1) != 1 {
		t.Errorf("just before the key expires: %+v, held by edit %d", d, b.seqForKey(1))
	}
	for item, err := range b.tx.Scan(crm.EntityReview) {
		t.Errorf("a retry created a review item: %v, %v", item, err)
	}
	if d := b.pushWithKey(c, 1, end, edittest.TerritoryOp("three")); d.Kind != crm.Accepted || b.seqForKey(1) != 4 {
		t.Errorf("when the key has expired: %+v, held by edit %d", d, b.seqForKey(1))
	}
	if b.seqForKey(2) != 0 {
		t.Error("an expired key is still stored")
	}
}

func TestFSM_KeyNeverRejectsAnAcknowledgedEdit(t *testing.T) {
	b, c := newTestFSM(t), edittest.FirstWriter()
	branch := addReplica(b, c)
	original := b.pushWithKey(c, 1, 5000, edittest.TerritoryOp("south"))
	// A branch may not create territories, so the code shows that the edit reached the decision.
	if d := b.pushWithKey(branch, 1, 5001, edittest.TerritoryOp("east")); d.Code != crm.CodeForbidden || b.seqForKey(1) != original.Seq {
		t.Errorf("the replica's edit: %+v; the key is held by edit %d", d, b.seqForKey(1))
	}
}

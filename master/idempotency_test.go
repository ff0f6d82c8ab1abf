package master

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// pushWithKey pushes a mutation with an idempotency key, as received by the leader at the given time.
func (b *testFSM) pushWithKey(c *writer, key byte, receivedMillis int64, op crm.Op) MutationResult {
	b.t.Helper()
	c.seq++
	raw := crm.AppendMutation(nil, &crm.Mutation{Node: c.node, Incarnation: c.incarnation, Seq: c.seq, Prev: c.prevHash, Actor: "ana", Intent: "test",
		Ops: []crm.Op{op}, Key: &crm.RequestKey{ID: crm.KeyID{key}}})
	c.prevHash = crm.Chain(c.prevHash, raw)
	e := c.push(raw)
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
	b, c := newTestFSM(t), firstWriter()
	const start = 5000
	end := start + crm.IdempotencyKeyTTL.Milliseconds()
	b.pushWithKey(c, 1, start, territoryOp("one"))
	b.pushWithKey(c, 2, start, territoryOp("two"))
	if d := b.pushWithKey(c, 1, end-1, territoryOp("three")); d.Kind != crm.Rejected || d.Code != crm.CodeKeyInUse || b.seqForKey(1) != 1 {
		t.Errorf("just before the key expires: %+v, held by edit %d", d, b.seqForKey(1))
	}
	for item := range b.tx.Scan(crm.EntityReview) {
		t.Errorf("a retry created a review item: %v", item)
	}
	if d := b.pushWithKey(c, 1, end, territoryOp("three")); d.Kind != crm.Accepted || b.seqForKey(1) != 4 {
		t.Errorf("when the key has expired: %+v, held by edit %d", d, b.seqForKey(1))
	}
	if b.seqForKey(2) != 0 {
		t.Error("an expired key is still stored")
	}
}

func TestFSM_KeyNeverRejectsAnAcknowledgedEdit(t *testing.T) {
	b, c := newTestFSM(t), firstWriter()
	branch := addReplica(b, c)
	original := b.pushWithKey(c, 1, 5000, territoryOp("south"))
	// A branch may not create territories, so the code shows that the edit reached the decision.
	if d := b.pushWithKey(branch, 1, 5001, territoryOp("east")); d.Code != crm.CodeForbidden || b.seqForKey(1) != original.Seq {
		t.Errorf("the replica's edit: %+v; the key is held by edit %d", d, b.seqForKey(1))
	}
}

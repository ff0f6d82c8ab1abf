package master

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// keyed pushes a Mutation with an idempotency key that the leader received at the given time.
func (b *bench) keyed(c *writer, key byte, receivedMillis int64, op crm.Op) Decided {
	b.t.Helper()
	c.seq++
	raw := crm.AppendMutation(nil, &crm.Mutation{Node: c.node, Incarnation: c.inc, Seq: c.seq, Prev: c.prev, Actor: "ana", Intent: "test",
		Ops: []crm.Op{op}, Key: &crm.RequestKey{ID: crm.KeyID{key}}})
	c.prev = crm.Chain(c.prev, raw)
	e := c.push(raw)
	e.ReceivedMillis = receivedMillis
	return b.must(e)[0]
}

// holder returns the Seq of the edit whose key is stored, expired or not; 0 if there is none.
func (b *bench) holder(key byte) crm.Seq {
	b.t.Helper()
	k, err := b.tx.KeyRecord(crm.KeyID{key}, 0)
	if err != nil {
		b.t.Fatal(err)
	}
	if k == nil {
		return 0
	}
	return k.Seq
}

func TestFSM_KeysExpireByTheLog(t *testing.T) {
	b, c := newBench(t), first()
	const start = 5000
	end := start + crm.KeyTTL.Milliseconds()
	b.keyed(c, 1, start, territoryOp("one"))
	b.keyed(c, 2, start, territoryOp("two"))
	if d := b.keyed(c, 1, end-1, territoryOp("three")); d.Kind != crm.Rejected || d.Code != crm.CodeKeyInUse || b.holder(1) != 1 {
		t.Errorf("just before the key expires: %+v, held by edit %d", d, b.holder(1))
	}
	for note := range b.tx.Scan(crm.EntityAttention) {
		t.Errorf("a retry made a review item: %v", note)
	}
	if d := b.keyed(c, 1, end, territoryOp("three")); d.Kind != crm.Accepted || b.holder(1) != 4 {
		t.Errorf("when the key has expired: %+v, held by edit %d", d, b.holder(1))
	}
	if b.holder(2) != 0 {
		t.Error("an expired key is still stored")
	}
}

func TestFSM_KeyNeverRejectsAnAcknowledgedEdit(t *testing.T) {
	b, c := newBench(t), first()
	branch := replica(b, c)
	held := b.keyed(c, 1, 5000, territoryOp("south"))
	// A branch may not create territories, so the code shows that the edit reached the decision.
	if d := b.keyed(branch, 1, 5001, territoryOp("east")); d.Code != crm.CodeForbidden || b.holder(1) != held.Seq {
		t.Errorf("the replica's edit: %+v; the key is held by edit %d", d, b.holder(1))
	}
}

package fsm

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// A redacted mutation consumes its sequence number and is rejected. Later edits chain to the hash that it
// carries.
func TestFSM_AppliesRedactedMutation(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	b.mustAccept(c, edittest.TerritoryOp("north"))
	placeholder := c.Redacted(crm.ChainHash{1})
	d := b.mustApply(pushFrom(c, placeholder))[0]
	if d.Kind != crm.Rejected || d.Code != crm.CodeRedacted || d.Seq != 2 {
		t.Errorf("got %+v, want seq 2 rejected as redacted", d)
	}
	b.mustAccept(c, edittest.TerritoryOp("south"))
	if n := b.node(1); n.LastSeq != 3 || n.LastHash != c.PrevHash {
		t.Errorf("node state = %+v, want seq 3 and the writer's chain hash", n)
	}
	if d := b.mustApply(pushFrom(c, placeholder)); !d[0].Duplicate || d[0].Code != crm.CodeRedacted {
		t.Errorf("repeated push: got %+v, want a duplicate of the rejection", d)
	}
}

// A redacted mutation is a duplicate if its hash matches the committed one, and a fork otherwise.
func TestFSM_RedactedMutationDoesNotHideFork(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	b.mustAccept(c, edittest.TerritoryOp("north"))
	committedHash := c.PrevHash
	repeat := func(after crm.ChainHash) MutationResult {
		redacted := crm.Redacted{Node: c.Node, Incarnation: c.Incarnation, Seq: 1, After: after}
		return b.mustApply(pushFrom(c, crm.AppendRedacted(nil, redacted)))[0]
	}
	if d := repeat(committedHash); !d.Duplicate || d.Kind != crm.Accepted {
		t.Errorf("redacted copy of the committed edit: %+v", d)
	}
	if d := repeat(crm.ChainHash{9}); !d.Fork {
		t.Errorf("different hash: %+v", d)
	}
	if n := b.node(1); n.FrozenReason == "" {
		t.Errorf("the node is not frozen: %+v", n)
	}
}

// A redacted mutation is subject to the same chain and node checks as any other.
func TestFSM_RedactedMutationIsChained(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	redacted := crm.Redacted{Node: c.Node, Incarnation: c.Incarnation, Seq: 1, Prev: crm.ChainHash{7}, After: crm.ChainHash{1}}
	if d := b.mustApply(pushFrom(c, crm.AppendRedacted(nil, redacted)))[0]; !d.Fork {
		t.Errorf("wrong previous hash: got %+v, want Fork", d)
	}
	b = newTestFSM(t)
	redacted.Node, redacted.Prev = c.Node+1, crm.ChainHash{}
	if v := b.apply(pushFrom(c, crm.AppendRedacted(nil, redacted))); crm.CodeOf(v.Err) != crm.CodeInvalid {
		t.Errorf("from another node: %+v", v)
	}
}

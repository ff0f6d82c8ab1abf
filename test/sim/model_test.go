package sim

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func TestModel_FailsOnOriginalOfAnotherEdit(t *testing.T) {
	b := newHistoryBuilder()
	ops := []crm.Op{{Kind: crm.OpDelete, Entity: catalog.Account, Record: idOf("account/a0")}}
	first := b.commit(nodeR1, b.m.Head(), ops...)
	original := crm.Original{Seq: first.Seq, Chain: b.chainTips[nodeR1].Prev}
	defer func() {
		if got, want := recover(), "sim: edit 2 has the Original of edit 1"; got != want {
			t.Errorf("got panic %v, want %q", got, want)
		}
	}()
	for _, edit := range []EditID{1, 2} {
		b.applyMutation(nodeR1, crm.Mutation{Actor: edit.Actor(), Intent: "test", Ops: ops, Original: original})
	}
}

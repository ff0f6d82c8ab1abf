package decide_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

func TestLostNode_CollidesWithAConcurrentJoin(t *testing.T) {
	join := func(n crm.NodeID, site string) crm.Op {
		op := crm.LostNodeOp(n, site, "active")
		op.Record = rid(1)
		return op
	}
	readmit, reject := crm.LostNodeOp(4, "lisbon", "active"), crm.LostNodeOp(4, "lisbon", "removed")
	for name, test := range map[string]struct {
		first, second crm.Op
		want          crm.Code
	}{
		"join first":        {join(5, "lisbon"), readmit, crm.CodeExists},
		"readmission first": {readmit, join(5, "lisbon"), crm.CodeExists},
		"same number":       {join(4, "porto"), reject, crm.CodeExists},
		"other site":        {join(5, "porto"), readmit, ""},
		"rejection":         {join(5, "lisbon"), reject, ""},
	} {
		view := newMemView(t)
		var got crm.Outcome
		for i, op := range []crm.Op{test.first, test.second} {
			m := &crm.Mutation{Node: 1, Seq: crm.Seq(i + 1), Actor: "cluster", Intent: "node.readmit", Ops: []crm.Op{op}}
			dec, err := decide.Decide(view, m, decide.Env{Rev: crm.Rev(i + 2), AtMaster: true, Business: noopBusiness{}})
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range dec.Writes {
				view.records[r.ID] = r
			}
			got = dec.Outcome
		}
		if got.Code != test.want {
			t.Errorf("%s: got %+v, want the code %q", name, got, test.want)
		}
	}
}

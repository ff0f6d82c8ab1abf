package decide_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// A node may create notices only in its own name, and they are stored with the record that they are about.
func TestDecide_NodeNotices(t *testing.T) {
	view := newMemView(t)
	a := rid(1)
	wantOutcome(t, view.decide(t, 1, 1, create(16, a, txt(16, "Acme"), txt(17, "south"))), crm.Accepted, "")
	notify := func(id int, node int64, kind string) crm.Decision {
		op := create(crm.EntityReview, rid(id),
			crm.Input{Field: crm.ReviewKind, Value: crm.ChoiceValue(kind)},
			crm.Input{Field: crm.ReviewStatus, Value: crm.ChoiceValue("open")},
			txt(crm.ReviewEntity, "account"),
			txt(crm.ReviewRecord, a.String()),
			txt(crm.ReviewMessage, "somebody has looked at it"),
			crm.Input{Field: crm.ReviewNode, Value: crm.IntegerValue(node)})
		return view.decideIn(t, 2, decide.Env{HLC: 2, Home: north}, op)
	}
	wantOutcome(t, notify(2, 2, crm.KindNotice), crm.Accepted, "")
	if n := view.records[rid(2)]; n.Territory != south || n.Root != a {
		t.Errorf("the notice is in territory %d under %v", n.Territory, n.Root)
	}
	wantOutcome(t, notify(3, 1, crm.KindNotice), crm.Rejected, crm.CodeForbidden)
	wantOutcome(t, notify(4, 2, "conflict"), crm.Rejected, crm.CodeForbidden)
}

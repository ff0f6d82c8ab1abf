package decide

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A node tells of what it has noticed in its own name, and where the record is that it is about.
func TestDecide_Noticed(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	want(t, b.decide(t, 1, 1, create(16, a, txt(16, "Acme"), txt(17, "south"))), crm.Accepted, "")
	word := func(id int, node int64, kind string) crm.Decision {
		return b.decideIn(t, 2, Env{HLC: 2, Home: north}, create(crm.EntityAttention, rid(id), crm.Input{Field: crm.AttentionKind, Value: crm.ChoiceValue(kind)}, crm.Input{Field: crm.AttentionStatus, Value: crm.ChoiceValue("open")},
			txt(crm.AttentionEntity, "account"), txt(crm.AttentionRecord, a.String()), txt(crm.AttentionMessage, "somebody has looked at it"), crm.Input{Field: crm.AttentionNode, Value: crm.IntegerValue(node)}))
	}
	want(t, word(2, 2, crm.KindNotice), crm.Accepted, "")
	if n := b.records[rid(2)]; n.Territory != south || n.Root != a {
		t.Errorf("it lies in territory %d under %v", n.Territory, n.Root)
	}
	want(t, word(3, 1, crm.KindNotice), crm.Rejected, crm.CodeForbidden)
	want(t, word(4, 2, "conflict"), crm.Rejected, crm.CodeForbidden)
}

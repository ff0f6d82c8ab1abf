package crm

import "testing"

// A node tells of what it has noticed in its own name, and where the record is that it is about.
func TestDecide_Noticed(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	want(t, b.decide(t, 1, 1, create(16, a, txt(16, "Acme"), txt(17, "south"))), Accepted, "")
	word := func(id int, node int64, kind string) Decision {
		return b.decideIn(t, 2, Env{HLC: 2, Home: north}, create(EntityAttention, rid(id), Input{AttentionKind, ChoiceValue(kind)}, Input{AttentionStatus, ChoiceValue("open")},
			txt(AttentionEntity, "account"), txt(AttentionRecord, a.String()), txt(AttentionMessage, "somebody has looked at it"), Input{AttentionNode, IntegerValue(node)}))
	}
	want(t, word(2, 2, KindNotice), Accepted, "")
	if n := b.records[rid(2)]; n.Territory != south || n.Root != a {
		t.Errorf("it lies in territory %d under %v", n.Territory, n.Root)
	}
	want(t, word(3, 1, KindNotice), Rejected, CodeForbidden)
	want(t, word(4, 2, "conflict"), Rejected, CodeForbidden)
}

package decide

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A withheld Mutation takes its number and its place in the chain, and ends as a
// rejection that tells a person what happened.
func TestDecideWithheld(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	b.decide(t, 1, 1, create(16, a, txt(16, "Acme")))
	w := sampleWithheld
	d, err := DecideWithheld(b, w, Env{Rev: 2, HLC: 9, Home: south})
	if err != nil {
		t.Fatal(err)
	}
	o := d.Outcome
	if o.Node != w.Node || o.Seq != w.Seq || o.Rev != 2 || o.Kind != crm.Rejected || o.Code != crm.CodeWithheld || !strings.Contains(o.Message, "make the edit anew") {
		t.Errorf("outcome %+v", o)
	}
	if len(d.Refused) != 0 || len(d.Writes) != 1 {
		t.Fatalf("it writes %v and refuses %v", d.Writes, d.Refused)
	}
	n := d.Writes[0]
	if n.Entity != crm.EntityAttention || n.Territory != south || n.Value(crm.AttentionKind).Str() != "rejected" || n.Value(crm.AttentionStatus).Str() != "open" ||
		n.Value(crm.AttentionCode).Str() != string(crm.CodeWithheld) || n.Value(crm.AttentionNode).Int() != int64(w.Node) || n.Value(crm.AttentionSeq).Int() != int64(w.Seq) ||
		n.Stamp != (crm.Stamp{Rev: 2, HLC: 9, Node: w.Node, Seq: w.Seq}) {
		t.Errorf("note %+v", n)
	}
	if _, err := crm.DecodeRecord(n.Entity, n.ID, crm.AppendRecord(nil, n)); err != nil {
		t.Errorf("the note cannot be stored: %v", err)
	}
	again, err := DecideWithheld(b, w, Env{Rev: 2, HLC: 9, Home: south})
	if err != nil || again.Writes[0].ID != n.ID {
		t.Errorf("two masters make the notes %s and %s, %v", n.ID, again.Writes[0].ID, err)
	}
}

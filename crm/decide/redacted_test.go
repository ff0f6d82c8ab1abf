package decide_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// A redacted mutation keeps its sequence number and its place in the hash chain, and is rejected with an
// explanation.
func TestDecideRedacted(t *testing.T) {
	view := newMemView(t)
	a := rid(1)
	view.decide(t, 1, 1, create(16, a, txt(16, "Acme")))
	redacted := sampleRedacted
	d, err := decide.DecideRedacted(view, redacted, decide.Env{Business: noopBusiness{}, Rev: 2, HLC: 9, Home: south})
	if err != nil {
		t.Fatal(err)
	}
	o := d.Outcome
	rejected := o.Kind == crm.Rejected && o.Code == crm.CodeRedacted && strings.Contains(o.Message, "make the edit again")
	if o.Node != redacted.Node || o.Seq != redacted.Seq || o.Rev != 2 || !rejected {
		t.Errorf("outcome %+v", o)
	}
	if len(d.Refused) != 0 || len(d.Writes) != 1 {
		t.Fatalf("got writes %v and refusals %v, want one write and no refusals", d.Writes, d.Refused)
	}
	n := d.Writes[0]
	openRejection := n.Value(crm.ReviewKind).Str() == "rejected" && n.Value(crm.ReviewStatus).Str() == "open" &&
		n.Value(crm.ReviewCode).Str() == string(crm.CodeRedacted)
	namesEdit := n.Value(crm.ReviewNode).Int() == int64(redacted.Node) && n.Value(crm.ReviewSeq).Int() == int64(redacted.Seq)
	wantStamp := crm.Stamp{Rev: 2, HLC: 9, Node: redacted.Node, Seq: redacted.Seq}
	if n.Entity != crm.EntityReview || n.Territory != south || !openRejection || !namesEdit || n.Stamp != wantStamp {
		t.Errorf("review item %+v", n)
	}
	if _, err := crm.DecodeRecord(n.Entity, n.ID, crm.AppendRecord(nil, n)); err != nil {
		t.Errorf("the review item cannot be stored: %v", err)
	}
	second, err := decide.DecideRedacted(view, redacted, decide.Env{Business: noopBusiness{}, Rev: 2, HLC: 9, Home: south})
	if err != nil || second.Writes[0].ID != n.ID {
		t.Errorf("two masters created different review items: %s and %s, %v", n.ID, second.Writes[0].ID, err)
	}
}

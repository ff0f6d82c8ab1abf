package privacy_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A private customer has an account of their own. While their invoice stays, so does the name, and
// when its time is over the masters erase that too.
func TestErase_APrivateCustomerAndTheirInvoice(t *testing.T) {
	o := newOffice(t)
	o.make("account/anna name=Anna~Xylander phone=+351~21~000~0100 billing_address={\"street\":\"Rua~Xis~1\",\"postal_code\":\"1000\"}",
		"contact/anna first_name=Anna last_name=Xylander email=a@xylander.example account=anna",
		"account/best name=Best", "contact/otto first_name=Otto last_name=Best account=best description=Married~to~Anna~Xylander,~021~000~0100",
		"invoice/1 account=anna contact=anna invoice_date=2026-01-05 status=issued total=10~EUR billing_address={\"street\":\"Rua~Xis~1\",\"postal_code\":\"1000\"}",
		"order/1 account=anna order_date=2026-01-04 total=10~EUR ship_name=Anna~Xylander",
		"activity/1 at=2026-01-05T10:00:00Z contact=anna subject=Anna~calls",
		"payment/1 invoice=1 payment_date=2026-01-06 amount=10~EUR",
		"invoice/2 account=best contact=anna invoice_date=2026-01-05 status=issued total=10~EUR", "payment/2 invoice=2 payment_date=2026-01-06 amount=10~EUR")
	for id, text := range map[string]string{"payment/1": "HER-SEALED-ACCOUNT", "payment/2": "ITS-SEALED-ACCOUNT"} {
		o.commit(crm.Request{Actor: "ana", Intent: "test", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: catalog.Payment, Record: idOf(id), Cells: []crm.Input{{Field: 25, Value: crm.SealedValue([]byte(text))}}}}})
	}
	_, fates := o.erase("a@xylander.example")
	for what, want := range map[string]privacy.Fate{"account Anna Xylander": privacy.Named, "contact Anna Xylander": privacy.Named, "invoice ": privacy.Kept, "order ": privacy.Cleaned,
		"activity Anna calls": privacy.Erased, "contact Otto Best": privacy.Cleaned} {
		if fates[what] != want {
			t.Errorf("%s becomes %q, want %q", what, fates[what], want)
		}
	}
	if got := o.tells("xylander.example"); got != nil {
		t.Errorf("her address is in %v", got)
	}
	if got := o.tells("Xylander"); len(got) != 2 {
		t.Errorf("her name is in %v, want it in the contact and the account only", got)
	}

	ended := func() (edits []crm.Request) {
		o.look(func(v privacy.Records) {
			rules, _, err := privacy.Rules(v)
			o.no(err)
			edits, err = privacy.Ended(v, privacy.Holds(rules), o.now, token(v), o.newID)
			o.no(err)
		})
		return edits
	}
	o.now = o.now.AddDate(9, 0, 0)
	if got := ended(); len(got) != 0 {
		t.Errorf("after nine years there are %d edits", len(got))
	}
	o.now = o.now.AddDate(1, 0, 0)
	for _, e := range ended() {
		o.commit(e)
	}
	if o.tells("ITS-SEALED") == nil {
		t.Error("the bank account of a company went with one of its people")
	}
	for _, text := range []string{"Xylander", "Rua Xis", "HER-SEALED"} {
		if got := o.tells(text); got != nil {
			t.Errorf("after ten years %q is in %v", text, got)
		}
	}
	if got := ended(); len(got) != 0 {
		t.Errorf("it is done, and there are %d edits", len(got))
	}
	o.look(func(v privacy.Records) {
		e := v.Schema().Entity("invoice")
		r, err := v.Record(e.ID, idOf("invoice/1"))
		o.no(err)
		if total := r.Value(e.Field("total").ID); total.String() != "10 EUR" {
			t.Errorf("the invoice comes to %s", total)
		}
	})
}

// Who has written for years is erased in several edits, none of them too long.
func TestErase_InParts(t *testing.T) {
	o := newOffice(t)
	o.make("contact/anna first_name=Anna last_name=Xylander")
	for part := range 5 {
		var calls []string
		for i := range 200 {
			calls = append(calls, fmt.Sprintf("activity/%d at=2026-01-05T10:00:00Z contact=anna subject=Xylander~%d", part*200+i, i))
		}
		o.make(calls...)
	}
	edits, _ := o.erase("anna xylander")
	if len(edits) != 5 {
		t.Errorf("%d edits", len(edits))
	}
	if got := o.tells("Xylander"); got != nil {
		t.Errorf("her name is in %d records", len(got))
	}
}

// The same person may be there twice; one of the same name is only told of.
func TestAbout_WhoIsTheSame(t *testing.T) {
	o := newOffice(t)
	o.make("contact/anna first_name=Anna last_name=Xylander email=a@x.example", "lead/anna first_name=Anna last_name=Xylander email=a@x.example converted_contact=anna",
		"contact/other first_name=Anna last_name=Xylander email=other@y.example")
	o.look(func(v privacy.Records) {
		found, err := privacy.Find(v, "a@x.example")
		o.no(err)
		p, err := privacy.About(v, found[0])
		o.no(err)
		if len(found) != 2 || len(p.Items) != 2 || len(p.Alike) != 1 || p.Alike[0].Record.ID != idOf("contact/other") {
			t.Errorf("found %d, items %+v, alike %+v", len(found), p.Items, p.Alike)
		}
	})
}

// A value that has lost to another one is on the attention list still.
func TestErase_WhatTheAttentionListKeeps(t *testing.T) {
	o := newOffice(t)
	o.make("contact/anna first_name=Anna last_name=Xylander", "account/acme name=Acme description=Ask~us")
	for _, said := range []string{"Ask Anna Xylander", "Ask nobody"} { // neither of whom has seen the other's
		o.commit(crm.Request{Actor: "bo", Intent: "test", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: catalog.Account, Record: idOf("account/acme"), Seen: crm.Token{Timeline: 1},
			Cells: []crm.Input{{Field: 33, Value: crm.TextValue(said)}}}}})
	}
	if got := o.tells("Anna Xylander"); !slices.Contains(got, "attention") {
		t.Fatalf("her name is in %v, want it on the attention list", got)
	}
	o.erase("anna xylander")
	if got := o.tells("Xylander"); got != nil {
		t.Errorf("her name is in %v", got)
	}
}

func TestRetention(t *testing.T) {
	o := newOffice(t)
	o.make("contact/anna first_name=Anna last_name=Xylander", "account/acme name=Acme", "lead/old last_name=Xylander status=dead", "lead/live last_name=Xylander status=new",
		"case/old subject=Xylander~asks contact=anna status=closed closed_at=2026-03-02T12:00:00Z", "invoice/1 account=acme contact=anna invoice_date=2026-01-05 total=10~EUR")
	o.now = o.now.AddDate(6, 0, 0)
	due := map[string]int{}
	var edits []crm.Request
	o.look(func(v privacy.Records) {
		rules, _, err := privacy.Rules(v)
		o.no(err)
		for _, r := range rules {
			if r.Action == privacy.Keep {
				continue
			}
			d, err := privacy.DueOf(v, r, privacy.Holds(rules), o.now, 10)
			o.no(err)
			due[r.Entity.Name] = d.Count
			edits = append(edits, d.Request(o.now, o.newID()))
		}
		contact := v.Schema().Entity("contact")
		everybody, err := query.Parse(v.Schema(), contact, "")
		o.no(err)
		d, err := privacy.DueOf(v, privacy.Rule{Entity: contact, Where: everybody, Months: 1, Action: privacy.Delete}, privacy.Holds(rules), o.now, 10)
		o.no(err)
		if d.Count != 0 || d.Held != 1 {
			t.Errorf("a person with an invoice: %d due, %d held", d.Count, d.Held)
		}
	})
	if due["lead"] != 1 || due["case"] != 1 {
		t.Errorf("due are %v", due)
	}
	for _, e := range edits {
		o.commit(e)
	}
	got := o.tells("Xylander")
	slices.Sort(got)
	if want := []string{"contact", "lead"}; !slices.Equal(got, want) {
		t.Errorf("the name is in %v, want %v", got, want)
	}
	o.look(func(v privacy.Records) {
		e := v.Schema().Entity("case")
		if r, err := v.Record(e.ID, idOf("case/old")); err != nil || r.Deleted || r.Value(e.Field("status").ID).Str() != "closed" {
			t.Errorf("the case cannot be counted any more: %+v, %v", r, err)
		}
	})
}

func TestExport_SaysWhatPeopleMayKnow(t *testing.T) {
	o := newOffice(t)
	o.make("account/acme name=Acme description=Secret~plans", "contact/anna first_name=Anna last_name=Xylander account=acme", "account/best name=Best description=Ask~Anna~Xylander annual_revenue=5~EUR")
	o.look(func(v privacy.Records) {
		found, err := privacy.Find(v, "anna xylander")
		o.no(err)
		p, err := privacy.About(v, found...)
		o.no(err)
		x, err := p.Export(time.Time{}, "node 1")
		o.no(err)
		if len(x.Records) != 2 || x.Records[0].Fields[0].Value != "Acme" || len(x.Records[1].Fields) != 1 || x.Records[1].Title != "" {
			t.Errorf("%+v", x.Records)
		}
	})
}

package privacy_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A private customer has a personal account. Their name is retained as long as their invoice is, and the
// masters erase it when the retention period ends.
func TestErase_APrivateCustomerAndTheirInvoice(t *testing.T) {
	tm := newTestMaster(t)
	tm.create("account/anna name=Anna~Xylander phone=+351~21~000~0100 billing_address={\"street\":\"Rua~Xis~1\",\"postal_code\":\"1000\"}",
		"contact/anna first_name=Anna last_name=Xylander email=a@xylander.example account=anna",
		"account/best name=Best", "contact/otto first_name=Otto last_name=Best account=best description=Married~to~Anna~Xylander,~021~000~0100",
		"invoice/1 account=anna contact=anna invoice_date=2026-01-05 status=issued total=10~EUR billing_address={\"street\":\"Rua~Xis~1\",\"postal_code\":\"1000\"}",
		"order/1 account=anna order_date=2026-01-04 total=10~EUR ship_name=Anna~Xylander description=Wheelchair",
		"activity/1 at=2026-01-05T10:00:00Z contact=anna subject=Anna~calls",
		"payment/1 invoice=1 payment_date=2026-01-06 amount=10~EUR",
		"invoice/2 account=best contact=anna invoice_date=2026-01-05 status=issued total=10~EUR", "payment/2 invoice=2 payment_date=2026-01-06 amount=10~EUR")
	for id, text := range map[string]string{"payment/1": "HER-SEALED-ACCOUNT", "payment/2": "ITS-SEALED-ACCOUNT"} {
		cells := []crm.Input{{Field: 25, Value: crm.EncryptedValue([]byte(text))}}
		op := crm.Op{Kind: crm.OpPatch, Entity: catalog.Payment, Record: idOf(id), Cells: cells}
		tm.commit(crm.Request{Actor: "ana", Intent: "test", Ops: []crm.Op{op}})
	}
	_, outcomes := tm.erase("a@xylander.example")
	for record, want := range map[string]privacy.Outcome{
		"account Anna Xylander": privacy.NameRetained,
		"contact Anna Xylander": privacy.NameRetained,
		"invoice ":              privacy.Kept,
		"order ":                privacy.Cleaned,
		"activity Anna calls":   privacy.Erased,
		"contact Otto Best":     privacy.Cleaned,
	} {
		if outcomes[record] != want {
			t.Errorf("%s: got outcome %q, want %q", record, outcomes[record], want)
		}
	}
	if got := tm.entitiesContaining("xylander.example"); got != nil {
		t.Errorf("the email address remains in %v", got)
	}
	if got := tm.entitiesContaining("Xylander"); len(got) != 4 {
		t.Errorf("the name is in %v, want it only in the contact, the account and the two retained invoices", got)
	}

	eraseExpired := func() (edits []crm.Request) {
		edits, _ = tm.erase("anna xylander")
		return edits
	}
	tm.now = tm.now.AddDate(9, 0, 0)
	if got := eraseExpired(); len(got) != 0 {
		t.Errorf("got %d edits after nine years, want 0", len(got))
	}
	tm.now = tm.now.AddDate(1, 0, 0)
	eraseExpired()
	if tm.entitiesContaining("ITS-SEALED") == nil {
		t.Error("a company's bank account was erased with one of its contacts")
	}
	for _, text := range []string{"Xylander", "Rua Xis", "Wheelchair", "HER-SEALED"} {
		if got := tm.entitiesContaining(text); got != nil {
			t.Errorf("after ten years %q remains in %v, want it erased", text, got)
		}
	}
	tm.view(func(v privacy.Records) {
		e := v.Schema().Entity("invoice")
		r, err := v.Record(e.ID, idOf("invoice/1"))
		tm.must(err)
		if total := r.Value(e.Field("total").ID); total.String() != "10 EUR" {
			t.Errorf("invoice total is %s, want 10 EUR", total)
		}
	})
}

// A person with a long history is erased in several edits, each within the size limit.
func TestErase_InBatches(t *testing.T) {
	tm := newTestMaster(t)
	tm.create("contact/anna first_name=Anna last_name=Xylander")
	for batch := range 5 {
		var calls []string
		for i := range 200 {
			calls = append(calls, fmt.Sprintf("activity/%d at=2026-01-05T10:00:00Z contact=anna subject=Xylander~%d", batch*200+i, i))
		}
		tm.create(calls...)
	}
	edits, _ := tm.erase("anna xylander")
	if len(edits) != 5 {
		t.Errorf("got %d edits, want 5", len(edits))
	}
	if got := tm.entitiesContaining("Xylander"); got != nil {
		t.Errorf("the name remains in %d records, want 0", len(got))
	}
}

// A record that is certainly a duplicate counts as the same person. Someone who only shares the name is
// reported as a possible duplicate.
func TestAbout_SeparatesCertainFromPossibleDuplicates(t *testing.T) {
	tm := newTestMaster(t)
	tm.create("contact/anna first_name=Anna last_name=Xylander email=a@x.example",
		"lead/anna first_name=Anna last_name=Xylander email=a@x.example converted_contact=anna",
		"contact/other first_name=Anna last_name=Xylander email=other@y.example")
	tm.view(func(v privacy.Records) {
		found, err := privacy.Find(v, "a@x.example")
		tm.must(err)
		p, err := privacy.Identify(v, found[0])
		tm.must(err)
		if len(found) != 2 || len(p.Records) != 2 || len(p.PossibleDuplicates) != 1 || p.PossibleDuplicates[0].ID != idOf("contact/other") {
			t.Errorf("got %d matches, items %+v and possible duplicates %+v; want 2 matches, 2 items and contact/other",
				len(found), p.Records, p.PossibleDuplicates)
		}
	})
}

// A value that lost a conflict is still stored in the review queue.
func TestErase_CleansReviewQueue(t *testing.T) {
	tm := newTestMaster(t)
	tm.create("contact/anna first_name=Anna last_name=Xylander", "account/acme name=Acme description=Ask~us")
	for _, description := range []string{"Ask Anna Xylander", "Ask nobody"} { // concurrent edits from the same base version
		op := crm.Op{
			Kind:        crm.OpPatch,
			Entity:      catalog.Account,
			Record:      idOf("account/acme"),
			BaseVersion: crm.Version{Timeline: 1},
			Cells:       []crm.Input{{Field: 33, Value: crm.TextValue(description)}},
		}
		tm.commit(crm.Request{Actor: "bo", Intent: "test", Ops: []crm.Op{op}})
	}
	if got := tm.entitiesContaining("Anna Xylander"); !slices.Contains(got, "review") {
		t.Fatalf("the name is in %v, want it in the review queue", got)
	}
	tm.erase("anna xylander")
	if got := tm.entitiesContaining("Xylander"); got != nil {
		t.Errorf("the name remains in %v, want it erased", got)
	}
}

func TestRetention(t *testing.T) {
	tm := newTestMaster(t)
	tm.create("contact/anna first_name=Anna last_name=Xylander", "account/acme name=Acme",
		"lead/old last_name=Xylander status=dead", "lead/live last_name=Xylander status=new",
		"case/old subject=Xylander~asks contact=anna status=closed closed_at=2026-03-02T12:00:00Z",
		"invoice/1 account=acme contact=anna invoice_date=2026-01-05 total=10~EUR",
		"invoice_line/1 invoice=1 quantity=1 unit_price=10~EUR")
	tm.now = tm.now.AddDate(6, 0, 0)
	due := map[string]int{}
	var edits []crm.Request
	tm.view(func(v privacy.Records) {
		rules, _, err := privacy.Rules(v)
		tm.must(err)
		for _, r := range rules {
			if r.Action == privacy.Keep {
				continue
			}
			d, err := privacy.FindExpired(v, r, privacy.KeepRules(rules), tm.now, 10)
			tm.must(err)
			due[r.Entity.Name] = d.Count
			edits = append(edits, d.Request(tm.now, tm.newID()))
		}
		for _, name := range []string{"contact", "invoice_line"} {
			e := v.Schema().Entity(name)
			matchAll, err := query.Parse(v.Schema(), e, "")
			tm.must(err)
			d, err := privacy.FindExpired(v, privacy.Rule{Entity: e, Where: matchAll, Months: 1, Action: privacy.Delete}, privacy.KeepRules(rules), tm.now, 10)
			tm.must(err)
			if d.Count != 0 || d.Retained != 1 {
				t.Errorf("%s of an invoice: got %d due and %d retained, want 0 and 1", name, d.Count, d.Retained)
			}
		}
	})
	if due["lead"] != 1 || due["case"] != 1 {
		t.Errorf("got due %v, want one lead and one case", due)
	}
	for _, e := range edits {
		tm.commit(e)
	}
	got := tm.entitiesContaining("Xylander")
	slices.Sort(got)
	if want := []string{"contact", "lead"}; !slices.Equal(got, want) {
		t.Errorf("the name is in %v, want %v", got, want)
	}
	tm.view(func(v privacy.Records) {
		e := v.Schema().Entity("case")
		if r, err := v.Record(e.ID, idOf("case/old")); err != nil || r.Deleted || r.Value(e.Field("status").ID).Str() != "closed" {
			t.Errorf("the anonymized case was deleted or lost its status: %+v, %v", r, err)
		}
	})
}

func TestErase_EmailFromBeforeThePersonWasAContact(t *testing.T) {
	tm := newTestMaster(t)
	tm.create("case/1 subject=Diagnosis", "activity/1 at=2026-01-05T10:00:00Z direction=in sender=A@x.example body=Diagnosis case=1",
		"activity/2 at=2026-01-05T10:00:00Z direction=out recipients=a@x.example body=Diagnosis",
		"activity/3 at=2026-01-05T10:00:00Z direction=in sender=b@x.example recipients=a@x.example body=Unrelated")
	tm.create("contact/anna last_name=Xylander email=a@x.example")
	tm.erase("a@x.example")
	if left, kept := tm.entitiesContaining("Diagnosis"), tm.entitiesContaining("Unrelated"); left != nil || len(kept) != 1 {
		t.Errorf("the person's text remains in %v, and another's in %v", left, kept)
	}
}

func TestRetention_InvalidKeepRuleProtectsWhatItMightMatch(t *testing.T) {
	for keep, wantDue := range map[string]int{
		"entity=lead condition=removed active=true":    0,
		"entity=lead counted_from=removed active=true": 0,
		"entity=leads active=true":                     0,
		"entity=quote condition=removed active=true":   1,
		"entity=lead condition=removed active=false":   1,
	} {
		tm := newTestMaster(t)
		tm.create("lead/old last_name=Xylander status=dead", "retention_rule/hold name=Hold action=keep months=1 "+keep)
		tm.now = tm.now.AddDate(6, 0, 0)
		tm.view(func(v privacy.Records) {
			rules, _, err := privacy.Rules(v)
			tm.must(err)
			deleteLeads := privacy.Rule{Entity: v.Schema().Entity("lead"), Months: 1, Action: privacy.Delete}
			due, err := privacy.FindExpired(v, deleteLeads, privacy.KeepRules(rules), tm.now, 10)
			if due.Count != wantDue || err != nil {
				t.Errorf("%s: got %d leads to delete, %v, want %d", keep, due.Count, err, wantDue)
			}
			plan := tm.plan(tm.identify("Xylander"), nil)
			if got := plan.Steps[0].Outcome; (got == privacy.Erased) != (wantDue == 1) {
				t.Errorf("%s: the erasure has the outcome %v", keep, got)
			}
		})
	}
}

func TestIdentify_KeepsARenamedPersonalAccount(t *testing.T) {
	tm := newTestMaster(t)
	tm.create("account/anna name=Anna~Xylander", "account/best name=Best",
		"contact/anna first_name=Anna last_name=Xylander email=a@xylander.example account=anna")
	patch := func(e crm.EntityID, id string, v crm.Value) { // field 18 is an account's name, and a contact's account
		op := crm.Op{Kind: crm.OpPatch, Entity: e, Record: idOf(id), Cells: []crm.Input{{Field: 18, Value: v}}}
		op.BaseVersion.Rev = crm.Pending
		tm.commit(crm.Request{Actor: "ana", Intent: "test", Ops: []crm.Op{op}})
	}
	hasAccount := func() bool {
		isAccount := func(r *crm.Record) bool { return r.Entity == catalog.Account }
		return slices.ContainsFunc(tm.identify("a@xylander.example").Records, isAccount)
	}
	patch(catalog.Account, "account/anna", crm.TextValue("Mrs X, Lisbon"))
	if !hasAccount() {
		t.Error("her renamed account is not hers")
	}
	patch(catalog.Contact, "contact/anna", crm.LinkValue(idOf("account/best")))
	if hasAccount() {
		t.Error("her employer's account is hers")
	}
}

package privacy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/history"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	office = `{"street":"14~Kiln~Lane","city":"Perth"}`
	at     = " at=2026-01-05T10:00:00Z "
)

// newCompany has Ann Torvik and her colleague Joann, who share a switchboard and an address with their employer.
func newCompany(t *testing.T) *testMaster {
	tm := newTestMaster(t)
	shared := " account=acme phone=+61855571234 mailing_address=" + office
	tm.create("account/acme name=Acme phone=+61855571234 billing_address="+office,
		"contact/joann first_name=Joann last_name=Mabrey email=joann@acme.example mobile_phone=+61400000002"+shared,
		"contact/ann first_name=Ann last_name=Torvik email=ann@acme.example mobile_phone=+61400000001 reports_to=joann"+shared)
	return tm
}

func TestErase_LeavesOthersTheirData(t *testing.T) {
	tm := newCompany(t)
	tm.create("order/1 account=acme contact=ann order_date=2026-01-04 ship_name=Ann~Torvik shipping_address="+office,
		"case/ann subject=Hers contact=ann", "case/joann subject=Child contact=joann parent_case=ann",
		"activity/reply"+at+"case=ann contact=ann direction=in sender=joann@acme.example subject=Reply "+
			"copies=bo@acme.example,~ann@acme.example,~cy@acme.example",
		"file/contract entity=order name=Contract size=1 record="+idOf("order/1").String(),
		"contact/gone last_name=Roe description=Knows~Ann~Torvik", "account/firm name=Ann~Torvik~Consulting")
	tm.create("contact/gone")
	tm.erase("ann@acme.example")
	tm.want(map[string]string{
		"account/acme.billing_address": "14 Kiln Lane, Perth", "order/1.shipping_address": "14 Kiln Lane, Perth",
		"account/acme.phone": "+61855571234", "contact/joann.phone": "+61855571234", "contact/joann.email": "joann@acme.example",
		"order/1.ship_name": "(erased)", "case/joann.subject": "Child", "file/contract.name": "Contract",
		"activity/reply.subject": "Reply", "activity/reply.copies": "bo@acme.example, cy@acme.example",
		"contact/gone.description": "Knows (erased)", "account/firm.name": "Ann Torvik Consulting",
	})
}

func TestErase_LeavesADealThatHasAnotherContact(t *testing.T) {
	tm := newCompany(t)
	tm.create("opportunity/joint name=Roof contact=ann", "opportunity/hers name=Stairlift contact=ann",
		"contact_role/1 opportunity=joint contact=joann", "contact_role/2 opportunity=hers contact=ann")
	tm.erase("ann@acme.example")
	tm.want(map[string]string{"opportunity/joint.name": "Roof", "opportunity/hers.name": "(erased)"})
}

func TestErase_FindsFormerIdentifiersInEveryKindOfField(t *testing.T) {
	tm := newCompany(t)
	tm.create("contact/ann last_name=Vexholm email=vexholm@acme.example", "contact/twin last_name=Torvik email=torvik@home.example")
	var merge crm.Op
	tm.read("contact/twin", func(_ privacy.Records, e *crm.Entity, r *crm.Record) {
		merge = crm.MergeOp(e.ID, r.ID, idOf("contact/ann"), r.VersionAt(1))
	})
	tm.commit(crm.Request{Actor: "ana", Intent: "merge", Ops: []crm.Op{merge}})
	tm.create("case/1 subject=Pallets account=acme", "message/1 case=1 body=Ann~Torvik,~ann@acme.example,~torvik@home.example",
		"account/acme tags=Ann~Vexholm;gold", "activity/1"+at+"subject=Visit page=https://x.example/?e=vexholm%40acme.example",
		"suppression/1 email=torvik@home.example")
	tm.identify("torvik@home.example")
	tm.erase("Ann Torvik")
	tm.want(map[string]string{"message/1.body": "(erased), (erased), (erased)", "account/acme.tags": "gold"})
	if got := slices.Concat(tm.entitiesContaining("orvik"), tm.entitiesContaining("exholm")); len(got) > 0 {
		t.Errorf("the person remains in %v", got)
	}
}

func TestErase_KeepsTheOtherHistoryAndConflictsOfACleanedRecord(t *testing.T) {
	tm := newCompany(t)
	tm.create("account/acme description=Ask~Ann~Torvik legal_name=Former")
	tm.create("account/acme description=Ask~us legal_name=Current")
	tm.commit(crm.Request{Actor: "bo", Intent: "test", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: catalog.Account,
		Record: idOf("account/acme"), BaseVersion: crm.Version{Timeline: 1}, Cells: []crm.Input{{Field: 33, Value: crm.TextValue("Late")}}}}})
	tm.erase("ann@acme.example")
	if tm.entitiesContaining("Torvik") != nil || tm.entitiesContaining("Former") == nil {
		t.Error("want the history without the name, and with the former legal name")
	}
	if !slices.Contains(tm.entitiesContaining("Ask us"), "review") {
		t.Error("a conflict that does not mention the person was erased")
	}
	tm.read("account/acme", func(v privacy.Records, _ *crm.Entity, r *crm.Record) {
		past, err := v.History(r)
		tm.must(err)
		if slices.ContainsFunc(history.Steps(r, past), func(s history.Step) bool { return s.Field == 33 && s.FromKnown }) {
			t.Error("an undo would take the erased value for an empty one")
		}
	})
}

func TestErase_LeavesADeletedRecordRestorable(t *testing.T) {
	tm := newCompany(t)
	tm.create("case/1 subject=Ann~Torvik account=acme", "message/1 case=1 body=Hello")
	tm.create("case/1")
	tm.erase("ann@acme.example")
	tm.commit(crm.Request{Actor: "ana", Intent: "test", Ops: []crm.Op{{Kind: crm.OpRestore, Entity: catalog.Case, Record: idOf("case/1")}}})
	tm.want(map[string]string{"case/1.subject": "(erased)"})
	tm.read("message/1", func(_ privacy.Records, _ *crm.Entity, r *crm.Record) {
		if r.Deleted {
			t.Error("the message was not restored with its case")
		}
	})
}

func TestErase_AppliesUncertainMatchesOnlyIfSelected(t *testing.T) {
	tm := newCompany(t)
	tm.create("lead/namesake first_name=Ann last_name=Torvik email=other@y.example",
		"activity/hers"+at+"subject=Ann~Torvik~of~Acme", "activity/other"+at+"subject=Ann~Torvik~of~Y")
	person, selected := tm.identify("ann@acme.example"), map[string]bool{}
	for _, s := range tm.plan(person, nil).Steps {
		for _, m := range s.Matches {
			selected[privacy.SelectionKey(m.ID)] = m.After == " of Acme"
		}
	}
	tm.erasePerson(person, selected)
	tm.want(map[string]string{"activity/hers.subject": "(erased) of Acme", "activity/other.subject": "Ann Torvik of Y",
		"lead/namesake.last_name": "Torvik"})
}

func TestErase_SparesExcludedRecords(t *testing.T) {
	tm := newCompany(t)
	tm.create("activity/terms"+at+"contact=ann subject=Discount~agreed~with~Ann~Torvik", "activity/bank"+at+"subject=Siv~Ann~Torvik")
	tm.excluded = []string{"activity:" + idOf("activity/terms").String(), "activity:" + idOf("activity/bank").String()}
	tm.erase("ann@acme.example")
	tm.want(map[string]string{"activity/terms.subject": "Discount agreed with (erased)", "activity/bank.subject": "Siv Ann Torvik"})
}

func TestErase_DoubtsAPhraseFromAPublicForm(t *testing.T) {
	tm := newTestMaster(t)
	tm.create("activity/old" + at + "subject=Kind~regards")
	tm.actor = "form:contact"
	tm.create("lead/phrase first_name=Kind last_name=Regards", "lead/real first_name=Zita last_name=Vexholm")
	tm.create("activity/new" + at + "subject=Kind~regards~to~Zita~Vexholm")
	tm.erase("kind regards")
	tm.erase("zita vexholm")
	tm.want(map[string]string{"activity/old.subject": "Kind regards", "activity/new.subject": "Kind regards to (erased)"})
}

func TestExport_RevealsNobodyElse(t *testing.T) {
	tm := newCompany(t)
	tm.create("account/acme description=Secret~plans.~Ask~Ann~Torvik~or~Joann~Mabrey.~Secret~prices",
		"activity/own"+at+"contact=ann subject=Call~0400~000~002 copies=unknown@y.example mailbox=help@shop.example",
		"activity/other"+at+"subject=Secret~for~joann@acme.example~at~+61855571234",
		"invoice/1 account=acme contact=ann status=issued currency=EUR invoice_date=2026-01-05 description=Secret")
	tm.create("contact/ann first_name=Anne")
	person := tm.identify("ann@acme.example")
	tm.view(func(v privacy.Records) {
		data, err := person.Search(v, privacy.SearchOptions{})
		tm.must(err)
		export, err := data.Export(v.View.(*store.Reader))
		tm.must(err)
		got := fmt.Sprint(export.Records)
		for text, want := range map[string]bool{
			"Ask Ann Torvik or (third party)": true, "+61855571234": true, "14 Kiln Lane": true, "{contact.first_name First name Ann}": true,
			"help@shop.example": true, // the company's mailbox
			"Secret":            false, "oann": false, "Mabrey": false, "000 002": false, "unknown": false,
		} {
			if strings.Contains(got, text) != want {
				t.Errorf("the export has %q: %t, want %t\n%s", text, !want, want, got)
			}
		}
	})
}

func TestErase_KeepsOnlyWhatAnInvoiceNeeds(t *testing.T) {
	tm := newCompany(t)
	tm.create("user/bo email=bo@example.com name=Bo", "contact/ann owner=bo portal=true do_not_call=true",
		"invoice/1 account=acme contact=ann status=issued currency=EUR invoice_date=2026-01-05")
	tm.erase("ann@acme.example")
	tm.read("contact/ann", func(_ privacy.Records, e *crm.Entity, r *crm.Record) {
		var kept []string
		for _, c := range r.Cells {
			if c.Field >= crm.FirstField && !c.Value.IsNull() {
				kept = append(kept, e.FieldByID(c.Field).Name)
			}
		}
		if slices.Sort(kept); !slices.Equal(kept, []string{"account", "first_name", "last_name", "mailing_address"}) {
			t.Errorf("the contact keeps %v, want only the name, the address and the account", kept)
		}
	})
}

func TestErase_ContinuesASharedCaseAndRemovesQuotes(t *testing.T) {
	tm := newCompany(t)
	email := func(name, sender, subject string, lines ...string) string {
		return "activity/" + name + at + "kind=email direction=in case=1 sender=" + sender + "@acme.example contact=" + sender +
			" subject=" + subject + " html=<p>" + strings.ReplaceAll(strings.Join(lines, "<br>"), " ", "~") + "</p>"
	}
	bodies := map[string][]string{
		"first":   {"The cooler is dead. My asthma gets worse.", "", "Ann Torvik"},
		"inline":  {"Ann Torvik wrote:", "> The cooler is dead. My", "> asthma gets worse.", "Mine too.", ">", "> Ann Torvik"},
		"outlook": {"The cooler is dead.", "", "From: Ann Torvik", "Subject: Asthma attack", "", "The cooler is dead. My asthma gets worse."},
	}
	var pending crm.Op // create cannot write line breaks
	tm.create("case/1 subject=Asthma~attack contact=ann status=assigned priority=urgent")
	for name, lines := range bodies {
		sender, subject := "joann", "RE:~Asthma~attack~[CS-1]"
		if name == "first" {
			sender, subject = "ann", "Asthma~attack"
		}
		tm.create(email(name, sender, subject, lines...))
		tm.read("activity/"+name, func(_ privacy.Records, e *crm.Entity, r *crm.Record) {
			cells := []crm.Input{{Field: e.Field("body").ID, Value: crm.TextValue(strings.Join(lines, "\n"))},
				{Field: e.Field("html").ID, Value: crm.TextValue(e.Row(r).Text("html") + "<br>")}}
			pending = crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: r.VersionAt(1), Cells: cells}
		})
		tm.commit(crm.Request{Actor: "ana", Intent: "test", Ops: []crm.Op{pending}})
	}
	if got := tm.plan(tm.identify("ann@acme.example"), nil).Blockers; len(got) != 1 || !strings.Contains(got[0].Reason, "other people") {
		t.Errorf("got the blockers %+v, want a warning that others have written in the case", got)
	}
	tm.erase("ann@acme.example")
	tm.want(map[string]string{
		"case/1.subject": "", "case/1.contact": "", "case/1.priority": "",
		"activity/inline.body":    "(erased) wrote:\n> (erased)\nMine too.\n>\n> (erased)",
		"activity/outlook.body":   "The cooler is dead.\n\nFrom: (erased)\nSubject: (erased)\n\n(erased)",
		"activity/inline.subject": "RE: (erased) [CS-1]",
	})
	tm.read("activity/inline", func(v privacy.Records, e *crm.Entity, r *crm.Record) {
		next, err := v.Record(catalog.Case, e.Row(r).Link("case"))
		tm.must(err)
		if c := v.Schema().Row(next); c.Text("status") == "closed" || c.Link("contact") != idOf("contact/joann") || c.Text("priority") != "urgent" {
			t.Errorf("the colleague's email is in %+v, want an open, urgent case of hers", next)
		}
	})
	if got := tm.entitiesContaining("sthma"); got != nil {
		t.Errorf("her words remain in %v", got)
	}
}

func TestErase_RemovesAQuoteWhoseOriginalIsGone(t *testing.T) {
	tm := newCompany(t)
	headers := func(from, subject string) string {
		return "Please check.\n\n> De: " + from + "\n> Date: 2 mars 2026 12:00 CET\n> Objet: " + subject + "\n> À: help@example.com\n>\n> "
	}
	bodies := map[string]string{
		"hers":  headers("ann@acme.example", "Asthma attack") + "My asthma gets worse.",
		"other": headers("joann@acme.example", "Cooler") + "It is dead. Ask Ann Torvik.",
	}
	for name, body := range bodies {
		tm.create("activity/" + name + at + "kind=email direction=out recipients=rma@maker.example delivery=draft subject=Fwd:~" + name)
		var op crm.Op // create cannot write line breaks
		tm.read("activity/"+name, func(_ privacy.Records, e *crm.Entity, r *crm.Record) {
			cells := []crm.Input{{Field: e.Field("body").ID, Value: crm.TextValue(body)}}
			op = crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: r.VersionAt(1), Cells: cells}
		})
		tm.commit(crm.Request{Actor: "ana", Intent: "test", Ops: []crm.Op{op}})
	}
	tm.erase("ann@acme.example")
	tm.want(map[string]string{
		"activity/hers.body":  headers("(erased)", "(erased)") + "(erased)",
		"activity/other.body": headers("joann@acme.example", "Cooler") + "It is dead. Ask (erased).",
	})
}

func TestErase_FindsAForwardWhoseOriginalWasNeverStored(t *testing.T) {
	tm := newCompany(t)
	forward := func(subject, from, text string) string {
		return "See this.\n\n---- Message transféré ----\nSujet : " + subject + "\nDate : 2 janv.\nDe : " + from + "\nPour : Bo\n\n" + text
	}
	const unbounded = "My knee hurts.\n\nPlease hurry."
	for name, text := range map[string]string{"short": "My back hurts.", "long": unbounded, "selected": "Hello\n\nMy hip hurts."} {
		tm.create("activity/" + name + at + "kind=email direction=in sender=joann@acme.example contact=joann subject=TR:~Cover")
		var op crm.Op // create cannot write line breaks
		tm.read("activity/"+name, func(_ privacy.Records, e *crm.Entity, r *crm.Record) {
			cells := []crm.Input{{Field: e.Field("body").ID, Value: crm.TextValue(forward("Cover", "Ann Torvik", text))}}
			op = crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: r.VersionAt(1), Cells: cells}
		})
		tm.commit(crm.Request{Actor: "ana", Intent: "test", Ops: []crm.Op{op}})
	}
	person, selected := tm.identify("ann@acme.example"), map[string]bool{}
	tm.view(func(v privacy.Records) {
		data, err := person.Search(v, privacy.SearchOptions{})
		tm.must(err)
		export, err := data.Export(v.View.(*store.Reader))
		tm.must(err)
		if got := fmt.Sprint(export.Records); !strings.Contains(got, "My back") || strings.Contains(got, "My knee") || strings.Contains(got, "See this") {
			t.Errorf("got the export %s, want only the text that is certainly hers", got)
		}
	})
	for _, s := range tm.plan(person, nil).Steps {
		for _, m := range s.Matches {
			selected[privacy.SelectionKey(m.ID)] = strings.Contains(m.Text, "My hip")
		}
	}
	tm.erasePerson(person, selected)
	tm.want(map[string]string{
		"activity/short.subject": "TR: (erased)",
		"activity/short.body":    forward("(erased)", "(erased)", "(erased)"),
		"activity/selected.body": forward("(erased)", "(erased)", "(erased)"),
		"activity/long.body":     forward("(erased)", "(erased)", unbounded),
	})
}

func TestErase_FindsWhatAMergedCaseHad(t *testing.T) {
	tm := newCompany(t)
	tm.create("case/1 subject=First contact=ann description=Leak", "case/2 subject=Second contact=ann description=Wheelchair",
		"file/scan entity=case name=Prescription size=1 record="+idOf("case/2").String())
	tm.merge("case/2", "case/1")
	tm.wantExported("ann@acme.example", "Prescription", "Wheelchair")
	tm.erase("ann@acme.example")
	if got := slices.Concat(tm.entitiesContaining("Prescription"), tm.entitiesContaining("Wheelchair")); len(got) > 0 {
		t.Errorf("the merged case remains in %v", got)
	}
}

func TestErase_FindsThePersonalAccountsThatSheHasLeft(t *testing.T) {
	tm := newTestMaster(t)
	tm.create("account/own name=Ann~Torvik description=Wheelchair", "account/twin name=Annie~Torvik description=Wheelchair",
		"account/family name=Torviks description=Shared", "contact/bo first_name=Bo last_name=Torvik account=family",
		"contact/ann first_name=Ann last_name=Torvik email=ann@home.example account=own",
		"contact/twin first_name=Annie last_name=Torvik account=twin",
		"order/1 account=own contact=ann order_date=2026-01-04", "account/namesake name=Ann~Torvik description=Other")
	tm.merge("contact/twin", "contact/ann")
	tm.create("contact/ann account=namesake") // a mistake
	tm.create("contact/ann account=family")
	tm.erase("ann@home.example")
	tm.want(map[string]string{"account/family.description": "Shared", "account/namesake.description": "Other"})
	if got := tm.entitiesContaining("Wheelchair"); got != nil {
		t.Errorf("her accounts remain in %v", got)
	}
}

func TestErase_FindsTheNotesOnAPrivateDeal(t *testing.T) {
	tm := newCompany(t)
	tm.create("opportunity/hers name=Stairlift contact=ann", "activity/hers"+at+"opportunity=hers subject=Wheelchair",
		"opportunity/acme name=Roof account=acme contact=ann", "activity/acme"+at+"opportunity=acme subject=Tiles")
	tm.wantExported("ann@acme.example", "Wheelchair")
	tm.erase("ann@acme.example")
	tm.want(map[string]string{"activity/hers.subject": "", "activity/acme.subject": "Tiles"})
}

func TestErase_OffersAndExportsACustomRecordWithAPrice(t *testing.T) {
	tm := newCompany(t)
	contract := &crm.Entity{ID: crm.FirstCustomEntity, Name: "contract", Label: "Contract", Plural: "Contracts",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Title: []string{"name"}, Fields: []*crm.Field{
			{ID: crm.FirstField, Name: "name", Label: "Name", Kind: crm.Text},
			{ID: crm.FirstField + 1, Name: "client", Label: "Client", Kind: crm.Link, Target: "contact", Indexed: true},
			{ID: crm.FirstField + 2, Name: "price", Label: "Price", Kind: crm.Decimal, Money: true},
			{ID: crm.FirstField + 3, Name: "referrer", Label: "Referrer", Kind: crm.Link, Target: "contact", Indexed: true},
		}}
	tm.commit(crm.Request{Actor: "setup", Intent: "catalog.install", Ops: crm.MetadataOps(contract)})
	tm.create("contract/1 name=Wheelchair client=ann", "contract/2 name=Crutches client=joann referrer=ann")
	if got := tm.export("ann@acme.example"); strings.Contains(got, "Crutches") {
		t.Errorf("the export has another customer's contract: %s", got)
	}
	tm.wantExported("ann@acme.example", "Wheelchair")
	person, selected := tm.identify("ann@acme.example"), map[string]bool{}
	for _, s := range tm.plan(person, nil).Steps {
		for _, m := range s.Matches {
			selected[privacy.SelectionKey(m.ID)] = s.Record.ID == idOf("contract/1")
		}
	}
	tm.erasePerson(person, selected)
	if got := tm.entitiesContaining("Wheelchair"); got != nil {
		t.Errorf("the selected contract remains in %v", got)
	}
}

func TestErase_ContinuesASharedCaseDespiteARuleAndACrash(t *testing.T) {
	for done := range 5 {
		tm := newCompany(t)
		tm.create("case/1 subject=Asthma contact=ann",
			"activity/other"+at+"kind=email direction=in case=1 sender=joann@acme.example contact=joann body=Ask~Ann~Torvik")
		tm.create("rule/reason name=reason entity=case kind=validation expression=reason~!=~null message=no active=true")
		person := tm.identify("ann@acme.example")
		x := privacy.Erasure{ID: tm.newID(), Now: func() time.Time { return tm.now }, NewID: tm.newID, Timeline: 1}
		for _, edit := range x.Edits(tm.plan(person, nil))[:done] { // her address, the redaction, the new case and the erasure
			tm.commit(edit)
		}
		tm.erasePerson(person, nil)
		tm.want(map[string]string{"activity/other.body": "Ask (erased)", "case/1.subject": "",
			"activity/other.case": crm.LinkValue(idOf("case/1").Derive("continuation")).String()})
	}
}

func TestErase_LeavesAStrangerTheirEmailInHerCase(t *testing.T) {
	tm := newCompany(t)
	const received = at + "kind=email direction=in case=1 "
	tm.create("case/1 subject=Cooler contact=ann requester_email=a@home.example",
		"activity/request"+received+"sender=a@home.example body=Asthma",
		"activity/bounce"+received+"sender=daemon@mail.example automatic=bounce body=Undelivered",
		"activity/maker"+received+"sender=rma@maker.example third_party=true body=Margin")
	if got := tm.export("ann@acme.example"); strings.Contains(got, "Margin") || !strings.Contains(got, "Asthma") {
		t.Errorf("got the export %s, want her request without the supplier's email", got)
	}
	tm.erase("ann@acme.example")
	tm.want(map[string]string{"activity/maker.body": "Margin", "activity/request.body": "", "activity/bounce.body": "",
		"case/1.status": "closed", "case/1.contact": ""})
}

func TestErase_RemovesHerSubjectFromTheCasesOfAForward(t *testing.T) {
	tm := newCompany(t)
	tm.create("case/1 subject=TR:~Bankruptcy contact=joann origin=email",
		"case/copy subject=TR:~Bankruptcy contact=joann origin=email parent_case=1",
		"case/unrelated subject=Bankruptcy contact=joann",
		"activity/1"+at+"kind=email direction=in case=1 sender=joann@acme.example contact=joann subject=TR:~Bankruptcy")
	var op crm.Op // create cannot write line breaks
	tm.read("activity/1", func(_ privacy.Records, e *crm.Entity, r *crm.Record) {
		const body = "See this.\n\nDe : Ann Torvik <ann@acme.example>\nEnvoyé : lundi\nObjet : Bankruptcy\n\nI cannot pay."
		cells := []crm.Input{{Field: e.Field("body").ID, Value: crm.TextValue(body)}}
		op = crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: r.VersionAt(1), Cells: cells}
	})
	tm.commit(crm.Request{Actor: "ana", Intent: "test", Ops: []crm.Op{op}})
	tm.erase("ann@acme.example")
	tm.want(map[string]string{"activity/1.subject": "TR: (erased)", "case/1.subject": "TR: (erased)",
		"case/copy.subject": "TR: (erased)", "case/unrelated.subject": "Bankruptcy"})
}

func TestErase_LeavesAColleagueTheCaseInWhichSheReplied(t *testing.T) {
	for customer, isHers := range map[string]bool{
		"requester_email=joann@acme.example": false,
		"lead=bo":                            false,
		"requester_email=ann@acme.example":   true,
		"account=acme":                       true,
	} {
		t.Run(customer, func(t *testing.T) {
			tm := newCompany(t)
			tm.create("lead/bo first_name=Bo last_name=Lindqvist email=bo@y.example")
			const received = at + "kind=email direction=in case=1 "
			tm.create("case/1 subject=Camera description=Blurred "+customer, // one edit, so all have the same creation time
				"activity/first"+received+"sender=joann@acme.example subject=Camera body=Blurred",
				"activity/reply"+received+"sender=ann@acme.example subject=Re:~Camera body=Asthma")
			if got := tm.export("ann@acme.example"); strings.Contains(got, "Blurred") != isHers || !strings.Contains(got, "Asthma") {
				t.Errorf("got the export %s, want her reply, and the case only if it is hers", got)
			}
			if !isHers {
				tm.erase("ann@acme.example")
				tm.want(map[string]string{"case/1.subject": "Camera", "case/1.description": "Blurred",
					"activity/first.subject": "Camera", "activity/first.body": "Blurred", "activity/reply.body": ""})
			}
		})
	}
}

func TestErase_RemovesASubjectThatIsTooLongForItsField(t *testing.T) {
	tm := newCompany(t)
	long := strings.Repeat("wheezing ", 35) + "attack"
	tm.create("case/1 subject=Cooler contact=ann")
	for sender, subject := range map[string]string{"ann": long, "joann": "RE : " + long} {
		tm.create("activity/" + sender + at + "kind=email direction=in case=1 contact=" + sender + " sender=" + sender +
			"@acme.example message_id=" + sender + "@1.example subject=" + strings.ReplaceAll(subject[:255], " ", "~"))
		tm.setBody("activity/"+sender, subject+"\n\nHello")
	}
	tm.erase("ann@acme.example")
	tm.want(map[string]string{"activity/joann.subject": "RE : (erased)", "activity/joann.body": "RE : (erased)\n\nHello"})
	if got := tm.entitiesContaining("wheez"); got != nil {
		t.Errorf("her subject remains in %v", got)
	}
	tm.view(func(v privacy.Records) {
		erased, err := privacy.ErasedFrom(v.View, "ann@1.example")
		if tm.must(err); len(erased) != 1 || erased[0].ReplaceSubject("Re: "+long, "X") != "Re: X" {
			t.Errorf("got the fingerprints %+v, want them to recognize the subject of a later reply", erased)
		}
	})
}

func TestErase_NamesAContinuedCaseAfterTheColleaguesText(t *testing.T) {
	tm := newCompany(t)
	tm.create("case/1 subject=Asthma contact=ann",
		"activity/other"+at+"kind=email direction=in case=1 sender=joann@acme.example contact=joann subject=Re:~Asthma")
	tm.setBody("activity/other", "Mine is broken too.\nAsk Ann Torvik\n\nOn 2 Jan 2026, Ann Torvik wrote:\n> My asthma")
	tm.erase("ann@acme.example")
	tm.read("activity/other", func(v privacy.Records, e *crm.Entity, r *crm.Record) {
		next, err := v.Record(catalog.Case, e.Row(r).Link("case"))
		tm.must(err)
		if got, want := v.Schema().Row(next).Text("subject"), "Mine is broken too. Ask …"; got != want {
			t.Errorf("got the subject %q, want %q", got, want)
		}
	})
}

func TestExport_HasOnlyHerMentionsInEmailToAThirdParty(t *testing.T) {
	tm := newCompany(t)
	const sent = at + "kind=email direction=out case=1 third_party=true recipients=rma@maker.example "
	tm.create("case/1 subject=Cooler contact=ann", "activity/note"+at+"case=1 subject=Impatient",
		"activity/maker"+sent+"body=Margin~is~low.~Ann~Torvik~needs~it.", "activity/copy"+sent+"blind_copies=ann@acme.example body=Hurry",
		"file/prices entity=activity name=Prices size=1 record="+idOf("activity/maker").String())
	tm.wantExported("ann@acme.example", "Impatient", "Ann Torvik needs it", "Hurry")
	if got := tm.export("ann@acme.example"); strings.Contains(got, "Margin") || strings.Contains(got, "Prices") {
		t.Errorf("the export has what was meant for the supplier: %s", got)
	}
	tm.erase("ann@acme.example")
	tm.want(map[string]string{"activity/maker.body": ""})
}

func TestExport_HasUncertainTextOnlyIfSelected(t *testing.T) {
	tm := newCompany(t)
	const received, hers = at + "kind=email direction=in case=1 ", "Hello\n\nMy asthma is worse.\n\nPlease hurry."
	tm.create("case/1 subject=Cooler contact=ann", "activity/hers"+received+"sender=ann@acme.example contact=ann",
		"activity/reply"+received+"sender=joann@acme.example contact=joann")
	tm.setBody("activity/hers", hers)
	tm.setBody("activity/reply", "See below.\n\nFrom: Ann Torvik\nSent: Monday\nSubject: Cooler\n\n"+hers+"\n\nPS I am dismissing her")
	got := tm.export("ann@acme.example")
	if strings.Contains(got, "dismissing") || !strings.Contains(got, "uncertain") || strings.Count(got, "My asthma") != 2 {
		t.Errorf("got the export %s, want her email and its quote, and a placeholder for the postscript", got)
	}
	person, selected := tm.identify("ann@acme.example"), map[string]bool{}
	for _, s := range tm.plan(person, nil).Steps {
		for _, m := range s.Matches {
			selected[privacy.SelectionKey(m.ID)] = true
		}
	}
	tm.view(func(v privacy.Records) {
		data, err := person.Search(v, privacy.SearchOptions{Selected: selected})
		tm.must(err)
		export, err := data.Export(v.View.(*store.Reader))
		tm.must(err)
		if got := fmt.Sprint(export.Records); !strings.Contains(got, "dismissing") || strings.Contains(got, "uncertain") {
			t.Errorf("got the export %s, want the selected text instead of its placeholder", got)
		}
	})
}

func TestExport_LeavesOutTheQuoteOfAnEmailToAThirdParty(t *testing.T) {
	tm := newCompany(t)
	const email = at + "kind=email case=1 third_party=true "
	const question = "What is our margin?\n\nFrom: ann@acme.example\nDate: Monday\nSubject: Cooler\n\nMy asthma is worse."
	tm.create("case/1 subject=Cooler contact=ann", "activity/question"+email+"direction=out recipients=rma@maker.example",
		"activity/answer"+email+"direction=in sender=rma@maker.example")
	tm.setBody("activity/question", question)
	tm.setBody("activity/answer", "Half.\n\nSupport wrote:\n> "+strings.ReplaceAll(question, "\n", "\n> "))
	if got := tm.export("ann@acme.example"); strings.Contains(got, "margin") || !strings.Contains(got, "My asthma") {
		t.Errorf("got the export %s, want her words without the question to the supplier", got)
	}
	tm.erase("ann@acme.example")
	tm.want(map[string]string{"activity/answer.body": "Half.\n\nSupport wrote:\n> (erased)"})
}

func TestErase_RemovesHerWordsFromTheHeldEmailsOfOthers(t *testing.T) {
	tm := newCompany(t)
	const received, reply = at + "kind=email direction=in case=1 ", " sender=joann@acme.example subject=RE:~Asthma"
	tm.create("case/1 subject=Asthma contact=ann", "activity/reply"+received+"contact=joann"+reply,
		"activity/hers"+received+"sender=ann@acme.example contact=ann subject=Asthma body=I~wheeze",
		"held_email/stored activity=reply sender=list@acme.example subject=RE:~Asthma", "held_email/copy preview=>~I~wheeze"+reply,
		"held_email/unknown sender=bo@y.example subject=Re:~Asthma", "held_email/unrelated sender=bo@y.example subject=Asthma")
	var offered []crm.RecordID
	for _, s := range tm.plan(tm.identify("ann@acme.example"), nil).Steps {
		if s.Entity.Name == "held_email" && s.Outcome == privacy.Unchanged {
			offered = append(offered, s.Record.ID)
		}
	}
	if !slices.Equal(offered, []crm.RecordID{idOf("held_email/unknown")}) {
		t.Errorf("got uncertain matches in %v, want one in the reply that was not stored", offered)
	}
	tm.erase("ann@acme.example")
	tm.want(map[string]string{"held_email/stored.subject": "RE: (erased)", "held_email/copy.subject": "RE: (erased)",
		"held_email/copy.preview": "> (erased)", "held_email/unknown.subject": "Re: Asthma", "held_email/unrelated.subject": "Asthma"})
}

func TestErase_DoesNotTakeAPlaceholderForAQuote(t *testing.T) {
	tm := newCompany(t)
	const received = at + "kind=email direction=in case=1 body=>~(erased) "
	tm.create("case/1 subject=Cooler contact=ann", "activity/hers"+received+"sender=ann@acme.example contact=ann",
		"activity/other"+received+"sender=joann@acme.example contact=joann")
	for _, s := range tm.plan(tm.identify("ann@acme.example"), nil).Steps {
		if s.Record.ID == idOf("activity/other") {
			t.Errorf("got the matches %+v in what an earlier erasure left", s.Matches)
		}
	}
}

package invariant_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/invariant"
)

func TestIssued_RefusesEveryChange(t *testing.T) {
	newCluster(t).run(t, "invoice", func(fx *fixture) {
		fx.must(draft("i")+"; create invoice_line/old invoice=i quantity=1 unit_price=1_EUR",
			"delete invoice_line/old", issue, credit("c", 1), "create account/other name=Other",
			"create invoice/d account=acme invoice_date=2026-01-06 description=Note; create invoice_line/d invoice=d quantity=1 unit_price=1_EUR",
			"create invoice/v account=acme invoice_date=2026-01-06 status=void")
		for _, edit := range []string{
			"edit invoice/i invoice_date=2020-01-01", "edit invoice/i account=other", "edit invoice/i description=Late",
			"edit invoice/i total=1_EUR", "edit invoice/i balance=0_EUR",
			"edit invoice_line/i unit_price=6_EUR", "edit invoice_line/i amount=6_EUR", "edit invoice_line/i description=Other",
			"create invoice_line/new invoice=i quantity=1 unit_price=1_EUR", "delete invoice_line/i", "restore invoice_line/old", "delete invoice/i",
			"merge invoice/d i", "merge invoice/i d", "merge invoice_line/i d", "edit invoice/i status=void description=Gone",
			"edit credit_note/c reason=Other", "edit credit_note_line/c quantity=2", "delete credit_note/c",
			"edit invoice/v description=Late", "delete invoice/v",
			"as invoice_line.import; create invoice_line/new invoice=i quantity=1 unit_price=1_EUR",
			"as import.undo; delete invoice/i", "as person.clean; edit invoice/i description=Late",
		} {
			fx.expect(crm.CodeIssued, edit)
		}
		if err := fx.try(fx.mutation(2, "by cluster; edit invoice/i description=Late")); crm.CodeOf(err) != crm.CodeIssued {
			fx.Errorf("a branch acts as the cluster: %v", err)
		}
	})
}

func TestIssued_AllowsWhatIsNotContent(t *testing.T) {
	newCluster(t).run(t, "invoice", func(fx *fixture) {
		fx.must(bill("i", 10), ship("s", 2), "create account/other name=Other; create product/nut name=Nut code=CASE-2; "+
			"create user/u name=Una email=una@example.com; create territory/t code=north name=North")
		for _, edit := range []string{
			"edit invoice/i owner=u external_id=X1", "edit invoice/i invoice_date=2026-01-06", "edit invoice/i paid=5_EUR",
			pay("p", 10), credit("c", 1), "edit credit_note/c status=void",
			"edit account/acme territory=north", "merge account/acme other", "restore account/acme", "merge product/bolt nut",
		} {
			fx.expect("", edit)
		}
		fx.must("by cluster; edit invoice/i description=Erased")

		fx.must("create rule/r name=note entity=invoice kind=computed field=description expression='Changed' active=true", pay("q", 10))
		if got := fx.value("invoice/i", "description"); got != "Erased" {
			fx.Errorf("a computed rule changed the description to %q", got)
		}
	})
}

func TestIssued_Import(t *testing.T) {
	line := func(name string) string {
		return "create invoice_line/" + name + " invoice=i quantity=5 unit_price=10_EUR"
	}
	const header, lines = "as invoice.import; create invoice/i account=acme invoice_date=2020-01-01 status=issued total=100_EUR", "as invoice_line.import;"
	c := newCluster(t)
	c.run(t, "lines in several edits", func(fx *fixture) {
		fx.must(header, "as credit_note.import; create credit_note/c invoice=i status=issued credit_date=2020-01-02 total=80_EUR")
		fx.expect(crm.CodeIssued, line("a"))
		fx.expect("", lines+line("a"))
		fx.expect("", "as invoice.import; edit invoice/i total=100_EUR")
		fx.expect(crm.CodeIssued, lines+"edit invoice_line/a quantity=6")
		fx.expect("", lines+line("b"))
		fx.expect(crm.CodeIssued, lines+line("c"))
		fx.expect(crm.CodeIssued, "as invoice.import; edit invoice/i invoice_date=2021-01-01")
		fx.expect(crm.CodeIssued, "delete invoice/i")
		if got := fx.value("invoice/i", "balance"); got != "20.00 EUR" {
			fx.Errorf("balance is %s", got)
		}
	})
	priced := func(name, price string) string {
		return lines + "create invoice_line/" + name + " invoice=i quantity=1 unit_price=" + price
	}
	c.run(t, "the total stays", func(fx *fixture) {
		fx.must(header)
		fx.expect(crm.CodeIssued, priced("a", "5000_EUR"))
		fx.expect(crm.CodeInvalid, priced("a", "60_USD"))
		fx.expect("", priced("a", "60_EUR"))
		fx.expect(crm.CodeIssued, priced("b", "60_EUR"))
		fx.expect(crm.CodeIssued, "as invoice.import; edit invoice/i total=60_EUR")
		if got := fx.value("invoice/i", "balance"); got != "100.00 EUR" {
			fx.Errorf("balance is %s", got)
		}
		fx.expect("", priced("b", "40_EUR"))
		fx.expect(crm.CodeIssued, priced("c", "-10_EUR"))
	})
	c.run(t, "tax rounded differently", func(fx *fixture) {
		fx.must(header, priced("a", "84.04_EUR tax_rate=19")) // 100.01
		if got := fx.value("invoice/i", "balance"); got != "100.00 EUR" {
			fx.Errorf("balance is %s", got)
		}
	})
	c.run(t, "no total", func(fx *fixture) {
		fx.must(strings.TrimSuffix(header, "total=100_EUR"), lines+line("a"), lines+line("b"), pay("p", 100))
		fx.expect(crm.CodeIssued, priced("c", "999_EUR"))
	})
	c.run(t, "no total, days later", func(fx *fixture) {
		const day = 24 * 60 * 60 // the fixture's clock advances a second with each edit
		fx.must(strings.TrimSuffix(header, "total=100_EUR"))
		fx.seq += 2 * day
		fx.must(lines+line("a"), lines+line("b"))
		fx.seq += day
		fx.expect(crm.CodeIssued, priced("c", "999_EUR"))
	})
	c.run(t, "undo", func(fx *fixture) {
		fx.must(header, lines+line("a"), "as import.undo; delete invoice_line/a", "as import.undo; delete invoice/i",
			"restore invoice/i", "restore invoice_line/a")
	})
	c.run(t, "at two branches", func(fx *fixture) {
		for _, out := range slices.Concat(fx.meet(header, header), fx.meet(lines+line("a")+";"+line("b"), lines+line("a")+";"+line("b"))) {
			fx.accept(out)
		}
	})
	c.run(t, "imported draft, issued here", func(fx *fixture) {
		fx.must("as invoice.import; create invoice/i account=acme invoice_date=2020-01-01", lines+line("a"), "as invoice.import;"+issue)
		fx.expect(crm.CodeIssued, lines+line("b"))
	})
}

func TestIssued_MeetsAnEditOfTheDraft(t *testing.T) {
	c := newCluster(t)
	for name, edit := range map[string]string{"header": "edit invoice/i description=Late", "line": "edit invoice_line/i description=Other",
		"new line": "create invoice_line/new invoice=i quantity=1 unit_price=1_EUR", "deleted line": "delete invoice_line/i"} {
		c.run(t, name+" after", func(fx *fixture) {
			fx.must(draft("i"))
			if out := fx.meet(issue, edit)[1]; out.Kind != crm.Parked || out.Applied() || fx.value("invoice/i", "total") != "100.00 EUR" {
				fx.Errorf("the edit is %v %s", out.Kind, out.Code)
			}
			got := fx.onlyItem().Value(crm.ReviewMessage).Str()
			if !strings.HasPrefix(got, "An edit of invoice") || !strings.Contains(got, "another site had issued") {
				fx.Errorf("the message is %q", got)
			}
			fx.accept(fx.commit(fx.remedy(fx.onlyItem(), "void invoice/i")))
		})
		c.run(t, name+" before", func(fx *fixture) {
			fx.must(draft("i"))
			fx.meet(edit, issue)
			if got := fx.onlyItem().Value(crm.ReviewInvariant).Str(); got != "issued_as_seen" {
				fx.Errorf("invariant is %q", got)
			}
		})
		c.run(t, name+" seen", func(fx *fixture) {
			fx.must(draft("i"), edit)
			fx.accept(fx.meet(issue)[0])
		})
	}
}

// A new built-in field must be added to the content, or to this list.
func TestLocked_CoversTheCatalog(t *testing.T) {
	internal := []string{"external_id", "owner", "paid", "credited", "balance", "payment_status", "imported", "imported_total",
		"return_order", "other_tax", "other_taxable", "issued_territory", "issued_rate", "taxable_amount", "tax_share", "opening_paid", "opening_credited"}
	s, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	issued := &crm.Record{Cells: []crm.Cell{{Field: s.Entity("invoice").Field("status").ID, Value: crm.ChoiceValue("issued")}}}
	find := func(crm.EntityID, crm.RecordID) (*crm.Record, error) { return issued, nil }
	for _, name := range []string{"invoice", "invoice_line", "credit_note", "credit_note_line"} {
		e := s.Entity(name)
		for _, f := range e.Fields {
			locked, err := invariant.Locked(find, s, &crm.Record{Entity: e.ID, Cells: issued.Cells}, f)
			if err != nil || locked == slices.Contains(internal, f.Name) {
				t.Errorf("%s.%s: locked is %v, error %v", name, f.Name, locked, err)
			}
		}
	}
}

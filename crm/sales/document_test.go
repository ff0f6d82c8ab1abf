package sales_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/sales"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/store"
)

// A fixture evaluates mutations and applies them to a store, like a master. Records are named
// entity/alias.
type fixture struct {
	testing.TB
	db  *store.DB
	seq crm.Seq
	ids map[string]crm.RecordID
}

func newFixture(t testing.TB) *fixture {
	db, err := store.Open(filepath.Join(t.TempDir(), "master.db"), store.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	fx := &fixture{TB: t, db: db, ids: map[string]crm.RecordID{}}
	for _, r := range catalog.Requests("system") {
		fx.decide(r.Ops)
	}
	fx.create("account/acme", "name=Acme")
	fx.create("product/net", "code=NET", "name=Net")
	return fx
}

func (fx *fixture) id(name string) crm.RecordID {
	if fx.ids[name].IsZero() {
		fx.ids[name] = crm.RecordID{15: 1}.Derive(name)
	}
	return fx.ids[name]
}

func (fx *fixture) decide(ops []crm.Op) {
	fx.Helper()
	fx.seq++
	err := fx.db.Update(func(tx *store.Tx) error {
		env := decide.Env{
			Rev:      crm.Rev(fx.seq),
			HLC:      crm.NewHLC(int64(fx.seq) * 1000),
			Site:     "hq",
			Home:     crm.FirstTerritory,
			AtMaster: true,
			Business: derive.Business{},
		}
		dec, err := decide.Decide(tx, &crm.Mutation{Node: 1, Seq: fx.seq, Actor: "ana", Intent: "test", Ops: ops}, env)
		if err == nil && dec.Outcome.Kind != crm.Accepted {
			fx.Fatalf("%v %s: %s", dec.Outcome.Kind, dec.Outcome.Code, dec.Outcome.Message)
		}
		for _, r := range dec.Writes {
			if err == nil {
				err = tx.Put(r)
			}
		}
		if err == nil {
			err = tx.SetRev(crm.Rev(fx.seq))
		}
		return err
	})
	if err != nil {
		fx.Fatal(err)
	}
}

func (fx *fixture) view(fn func(*store.Tx)) {
	fx.Helper()
	if err := fx.db.View(func(tx *store.Tx) error { fn(tx); return nil }); err != nil {
		fx.Fatal(err)
	}
}

// create creates a record or fills its empty fields.
func (fx *fixture) create(name string, fields ...string) { fx.write(crm.OpFill, name, fields...) }
func (fx *fixture) edit(name string, fields ...string)   { fx.write(crm.OpPatch, name, fields...) }

func (fx *fixture) write(kind crm.OpKind, name string, fields ...string) {
	fx.Helper()
	entity, _, _ := strings.Cut(name, "/")
	op := crm.Op{Kind: kind, Record: fx.id(name), BaseVersion: crm.Version{Rev: crm.Rev(fx.seq)}}
	fx.view(func(tx *store.Tx) {
		e := tx.Schema().Entity(entity)
		op.Entity = e.ID
		for _, text := range fields {
			field, text, _ := strings.Cut(text, "=")
			f := e.Field(field)
			v := crm.LinkValue(fx.id(f.Target + "/" + text))
			if f.Kind != crm.Link {
				var err error
				if v, err = f.ParseText(text); err != nil {
					fx.Fatal(err)
				}
			}
			op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
		}
	})
	fx.decide([]crm.Op{op})
}

// convert creates one document from another. Each element of lines selects a line: "1=3" is a quantity of
// 3 from line 1, and "1" is all that remains of line 1.
func (fx *fixture) convert(from, to string, f sales.DocumentConversion, lines ...string) error {
	fx.Helper()
	for {
		e, err := fx.plan(from, to, f, lines...)
		if err != nil {
			return err
		}
		fx.decide(e.Ops)
		if !e.More {
			return nil
		}
	}
}

func (fx *fixture) plan(from, to string, f sales.DocumentConversion, lines ...string) (sales.Edit, error) {
	fx.Helper()
	entity, _, _ := strings.Cut(from, "/")
	f.Target, _, _ = strings.Cut(to, "/")
	f.Requester, f.Today = cmp.Or(f.Requester, to), crm.DateValue(time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC))
	for _, l := range lines {
		p := sales.Portion{}
		line, quantity, exact := strings.Cut(l, "=")
		if p.Line = line; exact {
			n, err := (&crm.Field{Kind: crm.Decimal}).ParseText(quantity)
			if err != nil {
				fx.Fatal(err)
			}
			p.Quantity = n
		}
		f.Portions = append(f.Portions, p)
	}
	var e sales.Edit
	var err error
	fx.view(func(tx *store.Tx) {
		if f.From, err = tx.Record(tx.Schema().Entity(entity).ID, fx.id(from)); err == nil {
			e, err = f.Edit(tx)
		}
	})
	if err == nil {
		fx.ids[to] = e.Created.ID
		for i := range e.Ops {
			e.Ops[i].BaseVersion.Rev = crm.Rev(fx.seq)
		}
	}
	return e, err
}

func (fx *fixture) must(err error) {
	fx.Helper()
	if err != nil {
		fx.Fatal(err)
	}
}

func (fx *fixture) wantError(err error, code crm.Code, message string) {
	fx.Helper()
	if crm.CodeOf(err) != code || !strings.Contains(err.Error(), message) {
		fx.Errorf("%v, want %s with %q", err, code, message)
	}
}

func (fx *fixture) want(name string, fields ...string) {
	fx.Helper()
	entity, _, _ := strings.Cut(name, "/")
	fx.view(func(tx *store.Tx) {
		e := tx.Schema().Entity(entity)
		r, err := tx.Record(e.ID, fx.id(name))
		if r == nil || err != nil {
			fx.Fatalf("%s: %v", name, err)
		}
		for _, f := range fields {
			field, want, _ := strings.Cut(f, "=")
			if got := r.Value(e.Field(field).ID).String(); got != want {
				fx.Errorf("%s: %s is %q, want %q", name, field, got, want)
			}
		}
	})
}

// lines returns a document's lines as "number=quantity" pairs.
func (fx *fixture) lines(name string) string {
	fx.Helper()
	entity, _, _ := strings.Cut(name, "/")
	all := [10]string{}
	fx.view(func(tx *store.Tx) {
		e := tx.Schema().Entity(entity + "_line")
		for l, err := range tx.Children(crm.Child{Entity: e, Field: e.Field(entity)}, fx.id(name)) {
			fx.must(err)
			n := l.Value(e.Field("line_number").ID)
			all[n.Int()] = n.String() + "=" + l.Value(e.Field("quantity").ID).String()
		}
	})
	return strings.Join(strings.Fields(strings.Join(all[:], " ")), " ")
}

func TestDocumentConversion_QuoteConvertsOnce(t *testing.T) {
	fx := newFixture(t)
	fx.create("quote/q", "account=acme", "quote_date=2026-02-01", "discount=10", "freight=5 EUR", "payment_terms=30 days", "description=By sea")
	fx.create("quote_line/1", "quote=q", "line_number=1", "product=net", "quantity=3", "unit_price=10 EUR", "discount=50", "tax_rate=23")
	fx.create("quote_line/2", "quote=q", "line_number=2", "description=With love", "quantity=0")
	fx.must(fx.convert("quote/q", "order/o", sales.DocumentConversion{}))
	fx.want("quote/q", "status=closed_accepted", "total=21.61 EUR")
	fx.want("order/o", "status=confirmed", "order_date=2026-03-01", "total=21.61 EUR", "payment_terms=30 days",
		"description=By sea", "quote="+fx.id("quote/q").String())
	if got := fx.lines("order/o"); got != "1=3 2=0" {
		t.Errorf("got order lines %s, want 1=3 2=0", got)
	}
	if fx.id("order/o") != fx.id("quote/q").Derive("order") {
		t.Error("the order's ID is not derived from the quote's ID")
	}
	fx.wantError(fx.convert("quote/q", "order/again", sales.DocumentConversion{}), crm.CodeExists, "already converted to order")

	fx.decide([]crm.Op{{Kind: crm.OpDelete, Entity: catalog.Order, Record: fx.id("quote/q").Derive("order"), BaseVersion: crm.Version{Rev: crm.Rev(fx.seq)}}})
	fx.wantError(fx.convert("quote/q", "order/again", sales.DocumentConversion{}), crm.CodeDeleted, "restore it")

	fx.create("quote/lost", "account=acme", "quote_date=2026-02-01", "status=closed_lost")
	fx.wantError(fx.convert("quote/lost", "order/lost", sales.DocumentConversion{}), crm.CodeTransition, "closed_lost")
	fx.create("quote/headers", "account=acme", "quote_date=2026-02-01", "total=70 EUR")
	fx.must(fx.convert("quote/headers", "order/headers", sales.DocumentConversion{}))
	fx.want("order/headers", "total=70 EUR")
}

// An order that is too large for one edit stays a draft until it is complete, and an interrupted
// conversion can be resumed.
func TestDocumentConversion_AvoidsOrderWithItsID(t *testing.T) {
	fx := newFixture(t)
	fx.create("quote/q", "account=acme", "quote_date=2026-02-01")
	fx.create("quote_line/1", "quote=q", "line_number=1", "product=net", "quantity=3", "unit_price=10 EUR")
	fx.ids["order/decoy"] = fx.id("quote/q").Derive("order")
	fx.create("order/decoy", "account=acme", "order_date=2026-02-01")
	fx.must(fx.convert("quote/q", "order/o", sales.DocumentConversion{}))
	if decoy, order := fx.lines("order/decoy"), fx.lines("order/o"); decoy != "" || order != "1=3" {
		t.Errorf("the other order has lines %q and the new one %q, want none and 1=3", decoy, order)
	}
}

func TestDocumentConversion_SplitsLargeOrder(t *testing.T) {
	fx := newFixture(t)
	fx.create("quote/q", "account=acme", "quote_date=2026-02-01")
	e, lines := (*crm.Entity)(nil), []crm.Op(nil)
	fx.view(func(tx *store.Tx) { e = tx.Schema().Entity("quote_line") })
	for i := range 700 {
		op := crm.Op{Kind: crm.OpFill, Entity: e.ID, Record: fx.id(fmt.Sprint("quote_line/", i))}
		for name, v := range map[string]crm.Value{
			"quote":       crm.LinkValue(fx.id("quote/q")),
			"line_number": crm.IntegerValue(int64(i)),
			"description": crm.TextValue(strings.Repeat("net ", 10)),
			"quantity":    crm.DecimalValue(1, 0, ""),
			"unit_price":  crm.DecimalValue(1, 0, "EUR"),
		} {
			op.Cells = append(op.Cells, crm.Input{Field: e.Field(name).ID, Value: v})
		}
		lines = append(lines, op)
	}
	for part := range slices.Chunk(lines, 300) {
		fx.decide(part)
	}
	first, err := fx.plan("quote/q", "order/o", sales.DocumentConversion{})
	fx.must(err)
	fx.decide(first.Ops)
	fx.want("order/o", "status=draft")
	fx.want("quote/q", "status=draft")
	fx.must(fx.convert("quote/q", "order/o", sales.DocumentConversion{}))
	fx.want("order/o", "status=confirmed", "total=700.00 EUR")
	fx.want("quote/q", "status=closed_accepted")
	fx.wantError(fx.convert("quote/q", "order/o", sales.DocumentConversion{}), crm.CodeExists, "use that record")
	fx.wantError(fx.convert("order/o", "invoice/i", sales.DocumentConversion{}), crm.CodeTooLarge, "at a time")
}

// newOrder returns a fixture with a confirmed order of three lines: ten units of the product Net, one item
// described as Case, and a one-euro voucher with a negative quantity.
func newOrder(t testing.TB) *fixture {
	fx := newFixture(t)
	fx.create("order/o", "account=acme", "order_date=2026-02-01", "status=confirmed", "freight=5 EUR")
	fx.create("order_line/1", "order=o", "line_number=1", "product=net", "quantity=10", "unit_price=10 EUR")
	fx.create("order_line/2", "order=o", "line_number=2", "description=Case", "quantity=1", "amount=7 EUR")
	fx.create("order_line/3", "order=o", "line_number=3", "description=Voucher", "quantity=-1", "unit_price=1 EUR")
	return fx
}

func TestDocumentConversion_KeepsNetPricesWhenTheDefaultIncludesTax(t *testing.T) {
	fx := newOrder(t)
	var spec schemadiff.Spec
	fx.must(json.Unmarshal([]byte(`{"entities": [{"name": "invoice", "fields": [{"name": "tax_included", "default": "true"}]}]}`), &spec))
	var ops []crm.Op
	fx.view(func(tx *store.Tx) {
		plan, err := schemadiff.New(tx.Schema(), spec)
		fx.must(err)
		ops = slices.Concat(plan.Steps...)
	})
	for i := range ops {
		ops[i].BaseVersion.Rev = crm.Rev(fx.seq)
	}
	fx.decide(ops)
	fx.create("invoice/new", "account=acme", "invoice_date=2026-03-01")
	fx.want("invoice/new", "tax_included=true")
	fx.must(fx.convert("order/o", "invoice/old", sales.DocumentConversion{}))
	fx.want("invoice/old", "tax_included=false")
}

func TestDocumentConversion_ShipsRemainder(t *testing.T) {
	fx := newOrder(t)
	fx.wantError(fx.convert("order/o", "shipment/x", sales.DocumentConversion{}, "1=11"), crm.CodeInvalid, "11 requested, 10 remaining")
	fx.wantError(fx.convert("order/o", "shipment/x", sales.DocumentConversion{}, "1=-1"), crm.CodeInvalid, "-1 requested, 10 remaining")
	fx.wantError(fx.convert("order/o", "shipment/x", sales.DocumentConversion{}, "4"), crm.CodeNotFound, `no line "4"`)
	fx.must(fx.convert("order/o", "shipment/a", sales.DocumentConversion{}, "1=4"))
	fx.want("shipment/a", "status=in_transit", "shipped_date=2026-03-01", "freight=")
	fx.want("order/o", "shipment_status=partly", "status=confirmed")
	fx.must(fx.convert("order/o", "shipment/b", sales.DocumentConversion{}))
	if a, b := fx.lines("shipment/a"), fx.lines("shipment/b"); a != "1=4" || b != "1=6 2=1" {
		t.Errorf("got shipment lines %q and %q, want \"1=4\" and \"1=6 2=1\"", a, b)
	}
	fx.want("order/o", "shipment_status=all", "status=shipped", "shipped_date=2026-03-01")
	fx.wantError(fx.convert("order/o", "shipment/c", sales.DocumentConversion{}), crm.CodeTransition, "can no longer be shipped")
}

// Retrying after a lost response does not create a second shipment.
func TestDocumentConversion_DetectsRetries(t *testing.T) {
	fx := newOrder(t)
	ana := sales.DocumentConversion{Requester: "ana"}
	fx.must(fx.convert("order/o", "shipment/a", ana, "1=2"))
	fx.wantError(fx.convert("order/o", "shipment/b", ana, "1=2.0"), crm.CodeExists, "change a field such as")
	fx.want("order_line/1", "shipped=2")
	fx.must(fx.convert("order/o", "shipment/b", sales.DocumentConversion{Requester: "rui"}, "1=2"))
	secondBox := []crm.Input{{Field: 29, Value: crm.TextValue("The second box")}}
	fx.must(fx.convert("order/o", "shipment/c", sales.DocumentConversion{Requester: "ana", Overrides: secondBox}, "1=2"))
	fx.want("order_line/1", "shipped=6")

	// A double click: the second request arrives before the first is decided.
	first, err := fx.plan("order/o", "shipment/2", ana, "2")
	fx.must(err)
	second, err := fx.plan("order/o", "shipment/2", ana, "2")
	fx.must(err)
	fx.decide(first.Ops)
	fx.decide(second.Ops)
	fx.want("order/o", "shipment_status=partly")
	fx.want("order_line/2", "shipped=1")

	// A request is not a retry if the earlier document was canceled or voided.
	fx.must(fx.convert("order/o", "invoice/a", sales.DocumentConversion{Requester: "ana", ShippedOnly: true}))
	fx.must(fx.convert("order/o", "shipment/d", ana, "1=4"))
	fx.edit("shipment/d", "status=failed")
	fx.edit("shipment/d", "status=cancelled")
	fx.must(fx.convert("order/o", "shipment/e", ana, "1=4"))
	fx.want("order_line/1", "shipped=10", "invoiced=6")
	fx.must(fx.convert("order/o", "invoice/b", ana, "1=3"))
	// The error reports a repeated request, not an insufficient remaining quantity.
	fx.wantError(fx.convert("order/o", "invoice/c", ana, "1=3"), crm.CodeExists, "you already invoiced")
	fx.edit("invoice/b", "status=void")
	fx.must(fx.convert("order/o", "invoice/c", ana, "1=3"))
}

// An order that was imported partially shipped ships only the remainder.
func TestDocumentConversion_ImportedOrders(t *testing.T) {
	fx := newOrder(t)
	fx.edit("order_line/1", "shipped=3")
	fx.must(fx.convert("order/o", "shipment/a", sales.DocumentConversion{}))
	if got := fx.lines("shipment/a"); got != "1=7 2=1" {
		t.Errorf("got shipment lines %s, want 1=7 2=1", got)
	}
	fx.want("order_line/1", "shipped=10")
	fx.want("order/o", "shipment_status=all", "status=shipped")

	fx.create("order/p", "account=acme", "order_date=2026-02-01", "status=confirmed")
	fx.create("order_line/p", "order=p", "line_number=1", "quantity=2")
	fx.create("shipment/p", "order=p", "carrier=CTT", "tracking_number=RR1")
	fx.wantError(fx.convert("order/p", "shipment/q", sales.DocumentConversion{}), crm.CodeInvalid, "is not linked to any source lines")
	fx.must(fx.convert("order/p", "shipment/q", sales.DocumentConversion{}, "1"))

	fx.create("order/header", "account=acme", "order_date=2026-02-01", "status=confirmed", "total=70 EUR")
	fx.must(fx.convert("order/header", "invoice/all", sales.DocumentConversion{}))
	fx.want("invoice/all", "total=70 EUR")
	fx.wantError(fx.convert("order/header", "invoice/again", sales.DocumentConversion{}), crm.CodeInvalid, "it has no lines and is already fully invoiced")
}

func TestDocumentConversion_InvoicesAndCredits(t *testing.T) {
	fx := newOrder(t)
	fx.wantError(fx.convert("order/o", "invoice/x", sales.DocumentConversion{ShippedOnly: true}), crm.CodeInvalid, "nothing is left")
	fx.must(fx.convert("order/o", "shipment/a", sales.DocumentConversion{}, "1=4"))
	fx.must(fx.convert("order/o", "invoice/a", sales.DocumentConversion{ShippedOnly: true}))
	fx.want("invoice/a", "status=issued", "total=45.00 EUR", "freight=5 EUR", "invoice_date=2026-03-01")
	fx.want("order/o", "invoice_status=partly")
	fx.must(fx.convert("order/o", "invoice/b", sales.DocumentConversion{}))
	if got := fx.lines("invoice/b"); got != "1=6 2=1 3=-1" {
		t.Errorf("got invoice lines %s, want 1=6 2=1 3=-1", got)
	}
	fx.want("invoice/b", "total=66.00 EUR", "freight=")
	fx.want("order/o", "invoice_status=all", "total=111.00 EUR")
	fx.wantError(fx.convert("order/o", "invoice/c", sales.DocumentConversion{}), crm.CodeInvalid, "nothing is left to be invoiced")
	fx.edit("invoice/b", "status=void")
	fx.must(fx.convert("order/o", "invoice/c", sales.DocumentConversion{}))
	fx.want("invoice/c", "total=66.00 EUR")

	fx.must(fx.convert("invoice/a", "credit_note/a", sales.DocumentConversion{}, "1=1"))
	fx.want("credit_note/a", "total=10.00 EUR")
	fx.want("invoice/a", "credited=10.00 EUR", "balance=35.00 EUR")
	fx.must(fx.convert("invoice/c", "credit_note/c", sales.DocumentConversion{}))
	fx.want("invoice/c", "balance=0.00 EUR", "payment_status=credited")
	fx.wantError(fx.convert("invoice/b", "credit_note/b", sales.DocumentConversion{}), crm.CodeTransition, "void")
}

func TestDocumentConversion_InvoicesAgainAfterAFullCredit(t *testing.T) {
	fx := newOrder(t)
	request := sales.DocumentConversion{Requester: "ana"}
	fx.must(fx.convert("order/o", "invoice/a", request))
	fx.must(fx.convert("invoice/a", "credit_note/a", sales.DocumentConversion{}, "1=1"))
	fx.wantError(fx.convert("order/o", "invoice/b", request), crm.CodeInvalid, "nothing is left to be invoiced")
	fx.must(fx.convert("invoice/a", "credit_note/b", sales.DocumentConversion{}))
	fx.want("order/o", "invoice_status=")
	fx.edit("order/o", "discount=50")
	fx.must(fx.convert("order/o", "invoice/b", request))
	fx.want("invoice/b", "total=58.00 EUR", "freight=5 EUR")
	fx.want("order/o", "invoice_status=all")
}

// An invoice that replaces a voided first invoice includes the freight, and the last credit note refunds
// it.
func TestDocumentConversion_FreightIsChargedOnce(t *testing.T) {
	fx := newOrder(t)
	fx.must(fx.convert("order/o", "invoice/a", sales.DocumentConversion{}, "1=4"))
	fx.must(fx.convert("order/o", "invoice/b", sales.DocumentConversion{}))
	fx.edit("invoice/a", "status=void")
	fx.must(fx.convert("order/o", "invoice/c", sales.DocumentConversion{}))
	fx.want("invoice/c", "freight=5 EUR", "total=45.00 EUR")
	fx.must(fx.convert("invoice/c", "credit_note/a", sales.DocumentConversion{}, "1=1"))
	fx.want("credit_note/a", "freight=")
	fx.must(fx.convert("invoice/c", "credit_note/b", sales.DocumentConversion{}))
	fx.want("credit_note/b", "freight=5 EUR")
	fx.want("invoice/c", "balance=0.00 EUR", "payment_status=credited")
}

func TestDocumentConversion_BillsFreightThatIsAddedLater(t *testing.T) {
	fx := newOrder(t)
	fx.must(fx.convert("order/o", "invoice/a", sales.DocumentConversion{}, "1=4"))
	fx.edit("order/o", "freight=8 EUR")
	fx.must(fx.convert("order/o", "invoice/b", sales.DocumentConversion{}))
	fx.want("invoice/b", "freight=3 EUR", "total=69.00 EUR")
	fx.edit("order/o", "freight=18 EUR", "freight_tax_rate=20")
	fx.must(fx.convert("order/o", "invoice/c", sales.DocumentConversion{}))
	fx.want("invoice/c", "freight=10 EUR", "total=12.00 EUR")
	fx.want("order/o", "invoice_status=all")
	fx.wantError(fx.convert("order/o", "invoice/d", sales.DocumentConversion{}), crm.CodeInvalid, "nothing is left")
	fx.must(fx.convert("invoice/c", "credit_note/c", sales.DocumentConversion{}))
	fx.want("invoice/c", "payment_status=credited")
}

// Freight that the seller keeps is not a rounding difference, however small it is.
func TestDocumentConversion_CreditsWithoutFreight(t *testing.T) {
	fx := newOrder(t)
	fx.edit("order/o", "freight=0.05 EUR")
	fx.must(fx.convert("order/o", "invoice/a", sales.DocumentConversion{}))
	noFreight := sales.DocumentConversion{Overrides: []crm.Input{{Field: 27}}}
	fx.must(fx.convert("invoice/a", "credit_note/a", noFreight, "1=1"))
	fx.must(fx.convert("invoice/a", "credit_note/b", noFreight))
	fx.want("invoice/a", "balance=0.05 EUR")
}

// Despite rounding, an invoice's credit notes add up to its total. An order's invoices have no rounding line, and
// differ from its total only by their rounding.
func TestDocumentConversion_PartsAddUpToTotal(t *testing.T) {
	fx := newFixture(t)
	n := 0
	decimal := func(t *rapid.T, name string, lo, hi int, scale uint8) string {
		return crm.DecimalValue(int64(rapid.IntRange(lo, hi).Draw(t, name)), scale, "").String()
	}
	rapid.Check(t, func(t *rapid.T) {
		n++
		nameOf := func(entity string, i int) string { return fmt.Sprintf("%s/%d.%d", entity, n, i) }
		currency := rapid.SampledFrom([]string{" EUR", " JPY", " KWD"}).Draw(t, "currency")
		freight := decimal(t, "freight", 0, 999, map[string]uint8{" EUR": 2, " JPY": 0, " KWD": 3}[currency])
		fx.create(nameOf("order", 0), "account=acme", "order_date=2026-02-01", "status=confirmed", "freight="+freight+currency,
			"freight_tax_rate=23", "discount="+decimal(t, "discount", 0, 90, 0), fmt.Sprint("tax_included=", rapid.Bool().Draw(t, "included")))
		lines := rapid.IntRange(1, 4).Draw(t, "lines")
		for i := 1; i <= lines; i++ {
			fx.create(nameOf("order_line", i), fmt.Sprintf("order=%d.0", n), fmt.Sprint("line_number=", i),
				"quantity="+decimal(t, "quantity", 3, 99, 1),
				"unit_price="+decimal(t, "price", 1, 99999, 3)+currency,
				"discount="+decimal(t, "discount", 0, 999, 1),
				"tax_rate="+rapid.SampledFrom([]string{"0", "6", "23", "7.7"}).Draw(t, "tax"))
		}
		// convertInParts converts a fraction of some lines, and then the remainder.
		convertInParts := func(from, to string) {
			for i := 1; i <= lines; i++ {
				if rapid.Bool().Draw(t, "apart") {
					fx.must(fx.convert(from, nameOf(to, i), sales.DocumentConversion{}, fmt.Sprint(i, "=0.1")))
				}
			}
			fx.must(fx.convert(from, nameOf(to, 0), sales.DocumentConversion{}))
			entity, _, _ := strings.Cut(from, "/")
			fx.view(func(tx *store.Tx) {
				if to == "invoice" {
					line, err := tx.Record(catalog.InvoiceLine, fx.id(nameOf(to, 0)).Derive("rounding"))
					if line != nil || err != nil {
						t.Fatalf("got the rounding line %v and the error %v, want neither", line, err)
					}
				}
				source, target, sum := tx.Schema().Entity(entity), tx.Schema().Entity(to), crm.Value{}
				for r, err := range tx.Children(crm.Child{Entity: target, Field: target.Field(entity)}, fx.id(from)) {
					fx.must(err)
					sum, _ = crm.Add(sum, r.Value(target.Field("total").ID))
				}
				r, err := tx.Record(source.ID, fx.id(from))
				fx.must(err)
				want, tolerance := r.Value(source.Field("total").ID), int64(0)
				if to == "invoice" { // each document rounds up to 4 lines, 4 taxes and a discount
					tolerance = int64(5 * (lines + 2))
				}
				if diff, ok := crm.Add(sum, want.Negate()); !ok || max(diff.Int(), -diff.Int()) > tolerance {
					t.Fatalf("the %ss of %s add up to %v, want %v", to, from, sum, want)
				}
			})
		}
		convertInParts(nameOf("order", 0), "invoice")
		var total crm.Value
		fx.view(func(tx *store.Tx) {
			invoice := tx.Schema().Entity("invoice")
			r, err := tx.Record(invoice.ID, fx.id(nameOf("invoice", 0)))
			fx.must(err)
			total = r.Value(invoice.Field("total").ID)
		})
		if total.Int() >= 100 { // the rounded parts of a smaller invoice may exceed it, which is refused
			convertInParts(nameOf("invoice", 0), "credit_note")
		}
	})
}

// A small manual price reduction is not treated as a rounding difference.
func TestDocumentConversion_KeepsChangedPrice(t *testing.T) {
	fx := newOrder(t)
	fx.must(fx.convert("order/o", "invoice/a", sales.DocumentConversion{Overrides: []crm.Input{{Field: 21, Value: crm.ChoiceValue("draft")}}}, "2"))
	fx.ids["invoice_line/a"] = fx.id("invoice/a").Derive(fx.id("order_line/2").String())
	fx.edit("invoice_line/a", "amount=6.95 EUR")
	fx.edit("invoice/a", "status=issued")
	fx.must(fx.convert("order/o", "invoice/b", sales.DocumentConversion{}))
	fx.want("invoice/b", "total=99.00 EUR")
}

// A line with an amount but no unit price cannot be partially invoiced.
func TestDocumentConversion_DoesNotDivideAmounts(t *testing.T) {
	fx := newOrder(t)
	fx.create("order_line/4", "order=o", "line_number=4", "quantity=3", "amount=10 EUR")
	fx.wantError(fx.convert("order/o", "invoice/x", sales.DocumentConversion{}, "4=1"), crm.CodeInvalid, "select its full quantity")
	fx.must(fx.convert("order/o", "shipment/x", sales.DocumentConversion{}, "4=1"))
}

func TestDocumentConversion_NumbersLinesWithoutANumber(t *testing.T) {
	fx := newFixture(t)
	fx.create("quote/q", "account=acme", "quote_date=2026-02-01")
	fx.create("quote_line/1", "quote=q", "quantity=7", "unit_price=1 EUR")
	fx.create("quote_line/2", "quote=q", "line_number=2", "quantity=5", "unit_price=1 EUR")
	fx.must(fx.convert("quote/q", "order/o", sales.DocumentConversion{}))
	if got := fx.lines("order/o"); got != "2=5 3=7" {
		t.Errorf("got order lines %s, want 2=5 3=7", got)
	}
}

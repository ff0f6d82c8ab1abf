package derive_test

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// An office decides edits in a store as a master does. Records are called entity/alias.
type office struct {
	testing.TB
	db     *store.DB
	schema *crm.Schema
	seq    crm.Seq
	rules  decide.Business
	holds  func(crm.TerritoryID) bool // the author's site; nil: all
	site   string                     // where people edit; "": at head office
	fixed  map[string]crm.RecordID    // of records whose id follows from their values
}

func newOffice(tb testing.TB, own ...*crm.Entity) *office {
	tb.Helper()
	db, err := store.Open(filepath.Join(tb.TempDir(), "master.db"), store.Options{NoSync: true})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { db.Close() })
	o := &office{TB: tb, db: db, rules: derive.Business{}, fixed: map[string]crm.RecordID{}}
	var steps [][]crm.Op
	defined := map[string]bool{}
	for _, e := range append(own, catalog.Entities()...) {
		if defined[e.Name] {
			continue
		}
		defined[e.Name] = true
		for _, f := range e.Fields {
			f.Immut = f.Immut && f.Kind != crm.Link // an admin has let lines move
		}
		steps = append(steps, crm.MetadataOps(e))
	}
	for _, ops := range crm.Pack(steps) {
		o.must(o.decide(1, crm.Pending, ops...))
	}
	o.must(o.do("create account/acme name=Acme"))
	return o
}

func idOf(name string) crm.RecordID {
	sum := sha256.Sum256([]byte(name))
	id := crm.RecordID(sum[:16])
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80
	return id
}

func (o *office) id(name string) crm.RecordID {
	if id, ok := o.fixed[name]; ok {
		return id
	}
	return idOf(name)
}

// op reads "create entity/alias field=value …", where a link's value is an alias.
func (o *office) op(text string) crm.Op {
	o.Helper()
	words := strings.Fields(text)
	entity, _, _ := strings.Cut(words[1], "/")
	e := o.schema.Entity(entity)
	op := crm.Op{Kind: map[string]crm.OpKind{"create": crm.OpCreate, "edit": crm.OpPatch, "delete": crm.OpDelete, "restore": crm.OpRestore}[words[0]], Entity: e.ID, Record: o.id(words[1])}
	for _, w := range words[2:] {
		name, s, _ := strings.Cut(w, "=")
		f := e.Field(name)
		if f == nil {
			o.Fatalf("%s has no field %s", entity, name)
		}
		v := crm.LinkValue(idOf(f.Target + "/" + s))
		if f.Kind != crm.Link {
			var err error
			if v, err = f.ParseText(strings.ReplaceAll(s, "_", " ")); err != nil {
				o.Fatal(err)
			}
		}
		op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
	}
	if id, ok := derive.FixedID(e, op.Cells); ok && op.Kind == crm.OpCreate {
		o.fixed[words[1]], op.Record = id, id
	}
	return op
}

// do decides one Mutation of somebody who has seen everything.
func (o *office) do(texts ...string) crm.Outcome {
	o.Helper()
	return o.doAs(1, crm.Pending, texts...)
}

func (o *office) doAs(node crm.NodeID, seen crm.Rev, texts ...string) crm.Outcome {
	o.Helper()
	var ops []crm.Op
	for _, t := range texts {
		ops = append(ops, o.op(t))
	}
	return o.decide(node, seen, ops...)
}

func (o *office) decide(node crm.NodeID, seen crm.Rev, ops ...crm.Op) (out crm.Outcome) {
	o.Helper()
	o.seq++
	m := &crm.Mutation{Node: node, Seq: o.seq, Actor: fmt.Sprint("clerk", node), Intent: "test", Ops: ops}
	for i := range ops {
		ops[i].Seen.Rev = seen
	}
	err := o.db.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		dec, err := decide.Decide(tx, m, decide.Env{Rev: rev + 1, HLC: crm.NewHLC(int64(o.seq) * 1000), Site: cmp.Or(o.site, "hq"), Home: crm.FirstTerritory, Admin: o.site == "", Business: o.rules, Writable: o.holds})
		if err != nil {
			return err
		}
		out = dec.Outcome
		for _, r := range dec.Writes {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		return tx.SetRev(rev + 1)
	})
	if err != nil {
		o.Fatal(err)
	}
	o.view(func(tx *store.Tx) { o.schema = tx.Schema() })
	return out
}

func (o *office) view(fn func(*store.Tx)) {
	o.Helper()
	if err := o.db.View(func(tx *store.Tx) error { fn(tx); return nil }); err != nil {
		o.Fatal(err)
	}
}

func (o *office) head() (rev crm.Rev) {
	o.view(func(tx *store.Tx) { rev, _ = tx.Rev() })
	return rev
}

func (o *office) must(out crm.Outcome) {
	o.Helper()
	if out.Kind != crm.Accepted {
		o.Fatalf("%v %s: %s", out.Kind, out.Code, out.Message)
	}
}

// want compares fields, "total=12.00_EUR".
func (o *office) want(name string, fields ...string) {
	o.Helper()
	entity, _, _ := strings.Cut(name, "/")
	e := o.schema.Entity(entity)
	o.view(func(tx *store.Tx) {
		r, err := tx.Record(e.ID, o.id(name))
		if r == nil || err != nil {
			o.Fatalf("%s: %v", name, err)
		}
		for _, f := range fields {
			field, want, _ := strings.Cut(f, "=")
			if got := strings.ReplaceAll(r.Value(e.Field(field).ID).String(), " ", "_"); got != want {
				o.Errorf("%s: %s is %q, want %q", name, field, got, want)
			}
		}
	})
}

func TestBusiness_ADocumentFollowsItsLines(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create order/o account=acme order_date=2026-01-05 freight=5_EUR", "create order_line/1 order=o quantity=2 unit_price=10_EUR tax_rate=20", "create order_line/2 order=o quantity=1 unit_price=3.33_EUR discount=0.1"))
	o.want("order_line/2", "amount=3.00_EUR")
	o.want("order/o", "subtotal=23.00_EUR", "tax_amount=4.00_EUR", "total=32.00_EUR")
	o.must(o.do("create order_line/3 order=o quantity=1 unit_price=7_EUR"))
	o.want("order/o", "total=39.00_EUR")
	o.must(o.do("edit order_line/1 quantity=1"))
	o.want("order/o", "total=27.00_EUR")
	o.must(o.do("edit order/o discount=0.5"))
	o.want("order/o", "subtotal=20.00_EUR", "discount_amount=10.00_EUR", "tax_amount=1.00_EUR", "total=16.00_EUR")
	o.must(o.do("delete order_line/3"))
	o.want("order/o", "subtotal=13.00_EUR", "total=12.50_EUR")
	o.must(o.do("delete order/o"))
	o.must(o.do("restore order/o"))
	o.want("order/o", "subtotal=13.00_EUR", "total=12.50_EUR")
	o.must(o.do("restore order_line/3"))
	o.want("order/o", "subtotal=20.00_EUR", "total=16.00_EUR")
	o.must(o.do("delete order_line/1", "delete order_line/2", "delete order_line/3"))
	o.want("order/o", "subtotal=0.00_EUR", "total=5.00_EUR")
}

func TestBusiness_ALineMoves(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create order/a account=acme order_date=2026-01-05", "create order_line/1 order=a quantity=1 unit_price=1_EUR", "create order_line/2 order=a quantity=1 unit_price=2_EUR",
		"create order/b account=acme order_date=2026-01-05", "create order_line/3 order=b quantity=1 unit_price=4_EUR"))
	o.must(o.do("edit order_line/2 order=b"))
	o.want("order/a", "total=1.00_EUR")
	o.want("order/b", "total=6.00_EUR")
}

// An import may have headers only, or come line by line after its header.
func TestBusiness_WithoutLinesWhatWasEnteredStands(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create order/o account=acme order_date=2026-01-05 total=99.95_EUR"))
	o.must(o.do("edit order/o freight=5_EUR"))
	o.want("order/o", "total=99.95_EUR", "subtotal=")
	o.must(o.do("create order_line/1 order=o quantity=2 unit_price=10_EUR amount=1_EUR"))
	o.want("order_line/1", "amount=20.00_EUR")
	o.want("order/o", "total=25.00_EUR")
	o.must(o.do("edit order/o total=1_EUR description=rush"))
	o.want("order/o", "total=25.00_EUR", "description=rush")
	o.must(o.do("create order_line/2 order=o quantity=3 amount=4.50_EUR"))
	o.want("order_line/2", "amount=4.50_EUR")
	o.want("order/o", "total=29.50_EUR")
}

// Lines may say what was sold and not for how much.
func TestBusiness_LinesWithoutPricesLeaveTheTotal(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create order/o account=acme order_date=2026-01-05 total=99.95_EUR"))
	o.must(o.do("create order_line/1 order=o quantity=2"))
	o.want("order/o", "total=99.95_EUR", "subtotal=")
	o.must(o.do("edit order_line/1 unit_price=10_EUR"))
	o.want("order/o", "total=20.00_EUR", "subtotal=20.00_EUR")
	o.must(o.do("edit order_line/1 unit_price="))
	o.want("order_line/1", "amount=")
	o.want("order/o", "total=0.00")
}

func TestBusiness_AnInvoiceIsSettled(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create invoice/i account=acme invoice_date=2026-01-05 status=issued", "create invoice_line/1 invoice=i quantity=4 unit_price=25_EUR tax_rate=20"))
	o.want("invoice/i", "total=120.00_EUR", "balance=120.00_EUR", "payment_status=open", "paid=0.00_EUR")
	o.must(o.do("create payment/p invoice=i payment_date=2026-01-07 amount=50_EUR"))
	o.want("invoice/i", "balance=70.00_EUR", "payment_status=partly_paid", "paid=50.00_EUR")
	o.must(o.do("create credit_note/c invoice=i credit_date=2026-01-08", "create credit_note_line/1 credit_note=c quantity=1 unit_price=25_EUR tax_rate=20"))
	o.want("credit_note/c", "total=30.00_EUR")
	o.want("invoice/i", "balance=70.00_EUR")
	o.must(o.do("edit credit_note/c status=issued"))
	o.want("invoice/i", "balance=40.00_EUR", "credited=30.00_EUR")
	o.must(o.do("create payment/q invoice=i payment_date=2026-01-09 amount=40"))
	o.want("invoice/i", "balance=0.00_EUR", "payment_status=settled")
	o.must(o.do("delete payment/q"))
	o.want("invoice/i", "balance=40.00_EUR", "payment_status=partly_paid")
	o.must(o.do("edit invoice_line/1 quantity=5"))
	o.want("invoice/i", "total=150.00_EUR", "balance=70.00_EUR")

	o.must(o.do("create invoice/old account=acme invoice_date=2020-01-05 total=100_EUR balance=40_EUR"))
	o.want("invoice/old", "balance=40_EUR", "payment_status=")
	o.must(o.do("create invoice/new account=acme invoice_date=2020-01-05 total=100_EUR"))
	o.want("invoice/new", "balance=100.00_EUR", "payment_status=open")
	o.must(o.do("create invoice/bare account=acme invoice_date=2020-01-05", "create payment/r invoice=bare payment_date=2026-01-09 amount=40_EUR"))
	o.want("invoice/bare", "paid=40.00_EUR", "balance=", "payment_status=")
	o.must(o.do("edit invoice/new status=void"))
	o.want("invoice/new", "balance=0.00_EUR", "payment_status=settled")
}

// Who keeps payments elsewhere enters what was paid.
func TestBusiness_WhatWasPaidElsewhere(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create invoice/i account=acme invoice_date=2026-01-05", "create invoice_line/1 invoice=i quantity=1 unit_price=100_EUR"))
	o.must(o.do("edit invoice/i paid=60_EUR"))
	o.want("invoice/i", "paid=60_EUR", "balance=40.00_EUR", "payment_status=partly_paid")
	o.must(o.do("edit invoice_line/1 quantity=2"))
	o.want("invoice/i", "paid=60_EUR", "balance=140.00_EUR")
	o.must(o.do("edit invoice/i payment_status=settled"))
	o.want("invoice/i", "paid=60_EUR", "balance=", "payment_status=settled")
	o.must(o.do("create payment/p invoice=i payment_date=2026-01-07 amount=50_EUR"))
	o.want("invoice/i", "paid=50.00_EUR", "balance=150.00_EUR", "payment_status=partly_paid")
}

// What an admin calls by the name of a stock entity is not taken for it.
func TestBusiness_LeavesOthersAlone(t *testing.T) {
	o := newOffice(t, &crm.Entity{ID: 500, Name: "payment", Label: "Payment", Home: crm.HomeShared, Title: []string{"amount"},
		Fields: []*crm.Field{{ID: 16, Name: "amount", Label: "Amount", Kind: crm.Text}}})
	o.must(o.do("create payment/p amount=much"))
	o.must(o.do("create invoice/i account=acme invoice_date=2026-01-05", "create invoice_line/1 invoice=i quantity=4 unit_price=25_EUR"))
	o.want("invoice/i", "balance=100.00_EUR", "payment_status=open")
}

// An admin's field may have a stock field's name and take other values.
func TestBusiness_SetsWhatTheFieldTakes(t *testing.T) {
	o := newOffice(t, &crm.Entity{ID: 500, Name: "invoice", Label: "Invoice", Home: crm.HomeShared, Title: []string{"total"}, Fields: []*crm.Field{
		{ID: 16, Name: "total", Label: "Total", Kind: crm.Decimal, Money: true}, {ID: 17, Name: "balance", Label: "Balance", Kind: crm.Decimal},
		{ID: 18, Name: "payment_status", Label: "Payment", Kind: crm.Choice, Options: []crm.Option{{Value: "due"}, {Value: "done"}}}}})
	o.must(o.do("create invoice/i total=5_EUR"))
	o.want("invoice/i", "balance=", "payment_status=")
	o.must(o.do("create payment/p invoice=i payment_date=2026-01-07 amount=5_EUR", "edit invoice/i payment_status=done"))
	o.want("invoice/i", "payment_status=done")
	seen := o.head()
	o.must(o.doAs(2, seen, "edit invoice/i payment_status=due"))
	if out := o.doAs(3, seen, "edit invoice/i payment_status="); out.Kind != crm.Merged {
		t.Errorf("two people's values of a field that nothing derives: %v, and nobody is told", out.Kind)
	}
}

// Masters of an earlier release let an admin have quantities be whole numbers.
func TestBusiness_CountsWholeNumbers(t *testing.T) {
	entities := catalog.Entities()
	for _, e := range entities {
		for _, f := range e.Fields {
			if e.Name == "order_line" && f.Name == "quantity" {
				f.Kind = crm.Integer
			}
		}
	}
	o := newOffice(t, entities...)
	o.must(o.do("create order/o account=acme order_date=2026-01-05", "create order_line/1 order=o quantity=3 unit_price=5_EUR"))
	o.want("order/o", "total=15.00_EUR")
}

// Two people who have not seen each other's edits change the lines of one order, and one
// of them its total: nobody has lost anything, so nobody is asked.
func TestBusiness_NothingDerivedIsInConflict(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create order/o account=acme order_date=2026-01-05", "create order_line/1 order=o quantity=1 unit_price=1_EUR"))
	seen := o.head()
	o.must(o.doAs(2, seen, "create order_line/2 order=o quantity=1 unit_price=2_EUR"))
	o.must(o.doAs(3, seen, "create order_line/3 order=o quantity=1 unit_price=4_EUR", "edit order/o total=5_EUR"))
	o.must(o.doAs(4, seen, "edit order/o total=9_EUR"))
	o.want("order/o", "total=7.00_EUR")
	o.must(o.doAs(5, seen, "delete order/o"))

	o.rules = nil // as masters of an earlier release decide
	o.must(o.do("create order/p account=acme order_date=2026-01-05", "create order_line/4 order=p quantity=1 unit_price=1_EUR"))
	seen = o.head()
	o.must(o.doAs(2, seen, "edit order/p total=1_EUR"))
	o.rules = derive.Business{}
	o.must(o.doAs(3, seen, "edit order/p total=2_EUR"))
	o.want("order/p", "total=1.00_EUR")
	o.want("order_line/4", "amount=1.00_EUR")
}

func TestBusiness_Refuses(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create order/o account=acme order_date=2026-01-05 number=O-1", "create order_line/1 order=o quantity=1 unit_price=1_EUR"))
	for _, c := range []struct{ op, want string }{
		{"create order_line/2 order=o quantity=1 unit_price=1_USD", "order O-1: currency: there are amounts in"},
		{"create order_line/2 order=o quantity=1 unit_price=1_EUR discount=10", "order O-1: discount: 10 is more than"},
		{"edit order/o discount=1.5", "order O-1: discount: 1.5 is more than"},
		{"create order_line/2 order=o quantity=1000000000 unit_price=1000000000_EUR", "order O-1: total: an amount"},
	} {
		if out := o.do(c.op); out.Kind != crm.Rejected || out.Code != crm.CodeInvalid || !strings.Contains(out.Message, c.want) {
			t.Errorf("%s: %v %s: %s", c.op, out.Kind, out.Code, out.Message)
		}
	}
	o.want("order/o", "total=1.00_EUR")
}

// An earlier release took orders in two currencies. They can be mended one edit at a time,
// deleted and restored, and no edit is refused for what another has brought.
func TestBusiness_MendsWhatAnEarlierReleaseTook(t *testing.T) {
	o := newOffice(t)
	o.rules = nil
	o.must(o.do("create order/o account=acme order_date=2026-01-05 total=9_EUR", "create order_line/1 order=o quantity=1 unit_price=1_EUR", "create order_line/2 order=o quantity=1 unit_price=2_EUR",
		"create order_line/3 order=o quantity=1 unit_price=3_USD", "create order_line/4 order=o quantity=1 unit_price=4_USD"))
	o.rules = derive.Business{}
	o.must(o.do("edit order_line/1 quantity=2"))
	o.must(o.do("delete order/o"))
	o.must(o.do("restore order/o"))
	o.must(o.do("delete order_line/4"))
	o.want("order/o", "total=9_EUR")
	o.must(o.do("edit order_line/3 unit_price=3_EUR"))
	o.want("order/o", "total=7.00_EUR")
	if out := o.do("restore order_line/4"); out.Kind != crm.Rejected {
		t.Errorf("a line in another currency came back: %v", out.Kind)
	}
}

// One more line has all of the document's read.
func BenchmarkBusiness_ALineMore(b *testing.B) {
	for _, lines := range []int{10, 1000, derive.MaxLines / 2} {
		b.Run(fmt.Sprint(lines), func(b *testing.B) {
			o := newOffice(b)
			o.must(o.do("create order/o account=acme order_date=2026-01-05"))
			for n := 0; n < lines; {
				var ops []string
				for range min(500, lines-n) {
					n++
					ops = append(ops, fmt.Sprintf("create order_line/%d order=o quantity=3 unit_price=12.95_EUR tax_rate=20", n))
				}
				o.must(o.do(ops...))
			}
			for i := 0; b.Loop(); i++ {
				o.must(o.do(fmt.Sprintf("edit order_line/1 quantity=%d", 5+i%2)))
			}
		})
	}
}

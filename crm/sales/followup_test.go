package sales_test

import (
	"cmp"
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
	"github.com/tradepost-crm/tradepost/store"
)

// A shop decides edits in a store as a master does. Records are called entity/alias.
type shop struct {
	testing.TB
	db  *store.DB
	seq crm.Seq
	ids map[string]crm.RecordID
}

func newShop(t testing.TB) *shop {
	db, err := store.Open(filepath.Join(t.TempDir(), "master.db"), store.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	s := &shop{TB: t, db: db, ids: map[string]crm.RecordID{}}
	for _, r := range catalog.Requests("system") {
		s.decide(r.Ops)
	}
	s.create("account/acme", "name=Acme")
	s.create("product/net", "code=NET", "name=Net")
	return s
}

func (s *shop) id(name string) crm.RecordID {
	if s.ids[name].IsZero() {
		s.ids[name] = crm.RecordID{15: 1}.Derive(name)
	}
	return s.ids[name]
}

func (s *shop) decide(ops []crm.Op) {
	s.Helper()
	s.seq++
	err := s.db.Update(func(tx *store.Tx) error {
		dec, err := decide.Decide(tx, &crm.Mutation{Node: 1, Seq: s.seq, Actor: "ana", Intent: "test", Ops: ops},
			decide.Env{Rev: crm.Rev(s.seq), HLC: crm.NewHLC(int64(s.seq) * 1000), Site: "hq", Home: crm.FirstTerritory, Admin: true, Business: derive.Business{}})
		if err == nil && dec.Outcome.Kind != crm.Accepted {
			s.Fatalf("%v %s: %s", dec.Outcome.Kind, dec.Outcome.Code, dec.Outcome.Message)
		}
		for _, r := range dec.Writes {
			if err == nil {
				err = tx.Put(r)
			}
		}
		if err == nil {
			err = tx.SetRev(crm.Rev(s.seq))
		}
		return err
	})
	if err != nil {
		s.Fatal(err)
	}
}

func (s *shop) view(fn func(*store.Tx)) {
	s.Helper()
	if err := s.db.View(func(tx *store.Tx) error { fn(tx); return nil }); err != nil {
		s.Fatal(err)
	}
}

// create makes a record, or fills what is empty in it.
func (s *shop) create(name string, fields ...string) { s.write(crm.OpFill, name, fields...) }
func (s *shop) edit(name string, fields ...string)   { s.write(crm.OpPatch, name, fields...) }

func (s *shop) write(kind crm.OpKind, name string, fields ...string) {
	s.Helper()
	entity, _, _ := strings.Cut(name, "/")
	op := crm.Op{Kind: kind, Record: s.id(name), Seen: crm.Token{Rev: crm.Rev(s.seq)}}
	s.view(func(tx *store.Tx) {
		e := tx.Schema().Entity(entity)
		op.Entity = e.ID
		for _, text := range fields {
			field, text, _ := strings.Cut(text, "=")
			f := e.Field(field)
			v := crm.LinkValue(s.id(f.Target + "/" + text))
			if f.Kind != crm.Link {
				var err error
				if v, err = f.ParseText(text); err != nil {
					s.Fatal(err)
				}
			}
			op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
		}
	})
	s.decide([]crm.Op{op})
}

// follow makes a document of another; lines are "1=3" or "1".
func (s *shop) follow(from, to string, f sales.FollowUp, lines ...string) error {
	s.Helper()
	for {
		e, err := s.plan(from, to, f, lines...)
		if err != nil {
			return err
		}
		s.decide(e.Ops)
		if !e.More {
			return nil
		}
	}
}

func (s *shop) plan(from, to string, f sales.FollowUp, lines ...string) (sales.Edit, error) {
	s.Helper()
	entity, _, _ := strings.Cut(from, "/")
	f.Make, _, _ = strings.Cut(to, "/")
	f.By, f.Today = cmp.Or(f.By, to), crm.DateValue(time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC))
	for _, l := range lines {
		p := sales.Portion{}
		line, quantity, exact := strings.Cut(l, "=")
		if p.Line = line; exact {
			n, err := (&crm.Field{Kind: crm.Decimal}).ParseText(quantity)
			if err != nil {
				s.Fatal(err)
			}
			p.Quantity = n
		}
		f.Portions = append(f.Portions, p)
	}
	var e sales.Edit
	var err error
	s.view(func(tx *store.Tx) {
		if f.From, err = tx.Record(tx.Schema().Entity(entity).ID, s.id(from)); err == nil {
			e, err = f.Edit(tx)
		}
	})
	if err == nil {
		s.ids[to] = e.Made.ID
		for i := range e.Ops {
			e.Ops[i].Seen.Rev = crm.Rev(s.seq)
		}
	}
	return e, err
}

func (s *shop) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *shop) refused(err error, code crm.Code, says string) {
	s.Helper()
	if crm.CodeOf(err) != code || !strings.Contains(err.Error(), says) {
		s.Errorf("%v, want %s with %q", err, code, says)
	}
}

func (s *shop) want(name string, fields ...string) {
	s.Helper()
	entity, _, _ := strings.Cut(name, "/")
	s.view(func(tx *store.Tx) {
		e := tx.Schema().Entity(entity)
		r, err := tx.Record(e.ID, s.id(name))
		if r == nil || err != nil {
			s.Fatalf("%s: %v", name, err)
		}
		for _, f := range fields {
			field, want, _ := strings.Cut(f, "=")
			if got := r.Value(e.Field(field).ID).String(); got != want {
				s.Errorf("%s: %s is %q, want %q", name, field, got, want)
			}
		}
	})
}

// lines returns the quantities of a document's lines by their numbers.
func (s *shop) lines(name string) string {
	s.Helper()
	entity, _, _ := strings.Cut(name, "/")
	all := [10]string{}
	s.view(func(tx *store.Tx) {
		e := tx.Schema().Entity(entity + "_line")
		for l, err := range tx.Children(crm.Child{Entity: e, Field: e.Field(entity)}, s.id(name)) {
			s.must(err)
			n := l.Value(e.Field("line_number").ID)
			all[n.Int()] = n.String() + "=" + l.Value(e.Field("quantity").ID).String()
		}
	})
	return strings.Join(strings.Fields(strings.Join(all[:], " ")), " ")
}

func TestFollowUp_AQuoteBecomesAnOrderOnce(t *testing.T) {
	s := newShop(t)
	s.create("quote/q", "account=acme", "quote_date=2026-02-01", "discount=0.1", "freight=5 EUR", "payment_terms=30 days", "description=By sea")
	s.create("quote_line/1", "quote=q", "line_number=1", "product=net", "quantity=3", "unit_price=10 EUR", "discount=0.5", "tax_rate=23")
	s.create("quote_line/2", "quote=q", "line_number=2", "description=With love", "quantity=0")
	s.must(s.follow("quote/q", "order/o", sales.FollowUp{}))
	s.want("quote/q", "status=closed_accepted", "total=21.61 EUR")
	s.want("order/o", "status=confirmed", "order_date=2026-03-01", "total=21.61 EUR", "payment_terms=30 days", "description=By sea", "quote="+s.id("quote/q").String())
	if got := s.lines("order/o"); got != "1=3 2=0" {
		t.Errorf("the order has the lines %s", got)
	}
	if s.id("order/o") != s.id("quote/q").Derive("order") {
		t.Error("the order's id does not follow from the quote's")
	}
	s.refused(s.follow("quote/q", "order/again", sales.FollowUp{}), crm.CodeExists, "it has become the order")

	s.decide([]crm.Op{{Kind: crm.OpDelete, Entity: catalog.Order, Record: s.id("quote/q").Derive("order"), Seen: crm.Token{Rev: crm.Rev(s.seq)}}})
	s.refused(s.follow("quote/q", "order/again", sales.FollowUp{}), crm.CodeDeleted, "restore that")

	s.create("quote/lost", "account=acme", "quote_date=2026-02-01", "status=closed_lost")
	s.refused(s.follow("quote/lost", "order/lost", sales.FollowUp{}), crm.CodeTransition, "closed_lost")
	s.create("quote/headers", "account=acme", "quote_date=2026-02-01", "total=70 EUR")
	s.must(s.follow("quote/headers", "order/headers", sales.FollowUp{}))
	s.want("order/headers", "total=70 EUR")
}

// An order that is too long for one edit is a draft until all of it is there, and who was
// interrupted goes on.
func TestFollowUp_MakesALongOrder(t *testing.T) {
	s := newShop(t)
	s.create("quote/q", "account=acme", "quote_date=2026-02-01")
	e, lines := (*crm.Entity)(nil), []crm.Op(nil)
	s.view(func(tx *store.Tx) { e = tx.Schema().Entity("quote_line") })
	for i := range 700 {
		op := crm.Op{Kind: crm.OpFill, Entity: e.ID, Record: s.id(fmt.Sprint("quote_line/", i))}
		for name, v := range map[string]crm.Value{"quote": crm.LinkValue(s.id("quote/q")), "line_number": crm.IntegerValue(int64(i)), "description": crm.TextValue(strings.Repeat("net ", 10)),
			"quantity": crm.DecimalValue(1, 0, ""), "unit_price": crm.DecimalValue(1, 0, "EUR")} {
			op.Cells = append(op.Cells, crm.Input{Field: e.Field(name).ID, Value: v})
		}
		lines = append(lines, op)
	}
	for part := range slices.Chunk(lines, 300) {
		s.decide(part)
	}
	first, err := s.plan("quote/q", "order/o", sales.FollowUp{})
	s.must(err)
	s.decide(first.Ops)
	s.want("order/o", "status=draft")
	s.want("quote/q", "status=draft")
	s.must(s.follow("quote/q", "order/o", sales.FollowUp{}))
	s.want("order/o", "status=confirmed", "total=700.00 EUR")
	s.want("quote/q", "status=closed_accepted")
	s.refused(s.follow("quote/q", "order/o", sales.FollowUp{}), crm.CodeExists, "go on there")
	s.refused(s.follow("order/o", "invoice/i", sales.FollowUp{}), crm.CodeTooLarge, "at a time")
}

// newOrder returns a shop with a confirmed order of ten nets and a case, less a discount of one euro.
func newOrder(t testing.TB) *shop {
	s := newShop(t)
	s.create("order/o", "account=acme", "order_date=2026-02-01", "status=confirmed", "freight=5 EUR")
	s.create("order_line/1", "order=o", "line_number=1", "product=net", "quantity=10", "unit_price=10 EUR")
	s.create("order_line/2", "order=o", "line_number=2", "description=Case", "quantity=1", "amount=7 EUR")
	s.create("order_line/3", "order=o", "line_number=3", "description=Voucher", "quantity=-1", "unit_price=1 EUR")
	return s
}

func TestFollowUp_ShipsWhatIsLeft(t *testing.T) {
	s := newOrder(t)
	s.refused(s.follow("order/o", "shipment/x", sales.FollowUp{}, "1=11"), crm.CodeInvalid, "11 wanted, 10 left")
	s.refused(s.follow("order/o", "shipment/x", sales.FollowUp{}, "1=-1"), crm.CodeInvalid, "-1 wanted, 10 left")
	s.refused(s.follow("order/o", "shipment/x", sales.FollowUp{}, "4"), crm.CodeNotFound, `no line "4"`)
	s.must(s.follow("order/o", "shipment/a", sales.FollowUp{}, "1=4"))
	s.want("shipment/a", "status=in_transit", "shipped_date=2026-03-01", "freight=")
	s.want("order/o", "shipment_status=partly", "status=confirmed")
	s.must(s.follow("order/o", "shipment/b", sales.FollowUp{}))
	if a, b := s.lines("shipment/a"), s.lines("shipment/b"); a != "1=4" || b != "1=6 2=1" {
		t.Errorf("shipments of %s and %s", a, b)
	}
	s.want("order/o", "shipment_status=all", "status=shipped", "shipped_date=2026-03-01")
	s.refused(s.follow("order/o", "shipment/c", sales.FollowUp{}), crm.CodeTransition, "nothing of it can be shipped")
}

// Who has lost the answer asks again: no second parcel comes of it.
func TestFollowUp_MakesOnceWhatIsAskedTwice(t *testing.T) {
	s := newOrder(t)
	ana := sales.FollowUp{By: "ana"}
	s.must(s.follow("order/o", "shipment/a", ana, "1=2"))
	s.refused(s.follow("order/o", "shipment/b", ana, "1=2.0"), crm.CodeExists, "say in a field what is different")
	s.want("order_line/1", "shipped=2")
	s.must(s.follow("order/o", "shipment/b", sales.FollowUp{By: "rui"}, "1=2"))
	s.must(s.follow("order/o", "shipment/c", sales.FollowUp{By: "ana", With: []crm.Input{{Field: 29, Value: crm.TextValue("The second box")}}}, "1=2"))
	s.want("order_line/1", "shipped=6")

	// The second press of a button comes before the first is decided.
	first, err := s.plan("order/o", "shipment/2", ana, "2")
	s.must(err)
	second, err := s.plan("order/o", "shipment/2", ana, "2")
	s.must(err)
	s.decide(first.Ops)
	s.decide(second.Ops)
	s.want("order/o", "shipment_status=partly")
	s.want("order_line/2", "shipped=1")

	// What is left after the same quantity was shipped is something else.
	s.must(s.follow("order/o", "invoice/a", sales.FollowUp{By: "ana", Shipped: true}))
	s.must(s.follow("order/o", "shipment/d", ana, "1=4"))
	s.edit("shipment/d", "status=failed")
	s.edit("shipment/d", "status=cancelled")
	s.must(s.follow("order/o", "shipment/e", ana, "1=4"))
	s.want("order_line/1", "shipped=10", "invoiced=6")
	s.must(s.follow("order/o", "invoice/b", ana, "1=3"))
	s.refused(s.follow("order/o", "invoice/c", ana, "1=3"), crm.CodeExists, "invoiced before") // and not: 1 left
	s.edit("invoice/b", "status=void")
	s.must(s.follow("order/o", "invoice/c", ana, "1=3"))
}

// An order that was half shipped when it was imported goes on from there.
func TestFollowUp_GoesOnFromAnImport(t *testing.T) {
	s := newOrder(t)
	s.edit("order_line/1", "shipped=3")
	s.must(s.follow("order/o", "shipment/a", sales.FollowUp{}))
	if got := s.lines("shipment/a"); got != "1=7 2=1" {
		t.Errorf("a shipment of %s", got)
	}
	s.want("order_line/1", "shipped=10")
	s.want("order/o", "shipment_status=all", "status=shipped")

	s.create("order/p", "account=acme", "order_date=2026-02-01", "status=confirmed")
	s.create("order_line/p", "order=p", "line_number=1", "quantity=2")
	s.create("shipment/p", "order=p", "carrier=CTT", "tracking_number=RR1")
	s.refused(s.follow("order/p", "shipment/q", sales.FollowUp{}), crm.CodeInvalid, "does not say which lines")
	s.must(s.follow("order/p", "shipment/q", sales.FollowUp{}, "1"))

	s.create("order/header", "account=acme", "order_date=2026-02-01", "status=confirmed", "total=70 EUR")
	s.must(s.follow("order/header", "invoice/all", sales.FollowUp{}))
	s.want("invoice/all", "total=70 EUR")
	s.refused(s.follow("order/header", "invoice/again", sales.FollowUp{}), crm.CodeInvalid, "it has no lines, and all of it was invoiced")
}

func TestFollowUp_InvoicesAndCredits(t *testing.T) {
	s := newOrder(t)
	s.refused(s.follow("order/o", "invoice/x", sales.FollowUp{Shipped: true}), crm.CodeInvalid, "nothing is left")
	s.must(s.follow("order/o", "shipment/a", sales.FollowUp{}, "1=4"))
	s.must(s.follow("order/o", "invoice/a", sales.FollowUp{Shipped: true}))
	s.want("invoice/a", "status=issued", "total=45.00 EUR", "freight=5 EUR", "invoice_date=2026-03-01")
	s.want("order/o", "invoice_status=partly")
	s.must(s.follow("order/o", "invoice/b", sales.FollowUp{}))
	if got := s.lines("invoice/b"); got != "1=6 2=1 3=-1" {
		t.Errorf("an invoice of %s", got)
	}
	s.want("invoice/b", "total=66.00 EUR", "freight=")
	s.want("order/o", "invoice_status=all", "total=111.00 EUR")
	s.refused(s.follow("order/o", "invoice/c", sales.FollowUp{}), crm.CodeInvalid, "nothing is left that could be invoiced")
	s.edit("invoice/b", "status=void")
	s.must(s.follow("order/o", "invoice/c", sales.FollowUp{}))
	s.want("invoice/c", "total=66.00 EUR")

	s.must(s.follow("invoice/a", "credit_note/a", sales.FollowUp{}, "1=1"))
	s.want("credit_note/a", "total=10.00 EUR")
	s.want("invoice/a", "credited=10.00 EUR", "balance=35.00 EUR")
	s.must(s.follow("invoice/c", "credit_note/c", sales.FollowUp{}))
	s.want("invoice/c", "balance=0.00 EUR", "payment_status=settled")
	s.refused(s.follow("invoice/b", "credit_note/b", sales.FollowUp{}), crm.CodeTransition, "void")
}

// Who stands for the first invoice pays the freight too; it comes back with the last goods.
func TestFollowUp_FreightIsPaidOnce(t *testing.T) {
	s := newOrder(t)
	s.must(s.follow("order/o", "invoice/a", sales.FollowUp{}, "1=4"))
	s.must(s.follow("order/o", "invoice/b", sales.FollowUp{}))
	s.edit("invoice/a", "status=void")
	s.must(s.follow("order/o", "invoice/c", sales.FollowUp{}))
	s.want("invoice/c", "freight=5 EUR", "total=45.00 EUR")
	s.must(s.follow("invoice/c", "credit_note/a", sales.FollowUp{}, "1=1"))
	s.want("credit_note/a", "freight=")
	s.must(s.follow("invoice/c", "credit_note/b", sales.FollowUp{}))
	s.want("credit_note/b", "freight=5 EUR")
	s.want("invoice/c", "balance=0.00 EUR", "payment_status=settled")
}

// Whatever is rounded, the invoices of an order come to its total, and the credit notes of
// an invoice to that of the invoice.
func TestFollowUp_PartsComeToTheWhole(t *testing.T) {
	s := newShop(t)
	n := 0
	decimal := func(t *rapid.T, name string, least, most int, scale uint8) string {
		return crm.DecimalValue(int64(rapid.IntRange(least, most).Draw(t, name)), scale, "").String()
	}
	rapid.Check(t, func(t *rapid.T) {
		n++
		at := func(entity string, i int) string { return fmt.Sprintf("%s/%d.%d", entity, n, i) }
		currency := rapid.SampledFrom([]string{" EUR", " JPY", " KWD"}).Draw(t, "currency")
		s.create(at("order", 0), "account=acme", "order_date=2026-02-01", "status=confirmed", "freight="+decimal(t, "freight", 0, 999, 2)+currency,
			"freight_tax_rate=23", "discount="+decimal(t, "discount", 0, 90, 2), fmt.Sprint("tax_included=", rapid.Bool().Draw(t, "included")))
		lines := rapid.IntRange(1, 4).Draw(t, "lines")
		for i := 1; i <= lines; i++ {
			s.create(at("order_line", i), fmt.Sprintf("order=%d.0", n), fmt.Sprint("line_number=", i), "quantity="+decimal(t, "quantity", 3, 99, 1), "unit_price="+decimal(t, "price", 1, 99999, 3)+currency,
				"discount="+decimal(t, "discount", 0, 99, 2), "tax_rate="+rapid.SampledFrom([]string{"0", "6", "23", "7.7"}).Draw(t, "tax"))
		}
		// parts makes documents of some of each line, and then of all that is left.
		parts := func(from, to string) {
			for i := 1; i <= lines; i++ {
				if rapid.Bool().Draw(t, "apart") {
					s.must(s.follow(from, at(to, i), sales.FollowUp{}, fmt.Sprint(i, "=0.1")))
				}
			}
			s.must(s.follow(from, at(to, 0), sales.FollowUp{}))
			entity, _, _ := strings.Cut(from, "/")
			s.view(func(tx *store.Tx) {
				of, made, sum := tx.Schema().Entity(entity), tx.Schema().Entity(to), crm.Value{}
				for r, err := range tx.Children(crm.Child{Entity: made, Field: made.Field(entity)}, s.id(from)) {
					s.must(err)
					sum, _ = crm.Add(sum, r.Value(made.Field("total").ID))
				}
				r, err := tx.Record(of.ID, s.id(from))
				s.must(err)
				if want := r.Value(of.Field("total").ID); !sum.Equal(want) {
					t.Fatalf("the %ss of %s come to %v, want %v", to, from, sum, want)
				}
			})
		}
		parts(at("order", 0), "invoice")
		parts(at("invoice", 0), "credit_note")
	})
}

// A few cents that somebody has let a customer off are no rounding.
func TestFollowUp_LeavesAChangedPrice(t *testing.T) {
	s := newOrder(t)
	s.must(s.follow("order/o", "invoice/a", sales.FollowUp{}, "2"))
	s.ids["invoice_line/a"] = s.id("invoice/a").Derive(s.id("order_line/2").String())
	s.edit("invoice_line/a", "amount=6.95 EUR")
	s.must(s.follow("order/o", "invoice/b", sales.FollowUp{}))
	s.want("invoice/b", "total=99.00 EUR")
}

// A part of a line that has an amount and no price has none that is right.
func TestFollowUp_DoesNotDivideAmounts(t *testing.T) {
	s := newOrder(t)
	s.create("order_line/4", "order=o", "line_number=4", "quantity=3", "amount=10 EUR")
	s.refused(s.follow("order/o", "invoice/x", sales.FollowUp{}, "4=1"), crm.CodeInvalid, "take all of it")
	s.must(s.follow("order/o", "shipment/x", sales.FollowUp{}, "4=1"))
}

package derive_test

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// A fixture decides mutations against a store, like a master. Records are named entity/alias.
type fixture struct {
	intent    string        // of the next edits; "" is an ordinary edit
	utcOffset crm.UTCOffset // of the author
	testing.TB
	db       *store.DB
	schema   *crm.Schema
	seq      crm.Seq
	rules    decide.Business
	writable func(crm.TerritoryID) bool // territories that the author's site can write; nil for all
	site     string                     // site of the edits; "" for head office
	fixedIDs map[string]crm.RecordID    // by record name, the IDs that are determined by a record's values (see derive.FixedID)

	versioned  bool // mutations state the schema and the revision that their node had
	sequential bool // every site has seen all edits, so it refuses one that breaks an invariant
}

func newFixture(tb testing.TB, custom ...*crm.Entity) *fixture {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), "master.db")
	if len(custom) > 0 {
		fx := openFixture(tb, path, 0)
		fx.install(custom...)
		return fx
	}
	initialState.once.Do(func() {
		fx := openFixture(tb, path+".initial", 0)
		fx.install()
		file, err := os.ReadFile(fx.db.Path())
		if err != nil {
			tb.Fatal(err)
		}
		initialState.file, initialState.seq = file, fx.seq
	})
	if err := os.WriteFile(path, initialState.file, 0o600); err != nil {
		tb.Fatal(err)
	}
	return openFixture(tb, path, initialState.seq)
}

// initialState is what fixtures without custom entities start from. Installing the catalog costs more than most tests.
var initialState struct {
	once sync.Once
	file []byte
	seq  crm.Seq
}

func openFixture(tb testing.TB, path string, seq crm.Seq) *fixture {
	tb.Helper()
	db, err := store.Open(path, store.Options{NoSync: true, GrowBytes: 128 << 10})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { db.Close() })
	fx := &fixture{TB: tb, db: db, seq: seq, rules: derive.Business{}, fixedIDs: map[string]crm.RecordID{}}
	fx.view(func(tx *store.Tx) { fx.schema = tx.Schema() })
	return fx
}

// install defines the custom entities and the built-in ones with other names, and creates the account acme.
func (fx *fixture) install(custom ...*crm.Entity) {
	fx.Helper()
	var steps [][]crm.Op
	defined := map[string]bool{}
	for _, e := range append(custom, catalog.Entities()...) {
		if defined[e.Name] {
			continue
		}
		defined[e.Name] = true
		for _, f := range e.Fields {
			f.Immutable = f.Immutable && f.Kind != crm.Link // allow moving lines, as an admin could
		}
		steps = append(steps, crm.MetadataOps(e))
	}
	for _, ops := range crm.PackEdits(steps) {
		fx.mustAccept(fx.decide(1, crm.Pending, ops...))
	}
	fx.mustAccept(fx.do("create account/acme name=Acme"))
}

func idOf(name string) crm.RecordID {
	sum := sha256.Sum256([]byte(name))
	id := crm.RecordID(sum[:16])
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80
	return id
}

func (fx *fixture) id(name string) crm.RecordID {
	if id, ok := fx.fixedIDs[name]; ok {
		return id
	}
	return idOf(name)
}

// op parses "create entity/alias field=value …". The value of a link is an alias.
func (fx *fixture) op(text string) crm.Op {
	fx.Helper()
	words := strings.Fields(text)
	entity, _, _ := strings.Cut(words[1], "/")
	e := fx.schema.Entity(entity)
	kinds := map[string]crm.OpKind{"create": crm.OpCreate, "edit": crm.OpPatch, "delete": crm.OpDelete, "restore": crm.OpRestore}
	op := crm.Op{Kind: kinds[words[0]], Entity: e.ID, Record: fx.id(words[1])}
	for _, w := range words[2:] {
		name, s, _ := strings.Cut(w, "=")
		f := e.Field(name)
		if f == nil {
			fx.Fatalf("%s has no field %s", entity, name)
		}
		v := crm.LinkValue(idOf(f.Target + "/" + s))
		if f.Kind != crm.Link || s == "" {
			var err error
			if v, err = f.ParseText(strings.ReplaceAll(s, "_", " ")); err != nil {
				fx.Fatal(err)
			}
		}
		op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
	}
	if id, ok := derive.FixedID(e, op.Cells); ok && op.Kind == crm.OpCreate {
		fx.fixedIDs[words[1]], op.Record = id, id
	}
	return op
}

// do decides one mutation whose author has seen all earlier changes.
func (fx *fixture) do(texts ...string) crm.Outcome {
	fx.Helper()
	return fx.doAs(1, crm.Pending, texts...)
}

func (fx *fixture) doAs(node crm.NodeID, seen crm.Rev, texts ...string) crm.Outcome {
	fx.Helper()
	var ops []crm.Op
	for _, t := range texts {
		ops = append(ops, fx.op(t))
	}
	return fx.decide(node, seen, ops...)
}

func (fx *fixture) decide(node crm.NodeID, seen crm.Rev, ops ...crm.Op) (out crm.Outcome) {
	fx.Helper()
	fx.seq++
	m := &crm.Mutation{Node: node, Seq: fx.seq, Actor: fmt.Sprint("clerk", node), Intent: cmp.Or(fx.intent, "test"), UTCOffset: fx.utcOffset, Ops: ops}
	if fx.versioned {
		m.Schema, m.KnownRev = fx.schema.Version, seen
	}
	for i := range ops {
		ops[i].BaseVersion.Rev = seen
	}
	err := fx.db.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		dec, err := decide.Decide(tx, m, decide.Env{
			Rev:      rev + 1,
			HLC:      crm.NewHLC(int64(fx.seq) * 1000),
			Site:     cmp.Or(fx.site, "hq"),
			Home:     crm.FirstTerritory,
			AtMaster: fx.site == "",
			Business: fx.rules,
			Writable: fx.writable,
		})
		if err != nil {
			return err
		}
		if fx.sequential && dec.Violation != nil {
			out = crm.Outcome{Kind: crm.Rejected, Code: dec.Violation.Code, Message: dec.Violation.Message}
			return nil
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
		fx.Fatal(err)
	}
	fx.view(func(tx *store.Tx) { fx.schema = tx.Schema() })
	return out
}

func (fx *fixture) view(fn func(*store.Tx)) {
	fx.Helper()
	if err := fx.db.View(func(tx *store.Tx) error { fn(tx); return nil }); err != nil {
		fx.Fatal(err)
	}
}

func (fx *fixture) headRev() (rev crm.Rev) {
	fx.view(func(tx *store.Tx) { rev, _ = tx.Rev() })
	return rev
}

func (fx *fixture) mustAccept(out crm.Outcome) {
	fx.Helper()
	if out.Kind != crm.Accepted {
		fx.Fatalf("%v %s: %s", out.Kind, out.Code, out.Message)
	}
}

// want checks field values, given as "total=12.00_EUR".
func (fx *fixture) want(name string, fields ...string) {
	fx.Helper()
	entity, _, _ := strings.Cut(name, "/")
	e := fx.schema.Entity(entity)
	fx.view(func(tx *store.Tx) {
		r, err := tx.Record(e.ID, fx.id(name))
		if r == nil || err != nil {
			fx.Fatalf("%s: %v", name, err)
		}
		for _, f := range fields {
			field, want, _ := strings.Cut(f, "=")
			if got := strings.ReplaceAll(r.Value(e.Field(field).ID).String(), " ", "_"); got != want {
				fx.Errorf("%s: %s is %q, want %q", name, field, got, want)
			}
		}
	})
}

func TestBusiness_TotalsTrackLines(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05 freight=5_EUR",
		"create order_line/1 order=o quantity=2 unit_price=10_EUR tax_rate=20",
		"create order_line/2 order=o quantity=1 unit_price=3.33_EUR discount=10"))
	fx.want("order_line/2", "amount=3.00_EUR")
	fx.want("order/o", "subtotal=23.00_EUR", "tax_amount=4.00_EUR", "total=32.00_EUR")
	fx.mustAccept(fx.do("create order_line/3 order=o quantity=1 unit_price=7_EUR"))
	fx.want("order/o", "total=39.00_EUR")
	fx.mustAccept(fx.do("edit order_line/1 quantity=1"))
	fx.want("order/o", "total=27.00_EUR")
	fx.mustAccept(fx.do("edit order/o discount=50"))
	fx.want("order/o", "subtotal=20.00_EUR", "discount_amount=10.00_EUR", "tax_amount=1.00_EUR", "total=16.00_EUR")
	fx.mustAccept(fx.do("delete order_line/3"))
	fx.want("order/o", "subtotal=13.00_EUR", "total=12.50_EUR")
	fx.mustAccept(fx.do("delete order/o"))
	fx.mustAccept(fx.do("restore order/o"))
	fx.want("order/o", "subtotal=13.00_EUR", "total=12.50_EUR")
	fx.mustAccept(fx.do("restore order_line/3"))
	fx.want("order/o", "subtotal=20.00_EUR", "total=16.00_EUR")
	fx.mustAccept(fx.do("delete order_line/1", "delete order_line/2", "delete order_line/3"))
	fx.want("order/o", "subtotal=0.00_EUR", "total=5.00_EUR")
}

func TestBusiness_MovingLineUpdatesBothDocuments(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/a account=acme order_date=2026-01-05",
		"create order_line/1 order=a quantity=1 unit_price=1_EUR",
		"create order_line/2 order=a quantity=1 unit_price=2_EUR",
		"create order/b account=acme order_date=2026-01-05",
		"create order_line/3 order=b quantity=1 unit_price=4_EUR"))
	fx.mustAccept(fx.do("edit order_line/2 order=b"))
	fx.want("order/a", "total=1.00_EUR")
	fx.want("order/b", "total=6.00_EUR")
}

// An import may contain documents without lines, or add the lines one by one after the document.
func TestBusiness_KeepsEnteredTotalWithoutLines(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05 total=99.95_EUR"))
	fx.mustAccept(fx.do("edit order/o freight=5_EUR"))
	fx.want("order/o", "total=99.95_EUR", "subtotal=")
	fx.mustAccept(fx.do("create order_line/1 order=o quantity=2 unit_price=10_EUR amount=1_EUR"))
	fx.want("order_line/1", "amount=20.00_EUR")
	fx.want("order/o", "total=25.00_EUR")
	fx.mustAccept(fx.do("edit order/o total=1_EUR description=rush"))
	fx.want("order/o", "total=25.00_EUR", "description=rush")
	fx.mustAccept(fx.do("create order_line/2 order=o quantity=3 amount=4.50_EUR"))
	fx.want("order_line/2", "amount=4.50_EUR")
	fx.want("order/o", "total=29.50_EUR")
}

// Lines may have quantities but no prices.
func TestBusiness_LinesWithoutPricesLeaveTheTotal(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05 total=99.95_EUR"))
	fx.mustAccept(fx.do("create order_line/1 order=o quantity=2"))
	fx.want("order/o", "total=99.95_EUR", "subtotal=")
	fx.mustAccept(fx.do("edit order_line/1 unit_price=10_EUR"))
	fx.want("order/o", "total=20.00_EUR", "subtotal=20.00_EUR")
	fx.mustAccept(fx.do("edit order_line/1 unit_price="))
	fx.want("order_line/1", "amount=")
	fx.want("order/o", "total=0.00_EUR")
}

func TestBusiness_InvoiceBalance(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create invoice/i account=acme invoice_date=2026-01-05 status=issued",
		"create invoice_line/1 invoice=i quantity=4 unit_price=25_EUR tax_rate=20"))
	fx.want("invoice/i", "total=120.00_EUR", "balance=120.00_EUR", "payment_status=open", "paid=0.00_EUR")
	fx.mustAccept(fx.do("create payment/p invoice=i payment_date=2026-01-07 amount=50_EUR"))
	fx.want("invoice/i", "balance=70.00_EUR", "payment_status=partly_paid", "paid=50.00_EUR")
	fx.mustAccept(fx.do("create credit_note/c invoice=i credit_date=2026-01-08",
		"create credit_note_line/1 credit_note=c quantity=1 unit_price=25_EUR tax_rate=20"))
	fx.want("credit_note/c", "total=30.00_EUR")
	fx.want("invoice/i", "balance=70.00_EUR")
	fx.mustAccept(fx.do("edit credit_note/c status=issued"))
	fx.want("invoice/i", "balance=40.00_EUR", "credited=30.00_EUR")
	fx.mustAccept(fx.do("create payment/q invoice=i payment_date=2026-01-09 amount=40"))
	fx.want("invoice/i", "balance=0.00_EUR", "payment_status=settled")
	fx.mustAccept(fx.do("delete payment/q"))
	fx.want("invoice/i", "balance=40.00_EUR", "payment_status=partly_paid")
	fx.wantRejected(fx.do("edit invoice_line/1 quantity=5"), crm.CodeIssued, "void or credit it")

	fx.mustAccept(fx.do("create invoice/old account=acme invoice_date=2020-01-05 total=100_EUR balance=40_EUR"))
	fx.want("invoice/old", "balance=40_EUR", "payment_status=")
	fx.mustAccept(fx.do("create invoice/new account=acme invoice_date=2020-01-05 total=100_EUR"))
	fx.want("invoice/new", "balance=100.00_EUR", "payment_status=open")
	fx.mustAccept(fx.do("create invoice/bare account=acme invoice_date=2020-01-05", "create payment/r invoice=bare payment_date=2026-01-09 amount=40_EUR"))
	fx.want("invoice/bare", "paid=40.00_EUR", "balance=", "payment_status=")
	fx.mustAccept(fx.do("edit invoice/new status=void"))
	fx.want("invoice/new", "balance=0.00_EUR", "payment_status=")
}

// A user who tracks payments in another system can enter the paid amount.
func TestBusiness_EnteredPaidAmount(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create invoice/i account=acme invoice_date=2026-01-05", "create invoice_line/1 invoice=i quantity=1 unit_price=100_EUR"))
	fx.mustAccept(fx.do("edit invoice/i paid=60_EUR"))
	fx.want("invoice/i", "paid=60_EUR", "balance=40.00_EUR", "payment_status=partly_paid")
	fx.mustAccept(fx.do("edit invoice_line/1 quantity=2"))
	fx.want("invoice/i", "paid=60_EUR", "balance=140.00_EUR")
	fx.mustAccept(fx.do("edit invoice/i payment_status=settled"))
	fx.want("invoice/i", "paid=60_EUR", "balance=0.00_EUR", "payment_status=settled")
	fx.mustAccept(fx.do("create payment/p invoice=i payment_date=2026-01-07 amount=50_EUR"))
	fx.want("invoice/i", "paid=250.00_EUR", "balance=-50.00_EUR", "payment_status=settled")
}

// A custom entity with a built-in name is not treated as the built-in entity.
func TestBusiness_IgnoresCustomEntities(t *testing.T) {
	fx := newFixture(t, &crm.Entity{ID: 500, Name: "payment", Label: "Payment", Home: crm.HomeShared, Title: []string{"amount"},
		Fields: []*crm.Field{{ID: 16, Name: "amount", Label: "Amount", Kind: crm.Text}}})
	fx.mustAccept(fx.do("create payment/p amount=much"))
	fx.mustAccept(fx.do("create invoice/i account=acme invoice_date=2026-01-05", "create invoice_line/1 invoice=i quantity=4 unit_price=25_EUR"))
	fx.want("invoice/i", "balance=100.00_EUR", "payment_status=open")
}

// A custom field may have a built-in name but accept different values.
func TestBusiness_SkipsIncompatibleFields(t *testing.T) {
	fx := newFixture(t, &crm.Entity{ID: 500, Name: "invoice", Label: "Invoice", Home: crm.HomeShared, Title: []string{"total"}, Fields: []*crm.Field{
		{ID: 16, Name: "total", Label: "Total", Kind: crm.Decimal, Money: true}, {ID: 17, Name: "balance", Label: "Balance", Kind: crm.Decimal},
		{ID: 18, Name: "payment_status", Label: "Payment", Kind: crm.Choice, Options: []crm.Option{{Value: "due"}, {Value: "done"}}}}})
	fx.mustAccept(fx.do("create invoice/i total=5_EUR"))
	fx.want("invoice/i", "balance=", "payment_status=")
	fx.mustAccept(fx.do("create payment/p invoice=i payment_date=2026-01-07 amount=5_EUR", "edit invoice/i payment_status=done"))
	fx.want("invoice/i", "payment_status=done")
	seen := fx.headRev()
	fx.mustAccept(fx.doAs(2, seen, "edit invoice/i payment_status=due"))
	if out := fx.doAs(3, seen, "edit invoice/i payment_status="); out.Kind != crm.Merged {
		t.Errorf("concurrent edits of a non-derived field: got %v, want a merge conflict", out.Kind)
	}
}

// An older schema may define quantities as integers.
func TestBusiness_IntegerQuantities(t *testing.T) {
	entities := catalog.Entities()
	for _, e := range entities {
		for _, f := range e.Fields {
			if e.Name == "order_line" && f.Name == "quantity" {
				f.Kind = crm.Integer
			}
		}
	}
	fx := newFixture(t, entities...)
	fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05", "create order_line/1 order=o quantity=3 unit_price=5_EUR"))
	fx.want("order/o", "total=15.00_EUR")
}

// Concurrent edits to an order's lines and derived total lose no data, so they cause no conflict.
func TestBusiness_DerivedFieldsNeverConflict(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05", "create order_line/1 order=o quantity=1 unit_price=1_EUR"))
	seen := fx.headRev()
	fx.mustAccept(fx.doAs(2, seen, "create order_line/2 order=o quantity=1 unit_price=2_EUR"))
	fx.mustAccept(fx.doAs(3, seen, "create order_line/3 order=o quantity=1 unit_price=4_EUR", "edit order/o total=5_EUR"))
	fx.mustAccept(fx.doAs(4, seen, "edit order/o total=9_EUR"))
	fx.want("order/o", "total=7.00_EUR")
	fx.mustAccept(fx.doAs(5, seen, "delete order/o"))

	fx.rules = withoutDerivations{}
	fx.mustAccept(fx.do("create order/p account=acme order_date=2026-01-05", "create order_line/4 order=p quantity=1 unit_price=1_EUR"))
	seen = fx.headRev()
	fx.mustAccept(fx.doAs(2, seen, "edit order/p total=1_EUR"))
	fx.rules = derive.Business{}
	fx.mustAccept(fx.doAs(3, seen, "edit order/p total=2_EUR"))
	fx.want("order/p", "total=1.00_EUR")
	fx.want("order_line/4", "amount=1.00_EUR")
}

func TestBusiness_RejectsInvalidDocuments(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05 number=O-1", "create order_line/1 order=o quantity=1 unit_price=1_EUR"))
	for _, c := range []struct{ op, want string }{
		{"create order_line/2 order=o quantity=1 unit_price=1_USD", "order O-1: currency: amounts are in both"},
		{"create order_line/2 order=o quantity=1000000000 unit_price=1000000000_EUR", "order O-1: total: an amount"},
	} {
		if out := fx.do(c.op); out.Kind != crm.Rejected || out.Code != crm.CodeInvalid || !strings.Contains(out.Message, c.want) {
			t.Errorf("%s: %v %s: %s", c.op, out.Kind, out.Code, out.Message)
		}
	}
	fx.want("order/o", "total=1.00_EUR")
}

// An existing order with mixed currencies can be fixed one edit at a time, deleted and restored. An edit
// is not rejected for an error that it did not introduce.
func TestBusiness_AllowsFixingInvalidDocument(t *testing.T) {
	fx := newFixture(t)
	fx.rules = withoutDerivations{}
	fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05 total=9_EUR",
		"create order_line/1 order=o quantity=1 unit_price=1_EUR", "create order_line/2 order=o quantity=1 unit_price=2_EUR",
		"create order_line/3 order=o quantity=1 unit_price=3_USD", "create order_line/4 order=o quantity=1 unit_price=4_USD"))
	fx.rules = derive.Business{}
	fx.mustAccept(fx.do("edit order_line/1 quantity=2"))
	fx.mustAccept(fx.do("delete order/o"))
	fx.mustAccept(fx.do("restore order/o"))
	fx.mustAccept(fx.do("delete order_line/4"))
	fx.want("order/o", "total=9_EUR")
	fx.mustAccept(fx.do("edit order_line/3 unit_price=3_EUR"))
	fx.want("order/o", "total=7.00_EUR")
	if out := fx.do("restore order_line/4"); out.Kind != crm.Rejected {
		t.Errorf("restoring a line in another currency: got %v, want a rejection", out.Kind)
	}
}

// Changing one line reads all lines of the document.
func BenchmarkBusiness_EditLine(b *testing.B) {
	for _, lines := range []int{10, 1000, derive.MaxLines / 2} {
		b.Run(fmt.Sprint(lines), func(b *testing.B) {
			fx := newFixture(b)
			fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05"))
			for n := 0; n < lines; {
				var ops []string
				for range min(500, lines-n) {
					n++
					ops = append(ops, fmt.Sprintf("create order_line/%d order=o quantity=3 unit_price=12.95_EUR tax_rate=20", n))
				}
				fx.mustAccept(fx.do(ops...))
			}
			for i := 0; b.Loop(); i++ {
				fx.mustAccept(fx.do(fmt.Sprintf("edit order_line/1 quantity=%d", 5+i%2)))
			}
		})
	}
}

// withoutDerivations stores records as they are entered, like the import of a complete archive.
type withoutDerivations struct{ derive.Business }

func (withoutDerivations) Derive(*decide.Draft) error   { return nil }
func (withoutDerivations) Validate(*decide.Draft) error { return nil }

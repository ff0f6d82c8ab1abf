package derive_test

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// newInventoryFixture returns a fixture with two sites and two products. Lisbon is allocated 10 units of
// "brass" and 4 of "rope".
func newInventoryFixture(t testing.TB) *fixture {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create site/lisbon name=lisbon", "create site/porto name=porto",
		"create product/brass code=BRASS name=Sextant", "create product/rope code=ROPE name=Rope"))
	fx.mustAccept(fx.do("create allocation/brass site=lisbon product=brass granted=10", "create allocation/rope site=lisbon product=rope granted=4"))
	return fx
}

// doAtSite decides a mutation made at the given site.
func (fx *fixture) doAtSite(site string, texts ...string) crm.Outcome {
	fx.Helper()
	fx.site = site
	defer func() { fx.site = "" }()
	return fx.do(texts...)
}

func (fx *fixture) wantRejected(out crm.Outcome, code crm.Code, message string) {
	fx.Helper()
	if out.Kind != crm.Rejected || out.Code != code || !strings.Contains(out.Message, message) {
		fx.Errorf("%v %s: %q, want %s with %q", out.Kind, out.Code, out.Message, code, message)
	}
}

func orderOps(name, status string, lines ...string) []string {
	ops := []string{"create order/" + name + " account=acme order_date=1970-01-01 status=" + status}
	for i, l := range lines {
		product, quantity, _ := strings.Cut(l, "=")
		ops = append(ops, fmt.Sprintf("create order_line/%s%d order=%s product=%s quantity=%s", name, i+1, name, product, quantity))
	}
	return ops
}

func TestEscrow_OrderReservesInventory(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "confirmed", "brass=6", "rope=1")...))
	fx.want("order/a", "site=lisbon", "approval=", "shortfall=")
	fx.want("order_line/a1", "held=6")
	fx.want("allocation/brass", "granted=10", "reserved=6", "free=4")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/a1 quantity=3"))
	fx.want("allocation/brass", "reserved=3", "free=7")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/a1 product=rope quantity=2"))
	fx.want("allocation/brass", "reserved=0", "free=10")
	fx.want("allocation/rope", "reserved=3", "free=1")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/a status=on_hold"))
	fx.want("allocation/rope", "reserved=3")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/a status=cancelled"))
	fx.want("allocation/rope", "reserved=0", "free=4")

	fx.mustAccept(fx.doAtSite("lisbon", orderOps("b", "draft", "brass=10")...))
	fx.want("allocation/brass", "free=10")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/b status=confirmed"))
	fx.want("allocation/brass", "free=0")
	fx.mustAccept(fx.doAtSite("lisbon", "delete order/b"))
	fx.want("allocation/brass", "free=10")
	fx.mustAccept(fx.doAtSite("lisbon", "restore order/b"))
	fx.want("allocation/brass", "free=0")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/b1 shipped=4"))
	fx.want("allocation/brass", "reserved=6", "shipped=4", "free=0")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/b status=shipped"))
	fx.want("allocation/brass", "reserved=0", "shipped=10", "free=0")
	fx.doAtSite("lisbon", "delete order_line/b1") // a collision, but applied
	fx.want("allocation/brass", "shipped=0", "free=10")
}

// An order uses the allocations of the site that created it, whichever site edits it, until head office
// reassigns it.
func TestEscrow_OrderUsesItsOwnSite(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.do("create allocation/porto site=porto product=brass granted=5"))
	fx.mustAccept(fx.doAtSite("lisbon", "create order/a account=acme order_date=1970-01-01 status=confirmed",
		"create order_line/1 order=a product=brass quantity=4 unit_price=10_EUR"))
	fx.mustAccept(fx.doAtSite("porto", "edit order_line/1 quantity=5", "edit order/a site=porto"))
	fx.want("order/a", "site=lisbon")
	fx.want("allocation/brass", "reserved=5")
	fx.want("allocation/porto", "reserved=")
	fx.mustAccept(fx.do("edit order/a site=porto"))
	fx.want("allocation/brass", "reserved=0", "free=10")
	fx.want("allocation/porto", "reserved=5", "free=0")
}

func TestEscrow_ShortfallNeedsApproval(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "confirmed", "brass=12", "rope=1")...))
	fx.want("order/a", "approval=waiting", "shortfall=Sextant:_not_enough_stock_at_lisbon")
	fx.want("allocation/brass", "reserved=", "free=10")
	fx.want("allocation/rope", "reserved=1")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/a1 quantity=10"))
	fx.want("order/a", "approval=", "shortfall=")
	fx.want("allocation/brass", "reserved=10", "free=0")
}

func TestEscrow_ApproveAndReject(t *testing.T) {
	fx := newInventoryFixture(t)
	for _, name := range []string{"a", "b", "c"} {
		fx.mustAccept(fx.doAtSite("lisbon", orderOps(name, "confirmed", "brass=12")...))
	}
	fx.wantRejected(fx.doAtSite("lisbon", "edit order/a approval=approved"), crm.CodeForbidden, "only head office can approve")
	fx.wantRejected(fx.do("edit order/a status=shipped"), crm.CodeApproval, "not enough stock")
	fx.mustAccept(fx.do("edit order/a approval=approved approval_reason=Fine"))
	fx.want("order/a", "approval=approved", "shortfall=", "approval_reason=Fine")
	fx.want("allocation/brass", "reserved=12", "free=-2")
	fx.mustAccept(fx.do("edit order/b approval=refused approval_reason=No"))
	fx.want("order/b", "status=draft", "approval=refused", "shortfall=", "approval_reason=No")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/b1 quantity=11"))
	fx.want("order/b", "approval=refused", "approval_reason=No")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/b status=confirmed"))
	fx.want("order/b", "approval=waiting", "approval_reason=", "shortfall=Sextant:_not_enough_stock_at_lisbon")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/a status=cancelled"))
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/b1 quantity=10"))
	fx.want("order/b", "approval=", "shortfall=")
	fx.want("allocation/brass", "reserved=10", "free=0")
	fx.wantRejected(fx.do("edit order/b approval=refused"), crm.CodeGuard, "no longer needs approval")

	// The branch ships an order without knowing that it needs approval. The edit is accepted, and the order
	// can then only be approved.
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/c status=shipped"))
	fx.want("order/c", "status=shipped", "approval=waiting")
	fx.want("allocation/brass", "reserved=10", "shipped=")
	fx.wantRejected(fx.do("edit order/c approval=refused"), crm.CodeGuard, "already shipped")
	fx.mustAccept(fx.do("edit order/c approval=approved"))
	fx.want("allocation/brass", "reserved=10", "shipped=12", "free=-12")
}

func TestEscrow_RejectionCollidesWithAnOfflineShipment(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "confirmed", "brass=12")...))
	var seen crm.Rev
	fx.view(func(tx *store.Tx) { seen, _ = tx.Rev() })
	fx.mustAccept(fx.do("edit order/a approval=refused"))

	fx.site, fx.versioned = "lisbon", true
	out := fx.doAs(2, seen, "create shipment/s order=a status=delivered", "create shipment_line/s shipment=s order_line=a1 quantity=12")
	fx.site, fx.versioned = "", false
	isReported := func() bool {
		return slices.Contains(fx.rows("review", "invariant", "status"), "rejected_order_unfulfilled open")
	}
	if out.Kind != crm.Merged || !isReported() {
		t.Fatalf("got %v %q, want a collision", out.Kind, out.Message)
	}
	fx.mustAccept(fx.do("edit order/a status=confirmed approval=approved"))
	if fx.want("order/a", "status=shipped"); isReported() {
		t.Error("the item is still open after the approval")
	}
}

func TestEscrow_OnlyHeadOfficeChangesGrants(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "confirmed", "brass=7")...))
	fx.wantRejected(fx.doAtSite("lisbon", "edit allocation/brass granted=99"), crm.CodeForbidden, "run the command against a master")
	fx.wantRejected(fx.doAtSite("porto", "create allocation/porto site=porto product=brass granted=1"), crm.CodeForbidden, "")
	fx.wantRejected(fx.do("edit allocation/brass granted=6"), crm.CodeGuard, "lisbon has reserved or used 1 more")
	fx.wantRejected(fx.do("create allocation/x site=lisbn product=brass granted=1"), crm.CodeNotFound, `no site "lisbn"`)
	fx.wantRejected(fx.do("create allocation/x site=porto product=brass granted=-1"), crm.CodeInvalid, "must not be negative")
	fx.mustAccept(fx.do("edit allocation/brass granted=7 reserved=0 free=100"))
	fx.want("allocation/brass", "granted=7", "reserved=7", "free=0")
	fx.mustAccept(fx.doAtSite("porto", orderOps("b", "confirmed", "brass=1000")...))
	fx.want("order/b", "approval=", "site=porto")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/a1 held=1"))
	fx.want("order_line/a1", "held=7")

	// While the allocation is deleted, the site's sales are unlimited, but its reserved and free quantities
	// are still updated.
	fx.mustAccept(fx.do("delete allocation/brass"))
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/a1 quantity=8"))
	fx.mustAccept(fx.do("restore allocation/brass"))
	fx.want("allocation/brass", "reserved=8", "free=-1")
}

func TestEscrow_Returns(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.do("create allocation/porto site=porto product=brass granted=0"))
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "confirmed", "brass=10")...))
	announce := []string{"create return_order/r order=a",
		"create return_order_line/1 return_order=r product=brass quantity=3",
		"create return_order_line/2 return_order=r product=brass quantity=1 condition=damaged"}
	fx.wantRejected(fx.do("create return_order/early order=a", "create return_order_line/early return_order=early product=brass quantity=1"),
		crm.CodeInvariant, "would be returned than was shipped")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/a status=shipped"))
	fx.mustAccept(fx.doAtSite("lisbon", announce...))
	fx.mustAccept(fx.doAtSite("porto", "edit return_order/r status=received"))
	fx.want("return_order/r", "site=porto")
	fx.want("return_order_line/1", "restocked=3")
	fx.want("return_order_line/2", "restocked=")
	fx.want("allocation/porto", "returned=3", "free=3")
	fx.want("allocation/brass", "shipped=10", "free=0")
	fx.wantRejected(fx.do("edit return_order_line/1 quantity=10"), crm.CodeInvariant, "would be returned than was shipped")
	fx.mustAccept(fx.doAtSite("porto", orderOps("b", "confirmed", "brass=2")...))
	fx.wantRejected(fx.doAtSite("porto", "delete return_order/r"), crm.CodeGuard, "porto has reserved or used 2 more")
	fx.mustAccept(fx.doAtSite("porto", "edit return_order_line/1 quantity=2"))
	fx.want("allocation/porto", "returned=2", "free=0")
	fx.wantRejected(fx.do("edit order_line/a1 quantity=2"), crm.CodeInvariant, "would be returned than was shipped")
	fx.mustAccept(fx.doAtSite("lisbon", "create return_order_line/3 return_order=r product=brass quantity=-5 condition=damaged"))
	fx.wantRejected(fx.do("create return_order_line/4 return_order=r product=brass quantity=11"), crm.CodeInvariant, "would be returned than was shipped")
}

// Deciding a return reads its order once, regardless of the number of lines.
func TestEscrow_ReturnCostIsLinear(t *testing.T) {
	fx := newInventoryFixture(t)
	lines := slices.Repeat([]string{"brass=1"}, 200)
	fx.mustAccept(fx.do("edit allocation/brass granted=200"))
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "shipped", lines...)...))
	ops := []string{"create return_order/r order=a"}
	for i := range lines {
		ops = append(ops, fmt.Sprintf("create return_order_line/%d return_order=r product=brass quantity=1", i))
	}
	fx.mustAccept(fx.doAtSite("lisbon", ops...))
	fx.view(func(tx *store.Tx) {
		c := countingView{View: tx}
		m := &crm.Mutation{Node: 1, Seq: 1 << 20, Actor: "ana", Ops: []crm.Op{fx.op("edit return_order/r status=received")}}
		m.Ops[0].BaseVersion.Rev = crm.Pending
		dec, err := decide.Decide(&c, m, decide.Env{Rev: 1 << 20, HLC: 1, Site: "lisbon", Home: crm.FirstTerritory, Business: fx.rules})
		if err != nil || dec.Outcome.Kind != crm.Accepted {
			t.Fatal(dec.Outcome, err)
		}
		if c.children > 10*len(lines) {
			t.Errorf("return with %d lines read %d child records, want at most 10 per line", len(lines), c.children)
		}
	})
}

// countingView is a View that counts the children that it yields.
type countingView struct {
	crm.View
	children int
}

func (c *countingView) Children(child crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for r, err := range c.View.Children(child, parent) {
			if c.children++; !yield(r, err) {
				return
			}
		}
	}
}

func (fx *fixture) merge(entity, merged, survivor string) {
	fx.Helper()
	fx.mustAccept(fx.decide(1, crm.Pending, crm.MergeOp(fx.schema.Entity(entity).ID, idOf(entity+"/"+merged), idOf(entity+"/"+survivor), crm.Version{})))
}

// A merge transfers quotas and reservations to the surviving record, and an unmerge restores them.
func TestEscrow_Merged(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.do("create product/old code=OLD name=Sextant", "create account/twin name=Acme"))
	fx.mustAccept(fx.do("create allocation/old site=lisbon product=old granted=5"))
	fx.mustAccept(fx.doAtSite("lisbon", "create order/a account=twin order_date=1970-01-01 status=confirmed total=80_EUR",
		"create order_line/1 order=a product=old quantity=5"))
	fx.merge("product", "old", "brass")
	fx.want("allocation/brass", "granted=15", "reserved=5", "free=10")
	fx.want("allocation/old", "granted=0", "reserved=0")
	fx.merge("account", "twin", "acme")
	fx.mustAccept(fx.do("restore product/old", "restore account/twin"))
	fx.want("order/a", "approval=")
	fx.want("allocation/brass", "granted=10", "reserved=0", "free=10")
	fx.want("allocation/old", "granted=5", "reserved=5", "free=0")
}

// A merge keeps shipped quantities and does not request approval again.
func TestEscrow_MergedAfterTheSale(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.do("create product/new code=NEW name=Sextant"))
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "shipped", "brass=8")...))
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("b", "confirmed", "brass=5")...))
	fx.mustAccept(fx.do("edit order/b approval=approved"))
	fx.seq += 3 * 86_400 // three days later
	fx.merge("product", "brass", "new")
	fx.fixedIDs["allocation/new"] = derive.AllocationID("lisbon", idOf("product/new"))
	fx.want("allocation/new", "granted=10", "reserved=5", "shipped=8", "free=-3")
	fx.want("order/b", "approval=approved")
}

// A branch that has not received a merge yet sells the product under its old ID.
func TestEscrow_OrderForMergedProduct(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.do("create product/old code=OLD name=Sextant"))
	fx.merge("product", "old", "brass")
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "confirmed", "old=7")...))
	fx.want("allocation/brass", "reserved=7", "free=3")
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("b", "confirmed", "old=4")...))
	fx.want("order/b", "approval=waiting")
}

// Imported orders that predate the allocation do not use it.
func TestEscrow_HistoricalOrdersReserveNothing(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.doAtSite("lisbon", "create order/a account=acme order_date=1969-12-31 status=shipped",
		"create order_line/1 order=a product=brass quantity=99"))
	fx.want("order/a", "approval=")
	fx.want("allocation/brass", "free=10")
	fx.mustAccept(fx.doAtSite("lisbon", "create order/b account=acme order_date=1969-12-31 status=confirmed",
		"create order_line/2 order=b product=brass quantity=99"))
	fx.want("order/b", "approval=waiting")
}

// An order placed before the allocation existed but shipped now uses the allocation.
func TestEscrow_ShippedAfterTheGrant(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.do("create product/tar code=TAR name=Tar"))
	fx.mustAccept(fx.doAtSite("lisbon", "create order/b account=acme order_date=1969-12-31 status=confirmed",
		"create order_line/2 order=b product=tar quantity=6"))
	fx.mustAccept(fx.do("create allocation/tar site=lisbon product=tar granted=10"))
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/b status=shipped"))
	fx.want("allocation/tar", "shipped=6", "free=4")
}

func TestEscrow_LineEdgeCases(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "confirmed", "brass=1", "rope=9")...))
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/a1 shipped=-2"))
	fx.want("allocation/brass", "reserved=1", "shipped=", "free=9")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/a1 quantity=0.001 shipped=0"))
	fx.wantRejected(fx.doAtSite("lisbon", "edit order_line/a1 quantity=9000000000000000000"), crm.CodeInvalid, "too large")
	fx.want("order/a", "approval=waiting")
	fx.mustAccept(fx.doAtSite("lisbon", "create order/b account=acme order_date=1970-01-01"))
	fx.mustAccept(fx.doAtSite("lisbon", "edit order_line/a2 order=b"))
	fx.want("order/a", "approval=", "shortfall=")
}

// BenchmarkEscrow_Import imports orders with and without quotas. One iteration is one line.
func BenchmarkEscrow_Import(b *testing.B) {
	for _, granted := range []bool{false, true} {
		b.Run(fmt.Sprint("granted=", granted), func(b *testing.B) {
			fx := newFixture(b)
			fx.mustAccept(fx.do("create site/lisbon name=lisbon", "create product/brass code=BRASS name=Sextant"))
			if granted {
				fx.mustAccept(fx.do("create allocation/brass site=lisbon product=brass granted=10000", "edit account/acme credit_limit=50000_EUR"))
			}
			m := &crm.Mutation{Node: 1, Seq: 1 << 20, Actor: "ana"}
			for i := range 50 {
				m.Ops = append(m.Ops, fx.op(fmt.Sprintf("create order/%d account=acme order_date=1970-01-01 status=confirmed", i)))
				for n := range 4 {
					m.Ops = append(m.Ops, fx.op(fmt.Sprintf("create order_line/%d.%d order=%d product=brass quantity=1 unit_price=3_EUR", i, n, i)))
				}
			}
			fx.view(func(tx *store.Tx) {
				for i := 0; b.Loop(); i++ {
					if i%200 != 0 {
						continue
					}
					dec, err := decide.Decide(tx, m, decide.Env{Rev: 1 << 20, HLC: 1, Site: "lisbon", Home: crm.FirstTerritory, Business: fx.rules})
					if err != nil || dec.Outcome.Kind != crm.Accepted {
						b.Fatal(dec.Outcome, err)
					}
				}
			})
		})
	}
}

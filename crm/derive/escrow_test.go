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

// newStock returns an office with two sites and two products, of which lisbon may promise
// 10 and 4 pieces.
func newStock(t testing.TB) *office {
	o := newOffice(t)
	o.must(o.do("create site/lisbon name=lisbon", "create site/porto name=porto", "create product/brass code=BRASS name=Sextant", "create product/rope code=ROPE name=Rope"))
	o.must(o.do("create allowance/brass site=lisbon product=brass granted=10", "create allowance/rope site=lisbon product=rope granted=4"))
	return o
}

// in has fn done by people of the site.
func (o *office) in(site string, texts ...string) crm.Outcome {
	o.Helper()
	o.site = site
	defer func() { o.site = "" }()
	return o.do(texts...)
}

func (o *office) refused(out crm.Outcome, code crm.Code, says string) {
	o.Helper()
	if out.Kind != crm.Rejected || out.Code != code || !strings.Contains(out.Message, says) {
		o.Errorf("%v %s: %q, want %s with %q", out.Kind, out.Code, out.Message, code, says)
	}
}

func order(name, status string, lines ...string) []string {
	ops := []string{"create order/" + name + " account=acme order_date=1970-01-01 status=" + status}
	for i, l := range lines {
		product, quantity, _ := strings.Cut(l, "=")
		ops = append(ops, fmt.Sprintf("create order_line/%s%d order=%s product=%s quantity=%s", name, i+1, name, product, quantity))
	}
	return ops
}

func TestEscrow_AnOrderHoldsWhatItIsPromised(t *testing.T) {
	o := newStock(t)
	o.must(o.in("lisbon", order("a", "confirmed", "brass=6", "rope=1")...))
	o.want("order/a", "site=lisbon", "approval=", "lacking=")
	o.want("order_line/a1", "held=6")
	o.want("allowance/brass", "granted=10", "reserved=6", "free=4")
	o.must(o.in("lisbon", "edit order_line/a1 quantity=3"))
	o.want("allowance/brass", "reserved=3", "free=7")
	o.must(o.in("lisbon", "edit order_line/a1 product=rope quantity=2"))
	o.want("allowance/brass", "reserved=0", "free=10")
	o.want("allowance/rope", "reserved=3", "free=1")
	o.must(o.in("lisbon", "edit order/a status=on_hold"))
	o.want("allowance/rope", "reserved=3")
	o.must(o.in("lisbon", "edit order/a status=cancelled"))
	o.want("allowance/rope", "reserved=0", "free=4")

	o.must(o.in("lisbon", order("b", "draft", "brass=10")...))
	o.want("allowance/brass", "free=10")
	o.must(o.in("lisbon", "edit order/b status=confirmed"))
	o.want("allowance/brass", "free=0")
	o.must(o.in("lisbon", "delete order/b"))
	o.want("allowance/brass", "free=10")
	o.must(o.in("lisbon", "restore order/b"))
	o.want("allowance/brass", "free=0")
	o.must(o.in("lisbon", "edit order_line/b1 shipped=4"))
	o.want("allowance/brass", "reserved=6", "shipped=4", "free=0")
	o.must(o.in("lisbon", "edit order/b status=shipped"))
	o.want("allowance/brass", "reserved=0", "shipped=10", "free=0")
	o.must(o.in("lisbon", "delete order_line/b1"))
	o.want("allowance/brass", "shipped=0", "free=10")
}

// An order draws on the site that has entered it, whoever edits it, until head office gives
// it to another.
func TestEscrow_OnlyItsSiteDraws(t *testing.T) {
	o := newStock(t)
	o.must(o.do("create allowance/porto site=porto product=brass granted=5", "create credit_limit/lisbon site=lisbon granted=100_EUR", "create credit_limit/porto site=porto granted=100_EUR"))
	o.must(o.in("lisbon", "create order/a account=acme order_date=1970-01-01 status=confirmed", "create order_line/1 order=a product=brass quantity=4 unit_price=10_EUR"))
	o.must(o.in("porto", "edit order_line/1 quantity=5", "edit order/a site=porto"))
	o.want("order/a", "site=lisbon")
	o.want("allowance/brass", "reserved=5")
	o.want("allowance/porto", "reserved=")
	o.want("credit_limit/lisbon", "used=50.00_EUR")
	o.must(o.do("edit order/a site=porto"))
	o.want("allowance/brass", "reserved=0", "free=10")
	o.want("allowance/porto", "reserved=5", "free=0")
	o.want("credit_limit/lisbon", "used=0.00_EUR")
	o.want("credit_limit/porto", "used=50.00_EUR")
}

func TestEscrow_WhatDoesNotFitWaits(t *testing.T) {
	o := newStock(t)
	o.must(o.in("lisbon", order("a", "confirmed", "brass=12", "rope=1")...))
	o.want("order/a", "approval=waiting", "lacking=Sextant:_12_wanted,_10_left_at_lisbon")
	o.want("allowance/brass", "reserved=", "free=10")
	o.want("allowance/rope", "reserved=1")
	o.must(o.in("lisbon", "edit order_line/a1 quantity=10"))
	o.want("order/a", "approval=", "lacking=")
	o.want("allowance/brass", "reserved=10", "free=0")
}

func TestEscrow_HeadOfficeAnswers(t *testing.T) {
	o := newStock(t)
	for _, name := range []string{"a", "b", "c"} {
		o.must(o.in("lisbon", order(name, "confirmed", "brass=12")...))
	}
	o.refused(o.in("lisbon", "edit order/a approval=approved"), crm.CodeForbidden, "head office approves")
	o.refused(o.do("edit order/a status=shipped"), crm.CodeApproval, "12 wanted, 10 left")
	o.must(o.do("edit order/a approval=approved approval_reason=Fine"))
	o.want("order/a", "approval=approved", "lacking=", "approval_reason=Fine")
	o.want("allowance/brass", "reserved=12", "free=-2")
	o.must(o.do("edit order/b approval=refused approval_reason=No"))
	o.want("order/b", "approval=refused", "lacking=Sextant:_12_wanted,_0_left_at_lisbon", "approval_reason=No")
	o.must(o.in("lisbon", "edit order_line/b1 quantity=11"))
	o.want("order/b", "approval=waiting", "approval_reason=", "lacking=Sextant:_11_wanted,_0_left_at_lisbon")
	o.must(o.in("lisbon", "edit order/a status=cancelled"))
	o.must(o.in("lisbon", "edit order_line/b1 quantity=10"))
	o.want("order/b", "approval=", "lacking=")
	o.want("allowance/brass", "reserved=10", "free=0")
	o.refused(o.do("edit order/b approval=refused"), crm.CodeGuard, "lacks nothing")

	// The branch has not heard that it waits: what has gone out has gone out.
	o.must(o.in("lisbon", "edit order/c status=shipped"))
	o.want("order/c", "status=shipped", "approval=waiting")
	o.want("allowance/brass", "reserved=10", "shipped=")
	o.refused(o.do("edit order/c approval=refused"), crm.CodeGuard, "gone out already")
	o.must(o.do("edit order/c approval=approved"))
	o.want("allowance/brass", "reserved=10", "shipped=12", "free=-12")
}

func TestEscrow_GrantsAreHeadOffices(t *testing.T) {
	o := newStock(t)
	o.must(o.in("lisbon", order("a", "confirmed", "brass=7")...))
	o.refused(o.in("lisbon", "edit allowance/brass granted=99"), crm.CodeForbidden, "run the command against a master")
	o.refused(o.in("porto", "create allowance/porto site=porto product=brass granted=1"), crm.CodeForbidden, "")
	o.refused(o.do("edit allowance/brass granted=6"), crm.CodeGuard, "lisbon has promised or used 1 more")
	o.refused(o.do("create allowance/x site=lisbn product=brass granted=1"), crm.CodeNotFound, `no site "lisbn"`)
	o.refused(o.do("create allowance/x site=porto product=brass granted=-1"), crm.CodeInvalid, "less than nothing")
	o.must(o.do("edit allowance/brass granted=7 reserved=0 free=100"))
	o.want("allowance/brass", "granted=7", "reserved=7", "free=0")
	o.must(o.in("porto", order("b", "confirmed", "brass=1000")...))
	o.want("order/b", "approval=", "site=porto")
	o.must(o.in("lisbon", "edit order_line/a1 held=1"))
	o.want("order_line/a1", "held=7")

	// Without its allowance a site sells as it likes, and the numbers go on.
	o.must(o.do("delete allowance/brass"))
	o.must(o.in("lisbon", "edit order_line/a1 quantity=8"))
	o.must(o.do("restore allowance/brass"))
	o.want("allowance/brass", "reserved=8", "free=-1")
}

func TestEscrow_Credit(t *testing.T) {
	o := newStock(t)
	o.must(o.do("create account/bolt name=Bolt"))
	o.must(o.do("create credit_limit/acme site=lisbon account=acme granted=100_EUR", "create credit_limit/all site=lisbon granted=50_EUR"))
	o.must(o.in("lisbon", "create order/a account=acme order_date=1970-01-01 status=confirmed total=80_EUR"))
	o.want("credit_limit/acme", "used=80_EUR", "free=20_EUR")
	o.must(o.in("lisbon", "create order/b account=acme order_date=1970-01-01 status=confirmed total=30_EUR"))
	o.want("order/b", "approval=waiting", "lacking=credit:_30_EUR_wanted,_20_EUR_left_at_lisbon", "credit_used=")
	o.must(o.in("lisbon", "create order/c account=bolt order_date=1970-01-01 status=confirmed total=30_EUR"))
	o.want("credit_limit/all", "used=30_EUR")
	o.must(o.in("lisbon", "create invoice/i account=acme order=a invoice_date=1970-01-01 status=issued total=80_EUR"))
	o.want("credit_limit/acme", "used=80_EUR")
	o.must(o.in("lisbon", "create payment/p invoice=i payment_date=1970-01-01 amount=60_EUR"))
	o.want("credit_limit/acme", "used=20.00_EUR", "free=80.00_EUR")
	o.must(o.in("lisbon", "edit order/b total=31_EUR"))
	o.want("order/b", "approval=", "credit_used=31_EUR")
	o.want("credit_limit/acme", "used=51.00_EUR")
	o.must(o.in("lisbon", "delete payment/p"))
	o.want("credit_limit/acme", "used=51.00_EUR")
	o.want("order/a", "approval=waiting", "lacking=credit:_60.00_EUR_wanted,_49.00_EUR_left_at_lisbon")
	o.must(o.in("lisbon", "edit order/c account=acme"))
	o.want("credit_limit/all", "used=0_EUR")
	o.want("credit_limit/acme", "used=81.00_EUR")
	o.must(o.in("lisbon", "create order/usd account=acme order_date=1970-01-01 status=confirmed total=1_USD"))
	o.want("order/usd", "approval=waiting")
	o.must(o.do("edit order/usd approval=approved"))
	o.want("credit_limit/acme", "used=81.00_EUR")
	o.refused(o.do("edit credit_limit/acme granted=200_USD"), crm.CodeInvalid, "the currency cannot change")
	o.refused(o.do("create credit_limit/porto site=porto granted=200"), crm.CodeInvalid, "in which currency")

	// Without its own limit the customer is one of all.
	o.must(o.do("delete credit_limit/acme"))
	o.must(o.in("lisbon", "edit order/b total=900_EUR"))
	o.want("order/b", "approval=waiting", "lacking=credit:_900_EUR_wanted,_50_EUR_left_at_lisbon")
}

func TestEscrow_GoodsComeBack(t *testing.T) {
	o := newStock(t)
	o.must(o.do("create allowance/porto site=porto product=brass granted=0"))
	o.must(o.in("lisbon", order("a", "confirmed", "brass=10")...))
	o.must(o.in("lisbon", "create return_order/r order=a", "create return_order_line/1 return_order=r product=brass quantity=3", "create return_order_line/2 return_order=r product=brass quantity=1 condition=damaged"))
	o.refused(o.in("porto", "edit return_order/r status=received"), crm.CodeInvalid, "4 of Sextant would have come back, and 0 have gone out")
	o.must(o.in("lisbon", "edit order/a status=shipped"))
	o.must(o.in("porto", "edit return_order/r status=received"))
	o.want("return_order/r", "site=porto")
	o.want("return_order_line/1", "restocked=3")
	o.want("return_order_line/2", "restocked=")
	o.want("allowance/porto", "returned=3", "free=3")
	o.want("allowance/brass", "shipped=10", "free=0")
	o.refused(o.in("porto", "edit return_order_line/1 quantity=10"), crm.CodeInvalid, "11 of Sextant would have come back, and 10 have gone out")
	o.must(o.in("porto", order("b", "confirmed", "brass=2")...))
	o.refused(o.in("porto", "delete return_order/r"), crm.CodeGuard, "porto has promised or used 2 more")
	o.must(o.in("porto", "edit return_order_line/1 quantity=2"))
	o.want("allowance/porto", "returned=2", "free=0")
	o.refused(o.in("lisbon", "edit order_line/a1 quantity=2"), crm.CodeInvalid, "3 of Sextant would have come back, and 2 have gone out")
	o.must(o.in("lisbon", "create return_order_line/3 return_order=r product=brass quantity=-5 condition=damaged"))
	o.refused(o.in("lisbon", "create return_order_line/4 return_order=r product=brass quantity=11"), crm.CodeInvalid, "14 of Sextant would have come back")
}

// A decision on a return reads its order once, whatever number of lines they have.
func TestEscrow_ReturnsCostNoMoreThanTheirLines(t *testing.T) {
	o := newStock(t)
	lines := slices.Repeat([]string{"brass=1"}, 200)
	o.must(o.do("edit allowance/brass granted=200"))
	o.must(o.in("lisbon", order("a", "shipped", lines...)...))
	ops := []string{"create return_order/r order=a"}
	for i := range lines {
		ops = append(ops, fmt.Sprintf("create return_order_line/%d return_order=r product=brass quantity=1", i))
	}
	o.must(o.in("lisbon", ops...))
	o.view(func(tx *store.Tx) {
		c := counted{View: tx}
		m := &crm.Mutation{Node: 1, Seq: 1 << 20, Actor: "ana", Ops: []crm.Op{o.op("edit return_order/r status=received")}}
		m.Ops[0].Seen.Rev = crm.Pending
		dec, err := decide.Decide(&c, m, decide.Env{Rev: 1 << 20, HLC: 1, Site: "lisbon", Home: crm.FirstTerritory, Business: o.rules})
		if err != nil || dec.Outcome.Kind != crm.Accepted {
			t.Fatal(dec.Outcome, err)
		}
		if c.children > 10*len(lines) {
			t.Errorf("%d lines: %d were read", len(lines), c.children)
		}
	})
}

// counted is a View that counts the children that it yields.
type counted struct {
	crm.View
	children int
}

func (c *counted) Children(of crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for r, err := range c.View.Children(of, parent) {
			if c.children++; !yield(r, err) {
				return
			}
		}
	}
}

func (o *office) merge(entity, gone, kept string) {
	o.Helper()
	o.must(o.decide(1, crm.Pending, crm.MergeOp(o.schema.Entity(entity).ID, idOf(entity+"/"+gone), idOf(entity+"/"+kept), crm.Token{})))
}

// What is merged takes along what was granted for it, and what is promised, and has both
// again when they are parted.
func TestEscrow_Merged(t *testing.T) {
	o := newStock(t)
	o.must(o.do("create product/old code=OLD name=Sextant", "create account/twin name=Acme"))
	o.must(o.do("create allowance/old site=lisbon product=old granted=5", "create credit_limit/twin site=lisbon account=twin granted=100_EUR"))
	o.must(o.in("lisbon", "create order/a account=twin order_date=1970-01-01 status=confirmed total=80_EUR", "create order_line/1 order=a product=old quantity=5"))
	o.merge("product", "old", "brass")
	o.want("allowance/brass", "granted=15", "reserved=5", "free=10")
	o.want("allowance/old", "granted=0", "reserved=0")
	o.merge("account", "twin", "acme")
	o.fixed["credit_limit/acme"] = derive.CreditLimitID("lisbon", idOf("account/acme"))
	o.want("credit_limit/acme", "granted=100_EUR", "used=80_EUR", "free=20_EUR")
	o.want("credit_limit/twin", "granted=0_EUR", "used=0_EUR")
	o.must(o.do("restore product/old", "restore account/twin"))
	o.want("order/a", "approval=")
	o.want("allowance/brass", "granted=10", "reserved=0", "free=10")
	o.want("allowance/old", "granted=5", "reserved=5", "free=0")
	o.want("credit_limit/acme", "granted=0_EUR", "used=0_EUR")
	o.want("credit_limit/twin", "granted=100_EUR", "used=80_EUR")
}

// A merge is no sale: what has gone out stays gone, and what was approved is not asked again.
func TestEscrow_MergedAfterTheSale(t *testing.T) {
	o := newStock(t)
	o.must(o.do("create product/new code=NEW name=Sextant"))
	o.must(o.in("lisbon", order("a", "shipped", "brass=8")...))
	o.must(o.in("lisbon", order("b", "confirmed", "brass=5")...))
	o.must(o.do("edit order/b approval=approved"))
	o.seq += 3 * 86_400 // three days later
	o.merge("product", "brass", "new")
	o.fixed["allowance/new"] = derive.AllowanceID("lisbon", idOf("product/new"))
	o.want("allowance/new", "granted=10", "reserved=5", "shipped=8", "free=-3")
	o.want("order/b", "approval=approved")
}

// A branch that has not heard of a merge sells the product under its old name.
func TestEscrow_SoldAsWhatIsMerged(t *testing.T) {
	o := newStock(t)
	o.must(o.do("create product/old code=OLD name=Sextant"))
	o.merge("product", "old", "brass")
	o.must(o.in("lisbon", order("a", "confirmed", "old=7")...))
	o.want("allowance/brass", "reserved=7", "free=3")
	o.must(o.in("lisbon", order("b", "confirmed", "old=4")...))
	o.want("order/b", "approval=waiting")
}

// An import of what was sold before there were allowances takes nothing.
func TestEscrow_OldOrdersTakeNothing(t *testing.T) {
	o := newStock(t)
	o.must(o.in("lisbon", "create order/a account=acme order_date=1969-12-31 status=shipped", "create order_line/1 order=a product=brass quantity=99"))
	o.want("order/a", "approval=")
	o.want("allowance/brass", "free=10")
	o.must(o.in("lisbon", "create order/b account=acme order_date=1969-12-31 status=confirmed", "create order_line/2 order=b product=brass quantity=99"))
	o.want("order/b", "approval=waiting")
}

// What was ordered before there was an allowance, and is shipped now, leaves the shelf.
func TestEscrow_ShippedAfterTheGrant(t *testing.T) {
	o := newStock(t)
	o.must(o.do("create product/tar code=TAR name=Tar"))
	o.must(o.in("lisbon", "create order/b account=acme order_date=1969-12-31 status=confirmed", "create order_line/2 order=b product=tar quantity=6"))
	o.must(o.do("create allowance/tar site=lisbon product=tar granted=10"))
	o.must(o.in("lisbon", "edit order/b status=shipped"))
	o.want("allowance/tar", "shipped=6", "free=4")
}

func TestEscrow_OddLines(t *testing.T) {
	o := newStock(t)
	o.must(o.in("lisbon", order("a", "confirmed", "brass=1", "rope=9")...))
	o.must(o.in("lisbon", "edit order_line/a1 shipped=-2"))
	o.want("allowance/brass", "reserved=1", "shipped=", "free=9")
	o.must(o.in("lisbon", "edit order_line/a1 quantity=0.001 shipped=0"))
	o.refused(o.in("lisbon", "edit order_line/a1 quantity=9000000000000000000"), crm.CodeInvalid, "more digits than fit")
	o.want("order/a", "approval=waiting")
	o.must(o.in("lisbon", "create order/b account=acme order_date=1970-01-01"))
	o.must(o.in("lisbon", "edit order_line/a2 order=b"))
	o.want("order/a", "approval=", "lacking=")
}

// Orders as an import brings them, with nothing granted and with something; a run is one
// line.
func BenchmarkEscrow_Import(b *testing.B) {
	for _, granted := range []bool{false, true} {
		b.Run(fmt.Sprint("granted=", granted), func(b *testing.B) {
			o := newOffice(b)
			o.must(o.do("create site/lisbon name=lisbon", "create product/brass code=BRASS name=Sextant"))
			if granted {
				o.must(o.do("create allowance/brass site=lisbon product=brass granted=10000", "create credit_limit/all site=lisbon granted=50000_EUR"))
			}
			m := &crm.Mutation{Node: 1, Seq: 1 << 20, Actor: "ana"}
			for i := range 50 {
				m.Ops = append(m.Ops, o.op(fmt.Sprintf("create order/%d account=acme order_date=1970-01-01 status=confirmed", i)))
				for n := range 4 {
					m.Ops = append(m.Ops, o.op(fmt.Sprintf("create order_line/%d.%d order=%d product=brass quantity=1 unit_price=3_EUR", i, n, i)))
				}
			}
			o.view(func(tx *store.Tx) {
				for i := 0; b.Loop(); i++ {
					if i%200 != 0 {
						continue
					}
					dec, err := decide.Decide(tx, m, decide.Env{Rev: 1 << 20, HLC: 1, Site: "lisbon", Home: crm.FirstTerritory, Business: o.rules})
					if err != nil || dec.Outcome.Kind != crm.Accepted {
						b.Fatal(dec.Outcome, err)
					}
				}
			})
		})
	}
}

package derive_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

func confirmedOrder(name, total string) string {
	return "create order/" + name + " account=acme order_date=1970-01-01 status=confirmed total=" + total
}

// wantOverLimit checks that an order waits because of the credit limit.
func (fx *fixture) wantOverLimit(order, owed, limit string) {
	fx.Helper()
	fx.want("order/"+order, "approval=waiting", "shortfall=the_customer_would_exceed_the_credit_limit")
	if s := fx.shortfall(order); s.Owed.String() != owed || s.Limit.String() != limit {
		fx.Errorf("order %s: the customer would owe %v of %v, want %s of %s", order, s.Owed, s.Limit, owed, limit)
	}
}

func (fx *fixture) shortfall(order string) (s derive.Shortfall) {
	fx.Helper()
	fx.view(func(tx *store.Tx) {
		r, err := tx.Record(fx.schema.Entity("order").ID, fx.id("order/"+order))
		if err == nil {
			s, err = derive.CurrentShortfall(tx, r, crm.DateValue(time.Unix(0, 0).UTC()))
		}
		if err != nil {
			fx.Fatal(err)
		}
	})
	return s
}

func TestShortfall_FollowsOtherOrdersAndRates(t *testing.T) {
	fx := newCreditFixture(t)
	fx.mustAccept(fx.do("create exchange_rate/usd base=EUR currency=USD valid_from=1970-01-01 rate=2"))
	fx.mustAccept(fx.do(confirmedOrder("a", "160_USD"), confirmedOrder("b", "60_USD"), confirmedOrder("c", "60_USD")))
	fx.wantOverLimit("c", "110.00 EUR", "100.00 EUR")
	if got := fx.shortfall("c").OwedWithOthers.String(); got != "140.00 EUR" {
		t.Errorf("with the other waiting order: got %s, want 140.00 EUR", got)
	}
	fx.mustAccept(fx.do("edit order/b approval=approved"))
	fx.wantOverLimit("c", "140.00 EUR", "100.00 EUR")
	fx.mustAccept(fx.do("edit exchange_rate/usd rate=4"))
	fx.wantOverLimit("c", "70.00 EUR", "100.00 EUR")
}

func TestShortfall_FollowsStock(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "confirmed", "brass=12", "rope=1")...))
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("b", "confirmed", "brass=7")...))
	if s := fx.shortfall("a").Stock; len(s) != 1 || s[0].Needed.String() != "12" || s[0].Available.String() != "3" {
		t.Errorf("got %v, want 12 needed and 3 available", s)
	}
}

func newCreditFixture(t *testing.T) *fixture {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.do("edit account/acme credit_limit=100.00_EUR"))
	return fx
}

func TestCredit_AppliesAtEverySite(t *testing.T) {
	fx := newCreditFixture(t)
	fx.mustAccept(fx.doAtSite("lisbon", confirmedOrder("a", "80_EUR")))
	fx.want("order/a", "approval=", "credit_used=")
	fx.mustAccept(fx.do(confirmedOrder("b", "30_EUR")))
	fx.wantOverLimit("b", "110.00 EUR", "100.00 EUR")
	fx.mustAccept(fx.doAtSite("porto", confirmedOrder("c", "20_EUR"), confirmedOrder("d", "1_EUR")))
	fx.want("order/c", "approval=")
	fx.wantOverLimit("d", "101.00 EUR", "100.00 EUR")

	fx.mustAccept(fx.do("edit order/b approval=approved"))
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/b total=29_EUR"))
	fx.want("order/b", "approval=approved")
	fx.mustAccept(fx.doAtSite("lisbon", "edit order/b total=31_EUR"))
	fx.wantOverLimit("b", "131.00 EUR", "100.00 EUR")
	fx.want("order/b", "credit_used=29_EUR")
}

func TestCredit_CountsInvoicesAndPayments(t *testing.T) {
	fx := newCreditFixture(t)
	fx.mustAccept(fx.do(confirmedOrder("a", "80_EUR"), confirmedOrder("probe", "1000_EUR")))
	for _, step := range [][2]string{
		{"create invoice/i account=acme order=a invoice_date=1970-01-01 total=50_EUR", "1080.00"},
		{"edit invoice/i status=issued", "1080.00"},
		{"create payment/p invoice=i payment_date=1970-01-01 amount=60_EUR", "1020.00"},
		{"create invoice/direct account=acme invoice_date=1970-01-01 status=issued total=7_EUR", "1027.00"},
		{"create payment/q account=acme payment_date=1970-01-01 amount=2_EUR", "1025.00"},
		{"create payment/old account=acme payment_date=1969-01-01 amount=9_EUR historical=true", "1025.00"},
		{"create order/old account=acme order_date=1969-01-01 status=shipped total=500_EUR", "1025.00"},
		{"create order/draft account=acme order_date=1970-01-01 total=500_EUR", "1025.00"},
		{"edit order/a status=on_hold", "1025.00"},
		{"create invoice/draft account=acme invoice_date=1970-01-01 total=9_EUR", "1025.00"},
		{"create payment/deposit invoice=draft payment_date=1970-01-01 amount=4_EUR", "1021.00"},
	} {
		fx.mustAccept(fx.do(step[0]))
		fx.mustAccept(fx.do("edit order/probe status=on_hold"))
		fx.mustAccept(fx.do("edit order/probe status=confirmed"))
		fx.wantOverLimit("probe", step[1]+" EUR", "100.00 EUR")
	}
	fx.want("order/old", "approval=")
}

func TestCredit_UnapprovedOrderCannotBeInvoiced(t *testing.T) {
	fx := newCreditFixture(t)
	fx.mustAccept(fx.do(confirmedOrder("a", "200_EUR")))
	const invoice = " account=acme order=a invoice_date=1970-01-01 total=100_EUR"
	fx.wantRejected(fx.do("create invoice/i status=issued"+invoice), crm.CodeApproval, "cannot be invoiced")
	fx.mustAccept(fx.do("create invoice/draft" + invoice))
	fx.wantRejected(fx.do("edit invoice/draft status=issued"), crm.CodeApproval, "cannot be invoiced")
	fx.mustAccept(fx.doAtSite("lisbon", "create invoice/offline status=issued"+invoice))
	fx.mustAccept(fx.do("edit order/a approval=approved"))
	fx.mustAccept(fx.do("edit invoice/draft status=issued"))
}

func TestCredit_UnapprovedOrderCannotBeInvoicedThroughItsLines(t *testing.T) {
	fx := newCreditFixture(t)
	fx.mustAccept(fx.do("create order/a account=acme order_date=1970-01-01 status=confirmed",
		"create order_line/a1 order=a quantity=2 unit_price=100_EUR"))
	fx.mustAccept(fx.do("create invoice/i account=acme invoice_date=1970-01-01",
		"create invoice_line/1 invoice=i order_line=a1 quantity=1 unit_price=100_EUR"))
	fx.wantRejected(fx.do("edit invoice/i status=issued"), crm.CodeApproval, "cannot be invoiced")
	fx.mustAccept(fx.do("edit order/a approval=approved"))
	fx.mustAccept(fx.do("edit invoice/i status=issued"))
}

func TestCredit_OrderInvoicedAtALowerPriceLeavesNoRemainder(t *testing.T) {
	fx := newCreditFixture(t)
	fx.mustAccept(fx.do("create order/a account=acme order_date=1970-01-01 status=confirmed",
		"create order_line/a1 order=a quantity=1 unit_price=80_EUR"))
	fx.mustAccept(fx.do(confirmedOrder("probe", "1000_EUR")))
	fx.mustAccept(fx.do("create invoice/i account=acme order=a invoice_date=1970-01-01",
		"create invoice_line/1 invoice=i order_line=a1 quantity=1 unit_price=50_EUR"))
	fx.wantOverLimit("probe", "1080.00 EUR", "100.00 EUR")
	fx.mustAccept(fx.do("edit invoice/i status=issued"))
	fx.wantOverLimit("probe", "1050.00 EUR", "100.00 EUR")
}

func TestCredit_CountsAnInvoiceOfOrderLinesOnce(t *testing.T) {
	fx := newCreditFixture(t)
	fx.mustAccept(fx.do("create order/a account=acme order_date=1970-01-01 status=confirmed",
		"create order_line/a1 order=a quantity=2 unit_price=40_EUR tax_rate=10"))
	fx.mustAccept(fx.do(confirmedOrder("probe", "1000_EUR")))
	for _, name := range []string{"i", "j"} {
		fx.mustAccept(fx.do("create invoice/"+name+" account=acme invoice_date=1970-01-01",
			"create invoice_line/"+name+" invoice="+name+" order_line=a1 quantity=1 unit_price=40_EUR tax_rate=10"))
		fx.wantOverLimit("probe", "1088.00 EUR", "100.00 EUR")
		fx.mustAccept(fx.do("edit invoice/" + name + " status=issued"))
		fx.wantOverLimit("probe", "1088.00 EUR", "100.00 EUR")
	}
}

func TestCredit_DividesAnInvoiceAmongItsOrders(t *testing.T) {
	fx := newCreditFixture(t)
	fx.mustAccept(fx.do("create order/a account=acme order_date=1970-01-01 status=confirmed",
		"create order_line/a1 order=a quantity=2 unit_price=30_EUR"))
	fx.mustAccept(fx.do("create order/b account=acme order_date=1970-01-01 status=confirmed",
		"create order_line/b1 order=b quantity=1 unit_price=20_EUR tax_rate=10"))
	fx.mustAccept(fx.do(confirmedOrder("probe", "1000_EUR")))
	fx.mustAccept(fx.do("create invoice/i account=acme order=a invoice_date=1970-01-01",
		"create invoice_line/a invoice=i order_line=a1 quantity=1 unit_price=30_EUR",
		"create invoice_line/b invoice=i order_line=b1 quantity=1 unit_price=20_EUR tax_rate=10"))
	fx.wantOverLimit("probe", "1082.00 EUR", "100.00 EUR")
	fx.mustAccept(fx.do("edit invoice/i status=issued"))
	fx.wantOverLimit("probe", "1082.00 EUR", "100.00 EUR")
}

func TestCredit_ConvertsCurrencies(t *testing.T) {
	fx := newCreditFixture(t)
	fx.mustAccept(fx.do(confirmedOrder("a", "150_USD")))
	fx.want("order/a", "approval=waiting", "shortfall=there_is_no_exchange_rate_from_USD_to_EUR")
	fx.mustAccept(fx.do("create exchange_rate/usd base=EUR currency=USD valid_from=1970-01-01 rate=2"))
	fx.mustAccept(fx.do("edit order/a total=160_USD"))
	fx.want("order/a", "approval=")
	fx.mustAccept(fx.do(confirmedOrder("b", "21_EUR")))
	fx.wantOverLimit("b", "101.00 EUR", "100.00 EUR")
}

func TestCredit_IsCheckedAfterAHoldOrAMove(t *testing.T) {
	fx := newCreditFixture(t)
	fx.mustAccept(fx.do(confirmedOrder("a", "80_EUR")))
	fx.mustAccept(fx.do("edit order/a status=on_hold"))
	fx.mustAccept(fx.do("edit order/a total=200_EUR"))
	fx.mustAccept(fx.do("edit order/a status=confirmed"))
	fx.wantOverLimit("a", "200.00 EUR", "100.00 EUR")
	fx.wantRejected(fx.do("edit order/a status=shipped"), crm.CodeApproval, "cannot be shipped")

	fx.mustAccept(fx.do("create account/bolt name=Bolt", "create order/b account=bolt order_date=1970-01-01 status=confirmed total=30_EUR"))
	fx.mustAccept(fx.do("edit order/b account=acme"))
	fx.wantOverLimit("b", "110.00 EUR", "100.00 EUR")
}

// Neither site has seen the other's order. The masters count both.
func TestCredit_ConcurrentExcessWaits(t *testing.T) {
	fx := newCreditFixture(t)
	seen := fx.headRev()
	fx.site = "lisbon"
	fx.mustAccept(fx.doAs(2, seen, confirmedOrder("a", "80_EUR")))
	fx.site = "porto"
	fx.mustAccept(fx.doAs(3, seen, confirmedOrder("b", "80_EUR")))
	fx.want("order/a", "approval=")
	fx.wantOverLimit("b", "160.00 EUR", "100.00 EUR")
}

func TestCreditNote_CannotPrecedeItsInvoice(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create invoice/i account=acme invoice_date=2026-12-18 status=issued total=50_EUR"))
	const note = "create credit_note/c invoice=i status=issued total=5_EUR credit_date="
	fx.wantRejected(fx.do(note+"2026-11-01"), crm.CodeInvalid, "before its invoice")
	fx.mustAccept(fx.do(note + "2026-12-18"))
}

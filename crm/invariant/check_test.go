package invariant_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

const (
	cancel   = "edit order/o status=cancelled"
	hold     = "edit order/o status=on_hold"
	reprice  = "edit order_line/1 unit_price=8_EUR"
	void     = "edit invoice/i status=void"
	issue    = "edit invoice/i status=issued"
	negative = "create invoice/i account=acme status=issued invoice_date=2026-01-06 total=-50_EUR"
	move     = "edit order/o account=other"
	other    = "create account/other name=Other"
)

type edits = []string

func TestCheck_Online(t *testing.T) {
	c, invoiced := newCluster(t), bill("i", 10)
	for _, tc := range []struct {
		name    string
		setup   edits
		edit    string
		refused bool
	}{
		{"delete an untouched order", nil, "delete order/o", false},
		{"delete a shipped order", edits{ship("s", 4)}, "delete order/o", true},
		{"delete an invoiced order", edits{invoiced}, "delete order/o", true},
		{"delete an order with a void invoice", edits{invoiced, void}, "delete order/o", false},
		{"delete an order with a deleted shipment", edits{ship("s", 4), "delete shipment/s"}, "delete order/o", false},
		{"delete a shipped line", edits{ship("s", 4)}, "delete order_line/1", true},
		{"delete a line shipped by hand", edits{"edit order_line/1 shipped=3"}, "delete order_line/1", true},
		{"undo the import of a shipped line", edits{"create order_line/3 order=o quantity=3 shipped=3"}, "as import.undo; delete order_line/3", false},
		{"delete an invoiced line", edits{invoiced}, "delete order_line/1", true},
		{"delete another line", edits{ship("s", 4), invoiced}, "delete order_line/2", false},
		{"reduce to the shipped quantity", edits{ship("s", 4)}, "edit order_line/1 quantity=4", false},
		{"reduce below the shipped quantity", edits{ship("s", 4)}, "edit order_line/1 quantity=3", true},
		{"reduce below the invoiced quantity", edits{invoiced}, "edit order_line/1 quantity=9", true},
		{"negate a shipped line", edits{ship("s", 4)}, "edit order_line/1 quantity=-10", true},
		{"ship too much", edits{ship("s", 4)}, ship("t", 7), true},
		{"ship the same quantity again", edits{ship("s", 4)}, ship("t", 4), false},
		{"cancel a partly shipped order", edits{ship("s", 4)}, cancel, true},
		{"cancel an invoiced order", edits{invoiced}, cancel, true},
		{"cancel after a full credit", edits{invoiced, credit("c", 10)}, cancel, false},
		{"ship a canceled order", edits{cancel}, ship("s", 1), true},
		{"hold the remainder", edits{ship("s", 4)}, hold, false},
		{"deliver during a hold", edits{ship("s", 4), hold}, "edit shipment/s status=delivered", false},
		{"ship during a hold", edits{hold}, ship("s", 1), true},
		{"import a shipment of a held order", edits{hold}, "as shipment.import;" + ship("s", 1), false},
		{"reprice a shipped line", edits{ship("s", 4)}, reprice, false},
		{"replace a shipped product", edits{ship("s", 4), "create product/nut name=Nut code=CASE-2"}, "edit order_line/1 product=nut", true},
		{"reprice an invoiced line", edits{invoiced}, reprice, true},
		{"invoice at another price", edits{reprice}, invoiced, false},
		{"invoice a line without a price", nil, strings.TrimSuffix(invoiced, "unit_price=10_EUR"), true},
		{"issue a line without a price", edits{strings.TrimSuffix(draft("i"), "unit_price=10_EUR")}, issue, true},
		{"invoice a free line", nil, strings.Replace(invoiced, "10_EUR", "0_EUR", 1), false},
		{"credit everything", edits{invoiced, credit("c", 4)}, credit("d", 6), false},
		{"credit too much", edits{invoiced, credit("c", 4)}, credit("d", 7), true},
		{"credit too much without lines", edits{invoiced}, "create credit_note/c invoice=i status=issued credit_date=2026-01-07 total=101_EUR", true},
		{"credit a void invoice", edits{invoiced, void}, credit("c", 1), true},
		{"pay a void invoice", edits{invoiced, void}, pay("p", 1), true},
		{"void a paid invoice", edits{invoiced, pay("p", 40)}, void, true},
		{"void a refunded invoice", edits{invoiced, pay("p", 40), pay("q", -40)}, void, false},
		{"void a credited invoice", edits{invoiced, credit("c", 1)}, void, true},
		{"overpay", edits{invoiced, pay("p", 100)}, pay("q", 100), false},
		{"delete a paid draft", edits{draft("i"), pay("p", 10)}, "delete invoice/i", true},
		{"delete an invoiced account", edits{invoiced}, "delete account/acme", true},
		{"delete an account with a payment", edits{deposit("p", 5)}, "delete account/acme", true},
		{"delete an account with a credit note", edits{draft("i"), credit("c", 1)}, "delete account/acme", true},
		{"delete an account with a void invoice", edits{invoiced, void}, "delete account/acme", false},
		{"issue a draft of a deleted account", edits{draft("i"), "delete account/acme"}, issue, true},
		{"merge an invoiced account", edits{invoiced, ship("s", 4), pay("p", 5), other}, "merge account/acme other", false},
		{"credit a negative amount", edits{invoiced}, credit("c", -5), true},
		{"issue a negative credit note", edits{invoiced, "create credit_note/c invoice=i credit_date=2026-01-07 total=-500_EUR"},
			"edit credit_note/c status=issued", true},
		{"credit a negative invoice", edits{negative}, "create credit_note/c invoice=i status=issued credit_date=2026-01-07 total=-50_EUR", false},
		{"refund too much", edits{invoiced, pay("p", 40)}, pay("q", -41), true},
		{"delete a refunded payment", edits{invoiced, pay("p", 40), pay("q", -40)}, "delete payment/p", true},
		{"refund a negative invoice", edits{negative}, pay("p", -50), false},
		{"move an untouched order", edits{other}, move, false},
		{"move an invoiced order", edits{other, invoiced}, move, true},
		{"move a shipped order", edits{other, ship("s", 4)}, move, true},
		{"move an order with a void invoice", edits{other, invoiced, void}, move, false},
		{"ship a moved order", edits{other, move}, ship("s", 4), false},
		{"create a shipped order", nil, "create order/n account=acme order_date=2026-01-05 status=confirmed; " +
			"create shipment/n order=n status=in_transit", false},
		{"invoice again after a full credit", edits{invoiced, credit("c", 10), reprice}, bill("j", 10), false},
		{"void the credit note of a replaced invoice", edits{invoiced, credit("c", 10), bill("j", 10)}, "edit credit_note/c status=void", true},
		{"return too much", edits{ship("s", 4)}, receive("r", 5), true},
	} {
		c.run(t, tc.name, func(fx *fixture) {
			fx.must(tc.setup...)
			code := crm.Code("")
			if tc.refused {
				code = crm.CodeInvariant
			}
			fx.expect(code, tc.edit)
			if items := fx.items(); items != nil {
				fx.Errorf("review item: %s", items[0].Value(crm.ReviewMessage))
			}
		})
	}
}

func TestCheck_OfflineEditsMeet(t *testing.T) {
	c, invoiced := newCluster(t), bill("i", 10)
	twoLines := invoiced + "; create invoice_line/i2 invoice=i quantity=1 unit_price=500_EUR"
	for _, tc := range []struct {
		name              string
		setup             edits
		a, b              string
		invariant, remedy string // "" if the edits do not collide
		listed            bool   // by Violations
	}{
		{"cancel and partial shipment", nil, cancel, ship("s", 4), "canceled_order_unfulfilled", "recall shipment/s", true},
		{"cancel and full shipment", nil, cancel, shipAll("s"), "canceled_order_unfulfilled", "confirm order/o", true},
		{"cancel and invoice", nil, cancel, invoiced, "canceled_order_unfulfilled", "void invoice/i", true},
		{"hold and shipment", nil, hold, shipAll("s"), "held_order_unfulfilled", "confirm order/o", false},
		{"hold and second shipment", edits{ship("s", 1)}, hold, ship("t", 2), "held_order_unfulfilled", "recall shipment/t", false},
		{"hold and invoice", nil, hold, invoiced, "held_order_unfulfilled", "void invoice/i", false},
		{"reprice and invoice", nil, reprice, invoiced, "fulfilled_at_order_price", "revert order_line/1", false},
		{"discount and invoice", nil, "edit order/o discount=0.5", invoiced, "fulfilled_at_order_price", "void invoice/i", false},
		{"reprice and shipment", nil, reprice, ship("s", 4), "fulfilled_at_order_price", "recall shipment/s", false},
		{"reprice, shipment and invoice", nil, reprice, ship("s", 4) + ";" + invoiced, "fulfilled_at_order_price", "revert order_line/1", false},
		{"delete and shipment", nil, "delete order/o", shipAll("s"), "fulfilled_order_kept", "restore order/o", true},
		{"delete and invoice", nil, "delete order/o", invoiced, "fulfilled_order_kept", "void invoice/i", true},
		{"delete line and shipment", nil, "delete order_line/1", ship("s", 4), "fulfilled_order_kept", "restore order_line/1", true},
		{"delete line and invoice", nil, "delete order_line/1", invoiced, "fulfilled_order_kept", "restore order_line/1", true},
		{"reduce and shipment", nil, "edit order_line/1 quantity=2", ship("s", 4), "fulfilled_within_order", "increase order_line/1", true},
		{"two full shipments", nil, shipAll("s"), shipAll("t"), "fulfilled_within_order", "recall shipment/t", true},
		{"two full invoices", nil, invoiced, bill("j", 10), "fulfilled_within_order", "void invoice/j", true},
		{"two equal shipments", nil, ship("s", 3), ship("t", 3), "recorded_once", "recall shipment/s", false},
		{"two equal invoices", nil, bill("i", 3), bill("j", 3), "recorded_once", "void invoice/i", false},
		{"two different shipments", nil, ship("s", 3), ship("t", 7), "", "", false},
		{"two returns", edits{ship("s", 4)}, receive("q", 3), receive("r", 3), "return_within_shipped", "delete return_order/r", true},
		{"two full credits", edits{invoiced}, credit("c", 10), credit("d", 10), "credit_within_invoice", "void credit_note/d", true},
		{"two credits of one line", edits{twoLines}, credit("c", 6), credit("d", 7), "credit_within_invoice", "void credit_note/c", true},
		{"two equal credits", edits{invoiced}, credit("c", 2), credit("d", 2), "recorded_once", "void credit_note/c", false},
		{"two full payments", edits{invoiced}, pay("p", 100), pay("q", 100), "payment_within_invoice", "delete payment/q", false},
		{"payment and credit", edits{invoiced}, pay("p", 100), credit("c", 5), "payment_within_invoice", "void credit_note/c", false},
		{"two installments", edits{invoiced}, pay("p", 50), nextDay(pay("q", 50)), "", "", false},
		{"one installment twice", edits{invoiced}, pay("p", 50), pay("q", 50), "recorded_once", "delete payment/q", false},
		{"one transfer twice", edits{invoiced}, pay("p", 30) + " reference=T1", pay("q", 30) + " reference=T1", "recorded_once", "delete payment/p", false},
		{"void and payment", edits{invoiced}, void, pay("p", 100), "void_invoice_unsettled", "delete payment/p", true},
		{"void and credit", edits{invoiced}, void, credit("c", 5), "void_invoice_unsettled", "void credit_note/c", true},
		{"delete account and invoice", nil, "delete account/acme", invoiced, "deleted_parent", "restore account/acme", true},
		{"delete account and payment", nil, "delete account/acme", deposit("p", 5), "deleted_parent", "restore account/acme", true},
		{"two refunds", edits{invoiced, pay("p", 40)}, pay("q", -40), pay("r", -30), "refund_within_paid", "delete payment/r", true},
		{"one deposit twice", nil, deposit("p", 30) + " reference=T1", deposit("q", 30) + " reference=T1", "recorded_once", "delete payment/p", false},
		{"one transfer, allocated once", edits{invoiced}, pay("p", 30) + " reference=T1", deposit("q", 30) + " reference=T1",
			"recorded_once", "delete payment/q", false},
		{"two deposits", nil, deposit("p", 30) + " reference=T1", deposit("q", 30) + " reference=T2", "", "", false},
		{"two deposits without a reference", nil, deposit("p", 30), nextDay(deposit("q", 30)), "", "", false},
		{"one deposit twice, without a reference", nil, deposit("p", 30), deposit("q", 30), "recorded_once", "delete payment/p", false},
		{"move and invoice", edits{other}, move, ship("s", 4) + ";" + invoiced, "fulfilled_for_order_account", "revert order/o", false},
		{"move and shipment", edits{other}, move, ship("s", 4), "fulfilled_for_order_account", "recall shipment/s", false},
		{"delete draft and payment", edits{draft("i")}, "delete invoice/i", pay("p", 10), "settled_invoice_kept", "restore invoice/i", true},
	} {
		for name, order := range map[string]edits{"": {tc.a, tc.b}, " reversed": {tc.b, tc.a}} {
			c.run(t, tc.name+name, func(fx *fixture) {
				fx.must(tc.setup...)
				outcomes := fx.meet(order...)
				fx.accept(outcomes[0])
				if tc.invariant == "" {
					fx.accept(outcomes[1])
					return
				}
				item := fx.onlyItem()
				if got := item.Value(crm.ReviewInvariant).Str(); got != tc.invariant || outcomes[1].Kind != crm.Merged {
					fx.Fatalf("outcome %v with invariant %q, want merged with %q: %s", outcomes[1].Kind, got, tc.invariant, item.Value(crm.ReviewMessage))
				}
				if got := fx.violations(); slices.Equal(got, []string{tc.invariant}) != tc.listed {
					fx.Errorf("Violations lists %v", got)
				}
				fx.accept(fx.commit(fx.remedy(item, tc.remedy)))
				if items, broken := fx.items(), fx.violations(); items != nil || broken != nil {
					fx.Errorf("after the remedy, %d items are open and %v are broken", len(items), broken)
				}
			})
		}
	}
}

func TestCheck_ItemFollowsTheRecords(t *testing.T) {
	newCluster(t).run(t, "three credits", func(fx *fixture) {
		fx.must(bill("i", 10))
		fx.meet(credit("c", 10), credit("d", 10), credit("e", 10))
		item := fx.onlyItem()
		fx.expect("", "edit invoice/i external_id=X1")
		fx.expect(crm.CodeInvariant, credit("f", 1))

		fx.accept(fx.commit(fx.remedy(item, "void credit_note/c")))
		related := fx.onlyItem().Value(crm.ReviewRelated).String()
		if strings.Contains(related, fx.id("credit_note/c").String()) || !strings.Contains(related, fx.id("credit_note/d").String()) {
			fx.Errorf("after a partial repair, the item names %s", related)
		}
		fx.must("edit credit_note/d status=void")
		if fx.items() != nil {
			fx.Error("the item is still open after the repair")
		}
	})
}

func TestCheck_CancellationIsFinalWithoutACollision(t *testing.T) {
	c := newCluster(t)
	c.run(t, "confirm again", func(fx *fixture) {
		fx.must(cancel)
		if err := fx.try(fx.mutation(2, "edit order/o status=confirmed")); crm.CodeOf(err) != crm.CodeTransition {
			fx.Errorf("got %v, want a refused transition", err)
		}
	})
	c.run(t, "hold a shipped order", func(fx *fixture) {
		fx.must(shipAll("s"))
		if err := fx.try(fx.mutation(2, hold)); crm.CodeOf(err) != crm.CodeTransition {
			fx.Errorf("got %v, want a refused transition", err)
		}
	})
}

func TestErasure_CleansItemsThatNameTheRecord(t *testing.T) {
	newCluster(t).run(t, "shipment", func(fx *fixture) {
		fx.meet(cancel, ship("s", 4))
		fx.onlyItem()
		fx.must("create erasure/e requested_at=2026-01-09T00:00:00Z records=shipment:" + fx.id("shipment/s").String())
		if fx.items() != nil {
			fx.Error("the item still describes the erased record")
		}
	})
}

func TestErasure_AppliesToAnInvoicedAccount(t *testing.T) {
	newCluster(t).run(t, "account", func(fx *fixture) {
		fx.must(bill("i", 10), "create erasure/e requested_at=2026-01-09T00:00:00Z records=account:"+fx.id("account/acme").String())
		if got := fx.value("account/acme", "name"); got == "Acme" {
			fx.Error("the account still has its name")
		}
	})
}

func TestCheck_PaymentAndCreditAreNotCalledADuplicate(t *testing.T) {
	newCluster(t).run(t, "in full", func(fx *fixture) {
		fx.must(bill("i", 10))
		fx.meet(pay("p", 100), credit("c", 10))
		if got := fx.onlyItem().Value(crm.ReviewMessage).Str(); strings.Contains(got, "twice") || !strings.Contains(got, "Refund the difference") {
			fx.Errorf("the message is %q", got)
		}
	})
}

func TestCompleteRemedy_VoidUnlinksPayments(t *testing.T) {
	c := newCluster(t)
	for name, tc := range map[string]struct{ meet, later edits }{
		"paid at once":   {edits{bill("i", 10) + ";" + pay("p", 40), cancel}, nil},
		"paid later":     {edits{cancel, bill("i", 10)}, edits{pay("p", 40)}},
		"invoiced twice": {edits{bill("i", 10), bill("j", 10)}, edits{pay("p", 40), pay("q", 60)}},
	} {
		c.run(t, name, func(fx *fixture) {
			fx.meet(tc.meet...)
			fx.must(tc.later...)
			fx.accept(fx.commit(fx.remedy(fx.onlyItem(), "void invoice/i")))
			onAccount := fx.value("payment/p", "invoice") == "" && fx.value("payment/p", "account") != ""
			if fx.value("invoice/i", "status") != "void" || !onAccount || fx.items() != nil {
				fx.Error("want a void invoice, a payment on account and no open item")
			}
		})
	}
}

func TestCheck_RepairLeavesUnrelatedCollisionsOpen(t *testing.T) {
	c := newCluster(t)
	for _, tc := range []struct {
		name         string
		meet         edits
		repair, want string
	}{
		{"hold and two invoices", edits{hold, bill("i", 2), bill("j", 2)}, "edit order/o status=confirmed", "recorded_once"},
		{"hold, reprice and invoice", edits{hold, reprice, bill("i", 2)}, "edit order/o status=confirmed", "fulfilled_at_order_price"},
		{"cancel, reprice and invoice", edits{cancel, reprice, bill("i", 2)}, "edit order/o status=confirmed", "fulfilled_at_order_price"},
		{"delete the line, reprice and invoice", edits{reprice, "delete order_line/1", bill("i", 2)}, "restore order_line/1", "fulfilled_at_order_price"},
		{"reprice, ship and delete the line", edits{reprice, ship("s", 2), "delete order_line/1"}, "restore order_line/1", "fulfilled_at_order_price"},
		{"reprice, ship and delete the order", edits{reprice, ship("s", 2), "delete order/o"}, "restore order/o", "fulfilled_at_order_price"},
		{"delete the order, reprice and invoice", edits{reprice, "delete order/o", bill("i", 2)}, "restore order/o", "fulfilled_at_order_price"},
		{"delete the order, hold and invoice", edits{hold, "delete order/o", bill("i", 2)}, "restore order/o", "held_order_unfulfilled"},
		{"hold, ship and delete the order", edits{hold, ship("s", 2), "delete order/o"}, "restore order/o", "held_order_unfulfilled"},
		{"two full shipments", edits{shipAll("s"), shipAll("t")}, "edit order_line/1 quantity=20; edit order_line/2 quantity=20", "recorded_once"},
		{"cancel and two invoices", edits{cancel, bill("i", 2), bill("j", 2)}, "edit order/o status=confirmed", "recorded_once"},
		{"delete the account, cancel and ship", edits{cancel + "; delete account/acme", ship("s", 4)}, "edit order/o status=confirmed", "deleted_parent"},
	} {
		c.run(t, tc.name, func(fx *fixture) {
			fx.meet(tc.meet...)
			fx.must(tc.repair)
			if got := fx.onlyItem().Value(crm.ReviewInvariant).Str(); got != tc.want {
				fx.Errorf("the open item is about %s, want %s", got, tc.want)
			}
		})
	}
}

func TestCheck_RepairKeepsTheItemOpenForACoveredBreach(t *testing.T) {
	c := newCluster(t)
	for _, tc := range []struct {
		name          string
		meet          edits
		repairs, want []string // the invariant of the open item after each repair; "" if there is none
	}{
		{"payment and one credit twice", edits{pay("p", 90), credit("c", 1), credit("d", 1)},
			edits{"delete payment/p", "edit credit_note/d status=void"}, []string{"recorded_once", ""}},
		{"credit and one payment twice", edits{credit("c", 5), pay("p", 40), pay("q", 40)},
			edits{"edit credit_note/c status=void", "delete payment/q"}, []string{"recorded_once", ""}},
		{"one site repeats a credit", edits{credit("c", 1) + ";" + credit("d", 1), pay("p", 90)},
			edits{"delete payment/p"}, []string{""}},
	} {
		c.run(t, tc.name, func(fx *fixture) {
			fx.must(bill("i", 10))
			fx.meet(tc.meet...)
			fx.onlyItem()
			for i, repair := range tc.repairs {
				fx.must(repair)
				got := ""
				if fx.items() != nil {
					got = fx.onlyItem().Value(crm.ReviewInvariant).Str()
				}
				if got != tc.want[i] {
					fx.Fatalf("after %q, the open item is about %q, want %q", repair, got, tc.want[i])
				}
			}
		})
	}
}

func TestPaymentOfAnotherAccount_ClosesAfterRepair(t *testing.T) {
	c := newCluster(t)
	for _, repair := range []string{"edit payment/p account=other", "edit invoice/i account=acme", "delete payment/p", "merge account/other acme"} {
		c.run(t, repair, func(fx *fixture) {
			fx.must("create account/other name=Other; create invoice/i account=acme invoice_date=2026-01-06 total=100_EUR")
			fx.meet(pay("p", 10), "edit invoice/i account=other")
			fx.must("edit payment/p reference=R1")
			fx.onlyItem()
			if fx.must(repair); len(fx.items()) != 0 {
				fx.Error("the item is still open")
			}
		})
	}
}

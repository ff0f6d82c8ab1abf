package derive_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestFulfillment_TracksOrderProgress(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "confirmed", "brass=6", "rope=2")...))
	fx.mustAccept(fx.doAtSite("lisbon", "create shipment/1 order=a status=ready shipped_date=2026-01-05",
		"create shipment_line/1 shipment=1 order_line=a1 quantity=4"))
	fx.want("order/a", "shipment_status=", "status=confirmed")
	fx.want("order_line/a1", "shipped=0")
	fx.mustAccept(fx.doAtSite("lisbon", "edit shipment/1 status=in_transit"))
	fx.want("order_line/a1", "shipped=4", "held=6")
	fx.want("order/a", "shipment_status=partly", "status=confirmed", "shipped_date=")
	fx.want("allocation/brass", "reserved=2", "shipped=4", "free=4")

	fx.mustAccept(fx.doAtSite("lisbon", "create shipment/2 order=a status=in_transit shipped_date=2026-01-09",
		"create shipment_line/2 shipment=2 order_line=a1 quantity=2",
		"create shipment_line/3 shipment=2 order_line=a2 quantity=2"))
	fx.want("order/a", "shipment_status=all", "status=shipped", "shipped_date=2026-01-09")
	fx.want("allocation/brass", "reserved=0", "shipped=6", "free=4")
	fx.mustAccept(fx.doAtSite("lisbon", "edit shipment/2 status=failed"))
	fx.want("order/a", "shipment_status=partly", "status=confirmed", "shipped_date=")
	fx.want("allocation/brass", "reserved=2", "shipped=4")
	fx.mustAccept(fx.doAtSite("lisbon", "delete shipment/1"))
	fx.want("order/a", "shipment_status=")
	fx.want("allocation/brass", "reserved=6", "shipped=0")

	// This is a collision, but it is applied.
	fx.doAtSite("lisbon", "create invoice/i account=acme order=a invoice_date=2026-01-09",
		"create invoice_line/1 invoice=i order_line=a1 quantity=7")
	fx.want("order_line/a1", "invoiced=7")
	fx.want("order/a", "invoice_status=too_much")
	fx.mustAccept(fx.do("edit invoice_line/1 quantity=6"))
	fx.want("order/a", "invoice_status=partly")
	fx.mustAccept(fx.do("edit invoice/i status=void"))
	fx.want("order/a", "invoice_status=")
}

func TestFulfillment_RefundedOrderDoesNotWaitForAnInvoice(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/a account=acme order_date=1969-01-05 status=shipped",
		"create order_line/a order=a quantity=2 unit_price=10_EUR"))
	invoice := func(name string) {
		fx.mustAccept(fx.do("create invoice/"+name+" account=acme order=a invoice_date=1970-01-01 status=issued",
			"create invoice_line/"+name+" invoice="+name+" order_line=a quantity=1 unit_price=10_EUR"))
	}
	refund := func(name, before, after string) {
		payment := " invoice=" + name + " payment_date=1970-01-01 amount="
		fx.mustAccept(fx.do("create payment/in" + name + payment + "10_EUR"))
		fx.mustAccept(fx.do("create credit_note/" + name + " invoice=" + name + " credit_date=1970-01-01 status=issued total=10_EUR"))
		fx.want("order/a", "invoice_status="+before)
		fx.mustAccept(fx.do("create payment/out" + name + payment + "-10_EUR"))
		fx.want("order/a", "invoice_status="+after)
	}
	invoice("i")
	refund("i", "", "") // the other item has never been invoiced
	invoice("j")
	fx.want("order/a", "invoice_status=credited")
	refund("j", "", "credited")
	fx.mustAccept(fx.do("delete payment/outj"))
	fx.want("order/a", "invoice_status=")
}

func TestFulfillment_MovingLineUpdatesOrder(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/a account=acme order_date=2026-01-05",
		"create order_line/1 order=a quantity=3 shipped=3", "create order_line/2 order=a quantity=1",
		"create order/b account=acme order_date=2026-01-05"))
	fx.want("order/a", "shipment_status=partly")
	fx.mustAccept(fx.do("edit order_line/2 order=b"))
	fx.want("order/a", "shipment_status=all")
}

// An imported shipped quantity is kept until a shipment line refers to the order line.
func TestFulfillment_KeepsEnteredQuantity(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/a account=acme order_date=2026-01-05 status=shipped shipped_date=2026-01-07",
		"create order_line/1 order=a quantity=3", "create shipment/1 order=a status=in_transit carrier=CTT"))
	fx.want("order/a", "status=shipped", "shipped_date=2026-01-07", "shipment_status=")
	fx.mustAccept(fx.do("edit order_line/1 shipped=2"))
	fx.want("order_line/1", "shipped=2")
	fx.want("order/a", "status=shipped", "shipment_status=partly")
	fx.mustAccept(fx.do("create shipment_line/1 shipment=1 order_line=1 quantity=3"))
	fx.mustAccept(fx.do("edit order_line/1 shipped=1"))
	fx.want("order_line/1", "shipped=3")
	fx.want("order/a", "status=shipped", "shipped_date=2026-01-07", "shipment_status=all")
}

// An order that is pending approval cannot be shipped by creating a shipment either.
func TestFulfillment_UnapprovedOrderCannotShip(t *testing.T) {
	fx := newInventoryFixture(t)
	fx.mustAccept(fx.doAtSite("lisbon", orderOps("a", "confirmed", "brass=12")...))
	out := fx.do("create shipment/1 order=a status=in_transit", "create shipment_line/1 shipment=1 order_line=a1 quantity=12")
	fx.wantRejected(out, crm.CodeApproval, "cannot be shipped")
}

// documentStatuses lists the possible statuses of the documents that fulfill order lines.
var documentStatuses = map[string][]string{"shipment": {"ready", "in_transit", "delivered", "failed", "cancelled"}, "invoice": {"draft", "issued", "void"}}

// fulfill creates or edits a random shipment or invoice.
func (sim *simulation) fulfill(*rapid.T) {
	doc := sim.oneOf("shipment", "invoice")
	line := doc + "_line"
	switch sim.oneOf("create", "create", "status", "line") {
	case "create":
		order, name := strings.TrimPrefix(sim.pick("order"), "order/"), sim.newAlias(doc)
		parent := strings.TrimPrefix(sim.pick("order_line"), "order_line/")
		ops := []string{fmt.Sprintf("create %s/%s order=%s status=%s", doc, name, order, sim.oneOf(documentStatuses[doc]...))}
		if doc == "invoice" {
			ops[0] += " account=acme invoice_date=1970-01-01"
		}
		createLine := fmt.Sprintf("create %s/%s %s=%s order_line=%s quantity=%s",
			line, sim.newAlias(line), doc, name, parent, sim.quantity())
		sim.doAtRandomSite(append(ops, createLine)...)
	case "status":
		sim.doAtRandomSite("edit " + sim.pick(doc) + " status=" + sim.oneOf(documentStatuses[doc]...))
	case "line":
		target := sim.pick(line)
		change := sim.oneOf("quantity="+sim.quantity(), "order_line="+strings.TrimPrefix(sim.pick("order_line"), "order_line/"))
		sim.doAtRandomSite("edit " + target + " " + change)
	}
}

// checkFulfillment compares the quantities and statuses of orders with the actual shipments and invoices.
func (chk *checker) checkFulfillment() {
	for _, f := range []struct{ doc, sum, status, activeStatuses string }{
		{"shipment", "shipped", "shipment_status", "in_transit delivered"},
		{"invoice", "invoiced", "invoice_status", "draft issued"},
	} {
		sums := map[crm.RecordID]crm.Value{}
		chk.forEach(f.doc+"_line", func(l *crm.Record) {
			parent, line := chk.get(f.doc, chk.value(l, f.doc).Link()), chk.value(l, "order_line").Link()
			if l.Deleted || line.IsZero() {
				return
			}
			if sums[line].IsNull() {
				sums[line] = crm.DecimalValue(0, 0, "")
			}
			if !parent.Deleted && strings.Contains(f.activeStatuses, chk.value(parent, "status").Str()) {
				sums[line], _ = crm.Add(sums[line], chk.value(l, "quantity"))
			}
		})
		states := map[crm.RecordID][3]bool{} // by order: whether any line is at least partly fulfilled, not completely fulfilled, or overfulfilled
		chk.forEach("order_line", func(l *crm.Record) {
			n, quantity := chk.value(l, f.sum), chk.value(l, "quantity")
			if want, referenced := sums[l.ID]; !l.Deleted && referenced && crm.Compare(n, want) != 0 {
				chk.rapid.Errorf("want %v %s, but the line has %v", want, f.sum, n)
			}
			if parent := chk.value(l, "order").Link(); !l.Deleted && quantity.Int() > 0 {
				s := states[parent]
				states[parent] = [3]bool{s[0] || n.Int() > 0, s[1] || crm.Compare(n, quantity) < 0, s[2] || crm.Compare(n, quantity) > 0}
			}
		})
		chk.forEach("order", func(r *crm.Record) {
			want := "all"
			switch s := states[r.ID]; {
			case s[2]:
				want = "too_much"
			case !s[0]:
				want = ""
			case s[1]:
				want = "partly"
			}
			if got := chk.value(r, f.status).Str(); !r.Deleted && got != want {
				chk.rapid.Errorf("%s is %q, want %q", f.status, got, want)
			}
		})
	}
}

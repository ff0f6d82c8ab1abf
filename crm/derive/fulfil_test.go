package derive_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestFulfil_AnOrderKnowsHowFarItIs(t *testing.T) {
	o := newStock(t)
	o.must(o.in("lisbon", order("a", "confirmed", "brass=6", "rope=2")...))
	o.must(o.in("lisbon", "create shipment/1 order=a status=ready shipped_date=2026-01-05", "create shipment_line/1 shipment=1 order_line=a1 quantity=4"))
	o.want("order/a", "shipment_status=", "status=confirmed")
	o.want("order_line/a1", "shipped=0")
	o.must(o.in("lisbon", "edit shipment/1 status=in_transit"))
	o.want("order_line/a1", "shipped=4", "held=6")
	o.want("order/a", "shipment_status=partly", "status=confirmed", "shipped_date=")
	o.want("allowance/brass", "reserved=2", "shipped=4", "free=4")

	o.must(o.in("lisbon", "create shipment/2 order=a status=in_transit shipped_date=2026-01-09", "create shipment_line/2 shipment=2 order_line=a1 quantity=2", "create shipment_line/3 shipment=2 order_line=a2 quantity=2"))
	o.want("order/a", "shipment_status=all", "status=shipped", "shipped_date=2026-01-09")
	o.want("allowance/brass", "reserved=0", "shipped=6", "free=4")
	o.must(o.in("lisbon", "edit shipment/2 status=failed"))
	o.want("order/a", "shipment_status=partly", "status=confirmed", "shipped_date=")
	o.want("allowance/brass", "reserved=2", "shipped=4")
	o.must(o.in("lisbon", "delete shipment/1"))
	o.want("order/a", "shipment_status=")
	o.want("allowance/brass", "reserved=6", "shipped=0")

	o.must(o.do("create invoice/i account=acme order=a invoice_date=2026-01-09", "create invoice_line/1 invoice=i order_line=a1 quantity=7"))
	o.want("order_line/a1", "invoiced=7")
	o.want("order/a", "invoice_status=too_much")
	o.must(o.do("edit invoice_line/1 quantity=6"))
	o.want("order/a", "invoice_status=partly")
	o.must(o.do("edit invoice/i status=void"))
	o.want("order/a", "invoice_status=")
}

func TestFulfil_ALineMoves(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create order/a account=acme order_date=2026-01-05", "create order_line/1 order=a quantity=3 shipped=3", "create order_line/2 order=a quantity=1", "create order/b account=acme order_date=2026-01-05"))
	o.want("order/a", "shipment_status=partly")
	o.must(o.do("edit order_line/2 order=b"))
	o.want("order/a", "shipment_status=all")
}

// What an import says stands, until a shipment says what it carries.
func TestFulfil_WhatWasEnteredStands(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create order/a account=acme order_date=2026-01-05 status=shipped shipped_date=2026-01-07", "create order_line/1 order=a quantity=3", "create shipment/1 order=a status=in_transit carrier=CTT"))
	o.want("order/a", "status=shipped", "shipped_date=2026-01-07", "shipment_status=")
	o.must(o.do("edit order_line/1 shipped=2"))
	o.want("order_line/1", "shipped=2")
	o.want("order/a", "status=shipped", "shipment_status=partly")
	o.must(o.do("create shipment_line/1 shipment=1 order_line=1 quantity=3"))
	o.must(o.do("edit order_line/1 shipped=1"))
	o.want("order_line/1", "shipped=3")
	o.want("order/a", "status=shipped", "shipped_date=2026-01-07", "shipment_status=all")
}

// What waits for head office does not leave in a shipment either.
func TestFulfil_AWaitingOrderStays(t *testing.T) {
	o := newStock(t)
	o.must(o.in("lisbon", order("a", "confirmed", "brass=12")...))
	o.refused(o.do("create shipment/1 order=a status=in_transit", "create shipment_line/1 shipment=1 order_line=a1 quantity=12"), crm.CodeApproval, "cannot be shipped")
}

// papers are what takes pieces of order lines, and the statuses that each may have.
var papers = map[string][]string{"shipment": {"ready", "in_transit", "delivered", "failed", "cancelled"}, "invoice": {"draft", "issued", "void"}}

// papers ships and invoices pieces of order lines, and has second thoughts.
func (m *market) papers(*rapid.T) {
	paper := m.one("shipment", "invoice")
	line := paper + "_line"
	switch m.one("create", "create", "status", "line") {
	case "create":
		order, name := strings.TrimPrefix(m.pick("order"), "order/"), m.name(paper)
		of := strings.TrimPrefix(m.pick("order_line"), "order_line/")
		ops := []string{fmt.Sprintf("create %s/%s order=%s status=%s", paper, name, order, m.one(papers[paper]...))}
		if paper == "invoice" {
			ops[0] += " account=acme invoice_date=1970-01-01"
		}
		m.run(append(ops, fmt.Sprintf("create %s/%s %s=%s order_line=%s quantity=%s", line, m.name(line), paper, name, of, m.quantity()))...)
	case "status":
		m.run("edit " + m.pick(paper) + " status=" + m.one(papers[paper]...))
	case "line":
		m.run("edit " + m.pick(line) + " " + m.one("quantity="+m.quantity(), "order_line="+strings.TrimPrefix(m.pick("order_line"), "order_line/")))
	}
}

// counts compares what order lines and orders say of shipments and invoices with what there is.
func (b *books) counts() {
	for _, f := range []struct{ paper, sum, status, going string }{{"shipment", "shipped", "shipment_status", "in_transit delivered"}, {"invoice", "invoiced", "invoice_status", "draft issued"}} {
		sums := map[crm.RecordID]crm.Value{}
		b.each(f.paper+"_line", func(l *crm.Record) {
			of, line := b.get(f.paper, b.value(l, f.paper).Link()), b.value(l, "order_line").Link()
			if l.Deleted || line.IsZero() {
				return
			}
			if sums[line].IsNull() {
				sums[line] = crm.DecimalValue(0, 0, "")
			}
			if !of.Deleted && strings.Contains(f.going, b.value(of, "status").Str()) {
				sums[line], _ = crm.Add(sums[line], b.value(l, "quantity"))
			}
		})
		states := map[crm.RecordID][3]bool{} // some, not all, too much
		b.each("order_line", func(l *crm.Record) {
			n, quantity := b.value(l, f.sum), b.value(l, "quantity")
			if want, named := sums[l.ID]; !l.Deleted && named && crm.Compare(n, want) != 0 {
				b.rapid.Errorf("%v are %s, and the line says %v", want, f.sum, n)
			}
			if of := b.value(l, "order").Link(); !l.Deleted && quantity.Int() > 0 {
				s := states[of]
				states[of] = [3]bool{s[0] || n.Int() > 0, s[1] || crm.Compare(n, quantity) < 0, s[2] || crm.Compare(n, quantity) > 0}
			}
		})
		b.each("order", func(r *crm.Record) {
			want := "all"
			switch s := states[r.ID]; {
			case s[2]:
				want = "too_much"
			case !s[0]:
				want = ""
			case s[1]:
				want = "partly"
			}
			if got := b.value(r, f.status).Str(); !r.Deleted && got != want {
				b.rapid.Errorf("%s is %q, and should be %q", f.status, got, want)
			}
		})
	}
}

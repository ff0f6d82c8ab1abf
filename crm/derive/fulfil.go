package derive

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// A flow is papers whose lines take pieces of the lines of orders. An order line counts
// them, and its order says how far it is.
type flow struct {
	paper  string   // entity; its lines name the order line
	going  []string // statuses in which it counts
	sum    string   // field of the order line
	status string   // field of the order
}

var flows = [...]flow{
	{"shipment", []string{"in_transit", "delivered"}, "shipped", "shipment_status"},
	{"invoice", []string{"draft", "issued"}, "invoiced", "invoice_status"},
}

// fulfil counts what has gone out and what is invoiced of each order line. What was entered
// as shipped stands while no shipment says that it carries pieces of the line.
func fulfil(d *decide.Draft) error {
	line := entity{d.Schema().Entity("order_line")}
	if !line.isPartOf("order") {
		return nil
	}
	for _, f := range flows {
		lines, err := f.touched(d, line)
		if err != nil {
			return err
		}
		for _, m := range lines.list {
			if err := f.count(d, m); err != nil {
				return err
			}
		}
	}
	order, orders := line.of(d, "order"), marked{}
	for was, now := range d.Changes() {
		switch {
		case now.Entity == line.ID:
			known := was != nil || line.tells(now, "shipped", "invoiced")
			if !known { // as of most lines that are imported: their orders need not be added up
				of, err := d.Record(order.ID, line.parent(now))
				if err != nil {
					return err
				}
				known = of != nil && order.tells(of, "shipment_status", "invoice_status")
			}
			if known {
				orders.whole(d, line, was, now, []string{"quantity", "shipped", "invoiced"})
			}
		case now.Entity == order.ID && was != nil && order.differs(was, now, []string{"status"}):
			orders.add(now.ID, order, 0)
		}
	}
	for _, m := range orders.list {
		if err := order.tellHowFar(d, m); err != nil {
			return err
		}
	}
	return nil
}

// tells reports whether one of the fields has a value.
func (e entity) tells(r *crm.Record, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return !e.value(r, name).IsNull() })
}

// part returns the entity of the paper's lines, nil if they do not name order lines.
func (f flow) part(d *decide.Draft, line entity) entity {
	part := line.of(d, f.paper+lineSuffix)
	if !part.isPartOf(f.paper) || part.Field("order_line") == nil || part.Field("order_line").Target != line.Name {
		return entity{}
	}
	return part
}

// touched returns the order lines of which papers take more or less than before.
func (f flow) touched(d *decide.Draft, line entity) (lines marked, err error) {
	part, paper := f.part(d, line), line.of(d, f.paper)
	if part.Entity == nil {
		return lines, nil
	}
	for was, now := range d.Changes() {
		switch {
		case now.Entity == part.ID && (part.differs(was, now, []string{"quantity"}) || part.link(was, "order_line") != part.link(now, "order_line")):
			lines.add(part.link(now, "order_line"), line, 0)
			if was != nil {
				lines.add(part.link(was, "order_line"), line, 0)
			}
		case now.Entity == line.ID && (was != nil || !line.value(now, f.sum).IsNull()) && line.differs(was, now, []string{f.sum}):
			lines.add(now.ID, line, 0)
		case now.Entity == paper.ID && was != nil && paper.differs(was, now, []string{"status"}):
			for l, err := range paper.children(d, now.ID, part.Name) {
				if err != nil {
					return lines, err
				}
				lines.add(part.link(l, "order_line"), line, 0)
			}
		}
	}
	return lines, nil
}

// counts reports whether papers say that they take pieces of the order line.
func (f flow) counts(d *decide.Draft, line entity, r *crm.Record) (bool, error) {
	part := f.part(d, line)
	if part.Entity == nil {
		return false, nil
	}
	for _, err := range d.Children(crm.Child{Entity: part.Entity, Field: part.Field("order_line")}, r.ID) {
		return err == nil, err
	}
	return false, nil
}

// count sets how many pieces of an order line the papers take.
func (f flow) count(d *decide.Draft, m *mark) error {
	r, err := m.live(d)
	if r == nil || err != nil {
		return err
	}
	part, paper := f.part(d, m.e), m.e.of(d, f.paper)
	sum, named := crm.DecimalValue(0, 0, ""), false
	for l, err := range d.Children(crm.Child{Entity: part.Entity, Field: part.Field("order_line")}, r.ID) {
		if err != nil {
			return err
		}
		named = true
		of, err := d.Record(paper.ID, part.parent(l))
		if err != nil {
			return err
		}
		if of == nil || of.Deleted || !slices.Contains(f.going, paper.value(of, "status").Str()) {
			continue
		}
		next, ok := plus(sum, part.value(l, "quantity"))
		if !ok {
			return refuse(d, paper, of, &crm.Error{Code: crm.CodeInvalid, Message: "the quantities have more digits than fit; check them"})
		}
		sum = next
	}
	switch {
	case named:
		m.e.put(d, r, f.sum, sum)
	case m.e.follows(r, []string{f.sum}):
		m.e.put(d, r, f.sum, crm.Value{})
	}
	return nil
}

// tellHowFar sets how much of an order has gone out and is invoiced.
func (e entity) tellHowFar(d *decide.Draft, m *mark) error {
	r, err := m.live(d)
	if r == nil || err != nil {
		return err
	}
	line, lines := e.of(d, "order_line"), []*crm.Record(nil)
	for l, err := range e.children(d, r.ID, "order_line") {
		if err != nil {
			return err
		}
		lines = append(lines, l)
	}
	for _, f := range flows {
		v := crm.Value{}
		if much := line.howMuch(lines, f.sum); much != "" {
			v = crm.ChoiceValue(much)
		}
		e.put(d, r, f.status, v)
	}
	return e.goOut(d, r.ID, slices.ContainsFunc(lines, func(l *crm.Record) bool { return line.follows(l, []string{"shipped"}) }))
}

// howMuch compares a sum that the order lines keep with what was ordered.
func (e entity) howMuch(lines []*crm.Record, sum string) string {
	none, all, more := true, true, false
	for _, l := range lines {
		ordered, n := e.value(l, "quantity"), e.value(l, sum)
		if ordered.Int() <= 0 {
			continue // goods that come back, and text
		}
		none, all, more = none && n.Int() <= 0, all && crm.Compare(n, ordered) >= 0, more || crm.Compare(n, ordered) > 0
	}
	switch {
	case more:
		return "too_much"
	case none:
		return ""
	case all:
		return "all"
	}
	return "partly"
}

// goOut has a confirmed order be shipped once its shipments carry all of it, and confirmed
// again if one comes back. Two branches may have sent a part each: neither could say so.
func (e entity) goOut(d *decide.Draft, id crm.RecordID, told bool) error {
	r, err := d.Record(e.ID, id)
	if err != nil {
		return err
	}
	status, much := e.value(r, "status").Str(), e.value(r, "shipment_status").Str()
	gone := much == "all" || much == "too_much"
	switch {
	case told && gone && status == "confirmed":
		e.put(d, r, "status", crm.ChoiceValue("shipped"))
		if e.entered(r, "shipped_date") {
			return nil
		}
		last, err := e.lastShipped(d, id)
		if err != nil {
			return err
		}
		e.put(d, r, "shipped_date", last)
	case !gone && status == "shipped" && e.follows(r, []string{"status"}):
		e.put(d, r, "status", crm.ChoiceValue("confirmed"))
		if e.follows(r, []string{"shipped_date"}) {
			e.put(d, r, "shipped_date", crm.Value{})
		}
	}
	return nil
}

// lastShipped returns the day on which the last goods of the order have left.
func (e entity) lastShipped(d *decide.Draft, id crm.RecordID) (last crm.Value, err error) {
	shipment := e.of(d, "shipment")
	for r, err := range e.children(d, id, "shipment") {
		if err != nil {
			return last, err
		}
		if slices.Contains(flows[0].going, shipment.value(r, "status").Str()) {
			last = most(last, shipment.value(r, "shipped_date"))
		}
	}
	return last, nil
}

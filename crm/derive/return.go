package derive

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// takeBack gives goods that have come back to the site that has received them, if they
// can be sold again.
func (x *escrow) takeBack() error {
	e, line := x.order.of(x.Draft, "return_order"), x.order.of(x.Draft, "return_order_line")
	if !e.isPartOf("order") || !line.isPartOf("return_order") || line.field("restocked") == nil {
		return nil
	}
	lines, err := x.returned(e, line)
	if err != nil {
		return err
	}
	checked := map[crm.RecordID]bool{}
	for _, l := range lines {
		to, err := x.Record(e.ID, line.parent(l))
		if to == nil || err != nil {
			return err
		}
		if err := x.restock(e, line, to, l); err != nil {
			return err
		}
		if order := e.parent(to); !checked[order] && isReceived(e, to) {
			checked[order] = true
			if err := x.checkReturned(e, line, order, false); err != nil {
				return err
			}
		}
	}
	for _, s := range x.sales {
		shrinks := slices.ContainsFunc(s.lines, func(h *hold) bool { return x.before(h.now) != nil })
		if shrinks && !checked[s.id] {
			if err := x.checkReturned(e, line, s.id, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// returned returns the lines of returns that have changed, or whose return has.
func (x *escrow) returned(e, line entity) (lines []*crm.Record, err error) {
	seen := map[crm.RecordID]bool{}
	add := func(l *crm.Record) {
		if !seen[l.ID] {
			seen[l.ID], lines = true, append(lines, l)
		}
	}
	for was, now := range x.Changes() {
		switch now.Entity {
		case line.ID:
			add(now)
		case e.ID:
			if !e.differs(was, now, []string{"status"}) {
				continue
			}
			if e.value(now, "status").Str() == "received" && (was == nil || e.value(was, "status").Str() != "received") {
				e.put(x.Draft, now, "site", crm.TextValue(x.Site()))
			}
			for l, err := range e.children(x.Draft, now.ID, line.Name) {
				if err != nil {
					return nil, err
				}
				add(l)
			}
		}
	}
	return lines, nil
}

func isReceived(e entity, r *crm.Record) bool {
	return !r.Deleted && e.value(r, "status").Str() == "received"
}

// restock books what the line of the return brings back, or brought back until now.
func (x *escrow) restock(e, line entity, to, l *crm.Record) error {
	was := x.before(l)
	had, before := x.backOf(e, line, x.before(to), was)
	back := crm.Value{}
	switch {
	case !isReceived(e, to) || l.Deleted:
	case line.led(was, l, "product"):
		back = before
	case line.value(l, "condition").Str() != "damaged" && line.value(l, "quantity").Int() > 0:
		a, err := x.Record(x.allowance.ID, AllowanceID(e.value(to, "site").Str(), line.link(l, "product")))
		if err != nil {
			return err
		}
		if a != nil {
			back = line.value(l, "quantity")
		}
	}
	if line.value(l, "restocked").Equal(back) && had.IsZero() && back.IsNull() {
		return nil
	}
	line.put(x.Draft, l, "restocked", back)
	l, err := x.Record(line.ID, l.ID)
	if err != nil {
		return err
	}
	has, now := x.backOf(e, line, to, l)
	return x.shift(x.allowance, "returned", had, before, has, now)
}

// backOf returns the allowance that a line of a return has added to, and how much.
func (x *escrow) backOf(e, line entity, to, l *crm.Record) (crm.RecordID, crm.Value) {
	if to == nil || l == nil || to.Deleted || l.Deleted || line.value(l, "restocked").IsNull() {
		return crm.RecordID{}, crm.Value{}
	}
	return AllowanceID(e.value(to, "site").Str(), line.link(l, "product")), line.value(l, "restocked")
}

// Goods are what an order has brought to the customer of a product, and what has come back.
type goods struct {
	product   crm.RecordID
	out, back crm.Value
	restocked bool // some of it can be sold again
}

// checkReturned refuses more pieces of a product than the order has brought to the
// customer: the escrow would promise what is not there. Of what cannot be sold again an
// order may be corrected as it likes.
func (x *escrow) checkReturned(e, line entity, id crm.RecordID, restocked bool) error {
	order, err := x.Record(x.order.ID, id)
	if order == nil || err != nil {
		return err
	}
	all, err := x.comeBack(e, line, order)
	if err != nil {
		return err
	}
	for _, f := range all {
		if crm.Compare(f.back, f.out) <= 0 || restocked && !f.restocked {
			continue
		}
		what, err := x.title("product", f.product)
		if err != nil {
			return err
		}
		return refuse(x.Draft, x.order, order, &crm.Error{Code: crm.CodeInvalid, Message: fmt.Sprintf("%v of %s would have come back, and %v have gone out: correct the return, or say in the order what was shipped", f.back, what, f.out)})
	}
	return nil
}

// comeBack returns those of the products that have come back, in the order of the returns.
func (x *escrow) comeBack(e, line entity, order *crm.Record) (all []*goods, err error) {
	of := map[crm.RecordID]*goods{}
	for r, err := range x.order.children(x.Draft, order.ID, e.Name) {
		if err != nil {
			return nil, err
		}
		if !isReceived(e, r) {
			continue
		}
		for l, err := range e.children(x.Draft, r.ID, line.Name) {
			if err != nil {
				return nil, err
			}
			product := line.link(l, "product")
			f := of[product]
			if f == nil {
				f = &goods{product: product, out: crm.DecimalValue(0, 0, "")}
				of[product], all = f, append(all, f)
			}
			f.restocked = f.restocked || !line.value(l, "restocked").IsNull()
			if n := line.value(l, "quantity"); n.Int() > 0 {
				f.back, _ = plus(n, f.back)
			}
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	for l, err := range x.order.children(x.Draft, order.ID, "order_line") {
		if err != nil {
			return nil, err
		}
		f, n := of[x.line.link(l, "product")], x.line.value(l, "shipped")
		if x.phase(order) == "gone" {
			n = most(n, x.line.value(l, "quantity"))
		}
		if f != nil && n.Int() > 0 {
			f.out, _ = plus(f.out, n)
		}
	}
	return all, nil
}

package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
)

// A hold is a line of an order and what it takes of the allowance of its product: all
// that it asks for, or what it had.
type hold struct {
	now  *crm.Record
	want crm.Value
}

// A share is how much of an allowance is a line's.
type share struct {
	of                crm.RecordID // allowance; zero: none
	reserved, shipped crm.Value
}

func (x *escrow) siteOf(order *crm.Record) string {
	if site := x.order.value(order, "site"); !site.IsNull() {
		return site.Str()
	}
	return x.Site()
}

// shareOf returns what the line holds, as the two records are.
func (x *escrow) shareOf(order, line *crm.Record) share {
	if order == nil || line == nil || order.Deleted || line.Deleted || x.line.value(line, "held").IsNull() {
		return share{}
	}
	held, out := x.line.value(line, "held"), x.line.value(line, "shipped")
	switch {
	case x.phase(order) == "gone" || crm.Compare(out, held) > 0:
		out = held
	case out.Int() < 0:
		out = crm.Value{}
	}
	reserved, _ := plus(held, times(out, -1))
	return share{AllowanceID(x.siteOf(order), x.line.link(line, "product")), reserved, out}
}

// wanted returns how many pieces the line needs, Null for none. What has gone out is gone,
// also of an order that is cancelled then.
func (x *escrow) wanted(order, line *crm.Record, held crm.Value) crm.Value {
	if order.Deleted || line.Deleted || x.line.link(line, "product").IsZero() {
		return crm.Value{}
	}
	want := x.line.value(line, "shipped")
	quantity := x.line.value(line, "quantity")
	switch x.phase(order) {
	case "promised", "gone":
		want = most(want, quantity)
	case "kept":
		want = most(want, least(held, quantity))
	}
	if want.Int() <= 0 {
		return crm.Value{}
	}
	return want
}

func most(a, b crm.Value) crm.Value {
	if crm.Compare(a, b) < 0 {
		return b
	}
	return a
}

func least(a, b crm.Value) crm.Value {
	if crm.Compare(a, b) > 0 {
		return b
	}
	return a
}

// releaseLine has the line hold no more than it needs, of the product that it is for now.
func (x *escrow) releaseLine(s *sale, h *hold) error {
	was := x.before(h.now)
	var order *crm.Record
	if was != nil {
		if was.Deleted {
			was = nil
		} else if order = s.was; x.line.parent(was) != s.id {
			from, err := x.Record(x.order.ID, x.line.parent(was))
			if err != nil {
				return err
			}
			if from != nil {
				order = x.before(from)
			}
		}
	}
	had := x.shareOf(order, was)
	held := crm.Value{}
	if !had.of.IsZero() && (had.of == AllowanceID(x.siteOf(s.now), x.line.link(h.now, "product")) || x.line.led(was, h.now, "product")) {
		held = x.line.value(was, "held")
	}
	h.want = x.wanted(s.now, h.now, held)
	if out := x.line.value(h.now, "shipped"); was == nil || crm.Compare(x.line.value(was, "shipped"), out) < 0 {
		s.leaves = s.leaves || out.Int() > 0
	}
	return x.hold(s, h, had, least(held, h.want))
}

// takeLine gives the line what it lacks, if there is enough for all of it.
func (x *escrow) takeLine(s *sale, h *hold) error {
	held := x.line.value(h.now, "held")
	if crm.Compare(h.want, held) <= 0 {
		return nil
	}
	a, err := x.Record(x.allowance.ID, AllowanceID(x.siteOf(s.now), x.line.link(h.now, "product")))
	if a == nil || err != nil || held.IsNull() && x.isOld(s, a) {
		return err
	}
	need, ok := plus(h.want, times(held, -1))
	if !ok {
		return x.tooLong(x.line)
	}
	if left := x.allowance.left(a); !a.Deleted && !s.approved && crm.Compare(need, left) > 0 {
		what, err := x.title("product", x.line.link(h.now, "product"))
		s.lacks(what, need, left, x.siteOf(s.now))
		return err
	}
	if x.order.value(s.now, "site").IsNull() {
		if err := x.note(s, "site", crm.TextValue(x.Site())); err != nil {
			return err
		}
	}
	return x.hold(s, h, x.shareOf(s.now, h.now), h.want)
}

// hold notes how much the line holds, which held had until now.
func (x *escrow) hold(s *sale, h *hold, had share, now crm.Value) (err error) {
	if !x.line.value(h.now, "held").Equal(now) {
		x.line.put(x.Draft, h.now, "held", now)
		if h.now, err = x.Record(x.line.ID, h.now.ID); err != nil {
			return err
		}
	}
	has := x.shareOf(s.now, h.now)
	if err := x.shift(x.allowance, "reserved", had.of, had.reserved, has.of, has.reserved); err != nil {
		return err
	}
	return x.shift(x.allowance, "shipped", had.of, had.shipped, has.of, has.shipped)
}

// isOld reports whether the order had been done with before the grant was made: an import
// of what was sold years ago takes nothing. One that is shipped now, or has no date, is not old.
func (x *escrow) isOld(s *sale, grant *crm.Record) bool {
	date := x.order.value(s.now, "shipped_date")
	if date.IsNull() && x.phase(s.was) != "promised" {
		date = x.order.value(s.now, "order_date")
	}
	return x.phase(s.now) == "gone" && x.order.value(s.now, "approval").IsNull() && !date.IsNull() &&
		date.Time().Before(grant.Value(crm.FieldCreatedAt).Time().Truncate(day))
}

func (x *escrow) title(name string, id crm.RecordID) (string, error) {
	e := entity{x.Schema().Entity(name)}
	r, err := x.Record(e.ID, id)
	if r == nil || err != nil {
		return name, err
	}
	return e.TitleOf(r), nil
}

package derive

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// An escrow is the stock and credit that head office has put into the hands of single
// sites: P. E. O'Neil, The Escrow Transactional Method, ACM TODS 11(4), 1986. Only the
// site draws on its part, so what it promises while it is cut off it can keep, and the
// masters come to the same result. What does not fit waits for a person, and takes
// nothing meanwhile.
//
// What is taken stands beside who took it: a line and an order know what they hold, and
// the numbers of an allowance or a credit limit are the sums of that. Each decision adds
// the difference that it makes.
type escrow struct {
	*decide.Draft
	order, line, allowance, limit entity

	found map[crm.RecordID]*crm.Record // changed records as they were; nil: new
	sales []*sale
	of    map[crm.RecordID]*sale // the same, by order
	moved []crm.RecordID         // grants that went to another record
}

// kept are the fields that nobody enters: what somebody writes there is overruled.
var kept = map[string][]string{
	"order": {"site", "lacking", "credit_limit", "credit_used"}, "order_line": {"held"},
	"allowance": {"returned", "reserved", "shipped", "free", "moved"}, "credit_limit": {"used", "free", "moved"},
	"return_order": {"site"}, "return_order_line": {"restocked"},
}

// AllowanceID returns the id of what the site may promise of a product.
func AllowanceID(site string, product crm.RecordID) crm.RecordID {
	return product.Derive("allowance " + site)
}

// CreditLimitID returns the id of what an account may owe to the site; of the zero id, what
// all may who have no limit of their own.
func CreditLimitID(site string, account crm.RecordID) crm.RecordID {
	return account.Derive("credit limit " + site)
}

// FixedID returns the id that a new record of e must have because of its values, if it is
// of an entity of which there is one for each site and product or account, or an exchange
// rate, of which there is one for each day.
func FixedID(e *crm.Entity, cells []crm.Input) (crm.RecordID, bool) {
	if e.Name == rateEntity {
		return newRate(e, cells).id(), true
	}
	r := &crm.Record{}
	for _, c := range cells {
		if f := e.FieldByID(c.Field); f != nil && (f.Name == "site" || f.Name == "product" || f.Name == "account") {
			r.Cells = append(r.Cells, crm.Cell{Field: c.Field, Value: c.Value})
		}
	}
	slices.SortFunc(r.Cells, func(a, b crm.Cell) int { return int(a.Field) - int(b.Field) })
	return entity{e}.fixedID(r)
}

func (e entity) fixedID(r *crm.Record) (crm.RecordID, bool) {
	site := e.value(r, "site").Str()
	switch e.name() {
	case "allowance":
		return AllowanceID(site, e.link(r, "product")), true
	case "credit_limit":
		return CreditLimitID(site, e.link(r, "account")), true
	}
	return crm.RecordID{}, false
}

// draw has orders, shipments and returns draw on what their site was given.
func draw(d *decide.Draft) error {
	concerned := false
	for _, now := range d.Changes() {
		concerned = concerned || entityOf(d, now).draws()
	}
	if !concerned {
		return nil
	}
	x := &escrow{Draft: d, found: map[crm.RecordID]*crm.Record{}, of: map[crm.RecordID]*sale{}}
	x.order, x.line = entity{d.Schema().Entity("order")}, entity{d.Schema().Entity("order_line")}
	x.allowance, x.limit = entity{d.Schema().Entity("allowance")}, entity{d.Schema().Entity("credit_limit")}
	if x.allowance.Entity == nil || x.limit.Entity == nil || !x.line.isPartOf("order") {
		return nil
	}
	if err := x.look(); err != nil {
		return err
	}
	if err := x.takeBack(); err != nil {
		return err
	}
	for _, step := range []func(*sale) error{x.open, x.release, x.take, x.conclude} {
		for _, s := range x.sales {
			if s.now == nil && s.opened {
				continue // a branch does not hold the order
			}
			if err := step(s); err != nil {
				return err
			}
		}
	}
	return x.balance()
}

// draws reports whether a record of e may change what is promised.
func (e entity) draws() bool {
	return kept[e.name()] != nil || e.name() == "invoice"
}

// look goes through what has changed: grants are judged, and sales noted.
func (x *escrow) look() error {
	for was, now := range x.Changes() {
		e := entityOf(x.Draft, now)
		if !e.draws() {
			continue
		}
		x.found[now.ID] = was
		x.overrule(e, was, now)
		var err error
		switch e.name() {
		case "allowance", "credit_limit":
			err = x.grant(e, was, now)
		case "order":
			err = x.lookAtOrder(was, now)
		case "order_line":
			if e.differs(was, now, []string{"quantity", "shipped"}) || e.link(was, "product") != e.link(now, "product") || e.parent(was) != e.parent(now) {
				s := x.sale(e.parent(now))
				s.lines = append(s.lines, &hold{now: now})
				if was != nil {
					x.sale(e.parent(was)) // which may lack nothing any more
				}
			}
		case "invoice":
			if e.differs(was, now, []string{"paid", "credited"}) || e.link(was, "order") != e.link(now, "order") {
				x.bill(e.link(now, "order"))
				if was != nil {
					x.bill(e.link(was, "order"))
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// before returns the record as the Mutation has found it, nil if it is new.
func (x *escrow) before(r *crm.Record) *crm.Record {
	if was, changed := x.found[r.ID]; changed {
		return was
	}
	return r
}

// overrule takes back what somebody has entered where nobody may.
func (x *escrow) overrule(e entity, was, now *crm.Record) {
	for _, name := range kept[e.name()] {
		f := e.Field(name)
		if f == nil || name == "site" && e.name() == "order" && x.AtHeadOffice() {
			continue
		}
		if c := now.Cell(f.ID); c != nil && !c.Stamp.Derived() {
			v := crm.Value{}
			if was != nil {
				v = was.Value(f.ID)
			}
			x.Set(now, f.ID, v)
		}
	}
}

// grant judges what head office gives to a site, and takes back.
func (x *escrow) grant(e entity, was, now *crm.Record) error {
	id, _ := e.fixedID(now)
	if was != nil {
		if id != now.ID {
			return x.move(e, id, now)
		}
		if from, _ := e.fixedID(was); from != id {
			return x.moveBack(e, from, now)
		}
	}
	if !e.differs(was, now, []string{"granted"}) {
		return nil
	}
	site, granted := e.value(now, "site").Str(), e.value(now, "granted")
	say := func(code crm.Code, format string, args ...any) error {
		return x.Refuse(&crm.Error{Code: code, Item: e.Name, Message: fmt.Sprintf(format, args...)})
	}
	switch missing := e.missing(now, "site", "granted"); {
	case !x.AtHeadOffice():
		return say(crm.CodeForbidden, "head office says what a site may promise: run the command against a master")
	case now.Deleted:
		return nil
	case missing != nil:
		return x.Refuse(missing)
	case id != now.ID:
		return say(crm.CodeInvalid, "there is one of each site, whose id follows from what it is of: it must be %s", id)
	case granted.Int() < 0:
		return say(crm.CodeInvalid, "%v is less than nothing", granted)
	case e.name() == "credit_limit" && granted.Currency() == "":
		return say(crm.CodeInvalid, "say in which currency: \"%v EUR\"", granted)
	case was != nil && !e.value(was, "granted").IsNull() && e.value(was, "granted").Currency() != granted.Currency():
		return say(crm.CodeInvalid, "it is in %s; the currency cannot change", e.value(was, "granted").Currency())
	}
	sites := x.Schema().EntityByID(crm.EntitySite)
	at, err := x.Lookup(sites, sites.FieldByID(crm.SiteName), crm.TextValue(site))
	if err != nil {
		return err
	}
	if at == nil {
		return say(crm.CodeNotFound, "there is no site %q", site)
	}
	if e.name() == "credit_limit" && e.link(now, "account").IsZero() {
		_, err = x.Join(now, at) // every site sees it, as there is no customer whom it would tell of
	}
	return err
}

// move gives what was granted for a record that was merged to the one that stands for it.
// What orders hold of it goes there too: they have changed as well.
func (x *escrow) move(e entity, to crm.RecordID, r *crm.Record) error {
	granted := e.value(r, "granted")
	x.moved = append(x.moved, r.ID)
	there, err := x.Record(e.ID, to)
	if err != nil || granted.Int() == 0 {
		return err
	}
	if there == nil {
		var cells []crm.Input
		for _, name := range []string{"site", "product", "account", "granted"} {
			if f := e.Field(name); f != nil && !r.Value(f.ID).IsNull() {
				cells = append(cells, crm.Input{Field: f.ID, Value: r.Value(f.ID)})
			}
		}
		err = x.Create(e.Entity, to, cells...)
	} else if !x.give(e, there, granted) {
		return nil
	}
	if sum, ok := plus(granted, e.value(r, "moved")); ok {
		e.put(x.Draft, r, "moved", sum)
	}
	x.Set(r, e.Field("granted").ID, times(granted, 0))
	return err
}

// moveBack takes what a merge that was undone had moved from the grant of the record that
// had stood for r's.
func (x *escrow) moveBack(e entity, from crm.RecordID, r *crm.Record) error {
	x.moved = append(x.moved, r.ID)
	there, err := x.Record(e.ID, from)
	if there == nil || err != nil {
		return err
	}
	back := least(e.value(r, "moved"), e.value(there, "granted"))
	if back.Int() > 0 && x.give(e, there, times(back, -1)) {
		x.give(e, r, back)
	}
	e.put(x.Draft, r, "moved", crm.Value{})
	return nil
}

// give adds to what is granted, and reports whether it could: amounts may be in two currencies.
func (x *escrow) give(e entity, r *crm.Record, amount crm.Value) bool {
	sum, ok := plus(e.value(r, "granted"), amount)
	if ok {
		x.moved = append(x.moved, r.ID)
		x.Set(r, e.Field("granted").ID, sum)
	}
	return ok
}

// left returns what can still be promised of an allowance or a credit limit.
func (e entity) left(r *crm.Record) crm.Value {
	sum := e.given(r)
	for _, name := range []string{"reserved", "shipped", "used"} {
		if next, ok := plus(sum, times(e.value(r, name), -1)); ok {
			sum = next
		}
	}
	return sum
}

func (e entity) given(r *crm.Record) crm.Value {
	if sum, ok := plus(e.value(r, "granted"), e.value(r, "returned")); ok {
		return sum
	}
	return e.value(r, "granted")
}

// shift takes an amount off a sum that one grant keeps, and adds another to that of
// another, or of the same.
func (x *escrow) shift(e entity, name string, from crm.RecordID, less crm.Value, to crm.RecordID, more crm.Value) error {
	less = times(less, -1)
	if from == to {
		more, _ = plus(more, less)
	} else if err := x.book(e, from, name, less); err != nil {
		return err
	}
	return x.book(e, to, name, more)
}

// book adds an amount to a sum that a grant keeps.
func (x *escrow) book(e entity, id crm.RecordID, name string, amount crm.Value) error {
	if id.IsZero() || amount.Int() == 0 {
		return nil
	}
	r, err := x.Record(e.ID, id)
	if r == nil || err != nil {
		return err
	}
	sum, ok := plus(e.value(r, name), amount)
	if !ok {
		return x.tooLong(e)
	}
	e.put(x.Draft, r, name, sum)
	return nil
}

func (x *escrow) tooLong(e entity) error {
	return x.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: e.Name, Message: "the amount has more digits than fit; check quantities and prices"})
}

// balance says what is left of each grant, and refuses to take back what is promised.
func (x *escrow) balance() error {
	for was, now := range x.Changes() {
		e := entityOf(x.Draft, now)
		if e.name() != "allowance" && e.name() != "credit_limit" {
			continue
		}
		left := e.left(now)
		x.Set(now, e.Field("free").ID, left)
		if left.Int() < 0 && was != nil && !slices.Contains(x.moved, now.ID) && crm.Compare(e.given(now), e.given(was)) < 0 {
			return x.Refuse(&crm.Error{Code: crm.CodeGuard, Item: e.Name, Message: fmt.Sprintf("%s has promised or used %v more than it would have; cancel orders first, or take back less", e.value(now, "site"), times(left, -1))})
		}
	}
	return nil
}

// plus adds two numbers, of which a Null is none.
func plus(a, b crm.Value) (crm.Value, bool) {
	if b.IsNull() {
		return a, true
	}
	return crm.Add(a, b)
}

// times returns v × n, where n is -1, 0 or 1.
func times(v crm.Value, n int64) crm.Value {
	if v.IsNull() {
		return v
	}
	return crm.DecimalValue(v.Int()*n, v.Scale(), v.Currency())
}

package derive

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A sale is an order of which something has changed that it draws on.
type sale struct {
	id       crm.RecordID
	was, now *crm.Record // was: nil if it is new
	opened   bool
	whole    bool // all lines are looked at
	billed   bool // an invoice or a payment for it has changed
	lines    []*hold
	credit   debt
	approved bool     // head office has just agreed
	leaves   bool     // goods go out of the door
	lacking  []string // what it does not get, in words
}

// maxLacking is how many lines an order names that lack something.
const maxLacking = 10

func (x *escrow) sale(id crm.RecordID) *sale {
	s := x.of[id]
	if s == nil {
		s = &sale{id: id}
		x.of[id], x.sales = s, append(x.sales, s)
	}
	return s
}

func (x *escrow) bill(order crm.RecordID) {
	if !order.IsZero() {
		x.sale(order).billed = true
	}
}

// lookAtOrder notes an order whose state, total or customer has changed. Only head office
// says whether it is approved.
func (x *escrow) lookAtOrder(was, now *crm.Record) error {
	e := x.order
	before := &crm.Record{}
	if was != nil {
		before = was
	}
	if e.value(now, "site").IsNull() && was == nil {
		e.put(x.Draft, now, "site", crm.TextValue(x.Site()))
	}
	answered := !e.value(now, "approval").Equal(e.value(before, "approval")) && x.entersNow(e, now, "approval")
	switch {
	case x.AtHeadOffice() || !answered:
	case was == nil: // an import of what another cluster has approved
		answered = false
		e.put(x.Draft, now, "approval", crm.Value{})
	default:
		return refuse(x.Draft, e, now, &crm.Error{Code: crm.CodeForbidden, Message: "head office approves orders: run the command against a master"})
	}
	state := e.differs(was, now, []string{"status", "site", "approval"})
	if !state && !e.differs(was, now, []string{"total"}) && e.link(before, "account") == e.link(now, "account") {
		return nil
	}
	s := x.sale(now.ID)
	s.whole, s.approved = state && was != nil, answered && e.value(now, "approval").Str() == "approved"
	return nil
}

// entersNow reports whether the Mutation itself sets the field. A merge may bring the value
// of another record.
func (x *escrow) entersNow(e entity, r *crm.Record, name string) bool {
	c := r.Cell(e.Field(name).ID)
	return c != nil && !c.Stamp.Derived() && c.Stamp.HLC == x.Now()
}

// phaseOf says what an order in a status does: it promises goods, they have gone out, it
// keeps what it has, or it asks for nothing.
func phaseOf(status string) string {
	switch status {
	case "confirmed":
		return "promised"
	case "shipped", "delivered", "invoiced":
		return "gone"
	case "on_hold":
		return "kept"
	}
	return ""
}

func (x *escrow) phase(order *crm.Record) string {
	if order == nil || order.Deleted {
		return ""
	}
	return phaseOf(x.order.value(order, "status").Str())
}

// open reads the order and the lines that are to be looked at: all of them if its state
// has changed, or if something is lacking, which may be there now.
func (x *escrow) open(s *sale) (err error) {
	s.opened = true
	if s.now, err = x.Record(x.order.ID, s.id); s.now == nil || err != nil {
		return err
	}
	s.was = x.before(s.now)
	if s.whole || !x.order.value(s.now, "approval").IsNull() {
		changed := map[crm.RecordID]bool{}
		for _, h := range s.lines {
			changed[h.now.ID] = true
		}
		for l, err := range x.order.children(x.Draft, s.id, "order_line") {
			if err != nil {
				return err
			}
			if !changed[l.ID] {
				s.lines = append(s.lines, &hold{now: l})
			}
		}
	}
	slices.SortFunc(s.lines, func(a, b *hold) int { return strings.Compare(string(a.now.ID[:]), string(b.now.ID[:])) })
	s.leaves = x.phase(s.now) == "gone" && x.phase(s.was) != "gone"
	return nil
}

// note sets a field of the order.
func (x *escrow) note(s *sale, name string, v crm.Value) (err error) {
	x.order.put(x.Draft, s.now, name, v)
	s.now, err = x.Record(x.order.ID, s.id)
	return err
}

// release gives back what lines and order do not need any more, before anybody takes.
func (x *escrow) release(s *sale) error {
	for _, h := range s.lines {
		if err := x.releaseLine(s, h); err != nil {
			return err
		}
	}
	return x.releaseCredit(s)
}

func (x *escrow) take(s *sale) error {
	for _, h := range s.lines {
		if err := x.takeLine(s, h); err != nil {
			return err
		}
	}
	return x.takeCredit(s)
}

// lacks notes what there is too little of.
func (s *sale) lacks(what string, wanted, left crm.Value, site string) {
	if left.Int() < 0 {
		left = times(left, 0)
	}
	s.lacking = append(s.lacking, fmt.Sprintf("%s: %v wanted, %v left at %s", what, wanted, left, site))
}

// conclude says whether the order waits for head office, and for what.
func (x *escrow) conclude(s *sale) error {
	e, text := x.order, strings.Join(s.lacking[:min(len(s.lacking), maxLacking)], "; ")
	if n := len(s.lacking) - maxLacking; n > 0 {
		text += fmt.Sprintf("; and %d more", n)
	}
	state := e.value(s.now, "approval").Str()
	waited := s.was != nil && slices.Contains([]string{"waiting", "refused"}, e.value(s.was, "approval").Str())
	answered := s.was != nil && e.value(s.was, "approval").Str() != state
	verdict := "waiting"
	say := func(code crm.Code, message string) error {
		return refuse(x.Draft, e, s.now, &crm.Error{Code: code, Message: message})
	}
	switch {
	case text == "" && state == "refused" && answered:
		return say(crm.CodeGuard, "it lacks nothing any more; cancel it if it is not to be")
	case text == "" && state == "approved":
		verdict = state
	case text == "":
		verdict = ""
	case waited && s.leaves && (x.Hoped() || x.AtHeadOffice()):
		return say(crm.CodeApproval, "head office has not approved it, so it cannot be shipped: "+text)
	case state == "refused" && answered && x.phase(s.now) == "gone":
		return say(crm.CodeGuard, "the goods have gone out already; approve it, and have them sent back")
	case state == "refused" && answered:
		verdict = state
	}
	if verdict == state && text == e.value(s.now, "lacking").Str() {
		return nil
	}
	v := crm.Value{}
	if verdict != "" {
		v = crm.ChoiceValue(verdict)
	}
	e.put(x.Draft, s.now, "approval", v)
	e.put(x.Draft, s.now, "lacking", crm.TextValue(text))
	if state != verdict {
		e.put(x.Draft, s.now, "approval_reason", crm.Value{})
	}
	return nil
}

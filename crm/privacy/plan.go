package privacy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Fate is what an erasure makes of a record.
type Fate string

// The fates.
const (
	Erased  Fate = "erased"  // nothing about the person is left; what others lead to stays, empty
	Named   Fate = "named"   // name and address stay, because a paper needs them
	Cleaned Fate = "cleaned" // it stays, without what names the person
	Kept    Fate = "kept"    // it stays as it is
)

// A Step is what an erasure does with one record, and why.
type Step struct {
	Item
	Fate  Fate
	Why   string    // of what stays
	Until time.Time // how long it stays as it is; zero: it is not known, or for good
}

// A Plan is what an erasure of a person does.
type Plan struct {
	Person *Person
	Steps  []Step
	Blocks []Step    // what is under way with the person, and should end first
	Due    time.Time // when all that is held may go; zero: nothing is held
}

// closed are the statuses in which nothing is under way, by entity.
var closed = map[string][]string{
	"case":    {"closed", "rejected", "duplicate"},
	"invoice": {"draft", "void"},
	"order":   {"draft", "cancelled", "delivered", "invoiced", "shipped"},
}

// underWay says what has not ended, "" if it has.
func underWay(i Item) string {
	status := text(i, "status")
	switch {
	case i.Record.Deleted || slices.Contains(closed[i.Entity.Name], status):
	case i.Entity.Name == "case":
		return "the case is open"
	case i.Entity.Name == "order":
		return "the order is under way"
	case i.Entity.Name == "invoice" && text(i, "payment_status") != "settled":
		return "the invoice is not paid"
	}
	return ""
}

// PlanOf says what becomes of each record if the person is erased at a time. Holds are the rules
// that keep papers.
func PlanOf(p *Person, holds []Rule, now time.Time) (*Plan, error) {
	plan := &Plan{Person: p}
	owed := map[crm.RecordID]bool{} // papers that stay, so that their parts do
	for _, i := range p.Items {
		s := Step{Item: i, Fate: Erased}
		if !i.Record.Deleted && (i.Part == Paper || i.Part == Mention) { // of what is in the recycle bin nothing is needed
			s.Fate, s.Why = Cleaned, "it is about business, and does not name the person any more"
			if len(i.Mentions) == 0 && i.Part == Paper {
				s.Why = "it is about business, and does not name the person"
			}
		}
		if i.Part == Mention && i.Entity.Name == "mass_update" { // whose filter nobody can change
			s = Step{Item: i, Fate: Erased}
		}
		for _, h := range holds {
			ok, err := h.fits(p.view, i.Record)
			if err != nil {
				return nil, err
			}
			if until := h.Until(i.Record); ok && until.After(now) && until.After(s.Until) {
				s.Fate, s.Why, s.Until = Kept, cmp.Or(h.Why, h.Name), until
				owed[i.Record.ID] = true
				if until.After(plan.Due) {
					plan.Due = until
				}
			}
		}
		if f := i.Entity.Field(i.Entity.Parent); i.Entity.Owned && f != nil && owed[i.Record.Value(f.ID).Link()] {
			s.Fate, s.Why = Kept, "it is a part of a paper that stays"
		}
		if s.Fate == Cleaned && s.Part == Paper && p.pays(i) {
			s.Mentions = append(slices.Clone(s.Mentions), sealedIn(i)...)
		}
		if why := underWay(i); why != "" {
			plan.Blocks = append(plan.Blocks, Step{Item: i, Fate: Kept, Why: why})
		}
		plan.Steps = append(plan.Steps, s)
	}
	for i := range plan.Steps {
		if s := &plan.Steps[i]; s.Part == Self && !plan.Due.IsZero() && !s.Record.Deleted {
			s.Fate, s.Why, s.Until = Named, "papers that stay need the name and the address", plan.Due
		}
	}
	return plan, nil
}

// pays reports whether a paper is between the business and the person, and not with a company that
// they work for.
func (p *Person) pays(i Item) bool {
	for range len(p.Items) {
		up := i.Entity.Field("account")
		own := up != nil
		if !own {
			up = i.Entity.Field(i.Entity.Parent)
		}
		if up == nil || i.Record.Value(up.ID).IsNull() {
			return true
		}
		at := slices.IndexFunc(p.Items, func(x Item) bool { return x.Record.ID == i.Record.Value(up.ID).Link() })
		if at < 0 || own {
			return at >= 0 && p.Items[at].Part == Self
		}
		i = p.Items[at]
	}
	return false
}

// sealedIn returns the fields of a record that have a sealed value. Nobody can tell whether that
// names the person, so that of their own papers all go.
func sealedIn(i Item) (out []*crm.Field) {
	for _, f := range i.Entity.Fields {
		if f.Kind == crm.Sealed && !i.Record.Value(f.ID).IsNull() {
			out = append(out, f)
		}
	}
	return out
}

// A Held is what an erasure keeps on record of what stays.
type Held struct {
	Record string `json:"record"` // entity:id
	Why    string `json:"why"`
	Until  string `json:"until,omitempty"` // day
}

// HeldOf reads what an erasure says of what stays.
func HeldOf(erasure *crm.Record) (out []Held, err error) {
	text := erasure.Value(crm.ErasureHolds).Str()
	if text == "" {
		return nil, nil
	}
	return out, json.Unmarshal([]byte(text), &out)
}

// Bounds of one edit of an erasure, well below what a Mutation may have.
const (
	maxSteps = 250
	maxBytes = 24 << 10
	maxHeld  = 200 // that are named one by one
)

// Requests returns the edits that erase the person, each with an erasure of its own: first, for
// each, what cleans the records of others, which the cluster does, and then the erasure, of the
// id that newID gives. A token is what the node shows of a record.
func (p *Plan) Requests(actor, reason string, now time.Time, token func(*crm.Record) crm.Token, newID func() crm.RecordID) ([]crm.Request, error) {
	var out []crm.Request
	part := erasing{plan: p, actor: actor, reason: reason, now: now}
	for _, s := range p.Steps {
		if s.Fate == Kept {
			continue
		}
		var op *crm.Op
		if s.Fate == Cleaned && len(s.Mentions) > 0 {
			var err error
			if op, err = p.clean(s, token(s.Record)); err != nil {
				return nil, err
			}
		}
		if part.full(op) {
			out = append(out, part.end(newID())...)
		}
		part.add(s, op)
	}
	return append(out, part.end(newID())...), nil
}

// clean returns the op that takes the person out of somebody else's record.
func (p *Plan) clean(s Step, seen crm.Token) (*crm.Op, error) {
	op := &crm.Op{Kind: crm.OpPatch, Entity: s.Entity.ID, Record: s.Record.ID, Seen: seen}
	for _, f := range s.Mentions {
		v := p.Person.traces.without(s.Record.Value(f.ID))
		if f.Kind == crm.Sealed {
			v = crm.Value{}
		}
		if f.Immut || f.ReadOnly {
			continue // the preview tells
		}
		if v.IsNull() && f.Required {
			return nil, &crm.Error{Code: crm.CodeRequired, Op: "erase", Item: crm.SubjectText(s.Entity, s.Record.ID),
				Message: fmt.Sprintf("its field %s names the person and must not be empty; enter something else there, and erase again", f.Label)}
		}
		op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
	}
	return op, nil
}

// An erasing gathers what fits one erasure.
type erasing struct {
	plan          *Plan
	actor, reason string
	now           time.Time
	ops           []crm.Op
	bytes, steps  int
	lists         [3][]string // of records, named, cleaned
	told          bool        // what is held: in the first erasure only
}

func sizeOf(op *crm.Op) (n int) {
	if op != nil {
		for _, c := range op.Cells {
			n += len(c.Value.String()) + 8
		}
	}
	return n
}

func (x *erasing) full(op *crm.Op) bool {
	return x.steps > 0 && (x.steps == maxSteps || x.bytes+sizeOf(op) > maxBytes)
}

func (x *erasing) add(s Step, op *crm.Op) {
	at := map[Fate]int{Erased: 0, Named: 1, Cleaned: 2}[s.Fate]
	x.lists[at] = append(x.lists[at], crm.SubjectText(s.Entity, s.Record.ID))
	if x.steps++; op != nil && len(op.Cells) > 0 {
		x.ops, x.bytes = append(x.ops, *op), x.bytes+sizeOf(op)
	}
}

// end returns the edits gathered so far, and begins anew.
func (x *erasing) end(id crm.RecordID) (out []crm.Request) {
	if len(x.ops) > 0 {
		out = append(out, crm.Request{Actor: "cluster", Intent: "person.clean", Ops: x.ops})
	}
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityErasure, Record: id}
	put := func(f crm.FieldID, v crm.Value) {
		if !v.IsNull() {
			op.Cells = append(op.Cells, crm.Input{Field: f, Value: v})
		}
	}
	put(crm.ErasureRecords, crm.ChoicesValue(x.lists[0]...))
	put(crm.ErasureReason, crm.TextValue(x.reason))
	put(crm.ErasureRequestedAt, crm.InstantValue(x.now))
	if !x.told {
		put(crm.ErasureHolds, x.plan.held())
	}
	put(crm.ErasureNamed, crm.ChoicesValue(x.lists[1]...))
	put(crm.ErasureCleaned, crm.ChoicesValue(x.lists[2]...))
	if len(x.lists[1]) > 0 && !x.plan.Due.IsZero() {
		put(crm.ErasureDue, crm.DateValue(x.plan.Due))
	}
	out = append(out, crm.Request{Actor: x.actor, Intent: "person.erase", Ops: []crm.Op{op}})
	*x = erasing{plan: x.plan, actor: x.actor, reason: x.reason, now: x.now, told: true}
	return out
}

// held writes what stays, with no word of whom it is about.
func (p *Plan) held() crm.Value {
	var out []Held
	for _, s := range p.Steps {
		if s.Until.IsZero() || len(out) == maxHeld {
			continue
		}
		out = append(out, Held{crm.SubjectText(s.Entity, s.Record.ID), s.Why, s.Until.Format(time.DateOnly)})
	}
	if out == nil {
		return crm.Value{}
	}
	b, err := json.Marshal(out)
	if err != nil {
		panic("privacy: a list of texts does not encode: " + err.Error())
	}
	return crm.TextValue(string(b))
}

// followed reports whether a later erasure is about the record too.
func followed(v crm.View, e *crm.Entity, a *crm.Record, text string) (bool, error) {
	for _, f := range []crm.FieldID{crm.ErasureRecords, crm.ErasureNamed} {
		for other, err := range v.Having(e, e.FieldByID(f), crm.ChoicesValue(text)) {
			if err != nil || other.Cell(crm.FieldCreatedAt).Stamp.Rev > a.Cell(crm.FieldCreatedAt).Stamp.Rev {
				return err == nil, err
			}
		}
	}
	return false, nil
}

// Ended returns the edits that erase those of whom papers needed the name until now.
func Ended(v Records, holds []Rule, now time.Time, token func(*crm.Record) crm.Token, newID func() crm.RecordID) ([]crm.Request, error) {
	e := v.Schema().EntityByID(crm.EntityErasure)
	var out []crm.Request
	for a, err := range v.Scan(e) {
		if err != nil {
			return nil, err
		}
		if due := a.Value(crm.ErasureDue); due.IsNull() || due.Time().After(now) {
			continue
		}
		var who []*crm.Record
		for _, text := range a.Value(crm.ErasureNamed).Set() {
			of, id, err := v.Schema().ParseSubject(text)
			if err != nil {
				continue // the entity is not in use any more
			}
			r, err := v.Record(of.ID, id)
			if err != nil {
				return nil, err
			}
			again, err := followed(v, e, a, text)
			if err != nil {
				return nil, err
			}
			if r != nil && !r.Deleted && !again {
				who = append(who, r)
			}
		}
		if len(who) == 0 {
			continue
		}
		p, err := About(v, who...)
		if err != nil {
			return nil, err
		}
		plan, err := PlanOf(p, holds, now)
		if err != nil {
			return nil, err
		}
		edits, err := plan.Requests("cluster", "what was held of erasure "+a.ID.String()+" has ended", now, token, newID)
		if err != nil {
			return nil, err
		}
		out = append(out, edits...)
	}
	return out, nil
}

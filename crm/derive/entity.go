package derive

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// An entity is one that Derive looks at; nil if the schema does not have it.
type entity struct{ *crm.Entity }

func entityOf(d *decide.Draft, r *crm.Record) entity { return entity{d.Schema().EntityByID(r.Entity)} }

func (e entity) of(d *decide.Draft, name string) entity { return entity{d.Schema().Entity(name)} }

func (e entity) name() string {
	if e.Entity == nil {
		return ""
	}
	return e.Name
}

func (e entity) isDocument() bool { return slices.Contains(documents, e.name()) }

func (e entity) isLine() bool {
	of, ok := strings.CutSuffix(e.name(), lineSuffix)
	return ok && e.isPartOf(of) && slices.Contains(documents, of)
}

// isPartOf reports whether records of e have a parent of the entity NAME. An admin may
// have an entity of the same name that has not.
func (e entity) isPartOf(name string) bool {
	return e.Entity != nil && e.Parent != "" && e.Field(e.Parent).Target == name
}

// kinds are what the fields must be for Derive to know them; else they are numbers.
var kinds = map[string]crm.Kind{"currency": crm.Text, "tax_included": crm.Bool, "status": crm.Choice, "payment_status": crm.Choice,
	"pipeline": crm.Text, "stage": crm.Choice, "forecast_category": crm.Choice, "result": crm.Choice, "name": crm.Text, "from_stage": crm.Text, "to_stage": crm.Text,
	"kind": crm.Choice, "standing": crm.Choice, "converted_at": crm.Instant,
	"book": crm.Text, "base": crm.Text, "valid_from": crm.Date, "valid_until": crm.Date,
	"priority": crm.Choice, "service_level": crm.Choice, "code": crm.Text, "hours": crm.Text, "holidays": crm.Text, "clock_changes": crm.Text, "time_zone": crm.Text,
	"closed_at": crm.Instant, "responded_at": crm.Instant, "respond_by": crm.Instant, "resolve_by": crm.Instant, "paused_at": crm.Instant, "direction": crm.Choice, "from": crm.Choice,
	"site": crm.Text, "approval": crm.Choice, "lacking": crm.Text, "approval_reason": crm.Text, "condition": crm.Choice, "order_date": crm.Date, "shipped_date": crm.Date, "shipment_status": crm.Choice, "invoice_status": crm.Choice,
	"escalated": crm.Bool, "done": crm.Bool, "repeat": crm.Choice, "due_date": crm.Date, "repeat_until": crm.Date, "at": crm.Instant}

func (e entity) field(name string) *crm.Field {
	if e.Entity == nil {
		return nil
	}
	f := e.Field(name)
	if f == nil {
		return nil
	}
	want, other := kinds[name]
	if f.Kind == want || !other && (f.Kind == crm.Decimal || f.Kind == crm.Integer) {
		return f
	}
	return nil
}

func (e entity) value(r *crm.Record, name string) crm.Value {
	if f := e.field(name); f != nil {
		return r.Value(f.ID)
	}
	return crm.Value{}
}

// derived returns the field if it takes whatever may follow: an admin may have another of
// that name, or other options.
func (e entity) derived(name string) *crm.Field {
	f := e.field(name)
	if f == nil {
		return nil
	}
	samples := []crm.Value{crm.DecimalValue(0, 2, "EUR")}
	if f.Kind == crm.Choice {
		samples = []crm.Value{crm.ChoiceValue("open"), crm.ChoiceValue("partly_paid"), crm.ChoiceValue("settled")}
	}
	if slices.ContainsFunc(samples, func(v crm.Value) bool { return f.Check(v) != nil }) {
		return nil
	}
	return f
}

// set sets what follows.
func (e entity) set(d *decide.Draft, r *crm.Record, name string, v crm.Value) {
	if f := e.derived(name); f != nil {
		d.Set(r, f.ID, v)
	}
}

// put sets a field that only this value has to fit.
func (e entity) put(d *decide.Draft, r *crm.Record, name string, v crm.Value) {
	if f := e.field(name); f != nil && f.Check(v) == nil {
		d.Set(r, f.ID, v)
	}
}

// entered reports whether somebody has set the field.
func (e entity) entered(r *crm.Record, name string) bool {
	f := e.field(name)
	if f == nil {
		return false
	}
	c := r.Cell(f.ID)
	return c != nil && !c.Value.IsNull() && !c.Stamp.Derived()
}

// follows reports whether one of the fields was worked out before.
func (e entity) follows(r *crm.Record, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		f := e.field(name)
		if f == nil {
			return false
		}
		c := r.Cell(f.ID)
		return c != nil && c.Stamp.Derived()
	})
}

// differs reports whether the record is new, was deleted or restored, or has another
// value in one of the fields.
func (e entity) differs(was, now *crm.Record, names ...[]string) bool {
	if was == nil || was.Deleted != now.Deleted {
		return true
	}
	for _, list := range names {
		for _, name := range list {
			if !e.value(was, name).Equal(e.value(now, name)) {
				return true
			}
		}
	}
	return false
}

// led reports whether a merge, and nobody's edit, has the link lead to another record.
func (e entity) led(was, now *crm.Record, name string) bool {
	if was == nil || e.link(was, name) == e.link(now, name) {
		return false
	}
	a, b := was.Cell(e.Field(name).ID), now.Cell(e.Field(name).ID)
	return a != nil && b != nil && a.Stamp == b.Stamp
}

// parent returns the record that r is a part of.
func (e entity) parent(r *crm.Record) crm.RecordID { return r.Value(e.Field(e.Parent).ID).Link() }

// children yields the live records of the entity NAME whose parent is the given one of e.
func (e entity) children(d *decide.Draft, parent crm.RecordID, name string) iter.Seq2[*crm.Record, error] {
	c := e.of(d, name)
	if !c.isPartOf(e.Name) {
		return func(func(*crm.Record, error) bool) {}
	}
	return d.Children(crm.Child{Entity: c.Entity, Field: c.Field(c.Parent)}, parent)
}

// IsCurrency reports whether the text looks as the codes of ISO 4217 do.
func IsCurrency(s string) bool { return s != "" && code(s) == s }

// code returns the currency that a text field names, "" if it is none.
func code(s string) string {
	s = strings.ToUpper(s)
	if len(s) != 3 || strings.IndexFunc(s, func(r rune) bool { return r < 'A' || r > 'Z' }) >= 0 {
		return ""
	}
	return s
}

// refuse says of which document an error is.
func refuse(d *decide.Draft, e entity, r *crm.Record, err error) error {
	return d.Refuse(&crm.Error{Code: crm.CodeOf(err), Item: strings.TrimSpace(e.Name + " " + e.TitleOf(r)), Message: err.Error()})
}

func tooMany(e entity, n int, parts string) *crm.Error {
	return &crm.Error{Code: crm.CodeTooLarge, Item: e.Name, Message: fmt.Sprintf("it would have %d %s; at most %d fit: begin another", n, parts, MaxLines)}
}

// missing returns the error for the first of the required fields that is empty in r, or nil. The
// decision checks this only after the derivations, whose own checks would misreport an empty value.
func (e entity) missing(r *crm.Record, required ...string) *crm.Error {
	for _, name := range required {
		if e.value(r, name).IsNull() {
			return &crm.Error{Code: crm.CodeRequired, Item: name, Message: "the field must not be empty"}
		}
	}
	return nil
}

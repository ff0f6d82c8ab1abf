package derive

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// An entity wraps a schema entity with helpers for Derive. Entity is nil if the schema lacks it. A derivation with
// several helpers of its own embeds it in a type such as slaStep.
type entity struct{ *crm.Entity }

func entityOf(d *decide.Draft, r *crm.Record) entity { return entity{d.Schema().EntityByID(r.Entity)} }

func (e entity) entityNamed(d *decide.Draft, name string) entity {
	return entity{d.Schema().Entity(name)}
}

func (e entity) name() string {
	if e.Entity == nil {
		return ""
	}
	return e.Name
}

func (e entity) isDocument() bool { return slices.Contains(documentEntities, e.name()) }

func (e entity) isLine() bool {
	doc, ok := strings.CutSuffix(e.name(), lineSuffix)
	return ok && e.isChildOf(doc) && slices.Contains(documentEntities, doc)
}

// isChildOf reports whether the parent of e is the named entity. A custom entity with a built-in name may
// have a different parent or none.
func (e entity) isChildOf(name string) bool {
	return e.Entity != nil && e.Parent != "" && e.Field(e.Parent).Target == name
}

// requiredKinds gives the kind that Derive requires of each field. Unlisted fields must be numeric.
var requiredKinds = map[string]crm.Kind{
	field.Currency: crm.Text, field.TaxIncluded: crm.Bool, field.Status: crm.Choice, field.PaymentStatus: crm.Choice,
	field.Pipeline: crm.Choice, field.Stage: crm.Choice, field.ForecastCategory: crm.Choice, field.Result: crm.Choice,
	field.Name: crm.Text, field.FromStage: crm.Choice, field.ToStage: crm.Choice,
	field.Kind: crm.Choice, field.Sentiment: crm.Choice, field.ConvertedAt: crm.Instant,
	field.Book: crm.Choice, field.Base: crm.Text, field.ValidFrom: crm.Date, field.ValidUntil: crm.Date,
	field.Priority: crm.Choice, field.ServiceLevel: crm.Choice, field.Code: crm.Text,
	field.Hours: crm.Text, field.Holidays: crm.Text, field.ClockChanges: crm.Text, field.TimeZone: crm.Text,
	field.ClosedAt: crm.Instant, field.RespondedAt: crm.Instant, field.RespondBy: crm.Instant, field.ResolveBy: crm.Instant,
	field.PausedAt: crm.Instant, field.CustomerMessageAt: crm.Instant, field.Direction: crm.Choice, field.From: crm.Choice,
	field.Site: crm.Text, field.Approval: crm.Choice, field.Shortfall: crm.Text,
	field.ApprovalReason: crm.Text, field.Condition: crm.Choice, field.IssuedTerritory: crm.Text, field.IssuedRate: crm.Text,
	field.OrderDate: crm.Date, field.ShippedDate: crm.Date, field.ShipmentStatus: crm.Choice, field.InvoiceStatus: crm.Choice,
	field.Escalated: crm.Bool, field.Done: crm.Bool, field.Repeat: crm.Choice, field.DueDate: crm.Date,
	field.RepeatFrom: crm.Date, field.RepeatUntil: crm.Date, field.OriginalDueDate: crm.Date, field.At: crm.Instant,
}

func (e entity) compatibleField(name string) *crm.Field {
	if e.Entity == nil {
		return nil
	}
	f := e.Field(name)
	if f == nil {
		return nil
	}
	want, listed := requiredKinds[name]
	if f.Kind == want || !listed && (f.Kind == crm.Decimal || f.Kind == crm.Integer) {
		return f
	}
	return nil
}

func (e entity) value(r *crm.Record, name string) crm.Value {
	if f := e.compatibleField(name); f != nil {
		return r.Value(f.ID)
	}
	return crm.Value{}
}

// derivableField returns the named field if it accepts every value that Derive may set, or nil. A custom
// field with that name may have a different type or options.
func (e entity) derivableField(name string) *crm.Field {
	f := e.compatibleField(name)
	if f == nil {
		return nil
	}
	samples := []crm.Value{crm.DecimalValue(0, 2, "EUR")}
	if f.Kind == crm.Choice {
		samples = []crm.Value{crm.ChoiceValue("open"), crm.ChoiceValue("partly_paid"), crm.ChoiceValue("settled"), crm.ChoiceValue("credited")}
	}
	if slices.ContainsFunc(samples, func(v crm.Value) bool { return f.Check(v) != nil }) {
		return nil
	}
	return f
}

// setDerived sets the named field to v. It does nothing if derivableField returns nil for the name.
func (e entity) setDerived(d *decide.Draft, r *crm.Record, name string, v crm.Value) {
	if f := e.derivableField(name); f != nil {
		d.Set(r, f.ID, v)
	}
}

// setIfValid sets the named field if it accepts v.
func (e entity) setIfValid(d *decide.Draft, r *crm.Record, name string, v crm.Value) {
	if f := e.compatibleField(name); f != nil && f.Check(v) == nil {
		d.Set(r, f.ID, v)
	}
}

// hasEnteredValue reports whether the field has a user-entered value.
func (e entity) hasEnteredValue(r *crm.Record, name string) bool {
	f := e.compatibleField(name)
	if f == nil {
		return false
	}
	c := r.Cell(f.ID)
	return c != nil && !c.Value.IsNull() && !c.Stamp.Derived()
}

// anyDerived reports whether any of the fields holds a derived value.
func (e entity) anyDerived(r *crm.Record, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		f := e.compatibleField(name)
		if f == nil {
			return false
		}
		c := r.Cell(f.ID)
		return c != nil && c.Stamp.Derived()
	})
}

// fieldsChanged reports whether the record was created, deleted or restored, or any of the named fields
// changed.
func (e entity) fieldsChanged(was, now *crm.Record, names ...[]string) bool {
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

// redirectedByMerge reports whether the link was changed by a merge and not by a user's edit.
func (e entity) redirectedByMerge(was, now *crm.Record, name string) bool {
	if was == nil || e.Row(was).Link(name) == e.Row(now).Link(name) {
		return false
	}
	a, b := e.Row(was).Cell(name), e.Row(now).Cell(name)
	return a != nil && b != nil && a.Stamp == b.Stamp
}

// parent returns the ID of r's parent.
func (e entity) parent(r *crm.Record) crm.RecordID { return e.Row(r).Link(e.Parent) }

// children yields the live records of the named entity that belong to parent, a record of e. The
// children of an invoice include the payments that are allocated to it.
func (e entity) children(d *decide.Draft, parent crm.RecordID, name string) iter.Seq2[*crm.Record, error] {
	c := e.entityNamed(d, name)
	if c.isPayment() && e.Name == "invoice" {
		return d.Children(crm.Child{Entity: c.Entity, Field: c.Field(field.Invoice)}, parent)
	}
	if !c.isChildOf(e.Name) {
		return func(func(*crm.Record, error) bool) {}
	}
	return d.Children(crm.Child{Entity: c.Entity, Field: c.Field(c.Parent)}, parent)
}

// A childReader is a crm.View or a decide.Draft.
type childReader interface {
	Schema() *crm.Schema
	Children(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error]
}

// under yields the live records of e that belong to parent, a record of the named entity.
func (e entity) under(v childReader, name string, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	if !e.isChildOf(name) {
		return func(func(*crm.Record, error) bool) {}
	}
	return v.Children(crm.Child{Entity: e.Entity, Field: e.Field(e.Parent)}, parent)
}

// currencyCode returns s as an upper-case currency code, or "" if it is not three letters.
func currencyCode(s string) string {
	s = strings.ToUpper(s)
	if !money.IsCurrency(s) {
		return ""
	}
	return s
}

// reject rejects the mutation with err, naming the record r.
func reject(d *decide.Draft, e entity, r *crm.Record, err error) error {
	return d.Refuse(&crm.Error{Code: crm.CodeOf(err), Item: strings.TrimSpace(e.Name + " " + e.TitleOf(r)), Message: err.Error()})
}

func tooManyError(e entity, n int, parts string) *crm.Error {
	message := fmt.Sprintf("the document would have %d %s, but the maximum is %d: create another document", n, parts, MaxLines)
	return &crm.Error{Code: crm.CodeTooLarge, Item: e.Name, Message: message}
}

// checkRequired returns an error for the first required field that is empty in r, or nil. Decide checks
// required fields only after the derivations, whose own checks would give a misleading error for an empty
// value.
func (e entity) checkRequired(r *crm.Record, required ...string) *crm.Error {
	for _, name := range required {
		if e.value(r, name).IsNull() {
			return &crm.Error{Code: crm.CodeRequired, Item: name, Message: "the field must not be empty"}
		}
	}
	return nil
}

// isPayment reports whether e is the entity of payments, which belong to an account and may be allocated
// to an invoice.
func (e entity) isPayment() bool {
	return e.name() == "payment" && e.isChildOf("account") && e.Field(field.Invoice) != nil && e.Field(field.Invoice).Target == "invoice"
}

// linkedRecord returns the target of the named link, or nil if there is none, or it is deleted, erased or
// not on this node.
func (e entity) linkedRecord(d *decide.Draft, r *crm.Record, name string) (*crm.Record, error) {
	id := e.Row(r).Link(name)
	if id.IsZero() || e.Field(name).Target == "" {
		return nil, nil
	}
	target, err := d.Record(e.entityNamed(d, e.Field(name).Target).ID, id)
	if target == nil || err != nil || target.Deleted || target.Erased() {
		return nil, err
	}
	return target, nil
}

// recordsAbout returns the records of the named entities that link to a contact or lead.
func (e entity) recordsAbout(d *decide.Draft, person *crm.Record, names ...string) ([]*crm.Record, error) {
	var out []*crm.Record
	for _, name := range names {
		child := e.entityNamed(d, name)
		if child.Entity == nil || child.Field(e.Name) == nil || child.Field(e.Name).Target != e.Name {
			continue
		}
		for r, err := range d.Children(crm.Child{Entity: child.Entity, Field: child.Field(e.Name)}, person.ID) {
			if err != nil {
				return nil, err
			}
			out = append(out, r)
		}
	}
	return out, nil
}

package workflow

import (
	"cmp"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/recurrence"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/store"
)

// An assignment gives a field its value.
type assignment struct {
	field   *crm.Field
	value   mergeText
	fromNow *recurrence.Duration // replaces value
}

func (c *compiler) compileAssignment(item string, f *crm.Field, text string) assignment {
	if offset, ok := strings.CutPrefix(text, "now"); ok && isTime(f) {
		d, err := parseDuration(cmp.Or(strings.ReplaceAll(offset, " ", ""), "0s"))
		c.check(item, err)
		return assignment{field: f, fromNow: &d}
	}
	t := c.compileText(item, text)
	if t.isConstant() && !namesUser(f, text) {
		v, err := f.ParseText(text)
		c.check(item, err)
		c.require(!v.IsNull() || !f.Required, item, "the field is required, so it cannot be empty")
	}
	return assignment{field: f, value: t}
}

func namesUser(f *crm.Field, text string) bool {
	return f.Target == "user" && strings.Contains(text, "@")
}

// A scope is what expressions are evaluated against. It is valid as long as its Reader is.
type scope struct {
	rd        *store.Reader
	entity    *crm.Entity
	record    *crm.Record
	was       *crm.Record   // for a changed trigger
	now       time.Time     // in the workflow's time zone
	audit     *app.Call     // its audit entry gets the records that expressions read; may be nil
	locale    locale.Locale // of the reader of a message; "": that of the record's owner
	recipient crm.Row       // of an email step; if it does not exist, the record decides
}

func (s scope) disclose(e crm.EntityID, id crm.RecordID) {
	if s.audit != nil {
		s.audit.Disclose(s.rd.FullSchema().EntityByID(e).Name, id)
	}
}

// An auditedView discloses the records that an expression reaches through links.
type auditedView struct {
	*store.Reader
	scope scope
}

// Record implements [crm.View].
func (v auditedView) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	r, err := v.Reader.Record(e, id)
	if r != nil {
		v.scope.disclose(e, id)
	}
	return r, err
}

func (p *program) scope(rd *store.Reader, r *crm.Record, now time.Time) scope {
	return scope{rd: rd, entity: p.entity, record: r, now: now.In(p.zone)}
}

func (s scope) evaluate(x *rule.Expr) (crm.Value, error) {
	view := auditedView{s.rd, s}
	return x.Value(rule.Records{Now: s.record, Was: s.was, Linked: view.Record, UTCOffset: crm.UTCOffsetOf(s.now),
		View: view, Filter: app.FilterOptions(s.rd, s.now.Location())})
}

// holds evaluates a condition. A nil condition is true.
func (s scope) holds(x *rule.Expr) (bool, error) {
	if x == nil {
		return true, nil
	}
	v, err := s.evaluate(x)
	return v.Bool(), err
}

// valueOf evaluates an assignment as data, which is the same in every locale.
func (s scope) valueOf(a assignment) (crm.Value, error) {
	f := a.field
	switch {
	case a.fromNow != nil && f.Kind == crm.Date:
		return crm.DateValue(a.fromNow.After(s.now)), nil
	case a.fromNow != nil:
		return crm.InstantValue(a.fromNow.After(s.now)), nil
	case a.value.isOneField() && (f.Kind == crm.Address || f.Kind == crm.Choices): // text would lose the parts
		if v, err := s.partValue(a.value[0], false); err != nil || v.Kind() == f.Kind {
			return v.Value, err
		}
	}
	render := s.renderInput
	if f.Kind == crm.Text {
		render = s.renderData
	}
	text, err := render(a.value)
	if err != nil {
		return crm.Value{}, err
	}
	if !namesUser(f, text) {
		return f.ParseText(text)
	}
	user, err := userByEmail(s.rd, text)
	if user == nil {
		return crm.Value{}, cmp.Or(err, app.Invalid(f.Name, "no user has the address %s", app.Truncate(text)))
	}
	return crm.LinkValue(user.ID), nil
}

func parseDuration(text string) (recurrence.Duration, error) {
	d, ok := recurrence.ParseDuration(text)
	if !ok {
		return d, app.Invalid("duration", "%q is not a duration such as 30m, 4h, 3d or 1d9h", app.Truncate(text))
	}
	return d, nil
}

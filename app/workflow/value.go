package workflow

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// A duration counts days on the calendar, so that a change of daylight saving time keeps the time of day.
type duration struct {
	days int
	rest time.Duration
}

var durationSyntax = regexp.MustCompile(`^([+-]?)(?:(\d{1,4})d)?((?:\d{1,5}[hms]){0,3})$`)

func parseDuration(text string) (d duration, err error) {
	m := durationSyntax.FindStringSubmatch(text)
	if m == nil || m[2]+m[3] == "" {
		return d, app.Invalid("duration", "%q is not a duration such as 30m, 4h, 3d or 1d9h", app.Truncate(text))
	}
	d.days, _ = strconv.Atoi(m[1] + m[2]) // 0 if there are none
	d.rest, err = time.ParseDuration(m[1] + cmp.Or(m[3], "0s"))
	return d, err
}

func (d duration) after(t time.Time) time.Time {
	if d.days != 0 { // AddDate could move a time within the hour that a clock change repeats
		t = t.AddDate(0, 0, d.days)
	}
	return t.Add(d.rest)
}

// maxRenderedBytes limits a template with its expressions filled in.
const maxRenderedBytes = 512 << 10

// A template is text with expressions.
type template []templatePart

type templatePart struct {
	text  string
	expr  *rule.Expr // nil for text
	field *crm.Field // set if the expression is a single field
}

func (c *compiler) compileTemplate(item, text string) (t template) {
	for text != "" {
		before, rest, found := strings.Cut(text, "{{")
		if before != "" {
			t = append(t, templatePart{text: before})
		}
		source, after, closed := strings.Cut(rest, "}}")
		if !found || !c.require(closed, item, "{{ has no closing }}") {
			break
		}
		c.expressions++
		if !c.require(c.expressions <= maxExpressions, item, "a workflow can have at most %d expressions in {{ }}", maxExpressions) {
			break
		}
		x, err := rule.CompileExtended(c.schema, c.entity, source)
		if !c.check(item, err) || !c.require(!x.ReadsPrevious(), item, previousNotAllowed) {
			break
		}
		part := templatePart{expr: x}
		if p, err := query.ParsePath(c.schema, c.entity, strings.TrimSpace(source)); err == nil {
			part.field = p.Field
		}
		t, text = append(t, part), after
	}
	return t
}

func (t template) paths() (out []*query.Path) {
	for _, part := range t {
		out = append(out, part.expr.Paths()...)
	}
	return out
}

func (t template) isConstant() bool { return len(t) == 0 || len(t) == 1 && t[0].expr == nil }

// An assignment gives a field its value.
type assignment struct {
	field   *crm.Field
	value   template
	fromNow *duration // replaces value
}

func (c *compiler) compileAssignment(item string, f *crm.Field, text string) assignment {
	if offset, ok := strings.CutPrefix(text, "now"); ok && isTime(f) {
		d, err := parseDuration(cmp.Or(strings.ReplaceAll(offset, " ", ""), "0s"))
		c.check(item, err)
		return assignment{field: f, fromNow: &d}
	}
	t := c.compileTemplate(item, text)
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
	rd     *store.Reader
	entity *crm.Entity
	record *crm.Record
	was    *crm.Record // for a changed trigger
	now    time.Time   // in the workflow's time zone
	audit  *app.Call   // its audit entry gets the records that expressions read; may be nil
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

// render fills in a template. format is [scope.display] or [inputText].
func (s scope) render(t template, format func(*crm.Field, crm.Value) (string, error)) (string, error) {
	var b strings.Builder
	for _, part := range t {
		if b.WriteString(part.text); part.expr != nil {
			v, err := s.evaluate(part.expr)
			if err != nil {
				return "", err
			}
			text, err := format(part.field, v)
			if err != nil {
				return "", err
			}
			if b.WriteString(text); b.Len() > maxRenderedBytes {
				return "", rule.ErrCostLimit
			}
		}
	}
	return b.String(), nil
}

// inputText formats a value so that crm.Field.ParseText reads it.
func inputText(_ *crm.Field, v crm.Value) (string, error) { return v.String(), nil }

// display formats a value for people. f may be nil.
func (s scope) display(f *crm.Field, v crm.Value) (string, error) {
	switch {
	case v.Kind() == crm.Instant:
		return v.Time().In(s.now.Location()).Format("2006-01-02 15:04 MST"), nil
	case v.Kind() == crm.Decimal && v.Currency() != "" && f == nil:
		return v.Rat().FloatString(int(money.MinorDigits(v.Currency()))) + " " + v.Currency(), nil
	case v.Kind() == crm.Choices:
		return strings.Join(v.Set(), ", "), nil
	case v.Kind() == crm.Link && f != nil && s.rd.Schema().Entity(f.Target) != nil:
		s.disclose(s.rd.Schema().Entity(f.Target).ID, v.Link())
		title, err := s.rd.Title(s.rd.Schema().Entity(f.Target).ID, v.Link())
		return cmp.Or(title, v.String()), err
	}
	return v.String(), nil
}

func (s scope) valueOf(a assignment) (crm.Value, error) {
	f, format := a.field, inputText
	switch {
	case a.fromNow != nil && f.Kind == crm.Date:
		return crm.DateValue(a.fromNow.after(s.now)), nil
	case a.fromNow != nil:
		return crm.InstantValue(a.fromNow.after(s.now)), nil
	case f.Kind == crm.Text:
		format = s.display
	case len(a.value) == 1 && a.value[0].expr != nil && (f.Kind == crm.Address || f.Kind == crm.Choices): // text would lose the parts
		if v, err := s.evaluate(a.value[0].expr); err != nil || v.Kind() == f.Kind {
			return v, err
		}
	}
	text, err := s.render(a.value, format)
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

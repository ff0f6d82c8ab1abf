package workflow

import (
	"cmp"
	"strings"

	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/locale"
)

// maxRenderedBytes limits a text with its merge fields filled in.
const maxRenderedBytes = 512 << 10

// A mergeText is a template.Text that is compiled for the workflow's entity.
type mergeText []textPart

// A textPart is a literal or a merge field.
type textPart struct {
	text  string
	field *template.Field // nil for a literal
	expr  *rule.Expr      // nil if package template resolves the field
	path  *query.Path     // set if the field is also a path of a filter
}

func (c *compiler) compileText(item, text string) (t mergeText) {
	parts, err := template.Parse(item, text)
	c.check(item, err)
	for _, p := range parts {
		if p.Literal != "" {
			t = append(t, textPart{text: p.Literal})
		}
		if p.Field != nil && c.err == nil {
			t = append(t, c.compileMergeField(item, p.Field))
		}
	}
	return t
}

// compileMergeField gives a field the meaning that it has in a message template. Any other is an expression.
func (c *compiler) compileMergeField(item string, f *template.Field) textPart {
	c.expressions++
	c.require(c.expressions <= maxExpressions, item, "a workflow can have at most %d expressions in {{ }}", maxExpressions)
	var pathErr error
	if f.IsPath() {
		if pathErr = f.Check(c.schema, c.entity); pathErr == nil {
			return textPart{field: f, path: c.pathOrNil(strings.Join(f.FromRecord(c.entity), "."))}
		}
	}
	x, err := rule.CompileExtended(c.schema, c.entity, f.Source)
	if err != nil {
		c.check(item, cmp.Or(pathErr, err))
		return textPart{}
	}
	c.require(!x.ReadsPrevious(), item, previousNotAllowed)
	return textPart{field: f, expr: x, path: c.pathOrNil(f.Source)}
}

func (c *compiler) pathOrNil(text string) *query.Path {
	p, _ := query.ParsePath(c.schema, c.entity, text)
	return p
}

func (t mergeText) isConstant() bool { return len(t) == 0 || len(t) == 1 && t[0].field == nil }

func (t mergeText) isOneField() bool { return len(t) == 1 && t[0].field != nil }

// paths returns what the part is known to read before there is a record.
func (part textPart) paths() []*query.Path {
	if part.expr == nil && part.path != nil {
		return []*query.Path{part.path}
	}
	return part.expr.Paths()
}

// reveals returns the cells that the part reads. In a text, a link also reveals the title of its record.
func (part textPart) reveals(s scope, asText bool) ([]cell, error) {
	if s.recipient.Exists() && part.expr == nil && part.field.NamesRecipient() {
		part.path = nil // it assumes that the record is its own recipient
	}
	cells, err := s.cellsOf(part.paths())
	switch {
	case err != nil || part.field == nil:
	case part.expr == nil:
		paths := s.pathScope()
		paths.OnField = func(r crm.Row, f *crm.Field) { cells = append(cells, cell{r.Entity, f, r.Record}) }
		_, err = resolvePath(paths, part.field, asText)
	case asText && part.path != nil && len(cells) > 0:
		title, err := titleCells(s.rd, cells[len(cells)-1])
		return append(cells, title...), err
	}
	return cells, err
}

// pathScope returns the scope of paths. No user sends a workflow's messages, so the sender is the record's owner.
func (s scope) pathScope() *template.Scope {
	e := s.rd.FullSchema().EntityByID(s.entity.ID)
	return &template.Scope{
		Reader: s.rd, Entity: e, Record: s.rd.Row(s.record), Now: s.now,
		Recipient: s.recipient, SenderField: field.Owner,
	}
}

func resolvePath(s *template.Scope, f *template.Field, asText bool) (template.Value, error) {
	if asText {
		return s.ResolveText(f)
	}
	return s.Resolve(f)
}

// partValue returns the value of a merge field. asText replaces a link with the title of its record.
func (s scope) partValue(part textPart, asText bool) (v template.Value, err error) {
	if part.expr == nil {
		paths := s.pathScope()
		paths.OnRecord = func(r crm.Row) { s.disclose(r.Entity.ID, r.Record.ID) }
		return resolvePath(paths, part.field, asText)
	}
	if v.Value, err = s.evaluate(part.expr); err != nil || part.path == nil || !asText {
		return v, err
	}
	v.Entity, v.Field = part.path.Entity, part.path.Field
	v.Value, err = s.titleOfLink(v.Field, v.Value)
	return v, err
}

// titleOfLink returns the title of the record that v links to, or else v.
func (s scope) titleOfLink(f *crm.Field, v crm.Value) (crm.Value, error) {
	target := s.rd.Schema().Entity(f.Target)
	if v.Kind() != crm.Link || target == nil {
		return v, nil
	}
	s.disclose(target.ID, v.Link())
	title, err := s.rd.Title(target.ID, v.Link())
	return crm.TextValue(cmp.Or(title, v.String())), err
}

// display formats the value of a field as data.
func (s scope) display(f *crm.Field, v crm.Value) (string, error) {
	v, err := s.titleOfLink(f, v)
	return template.Formatter{Zone: s.now.Location()}.Format(template.Value{Value: v, Field: f}), err
}

// forReader returns the scope of a message to a user, contact or lead, which may be nil.
func (s scope) forReader(r *crm.Record) scope {
	s.locale = locale.Parse(s.rd.Row(r).Text(field.Locale))
	return s
}

// forEmailTo returns the scope of an email to an address that comes from r, which may be nil.
func (s scope) forEmailTo(r *crm.Record) scope {
	if to := s.rd.Row(r); template.CanReceive(to) {
		s.recipient = to
	}
	return s.forReader(r)
}

// forReaderOf returns the scope of an activity's text. An email is for the record's recipient, and any other
// activity for its owner.
func (s scope) forReaderOf(activity *crm.Record) (scope, error) {
	a := s.rd.Row(activity)
	if a.Text(field.Kind) == "email" {
		to, err := template.Addressee(s.rd, s.rd.Row(s.record))
		return s.forReader(to.Record), err
	}
	owner, err := template.Linked(s.rd, a, field.Owner)
	return s.forReader(owner.Record), err
}

// renderMessage fills in a text in the reader's locale.
func (s scope) renderMessage(t mergeText) (string, error) {
	if len(t) == 0 {
		return "", nil
	}
	fm, err := s.pathScope().Formatter(s.locale)
	if err != nil {
		return "", err
	}
	return s.renderWith(fm, t)
}

// renderData fills in a text that is the same in every locale.
func (s scope) renderData(t mergeText) (string, error) {
	return s.renderWith(template.Formatter{Zone: s.now.Location()}, t)
}

func (s scope) renderWith(fm template.Formatter, t mergeText) (string, error) {
	return t.expand(func(part textPart) (string, error) {
		v, err := s.partValue(part, true)
		return fm.For(part.field).Format(v), err
	})
}

// renderInput fills in a text so that crm.Field.ParseText reads its values without loss.
func (s scope) renderInput(t mergeText) (string, error) {
	return t.expand(func(part textPart) (string, error) {
		v, err := s.partValue(part, false)
		return v.String(), err
	})
}

func (t mergeText) expand(valueOf func(textPart) (string, error)) (string, error) {
	var b strings.Builder
	for _, part := range t {
		if b.WriteString(part.text); part.field == nil {
			continue
		}
		text, err := valueOf(part)
		if err != nil {
			return "", err
		}
		if b.WriteString(cmp.Or(text, part.field.Fallback)); b.Len() > maxRenderedBytes {
			return "", rule.ErrCostLimit
		}
	}
	return b.String(), nil
}

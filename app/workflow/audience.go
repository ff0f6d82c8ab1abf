package workflow

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// hiddenText replaces a value in a message whose readers may not all see it.
const hiddenText = "[hidden]"

// An audience is everyone who can read one output of a step.
type audience struct {
	// schemas hide fields. They are those of roles, so that they also cover users who get the role later.
	schemas map[string]*crm.Schema
	// users returns the Readers that hide records. It is slow, and called only if needed.
	users  func() ([]*store.Reader, error)
	output *crm.Record // nil if the output is not stored
}

// audienceOfReader returns the audience of a text that only one user gets.
func audienceOfReader(rd *store.Reader) audience {
	return audience{schemas: map[string]*crm.Schema{"": rd.Schema()},
		users: func() ([]*store.Reader, error) { return []*store.Reader{rd}, nil }}
}

// audienceOfCell returns the audience of a field of a record, which need not be stored yet.
func audienceOfCell(s scope, out cell) audience {
	schemas := maps.Clone(access.RoleSchemas(s.rd.Schema()))
	maps.DeleteFunc(schemas, func(_ string, schema *crm.Schema) bool { return !out.isIn(schema) })
	return audience{schemas, sync.OnceValues(func() ([]*store.Reader, error) { return readersOf(s, out) }), out.record}
}

// readersOf returns the Readers of the users who can read a cell.
func readersOf(s scope, c cell) (out []*store.Reader, err error) {
	for user, err := range s.rd.Scan(s.rd.Schema().EntityByID(catalog.User)) {
		if err != nil {
			return nil, err
		}
		rd, err := s.rd.As(s.rd.Row(user).Text(field.Email), access.Read, s.now)
		if err != nil {
			return nil, err
		}
		if ok, err := shows(rd, c); err != nil {
			return nil, err
		} else if ok {
			out = append(out, rd)
		}
	}
	return out, nil
}

func shows(rd *store.Reader, c cell) (bool, error) {
	if ok := c.isIn(rd.Schema()); !ok || c.record == nil {
		return ok, nil
	}
	visible, err := rd.FilterRecord(c.record.Clone())
	return visible != nil, err
}

// roleHiding returns a role that shows the entity of a cell but hides its field.
func (a audience) roleHiding(c cell) (role string, found bool) {
	for _, role := range slices.Sorted(maps.Keys(a.schemas)) {
		if schema := a.schemas[role]; schema.EntityByID(c.entity.ID) != nil && !c.isIn(schema) {
			return role, true
		}
	}
	return "", false
}

// check returns an api.CodeWorkflowStep error unless the whole audience may see a cell. The title, links and dates of
// the run's record need no access to that record, because a task could not say what it is about without them.
func (a audience) check(s scope, c cell) error {
	const refusal = "%s.%s is hidden from %s, who could read the copy; hide the target field too, or do not copy the value"
	if role, found := a.roleHiding(c); found {
		return stepError(refusal, c.entity.Name, c.field.Name, "users with the role "+role)
	}
	if c.isOf(a.output) || c.identifies(s.record) {
		return nil
	}
	if portal := a.schemas[access.Customer]; portal != nil && !c.isIn(portal) { // customers are not among the users
		return stepError(refusal, c.entity.Name, c.field.Name, "customers in the portal")
	}
	users, err := a.users()
	for _, rd := range users {
		if ok, err := shows(rd, c); !ok {
			return cmp.Or(err, stepError(refusal, c.entity.Name, c.field.Name, "a user without access to its record"))
		}
	}
	return err
}

// checkPart is like check for all that a part of a template reveals.
func (a audience) checkPart(s scope, part textPart, asText bool) error {
	cells, err := part.reveals(s, asText)
	for _, c := range cells {
		err = cmp.Or(err, a.check(s, c))
	}
	return err
}

// titleCells returns the cells that make up the title of the record that a cell links to, if any.
func titleCells(rd *store.Reader, link cell) (out []cell, err error) {
	e := rd.Schema().Entity(link.field.Target)
	if e == nil {
		return nil, nil
	}
	r, err := rd.Record(e.ID, link.value().Link())
	if r != nil {
		e.TitleFrom(func(name string) string {
			out = append(out, cellsNamed(e, r, name)...)
			return rd.Row(r).Value(name).String()
		})
	}
	return out, err
}

// mask returns t with hiddenText for each merge field that reads a value hidden from some of the audience.
func (a audience) mask(s scope, t mergeText) (mergeText, error) {
	t = slices.Clone(t)
	for i, part := range t {
		if err := a.checkPart(s, part, true); crm.CodeOf(err) == api.CodeWorkflowStep {
			t[i] = textPart{text: hiddenText}
		} else if err != nil {
			return nil, err
		}
	}
	return t, nil
}

// render masks a message and fills it in.
func (a audience) render(s scope, t mergeText) (string, error) {
	t, err := a.mask(s, t)
	if err != nil {
		return "", err
	}
	return s.renderMessage(t)
}

// restrictValues keeps hidden values out of those that a step sets on r. The text of a new activity is a message, so it
// gets hiddenText. Any other field fails the step, because a placeholder would be stored as data, and so does
// an activity that is to be sent.
func restrictValues(x *execution, r *crm.Record) (err error) {
	for _, set := range x.step.set {
		if set.value.isConstant() {
			continue
		}
		a, isText := audienceOfCell(x.scope, cell{x.step.target, set.field, r}), set.field.Kind == crm.Text
		isNewActivityText := isText && x.step.Type == "create" && r.Entity == catalog.Activity
		if isNewActivityText && !x.rd.Row(r).Has(field.Delivery) {
			set.value, err = a.mask(x.scope, set.value)
		} else {
			for _, part := range set.value {
				err = cmp.Or(err, a.checkPart(x.scope, part, isText))
			}
		}
		if err == nil && isNewActivityText {
			x.values[set.field.ID], err = activityText(x.scope, r, set)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// activityText evaluates a text field of a new activity. Its subject and body are a message, and the rest is data.
func activityText(s scope, activity *crm.Record, a assignment) (crm.Value, error) {
	if a.field.Name != field.Subject && a.field.Name != field.Body {
		return s.valueOf(a)
	}
	s, readerErr := s.forReaderOf(activity)
	text, err := s.renderMessage(a.value)
	v, parseErr := a.field.ParseText(text)
	return v, cmp.Or(readerErr, err, parseErr)
}

// draftOf returns the record that a step would create, in the territory that decides who can read it.
func draftOf(x *execution, e *crm.Entity, given queue.Values) (r *crm.Record, err error) {
	r = new(x.createOp(e, x.run, given)).Draft()
	r.Territory = x.record.Territory
	switch parent, code := e.Field(e.Parent), x.rd.Row(r).Value(field.Territory); {
	case e.Home == crm.HomeShared:
		r.Territory = crm.Shared
	case parent != nil && !r.Value(parent.ID).IsNull():
		var p *crm.Record
		if p, err = x.rd.Record(x.rd.Schema().Entity(parent.Target).ID, r.Value(parent.ID).Link()); p != nil {
			r.Territory = p.Territory
		}
	case !code.IsNull():
		r.Territory, _, err = x.rd.TerritoryByCode(code.Str())
	case parent == nil:
		r.Territory = crm.HeadOffice
	}
	return r, err
}

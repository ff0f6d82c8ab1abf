package workflow

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// compileLink makes an update step change a linked record.
func (c *compiler) compileLink(item string, s *step) {
	p, err := query.ParsePath(c.schema, c.entity, s.Link)
	if c.check(item, err) && c.require(p.Field.Kind == crm.Link, item, "%s is not a link to another record", s.Link) {
		c.require(!p.Field.Retired, item, "the field %s is retired", s.Link)
		s.link, s.target = p, c.entityNamed(item, p.Field.Target)
	}
}

// runUpdate carries out an update step.
func runUpdate(x *execution) (result string, err error) {
	r := x.record
	if x.step.link != nil {
		if r, err = linkedRecord(x); r == nil || err != nil {
			return resultNoRecord, err
		}
	}
	err = restrictValues(x, r)
	changes := resolveSettings(x.step.target, r, x.values)
	for _, set := range x.step.set {
		c := cell{x.step.target, set.field, r}
		if err == nil && !changes[set.field.ID].Equal(c.value()) {
			var kept bool
			if kept, err = keepsLaterEdit(x, c, set.value); kept {
				delete(changes, set.field.ID)
			}
		}
	}
	if x.step.link == nil {
		err = cmp.Or(err, saveMarks(x, changes))
	}
	x.update(r, changes)
	return "", err
}

// linkedRecord returns the live record that the step's link leads to, or nil. The step is evaluated again if a link
// changes before the edit commits.
func linkedRecord(x *execution) (*crm.Record, error) {
	links, err := x.cellsOf([]*query.Path{x.step.link})
	if err != nil {
		return nil, err
	}
	r, err := auditedView{x.rd, x.scope}.Record(x.step.target.ID, links[len(links)-1].value().Link())
	if r == nil || r.Deleted {
		return nil, err
	}
	for _, c := range links {
		// A branch chooses the links of its records, and must not reach another territory through them.
		if from := c.record.Territory; from != crm.HeadOffice && r.Territory != crm.Shared && r.Territory != from {
			return nil, stepError("the linked record is in another territory; change it by hand")
		}
		guard := crm.Guard{Kind: crm.GuardEquals, Entity: c.entity.ID, Record: c.record.ID, Field: c.field.ID, Value: c.value()}
		x.req.Guards = append(x.req.Guards, guard)
	}
	x.req.Guards = append(x.req.Guards, crm.Guard{Kind: crm.GuardExists, Entity: r.Entity, Record: r.ID})
	return r, nil
}

// update sets the values of r that differ. The step is evaluated again if one of them changes before the edit commits.
func (x *execution) update(r *crm.Record, v queue.Values) {
	maps.DeleteFunc(v, func(f crm.FieldID, value crm.Value) bool { return value.Equal(r.Value(f)) })
	if len(v) > 0 {
		queue.Update(x.rd, x.req, r, v)
	}
}

// resolveSettings returns v with each stage resolved in the pipeline that r will have.
func resolveSettings(e *crm.Entity, r *crm.Record, v queue.Values) queue.Values {
	v = maps.Clone(v)
	for _, f := range e.Fields {
		if within := e.Field(f.Within); within != nil && !v[f.ID].IsNull() {
			group, changes := v[within.ID]
			if !changes {
				group = r.Value(within.ID)
			}
			v[f.ID], _ = f.Resolve(v[f.ID], group) // the decision reports a stage of another pipeline
		}
	}
	return v
}

// precedes reports whether anyone but a workflow has written the cell since the origin. An edit can be later than that of
// an offline branch, and still arrive first. A dry run has no origin.
func (o origin) precedes(c cell) bool {
	stored := c.record.Cell(c.field.ID)
	if stored == nil || o.Rev == 0 || stored.Stamp.Derived() || crm.IsWorkflowActor(stored.Stamp.Actor) {
		return false
	}
	return stored.Stamp.Rev > o.Rev || o.At != 0 && stored.Stamp.HLC > o.At
}

func (c cell) name() string { return c.entity.Name + "." + c.field.Name }

// keepsLaterEdit reports whether the step must leave a cell as a user set it after the trigger. It may replace a value
// that a branch, an approver or the new value has read. Either is logged.
func keepsLaterEdit(x *execution, c cell, value mergeText) (bool, error) {
	if !x.state.Origin.precedes(c) {
		return false, nil
	}
	var paths []*query.Path
	for _, part := range value {
		paths = append(paths, part.paths()...)
	}
	for path, rev := range x.state.ReadAt {
		if s := x.program.steps[path]; !isWrittenAfter(c.record, c.field.ID, rev) {
			paths = slices.Concat(paths, s.condition.Paths(), s.coverage.paths)
		}
	}
	read, err := x.cellsOf(paths)
	if slices.ContainsFunc(read, func(o cell) bool { return o.isOf(c.record) && o.field.ID == c.field.ID }) {
		x.replaced = append(x.replaced, c.name())
		return false, err
	}
	x.kept = append(x.kept, c.name())
	return true, err
}

// logReplaced logs the later edits that the ops of a plug-in action replace. The action has read the current values.
func logReplaced(x *execution, ops []crm.Op) error {
	for _, op := range ops {
		r, err := x.rd.Record(op.Entity, op.Record)
		if err != nil {
			return err
		}
		e := x.rd.Schema().EntityByID(op.Entity)
		for _, in := range op.Cells {
			c := cell{e, e.FieldByID(in.Field), r}
			if r != nil && c.field != nil && !in.Value.Equal(c.value()) && x.state.Origin.precedes(c) {
				x.replaced = append(x.replaced, c.name())
			}
		}
	}
	return nil
}

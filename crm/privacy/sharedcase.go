package privacy

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
	"github.com/tradepost-crm/tradepost/crm/work"
)

const (
	sharedCaseReason = "the case is open and other people have written in it; the erasure moves their emails to a new case"
	closedCaseReason = "the case is open and other people have written in it; the erasure closes it, because required fields or rules prevent a new case"
)

// continueCase returns the ops that move what remains of an open case to a new one, whose customer is the first other
// person who wrote in it. It returns nil if there is no such person, or the step does not erase a case. The ops have no
// timeline in their BaseVersion.
func (d *Data) continueCase(s Step) ([]crm.Op, error) {
	if s.Entity.Name != "case" || s.Outcome != Erased {
		return nil, nil
	}
	e, id := d.view.Schema().Entity("activity"), derive.ContinuationID(s.Record.ID)
	var first crm.Row
	var moves []crm.Op
	for r, err := range d.view.Children(crm.Child{Entity: e, Field: e.Field(field.Case)}, s.Record.ID) {
		if err != nil {
			return nil, err
		}
		if known := d.byRef[r.Ref()]; r.Erased() || known != nil && known.isOwn() {
			continue
		}
		row := e.Row(r)
		if d.isOthersRequest(row) && (!first.Exists() || crm.Compare(row.Value(field.At), first.Value(field.At)) < 0) {
			first = row
		}
		values := map[crm.FieldID]crm.Value{e.Field(field.Case).ID: crm.LinkValue(id)}
		if d.person.has(d.view.link(row, field.Account)) {
			values[e.Field(field.Account).ID] = crm.Value{}
		}
		moves = append(moves, crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: crm.Version{Rev: r.Stamp.Rev}, Cells: inputsOf(values)})
	}
	if !first.Exists() {
		return nil, nil
	}
	switch next, err := d.view.Record(s.Entity.ID, id); {
	case err != nil || next != nil && (next.Deleted || next.Erased()):
		return nil, err
	case next != nil: // an interrupted erasure has created it
		return moves, nil
	}
	values, err := d.continuationValues(s.Row, first)
	return slices.Insert(moves, 0, crm.Op{Kind: crm.OpCreate, Entity: s.Entity.ID, Record: id, Cells: inputsOf(values)}), err
}

// isOthersRequest reports whether an activity is an email that another customer wrote.
func (d *Data) isOthersRequest(r crm.Row) bool {
	author := counterpart(r)
	_, isOwn := d.person.Matcher.Value(author)
	isWritten := r.Text(field.Kind) == "email" && r.Text(field.Direction) == "in" && cmp.Or(r.Text(field.Automatic), "bulk") == "bulk"
	return isWritten && author.Kind() == crm.Email && !isOwn && !r.Value(field.ThirdParty).Bool()
}

// cleanedBody returns the text of an activity without its matches, whether they are certain or not.
func (d *Data) cleanedBody(r crm.Row) string {
	var found []mention.Match
	if item := d.byRef[r.Record.Ref()]; item != nil {
		for _, m := range item.Matches {
			if m.Field != nil && m.Field.Name == field.Body && !m.Earlier {
				found = append(found, m.Match)
			}
		}
	}
	return mention.Replace(r.Text(field.Body), found, crm.ErasedText)
}

// continuationValues returns the values of the case that continues old for the author of an email. Its subject comes
// from the text of that email, because the old subject is the erased person's.
func (d *Data) continuationValues(old, email crm.Row) (map[crm.FieldID]crm.Value, error) {
	values, address := map[crm.FieldID]crm.Value{}, counterpart(email)
	set := func(name string, v crm.Value) {
		if f := old.Field(name); f != nil && !f.Retired && !v.IsNull() && f.Check(v) == nil {
			values[f.ID] = v
		}
	}
	for _, f := range old.Entity.Fields {
		if f.Required && f.Default == "" && !f.ReadOnly && !f.Unique && f.Series == "" {
			set(f.Name, d.impersonalValue(old, f))
		}
	}
	set(field.Subject, crm.TextValue(cmp.Or(old.Text(field.Number), crm.ErasedText))) // if the text gives no valid subject
	if subject := SubjectFrom(d.cleanedBody(email)); subject != "" {
		set(field.Subject, crm.TextValue(subject))
	}
	set(field.Priority, old.Value(field.Priority))
	for _, name := range []string{field.Owner, field.Queue} {
		assignee, err := d.view.load(d.view.link(old, name))
		if err != nil {
			return nil, err
		}
		if work.IsActive(d.view.Schema(), assignee.Record) {
			set(name, old.Value(name))
		}
	}
	for _, name := range personEntities {
		found, err := crm.WithEmail(d.view, d.view.Schema().Entity(name), address.Str())
		if err != nil {
			return nil, err
		}
		if len(found) == 1 {
			set(name, crm.LinkValue(found[0].ID))
			return values, nil
		}
	}
	set(field.RequesterEmail, address)
	return values, nil
}

// impersonalValue returns a value for a field of the case that continues old, or Null if any value could identify the person.
func (d *Data) impersonalValue(old crm.Row, f *crm.Field) crm.Value {
	switch target := d.view.Schema().Entity(f.Target); {
	case f.Kind == crm.Text && f.Lookup == "":
		return crm.TextValue(crm.ErasedText)
	case f.Kind == crm.Choice, f.Kind == crm.Bool, len(f.Options) > 0, target != nil && target.Home == crm.HomeShared:
		return old.Value(f.Name)
	}
	return crm.Value{}
}

// DropRefusedContinuations changes a plan to close each shared case whose continuation would be refused, so that the
// definition of cases cannot stop an erasure. The case's blocker says so.
func (x Erasure) DropRefusedContinuations(p *Plan, isRefused func(crm.Request) bool) {
	for i, s := range p.Steps {
		if s.continuation == nil || !isRefused(x.continuationEdits([]Step{s})[0]) { // the first edit creates the case
			continue
		}
		p.Steps[i].continuation = nil
		for j, blocker := range p.Blockers {
			if blocker.Item == s.Item {
				p.Blockers[j].Reason = closedCaseReason
			}
		}
	}
}

// continuationEdits returns the edits that continue the shared cases among the steps.
func (x Erasure) continuationEdits(steps []Step) (out []crm.Request) {
	var groups [][]crm.Op
	for _, s := range steps {
		for _, op := range s.continuation {
			if op.Kind == crm.OpPatch {
				op.BaseVersion.Timeline = x.Timeline
			}
			groups = append(groups, []crm.Op{op})
		}
	}
	for _, ops := range crm.PackEdits(groups) {
		out = append(out, Edit(ops...))
	}
	return out
}

func inputsOf(values map[crm.FieldID]crm.Value) (cells []crm.Input) {
	for _, f := range slices.Sorted(maps.Keys(values)) {
		cells = append(cells, crm.Input{Field: f, Value: values[f]})
	}
	return cells
}

package derive

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// CurrentTemplateName returns the name of the template that has or last had the given one, or else name itself.
func CurrentTemplateName(v crm.View, name crm.Value) (crm.Value, error) {
	e, current := v.Schema().LookupTarget(crm.LookupTemplate)
	if e == nil || e.Field(field.FormerNames) == nil || name.IsNull() {
		return name, nil
	}
	for _, err := range v.Having(e, current, name) {
		return name, err
	}
	for t, err := range v.Having(e, e.Field(field.FormerNames), crm.ChoicesValue(name.Str())) {
		if err != nil {
			return name, err
		}
		return t.Value(current.ID), nil
	}
	return name, nil
}

// followTemplateRenames applies the new name of a template to its translations and to the records that name it. That
// includes translations that the author had not seen, and references that were made before the rename reached a branch.
func followTemplateRenames(d *decide.Draft) error {
	templates, name := d.Schema().LookupTarget(crm.LookupTemplate)
	if templates == nil || templates.Field(field.FormerNames) == nil {
		return nil
	}
	for was, now := range d.Changes() {
		var err error
		switch {
		case now.Deleted:
		case now.Entity != templates.ID:
			err = updateTemplateReferences(d, now)
		case was != nil && !was.Deleted && d.SetByOp(now, name) && !was.Value(name.ID).Equal(now.Value(name.ID)):
			err = renameTemplate(d, templates, name, was.Value(name.ID), now.Value(name.ID))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func updateTemplateReferences(d *decide.Draft, r *crm.Record) error {
	for _, f := range entityOf(d, r).Fields {
		if f.Lookup != crm.LookupTemplate || !d.SetByOp(r, f) || d.AtMaster() {
			continue
		}
		current, err := CurrentTemplateName(d.Before(), r.Value(f.ID))
		if err != nil {
			return err
		}
		if !current.Equal(r.Value(f.ID)) {
			d.Set(r, f.ID, current)
		}
	}
	return nil
}

func renameTemplate(d *decide.Draft, templates *crm.Entity, name *crm.Field, from, to crm.Value) error {
	former := templates.Field(field.FormerNames)
	otherNames := func(t *crm.Record) []string {
		isFrom := func(s string) bool { return crm.FoldText(s) == crm.FoldText(from.Str()) }
		return slices.DeleteFunc(slices.Clone(t.Value(former.ID).Set()), isFrom)
	}
	for t, err := range d.Having(templates, former, crm.ChoicesValue(from.Str())) { // a former name has one meaning
		if err != nil {
			return err
		}
		d.Set(t, former.ID, crm.ChoicesValue(otherNames(t)...))
	}
	for _, e := range d.Schema().Entities {
		for _, f := range e.Fields {
			if f != name && (f.Lookup != crm.LookupTemplate || !f.Indexed) {
				continue
			}
			for r, err := range d.Having(e, f, from) {
				if err != nil {
					return err
				}
				if !d.SetByOp(r, f) {
					d.Set(r, f.ID, to)
				}
				if f != name {
					continue
				}
				if names := crm.ChoicesValue(append(otherNames(r), from.Str())...); former.Check(names) == nil {
					d.Set(r, former.ID, names)
				}
			}
		}
	}
	return nil
}

// shareTemplateOwners gives a new translation the owner of its template, and applies a change of owner to all
// translations. An author who had not seen the template keeps their own, so package access refuses the duplicate name.
func shareTemplateOwners(d *decide.Draft) error {
	templates, name := d.Schema().LookupTarget(crm.LookupTemplate)
	if templates == nil || templates.Field(field.Owner) == nil {
		return nil
	}
	owner := templates.Field(field.Owner).ID
	for was, now := range d.Changes() {
		if now.Entity != templates.ID || now.Deleted {
			continue
		}
		inherits := was == nil && now.Value(owner).IsNull()
		reassigned := was != nil && !was.Deleted && !was.Value(owner).Equal(now.Value(owner))
		if !inherits && !reassigned || now.Value(name.ID).IsNull() {
			continue
		}
		for other, err := range d.HavingNow(templates, name, now.Value(name.ID)) {
			if err != nil {
				return err
			}
			switch named := other.Cell(name.ID).Stamp; {
			case reassigned && !other.Value(owner).Equal(now.Value(owner)):
				d.Enter(other, owner, now.Value(owner))
			case inherits && !d.IsOwn(named) && (d.Optimistic() || d.Saw(named)):
				d.Enter(now, owner, other.Value(owner))
			}
		}
	}
	return nil
}

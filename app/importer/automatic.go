package importer

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// keepAutomaticValues removes from a draft the empty cells that would clear an automatic value of rec.
// Otherwise, importing a file again would clear the values that the node filled in the first time.
func keepAutomaticValues(rd *store.Reader, e *crm.Entity, d *draft, rec *crm.Record) error {
	for f, v := range d.values {
		if !v.IsNull() || rec.Value(f.ID).IsNull() {
			continue
		}
		automatic, err := isAutomatic(rd, e, rec, f)
		if err != nil {
			return err
		}
		if automatic {
			delete(d.values, f)
		}
	}
	return nil
}

// noteIgnoredBalance reports a row's paid amount or balance as left out, if it can no longer change the invoice rec.
func (m *mapping) noteIgnoredBalance(rd *store.Reader, d *draft, rec *crm.Record) error {
	if m.entity.Name != "invoice" || d.namesByID(&existingRecord{Record: rec}) { // an export has calculated values
		return nil
	}
	err := derive.CheckBalanceInputs(rd, rec, d.inputs())
	if crm.CodeOf(err) != crm.CodeReadOnly {
		return err
	}
	d.row.dropped = d.row.dropped.join(m.rowError(d.row, -1, err))
	return nil
}

// isAutomatic reports whether rec has the value of f that a new record gets if the field is left empty: a
// document number, a stage or pipeline, the default, the creator as owner, or an inherited value.
func isAutomatic(rd *store.Reader, e *crm.Entity, rec *crm.Record, f *crm.Field) (bool, error) {
	v := rec.Value(f.ID)
	switch {
	case f.Series != "", f.Source == "stage", f.Source == "pipeline":
		return true, nil
	case f.Default != "":
		defaultValue, err := f.ParseText(f.Default)
		return f.Required || err == nil && v.Equal(defaultValue), nil
	case f.Name == field.Owner && f.Target == "user" && !e.System && e.Name != "user":
		users := rd.Schema().Entity(f.Target)
		owner, err := rd.Record(users.ID, v.Link())
		email := users.Field(field.Email)
		return owner != nil && email != nil && strings.EqualFold(owner.Value(email.ID).Str(), rec.Value(crm.FieldCreatedBy).Str()), err
	}
	op := crm.Op{Kind: crm.OpCreate, Entity: e.ID}
	for _, c := range rec.Cells {
		if c.Field != f.ID && c.Value.Kind() == crm.Link {
			op.Cells = append(op.Cells, crm.Input{Field: c.Field, Value: c.Value})
		}
	}
	inherited, err := derive.Inherited(rd, []crm.Op{op}, 0)
	return inherited.Field == f.ID && inherited.Value.Equal(v), err
}

// hasNoEffect reports whether the changes would leave rec as it is, because there are none, or because they
// only set totals that the node calculates.
func hasNoEffect(e *crm.Entity, rec *crm.Record, changes []change) bool {
	return !slices.ContainsFunc(changes, func(c change) bool { return !derive.IsCalculatedTotal(e, rec, e.FieldByID(c.field)) })
}

package decide

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// maxFormerDefaults limits the lines of [crm.MetaFormerDefaults]. An author who missed more changes gets the oldest.
const maxFormerDefaults = 16

// applyDefaults fills in the fields that a new record omits, with the defaults that its author's node had.
func applyDefaults(d *decider, e *crm.Entity, r *crm.Record) error {
	for _, f := range e.Fields {
		if r.Cell(f.ID) != nil || f.Retired {
			continue
		}
		text, err := authorsDefault(d, e, f)
		if err != nil {
			return err
		}
		if text == "" {
			continue
		}
		v, err := f.ParseText(text)
		if err != nil {
			return reject(crm.CodeInvalid, f.Name, "the field's default is invalid: %v", err)
		}
		d.put(r, f.ID, v)
	}
	return nil
}

// authorsDefault returns the default of f in the author's schema, or the current one if f no longer accepts that.
func authorsDefault(d *decider, e *crm.Entity, f *crm.Field) (string, error) {
	if !d.hasOutdatedSchema() || e.ID.IsSystem() || f.ID < crm.FirstField {
		return f.Default, nil
	}
	definition, err := d.View.Record(crm.EntityField, crm.MetadataID(e.ID, f.ID))
	if definition == nil || err != nil {
		return f.Default, err
	}
	for line := range strings.Lines(definition.Value(crm.MetaFormerDefaults).Str()) {
		var replaced crm.Rev
		var text string
		if _, err := fmt.Sscanf(line, "%d %q", &replaced, &text); err != nil || (&Draft{d}).SchemaIncluded(replaced) {
			continue
		}
		if v, err := f.ParseText(text); text == "" && !f.Required || text != "" && err == nil && f.Check(v) == nil {
			return text, nil
		}
		break
	}
	return f.Default, nil
}

// recordFormerDefaults stores each default that the mutation replaces. It runs after checkSchema.
func recordFormerDefaults(d *decider) {
	for _, r := range d.written {
		if r.Entity != crm.EntityField || d.m.Intent == crm.IntentLoad {
			continue
		}
		entity, id := crm.EntityID(r.Value(crm.MetaEntity).Int()), crm.FieldID(r.Value(crm.MetaNumber).Int())
		before, after := d.Schema().EntityByID(entity), d.nextSchema.EntityByID(entity)
		if before == nil || after == nil {
			continue
		}
		was, now := before.FieldByID(id), after.FieldByID(id)
		if was == nil || now == nil || was.Default == now.Default {
			continue
		}
		lines := slices.Collect(strings.Lines(r.Value(crm.MetaFormerDefaults).Str()))
		lines = append(lines, fmt.Sprintf("%d %s\n", uint64(d.env.Rev), strconv.Quote(was.Default)))
		d.setDerived(r, crm.MetaFormerDefaults, crm.TextValue(strings.Join(lines[max(0, len(lines)-maxFormerDefaults):], "")))
	}
}

// SchemaIncluded reports whether the author's node had the change of the schema or its rules at revision rev.
func (dr *Draft) SchemaIncluded(rev crm.Rev) bool {
	return !dr.d.hasOutdatedSchema() || rev <= dr.d.env.Lineage.Clamp(crm.Version{Rev: dr.d.m.Schema}, dr.d.m.Timeline).Rev
}

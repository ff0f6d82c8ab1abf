package records

import (
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// opToCorrect returns the index of the op that takes a reviewer's values for the record. If no op can, it appends a patch.
// The index is -1 if the edit does not change the record, or removes it.
func opToCorrect(ops []crm.OpJSON, record string, fields api.Fields) ([]crm.OpJSON, int) {
	if i := indexOfSave(ops, record); i >= 0 {
		return ops, i
	}
	entity := ""
	for i, op := range ops {
		switch {
		case op.Record != record:
		case op.Op == "delete" || op.Op == "merge":
			return ops, -1
		case slices.Equal(slices.Sorted(maps.Keys(op.Fields)), slices.Sorted(maps.Keys(fields))):
			return ops, i
		default:
			entity = op.Entity
		}
	}
	if entity == "" {
		return ops, -1
	}
	return append(ops, crm.OpJSON{Op: "patch", Entity: entity, Record: record}), len(ops)
}

// A linkCorrection replaces the links to a missing record. The zero value replaces nothing.
type linkCorrection struct {
	field   string // in which the reviewer entered the value
	missing string // the record's ID, as JSON
	value   any
}

// findLinkCorrection returns the one of fields that replaces the record whose ID is in reason, the message of a rejection.
// The link may be in any op, such as that of a line.
func findLinkCorrection(ops []crm.OpJSON, reason string, fields api.Fields) linkCorrection {
	for _, op := range ops {
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			raw := string(op.Fields[name])
			if id, err := crm.ParseRecordID(strings.Trim(raw, `"`)); err == nil && strings.Contains(reason, id.String()) {
				return linkCorrection{field: name, missing: raw, value: fields[name]}
			}
		}
	}
	return linkCorrection{}
}

// addTo adds a correction for each link of the ops to the missing record.
func (l linkCorrection) addTo(all corrections, ops []crm.OpJSON) {
	for _, op := range ops {
		for name, raw := range op.Fields {
			if l.missing != "" && string(raw) == l.missing {
				fields := api.Fields{name: l.value}
				maps.Copy(fields, all[op.Record])
				all[op.Record] = fields
			}
		}
	}
}

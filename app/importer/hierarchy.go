package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A hierarchy holds the links between the rows of a file, such as those from companies to their parents. It
// serves only to explain why a linked record was not found, and is limited to maxCached rows.
type hierarchy map[hierarchyKey]hierarchyRow

// A hierarchyKey identifies a row by the value that a link field looks up.
type hierarchyKey struct {
	link *crm.Field
	linkKey
}

type hierarchyRow struct {
	line   int
	parent crm.Value // null if the row links to nothing
}

// add records a row's links to records of its own entity.
func (h hierarchy) add(m *mapping, row fileRow) {
	if row.malformed != "" || len(h) >= maxCached {
		return
	}
	for _, t := range m.targets {
		if t.link == nil || t.link.mapping.entity != m.entity {
			continue
		}
		f := t.link.lookupField
		own := slices.IndexFunc(m.targets, func(t target) bool { return t.field == f })
		if own < 0 || m.skipPattern(row) != "" {
			continue
		}
		value := func(t target) crm.Value {
			v, _ := f.ParseText(strings.Clone(crm.Truncate(m.textFor(row, t), maxHierarchyValue))) // parseRow reports invalid values
			return v
		}
		h[hierarchyKey{t.field, linkKeyOf(f, value(m.targets[own]))}] = hierarchyRow{row.line, value(t)}
	}
}

const (
	maxHierarchyValue = 255 // bytes
	maxCycleRows      = 100
)

// explain returns why the row at a line cannot link to the target of l, if that is described by the same or a
// later row. Otherwise it returns nil.
func (h hierarchy) explain(l linkRef, line int) error {
	rowOf := func(v crm.Value) hierarchyRow { return h[hierarchyKey{l.field, linkKeyOf(l.lookupField, v)}] }
	var path []string
	for v := l.value; !v.IsNull() && len(path) < maxCycleRows && !l.field.AllowCycles; v = rowOf(v).parent {
		if path = append(path, v.String()); rowOf(v).line == line {
			return &crm.Error{Code: crm.CodeInvalid, Message: "the rows form a cycle: " + v.String() + " → " + strings.Join(path, " → ") + "; clear or correct one of these links"}
		}
	}
	if later := rowOf(l.value).line; later > line {
		return &crm.Error{Code: crm.CodeNotFound, Message: fmt.Sprintf("%q comes later in the file, at line %d; import the failed rows again, or put that row first", l.value, later)}
	}
	return nil
}

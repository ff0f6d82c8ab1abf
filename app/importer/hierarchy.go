package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A hierarchy holds the links between the rows of a file, such as those from companies to their parents. It
// has up to maxCached entries per lookup for the first rows, and as many again for the values that rows link to.
type hierarchy struct {
	mapping         *mapping
	links           []selfLink
	rows            map[hierarchyKey]hierarchyRow
	textBytes       int  // of the values with which rows were added
	hasForwardLinks bool // some row links to a later one
}

// A selfLink is a column that links to the imported entity, by a field that the rows also set.
type selfLink struct {
	target
	lookupField *crm.Field
}

// A hierarchyKey identifies a row by the value that a link field looks up.
type hierarchyKey struct {
	link *crm.Field
	linkKey
}

type hierarchyRow struct {
	line   int       // 0 if no row is known to have the value
	parent crm.Value // null if the row links to nothing
	linked bool      // some row links to the value
}

const (
	maxHierarchyValue = 255      // bytes
	maxHierarchyText  = 24 << 20 // bytes, after which no entry is added
	maxCycleRows      = 100
)

func newHierarchy(m *mapping) *hierarchy {
	h := &hierarchy{mapping: m, rows: map[hierarchyKey]hierarchyRow{}}
	for _, t := range m.targets {
		if t.field.Kind != crm.Link || t.field.Target != m.entity.Name {
			continue
		}
		for lm := range t.link.lookups() {
			h.links = append(h.links, selfLink{t, lm.lookupField})
		}
		if m.key != nil && m.key.ID == crm.FieldIDField {
			h.links = append(h.links, selfLink{t, m.key})
		}
	}
	return h
}

func (l selfLink) key(v crm.Value) hierarchyKey {
	return hierarchyKey{l.field, linkKeyOf(l.lookupField, v)}
}

// includes reports whether a row can have links to other rows.
func (h *hierarchy) includes(row fileRow) bool {
	return len(h.links) > 0 && row.err == nil && row.malformed == "" && h.mapping.skipPattern(row) == ""
}

// ownValue returns a row's value of a field, or null if it has none.
func (h *hierarchy) ownValue(row fileRow, f *crm.Field) crm.Value {
	m := h.mapping
	if f == m.key && m.keyFrom != nil {
		return hierarchyValue(f, strings.Join(m.keyCells(row), "-"))
	}
	if isFullName(f) { // a column that is split counts as the first name
		return lookupValue(m.entity, f, func(part *crm.Field) crm.Value { return h.ownValue(row, part) })
	}
	if i := slices.IndexFunc(m.targets, func(t target) bool { return t.field == f }); i >= 0 {
		return hierarchyValue(f, m.textFor(row, m.targets[i]))
	}
	return crm.Value{}
}

// parentValue returns the value that a row looks up, or null if the row does not link by that field.
func (h *hierarchy) parentValue(row fileRow, l selfLink) crm.Value {
	text := h.mapping.textFor(row, l.target)
	if text == "" {
		return crm.Value{}
	}
	if _, err := crm.ParseRecordID(text); (err == nil && !l.foreignKey) != (l.lookupField.ID == crm.FieldIDField) {
		return crm.Value{}
	}
	return hierarchyValue(l.lookupField, text)
}

func hierarchyValue(f *crm.Field, text string) crm.Value {
	v, _ := f.ParseText(strings.Clone(crm.Truncate(text, maxHierarchyValue))) // parseRow reports invalid values
	return v
}

// add records a row's links to records of its own entity.
func (h *hierarchy) add(row fileRow) {
	if !h.includes(row) {
		return
	}
	limit := maxCached * len(h.links)
	for _, l := range h.links {
		own, parent := h.ownValue(row, l.lookupField), h.parentValue(row, l)
		if h.textBytes > maxHierarchyText {
			limit = 0
		}
		entries := len(h.rows)
		if !own.IsNull() {
			// The first row with a unique value creates the record. Any other value may belong to several
			// records, and the lookup must see them all.
			k, unique := l.key(own), l.lookupField.Unique || l.lookupField == h.mapping.key
			if old, known := h.rows[k]; (known || len(h.rows) < limit) && (old.line == 0 || !unique) {
				h.rows[k] = hierarchyRow{row.line, parent, old.linked}
				h.hasForwardLinks = h.hasForwardLinks || old.linked
			}
		}
		if !parent.IsNull() {
			k := l.key(parent)
			if old, known := h.rows[k]; known || len(h.rows) < 2*limit {
				h.rows[k] = hierarchyRow{old.line, old.parent, true}
			}
		}
		if len(h.rows) > entries {
			h.textBytes += len(own.Str()) + len(parent.Str())
		}
	}
}

// rowFor returns the row that has the value v of the link's lookup field.
func (h *hierarchy) rowFor(lm *linkMapping, v crm.Value) hierarchyRow {
	return h.rows[hierarchyKey{lm.field, linkKeyOf(lm.lookupField, v)}]
}

// explain returns why the row at a line did not find the target of l, if the file has a row for that target.
// Otherwise it returns nil.
func (h *hierarchy) explain(l linkRef, line int) error {
	var path []string
	for v := l.value; !v.IsNull() && len(path) < maxCycleRows; v = h.rowFor(l.linkMapping, v).parent {
		if path = append(path, v.String()); h.rowFor(l.linkMapping, v).line != line {
			continue
		}
		advice := "clear or correct one of these links"
		if l.field.AllowCycles {
			advice = "import them without this column first, and then again with it"
		}
		return &crm.Error{Code: crm.CodeInvalid, Message: "the rows form a cycle: " + v.String() + " → " + strings.Join(path, " → ") + "; " + advice}
	}
	if other := h.rowFor(l.linkMapping, l.value).line; other != 0 {
		message := fmt.Sprintf(
			"%q is the row at line %d, which has not been imported; import that row, and then this one again",
			l.value, other)
		return &crm.Error{Code: crm.CodeNotFound, Message: message}
	}
	return nil
}

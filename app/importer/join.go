package importer

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// findJoinedColumns returns the columns that the left side of a mapping names: one header, or several with
// plus signs between them. A header may itself contain a plus sign, so the longest header that fits is taken.
func (m *mapping) findJoinedColumns(text string) (columns []int, err error) {
	for parts := strings.Split(text, "+"); len(parts) > 0; {
		for n := len(parts); ; n-- {
			i, err := m.findColumn("--map", strings.Join(parts[:n], "+"))
			if err == nil {
				columns, parts = append(columns, i), parts[n:]
				break
			}
			if n == 1 {
				return nil, err
			}
		}
	}
	return columns, nil
}

// columns returns the target's columns in the order in which they are joined.
func (t target) columns() []int { return append([]int{t.column}, t.joined...) }

// checkJoinable rejects a join for a field whose value has no parts. The cells 1 and 200 would be read as
// 1,200.
func (t target) checkJoinable() error {
	k := t.field.Kind
	if len(t.joined) > 0 && (k == crm.Integer || k == crm.Decimal && !t.field.Money || k == crm.Bool || k == crm.Link) {
		return usageError("--map", "columns cannot be joined into %s, a field of kind %s; map one column to it", t.field.Name, k)
	}
	return nil
}

// textFor returns the text that a row has for a target: its cell, or the nonempty cells of its joined columns.
// Street lines are joined as lines, the elements of a set as a list, and anything else with spaces.
func (m *mapping) textFor(row fileRow, t target) string {
	if t.rule > 0 {
		return row.values[t.rule-1].text
	}
	if len(t.joined) == 0 {
		return m.cell(row, t.column)
	}
	var cells []string
	for _, i := range t.columns() {
		if s := m.cell(row, i); s != "" {
			cells = append(cells, s)
		}
	}
	separator := " "
	switch k := t.field.Kind; {
	case k == crm.Address && t.part == catalog.Street:
		separator = "\n"
	case k == crm.Choices:
		separator = ";"
	case k == crm.Instant && len(cells) == 2 && strings.Contains(cells[0], ":") && !strings.Contains(cells[1], ":"): // the time precedes the date
		slices.Reverse(cells)
	}
	return strings.Join(cells, separator)
}

// targetError returns the error for a target's invalid text. It lists all joined columns, because any of them
// may need the correction.
func (m *mapping) targetError(row fileRow, t target, err error) *rowError {
	rowErr := m.rowError(row, t.column, err)
	for _, i := range t.joined {
		rowErr.columns = append(rowErr.columns, m.header[i])
	}
	return rowErr
}

package importer

// Fixes are user corrections that replace cells of the file. They are keyed by line, as reported in a
// Problem, and then by column header.
type Fixes map[int]map[string]string

// forRow returns the fixes for a row. An error in a vCard may refer to a line inside the card, so those
// lines are tried too.
func (f Fixes) forRow(row fileRow) map[string]string {
	cells := f[row.line]
	for _, e := range []*rowError{row.err, row.dropped} {
		if cells == nil && e != nil {
			cells = f[e.line]
		}
	}
	return cells
}

// applyFixes applies corrections to all rows read from now on. A corrected row is padded or truncated to the
// length of the header.
func (t *fileTable) applyFixes(fixes Fixes) {
	if len(fixes) == 0 {
		return
	}
	next := t.next
	t.next = func() (fileRow, error) {
		row, err := next()
		if err != nil {
			return row, err
		}
		rowFixes := fixes.forRow(row)
		if rowFixes == nil {
			return row, nil
		}
		cells := make([]string, len(t.header))
		copy(cells, row.cells)
		for i, h := range t.header {
			if text, ok := rowFixes[h]; ok {
				if cells[i] = text; row.isTyped(i) {
					row.typed[i] = false
				}
			}
		}
		row.cells, row.err, row.dropped, row.malformed = cells, nil, nil, ""
		return row, nil
	}
}

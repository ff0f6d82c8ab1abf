package importer

// Fixes are cells that somebody has corrected: by the line of the row, as a Problem has it, and by
// the header of the column. They stand instead of those of the file.
type Fixes map[int]map[string]string

// of returns the fixes of a row. What is wrong with a card may be said of a line within it.
func (f Fixes) of(row fileRow) map[string]string {
	cells := f[row.line]
	for _, e := range []*rowError{row.bad, row.left} {
		if cells == nil && e != nil {
			cells = f[e.line]
		}
	}
	return cells
}

// fix lays corrected cells over the rows that are read from here on. A row that had too few cells, or
// too many, has as many as the header then.
func (t *fileTable) fix(fixes Fixes) {
	if len(fixes) == 0 {
		return
	}
	next := t.next
	t.next = func() (fileRow, error) {
		row, err := next()
		if err != nil {
			return row, err
		}
		fixed := fixes.of(row)
		if fixed == nil {
			return row, nil
		}
		cells := make([]string, len(t.header))
		copy(cells, row.cells)
		for i, h := range t.header {
			if text, ok := fixed[h]; ok {
				cells[i] = text
			}
		}
		row.cells, row.bad, row.left = cells, nil, nil
		return row, nil
	}
}

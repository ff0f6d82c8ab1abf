package importer

import (
	"errors"
	"io"
	"slices"
)

const (
	// maxPostponedBytes limits the memory of postponed rows. At the limit they are imported, and those whose
	// linked row is still to come fail.
	maxPostponedBytes = 64 << 20
	postponedRowBytes = 256 // estimated memory of a postponed row, without its cells

	// releaseBytes is the memory of the rows that are postponed between two searches for rows that need wait no longer.
	releaseBytes = 4 << 20
)

// reorder makes the table return each row after the rows that it links to. A row that links to a later one
// is postponed, as are the rows that link to it and later rows with its key.
//
// The order depends only on the file and the mapping, so a dry run, a resumed run and the second pass all use
// the same one. Offsets do not ascend in that order, so each row's end is replaced by its position.
func (h *hierarchy) reorder(t *fileTable) {
	if !h.hasForwardLinks {
		return
	}
	var (
		next      = t.next
		postponed = newPostponedRows()
		ready     []fileRow
		readErr   error
		position  int64
	)
	t.next = func() (fileRow, error) {
		for len(ready) == 0 {
			if readErr != nil {
				return fileRow{}, readErr
			}
			var row fileRow
			switch row, readErr = next(); {
			case readErr == nil && !postponed.add(h, row):
				ready = []fileRow{row}
			case errors.Is(readErr, io.EOF):
				ready, postponed = postponed.sorted(), nil
			case postponed.bytes >= postponed.keptBytes+releaseBytes:
				ready = postponed.release(row.line)
			}
		}
		row := ready[0]
		ready[0], ready = fileRow{}, ready[1:]
		position++
		row.end = position
		return row, nil
	}
}

// postponedRows holds the rows that wait for other rows.
type postponedRows struct {
	rows      []*postponedRow // in file order
	byLine    map[int]*postponedRow
	lastByKey map[linkKey]*postponedRow
	bytes     int
	keptBytes int // the part of bytes that the last release left
}

type postponedRow struct {
	fileRow
	key         linkKey // zero if the row has none
	parentLines []int
	previous    *postponedRow // the postponed row before it with the same key; may be nil
	depth       int           // one more than that of the postponed rows it waits for; 0 until it is computed
}

func newPostponedRows() *postponedRows {
	return &postponedRows{byLine: map[int]*postponedRow{}, lastByKey: map[linkKey]*postponedRow{}}
}

// add postpones a row if it must wait for another, and reports whether it did.
func (p *postponedRows) add(h *hierarchy, row fileRow) bool {
	if !h.includes(row) {
		return false
	}
	r := &postponedRow{fileRow: row}
	for _, l := range h.links {
		if line := h.rows[l.key(h.parentValue(row, l))].line; line > row.line || p.byLine[line] != nil {
			r.parentLines = append(r.parentLines, line)
		}
	}
	if f := h.mapping.key; f != nil {
		if v := h.ownValue(row, f); !v.IsNull() {
			r.key = linkKeyOf(f, v)
		}
	}
	if p.lastByKey[r.key] == nil && r.parentLines == nil {
		return false
	}
	p.push(r)
	return true
}

func (p *postponedRows) push(r *postponedRow) {
	if r.key != (linkKey{}) {
		r.previous, p.lastByKey[r.key] = p.lastByKey[r.key], r
	}
	p.rows, p.byLine[r.line] = append(p.rows, r), r
	p.bytes += postponedRowBytes + r.memoryBytes()
}

// release removes the rows that depend only on rows before a line, and returns them sorted. If the others exceed
// maxPostponedBytes, it releases them too.
func (p *postponedRows) release(line int) []fileRow {
	waiting, kept, released := p.waitingFrom(line), newPostponedRows(), newPostponedRows()
	for _, r := range p.rows {
		if waiting[r] {
			kept.push(r)
		} else {
			released.push(r)
		}
	}
	rows := released.sorted()
	if kept.bytes >= maxPostponedBytes {
		rows, kept = append(rows, kept.sorted()...), newPostponedRows()
	}
	*p = *kept
	p.keptBytes = p.bytes
	return rows
}

// waitingFrom returns the rows that wait, directly or through other rows, for a row at or after a line.
func (p *postponedRows) waitingFrom(line int) map[*postponedRow]bool {
	var queue []*postponedRow
	dependents := map[*postponedRow][]*postponedRow{}
	for _, r := range p.rows {
		if r.previous != nil {
			dependents[r.previous] = append(dependents[r.previous], r)
		}
		for _, parentLine := range r.parentLines {
			if parentLine >= line {
				queue = append(queue, r)
			} else if parent := p.byLine[parentLine]; parent != nil {
				dependents[parent] = append(dependents[parent], r)
			}
		}
	}
	waiting := map[*postponedRow]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		if r := queue[0]; !waiting[r] {
			waiting[r], queue = true, append(queue, dependents[r]...)
		}
	}
	return waiting
}

// sorted returns the rows by depth, so that each level of a hierarchy can be imported in few batches.
func (p *postponedRows) sorted() []fileRow {
	for _, r := range p.rows {
		if p.computeDepth(r); r.previous != nil { // the last row with a key must win, even in a cycle
			r.depth = max(r.depth, r.previous.depth)
		}
	}
	slices.SortStableFunc(p.rows, func(a, b *postponedRow) int { return a.depth - b.depth })
	out := make([]fileRow, len(p.rows))
	for i, r := range p.rows {
		out[i] = r.fileRow
	}
	return out
}

// computeDepth sets and returns the depth of a row. It returns 0 for nil.
func (p *postponedRows) computeDepth(r *postponedRow) int {
	if r == nil {
		return 0
	}
	if r.depth == 0 {
		r.depth = 1 // also breaks cycles
		r.depth = p.computeDepth(r.previous) + 1
		for _, line := range r.parentLines {
			r.depth = max(r.depth, p.computeDepth(p.byLine[line])+1)
		}
	}
	return r.depth
}

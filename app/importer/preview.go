package importer

import (
	"context"
	"errors"
	"io"
	"slices"
)

// The fates of a row.
const (
	Created   = "created"
	Updated   = "updated"
	Unchanged = "unchanged"
	Failed    = "failed"
	Skipped   = "skipped"
)

// A Row is what a row of a file would come to.
type Row struct {
	Line    int            `json:"line"`
	Fate    string         `json:"fate"`
	Cells   []string       `json:"cells"`             // by the columns of the Finding
	Fields  map[string]any `json:"fields,omitempty"`  // that the row gives its record, by name
	Changed []string       `json:"changed,omitempty"` // fields of an update that differ now
	Columns []string       `json:"columns,omitempty"` // whose cells are wrong
	Message string         `json:"message,omitempty"` // what is wrong
}

// A Named is a link by what the file calls its record.
type Named struct {
	Title string `json:"title"`
}

// Preview says what the first n rows would come to. It edits nothing.
func (p *Plan) Preview(ctx context.Context, node Node, actor string, n int) ([]Row, error) {
	t, close, err := p.open()
	if err != nil {
		return nil, err
	}
	defer close()
	out := []Row{}
	r := p.runner(Run{Node: node, Actor: actor, Dry: true, Done: func(int64, Fates) error { return nil }})
	r.told = func(it *item, p *Problem) { out = append(out, r.preview(it, p)) }
	for range n {
		row, err := t.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		it := p.item(row)
		if r.repeats(it) || r.follows(it) {
			if err := r.flush(ctx); err != nil {
				return nil, err
			}
		}
		r.add(it)
	}
	return out, r.flush(ctx)
}

func (r *runner) preview(it *item, p *Problem) Row {
	row := Row{Line: it.row.line, Cells: it.row.cells, Fate: fateOf(it)}
	if p != nil {
		row.Columns, row.Message = p.Columns, p.Message
	}
	if it.d == nil {
		return row
	}
	row.Fields = map[string]any{}
	changes, err := it.d.changes(nil)
	if err != nil {
		return row
	}
	for _, c := range changes {
		row.Fields[r.m.entity.FieldByID(c.field).Name] = c.is
	}
	for _, l := range it.d.links {
		row.Fields[l.field.Name] = Named{l.value.String()}
	}
	if row.Fate == Updated {
		changes, _ = it.d.changes(it.have) // which had no error before
		for _, c := range changes {
			row.Changed = append(row.Changed, r.m.entity.FieldByID(c.field).Name)
		}
	}
	return row
}

func fateOf(it *item) string {
	switch {
	case it.skip != "":
		return Skipped
	case it.bad != nil:
		return Failed
	}
	return it.fate
}

// filling returns the columns that go to a field, or to a part of it.
func (p *Plan) filling(field string) (headers []string) {
	for _, c := range p.Columns {
		if field != "" && slices.ContainsFunc(c.Paths, func(path string) bool { return headOf(path) == field }) {
			headers = append(headers, c.Header)
		}
	}
	return headers
}

// headOf is the field that a path begins with.
func headOf(path string) string {
	for i, c := range path {
		if c == '.' || c == '+' {
			return path[:i]
		}
	}
	return path
}

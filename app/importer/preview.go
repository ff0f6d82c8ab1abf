package importer

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
)

// The fates of a row.
const (
	Created   = "created"
	Updated   = "updated"
	Unchanged = "unchanged"
	Failed    = "failed"
	Skipped   = "skipped"
)

// Preview says what the first n rows would come to. It edits nothing.
func (p *Plan) Preview(ctx context.Context, node Node, actor string, n int) ([]api.PreviewRow, error) {
	t, close, err := p.open()
	if err != nil {
		return nil, err
	}
	defer close()
	out := []api.PreviewRow{}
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

func (r *runner) preview(it *item, p *Problem) api.PreviewRow {
	row := api.PreviewRow{Line: it.row.line, Cells: it.row.cells, Fate: fateOf(it)}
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
		row.Fields[l.field.Name] = api.Titled{Title: l.value.String()}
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

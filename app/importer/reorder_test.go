package importer

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// Only the rows that still wait count toward maxPostponedBytes.
func TestReorder_ReleasesRowsWhoseLinksWereRead(t *testing.T) {
	const pairs, rowBytes = 100, maxPostponedBytes / 50
	file := "external_id,name,parent\nindirect,1,direct\ndirect,1,last\ndirect,2,\n"
	for i := range pairs {
		file += fmt.Sprintf("child%d,1,parent%[1]d\nparent%[1]d,1,\n", i)
	}
	file += "last,1,\n"
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	must(t, err)
	open := func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(file)), nil }
	p, err := Analyze(t.Context(), File{Name: "a.csv", Open: open}, api.ImportSpec{Entity: "account"}, schema, "")
	must(t, err)
	table, closeFile, err := p.open(t.Context())
	must(t, err)
	defer func() { _ = closeFile() }()
	next, padding := table.next, strings.Repeat("x", rowBytes)
	table.next = func() (fileRow, error) {
		row, err := next()
		row.cells = append(row.cells, padding)
		return row, err
	}
	p.hierarchy.reorder(table)

	names, rows := map[string]string{}, 0
	for ; ; rows++ {
		row, err := table.next()
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		id, name, parent := row.cells[0], row.cells[1], row.cells[2]
		if parent != "" && names[parent] == "" {
			t.Errorf("%s came before its parent %s", id, parent)
		}
		names[id] += name
	}
	if want := 2*pairs + 4; rows != want || names["direct"] != "12" {
		t.Errorf("got %d rows, and those of one key in the order %q; want %d and 12", rows, names["direct"], want)
	}
}

package render

import (
	"cmp"
	"encoding/csv"
	"io"
	"slices"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
)

// CSV writes the sheets with unformatted numbers, separated by empty lines. The footer is the last line.
func (f *File) CSV(w io.Writer) error {
	if _, err := io.WriteString(w, "\ufeff"); err != nil { // Excel needs the BOM to detect UTF-8
		return err
	}
	var lines [][]string
	for i, s := range f.Sheets {
		if i > 0 {
			lines = append(lines, nil)
		}
		lines = append(lines, s.csvRows()...)
	}
	return csv.NewWriter(w).WriteAll(append(lines, []string{importer.EscapeFormula(f.Footer, crm.Text)}))
}

// csvRows returns the sheet's non-empty CSV rows. Text is escaped to prevent formula injection.
func (s *Sheet) csvRows() (lines [][]string) {
	var headers []Cell
	for _, text := range s.Headers {
		headers = append(headers, Cell{Text: text})
	}
	for _, text := range []string{s.Title, s.Note} {
		if text != "" {
			lines = append(lines, []string{importer.EscapeFormula(text, crm.Text)})
		}
	}
	for _, row := range slices.Concat([][]Cell{headers}, s.Rows, [][]Cell{s.Totals}) {
		var line []string
		for _, c := range row {
			line = append(line, cmp.Or(c.Exact, importer.EscapeFormula(c.Text, crm.Text)))
		}
		if line != nil {
			lines = append(lines, line)
		}
	}
	if s.Basis != "" { // last, so that the header is on the same line at every node
		lines = append(lines, []string{importer.EscapeFormula(s.Basis, crm.Text)})
	}
	return lines
}

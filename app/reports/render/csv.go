package render

import (
	"cmp"
	"encoding/csv"
	"io"
	"slices"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
)

// CSV writes the sheets with exact numbers, an empty line between them. The foot is the last line.
func (f *File) CSV(w io.Writer) error {
	if _, err := io.WriteString(w, "\ufeff"); err != nil { // or Excel reads no accents
		return err
	}
	var lines [][]string
	for i, s := range f.Sheets {
		if i > 0 {
			lines = append(lines, nil)
		}
		lines = append(lines, s.lines()...)
	}
	return csv.NewWriter(w).WriteAll(append(lines, []string{f.Foot}))
}

// lines are those of the sheet that are not empty. No text in them is taken for a formula.
func (s *Sheet) lines() (lines [][]string) {
	var heads []Cell
	for _, text := range s.Heads {
		heads = append(heads, Cell{Text: text})
	}
	for _, text := range []string{s.Title, s.Note} {
		if text != "" {
			lines = append(lines, []string{importer.Guard(text, crm.Text)})
		}
	}
	for _, row := range slices.Concat([][]Cell{heads}, s.Rows, [][]Cell{s.Totals}) {
		var line []string
		for _, c := range row {
			line = append(line, cmp.Or(c.Exact, importer.Guard(c.Text, crm.Text)))
		}
		if line != nil {
			lines = append(lines, line)
		}
	}
	return lines
}

package importer

import (
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A skip leaves out the rows in which a column has a certain cell.
type skip struct {
	column  int
	pattern string   // as the flag has it, for the summary
	parts   []string // folded, between the stars
}

func (m *mapping) addSkips(spec api.ImportSpec) error {
	for _, header := range spec.SkipEmpty {
		if err := m.addSkip("--skip-empty", header, ""); err != nil {
			return err
		}
	}
	for _, text := range spec.Skip {
		header, cell, ok := cutLast(text, "=")
		if !ok {
			return misuse("--skip", `%q is not "Header=cell"`, text)
		}
		if err := m.addSkip("--skip", header, cell); err != nil {
			return err
		}
	}
	return nil
}

func (m *mapping) addSkip(flag, header, cell string) error {
	i, err := m.column(flag, header)
	if err != nil {
		return err
	}
	m.skips = append(m.skips, skip{i, m.header[i] + "=" + cell, strings.Split(crm.FoldText(strings.TrimSpace(cell)), "*")})
	return nil
}

// skipped returns the pattern that leaves the row out, "" if none does.
func (m *mapping) skipped(row fileRow) string {
	for _, s := range m.skips {
		cell := ""
		if s.column < len(row.cells) {
			cell = m.cell(row, s.column)
		}
		if s.matches(crm.FoldText(cell)) {
			return s.pattern
		}
	}
	return ""
}

func (s skip) matches(cell string) bool {
	if want, ok := crm.ParseDecimal(s.parts[0]); ok && len(s.parts) == 1 { // 0 is 0.00
		is, ok := crm.ParseDecimal(cell)
		return ok && is.Equal(want)
	}
	rest, ok := strings.CutPrefix(cell, s.parts[0])
	if !ok || len(s.parts) == 1 {
		return ok && rest == ""
	}
	last := s.parts[len(s.parts)-1]
	for _, part := range s.parts[1 : len(s.parts)-1] {
		i := strings.Index(rest, part)
		if i < 0 {
			return false
		}
		rest = rest[i+len(part):]
	}
	return strings.HasSuffix(rest, last)
}

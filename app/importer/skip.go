package importer

import (
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A skipRule skips the rows in which a column matches a pattern.
type skipRule struct {
	column  int
	pattern string   // as given in the flag, for the summary
	parts   []string // the folded text between the wildcards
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
			return usageError("--skip", `%q is not "Header=cell"`, text)
		}
		if err := m.addSkip("--skip", header, cell); err != nil {
			return err
		}
	}
	return nil
}

func (m *mapping) addSkip(flag, header, cell string) error {
	i, err := m.findColumn(flag, header)
	if err != nil {
		return err
	}
	m.skips = append(m.skips, skipRule{i, m.header[i] + "=" + cell, strings.Split(crm.FoldText(strings.TrimSpace(cell)), "*")})
	return nil
}

// skipPattern returns the pattern that skips the row, or "" if none does.
func (m *mapping) skipPattern(row fileRow) string {
	for _, s := range m.skips {
		cell := ""
		if s.column < len(row.cells) {
			cell = m.cell(row, s.column)
		}
		if s.matches(crm.FoldText(cell)) {
			return s.pattern
		}
	}
	return row.skipReason
}

func (s skipRule) matches(cell string) bool {
	if want, ok := crm.ParseDecimal(s.parts[0]); ok && len(s.parts) == 1 { // compare numerically, so that 0 matches 0.00
		got, ok := crm.ParseDecimal(cell)
		return ok && got.Equal(want)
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

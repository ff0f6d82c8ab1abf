package importer

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// isFormula reports whether a spreadsheet may take a text for a formula, or an import
// for nothing: it begins so, behind any number of quotes, so that guarding can be undone.
func isFormula(s string) bool {
	s = strings.TrimLeft(s, "'")
	return s == "NULL" || s != "" && strings.IndexByte("=+-@\t\r", s[0]) >= 0
}

// isDialled reports whether a text is a telephone number, which begins with + and is no
// formula.
func isDialled(s string) bool {
	return len(s) > 1 && s[0] == '+' && strings.Trim(s[1:], "0123456789 ") == ""
}

// Guard puts a quote before a text that a spreadsheet may take for a formula. An import
// takes it away.
func Guard(s string, k crm.Kind) string {
	if !isFormula(s) || k == crm.Phone && isDialled(s) {
		return s
	}
	return "'" + s
}

// marked puts a quote before a text only if an import would else take it for another one.
func marked(s string) string {
	if s == "NULL" || strings.HasPrefix(s, "'") && isFormula(s) {
		return "'" + s
	}
	return s
}

// unguard undoes Guard and marked.
func unguard(s string) string {
	if strings.HasPrefix(s, "'") && isFormula(s) {
		return s[1:]
	}
	return s
}

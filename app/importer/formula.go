package importer

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/csvcell"
)

// needsEscaping reports whether a spreadsheet might treat s as a formula, or an import might treat it as
// NULL. Leading quotes are ignored, so that escaping is reversible.
func needsEscaping(s string) bool {
	s = strings.TrimLeft(s, "'")
	return s == "NULL" || s != "" && strings.IndexByte("=+-@\t\r", s[0]) >= 0
}

// isPhoneNumber reports whether s is a phone number, which starts with + but is not a formula.
func isPhoneNumber(s string) bool {
	return len(s) > 1 && s[0] == '+' && strings.Trim(s[1:], "0123456789 ") == ""
}

// EscapeFormula prefixes a quote to text that a spreadsheet might treat as a formula, including text after a
// separator at which it might split the cell. An import of an export removes the quotes.
func EscapeFormula(s string, k crm.Kind) string {
	s = csvcell.EscapeInner(s)
	if !needsEscaping(s) || k == crm.Phone && isPhoneNumber(s) {
		return s
	}
	return "'" + s
}

// escapeForImport prefixes a quote only if an import would otherwise misread s.
func escapeForImport(s string) string {
	s = csvcell.KeepInner(s)
	if s == "NULL" || strings.HasPrefix(s, "'") && needsEscaping(s) {
		return "'" + s
	}
	return s
}

// unescapeFormula reverses EscapeFormula and escapeForImport.
func unescapeFormula(s string) string {
	s = csvcell.UnescapeInner(s)
	if strings.HasPrefix(s, "'") && needsEscaping(s) {
		return s[1:]
	}
	return s
}

// isOwnFile reports whether a CSV file with this header is an export or a file of failed rows, whose cells are escaped.
func isOwnFile(header []string) bool {
	return slices.Contains(header, "id") || slices.Contains(header, ErrorColumns[0])
}

// keepQuotes escapes the cells of another program's file, so that unescapeFormula leaves their text as it was. Signed
// numbers and phone numbers are the exception, because many programs put a quote before them.
func keepQuotes(cells []string) {
	for i, c := range cells {
		c = strings.TrimSpace(c)
		if kept := csvcell.KeepInner(c); kept != c {
			c, cells[i] = kept, kept
		}
		if !strings.HasPrefix(c, "'") || !needsEscaping(c) {
			continue
		}
		if isNumber := strings.ContainsAny(c, "0123456789") && strings.Trim(c[1:], "+-0123456789 ().,") == ""; !isNumber {
			cells[i] = "'" + c
		}
	}
}

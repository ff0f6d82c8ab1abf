// Package csvcell escapes formulas inside a cell of a CSV file. A spreadsheet that splits on semicolons or tabs reads
// "a;=1+3" as two cells, and runs the second. Quoting does not prevent that, because the opening quote of a cell that
// follows a comma is then plain text. For the same reason, a line break inside the cell starts a row.
//
// The start of the cell is left to the caller.
package csvcell

import "strings"

const separators = ";\t\r\n"

// EscapeInner puts an apostrophe before each formula that follows a semicolon, a tab or a line break.
func EscapeInner(s string) string {
	return rewrite(s, func(first string) string { return "'" + first })
}

// UnescapeInner reverses [EscapeInner] and [KeepInner].
func UnescapeInner(s string) string {
	return rewrite(s, func(first string) string { return strings.TrimPrefix(first, "'") })
}

// KeepInner adds an apostrophe only where [UnescapeInner] would remove one.
func KeepInner(s string) string {
	return rewrite(s, func(first string) string {
		if first[0] == '\'' {
			return "'" + first
		}
		return first
	})
}

// rewrite applies change to the first byte of each formula that follows a separator and any spaces.
func rewrite(s string, change func(string) string) string {
	var out strings.Builder
	copied := 0
	for i := range len(s) {
		if strings.IndexByte(separators, s[i]) < 0 {
			continue
		}
		if rest := strings.TrimLeft(s[i+1:], " "); isFormula(s[i], rest) {
			start := len(s) - len(rest)
			out.WriteString(s[copied:start])
			out.WriteString(change(rest[:1]))
			copied = start + 1
		}
	}
	if copied == 0 {
		return s
	}
	return out.String() + s[copied:]
}

// isFormula reports whether the text after a separator starts a formula. Apostrophes are ignored, so that escaping is
// reversible. Lists and phone numbers are common, so a line that starts with a sign counts only if it can call a
// function or a program.
func isFormula(separator byte, s string) bool {
	s = strings.TrimLeft(s, `'"`)
	if s == "" || strings.IndexByte("=+-@", s[0]) < 0 {
		return false
	}
	if s[0] == '=' || separator == ';' || separator == '\t' {
		return true
	}
	end := strings.IndexAny(s, "(|\r\n")
	return end >= 0 && (s[end] == '(' || s[end] == '|')
}

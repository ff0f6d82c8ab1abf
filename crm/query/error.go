package query

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
)

// ErrorAt returns an error with code invalid for the byte offset at in text. Its Item is "line:column";
// both are 1-based, and columns count characters.
func ErrorAt(op, text string, at int, message string) *crm.Error {
	return (&parseError{code: crm.CodeInvalid, text: message}).at(op, text, at)
}

func (e *parseError) at(op, text string, at int) *crm.Error {
	return &crm.Error{Code: e.code, Op: op, Item: position(text, at), Message: e.text}
}

func position(text string, at int) string {
	before := text[:min(at, len(text))]
	line := strings.Count(before, "\n")
	column := utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
	return fmt.Sprintf("%d:%d", line+1, column+1)
}

// Suggest returns `; did you mean "x"?` for the closest of names, or "" if none is close. A close name
// needs at most two edits, affecting fewer than half of its characters.
func Suggest(name string, names []string) string {
	bestDistance, closest := 3, ""
	for _, n := range names {
		if d := editDistance(crm.FoldText(truncate(name)), crm.FoldText(n), bestDistance); d < bestDistance && 2*d < utf8.RuneCountInString(n) {
			bestDistance, closest = d, n
		}
	}
	if closest == "" {
		return ""
	}
	return "; did you mean " + quote(closest) + "?"
}

// editDistance returns the restricted Damerau-Levenshtein distance between a and b, or limit if their
// lengths differ by at least limit.
func editDistance(a, b string, limit int) int {
	s, t := []rune(a), []rune(b)
	if len(s)-len(t) >= limit || len(t)-len(s) >= limit {
		return limit
	}
	prevPrevRow, prevRow, row := make([]int, len(t)+1), make([]int, len(t)+1), make([]int, len(t)+1)
	for j := range prevRow {
		prevRow[j] = j
	}
	for i := 1; i <= len(s); i++ {
		row[0] = i
		for j := 1; j <= len(t); j++ {
			cost := 1
			if s[i-1] == t[j-1] {
				cost = 0
			}
			row[j] = min(prevRow[j]+1, row[j-1]+1, prevRow[j-1]+cost)
			if i > 1 && j > 1 && s[i-1] == t[j-2] && s[i-2] == t[j-1] {
				row[j] = min(row[j], prevPrevRow[j-2]+1)
			}
		}
		prevPrevRow, prevRow, row = prevRow, row, prevPrevRow
	}
	return prevRow[len(t)]
}

// truncate shortens s to at most 60 bytes for quoting in an error message.
func truncate(s string) string {
	if len(s) <= 60 {
		return s
	}
	n := 57
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n] + "…"
}

// quote writes s as a text literal of the filter language.
func quote(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\r':
			b.WriteString(`\r`)
		case r == '\t':
			b.WriteString(`\t`)
		case r < ' ' || r == 0x7f:
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteByte('"')
	return b.String()
}

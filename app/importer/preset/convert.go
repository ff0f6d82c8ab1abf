package preset

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

// conversions change the text of a cell. One that does not understand a text returns it, so that the import reports it.
var conversions = map[string]func(string) string{
	"first":   func(s string) string { return append(Elements(s), "")[0] },
	"rest":    withoutFirst,
	"list":    func(s string) string { return strings.Join(Elements(s), ";") },
	"html":    htmlToText,
	"minutes": func(s string) string { return clockToCount(s, 2) },
	"seconds": func(s string) string { return clockToCount(s, 3) },
}

// Elements splits a cell at semicolons and commas.
func Elements(s string) (out []string) {
	for element := range strings.FieldsFuncSeq(s, func(r rune) bool { return r == ';' || r == ',' }) {
		if element = strings.TrimSpace(element); element != "" {
			out = append(out, element)
		}
	}
	return out
}

// withoutFirst returns the elements that the conversion "first" leaves out.
func withoutFirst(s string) string {
	_, rest, _ := strings.Cut(strings.Join(Elements(s), ";"), ";")
	return rest
}

var markup = regexp.MustCompile(`(?i)</(p|div|span|a|b|i|u|strong|em|li|td|body)>|<br ?/?>|&(nbsp|amp);`)

// htmlToText leaves plain text alone, because such columns hold both.
func htmlToText(s string) string {
	if !strings.ContainsAny(s, "<&") || !markup.MatchString(s) {
		return s
	}
	return strings.TrimSpace(mailhtml.ToText(s))
}

// clockToCount converts a duration such as 01:30:00 to the unit of its nth part.
func clockToCount(s string, n int) string {
	parts, total := strings.SplitN(s, ":", 3), uint64(0)
	if len(parts) < n {
		return s
	}
	for _, part := range parts[:n] {
		count, err := strconv.ParseUint(part, 10, 16)
		if err != nil {
			return s
		}
		total = total*60 + count
	}
	return strconv.FormatUint(total, 10)
}

package report

import (
	"fmt"
	"iter"
	"strings"

	"github.com/tradepost-crm/tradepost/crm/query"
)

// A scanner splits comma-separated text into parts.
type scanner struct {
	op  string // for errors
	src string
}

// A part is a trimmed piece of the text, with its byte offset.
type part struct {
	text string
	at   int
}

func (s *scanner) errorf(at int, format string, args ...any) error {
	return query.ErrorAt(s.op, s.src, at, fmt.Sprintf(format, args...))
}

// parts yields each comma-separated part of the text. Blank text yields nothing.
func (s *scanner) parts() iter.Seq[part] {
	return func(yield func(part) bool) {
		if strings.TrimSpace(s.src) == "" {
			return
		}
		at := 0
		for text := range strings.SplitSeq(s.src, ",") {
			lead := len(text) - len(strings.TrimLeft(text, " \t\r\n"))
			if !yield(part{strings.TrimSpace(text), at + lead}) {
				return
			}
			at += len(text) + 1
		}
	}
}

// cutAlias removes a trailing "as name" from p and returns the name, or "" if there is none.
func (s *scanner) cutAlias(p part) (rest part, name string, err error) {
	fields := strings.Fields(p.text)
	n := len(fields)
	if n < 2 || fields[n-2] != "as" {
		return p, "", nil
	}
	name = fields[n-1]
	at := strings.LastIndex(p.text, name)
	for i := range len(name) {
		if !isNameByte(name[i]) || name[i] < 'a' && i == 0 {
			return p, "", s.errorf(p.at+at, "a name may contain only lower-case letters, digits and _, not %q", name)
		}
	}
	body := strings.TrimRight(p.text[:at], " \t\r\n")
	return part{strings.TrimRight(strings.TrimSuffix(body, "as"), " \t\r\n"), p.at}, name, nil
}

func isBlank(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

func isNameByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '_'
}

package report

import (
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"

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
		for at := 0; at <= len(s.src); {
			text := s.src[at:][:indexTopLevel(s.src[at:], ',')]
			lead := len(text) - len(strings.TrimLeft(text, " \t\r\n"))
			if !yield(part{strings.TrimSpace(text), at + lead}) {
				return
			}
			at += len(text) + 1
		}
	}
}

// indexTopLevel returns the index of the first c outside parentheses and quotes, or len(text).
func indexTopLevel(text string, c byte) int {
	for i, depth := 0, 0; i < len(text); i += tokenLength(text[i:]) {
		if text[i] == c && depth <= 0 {
			return i
		}
		depth += oneIf(text[i] == '(') - oneIf(text[i] == ')')
	}
	return len(text)
}

// tokenLength returns the length of the quoted text or the character with which text begins.
func tokenLength(text string) int {
	if text[0] != '"' && text[0] != '\'' {
		_, n := utf8.DecodeRuneInString(text)
		return n
	}
	for i := 1; i < len(text); i += 1 + oneIf(text[i] == '\\') {
		if text[i] == text[0] {
			return i + 1
		}
	}
	return len(text)
}

// prefixLength returns the length of the prefix of text that equals name, ignoring blanks outside quotes. It returns 0
// if there is none, or if it ends inside a word.
func prefixLength(text, name string) int {
	rest := text
	for name = strings.TrimSpace(name); name != ""; {
		n, ok := tokenLength(name), false
		if rest, ok = strings.CutPrefix(strings.TrimLeft(rest, " \t\r\n"), name[:n]); !ok {
			return 0
		}
		name = strings.TrimSpace(name[n:])
	}
	if rest != "" && isNameByte(rest[0]) {
		return 0
	}
	return len(text) - len(rest)
}

// cutAlias removes a trailing "as name" from p and returns the name, or "" if there is none.
func (s *scanner) cutAlias(p part) (rest part, name string, err error) {
	fields := strings.Fields(p.text)
	n := len(fields)
	if n < 2 || fields[n-2] != "as" || strings.Contains(fields[n-1], ")") {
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

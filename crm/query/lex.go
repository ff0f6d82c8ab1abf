package query

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

type tokenKind uint8

const (
	end tokenKind = iota
	name
	number
	text
	symbol
)

// A token is a lexical unit of a filter. val is the name, digits or symbol, or the unescaped content of a
// text literal.
type token struct {
	kind tokenKind
	val  string
	at   int // byte offset
}

func (t token) is(s string) bool { return t.kind == symbol && t.val == s }

// describe formats the token for an error message.
func (t token) describe() string {
	switch t.kind {
	case end:
		return "end of filter"
	case text:
		return quote(truncate(t.val))
	}
	return truncate(t.val)
}

// lex splits src into tokens. On failure it returns an error message and its byte offset; on success the
// offset is negative.
func lex(src string) (tokens []token, message string, at int) {
	tokens = make([]token, 0, min(len(src)/4, 48))
	for i := 0; i < len(src); {
		c := src[i]
		switch {
		case c == ' ' || c == '\t' || c == '\n' || c == '\r':
			i++
		case isLetter(c):
			tokens, i = lexRun(tokens, src, i, name, func(c byte) bool { return isLetter(c) || isDigit(c) })
		case isDigit(c):
			tokens, i = lexNumber(tokens, src, i)
			if i < len(src) && (isLetter(src[i]) || src[i] == '.') {
				return nil, "invalid number; use digits and an optional decimal point, such as 1265.50", i
			}
		case c == '"' || c == '\'':
			s, next, errMsg := lexText(src, i)
			if errMsg != "" {
				return nil, errMsg, next
			}
			tokens = append(tokens, token{text, s, i})
			i = next
		default:
			s := lexSymbol(src[i:])
			if s == "" {
				return nil, unexpectedSymbolMessage(src[i:]), i
			}
			tokens = append(tokens, token{symbol, s, i})
			i += len(s)
		}
	}
	return append(tokens, token{kind: end, at: len(src)}), "", -1
}

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' || c == '_' }
func isDigit(c byte) bool  { return c >= '0' && c <= '9' }

func lexRun(tokens []token, src string, i int, k tokenKind, accept func(byte) bool) ([]token, int) {
	j := i
	for j < len(src) && accept(src[j]) {
		j++
	}
	return append(tokens, token{k, src[i:j], i}), j
}

func lexNumber(tokens []token, src string, i int) ([]token, int) {
	j := i
	for j < len(src) && isDigit(src[j]) {
		j++
	}
	if j+1 < len(src) && src[j] == '.' && isDigit(src[j+1]) {
		for j++; j < len(src) && isDigit(src[j]); j++ {
		}
	}
	return append(tokens, token{number, src[i:j], i}), j
}

var symbols = []string{"==", "!=", "<=", ">=", "&&", "||", "<", ">", "!", "(", ")", "[", "]", ",", ".", "-"}

func lexSymbol(s string) string {
	for _, sym := range symbols {
		if strings.HasPrefix(s, sym) {
			return sym
		}
	}
	return ""
}

func unexpectedSymbolMessage(s string) string {
	switch s[0] {
	case '=':
		return "use == to test equality"
	case '&':
		return "use && for logical AND"
	case '|':
		return "use || for logical OR"
	}
	r, n := utf8.DecodeRuneInString(s)
	if r == utf8.RuneError && n <= 1 {
		return "the filter is not valid UTF-8"
	}
	return "unexpected character " + quote(string(r))
}

// lexText reads the text literal whose opening quote is src[i]. It supports a subset of CEL's escape
// sequences.
func lexText(src string, i int) (s string, next int, errMsg string) {
	plain, _, closed := strings.Cut(src[i+1:], src[i:i+1])
	if closed && !strings.ContainsAny(plain, "\\\n\r") && utf8.ValidString(plain) {
		return plain, i + len(plain) + 2, ""
	}
	var b strings.Builder
	for j := i + 1; j < len(src); {
		switch c := src[j]; {
		case c == src[i]:
			return b.String(), j + 1, ""
		case c == '\n' || c == '\r':
			return "", i, `unterminated string; use \n for a line break`
		case c == '\\':
			r, n := decodeEscape(src[j:])
			if n == 0 {
				return "", j, `unknown escape sequence; use \\ for a backslash`
			}
			b.WriteRune(r)
			j += n
		default:
			r, n := utf8.DecodeRuneInString(src[j:])
			if r == utf8.RuneError && n <= 1 {
				return "", j, "the filter is not valid UTF-8"
			}
			b.WriteRune(r)
			j += n
		}
	}
	return "", i, "unterminated string; add the closing quote"
}

// decodeEscape decodes the escape sequence at the start of s. It returns the character and the length of
// the sequence, which is 0 if the sequence is invalid.
func decodeEscape(s string) (rune, int) {
	if len(s) < 2 {
		return 0, 0
	}
	switch c := s[1]; c {
	case '\\', '"', '\'':
		return rune(c), 2
	case 'n':
		return '\n', 2
	case 'r':
		return '\r', 2
	case 't':
		return '\t', 2
	case 'u':
		if len(s) < 6 {
			return 0, 0
		}
		n, err := strconv.ParseUint(s[2:6], 16, 32)
		if err != nil || !utf8.ValidRune(rune(n)) {
			return 0, 0
		}
		return rune(n), 6
	}
	return 0, 0
}

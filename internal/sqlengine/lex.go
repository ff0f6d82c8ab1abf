package sqlengine

import (
	"strings"
	"unicode/utf8"
)

type tokenKind int

const (
	tokenEnd    tokenKind = iota
	tokenWord             // a keyword or an unquoted name, in lower case
	tokenSymbol           // an operator or punctuation
	tokenQuoted           // a name in double quotes
	tokenString
	tokenNumber
	tokenParam // the digits of $1
)

type token struct {
	kind tokenKind
	text string
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isNameByte(c byte) bool {
	return 'a' <= c|0x20 && c|0x20 <= 'z' || c == '_' || c >= utf8.RuneSelf || isDigit(c)
}

// skipWhile returns the index of the first byte from i on that does not match.
func skipWhile(s string, i int, match func(byte) bool) int {
	for i < len(s) && match(s[i]) {
		i++
	}
	return i
}

func lex(s string) (tokens []token) {
	checkText(s)
	for s != "" {
		t, n := token{}, 1
		switch c, pair := s[0], s[:min(2, len(s))]; {
		case c <= ' ':
		case pair == "--":
			n = skipWhile(s, 0, func(c byte) bool { return c != '\n' && c != '\r' })
		case pair == "/*":
			n = commentLength(s)
		case c == '\'':
			t, n = lexQuoted(s, tokenString)
		case c == '"':
			t, n = lexQuoted(s, tokenQuoted)
		case c == '$':
			n = skipWhile(s, 1, isDigit)
			t = token{tokenParam, s[1:n]}
		case isDigit(c) || c == '.' && isDigit(pair[len(pair)-1]):
			// Letters are included, so that 0x1F is an invalid number and not 0 with an alias.
			n = skipWhile(s, 0, func(c byte) bool { return isNameByte(c) || c == '.' })
			if n < len(s) && s[n-1]|0x20 == 'e' && (s[n] == '+' || s[n] == '-') {
				n = skipWhile(s, n+1, isNameByte)
			}
			t = token{tokenNumber, s[:n]}
		case isNameByte(c):
			n = skipWhile(s, 0, isNameByte)
			t = token{tokenWord, strings.ToLower(s[:n])}
		case pair == "!=":
			t, n = token{tokenSymbol, "<>"}, 2
		case pair == "::" || pair == "<=" || pair == ">=" || pair == "<>" || pair == "||":
			t, n = token{tokenSymbol, pair}, 2
		default:
			t = token{tokenSymbol, s[:1]}
		}
		if s = s[n:]; t.kind != tokenEnd {
			tokens = append(tokens, t)
		}
	}
	return tokens
}

// commentLength returns the length of the block comment at the start of s. Comments nest.
func commentLength(s string) int {
	for i, depth := 0, 0; i+1 < len(s); i++ {
		switch s[i : i+2] {
		case "/*":
			i, depth = i+1, depth+1
		case "*/":
			if i, depth = i+1, depth-1; depth == 0 {
				return i + 1
			}
		}
	}
	panic(Errorf(stateSyntax, "a comment has no closing */"))
}

func lexQuoted(s string, kind tokenKind) (token, int) {
	quote := s[:1]
	for i := 1; i < len(s); i++ {
		if s[i] != s[0] {
			continue
		}
		if i++; i == len(s) || s[i] != s[0] {
			return token{kind, strings.ReplaceAll(s[1:i-1], quote+quote, quote)}, i
		}
	}
	panic(Errorf(stateSyntax, "a quoted string has no closing %s", quote))
}

// A tokenStream is the unread part of a statement.
type tokenStream struct{ tokens []token }

func (s *tokenStream) peek(i int) token {
	if i >= len(s.tokens) {
		return token{}
	}
	return s.tokens[i]
}

func (s *tokenStream) next() token {
	if len(s.tokens) == 0 {
		s.unexpected()
	}
	t := s.tokens[0]
	s.tokens = s.tokens[1:]
	return t
}

// at reports whether the next tokens are the keywords or symbols of phrase, which are separated by spaces.
func (s *tokenStream) at(phrase string) bool {
	i := 0
	for word := range strings.SplitSeq(phrase, " ") {
		if t := s.peek(i); t.text != word || t.kind != tokenWord && t.kind != tokenSymbol {
			return false
		}
		i++
	}
	return true
}

// choose consumes and returns the first of the phrases that comes next, or returns "".
func (s *tokenStream) choose(phrases ...string) string {
	for _, phrase := range phrases {
		if s.at(phrase) {
			s.tokens = s.tokens[strings.Count(phrase, " ")+1:]
			return phrase
		}
	}
	return ""
}

func (s *tokenStream) accept(phrases ...string) bool { return s.choose(phrases...) != "" }

func (s *tokenStream) expect(phrases ...string) string {
	phrase := s.choose(phrases...)
	if phrase == "" {
		s.unexpected()
	}
	return phrase
}

// refuse fails if one of the phrases comes next.
func (s *tokenStream) refuse(phrases ...string) {
	if phrase := s.choose(phrases...); phrase != "" {
		unsupported(strings.ToUpper(phrase))
	}
}

func (s *tokenStream) unexpected() {
	if len(s.tokens) == 0 {
		fail(stateSyntax, "syntax error at the end of the statement")
	}
	fail(stateSyntax, "syntax error or unsupported SQL at %.60q", s.tokens[0].text)
}

const reservedWords = " all and any array as asc between case cast collate cross desc distinct else end except false fetch for from full" +
	" group having ilike in inner intersect into is isnull join lateral left like limit natural not notnull null offset on only or order" +
	" outer over right select similar some table then true union user using when where window with "

func (s *tokenStream) atName() bool {
	t := s.peek(0)
	return t.kind == tokenQuoted && t.text != "" || t.kind == tokenWord && !strings.Contains(reservedWords, " "+t.text+" ")
}

// name reads a name that is not a reserved word.
func (s *tokenStream) name() string {
	if t := s.peek(0); t.kind == tokenWord && !s.atName() {
		fail(stateSyntax, "syntax error or unsupported SQL at %s; if it is the name of a table or column, write it as %[1]q", t.text)
	}
	return s.label()
}

// label reads a name where a reserved word is allowed.
func (s *tokenStream) label() string {
	if s.peek(0).kind != tokenWord && !s.atName() {
		s.unexpected()
	}
	return s.next().text
}

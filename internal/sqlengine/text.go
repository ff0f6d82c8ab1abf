package sqlengine

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// A function call cannot be interrupted, so the sizes of its arguments are bounded.
const (
	maxTextBytes    = 1 << 20
	maxPatternBytes = 256
)

type likePattern struct{ pattern, escape string }

func checkPattern(s string) string {
	if len(s) > maxPatternBytes {
		fail(stateTooComplex, "a pattern may have at most %d bytes", maxPatternBytes)
	}
	return s
}

func compileLike(p likePattern) (*regexp.Regexp, error) {
	var b strings.Builder
	escaped := false
	for _, r := range checkPattern(p.pattern) {
		switch {
		case !escaped && string(r) == p.escape:
			escaped = true
		case !escaped && r == '%':
			b.WriteString(".*")
		case !escaped && r == '_':
			b.WriteString(".")
		default:
			escaped = false
			b.WriteString(regexp.QuoteMeta(string(r)))
		}
	}
	if escaped || utf8.RuneCountInString(p.escape) > 1 {
		return nil, Errorf(StateInvalidValue, "the escape of LIKE must be one character, and the pattern must not end with it")
	}
	return regexp.Compile("(?s)^" + b.String() + "$")
}

func like(a args, text, pattern string) Value {
	return BoolValue(a.patterns.get(likePattern{pattern, a.text(2)}, compileLike).MatchString(text))
}

func length(s string) int64 { return int64(utf8.RuneCountInString(s)) }

// characters returns the characters of s whose indexes, from 0, are at least from and less than to.
func characters(s string, from, to int64) Value {
	runes := []rune(s)
	to = max(0, min(to, int64(len(runes))))
	return string(runes[max(0, min(from, to)):to])
}

// sideLength returns how many characters left and right keep. A negative n is the number to drop.
func sideLength(s string, n int64) int64 {
	if n < 0 {
		return max(0, length(s)+n)
	}
	return n
}

func substring(a args) Value {
	if a.int(2) < 0 {
		fail(StateInvalidValue, "the length of a substring must not be negative")
	}
	end := bigintArithmetic("+", a.int(1), a.int(2)).(int64)
	return characters(a.text(0), max(1, a.int(1))-1, max(1, end)-1)
}

func replace(a args) Value {
	s, old, replacement := a.text(0), a.text(1), a.text(2)
	if old == "" {
		return s
	}
	if int64(strings.Count(s, old))*int64(len(replacement)) > maxTextBytes {
		panic(errTextTooLong)
	}
	return strings.ReplaceAll(s, old, replacement)
}

var errTextTooLong = &Error{stateTooComplex, "a text or a row is longer than 1 MiB; select less text"}

func splitPart(a args) Value {
	parts, n := []string{a.text(0)}, a.int(2)
	if a.text(1) != "" {
		parts = strings.Split(a.text(0), a.text(1))
	}
	if n == 0 {
		fail(StateInvalidValue, "the position of split_part must not be zero")
	}
	if n < 0 {
		n += int64(len(parts)) + 1
	}
	if n < 1 || n > int64(len(parts)) {
		return ""
	}
	return parts[n-1]
}

func position(a args) Value {
	if before, _, found := strings.Cut(a.text(0), a.text(1)); found {
		return length(before) + 1
	}
	return int64(0)
}

func (l *library) addTextFunctions() {
	l.add("like", Boolean, func(a args) Value { return like(a, a.text(0), a.text(1)) }, Text, Text, Text)
	l.add("ilike", Boolean, func(a args) Value { return like(a, strings.ToLower(a.text(0)), strings.ToLower(a.text(1))) }, Text, Text, Text)
	l.add("lower", Text, func(a args) Value { return strings.ToLower(a.text(0)) }, Text)
	l.add("upper", Text, func(a args) Value { return strings.ToUpper(a.text(0)) }, Text)
	l.add("length", Bigint, func(a args) Value { return length(a.text(0)) }, Text)
	for name, trim := range map[string]func(s, cutset string) string{"trim": strings.Trim, "ltrim": strings.TrimLeft, "rtrim": strings.TrimRight} {
		l.add(name, Text, func(a args) Value { return trim(a.text(0), " ") }, Text)
		l.add(name, Text, func(a args) Value { return trim(a.text(0), checkPattern(a.text(1))) }, Text, Text)
	}
	l.add("left", Text, func(a args) Value { return characters(a.text(0), 0, sideLength(a.text(0), a.int(1))) }, Text, Bigint)
	l.add("right", Text, func(a args) Value {
		return characters(a.text(0), length(a.text(0))-sideLength(a.text(0), a.int(1)), maxTextBytes)
	}, Text, Bigint)
	// Without this overload, the pattern '2' would be read as a position.
	l.add("substring", Text, func(args) Value { unsupported("substring with a regular expression"); return nil }, Text, Text)
	for _, name := range []string{"substr", "substring"} {
		l.add(name, Text, func(a args) Value { return characters(a.text(0), max(1, a.int(1))-1, maxTextBytes) }, Text, Bigint)
		l.add(name, Text, substring, Text, Bigint, Bigint)
	}
	l.add("replace", Text, replace, Text, Text, Text)
	l.add("split_part", Text, splitPart, Text, Text, Bigint)
	l.add("position", Bigint, position, Text, Text)
	l.byName["strpos"], l.byName["char_length"], l.byName["::text"] = l.byName["position"], l.byName["length"], l.byName["left"]
}

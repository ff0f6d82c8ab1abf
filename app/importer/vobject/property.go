package vobject

import (
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/unicode/norm"
)

// A property is a line NAME;PARAMETERS:VALUE. The group that may stand before
// the name is dropped.
type property struct {
	line   int
	name   string   // in upper case
	params []string // KEY=value with the key in upper case; vCard 2.1 has values alone
	value  string   // as the file has it; in UTF-8 once a component keeps it
	long   bool     // the value goes on
}

// parse reads a line. A colon inside quotes does not end the parameters, unless
// the quotes are never closed.
func parse(l line) (property, *Error) {
	colon := outside(l.text, ':')
	if colon < 0 {
		colon = strings.IndexByte(l.text, ':')
	}
	if colon < 0 {
		return property{}, bad(l.number, "%q is no property and continues none: a colon is missing, or the line must begin with a blank", clip(l.text))
	}
	p := property{line: l.number, value: l.text[colon+1:], long: l.long}
	head := l.text[:colon]
	for first := true; first || head != ""; first = false {
		part, rest := head, ""
		if i := outside(head, ';'); i >= 0 {
			part, rest = head[:i], head[i+1:]
		}
		head = rest
		if first {
			p.name = strings.ToUpper(strings.TrimSpace(part[strings.LastIndexByte(part, '.')+1:]))
			continue
		}
		key, value, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok {
			key, value = "TYPE", key
		}
		p.params = append(p.params, strings.ToUpper(strings.TrimSpace(key))+"="+strings.ReplaceAll(value, `"`, ""))
	}
	if p.name == "" || strings.ContainsFunc(p.name, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"\<>=,`, r) }) {
		return property{}, bad(l.number, "%q is no property and continues none: a line that goes on must begin with a blank", clip(l.text))
	}
	return p, nil
}

// outside returns the index of the first c outside double quotes, or -1.
func outside(s string, c byte) int {
	quoted := false
	for i := range len(s) {
		if s[i] == '"' {
			quoted = !quoted
		}
		if s[i] == c && !quoted {
			return i
		}
	}
	return -1
}

// clip shortens what a message quotes.
func clip(s string) string {
	s = strings.ToValidUTF8(s, "�")
	if r := []rune(s); len(r) > 40 {
		return string(r[:39]) + "…"
	}
	return s
}

// param returns the value of a parameter, "" if there is none.
func (p property) param(key string) string {
	for _, q := range p.params {
		if rest, ok := strings.CutPrefix(q, key+"="); ok {
			return rest
		}
	}
	return ""
}

// is reports whether the property has one of the types, such as HOME or FAX.
func (p property) is(types ...string) bool {
	for _, q := range p.params {
		key, values, _ := strings.Cut(q, "=")
		for v := range strings.SplitSeq(strings.ToUpper(values), ",") {
			if key == "TYPE" && slices.Contains(types, strings.TrimSpace(v)) {
				return true
			}
		}
	}
	return false
}

// preferred reports whether the property comes before others of its name.
func (p property) preferred() bool { return p.is("PREF") || p.param("PREF") == "1" }

// decoded returns the value in UTF-8, with its escapes. Bytes that are UTF-8 are
// taken for it whatever the CHARSET says, because a file may have been converted
// since it was written.
func (p property) decoded() (string, *Error) {
	if p.long {
		return "", bad(p.line, "%s is longer than %d bytes", p.name, maxLine)
	}
	s := p.value
	if quoted, _ := encodings([]byte(strings.Join(p.params, ";"))); quoted {
		s = unquote(s)
	}
	charset := p.param("CHARSET")
	if charset != "" && (!utf8.ValidString(s) || strings.Contains(s, "\x1b")) {
		e, err := ianaindex.IANA.Encoding(charset)
		if err != nil || e == nil {
			return "", bad(p.line, "%s has the CHARSET %q, which is not known here", p.name, clip(charset))
		}
		if s, err = e.NewDecoder().String(s); err != nil || strings.ContainsRune(s, utf8.RuneError) {
			return "", bad(p.line, "%s is not in the CHARSET %q that it names", p.name, clip(charset))
		}
	}
	if !utf8.ValidString(s) {
		return "", bad(p.line, "%s is not UTF-8 and names no CHARSET; say what the file is, such as --encoding windows-1252", p.name)
	}
	return norm.NFC.String(s), nil
}

// unquote decodes quoted-printable text and keeps what is none.
func unquote(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '=' && i+2 < len(s) {
			if c, err := hex.DecodeString(s[i+1 : i+3]); err == nil {
				b.Write(c)
				i += 2
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}

// text returns the value without its escapes.
func (p property) text() string { return strings.TrimSpace(unescape(p.value)) }

// list returns the elements of a value, such as the parts of an address.
func (p property) list(sep byte) []string {
	parts := split(p.value, sep)
	for i := range parts {
		parts[i] = strings.TrimSpace(unescape(parts[i]))
	}
	return parts
}

// split cuts s at each sep that has no backslash before it.
func split(s string, sep byte) []string {
	var out []string
	from := 0
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case sep:
			out = append(out, s[from:i])
			from = i + 1
		}
	}
	return append(out, s[from:])
}

// unescape undoes the backslashes of a text. One before any other character
// stays, because vCard 2.1 has them in paths.
func unescape(s string) string {
	if strings.IndexByte(s, '\\') < 0 && strings.IndexByte(s, '\r') < 0 {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '\r' {
			if i+1 == len(s) || s[i+1] != '\n' {
				b.WriteByte('\n')
			}
			continue
		}
		if s[i] != '\\' || i+1 == len(s) {
			b.WriteByte(s[i])
			continue
		}
		i++
		switch s[i] {
		case 'n', 'N':
			b.WriteByte('\n')
		case '\\', ';', ',', ':', '"':
			b.WriteByte(s[i])
		default:
			b.WriteByte('\\')
			b.WriteByte(s[i])
		}
	}
	return b.String()
}

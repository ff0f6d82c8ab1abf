package vobject

import (
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/unicode/norm"
)

// A property is a line of the form NAME;PARAMETERS:VALUE. A group prefix before the name is dropped.
type property struct {
	line      int
	name      string   // in upper case
	params    []string // KEY=value with the key in upper case; a bare vCard 2.1 value gets the key TYPE
	value     string   // raw; converted to UTF-8 when a component stores it
	size      int      // estimated bytes of memory; value keeps the whole line in memory
	truncated bool     // the line was longer than maxLine, so the value is incomplete
}

// parseProperty parses a logical line. A colon inside quotes does not end the parameters, unless the
// quotes are never closed.
func parseProperty(l line) (property, *Error) {
	colon := indexUnquoted(l.text, ':')
	if colon < 0 {
		colon = strings.IndexByte(l.text, ':')
	}
	if colon < 0 {
		return property{}, errorAt(l.number, "%q is not a property: it needs a colon, or a leading space if it continues the previous line", abbreviate(l.text))
	}
	p := property{line: l.number, value: l.text[colon+1:], truncated: l.truncated}
	head := l.text[:colon]
	for first := true; first || head != ""; first = false {
		part, rest := head, ""
		if i := indexUnquoted(head, ';'); i >= 0 {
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
		return property{}, errorAt(l.number, "%q is not a property: a continuation line must start with a space", abbreviate(l.text))
	}
	p.size = 64 + len(l.text) + 32*len(p.params)
	return p, nil
}

// indexUnquoted returns the index of the first c outside double quotes, or -1.
func indexUnquoted(s string, c byte) int {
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

// abbreviate shortens text for quoting in a message.
func abbreviate(s string) string {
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

// hasType reports whether the property has one of the types, such as HOME or FAX.
func (p property) hasType(types ...string) bool {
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

// preferred reports whether the property is marked as preferred.
func (p property) preferred() bool { return p.hasType("PREF") || p.param("PREF") == "1" }

// decoded returns the value in UTF-8, still escaped. Valid UTF-8 is accepted regardless of CHARSET,
// because the file may have been converted after it was written.
func (p property) decoded() (string, *Error) {
	if p.truncated {
		return "", errorAt(p.line, "%s is longer than %d bytes", p.name, maxLine)
	}
	s := p.value
	if quoted, _ := encodings([]byte(strings.Join(p.params, ";"))); quoted {
		s = decodeQuotedPrintable(s)
	}
	charset := p.param("CHARSET")
	if charset != "" && (!utf8.ValidString(s) || strings.Contains(s, "\x1b")) {
		e, err := ianaindex.IANA.Encoding(charset)
		if err != nil || e == nil {
			return "", errorAt(p.line, "%s has the unknown CHARSET %q", p.name, abbreviate(charset))
		}
		if s, err = e.NewDecoder().String(s); err != nil || strings.ContainsRune(s, utf8.RuneError) {
			return "", errorAt(p.line, "%s is not valid in its CHARSET %q", p.name, abbreviate(charset))
		}
	}
	if !utf8.ValidString(s) {
		return "", errorAt(p.line, "%s is not UTF-8 and has no CHARSET; pass the file's encoding, such as --encoding windows-1252", p.name)
	}
	return norm.NFC.String(s), nil
}

// decodeQuotedPrintable decodes quoted-printable text, and leaves invalid sequences unchanged.
func decodeQuotedPrintable(s string) string {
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

// text returns the unescaped value.
func (p property) text() string { return strings.TrimSpace(unescape(p.value)) }

// list returns the elements of a value, such as the parts of an address.
func (p property) list(sep byte) []string {
	parts := split(p.value, sep)
	for i := range parts {
		parts[i] = strings.TrimSpace(unescape(parts[i]))
	}
	return parts
}

// split splits s at each unescaped sep.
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

// unescape decodes backslash escapes. Unknown escapes are kept, because vCard 2.1 has unescaped
// backslashes in paths.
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

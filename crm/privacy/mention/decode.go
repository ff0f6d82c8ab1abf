package mention

import (
	"encoding/json"
	"html"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// A span is a range of bytes.
type span struct{ start, end int }

func (s span) contains(t span) bool { return s.start <= t.start && t.end <= s.end }
func (s span) overlaps(t span) bool { return s.start < t.end && t.start < s.end }

// A piece says which bytes of a step's input gave which bytes of its output.
type piece struct{ in, out span }

// A step is one pass of decoding.
type step struct {
	out    strings.Builder
	pieces []piece // in output order
}

// write appends s, which is either a copy of the input at in, or shorter.
func (t *step) write(s string, in span) {
	if s != "" {
		t.pieces = append(t.pieces, piece{in, span{t.out.Len(), t.out.Len() + len(s)}})
		t.out.WriteString(s)
	}
}

// A decoded is a text as a user sees it. The content of its tags follows at the end, each after a tagSeparator.
type decoded struct {
	text  string
	steps [][]piece
}

const tagSeparator = "\x1f"

var (
	jsonEscape    = regexp.MustCompile(`\\(u[dD][89abAB][[:xdigit:]]{2}\\u[[:xdigit:]]{4}|u[[:xdigit:]]{4}|["\\/bfnrt])`)
	charReference = regexp.MustCompile(`&(#[xX][[:xdigit:]]{1,6};?|#[0-9]{1,7};?|[[:alnum:]]{2,32};)`)
	percentEscape = regexp.MustCompile(`%[[:xdigit:]]{2}`)
)

// nestedEncodings is how many levels of one encoding are removed. A link inside a tracking link has two.
const nestedEncodings = 2

func decode(s string) *decoded {
	d := &decoded{text: s}
	if strings.Contains(s, `\`) && json.Valid([]byte(s)) { // elsewhere, as in a file path, a backslash is not an escape
		d.unescape(jsonEscape, func(escape string) string {
			var out string
			_ = json.Unmarshal([]byte(`"`+escape+`"`), &out) // the pattern admits only valid escapes
			return out
		})
	}
	d.moveTags()
	d.unescape(charReference, html.UnescapeString)
	d.unescape(percentEscape, func(escape string) string {
		out, _ := url.PathUnescape(escape) // likewise
		return out
	})
	return d
}

func (d *decoded) unescape(pattern *regexp.Regexp, unescape func(string) string) {
	prefix, _ := pattern.LiteralPrefix()
	for range nestedEncodings {
		if !strings.Contains(d.text, prefix) {
			return
		}
		t, at := new(step), 0
		for _, m := range pattern.FindAllStringIndex(d.text, -1) {
			t.write(d.text[at:m[0]], span{at, m[0]})
			t.write(unescape(d.text[m[0]:m[1]]), span{m[0], m[1]})
			at = m[1]
		}
		t.write(d.text[at:], span{at, len(d.text)})
		d.text, d.steps = t.out.String(), append(d.steps, t.pieces)
	}
}

// moveTags moves the content of tags to the end of the text, where links and comments can still be searched.
func (d *decoded) moveTags() {
	if !strings.Contains(d.text, "<") {
		return
	}
	tags := findTags(d.text)
	t, at := &step{pieces: make([]piece, 0, 4*len(tags)+1)}, 0
	t.out.Grow(len(d.text))
	for _, m := range tags {
		t.write(d.text[at:m.start], span{at, m.start})
		at = m.end
		space := spaceFor(m.folded)
		if space == "" && startsWord(lastRune(t.out.String()), firstRune(d.text[at:])) {
			space = " " // a style sheet can separate inline elements
		}
		t.write(space, span{at, at})
	}
	t.write(d.text[at:], span{at, len(d.text)})
	for _, m := range tags {
		t.write(tagSeparator, span{})
		t.write(d.text[m.start+1:m.end-1], span{m.start + 1, m.end - 1})
	}
	d.text, d.steps = t.out.String(), append(d.steps, t.pieces)
}

// findTags returns the tags and comments in s, each with its name in lower case. An address in angle brackets is not a tag.
func findTags(s string) (tags []word) {
	open := -1
	for i := range len(s) {
		if s[i] == '<' {
			open = i
		}
		if s[i] != '>' || open < 0 {
			continue
		}
		content := strings.TrimPrefix(s[open+1:i+1], "/")
		rest := strings.TrimLeftFunc(content, func(r rune) bool { return r == ':' || isASCIIAlphanumeric(r) })
		if content[0] == '!' || unicode.IsLetter(rune(content[0])) && strings.IndexByte(" \t\r\n/>", rest[0]) >= 0 {
			tags = append(tags, word{span{open, i + 1}, strings.ToLower(content[:len(content)-len(rest)])})
		}
		open = -1
	}
	return tags
}

// spaceFor returns the white space that a tag of HTML or of an office document shows as.
func spaceFor(tag string) string {
	switch tag {
	case "p", "div", "br", "li", "tr", "w:p", "w:br", "w:tab", "a:p", "a:br":
		return "\n"
	case "", "b", "i", "u", "s", "em", "strong", "span", "font", "mark", "small", "big", "wbr", "text:span":
		return ""
	}
	if strings.HasPrefix(tag, "w:") || strings.HasPrefix(tag, "a:") {
		return ""
	}
	return " "
}

// source returns the parts of the original text that s was decoded from. They include no tag that interrupts s.
func (d *decoded) source(s span) []span {
	spans := []span{s}
	for _, pieces := range slices.Backward(d.steps) {
		var inputs []span
		for _, s := range spans {
			i, _ := slices.BinarySearchFunc(pieces, s.start+1, func(p piece, at int) int { return p.out.end - at })
			for ; i < len(pieces) && pieces[i].out.start < s.end; i++ {
				in, out := pieces[i].in, pieces[i].out
				if shift := in.start - out.start; shift == in.end-out.end { // a copy
					in = span{max(s.start, out.start) + shift, min(s.end, out.end) + shift}
				}
				if in.start < in.end {
					inputs = append(inputs, in)
				}
			}
		}
		spans = inputs
	}
	return spans
}

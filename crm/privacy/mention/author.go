package mention

import (
	"slices"
	"strings"
)

// An Author is someone whose email a text forwards or quotes.
type Author struct {
	Address string
	Subject string // of that email; empty if the text does not give it
}

// Authors returns the addresses in the attributions of a plain text, in order. An address can occur more than once.
func Authors(s string) (out []Author) {
	for _, a := range findAttributions(splitLines(s)) {
		for _, w := range parse(a.author).emails {
			out = append(out, Author{w.folded, a.subject})
		}
	}
	return out
}

// AddressKey returns the form of an email address that serves as the Key of [Fingerprints].
func AddressKey(address string) string { return fold(address) }

// matcherFor returns a matcher of the person's identifiers that occur in s.
func (f Fingerprints) matcherFor(s string) *Matcher {
	var ids []Identifier
	for _, h := range f.find(parse(s)) {
		ids = append(ids, *h.id)
	}
	return NewMatcher(ids)
}

// RemoveSignedQuotes removes the person's emails without quote marks from a plain text, from the attribution to the
// signature. It leaves those that have no signature, or may be someone else's.
func (f Fingerprints) RemoveSignedQuotes(s string) string {
	m, lines := f.matcherFor(s), splitLines(s)
	all := findAttributions(lines)
	var b strings.Builder
	at := 0
	for n, a := range all {
		next := len(lines)
		if n+1 < len(all) {
			next = max(a.body, all[n+1].first)
		}
		first, end := a.first, a.body+m.signedLines(lines[a.body:next])
		isMarked := slices.ContainsFunc(lines[first:end], func(l line) bool { return l.depth > 0 })
		if doubt, ok := m.isAuthor(a); !ok || doubt != "" || end == a.body || isMarked {
			continue
		}
		if first > 0 && isSeparator(lines[first-1].text) {
			first--
		}
		b.WriteString(s[at:max(at, lines[first].start)])
		at = lines[end-1].end
	}
	return b.String() + s[at:]
}

// isSeparator reports whether a line is a rule, or a title such as "--- Original message ---".
func isSeparator(text string) bool {
	return strings.Trim(text, "_- ") == "" || strings.HasPrefix(text, "--") && strings.HasSuffix(text, "--")
}

// ReplaceQuotes replaces the emails that a plain text attributes to the person, and the subject in their headers. It keeps
// the lines below the person's signature. inDoubt reports that some replaced lines may be someone else's.
func (f Fingerprints) ReplaceQuotes(s, placeholder string) (_ string, inDoubt bool) {
	lines := splitLines(s)
	f.matcherFor(s).markAttributed(lines, false)
	var b strings.Builder
	at, continues, isSigned := 0, false, false
	for _, l := range lines {
		isSigned = l.isPersons && (l.doubt == "" || isSigned && l.doubt == Unbounded)
		isBelow := isSigned && l.doubt == Unbounded
		isQuote := l.isPersons && !isBelow
		switch {
		case isQuote && !continues:
			b.WriteString(s[at:l.start] + placeholder)
		case isQuote:
		case l.header == subjectHeader:
			b.WriteString(s[at:l.start] + f.ReplaceSubject(l.text, placeholder))
		default:
			b.WriteString(s[at:l.end])
		}
		at, continues, inDoubt = l.end, isQuote, inDoubt || isQuote && l.doubt != ""
	}
	return b.String() + s[at:], inDoubt
}

package mention

import "strings"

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

// ReplaceQuotes replaces the emails that a plain text attributes to the person, and the subject in their headers. It keeps
// the paragraphs below the person's signature. inDoubt reports that some replaced lines may be someone else's.
func (f Fingerprints) ReplaceQuotes(s, placeholder string) (_ string, inDoubt bool) {
	var ids []Identifier
	for _, h := range f.find(parse(s)) {
		ids = append(ids, *h.id)
	}
	lines := splitLines(s)
	NewMatcher(ids).markAttributed(lines, false)
	var b strings.Builder
	at, continues, isSigned, isBelow := 0, false, false, false
	for _, l := range lines {
		isSigned = l.isPersons && (l.doubt == "" || isSigned && l.doubt == Unbounded)
		isBelow = isSigned && l.doubt == Unbounded && (isBelow || l.afterBlank)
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

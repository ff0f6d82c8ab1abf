package mention

import (
	"index/suffixarray"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// Quotes finds the parts of some messages that other messages repeat. It compares words, so line breaks, quote marks
// and punctuation do not matter.
type Quotes struct {
	person   *Matcher
	texts    *suffixarray.Index
	subjects []string
}

// NewQuotes returns the Quotes for the plain texts and the subjects of messages from or to a person.
func NewQuotes(person *Matcher, texts, subjects []string) *Quotes {
	q := &Quotes{person: person}
	var all []byte
	for _, text := range texts {
		all = append(all, " "+phrase(text)+" \n"...)
	}
	q.texts = suffixarray.New(all)
	for _, subject := range subjects {
		if words := phrase(subject); words != "" && !slices.Contains(q.subjects, words) {
			q.subjects = append(q.subjects, words)
		}
	}
	return q
}

// InText returns the passages of a plain text that the person wrote, or may have. A line counts if the messages have its
// words, and it starts with ">" or comes after a line such as "From: Ann Lee". It also counts if it is part of an email that
// the text attributes to the person. isOurs means that Tradepost wrote the text.
func (q *Quotes) InText(s string, isOurs bool) (out []Match) {
	type passage struct {
		span
		doubt      Doubt
		isOnlyCopy bool // the messages lack some of it
	}
	var passages []passage
	lines := splitLines(s)
	q.person.markAttributed(lines, isOurs)
	isAttributed, continues := false, false
	for _, l := range lines {
		words, mayBeQuote := phrase(l.text), isAttributed || l.depth > 0
		isHeader := strings.ContainsAny(l.text, ":：")
		isAttributed = isAttributed || isHeader && len(q.person.Find(l.text)) > 0
		if words == "" {
			continue
		}
		isKnown := mayBeQuote && q.texts.Lookup([]byte(" "+words+" "), 1) != nil
		if !isKnown && (!l.isPersons || l.text == crm.ErasedText) {
			if subject, ok := q.findSubject(l.text); ok && (mayBeQuote && isHeader || l.header == subjectHeader) {
				passages = append(passages, passage{span: span{l.start + subject.start, l.start + subject.end}})
			}
			continues = false
			continue
		}
		if isKnown {
			l.doubt = ""
		}
		if !continues || passages[len(passages)-1].doubt != l.doubt {
			passages, continues = append(passages, passage{span: l.span, doubt: l.doubt}), true
		}
		last := &passages[len(passages)-1]
		last.end, last.isOnlyCopy = l.end, last.isOnlyCopy || !isKnown
	}
	for _, p := range passages {
		m := matchAt(s, p.span)
		if m.Doubt = p.doubt; p.isOnlyCopy { // the preview and the export need all of it
			m.Text = strings.Clone(s[p.start:p.end])
		}
		out = append(out, m)
	}
	return out
}

// InSubject returns the part of a subject that repeats one of the subjects, if there is one.
func (q *Quotes) InSubject(s string) []Match {
	if found, ok := q.findSubject(s); ok {
		m := matchAt(s, found)
		m.Text = strings.Clone(s[found.start:found.end]) // its fingerprint needs all of it
		return []Match{m}
	}
	return nil
}

// findSubject returns the longest subject in s that starts s, or follows a prefix such as "Re:" or "[CS-1]".
func (q *Quotes) findSubject(s string) (found span, ok bool) {
	words := splitWords(s)
	for i, w := range words {
		if i > 0 && !strings.ContainsAny(s[words[i-1].end:w.start], ":：]") {
			continue
		}
		for _, subject := range q.subjects {
			if n := repeatedWords(words[i:], subject); n > 0 {
				if end := words[i+n-1].end; end-w.start > found.end-found.start {
					found, ok = span{w.start, end}, true
				}
			}
		}
	}
	return found, ok
}

// minCutSubjectBytes is how much of a long subject is enough to recognize it. A copy can lack the end, because subjects
// are limited to 255 bytes, including prefixes such as "Re:".
const minCutSubjectBytes = 100

// repeatedWords returns how many of the first words repeat a subject, which is a phrase, or 0 if they do not.
func repeatedWords(words []word, subject string) (n int) {
	rest := subject + " "
	for ; rest != "" && n < len(words) && strings.HasPrefix(rest, words[n].folded+" "); n++ {
		rest = rest[len(words[n].folded)+1:]
	}
	switch {
	case rest == "":
	case len(subject)-len(rest) < minCutSubjectBytes:
		return 0
	case n < len(words) && strings.HasPrefix(rest, words[n].folded): // the cut is inside this word
		n++
	}
	return n
}

func matchAt(s string, at span) Match {
	text := s[at.start:at.end]
	if len(text) > 2*contextBytes {
		text = crm.Truncate(text, 2*contextBytes) + ellipsis
	}
	return Match{Text: strings.Clone(text), sources: [][]span{{at}}}
}

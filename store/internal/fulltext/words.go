// Package fulltext turns values into the entries of the word index, and queries into the prefixes to look for. It
// handles names, phone numbers and scripts without spaces. It does no I/O.
package fulltext

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/crm"
)

// Markers begin the entries of the word index that are not words. No word begins with one.
const (
	phoneSuffixMarker = "\x01" // the digits of a phone number in reverse order, then + if it is international
	phoneWordMarker   = "\x02" // all digits of an international phone number, or one group of them
	NameMarker        = "\x03" // a record's whole name
)

// WordEnd follows each word in the index. A query word that ends with it matches only the whole word.
const WordEnd = "\x00"

// Limits on the entries for one value. Every word of a text has an entry.
const (
	maxPhoneWords = 300
	maxNameBytes  = 120
)

// isUnspaced reports whether r belongs to a script in which names are written without spaces between words.
func isUnspaced(r rune) bool {
	if r < 0x0e00 {
		return false
	}
	return r == 'ー' || unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul,
		unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar)
}

// IsUnspacedWord reports whether w begins in a script without spaces, such as Chinese.
func IsUnspacedWord(w string) bool {
	r, _ := utf8.DecodeRuneInString(w)
	return isUnspaced(r)
}

// IsASCII reports whether s is ASCII. Its words are then its runs of letters and digits, in lower case.
func IsASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// normalizeScripts prepares text for [crm.Words]. It unifies half-width and full-width forms, writes
// katakana as hiragana, and ends a word where an unspaced script begins or ends.
func normalizeScripts(s string) string {
	if IsASCII(s) {
		return s
	}
	var b strings.Builder
	unspaced := false
	s = strings.Map(func(r rune) rune {
		if r == '™' { // NFKC would add the letters TM to the word before it
			return ' '
		}
		return r
	}, s)
	for _, r := range norm.NFKC.String(s) {
		if unicode.IsMark(r) {
			continue
		}
		if r >= 'ァ' && r <= 'ヶ' {
			r += 'ぁ' - 'ァ'
		}
		if isUnspaced(r) != unspaced {
			unspaced = !unspaced
			b.WriteByte(' ')
		}
		b.WriteRune(r)
	}
	return b.String()
}

// splitWords returns the distinct words of a text or a query.
func splitWords(s string) []string { return crm.Words(normalizeScripts(s)) }

// WordsOf returns the entries of the word index for a value.
func WordsOf(v crm.Value) []string {
	switch {
	case v.IsNull():
		return nil
	case v.Kind() == crm.Phone:
		return phoneWords(v.Str())
	}
	text := normalizeScripts(v.String())
	return append(crm.Words(text), wordParts(text)...)
}

// wordParts returns the suffixes of the unspaced words in normalized text. Any part of a word is a prefix of
// one of them, so a search finds it without a dictionary.
func wordParts(text string) (parts []string) {
	if IsASCII(text) {
		return nil
	}
	for w := range strings.FieldsFuncSeq(text, func(r rune) bool { return !isUnspaced(r) || !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		for i := range w {
			if i > 0 {
				parts = append(parts, crm.Truncate(w[i:], crm.MaxWordBytes))
			}
		}
	}
	return parts
}

// NameEntry returns the entry by which a name is found as a whole, or "" if it has no words.
func NameEntry(name string) string {
	var b strings.Builder
	b.Grow(len(NameMarker) + len(name))
	previous := ""
	for w := range strings.FieldsFuncSeq(crm.FoldText(normalizeScripts(name)), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		if previous == "" {
			b.WriteString(NameMarker)
		} else if !IsUnspacedWord(previous) && !IsUnspacedWord(w) {
			b.WriteByte(' ')
		}
		b.WriteString(w)
		previous = w
	}
	return crm.Truncate(b.String(), maxNameBytes)
}

// NameWords returns the entries for the name of a record, which consists of its searchable title fields.
func NameWords(e *crm.Entity, r *crm.Record) []string {
	parts := make([]string, 0, 4)
	for _, name := range e.Title {
		if f := e.Field(name); f != nil && f.Search && !r.Value(f.ID).IsNull() {
			parts = append(parts, crm.Truncate(r.Value(f.ID).String(), 2*maxNameBytes))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	out := []string{NameEntry(strings.Join(parts, " "))}
	if len(parts) > 2 { // the title of a lead is a person's name followed by a company
		out = append(out, NameEntry(parts[0]+" "+parts[1]))
	}
	if person := strings.Join(parts[:min(len(parts), 2)], " "); !IsASCII(person) {
		// A given name and a family name are typed as one word, in either order.
		if w := splitWords(person); len(w) == 2 && IsUnspacedWord(w[0]) && IsUnspacedWord(w[1]) {
			out = append(out, crm.Truncate(w[0]+w[1], crm.MaxWordBytes), crm.Truncate(w[1]+w[0], crm.MaxWordBytes), NameEntry(w[1]+w[0]))
		}
	}
	return slices.DeleteFunc(out, func(w string) bool { return w == "" })
}

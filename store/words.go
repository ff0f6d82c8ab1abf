package store

import (
	"bytes"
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
	nameMarker        = "\x03" // a record's whole name
)

// wordEnd follows each word in the index. A query word that ends with it matches only the whole word.
const wordEnd = "\x00"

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

func isUnspacedWord(w string) bool {
	r, _ := utf8.DecodeRuneInString(w)
	return isUnspaced(r)
}

func isASCII(s string) bool {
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
	if isASCII(s) {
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

// wordsOf returns the entries of the word index for a value.
func wordsOf(v crm.Value) []string {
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
	if isASCII(text) {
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

// nameEntry returns the entry by which a name is found as a whole, or "" if it has no words.
func nameEntry(name string) string {
	var b strings.Builder
	b.Grow(len(nameMarker) + len(name))
	previous := ""
	for w := range strings.FieldsFuncSeq(crm.FoldText(normalizeScripts(name)), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		if previous == "" {
			b.WriteString(nameMarker)
		} else if !isUnspacedWord(previous) && !isUnspacedWord(w) {
			b.WriteByte(' ')
		}
		b.WriteString(w)
		previous = w
	}
	return crm.Truncate(b.String(), maxNameBytes)
}

// nameWords returns the entries for the name of a record, which consists of its searchable title fields.
func nameWords(e *crm.Entity, r *crm.Record) []string {
	parts := make([]string, 0, 4)
	for _, name := range e.Title {
		if f := e.Field(name); f != nil && f.Search && !r.Value(f.ID).IsNull() {
			parts = append(parts, crm.Truncate(r.Value(f.ID).String(), 2*maxNameBytes))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	out := []string{nameEntry(strings.Join(parts, " "))}
	if len(parts) > 2 { // the title of a lead is a person's name followed by a company
		out = append(out, nameEntry(parts[0]+" "+parts[1]))
	}
	if person := strings.Join(parts[:min(len(parts), 2)], " "); !isASCII(person) {
		// A given name and a family name are typed as one word, in either order.
		if w := splitWords(person); len(w) == 2 && isUnspacedWord(w[0]) && isUnspacedWord(w[1]) {
			out = append(out, crm.Truncate(w[0]+w[1], crm.MaxWordBytes), crm.Truncate(w[1]+w[0], crm.MaxWordBytes), nameEntry(w[1]+w[0]))
		}
	}
	return slices.DeleteFunc(out, func(w string) bool { return w == "" })
}

// A wordSet builds one row for each distinct word of a record. The first value given for a word wins.
type wordSet struct {
	keys   *arena
	record RecordKey
	rows   []row           // ends with the rows of the words
	heads  []uint64        // keyHead of the first rows; for the few words of most records, a linear search beats a map
	later  map[string]bool // the keys of the other rows
}

// maxWordHeads limits the linear search of a wordSet.
const maxWordHeads = 256

// addValue adds the entries that wordsOf returns for v. It splits ASCII text, the common case, without
// allocating.
func (s *wordSet) addValue(v crm.Value, value []byte) {
	if v.IsNull() {
		return
	}
	text := v.String()
	if v.Kind() == crm.Phone || !isASCII(text) {
		s.addAll(wordsOf(v), value)
		return
	}
	for i := 0; i < len(text); i++ {
		word := s.keys.buffer()
		for ; i < len(text); i++ {
			c := text[i]
			if lower := c | ('a' - 'A'); lower >= 'a' && lower <= 'z' {
				c = lower
			} else if c < '0' || c > '9' {
				break
			}
			if len(word) < crm.MaxWordBytes {
				word = append(word, c)
			}
		}
		if len(word) > 0 {
			s.add(word, value)
		}
	}
}

func (s *wordSet) addAll(words []string, value []byte) {
	for _, w := range words {
		s.add(append(s.keys.buffer(), w...), value)
	}
}

// add adds a word that was appended to the arena's buffer.
func (s *wordSet) add(word, value []byte) {
	key := appendRecordKey(append(word, wordEnd...), s.record)
	head, added := keyHead(key), s.rows[len(s.rows)-len(s.heads)-len(s.later):]
	for i, h := range s.heads {
		if h == head && bytes.Equal(added[i].key, key) {
			return
		}
	}
	switch {
	case len(s.heads) < maxWordHeads:
		s.heads = append(s.heads, head)
	case s.later[string(key)]:
		return
	case s.later == nil:
		s.later = map[string]bool{string(key): true}
	default:
		s.later[string(key)] = true
	}
	s.rows = append(s.rows, row{space: spaceWords, key: s.keys.keep(key), value: value})
}

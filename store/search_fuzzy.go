package store

import (
	"slices"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/store/internal/fulltext"
)

const (
	minFuzzyLength   = 4  // minimum word length, in letters, for fuzzy matching
	maxFuzzyVariants = 20 // maximum number of variants per word
)

// fuzzyVariants returns the prefixes of indexed words that are one edit away from word: a substitution,
// deletion, insertion or transposition (Damerau, 1964). The first letter is assumed to be correct.
// Substitutions and insertions try only the letters that some indexed word has after the same prefix.
func (s searcher) fuzzyVariants(word string) []string {
	letters := []rune(word)
	if len(letters) < minFuzzyLength || fulltext.IsUnspacedWord(word) { // there, thousands of letters can follow each one
		return nil
	}
	var out []string
	add := func(parts ...string) {
		w := ""
		for _, p := range parts {
			w += p
		}
		if w != word && len(out) < maxFuzzyVariants && !slices.Contains(out, w) && s.hasWordPrefix(w) {
			out = append(out, w)
		}
	}
	for i := 1; i < len(letters); i++ {
		before, letter, after := string(letters[:i]), string(letters[i]), string(letters[i+1:])
		if !s.hasWordPrefix(before) {
			break
		}
		add(before, after)
		if i+1 < len(letters) {
			add(before, string(letters[i+1]), letter, string(letters[i+2:]))
		}
		for _, other := range s.nextLetters(before) {
			add(before, other, after)
			add(before, other, letter, after)
		}
	}
	return out
}

// hasWordPrefix reports whether some word of the index begins with prefix.
func (s searcher) hasWordPrefix(prefix string) bool {
	return s.r.mergeRows(spaceWords, 0, 0, prefixRange([]byte(prefix))).next()
}

// nextLetters returns the letters that follow prefix in words of the index.
func (s searcher) nextLetters(prefix string) (out []string) {
	rng := prefixRange([]byte(prefix))
	rng.lo = append([]byte(prefix), 1) // skip the rows in which prefix is the whole word
	for {
		m := s.r.mergeRows(spaceWords, 0, 0, rng)
		if !m.next() {
			return out
		}
		_, size := utf8.DecodeRune(m.sortKey[len(prefix):])
		next := m.sortKey[len(prefix) : len(prefix)+size]
		out = append(out, string(next))
		if rng.lo = prefixEnd(append([]byte(prefix), next...)); rng.lo == nil {
			return out
		}
	}
}

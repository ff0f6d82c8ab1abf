package store

import (
	"slices"
	"unicode/utf8"
)

const (
	minFuzzyLength   = 4  // minimum word length, in letters, for fuzzy matching
	maxFuzzyVariants = 20 // maximum number of variants per word
)

// fuzzyVariants returns the prefixes of indexed words that are one edit away from word: a substitution,
// deletion, insertion or transposition (Damerau, 1964). The first letter is assumed to be correct.
// Substitutions and insertions try only the letters that some indexed word has after the same prefix.
func (r *Reader) fuzzyVariants(word string) []string {
	letters := []rune(word)
	if len(letters) < minFuzzyLength || isUnspacedWord(word) { // there, thousands of letters can follow each one
		return nil
	}
	var out []string
	add := func(parts ...string) {
		w := ""
		for _, p := range parts {
			w += p
		}
		if w != word && len(out) < maxFuzzyVariants && !slices.Contains(out, w) && r.hasWordPrefix(w) {
			out = append(out, w)
		}
	}
	for i := 1; i < len(letters); i++ {
		before, letter, after := string(letters[:i]), string(letters[i]), string(letters[i+1:])
		if !r.hasWordPrefix(before) {
			break
		}
		add(before, after)
		if i+1 < len(letters) {
			add(before, string(letters[i+1]), letter, string(letters[i+2:]))
		}
		for _, other := range r.nextLetters(before) {
			add(before, other, after)
			add(before, other, letter, after)
		}
	}
	return out
}

// hasWordPrefix reports whether some word of the index begins with s.
func (r *Reader) hasWordPrefix(s string) bool {
	return r.mergeRows(spaceWords, 0, 0, prefixRange([]byte(s))).next()
}

// nextLetters returns the letters that follow s in words of the index.
func (r *Reader) nextLetters(s string) (out []string) {
	rng := prefixRange([]byte(s))
	rng.lo = append([]byte(s), 1) // skip the rows of the exact word s
	for {
		m := r.mergeRows(spaceWords, 0, 0, rng)
		if !m.next() {
			return out
		}
		_, size := utf8.DecodeRune(m.sortKey[len(s):])
		next := m.sortKey[len(s) : len(s)+size]
		out = append(out, string(next))
		if rng.lo = prefixEnd(append([]byte(s), next...)); rng.lo == nil {
			return out
		}
	}
}

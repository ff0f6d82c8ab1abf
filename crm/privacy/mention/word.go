package mention

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/crm"
)

// A word is a run of letters and digits, or one character of a script that does not put spaces around names.
type word struct {
	span
	folded string
}

func splitWords(s string) []word {
	words := make([]word, 0, len(s)/6+1)
	inWord, inUnspaced := false, false
	for i, r := range s {
		switch end := i + utf8.RuneLen(r); {
		case r < utf8.RuneSelf && !isASCIIAlphanumeric(r):
			inWord = false
		case isInvisible(r):
		case inWord && !inUnspaced && r < utf8.RuneSelf, inWord && (isCombining(r) || !inUnspaced && isSpaced(r)):
			words[len(words)-1].end = end
		default:
			if inWord, inUnspaced = isAlphanumeric(r), isUnspaced(r); inWord {
				words = append(words, word{span: span{i, end}})
			}
		}
	}
	for i, w := range words {
		words[i].folded = fold(s[w.start:w.end])
	}
	return words
}

// phrase returns the folded words of the parts, separated by spaces.
func phrase(parts ...string) string {
	var folded []string
	for _, w := range splitWords(strings.Join(parts, " ")) {
		folded = append(folded, w.folded)
	}
	return strings.Join(folded, " ")
}

// fold normalizes a text without spaces.
func fold(s string) string {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return crm.FoldText(norm.NFC.String(without(s, isInvisible)))
		}
	}
	return strings.ToLower(s)
}

func isASCIIAlphanumeric(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
}

func without(s string, drop func(rune) bool) string {
	return strings.Map(func(r rune) rune {
		if drop(r) {
			return -1
		}
		return r
	}, s)
}

func isAlphanumeric(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
func isSpaced(r rune) bool       { return isAlphanumeric(r) && !isUnspaced(r) }
func isBlank(r rune) bool        { return unicode.IsSpace(r) || isInvisible(r) }

// isCombining reports whether r is a mark, or the vowel or final consonant of a decomposed Hangul syllable.
func isCombining(r rune) bool {
	return r >= utf8.RuneSelf && (unicode.IsMark(r) || r >= '\u1160' && r <= '\u11ff')
}

// isInvisible reports whether r is a format character, such as a soft hyphen.
func isInvisible(r rune) bool { return r >= utf8.RuneSelf && unicode.Is(unicode.Cf, r) }

var unspacedScripts = []*unicode.RangeTable{
	unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar,
}

func isUnspaced(r rune) bool { return r >= 'ก' && (r == 'ー' || unicode.In(r, unspacedScripts...)) }

// startsWord reports whether the case of two adjacent characters suggests that they belong to different words.
func startsWord(previous, next rune) bool {
	return isAlphanumeric(previous) && !unicode.IsUpper(previous) && unicode.IsUpper(next) ||
		unicode.IsLetter(previous) && unicode.IsDigit(next)
}

func firstRune(s string) rune {
	r, _ := utf8.DecodeRuneInString(s)
	return r
}

func lastRune(s string) rune {
	r, _ := utf8.DecodeLastRuneInString(s)
	return r
}

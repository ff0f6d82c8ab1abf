package crm

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

//go:generate go run fold_gen.go

// FoldText normalizes s for searches and indexes: it converts to lower case, removes accents, expands
// ligatures, collapses white space and trims. Häusler folds to "hausler" and Łódź to "lodz". Scripts
// without case or accents are unchanged.
func FoldText(s string) string {
	if isPlainASCII(s) {
		return strings.ToLower(s)
	}
	var b strings.Builder
	b.Grow(len(s))
	pendingSpace := false
	for _, r := range s {
		if unicode.IsSpace(r) || r == 0 { // 0 ends an index key
			pendingSpace = b.Len() > 0
			continue
		}
		if r >= utf8.RuneSelf && unicode.Is(unicode.Mn, r) {
			continue
		}
		if pendingSpace {
			b.WriteByte(' ')
			pendingSpace = false
		}
		foldRune(&b, r)
	}
	return b.String()
}

// isPlainASCII reports whether s is ASCII text in which FoldText would change only the case.
func isPlainASCII(s string) bool {
	for i := range len(s) {
		c := s[i]
		if c >= utf8.RuneSelf || c < ' ' {
			return false
		}
		if c == ' ' && (i == 0 || i == len(s)-1 || s[i-1] == ' ') {
			return false
		}
	}
	return true
}

func foldRune(b *strings.Builder, r rune) {
	if r < utf8.RuneSelf {
		if r >= 'A' && r <= 'Z' {
			r += 'a' - 'A'
		}
		b.WriteByte(byte(r))
		return
	}
	if s, ok := foldTable[r]; ok {
		b.WriteString(s)
		return
	}
	b.WriteRune(unicode.ToLower(r))
}

// MaxWordBytes is the length at which [Words] cuts a word.
const MaxWordBytes = 40

// Words returns the folded words of s for the search index: runs of letters
// and digits, each at most 40 bytes, without repeats, in order of appearance.
func Words(s string) []string {
	var out []string
	seen := map[string]bool{}
	for w := range strings.FieldsFuncSeq(FoldText(s), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		w = Truncate(w, MaxWordBytes)
		if !seen[w] {
			seen[w] = true
			out = append(out, w)
		}
	}
	return out
}

// Truncate cuts s to at most n bytes at a rune boundary.
func Truncate(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}

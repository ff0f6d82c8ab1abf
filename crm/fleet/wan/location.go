package wan

import (
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// MaxLocation bounds the name of a location, in bytes.
const MaxLocation = 64

// ValidLocation reports whether name is printable, at most [MaxLocation] bytes long, and begins with a letter or a
// digit, so that it is neither a comment nor a formula in a CSV file.
func ValidLocation(name string) bool {
	first, _ := utf8.DecodeRuneInString(name)
	return len(name) <= MaxLocation && utf8.ValidString(name) && (unicode.IsLetter(first) || unicode.IsDigit(first)) &&
		!strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
}

// Key is the same for all spellings of a location: "São Paulo", "sao-paulo" and "SaoPaulo", and both the name
// and the city of a site of [World].
func Key(name string) string {
	folded := fold(name)
	if s, ok := cities()[folded]; ok {
		return fold(s.Name)
	}
	return folded
}

// cities are the sites of World by folded name and city.
var cities = sync.OnceValue(func() map[string]Site {
	out := map[string]Site{}
	for _, s := range World().Sites {
		out[fold(s.Name)], out[fold(s.City)] = s, s
	}
	return out
})

func fold(name string) string {
	return strings.Map(func(r rune) rune {
		if r == ' ' || r == '-' || r >= utf8.RuneSelf && unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFD.String(name))
}

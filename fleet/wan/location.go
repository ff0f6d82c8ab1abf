package wan

import (
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// MaxLocationLength is the maximum length of a location name, in bytes.
const MaxLocationLength = 64

// ValidLocation reports whether name is printable, at most [MaxLocationLength] bytes long, and begins with
// a letter or a digit, so that it is neither a comment nor a formula in a CSV file.
func ValidLocation(name string) bool {
	first, _ := utf8.DecodeRuneInString(name)
	return len(name) <= MaxLocationLength && utf8.ValidString(name) && (unicode.IsLetter(first) || unicode.IsDigit(first)) &&
		!strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
}

// Key normalizes a location name. "São Paulo", "sao-paulo" and "SaoPaulo" have the same key, as do the
// name and the city of a site in [World].
func Key(name string) string {
	folded := fold(name)
	if s, ok := worldSitesByName()[folded]; ok {
		return fold(s.Name)
	}
	return folded
}

// worldSitesByName returns the sites of World, keyed by both their folded name and their folded city.
var worldSitesByName = sync.OnceValue(func() map[string]Site {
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

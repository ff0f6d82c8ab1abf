package quoting

import (
	"index/suffixarray"
	"slices"
	"strings"
	"unicode"
)

// AllFrom reports whether the words of each line appear in that order in one of the sources. Case, line breaks, quote marks
// and punctuation do not matter.
func AllFrom(lines, sources []string) bool {
	var all []byte
	for _, source := range sources {
		all = append(all, " "+words(source)+" \n"...)
	}
	index := suffixarray.New(all)
	return !slices.ContainsFunc(lines, func(line string) bool {
		w := words(line)
		return w != "" && index.Lookup([]byte(" "+w+" "), 1) == nil
	})
}

func words(text string) string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return strings.Join(strings.FieldsFunc(strings.ToLower(text), isSeparator), " ")
}

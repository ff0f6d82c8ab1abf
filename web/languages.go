package web

import "strings"

// Preferred returns the languages to try, the best first: the one that the user chose, which may
// be "", and then those of an Accept-Language header.
func Preferred(chosen, accepted string) []string {
	return append([]string{chosen}, strings.FieldsFunc(accepted, func(c rune) bool { return c == ',' || c == ' ' || c == ';' })...)
}

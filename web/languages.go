package web

import "strings"

// Preferred returns the languages to try, in order of preference: the user's choice, which may be "", and
// then those of an Accept-Language header.
func Preferred(chosen, accepted string) []string {
	return append([]string{chosen}, strings.FieldsFunc(accepted, func(c rune) bool { return c == ',' || c == ' ' || c == ';' })...)
}

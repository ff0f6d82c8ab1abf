package i18n

import "strings"

// PreferredLanguages returns the languages to try, in order of preference: the user's choice, which may be
// "", and then those of an Accept-Language header.
func PreferredLanguages(chosen, acceptLanguage string) []string {
	return append([]string{chosen}, strings.FieldsFunc(acceptLanguage, func(c rune) bool { return c == ',' || c == ' ' || c == ';' })...)
}

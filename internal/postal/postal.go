// Package postal lays out postal addresses by the conventions of their country.
package postal

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/language"
	"golang.org/x/text/language/display"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/phone"
)

var layouts = sync.OnceValue(func() map[string]string {
	out := map[string]string{}
	for layout, countries := range countriesByLayout {
		for country := range strings.FieldsSeq(countries) {
			out[country] = layout
		}
	}
	return out
})

// Lines returns the lines of an address for mail that is posted in the country from, which is a name, an ISO 3166
// code or "". An address without a country is domestic. Only an address abroad ends with its country, and a country
// code is replaced with the English name.
func Lines(a crm.PostalAddress, from string) (lines []string) {
	region := phone.Region(cmp.Or(a.Country, from))
	parts := map[rune]string{'A': a.Street, 'C': a.City, 'S': a.State, 'Z': a.PostalCode}
	if a.State == a.City && !strings.Contains(" AU BR CA US ", " "+region+" ") { // these four always need the state
		parts['S'] = ""
	}
	for pattern := range strings.SplitSeq(layoutOf(a, region), "|") {
		for line := range strings.Lines(fill(pattern, parts)) {
			if line = strings.TrimSpace(line); line != "" {
				lines = append(lines, line)
			}
		}
	}
	switch {
	case a.Country == "" || region != "" && region == phone.Region(from):
		return lines
	case region != "" && len(a.Country) <= 3:
		return append(lines, cmp.Or(display.English.Regions().Name(language.MustParseRegion(region)), a.Country))
	}
	return append(lines, a.Country)
}

// IsEastAsian reports whether text has Chinese, Japanese or Korean characters. An address in these scripts precedes
// the recipient's name, and a name starts with the family name.
func IsEastAsian(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool {
		return unicode.In(r, unicode.Han, unicode.Hangul, unicode.Hiragana, unicode.Katakana)
	})
}

// Block returns the names that are not empty together with the [Lines] of an address.
func Block(a crm.PostalAddress, from string, names ...string) []string {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" })
	names, lines := slices.Compact(names), Lines(a, from) // a personal account has the name of its contact
	if !IsEastAsian(a.Street + a.City) {
		return append(names, lines...)
	}
	domestic := a
	domestic.Country = ""
	return slices.Insert(lines, len(Lines(domestic, cmp.Or(a.Country, from))), names...) // the country stays last
}

func layoutOf(a crm.PostalAddress, region string) string {
	if layout := eastAsianLayouts[region]; layout != "" && IsEastAsian(a.Street+a.City) {
		return layout
	}
	layout := cmp.Or(layouts()[region], defaultLayout)
	if a.PostalCode == "" && !strings.Contains(layout, "S") { // the state tells cities of the same name apart
		layout += "|S"
	}
	return layout
}

// fill replaces the letters of a pattern with their parts. An empty part is left out with the separator before it.
func fill(pattern string, parts map[rune]string) (line string) {
	separator := ""
	for _, r := range pattern {
		part, isPart := parts[r]
		switch {
		case !isPart:
			separator += string(r)
			continue
		case line == "":
			line = part
		case part != "":
			line += separator + part
		}
		separator = ""
	}
	return line
}

// Deliverable reports whether an address has at least two of street, city and postal code. Some countries have no
// postal codes, and a large organization may have its own postal code instead of a street.
func Deliverable(a crm.PostalAddress) bool {
	return a.Street != "" && a.City+a.PostalCode != "" || a.City != "" && a.PostalCode != ""
}

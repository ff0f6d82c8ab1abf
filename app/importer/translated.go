package importer

import (
	"slices"

	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// matchTranslation maps a header that is the web app's translation of a label, an alias or a part of an address. A
// header that could mean two fields does not match.
func (m *mapping) matchTranslation(header string) (found target, ok bool) {
	names := []string{"Street", "City", "Postal code", "Country"}
	for _, f := range m.entity.ActiveFields() {
		names = append(append(names, f.Label), f.Aliases...)
	}
	want := normalizeName(header)
	for _, name := range names {
		isHeader := func(text string) bool { return text != name && normalizeName(text) == want }
		translates := func(language string) bool {
			texts := i18n.AppTexts(language)
			return isHeader(texts.Label(name)) || isHeader(texts.Say(name))
		}
		if !slices.ContainsFunc(i18n.Languages, translates) {
			continue
		}
		t, matches := m.matchSchemaName(name)
		if !matches || ok && (t.field != found.field || t.part != found.part) {
			return target{}, false
		}
		found, ok = t, true
	}
	return found, ok
}

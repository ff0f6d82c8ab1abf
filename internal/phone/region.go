package phone

import (
	"strings"
	"sync"
	"unicode"

	"github.com/nyaruka/phonenumbers"
	"golang.org/x/text/language"
	"golang.org/x/text/language/display"

	"github.com/tradepost-crm/tradepost/crm"
)

// Region returns the ISO 3166 alpha-2 code of a country, or "" if the country is unknown or ambiguous. It
// accepts alpha-2 and alpha-3 codes, and names in the country's main language, English, French, German,
// Italian, Portuguese, Slovak and Spanish. Case, accents and punctuation are ignored.
func Region(country string) string {
	if country == "" {
		return ""
	}
	return regionsByName()[countryKey(country)]
}

// otherNames lists common names that the CLDR data lacks.
var otherNames = map[string][]string{
	"AE": {"UAE"}, "BE": {"Belgique", "België"}, "CD": {"Democratic Republic of the Congo", "DR Congo"}, "CG": {"Republic of the Congo"},
	"CI": {"Ivory Coast"}, "CN": {"People's Republic of China", "PRC"}, "CV": {"Cabo Verde"}, "CZ": {"Czech Republic", "Česká republika"},
	"GB": {"UK", "Great Britain", "England", "Scotland", "Wales", "Northern Ireland"}, "HK": {"Hong Kong", "香港"},
	"IE": {"Éire", "Republic of Ireland"}, "KR": {"Korea", "Republic of Korea", "Korea, Republic of", "한국"}, "MK": {"North Macedonia"},
	"MM": {"Myanmar", "Burma"}, "MO": {"Macau", "Macao"}, "NL": {"Holland", "The Netherlands"}, "PS": {"Palestine"}, "RU": {"Russian Federation"},
	"SK": {"Slovak Republic"}, "SZ": {"Eswatini"}, "TH": {"ประเทศไทย"}, "US": {"United States of America"},
}

var regionsByName = sync.OnceValue(func() map[string]string {
	translated, preferred := map[string]string{}, map[string]string{}
	for code := range phonenumbers.GetSupportedRegions() {
		preferred[countryKey(code)] = code
		region, err := language.ParseRegion(code)
		if err != nil {
			continue
		}
		for _, name := range append([]string{region.ISO3(), display.English.Regions().Name(region)}, otherNames[code]...) {
			preferred[countryKey(name)] = code
		}
		local, _ := language.Make("und-" + code).Base()
		for _, lang := range []string{local.String() + "-" + code, "de", "es", "fr", "it", "pt", "sk"} {
			if namer := display.Regions(language.Make(lang)); namer != nil {
				key := countryKey(namer.Name(region))
				if other, ok := translated[key]; ok && other != code {
					translated[key] = ""
				} else {
					translated[key] = code
				}
			}
		}
	}
	for key, code := range preferred {
		translated[key] = code
	}
	delete(translated, "")
	delete(translated, "zzz") // the alpha-3 code of regions that have none
	return translated
})

func countryKey(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) {
			return r
		}
		return -1
	}, crm.FoldText(strings.ReplaceAll(name, "&", "and")))
}

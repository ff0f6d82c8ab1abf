package sample

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// BaseCurrency is the currency of list prices and the base of exchange rates.
const BaseCurrency = "EUR"

// A country describes the names, addresses and prices of one country. Lists are
// comma-separated. A name in a non-Latin script is followed by | and its
// romanized form. In patterns, # is a digit and % is the name of a company.
type country struct {
	code, name             string    // ISO 3166-1 alpha-2 code and English name
	locale                 string    // BCP 47
	zone                   string    // IANA time zone
	currency               string    // ISO 4217
	unitsPer1000Euros      int64     // exchange rate
	decimals               uint8     // decimal places of the currency
	phone, mobile          string    // E.164 patterns
	postal                 string    // postal code pattern
	houseNumberFirst       bool      // the house number precedes the street
	surnameFirst           bool      // the surname precedes the given name
	surnames               string    // list
	femaleSurnames         string    // list parallel to surnames; empty if the forms are equal
	femaleNames, maleNames string    // lists of given names
	cities, streets        string    // lists
	nameConjunction        string    // joins the names of two founders
	companyNames           []string  // patterns, parallel to industries
	salutations            [2]string // female, male

	lists // set by parsed
}

// lists holds the lists of a country as slices.
type lists struct {
	surnameList, femaleSurnameList, femaleNameList, maleNameList []word
	cityList, streetList                                         []string
}

// industries are the industries of each country's companyNames, in order.
var industries = [...]string{"Manufacturing", "Construction", "Food and drink", "Transport", "Hospitality", "Retail"}

// taxRates holds the standard VAT or GST rate by country code, in hundredths of a
// percent. Documents in other countries have no tax.
var taxRates = map[string]int64{
	"AE": 500, "AR": 2100, "AU": 1000, "BG": 2000, "BR": 1800, "CA": 1300, "CN": 1300, "CZ": 2100, "DE": 1900, "ES": 2100, "FI": 2550,
	"FR": 2000, "GB": 2000, "GR": 2400, "IE": 2300, "IN": 1800, "IT": 2200, "JP": 1000, "KE": 1600, "KR": 1000, "MX": 1600, "NG": 750,
	"NL": 2100, "NO": 2500, "PL": 2300, "PT": 2300, "RU": 2200, "SE": 2500, "SG": 900, "TR": 2000, "UA": 2000, "ZA": 1500,
}

// unknownCountry is used for a site whose country cannot be determined. It has no
// name, postal codes or phone numbers, because any value would be wrong.
var unknownCountry = country{locale: "en", zone: "UTC", currency: BaseCurrency, unitsPer1000Euros: 1000, decimals: 2, houseNumberFirst: true,
	surnames:        "Adams,Costa,Haddad,Ito,Khan,Kim,Meyer,Novak,Okoro,Rossi,Silva,Singh",
	femaleNames:     "Anna,Elena,Leila,Maria,Mei,Nina,Sara,Sofia",
	maleNames:       "Adam,Daniel,David,Ivan,Leo,Luca,Omar,Ravi",
	streets:         "Main Street,Market Street,Park Avenue,Station Road",
	nameConjunction: " & ", salutations: [2]string{"Ms.", "Mr."},
	companyNames: []string{"% Manufacturing", "% Construction", "% Foods", "% Logistics", "% Hotels", "% Stores"}}

// countryOf returns the site's country. If s.Country is empty, it looks the country
// up by city. It returns unknownCountry if nothing matches.
func countryOf(s Site) *country {
	for _, c := range countries {
		matchesName := strings.EqualFold(c.code, s.Country) || strings.EqualFold(c.name, s.Country)
		if matchesName || s.Country == "" && c.hasCity(s.City) {
			return c.parsed()
		}
	}
	return unknownCountry.parsed()
}

func (c *country) hasCity(name string) bool {
	return cityDetails[slug(name)].country == c.code ||
		slices.ContainsFunc(strings.Split(c.cities, ","), func(city string) bool { return crm.FoldText(city) == crm.FoldText(name) })
}

// parsed returns a copy of c with its lists set.
func (c country) parsed() *country {
	c.lists = lists{
		surnameList:       words(c.surnames),
		femaleSurnameList: words(c.surnames),
		femaleNameList:    words(c.femaleNames),
		maleNameList:      words(c.maleNames),
		cityList:          strings.Split(c.cities, ","),
		streetList:        strings.Split(c.streets, ","),
	}
	if c.femaleSurnames != "" {
		c.femaleSurnameList = words(c.femaleSurnames)
	}
	return &c
}

// fromEuroCents converts an amount to minor units of the country's currency.
func (c *country) fromEuroCents(cents int64) int64 {
	n := cents * c.unitsPer1000Euros / 1000
	if c.decimals == 0 {
		n /= 100
	}
	return n
}

// price converts an amount and rounds it down to three significant digits, as a
// price list would.
func (c *country) price(cents int64) crm.Value {
	n, unit := c.fromEuroCents(cents), int64(1)
	for n/unit >= 1000 {
		unit *= 10
	}
	return money(n/unit*unit, c)
}

// taxRate returns the standard tax rate in percent, or null if there is none.
func (c *country) taxRate() crm.Value {
	if rate, ok := taxRates[c.code]; ok {
		return crm.DecimalValue(rate, 2, "")
	}
	return crm.Value{}
}

// A word is a name in its own script and in ASCII.
type word struct{ native, ascii string }

func words(list string) []word {
	var out []word
	for s := range strings.SplitSeq(list, ",") {
		native, roman, ok := strings.Cut(s, "|")
		if !ok {
			roman = native
		}
		out = append(out, word{native, slug(roman)})
	}
	return out
}

// slug returns the ASCII letters and digits of s after case and accent folding.
func slug(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return -1
	}, crm.FoldText(s))
}

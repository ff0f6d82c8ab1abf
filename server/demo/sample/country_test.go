package sample

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCountries_AreComplete(t *testing.T) {
	seen := map[string]bool{}
	for _, c := range append(countries[:], unknownCountry) {
		c := c.parsed()
		if c.code != "" && (seen[c.code] || seen[c.name]) {
			t.Errorf("%s is listed twice", c.code)
		}
		seen[c.code], seen[c.name] = true, true
		if len(c.companyNames) != len(industries) || len(c.femaleSurnameList) != len(c.surnameList) || len(c.surnameList) < maxContacts {
			t.Errorf("%s: %d company names, %d surnames, %d female surnames", c.code, len(c.companyNames), len(c.surnameList), len(c.femaleSurnameList))
		}
		for _, w := range slices.Concat(c.surnameList, c.femaleSurnameList, c.femaleNameList, c.maleNameList) {
			if w.native == "" || w.ascii == "" || w.native != strings.TrimSpace(w.native) {
				t.Errorf("%s: name %q, romanized %q", c.code, w.native, w.ascii)
			}
		}
		if _, err := time.LoadLocation(c.zone); err != nil {
			t.Errorf("%s: %v", c.code, err)
		}
	}
}

func TestCountryOf_NeverGuesses(t *testing.T) {
	for site, want := range map[Site]string{
		{Country: "ng"}:                   "Nigeria",
		{Country: "Japan"}:                "Japan",
		{City: "Frankfurt"}:               "Germany",
		{City: "porto"}:                   "Portugal",
		{City: "Atlantis"}:                "",
		{City: "London", Country: "CA"}:   "Canada",
		{City: "Valencia", Country: "VE"}: "",
	} {
		if got := countryOf(site).name; got != want {
			t.Errorf("%+v is in %q, want %q", site, got, want)
		}
	}
}

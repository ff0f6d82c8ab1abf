package importer

import "testing"

func TestCurrency_SymbolOfTheCompany(t *testing.T) {
	o := cellOptions{fileFormats: &fileFormats{}, companyCurrency: "CHF"}
	for text, want := range map[string]string{"Fr. 500.-": "CHF", "€5": "EUR", "$5": ""} {
		n, _ := scanNumber(text)
		if got, err := o.currencyOf(n, text); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
}

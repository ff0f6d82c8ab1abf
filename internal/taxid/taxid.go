// Package taxid writes VAT and other tax registration numbers by the conventions of their country. It checks the form of a
// number, not its check digits or whether it is registered.
package taxid

import (
	"regexp"
	"strings"
)

// A scheme is the form of a country's numbers.
type scheme struct {
	name    string // "" for a VAT number
	prefix  string
	pattern string // of the rest, without separators
	layout  string // of the rest, with # for each character; "" has no separators
}

// schemes is keyed by ISO 3166 code. The forms for the European Union are those of its VAT Information Exchange System.
var schemes = map[string]scheme{
	"AT": {prefix: "AT", pattern: `U\d{8}`},
	"AU": {name: "ABN", pattern: `\d{11}`, layout: "## ### ### ###"},
	"BE": {prefix: "BE", pattern: `[01]\d{9}`, layout: " ####.###.###"},
	"BG": {prefix: "BG", pattern: `\d{9,10}`},
	"BR": {name: "CNPJ", pattern: `\w{12}\d\d`, layout: "##.###.###/####-##"},
	"CA": {name: "GST/HST", pattern: `\d{9}(RT\d{4})?`, layout: "######### ######"},
	"CH": {prefix: "CHE", pattern: `\d{9}(MWST|TVA|IVA)?`, layout: "-###.###.### ####"},
	"CY": {prefix: "CY", pattern: `\d{8}[A-Z]`},
	"CZ": {prefix: "CZ", pattern: `\d{8,10}`},
	"DE": {prefix: "DE", pattern: `\d{9}`},
	"DK": {prefix: "DK", pattern: `\d{8}`, layout: " ## ## ## ##"},
	"EE": {prefix: "EE", pattern: `\d{9}`},
	"ES": {prefix: "ES", pattern: `\w\d{7}\w`},
	"FI": {prefix: "FI", pattern: `\d{8}`},
	"FR": {prefix: "FR", pattern: `\w\w\d{9}`, layout: " ## #########"},
	"GB": {prefix: "GB", pattern: `\d{9}(\d{3})?`, layout: " ### #### ## ###"},
	"GR": {prefix: "EL", pattern: `\d{9}`},
	"HR": {prefix: "HR", pattern: `\d{11}`},
	"HU": {prefix: "HU", pattern: `\d{8}`},
	"IE": {prefix: "IE", pattern: `\d[\w+*]\d{5}[A-Z]{1,2}`},
	"IN": {name: "GSTIN", pattern: `\d\d\w{13}`},
	"IT": {prefix: "IT", pattern: `\d{11}`},
	"JP": {name: "JCT", prefix: "T", pattern: `\d{13}`},
	"LT": {prefix: "LT", pattern: `\d{9}(\d{3})?`},
	"LU": {prefix: "LU", pattern: `\d{8}`},
	"LV": {prefix: "LV", pattern: `\d{11}`},
	"MT": {prefix: "MT", pattern: `\d{8}`},
	"MX": {name: "RFC", pattern: `[A-ZÑ&]{3,4}\d{6}\w{3}`},
	"NL": {prefix: "NL", pattern: `\d{9}B\d\d`},
	"NO": {prefix: "NO", pattern: `\d{9}(MVA)?`, layout: " ### ### ### ###"},
	"NZ": {name: "GST", pattern: `\d{8,9}`},
	"PL": {prefix: "PL", pattern: `\d{10}`},
	"PT": {prefix: "PT", pattern: `\d{9}`},
	"RO": {prefix: "RO", pattern: `\d{2,10}`},
	"SE": {prefix: "SE", pattern: `\d{12}`},
	"SI": {prefix: "SI", pattern: `\d{8}`},
	"SK": {prefix: "SK", pattern: `\d{10}`},
	"US": {name: "EIN", pattern: `\d{9}`, layout: "##-#######"},
	"XI": {prefix: "XI", pattern: `\d{9}(\d{3})?`, layout: " ### #### ## ###"}, // Northern Ireland
	"ZA": {pattern: `4\d{9}`},
}

// A Number is a tax number as it is printed.
type Number struct {
	Text      string
	IsVAT     bool
	Name      string // of another kind of number, such as ABN; "" if the kind is unknown
	Malformed bool   // the country has a known form, and the number does not have it
}

var separators = regexp.MustCompile(`[\s\p{Zs}./-]`)

// Parse formats the number of a party in the country with the given ISO 3166 code. A country prefix in the number takes
// precedence. A prefix is never added, because it would claim a VAT registration. A number of an unknown form is left as it is.
func Parse(text, country string) Number {
	compact := separators.ReplaceAllString(strings.ToUpper(text), "")
	for _, code := range []string{strings.Replace(compact[:min(2, len(compact))], "EL", "GR", 1), country} {
		s, known := schemes[code]
		rest := strings.TrimPrefix(compact, s.prefix)
		if known && regexp.MustCompile("^"+s.pattern+"$").MatchString(rest) {
			return Number{Text: strings.TrimLeft(strings.TrimSuffix(compact, rest)+layOut(rest, s.layout), " -"), IsVAT: s.name == "", Name: s.name}
		}
	}
	_, known := schemes[country]
	return Number{Text: text, Malformed: known && text != ""}
}

func layOut(text, layout string) string {
	var out []byte
	for i := 0; i < len(layout) && text != ""; i++ {
		if layout[i] == '#' {
			out, text = append(out, text[0]), text[1:]
		} else {
			out = append(out, layout[i])
		}
	}
	return string(out) + text
}

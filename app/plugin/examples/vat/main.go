// This plug-in validates the format of EU VAT numbers, and the check digits of some countries. It has no network, so
// it cannot tell whether a number is registered.
package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app/plugin/kit"
)

const field = "eu_vat_number"

// formats lists what may follow each country prefix: # is a digit, @ a letter, and ? either.
var formats = map[string]string{
	"AT": "U########", "BE": "0######### 1#########", "BG": "######### ##########", "CY": "########@",
	"CZ": "######## ######### ##########", "DE": "#########", "DK": "########", "EE": "#########", "EL": "#########",
	"ES": "?#######?", "FI": "########", "FR": "??#########", "HR": "###########", "HU": "########",
	"IE": "#?#####@ #######@@", "IT": "###########", "LT": "######### ############", "LU": "########",
	"LV": "###########", "MT": "########", "NL": "#########B##", "PL": "##########", "PT": "#########",
	"RO": "## ### #### ##### ###### ####### ######## ######### ##########", "SE": "##########01", "SI": "########",
	"SK": "##########", "XI": "######### ############ GD### HA###",
}

var separators = strings.NewReplacer(" ", "", ".", "", "-", "")

func init() {
	kit.Hook("account", func(c *kit.Call) error {
		if c.Record.Text(field) == "" {
			return nil
		}
		number := strings.ToUpper(separators.Replace(c.Record.Text(field)))
		c.Set(field, number)
		return validate(number)
	})
}

func main() {}

func validate(number string) error {
	country := number[:min(2, len(number))]
	rest := number[len(country):]
	switch {
	case formats[country] == "":
		return fmt.Errorf("the VAT number %s must start with an EU country prefix, such as DE", number)
	case !slices.ContainsFunc(strings.Fields(formats[country]), func(format string) bool { return matches(rest, format) }):
		return fmt.Errorf("the VAT number %s does not have the format for %s; check its length", number, country)
	case !hasValidCheckDigits(country, rest):
		return fmt.Errorf("the VAT number %s has a wrong check digit; look for a typing error", number)
	}
	return nil
}

func matches(s, format string) bool {
	ok := len(s) == len(format)
	for i := 0; ok && i < len(s); i++ {
		c, want := s[i], format[i]
		ok = '0' <= c && c <= '9' && (want == '#' || want == '?' || want == c) || 'A' <= c && c <= 'Z' && (want == '@' || want == '?' || want == c)
	}
	return ok
}

func hasValidCheckDigits(country, s string) bool {
	switch country {
	case "BE":
		return 97-integer(s[:8])%97 == integer(s[8:])
	case "DE", "HR": // ISO 7064, MOD 11,10
		sum := 5
		for _, c := range s {
			sum = ((sum+9)%10*2+2)%11 + int(c-'0')
		}
		return sum%10 == 1
	case "DK":
		return weighted(s, 2, 7, 6, 5, 4, 3, 2, 1)%11 == 0
	case "FR": // a key with letters has no public formula
		return !matches(s[:2], "##") || integer(s[:2]) == (12+3*(integer(s[2:])%97))%97
	case "LU":
		return integer(s[:6])%89 == integer(s[6:])
	case "PL":
		return weighted(s, 6, 5, 7, 2, 3, 4, 5, 6, 7)%11 == integer(s[9:])
	case "PT":
		return (11-weighted(s, 9, 8, 7, 6, 5, 4, 3, 2)%11)%11%10 == integer(s[8:])
	case "SK":
		return integer(s)%11 == 0
	}
	return true
}

func integer(digits string) int64 {
	n, _ := strconv.ParseInt(digits, 10, 64) // the format was checked
	return n
}

func weighted(digits string, weights ...int64) (sum int64) {
	for i, w := range weights {
		sum += w * int64(digits[i]-'0')
	}
	return sum
}

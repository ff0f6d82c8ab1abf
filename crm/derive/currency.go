package derive

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// currenciesByDigits lists the ISO 4217 currencies that do not have two decimal places, indexed by their
// number of places.
var currenciesByDigits = [...]string{
	0: "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF",
	3: "BHD IQD JOD KWD LYD OMR TND",
	4: "CLF UYW",
}

// MinorDigits returns the number of decimal places of the currency, or 2 if it is empty or unknown.
func MinorDigits(currency string) uint8 {
	for digits, codes := range currenciesByDigits {
		if currency != "" && strings.Contains(codes, currency) {
			return uint8(digits)
		}
	}
	return 2
}

// commonCurrency returns the currency shared by the amounts, ignoring amounts without one. Mixed
// currencies give an error with code invalid.
func commonCurrency(currency string, amounts ...crm.Value) (string, error) {
	for _, v := range amounts {
		c := v.Currency()
		switch {
		case c == "" || c == currency:
		case currency == "":
			currency = c
		default:
			return "", &crm.Error{Code: crm.CodeInvalid, Item: "currency", Message: "amounts are in both " + currency + " and " + c + "; a document must use one currency"}
		}
	}
	return currency, nil
}

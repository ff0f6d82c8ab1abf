package derive

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// oddUnits are the currencies of ISO 4217 whose minor unit is not a hundredth, by
// its decimals.
var oddUnits = [...]string{
	0: "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF",
	3: "BHD IQD JOD KWD LYD OMR TND",
	4: "CLF UYW",
}

// MinorDigits returns the decimals of an amount in the currency: 2 if it is not
// stated or not known.
func MinorDigits(currency string) uint8 {
	for digits, codes := range oddUnits {
		if currency != "" && strings.Contains(codes, currency) {
			return uint8(digits)
		}
	}
	return 2
}

// common returns the one currency of the amounts; those that state none are in it
// too. The error is of code invalid.
func common(currency string, amounts ...crm.Value) (string, error) {
	for _, v := range amounts {
		c := v.Currency()
		switch {
		case c == "" || c == currency:
		case currency == "":
			currency = c
		default:
			return "", &crm.Error{Code: crm.CodeInvalid, Item: "currency", Message: "there are amounts in " + currency + " and in " + c + "; a document has one currency"}
		}
	}
	return currency, nil
}

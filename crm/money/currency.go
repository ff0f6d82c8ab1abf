// Package money converts and compares amounts in different currencies. See docs/internals/design/0060-currencies.md.
package money

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// RateEntity is the entity of exchange rates. The default of its BaseField is the company's currency.
const (
	RateEntity = "exchange_rate"
	BaseField  = field.Base
)

// CompanyCurrency returns the company's currency, or "" if it is not set.
func CompanyCurrency(s *crm.Schema) string {
	if e := s.Entity(RateEntity); e != nil && e.Field(BaseField) != nil && IsCurrency(e.Field(BaseField).Default) {
		return e.Field(BaseField).Default
	}
	return ""
}

// IsCurrency reports whether s has the form of an ISO 4217 code.
func IsCurrency(s string) bool {
	return len(s) == 3 && !strings.ContainsFunc(s, func(r rune) bool { return r < 'A' || r > 'Z' })
}

// OrIn returns v with the given currency if it is a number without one, and otherwise v.
func OrIn(v crm.Value, currency string) crm.Value {
	if v.Kind() != crm.Decimal && v.Kind() != crm.Integer || v.Currency() != "" || currency == "" {
		return v
	}
	return crm.DecimalValue(v.Int(), v.Scale(), currency)
}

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

// IsInMinorUnits reports whether an amount is a whole number of its currency's minor units.
func IsInMinorUnits(v crm.Value) bool { return trimZeros(v).Scale() <= MinorDigits(v.Currency()) }

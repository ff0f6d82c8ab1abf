package cli

import (
	"encoding/json"
	"math/big"
	"strings"

	"github.com/tradepost-crm/tradepost/crm/money"
)

// FormatMoney formats a JSON amount for display: rounded half away from zero to the currency's minor unit,
// with thousands separators. ok is false if raw is not an amount with a currency.
func FormatMoney(raw json.RawMessage) (text string, ok bool) {
	var m struct{ Amount, Currency string }
	if len(raw) == 0 || raw[0] != '{' || json.Unmarshal(raw, &m) != nil || m.Currency == "" {
		return "", false
	}
	amount, ok := new(big.Rat).SetString(m.Amount)
	if !ok {
		return "", false
	}
	return GroupDigits(amount.FloatString(int(money.MinorDigits(m.Currency)))) + " " + m.Currency, true
}

// GroupDigits inserts commas as thousands separators into a plain decimal number.
func GroupDigits(number string) string {
	sign, digits := "", number
	if strings.HasPrefix(digits, "-") {
		sign, digits = "-", digits[1:]
	}
	integerPart, fraction, _ := strings.Cut(digits, ".")
	out := sign
	for i, d := range integerPart {
		if i > 0 && (len(integerPart)-i)%3 == 0 {
			out += ","
		}
		out += string(d)
	}
	if fraction != "" {
		out += "." + fraction
	}
	return out
}

package crm

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"
)

// String formats the value for display and for CSV files. A decimal has a point and, for money, a currency
// ("12.50 EUR"). Dates and instants use ISO 8601, set elements are joined by ";", and an address is one
// line.
func (v Value) String() string {
	switch v.kind {
	case Integer:
		return strconv.FormatInt(v.num, 10)
	case Decimal:
		if v.str != "" {
			return v.Number() + " " + v.str
		}
		return v.Number()
	case Bool:
		return strconv.FormatBool(v.num != 0)
	case Date:
		return v.Time().Format("2006-01-02")
	case Instant:
		return v.Time().Format("2006-01-02T15:04:05.000Z")
	case Choices:
		return strings.Join(v.set, ";")
	case Link:
		return v.Link().String()
	case Address:
		return v.Address().oneLine()
	case Encrypted:
		return "encrypted"
	case File:
		return base64.StdEncoding.EncodeToString([]byte(v.str))
	}
	return v.str
}

func (a PostalAddress) oneLine() string {
	var parts []string
	for _, p := range []string{a.Street, strings.TrimSpace(a.PostalCode + " " + a.City), a.State, a.Country} {
		if p != "" {
			parts = append(parts, p)
		}
	}
	return strings.Join(parts, ", ")
}

// Number returns an Integer's or Decimal's digits without a currency.
func (v Value) Number() string {
	if v.kind != Decimal || v.scale == 0 {
		return strconv.FormatInt(v.num, 10)
	}
	s := strconv.FormatUint(absU64(v.num), 10)
	if pad := int(v.scale) + 1 - len(s); pad > 0 {
		s = strings.Repeat("0", pad) + s
	}
	s = s[:len(s)-int(v.scale)] + "." + s[len(s)-int(v.scale):]
	if v.num < 0 {
		return "-" + s
	}
	return s
}

type encryptedJSON struct {
	Encrypted []byte `json:"encrypted"`
}

type moneyJSON struct {
	Amount   string `json:"amount"`
	Currency string `json:"currency"`
}

// MarshalJSON encodes the value for the API. Integers are numbers, decimals are strings so that clients do
// not parse them as floats, money is {"amount","currency"}, sets are arrays and addresses are objects. An
// encrypted value is an object with the ciphertext in base64, so that a parked edit can be reapplied.
func (v Value) MarshalJSON() ([]byte, error) {
	if v.IsNull() {
		return []byte("null"), nil
	}
	switch v.kind {
	case Integer, Bool:
		return []byte(v.String()), nil
	case Decimal:
		if v.str != "" {
			return json.Marshal(moneyJSON{v.Number(), v.str})
		}
		return json.Marshal(v.Number())
	case Choices:
		return json.Marshal(v.set)
	case Address:
		return json.Marshal(v.Address())
	case Encrypted:
		return json.Marshal(encryptedJSON{v.Encrypted()})
	}
	return json.Marshal(v.String())
}

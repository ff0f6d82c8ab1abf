package rule

import (
	"math/big"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
)

func isNumber(v crm.Value) bool { return v.Kind() == crm.Integer || v.Kind() == crm.Decimal }

// withoutCurrency returns a number as a Decimal without its currency.
func withoutCurrency(v crm.Value) crm.Value { return crm.DecimalValue(v.Int(), v.Scale(), "") }

// commonCurrency returns the currency of v + w and reports whether the two are compatible. A plain number
// takes the other operand's currency.
func commonCurrency(v, w crm.Value) (string, bool) {
	a, b := v.Currency(), w.Currency()
	if a == "" {
		return b, true
	}
	return a, b == "" || a == b
}

// add returns v + w, or v - w if subtract is set. Like the other operations in this file, it returns Null
// on overflow or for incompatible currencies.
func add(v, w crm.Value, subtract bool) crm.Value {
	currency, ok := commonCurrency(v, w)
	if !ok {
		return crm.Value{}
	}
	scale := int(max(v.Scale(), w.Scale()))
	a, b := scaled(v, scale), scaled(w, scale)
	if subtract {
		b.Neg(b)
	}
	return numberValue(a.Add(a, b), scale, currency, v.Kind() == crm.Integer && w.Kind() == crm.Integer)
}

func scaled(v crm.Value, scale int) *big.Int {
	n := big.NewInt(v.Int())
	return n.Mul(n, decimal.Pow10(scale-int(v.Scale())))
}

func multiply(v, w crm.Value) crm.Value {
	if v.Currency() != "" && w.Currency() != "" {
		return crm.Value{}
	}
	n := big.NewInt(v.Int())
	scale, bothIntegers := int(v.Scale())+int(w.Scale()), v.Kind() == crm.Integer && w.Kind() == crm.Integer
	return numberValue(n.Mul(n, big.NewInt(w.Int())), scale, v.Currency()+w.Currency(), bothIntegers)
}

// divide returns v / w rounded to crm.MaxScale decimal places. Dividing two amounts in the same currency
// gives a plain number.
func divide(v, w crm.Value) crm.Value {
	currency := v.Currency()
	if w.Currency() != "" {
		if w.Currency() != currency {
			return crm.Value{}
		}
		currency = ""
	}
	if w.Int() == 0 {
		return crm.Value{}
	}
	n, d := scaled(v, crm.MaxScale+int(w.Scale())), scaled(w, int(w.Scale()))
	if d.Sign() < 0 {
		n.Neg(n)
		d.Neg(d)
	}
	return numberValue(decimal.HalfAway(n, d), crm.MaxScale, currency, false)
}

// round rounds v to the given number of decimal places, with ties away from zero.
func round(v crm.Value, digits int64) crm.Value {
	if digits < 0 || digits > crm.MaxScale {
		return crm.Value{}
	}
	extraDigits := int(v.Scale()) - int(digits)
	if extraDigits <= 0 {
		return v
	}
	return numberValue(decimal.HalfAway(big.NewInt(v.Int()), decimal.Pow10(extraDigits)), int(digits), v.Currency(), false)
}

// numberValue converts n × 10^-scale to a value without trailing zeros: an Integer if asInteger is set,
// and otherwise a Decimal. A currency amount with a fraction keeps at least two decimal places.
func numberValue(n *big.Int, scale int, currency string, asInteger bool) crm.Value {
	if extraDigits := scale - crm.MaxScale; extraDigits > 0 {
		n, scale = decimal.HalfAway(n, decimal.Pow10(extraDigits)), crm.MaxScale
	}
	for ten, q, r := decimal.Pow10(1), new(big.Int), new(big.Int); scale > 0; scale-- {
		if q.QuoRem(n, ten, r); r.Sign() != 0 {
			break
		}
		n.Set(q)
	}
	if currency != "" && scale == 1 {
		n, scale = n.Mul(n, decimal.Pow10(1)), 2
	}
	switch {
	case !n.IsInt64():
		return crm.Value{}
	case asInteger:
		return crm.IntegerValue(n.Int64())
	}
	return crm.DecimalValue(n.Int64(), uint8(scale), currency)
}

// toInt returns v as an int64 and reports whether it is a whole number.
func toInt(v crm.Value) (int64, bool) {
	q, r := new(big.Int).QuoRem(big.NewInt(v.Int()), decimal.Pow10(int(v.Scale())), new(big.Int))
	return q.Int64(), isNumber(v) && r.Sign() == 0
}

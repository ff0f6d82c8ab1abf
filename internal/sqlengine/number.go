package sqlengine

import (
	"bytes"
	"math"
	"strconv"

	"github.com/cockroachdb/apd/v3"
	"modernc.org/sqlite"
)

const (
	maxDigits      = 400 // of a Numeric; also bounds its magnitude
	magnitudeBias  = 500 // makes every magnitude a number of three digits
	quotientDigits = 20  // a quotient has this many decimal places, and at least this many significant digits
)

// NumericValue returns the Value of unscaled × 10^-scale.
//
// SQLite has no exact decimals, so a Numeric is text whose byte order is the order of the numbers, and in which
// equal numbers are identical. Zero is "O". A positive number is "P", the position of its decimal point, and its
// digits without trailing zeros. A negative number is "N", the nines' complement of the same, and "~".
func NumericValue(unscaled int64, scale uint8) Value {
	return encodeNumeric(apd.New(unscaled, -int32(scale)))
}

func encodeNumeric(d *apd.Decimal) Value {
	if d.IsZero() {
		return "O"
	}
	b := d.Coeff.Append(append(make([]byte, 0, 32), "P000"...), 10)
	magnitude := len(b) - 4 + int(d.Exponent)
	if b = bytes.TrimRight(b, "0"); max(len(b)-4, magnitude, -magnitude) > maxDigits {
		outOfRange(Numeric)
	}
	strconv.AppendInt(b[:1], int64(magnitude+magnitudeBias), 10)
	if d.Negative {
		complement(b[1:])
		b[0] = 'N'
		b = append(b, '~')
	}
	return string(b)
}

func decodeNumeric(v Value) *apd.Decimal {
	d, s := new(apd.Decimal), v.(string)
	switch s[0] {
	case 'O':
		return d
	case 'N':
		b := []byte(s[:len(s)-1])
		complement(b[1:])
		d.Negative, s = true, string(b)
	}
	magnitude, _ := strconv.Atoi(s[1:4]) // encodeNumeric wrote it
	d.Coeff.SetString(s[4:], 10)
	d.Exponent = int32(magnitude - magnitudeBias - len(s[4:]))
	return d
}

func complement(digits []byte) {
	for i, c := range digits {
		digits[i] = '9' - c + '0'
	}
}

func checkNumeric(_ apd.Condition, err error) {
	if err != nil {
		outOfRange(Numeric)
	}
}

func checkDivisor(op string, isZero bool) {
	if isZero && (op == "/" || op == "%") {
		fail(stateDivisionByZero, "division by zero; divide by nullif(x, 0) to get NULL instead")
	}
}

func numericArithmetic(op string, x, y *apd.Decimal) Value {
	checkDivisor(op, y.IsZero())
	var d apd.Decimal
	switch exact := &apd.BaseContext; op {
	case "+":
		checkNumeric(exact.Add(&d, x, y))
	case "-":
		checkNumeric(exact.Sub(&d, x, y))
	case "*":
		checkNumeric(exact.Mul(&d, x, y))
	case "/":
		integerDigits := max(0, x.NumDigits()+int64(x.Exponent)-y.NumDigits()-int64(y.Exponent)+1)
		checkNumeric(exact.WithPrecision(uint32(integerDigits+quotientDigits)).Quo(&d, x, y))
	case "%":
		checkNumeric(exact.WithPrecision(3*maxDigits).Rem(&d, x, y))
	}
	return encodeNumeric(&d)
}

func bigintArithmetic(op string, x, y int64) Value {
	checkDivisor(op, y == 0)
	n, ok := int64(0), true
	switch op {
	case "+":
		n, ok = x+y, x+y > x == (y > 0)
	case "-":
		n, ok = x-y, x-y < x == (y > 0)
	case "*":
		n, ok = x*y, y == 0 || x*y/y == x && (x != math.MinInt64 || y != -1)
	case "/":
		n, ok = x/y, x != math.MinInt64 || y != -1
	case "%":
		n = x % y
	}
	if !ok {
		outOfRange(Bigint)
	}
	return n
}

func doubleArithmetic(op string, x, y float64) Value {
	checkDivisor(op, y == 0)
	switch op {
	case "+":
		return finite(x + y)
	case "-":
		return finite(x - y)
	case "*":
		return finite(x * y)
	case "/":
		return finite(x / y)
	}
	return finite(math.Mod(x, y))
}

// roundNumeric rounds to a number of decimal places, which may be negative. It does not use apd's Quantize,
// which ignores the mode for numbers that are much smaller than the last place.
func roundNumeric(v Value, places int64, mode apd.Rounder) Value {
	d, shift := decodeNumeric(v), int32(max(-2*maxDigits, min(places, 2*maxDigits)))
	d.Exponent += shift
	var whole, fraction apd.Decimal
	d.Modf(&whole, &fraction)
	if !fraction.IsZero() && mode.ShouldAddOne(&whole.Coeff, d.Negative, fraction.Abs(&fraction).Cmp(apd.New(5, -1))) {
		whole.Coeff.Add(&whole.Coeff, apd.NewBigInt(1))
	}
	whole.Exponent -= shift
	return encodeNumeric(&whole)
}

// fitNumeric implements a cast to numeric(precision, scale).
func fitNumeric(v Value, precision, scale int64) Value {
	v = roundNumeric(v, scale, apd.RoundHalfUp)
	if d := decodeNumeric(v); !d.IsZero() && d.NumDigits()+int64(d.Exponent) > precision-scale {
		outOfRange(Numeric)
	}
	return v
}

func (l *library) addNumberFunctions() {
	for _, op := range []string{"+", "-", "*", "/", "%"} {
		l.add(op, Bigint, func(a args) Value { return bigintArithmetic(op, a.int(0), a.int(1)) }, Bigint, Bigint)
		l.add(op, Numeric, func(a args) Value { return numericArithmetic(op, a.numeric(0), a.numeric(1)) }, Numeric, Numeric)
		l.add(op, Double, func(a args) Value { return doubleArithmetic(op, a.double(0), a.double(1)) }, Double, Double)
	}
	for name, mode := range map[string]apd.Rounder{"round": apd.RoundHalfUp, "trunc": apd.RoundDown, "floor": apd.RoundFloor, "ceil": apd.RoundCeiling} {
		l.add(name, Numeric, func(a args) Value { return roundNumeric(a.values[0], 0, mode) }, Numeric)
		l.add(name, Numeric, func(a args) Value { return roundNumeric(a.values[0], a.int(1), mode) }, Numeric, Bigint)
	}
	l.add("abs", Bigint, func(a args) Value { return bigintArithmetic("*", a.int(0), a.int(0)>>63|1) }, Bigint)
	l.add("abs", Numeric, func(a args) Value { return encodeNumeric(new(apd.Decimal).Abs(a.numeric(0))) }, Numeric)
	for name, f := range map[string]func(float64) float64{"round": math.RoundToEven, "trunc": math.Trunc, "floor": math.Floor, "ceil": math.Ceil,
		"abs": math.Abs, "sqrt": math.Sqrt, "ln": math.Log, "exp": math.Exp} {
		l.add(name, Double, func(a args) Value { return finite(f(a.double(0))) }, Double)
	}
	l.add("power", Double, func(a args) Value { return finite(math.Pow(a.double(0), a.double(1))) }, Double, Double)
	l.add("::numeric", Numeric, func(a args) Value { return fitNumeric(a.values[0], a.int(1), 0) }, Numeric, Bigint)
	l.add("::numeric", Numeric, func(a args) Value { return fitNumeric(a.values[0], a.int(1), a.int(2)) }, Numeric, Bigint, Bigint)
	l.byName["mod"], l.byName["ceiling"] = l.byName["%"], l.byName["ceil"]
}

// A numericSum is the state of an exact sum or average. It implements sqlite.AggregateFunction.
type numericSum struct {
	average bool
	sum     apd.Decimal
	count   int64
}

func (s *numericSum) Step(_ *sqlite.FunctionContext, row []Value) error {
	return s.update(row[0], apd.BaseContext.Add, 1)
}

func (s *numericSum) WindowInverse(_ *sqlite.FunctionContext, row []Value) error {
	return s.update(row[0], apd.BaseContext.Sub, -1)
}

func (s *numericSum) update(v Value, op func(d, x, y *apd.Decimal) (apd.Condition, error), count int64) (err error) {
	defer catch(&err)
	if v != nil {
		checkNumeric(op(&s.sum, &s.sum, decodeNumeric(v)))
		s.count += count
	}
	return nil
}

func (s *numericSum) WindowValue(*sqlite.FunctionContext) (v Value, err error) {
	defer catch(&err)
	switch {
	case s.count == 0:
		return nil, nil
	case s.average:
		return numericArithmetic("/", &s.sum, apd.New(s.count, 0)), nil
	}
	return encodeNumeric(&s.sum), nil
}

func (s *numericSum) Final(*sqlite.FunctionContext) {}

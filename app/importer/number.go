package importer

import (
	"cmp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
)

// A writtenNumber is a number as a cell shows it. Its value may depend on the decimal separator.
type writtenNumber struct {
	digits        string // with decimal and thousands separators
	exponent      int
	scientific    bool
	negative      bool
	percent       bool
	before, after string // currency symbols or codes
}

const (
	decimalDigits = "0123456789"
	maxExponent   = 400 // above the range of a float64
)

// scanNumber splits text such as "-1,265.50", "($12)", "12,50 kr", "100-", "15 %" or "1.5E-3".
func scanNumber(s string) (n writtenNumber, ok bool) {
	if isDigits(s) {
		return writtenNumber{digits: s}, true
	}
	start, end := strings.IndexAny(s, decimalDigits), strings.LastIndexAny(s, decimalDigits)+1
	if start < 0 {
		return n, false
	}
	if start > 0 && (s[start-1] == '.' || s[start-1] == ',') {
		if r, _ := utf8.DecodeLastRuneInString(s[:start-1]); !unicode.IsLetter(r) { // ".5", but not "Fr.5"
			start--
		}
	}
	before, after := s[:start], s[end:]
	n.digits = s[start:end]
	if i := strings.IndexAny(n.digits, "eE"); i >= 0 {
		exponent, err := strconv.Atoi(n.digits[i+1:])
		if err != nil || exponent < -maxExponent || exponent > maxExponent {
			return n, false
		}
		n.digits, n.exponent, n.scientific = n.digits[:i], exponent, true
	}
	for _, noCents := range []string{",-", ".-", ",–", ".–"} {
		if rest, ok := strings.CutPrefix(after, noCents); ok {
			n.digits, after = n.digits+noCents[:1]+"00", rest
		}
	}
	signs := 0
	if strings.Contains(before, "(") && strings.Contains(after, ")") {
		before, after = strings.Replace(before, "(", "", 1), strings.Replace(after, ")", "", 1)
		n.negative, signs = true, 1
	}
	keepSymbol := func(r rune) rune {
		switch {
		case r == '-' || r == '−' || r == '+':
			n.negative = r != '+'
			signs++
		case r == '%' && !n.percent:
			n.percent = true
		case !unicode.IsSpace(r):
			return r
		}
		return -1
	}
	n.before, n.after = strings.Map(keepSymbol, before), strings.Map(keepSymbol, after)
	return n, signs <= 1 && !strings.Contains(after, "+") // "50+" is a range
}

func isDigits(s string) bool {
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return s != ""
}

// split returns the digits before and after a decimal separator. ok is false if the number is not well
// formed with that separator.
func (n writtenNumber) split(separator readings) (whole, fraction string, ok bool) {
	mark := "."
	if separator == decimalComma {
		mark = ","
	}
	whole, fraction, hasMark := strings.Cut(n.digits, mark)
	switch {
	case hasMark && !isDigits(fraction):
		return "", "", false
	case whole == "" || isDigits(whole):
		return whole, fraction, true
	}
	whole, ok = ungroup(whole)
	return whole, fraction, ok && !n.scientific
}

// ungroup removes the thousands separators from a whole number. With commas, it also accepts the Indian
// grouping, as in 12,34,567.
func ungroup(s string) (string, bool) {
	separator, _ := utf8.DecodeRuneInString(strings.TrimLeft(s, decimalDigits))
	if !strings.ContainsRune(".,'’ \u00a0\u2009\u202f", separator) || s[0] == '0' {
		return "", false
	}
	groups := strings.Split(s, string(separator))
	for i, g := range groups {
		short := i == 0 && len(g) < 3 || separator == ',' && len(g) == 2 && i < len(groups)-1 && len(groups[0]) < 3
		if !isDigits(g) || len(g) != 3 && !short {
			return "", false
		}
	}
	return strings.Join(groups, ""), true
}

// separators returns the decimal separators with which the number is well formed.
func (n writtenNumber) separators() (valid readings) {
	for _, separator := range []readings{decimalPoint, decimalComma} {
		if _, _, ok := n.split(separator); ok {
			valid |= separator
		}
	}
	return valid
}

// hasMark reports whether the number contains a point or a comma.
func (n writtenNumber) hasMark() bool { return strings.ContainsAny(n.digits, ".,") }

// plain returns the number times 10^shift, with a decimal point and without thousands separators.
func (n writtenNumber) plain(separator readings, shift int) string {
	whole, fraction, _ := n.split(separator)
	if shift += n.exponent; shift != 0 {
		digits, point := whole+fraction, len(whole)+shift
		digits = strings.Repeat("0", max(-point, 0)) + digits + strings.Repeat("0", max(point-len(digits), 0))
		whole, fraction = digits[:max(point, 0)], digits[max(point, 0):]
	}
	s := cmp.Or(strings.TrimLeft(whole, "0"), "0")
	if fraction != "" {
		s += "." + fraction
	}
	if n.negative {
		return "-" + s
	}
	return s
}

// magnitude returns the approximate absolute value.
func (n writtenNumber) magnitude(separator readings) float64 {
	n.negative = false
	x, _ := strconv.ParseFloat(n.plain(separator, 0), 64) // out of range yields infinity
	return x
}

// significantDigits formats x with the digits that a spreadsheet keeps. Further digits are artifacts of
// binary floating point, as in 61.879999999999995.
func significantDigits(x float64) string {
	x, _ = strconv.ParseFloat(strconv.FormatFloat(x, 'e', maxExactDigits-1, 64), 64)
	return strconv.FormatFloat(x, 'f', -1, 64)
}

func decimalPlaces(s string) int {
	_, fraction, _ := strings.Cut(s, ".")
	return len(fraction)
}

// fitScale shortens a plain number that has more decimals than a field can store. It removes floating-point
// artifacts. It rounds only the number of a spreadsheet cell, which cannot hold a result such as 1/3
// exactly.
func fitScale(s string, typed bool) string {
	if decimalPlaces(s) <= crm.MaxScale {
		return s
	}
	if s = strings.TrimSuffix(strings.TrimRight(s, "0"), "."); decimalPlaces(s) <= crm.MaxScale {
		return s
	}
	x, _ := strconv.ParseFloat(s, 64) // out of range yields infinity, which no field accepts
	if s = significantDigits(x); typed && decimalPlaces(s) > crm.MaxScale {
		return fitScale(strconv.FormatFloat(x, 'f', crm.MaxScale, 64)+"0", false)
	}
	return s
}

// parseNumber parses the cell of an integer or decimal field.
func (o cellOptions) parseNumber(f *crm.Field, s string) (crm.Value, error) {
	notANumber := func() (crm.Value, error) {
		if f.Kind == crm.Integer {
			return crm.Value{}, cellError(s, "is not a whole number")
		}
		return crm.Value{}, cellError(s, "is not a number with at most %d decimals", crm.MaxScale)
	}
	n, ok := scanNumber(s)
	hasSymbol := n.before != "" || n.after != ""
	if !ok || n.separators() == 0 || n.percent && (f.Money || f.Kind == crm.Integer) || hasSymbol && !f.Money && !o.typed {
		return notANumber()
	}
	separator, err := o.separatorOf(n, s)
	if err != nil {
		return crm.Value{}, err
	}
	shift, err := o.percentShift(f, n, separator, s)
	if err != nil {
		return crm.Value{}, err
	}
	plain := fitScale(n.plain(separator, shift), o.typed)
	if f.Kind == crm.Integer {
		whole, fraction, _ := strings.Cut(plain, ".") // some programs write all numbers as floats
		i, err := strconv.ParseInt(whole, 10, 64)
		if err != nil || strings.Trim(fraction, "0") != "" {
			return notANumber()
		}
		return crm.IntegerValue(i), nil
	}
	v, ok := crm.ParseDecimal(plain)
	if !ok {
		return crm.Value{}, cellError(s, "%s", crm.DecimalProblem(plain))
	}
	if !f.Money {
		return v, nil
	}
	currency, err := o.currencyOf(n, s)
	return crm.DecimalValue(v.Int(), v.Scale(), currency), err
}

// separatorOf returns the decimal separator of n, which is written as s.
func (o cellOptions) separatorOf(n writtenNumber, s string) (readings, error) {
	if o.typed || !n.hasMark() {
		return decimalPoint, nil
	}
	valid := n.separators()
	switch settled := valid & o.readings; {
	case settled.single():
		return settled, nil
	case !valid.single():
		return 0, cellError(s, "can be %s or %s, and the file does not show which; set the decimal separator with --decimals point or --decimals comma",
			strings.TrimSuffix(strings.TrimRight(n.plain(n.markAsDecimal(), 0), "0"), "."), n.plain(separators&^n.markAsDecimal(), 0))
	case o.specified&separators != 0:
		return 0, cellError(s, "is not a number with a decimal %s", (o.specified & separators).name())
	}
	return valid, nil
}

// markAsDecimal returns the reading in which the number's only point or comma is the decimal separator.
func (n writtenNumber) markAsDecimal() readings {
	if strings.Contains(n.digits, ",") {
		return decimalComma
	}
	return decimalPoint
}

// percentShift returns the power of ten that converts n, which is written as s, to the unit of the field.
func (o cellOptions) percentShift(f *crm.Field, n writtenNumber, separator readings, s string) (int, error) {
	switch {
	case n.percent && !f.Percent:
		return -2, nil
	case n.percent || !f.Percent || o.readings&units == inPercent || n.magnitude(separator) == 0:
		return 0, nil
	case o.readings&units != asFraction && n.magnitude(separator) > 1: // it cannot be a fraction
		return 0, nil
	case o.readings&units != asFraction:
		return 0, cellError(s, "can be %s%% or %s%%, and the file does not show which; "+
			"set the format of percentages with --percentages fraction or --percentages percent",
			n.plain(separator, 2), n.plain(separator, 0))
	case n.magnitude(separator) > 1:
		return 0, cellError(s, "is not a fraction from 0 to 1; write a percentage as 15%%")
	}
	return 2, nil
}

// exportedNumber returns the value of a decimal field as text that an import cannot find ambiguous.
func exportedNumber(f *crm.Field, v crm.Value) string {
	s := v.Number()
	if n, _ := scanNumber(s); n.hasMark() && n.separators() == separators {
		if shorter, ok := strings.CutSuffix(s, "0"); ok {
			s = shorter
		} else {
			s += "0"
		}
	}
	switch {
	case v.Currency() != "":
		return s + " " + v.Currency()
	case resemblesFraction(f, v):
		return s + "%"
	}
	return s
}

// resemblesFraction reports whether v is a percentage above 0 and at most 1.
func resemblesFraction(f *crm.Field, v crm.Value) bool {
	if !f.Percent || v.Int() == 0 {
		return false
	}
	n, _ := scanNumber(v.Number())
	return n.magnitude(decimalPoint) <= 1
}

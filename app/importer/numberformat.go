package importer

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A numberFormat is what the number format of a spreadsheet cell (ECMA-376 part 1, §18.8.31) says about the
// meaning of its number. Rounding and thousands separators affect only the display.
type numberFormat struct {
	date, clock bool
	elapsed     bool // a duration, whose hours can exceed 23
	seconds     bool
	offset      string // UTC offset that follows the time, such as Z or +05:30; empty: none
	percent     bool   // the number is displayed times 100
	symbol      string // a currency symbol or code, or a percent sign that does not scale
	decimals    int    // minimum number of decimals
	mask        []rune // of an identifier such as 000-00-0000: literal text, zeroDigit and optionalDigit

	limit float64
	above *numberFormat // if not nil, the format of numbers above limit
}

// The digit placeholders in a mask. They are control characters, which a format cannot contain as text.
const (
	zeroDigit     = '\x00'
	optionalDigit = '\x01'
)

// builtinFormat returns a code that is equivalent to a built-in number format. The built-in currency formats
// display the currency of the computer that opens the file, so they name none.
func builtinFormat(id int) string {
	switch {
	case id == 2 || id == 4 || id == 7 || id == 8 || id == 39 || id == 40 || id == 43 || id == 44:
		return "0.00"
	case id == 9 || id == 10:
		return "0%"
	case id == 18 || id == 20 || id == 32:
		return "h:mm"
	case id == 19 || id == 21 || id == 33 || id == 45 || id == 47:
		return "h:mm:ss"
	case id == 46:
		return "[h]:mm:ss"
	case id >= 14 && id <= 22 || id >= 27 && id <= 36 || id >= 50 && id <= 58 || id >= 71 && id <= 81:
		return "yyyy-mm-dd"
	}
	return ""
}

// localeCurrencies maps a symbol that several currencies share and a Windows locale ID to the currency.
var localeCurrencies = map[string]string{
	"$-409": "USD", "$-1009": "CAD", "$-C0C": "CAD", "$-C09": "AUD", "$-1409": "NZD", "$-80A": "MXN", "¥-411": "JPY", "¥-804": "CNY",
	"kr-414": "NOK", "kr-814": "NOK", "kr-41D": "SEK", "kr.-406": "DKK",
}

// formatToken matches quoted text, a part in brackets, an escaped, padding or fill character, a keyword, or
// any other character.
var formatToken = regexp.MustCompile(`(?is)"[^"]*"|\[[^\]]*\]|[\\_*].|general|am/pm|a/p|e[+-]|.`)

// parseNumberFormat reads the first section of a format code, and the second if the first has an upper limit.
func parseNumberFormat(code string) *numberFormat {
	f, code := &numberFormat{}, code[:min(len(code), maxFormatBytes)]
	var literal strings.Builder
	hasLimit, hasMonth, afterPoint, quantity := false, false, false, false
	for _, at := range formatToken.FindAllStringIndex(code, -1) {
		token := code[at[0]:at[1]]
		if token == ";" {
			if hasLimit && strings.Count(code, "[<=") <= 2 { // a valid format has at most two conditions
				f.above = parseNumberFormat(code[at[1]:])
			}
			break
		}
		text := ""
		switch lower := strings.ToLower(token); {
		case token[0] == '"':
			text = strings.Trim(token, `"`)
		case token[0] == '\\':
			text = token[1:]
		case strings.HasPrefix(token, "[$"):
			tag := strings.TrimSuffix(token[2:], "]")
			if text = localeCurrencies[tag]; text == "" {
				text, _, _ = strings.Cut(tag, "-")
			}
		case strings.HasPrefix(token, "[<="):
			limit, err := strconv.ParseFloat(strings.Trim(token, "[<=]"), 64)
			f.limit, hasLimit = limit, err == nil
		case token[0] == '[':
			f.elapsed = f.elapsed || strings.Trim(lower, "[hms]") == ""
		case token[0] == '_' || token[0] == '*' || token == "@":
		case lower == "y" || lower == "d":
			f.date, text = true, token
		case lower == "m":
			hasMonth, text = true, token
		case lower == "h" || lower == "s" || lower == "am/pm" || lower == "a/p":
			f.clock, f.seconds, text = true, f.seconds || lower == "s", token
		case token == "%":
			f.percent = true
		case token == "0" && afterPoint:
			f.decimals++
		case token == "0":
			f.mask = append(f.mask, zeroDigit)
		case token == "#" || lower == "general":
			f.mask = append(f.mask, optionalDigit)
		case token == "." || token == "," || token == "?" || lower == "e+" || lower == "e-":
			quantity, afterPoint = true, token == "."
		default:
			text = token
		}
		literal.WriteString(text)
		f.mask = append(f.mask, []rune(text)...)
	}
	hasDigits := slices.ContainsFunc(f.mask, isPlaceholder) // then letters are text, as in 0.00 USD
	f.date = !hasDigits && (f.date || hasMonth && !f.clock && !f.elapsed)
	f.clock = f.clock && !hasDigits
	text := strings.Trim(literal.String(), " \u00a0()-+")
	if m := offsetSuffix.FindStringSubmatch(text); m != nil {
		f.offset = cmp.Or(m[1], "Z")
	}
	// Text before a whole number, as in "INV-"0000 or "R"0000, is part of an identifier.
	padded := strings.Contains(string(f.mask), string([]rune{zeroDigit, zeroDigit}))
	if text == "%" || (quantity || !padded) && (isCurrencyCode(text) || len(currenciesOf(text)) > 0) && !strings.Contains(literal.String(), text+"-") {
		f.symbol = text
	}
	hasUnit := !padded && slices.IndexFunc(f.mask, isPlaceholder) == 0 && strings.Trim(text, " -/") != "" // as in 0" kg"
	if quantity || hasUnit || f.symbol != "" || !hasDigits {
		f.mask = nil
	}
	return f
}

// maxFormatBytes exceeds the length that spreadsheet programs allow for a format.
const maxFormatBytes = 1024

func isPlaceholder(r rune) bool { return r == zeroDigit || r == optionalDigit }

// text converts the stored number of a cell to text. typed is false for dates and times, whose text needs no
// special treatment. A number whose last digits were lost is returned in scientific notation.
func (f *numberFormat) text(stored string, date1904 bool) (text string, typed bool) {
	x, err := strconv.ParseFloat(stored, 64)
	if err != nil || math.IsNaN(x) || math.IsInf(x, 0) {
		return "#NUM!", true
	}
	if f.above != nil && x > f.limit {
		return f.above.text(stored, date1904)
	}
	if (f.date || f.clock || f.elapsed) && math.Abs(x) <= maxDateSerial {
		return f.timeText(x, date1904), false
	}
	number := significantDigits(x)
	if math.Abs(x) >= 1e15 {
		if !isDigits(stored) || len(strings.TrimRight(stored, "0")) <= maxExactDigits {
			return strconv.FormatFloat(x, 'E', -1, 64), true
		}
		number = stored // written by a program that keeps all digits
	}
	switch {
	case f.percent:
		return significantDigits(x*100) + "%", true
	case f.mask != nil && isDigits(number):
		return f.applyMask(number), true
	}
	if missing := f.decimals - decimalPlaces(number); missing > 0 {
		if missing == f.decimals {
			number += "."
		}
		number += strings.Repeat("0", missing)
	}
	if f.symbol == "" || f.symbol == "%" {
		return number + f.symbol, true
	}
	return number + " " + f.symbol, true
}

// applyMask fills the placeholders from the right. The first placeholder takes all remaining digits.
func (f *numberFormat) applyMask(digits string) string {
	placeholders := 0
	for _, r := range f.mask {
		if isPlaceholder(r) {
			placeholders++
		}
	}
	var out strings.Builder
	for _, r := range f.mask {
		if !isPlaceholder(r) {
			out.WriteRune(r)
			continue
		}
		if placeholders--; len(digits) > placeholders {
			out.WriteString(digits[:len(digits)-placeholders])
			digits = digits[len(digits)-placeholders:]
		} else if r == zeroDigit {
			out.WriteByte('0')
		}
	}
	return strings.TrimSpace(out.String())
}

const (
	maxDateSerial = 2958465 // 9999-12-31
	secondsPerDay = 24 * 60 * 60
)

// timeText converts a serial number, which counts days, to ISO 8601.
func (f *numberFormat) timeText(serial float64, date1904 bool) string {
	seconds := int64(math.Round(serial * secondsPerDay))
	if f.elapsed || serial >= 0 && serial < 1 && !(f.date && date1904) {
		sign := ""
		if seconds < 0 {
			sign, seconds = "-", -seconds
		}
		text := fmt.Sprintf("%s%02d:%02d", sign, seconds/3600, seconds/60%60)
		if f.seconds || seconds%60 != 0 {
			text += fmt.Sprintf(":%02d", seconds%60)
		}
		return text
	}
	epoch := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
	switch {
	case date1904:
		epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	case serial >= 60 && serial < 61: // the 1900 date system counts this day, which did not exist
		return "1900-02-29"
	case serial > 0 && serial < 60:
		epoch = epoch.AddDate(0, 0, 1)
	}
	t := time.Unix(epoch.Unix()+seconds, 0).UTC()
	switch {
	case f.offset != "":
		return t.Format("2006-01-02T15:04:05") + f.offset
	case seconds%secondsPerDay == 0:
		return t.Format(time.DateOnly)
	}
	return t.Format(time.DateTime)
}

// offsetSuffix matches the UTC offset at the end of the literal text of a time format.
var offsetSuffix = regexp.MustCompile(`(?:Z|UTC([+-]\d\d:\d\d)?)$`)

package importer

import (
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// valueFormats describes how a file writes numbers and dates. "" means unknown, in which case ambiguous
// cells are rejected.
type valueFormats struct {
	dates    string // api.DayFirst, api.MonthFirst or api.YearFirst
	decimals string // api.DecimalPoint or api.DecimalComma
}

// normalize converts a cell to the format of crm.Field.ParseText. Unrecognized text is returned unchanged.
func (formats valueFormats) normalize(k crm.Kind, s string) string {
	switch k {
	case crm.Integer:
		s = formats.normalizeNumber(s)
		if intPart, decimals, ok := strings.Cut(s, "."); ok && intPart != "" && strings.Trim(decimals, "0") == "" {
			return intPart // some programs write all numbers as floats
		}
		return s
	case crm.Decimal:
		return formats.normalizeNumber(s)
	case crm.Date, crm.Instant:
		if t, ok := formats.normalizeDate(s); ok {
			return t
		}
	}
	return s
}

// normalizeNumber removes thousands separators, turns a decimal comma into a point, and turns
// accounting-style parentheses into a minus sign.
func (formats valueFormats) normalizeNumber(s string) string {
	if inner, ok := strings.CutPrefix(s, "("); ok && strings.HasSuffix(inner, ")") {
		s = "-" + strings.TrimSuffix(inner, ")")
	}
	switch {
	case formats.decimals == api.DecimalComma && canBeThousandsSeparator(s, ".", ","):
		return strings.NewReplacer(".", "", "'", "", " ", "", "\u00a0", "", "\u202f", "", ",", ".").Replace(s)
	case formats.decimals == api.DecimalPoint && canBeThousandsSeparator(s, ",", "."):
		return strings.NewReplacer(",", "", "'", "", "\u00a0", "", "\u202f", "").Replace(s)
	}
	return s
}

// canBeThousandsSeparator reports whether separator can be a thousands separator in s. That holds for
// 1,270 but not for 1,27, where the comma must be a decimal separator.
func canBeThousandsSeparator(s, separator, decimal string) bool {
	intPart, decimals, _ := strings.Cut(s, decimal)
	i := strings.LastIndex(intPart, separator)
	last := intPart[i+1:]
	return !strings.Contains(decimals, separator) && (i < 0 || len(last)-len(strings.TrimLeft(last, "0123456789")) == 3)
}

// normalizeDate converts a date that starts with the day or month, and its optional time, to the form
// "2006-01-02 15:04:05". It returns false if s is not such a date or the date order is unknown.
func (formats valueFormats) normalizeDate(s string) (string, bool) {
	day, clock, _ := strings.Cut(strings.TrimSpace(s), " ")
	p := dateParts(day)
	if p == nil || formats.dates == api.YearFirst || formats.dates == "" {
		return "", false
	}
	if formats.dates == api.MonthFirst {
		p[0], p[1] = p[1], p[0]
	}
	if len(p[2]) == 2 { // as in POSIX, 69 to 99 mean 1969 to 1999, and 00 to 68 mean 2000 to 2068
		p[2] = "20" + p[2]
		if p[2] >= "2069" {
			p[2] = "19" + p[2][2:]
		}
	}
	out := p[2] + "-" + padTwoDigits(p[1]) + "-" + padTwoDigits(p[0])
	if clock == "" {
		return out, true
	}
	for _, layout := range []string{"15:04", "15:04:05", "3:04 PM", "3:04:05 PM", "3:04PM", "3:04:05PM"} {
		if t, err := time.Parse(layout, strings.ToUpper(strings.TrimSpace(clock))); err == nil {
			return out + " " + t.Format(time.TimeOnly), true
		}
	}
	return "", false
}

func padTwoDigits(s string) string {
	if len(s) == 1 {
		return "0" + s
	}
	return s
}

// dateParts splits a date that ends with the year. It returns nil if s is not such a date.
func dateParts(s string) []string {
	i := strings.IndexAny(s, "/.-")
	if i < 1 || i > 2 {
		return nil
	}
	p := strings.Split(s, s[i:i+1])
	if len(p) != 3 || len(p[1]) < 1 || len(p[1]) > 2 || len(p[2]) != 2 && len(p[2]) != 4 || strings.Trim(s, "0123456789/.-") != "" {
		return nil
	}
	return p
}

// formatStats collects evidence of a file's number and date formats.
type formatStats struct {
	dayFirst, monthFirst, dateCells int // numbers of cells that can only be day-first, that can only be month-first, and that are dates ending with the year
	decimalComma, decimalPoint      int
	dottedDates                     bool // some dates use dots, as in 3.4.2026
}

// observe adds a cell to the statistics.
func (stats *formatStats) observe(k crm.Kind, s string) {
	switch k {
	case crm.Date, crm.Instant:
		day, _, _ := strings.Cut(strings.TrimSpace(s), " ")
		p := dateParts(day)
		if p == nil {
			return
		}
		stats.dateCells++
		stats.dottedDates = stats.dottedDates || strings.Contains(day, ".")
		switch {
		case padTwoDigits(p[0]) > "12":
			stats.dayFirst++
		case padTwoDigits(p[1]) > "12":
			stats.monthFirst++
		}
	case crm.Integer, crm.Decimal:
		comma, point := strings.LastIndexByte(s, ','), strings.LastIndexByte(s, '.')
		trailingDigits := len(strings.TrimRight(s, " ABCDEFGHIJKLMNOPQRSTUVWXYZ€$£")) - 1 - max(comma, point)
		switch {
		case comma < 0 && point < 0:
		case comma > point && (point >= 0 || trailingDigits != 3 || strings.HasPrefix(s, "0,")):
			stats.decimalComma++
		case point > comma && (comma >= 0 || trailingDigits != 3):
			stats.decimalPoint++
		}
	}
}

// infer fills in the formats that the spec omits, going by the majority of cells. unambiguous is false if
// the date order is a guess.
func (stats formatStats) infer(specified valueFormats) (formats valueFormats, unambiguous bool) {
	formats, unambiguous = specified, true
	if formats.decimals == "" && stats.decimalComma != stats.decimalPoint {
		formats.decimals = api.DecimalPoint
		if stats.decimalComma > stats.decimalPoint {
			formats.decimals = api.DecimalComma
		}
	}
	if formats.dates != "" || stats.dateCells == 0 {
		return formats, true
	}
	switch {
	case stats.dayFirst > stats.monthFirst || stats.dayFirst == stats.monthFirst && (stats.dottedDates || formats.decimals == api.DecimalComma):
		formats.dates = api.DayFirst
	case stats.monthFirst > stats.dayFirst:
		formats.dates = api.MonthFirst
	default:
		formats.dates = api.DayFirst
	}
	return formats, stats.dottedDates || stats.dayFirst != stats.monthFirst
}

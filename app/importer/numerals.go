package importer

import (
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Numerals are how a file writes numbers and dates. What is "" is not known, and
// cells that can mean two things are refused.
type numerals struct {
	dates    string // DayFirst, MonthFirst or YearFirst
	decimals string // Point or Comma
}

// plain writes a cell as crm.Field.ParseText reads it. What it does not know it
// returns as it is.
func (n numerals) plain(k crm.Kind, s string) string {
	switch k {
	case crm.Integer:
		s = n.number(s)
		if whole, decimals, ok := strings.Cut(s, "."); ok && whole != "" && strings.Trim(decimals, "0") == "" {
			return whole // as programs write it that know floats only
		}
		return s
	case crm.Decimal:
		return n.number(s)
	case crm.Date, crm.Instant:
		if t, ok := n.date(s); ok {
			return t
		}
	}
	return s
}

// number takes away thousands marks, and brackets as accountants put them around what
// is negative.
func (n numerals) number(s string) string {
	if inner, ok := strings.CutPrefix(s, "("); ok && strings.HasSuffix(inner, ")") {
		s = "-" + strings.TrimSuffix(inner, ")")
	}
	switch {
	case n.decimals == api.DecimalComma && grouped(s, ".", ","):
		return strings.NewReplacer(".", "", "'", "", " ", "", "\u00a0", "", "\u202f", "", ",", ".").Replace(s)
	case n.decimals == api.DecimalPoint && grouped(s, ",", "."):
		return strings.NewReplacer(",", "", "'", "", "\u00a0", "", "\u202f", "").Replace(s)
	}
	return s
}

// grouped reports whether the marks in a number can be between thousands: 1,270 and not
// 1,27, which somebody has written with the other mark before its decimals.
func grouped(s, mark, decimal string) bool {
	whole, decimals, _ := strings.Cut(s, decimal)
	i := strings.LastIndex(whole, mark)
	last := whole[i+1:]
	return !strings.Contains(decimals, mark) && (i < 0 || len(last)-len(strings.TrimLeft(last, "0123456789")) == 3)
}

// date reads a date that begins with day or month, and the time behind it.
func (n numerals) date(s string) (string, bool) {
	day, clock, _ := strings.Cut(strings.TrimSpace(s), " ")
	p := dateParts(day)
	if p == nil || n.dates == api.YearFirst || n.dates == "" {
		return "", false
	}
	if n.dates == api.MonthFirst {
		p[0], p[1] = p[1], p[0]
	}
	if len(p[2]) == 2 { // as POSIX has it
		p[2] = "20" + p[2]
		if p[2] >= "2069" {
			p[2] = "19" + p[2][2:]
		}
	}
	out := p[2] + "-" + two(p[1]) + "-" + two(p[0])
	if clock == "" {
		return out, true
	}
	for _, form := range []string{"15:04", "15:04:05", "3:04 PM", "3:04:05 PM", "3:04PM", "3:04:05PM"} {
		if t, err := time.Parse(form, strings.ToUpper(strings.TrimSpace(clock))); err == nil {
			return out + " " + t.Format(time.TimeOnly), true
		}
	}
	return "", false
}

func two(s string) string {
	if len(s) == 1 {
		return "0" + s
	}
	return s
}

// dateParts cuts a date whose year stands last, nil if s is none.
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

// A habit is what the cells seen so far tell of a file's numerals.
type habit struct {
	dayFirst, monthFirst, dated int // cells
	comma, point                int
	pointed                     bool // dates with points, as 3.4.2026
}

// see takes note of a cell.
func (h *habit) see(k crm.Kind, s string) {
	switch k {
	case crm.Date, crm.Instant:
		day, _, _ := strings.Cut(strings.TrimSpace(s), " ")
		p := dateParts(day)
		if p == nil {
			return
		}
		h.dated++
		h.pointed = h.pointed || strings.Contains(day, ".")
		switch {
		case two(p[0]) > "12":
			h.dayFirst++
		case two(p[1]) > "12":
			h.monthFirst++
		}
	case crm.Integer, crm.Decimal:
		comma, point := strings.LastIndexByte(s, ','), strings.LastIndexByte(s, '.')
		tail := len(strings.TrimRight(s, " ABCDEFGHIJKLMNOPQRSTUVWXYZ€$£")) - 1 - max(comma, point)
		switch {
		case comma < 0 && point < 0:
		case comma > point && (point >= 0 || tail != 3 || strings.HasPrefix(s, "0,")):
			h.comma++
		case point > comma && (comma >= 0 || tail != 3):
			h.point++
		}
	}
}

// settle completes what a Spec says with what most cells tell. Sure is false if
// there are dates that are read by a guess.
func (h habit) settle(said numerals) (n numerals, sure bool) {
	n, sure = said, true
	if n.decimals == "" && h.comma != h.point {
		n.decimals = api.DecimalPoint
		if h.comma > h.point {
			n.decimals = api.DecimalComma
		}
	}
	if n.dates != "" || h.dated == 0 {
		return n, true
	}
	switch {
	case h.dayFirst > h.monthFirst || h.dayFirst == h.monthFirst && (h.pointed || n.decimals == api.DecimalComma):
		n.dates = api.DayFirst
	case h.monthFirst > h.dayFirst:
		n.dates = api.MonthFirst
	default:
		n.dates = api.DayFirst
	}
	return n, h.pointed || h.dayFirst != h.monthFirst
}

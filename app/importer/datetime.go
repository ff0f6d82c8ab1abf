package importer

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer/vobject"
	"github.com/tradepost-crm/tradepost/crm"
)

// A writtenTime is a date with an optional time of day, as a cell shows it. Its value may depend on the
// order of day, month and year.
type writtenTime struct {
	parts     [3]int // day, month and year, in the order of the cell
	widths    [3]int // digits of each part; 0 for the name of a month
	separator byte   // between the parts
	hasClock  bool
	clock     time.Duration // since midnight
	zone      string        // a UTC offset or the abbreviation of a time zone
}

var (
	clockPattern   = regexp.MustCompile(`^(\d\d?)(?::(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?)? *(?:([AP])\.? ?M\b\.?)? *(.*)$`)
	compactPattern = regexp.MustCompile(`^(\d{8})T(\d\d)(\d\d)(\d\d)`)
	offsetPattern  = regexp.MustCompile(`^(?:UTC|GMT)? ?([+-])(\d\d?)(?::?([0-5]\d))?(?: [A-Z]+| \(.*\))?$`)
	dateSeparators = strings.NewReplacer("\u00a0", " ", "\u202f", " ", "年", "/", "月", "/", "日", " ")
)

// scanTime splits text such as "2015-03-14 21:30+02", "3/14/15 9:30 PM", "22-Apr-15" or "April 22nd, 2015".
func scanTime(s string) (w writtenTime, ok bool) {
	s = strings.ToUpper(dateSeparators.Replace(s))
	if len(s) > 8 && s[8] == 'T' {
		s = compactPattern.ReplaceAllString(s, "$1 $2:$3:$4")
	}
	rest, ok := w.scanDate(s)
	if rest = strings.TrimLeft(rest, " ,."); !ok || rest == "" {
		return w, ok
	}
	return w, w.scanClock(strings.TrimLeft(strings.TrimPrefix(rest, "AT "), "T "))
}

// scanDate reads the date at the start of s, which is in upper case, and returns the rest.
func (w *writtenTime) scanDate(s string) (rest string, ok bool) {
	for n := 0; n < len(w.parts); {
		if n == 1 && w.separator == 0 && s != "" {
			w.separator = s[0]
		}
		if n > 0 {
			s = strings.TrimLeft(s, " -/.,")
		}
		digits := s[:len(s)-len(strings.TrimLeft(s, decimalDigits))]
		word := s[:len(s)-len(strings.TrimLeft(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))]
		s = s[len(digits)+len(word):]
		number, _ := strconv.Atoi(digits)
		switch {
		case len(digits) == 8 && n == 0:
			w.parts, w.widths = [3]int{number / 10000, number / 100 % 100, number % 100}, [3]int{4, 2, 2}
			return s, true
		case digits != "":
			w.parts[n], w.widths[n] = number, len(digits)
			n++
		case indexOfName(monthNames, word) >= 0:
			w.parts[n] = indexOfName(monthNames, word) + 1
			n++
		case n == 0 && indexOfName(weekdayNames, word) >= 0:
			s = strings.TrimLeft(s, " .,")
		case n == 0 || !slices.Contains([]string{"ST", "ND", "RD", "TH", "OF"}, word):
			return "", false
		}
	}
	return s, true
}

var (
	monthNames   = strings.Fields("JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER")
	weekdayNames = strings.Fields("MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY")
)

// indexOfName returns the index of the name that word spells or abbreviates, or -1.
func indexOfName(names []string, word string) int {
	return slices.IndexFunc(names, func(name string) bool { return len(word) >= 3 && strings.HasPrefix(name, word) })
}

// scanClock reads a time of day and its optional zone.
func (w *writtenTime) scanClock(s string) bool {
	m := clockPattern.FindStringSubmatch(s)
	if m == nil || m[2] == "" && m[5] == "" {
		return false
	}
	number := func(s string) time.Duration {
		n, _ := strconv.Atoi(s) // a missing part is 0
		return time.Duration(n)
	}
	hour, minute, second := number(m[1]), number(m[2]), number(m[3])
	if hour > 23 || minute > 59 || second > 59 || m[5] != "" && hour > 12 {
		return false
	}
	switch m[5] {
	case "A":
		hour %= 12
	case "P":
		hour = hour%12 + 12
	}
	w.hasClock, w.zone = true, m[6]
	w.clock = hour*time.Hour + minute*time.Minute + second*time.Second + number((m[4] + "000000000")[:9])
	_, isOffset := parseOffset(w.zone)
	return isOffset || len(w.zone) <= 5 && strings.Trim(w.zone, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == ""
}

// parseOffset parses a UTC offset such as Z, UTC, +02, +0530 or GMT-7.
func parseOffset(s string) (time.Duration, bool) {
	if s == "" || s == "Z" || s == "UTC" || s == "GMT" {
		return 0, s != ""
	}
	m := offsetPattern.FindStringSubmatch(s)
	if m == nil {
		return 0, false
	}
	offset, err := time.ParseDuration(m[1] + m[2] + "h" + cmp.Or(m[3], "0") + "m")
	return offset, err == nil && offset.Abs() <= 14*time.Hour
}

// selfEvident reports whether the order is clear from the shape of the date, whatever the file's other
// dates look like.
func (w writtenTime) selfEvident() bool { return w.widths[0] == 4 || slices.Contains(w.widths[:], 0) }

// orders returns the orders in which the date is valid. A two-digit year comes first only if column says
// so, or if the date looks like a shortened ISO 8601 date.
func (w writtenTime) orders(column readings, latest time.Time) (valid readings) {
	for _, order := range []readings{dayFirst, monthFirst, yearFirst} {
		if order == yearFirst && w.widths[0] != 4 && column&dateOrders != yearFirst && (w.separator != '-' || w.selfEvident()) {
			continue
		}
		if _, ok := w.date(order, latest); ok {
			valid |= order
		}
	}
	return valid
}

// date returns midnight UTC of the date, if it is valid in that order. A two-digit year gives the last such
// date that is not after latest.
func (w writtenTime) date(order readings, latest time.Time) (time.Time, bool) {
	d, m, y := 0, 1, 2
	switch order {
	case monthFirst:
		d, m = 1, 0
	case yearFirst:
		d, y = 2, 0
	}
	if w.widths[d] == 0 || w.widths[d] > 2 || w.widths[m] > 2 || w.widths[y] != 2 && (w.widths[y] != 4 || w.parts[y] < 1000) {
		return time.Time{}, false
	}
	year, month, day := w.parts[y], time.Month(w.parts[m]), w.parts[d]
	if w.widths[y] == 2 {
		if year += latest.Year() / 100 * 100; time.Date(year, month, day, 0, 0, 0, 0, time.UTC).After(latest) {
			year -= 100
		}
	}
	t := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	return t, t.Month() == month && t.Day() == day
}

// dates returns the distinct dates that w can mean in the given orders.
func (w writtenTime) dates(orders readings, latest time.Time) (out []time.Time) {
	for _, order := range []readings{dayFirst, monthFirst, yearFirst} {
		if orders&order == 0 {
			continue
		}
		if t, ok := w.date(order, latest); ok && !slices.ContainsFunc(out, t.Equal) {
			out = append(out, t)
		}
	}
	return out
}

// twoDigitYearsAhead is how many years into the future a two-digit year can reach, as in Unicode's ICU.
const twoDigitYearsAhead = 20

// parseTime parses the cell of a date or instant field. A date field takes the date as written, whatever
// time follows it.
func (o cellOptions) parseTime(f *crm.Field, s string) (crm.Value, error) {
	latest := o.today
	if !app.IsBirthDate(f) {
		latest = latest.AddDate(twoDigitYearsAhead, 0, 0)
	}
	w, ok := scanTime(s)
	valid := w.orders(o.readings, latest)
	switch {
	case (!ok || valid == 0) && f.Kind == crm.Date:
		return crm.Value{}, cellError(s, "is not a date; write it as 2026-11-21")
	case !ok || valid == 0:
		return crm.Value{}, cellError(s, "is not a date and time; write it as 2026-11-21 09:30")
	}
	day, err := o.dateOf(w, valid, latest, s)
	switch {
	case err != nil:
		return crm.Value{}, err
	case app.IsBirthDate(f) && day.After(latest):
		return crm.Value{}, cellError(s, "is in the future, so it is not a date of birth")
	case f.Kind == crm.Date:
		return crm.DateValue(day), nil
	}
	t, err := o.instantOf(w, day, s)
	return crm.InstantValue(t), err
}

// dateOf returns the date of w, which is written as s and is valid in the given orders.
func (o cellOptions) dateOf(w writtenTime, valid readings, latest time.Time, s string) (time.Time, error) {
	switch settled := valid & o.readings; {
	case settled&dayFirst != 0 && w.separator == '.': // no country writes the month first with periods
		valid = dayFirst
	case settled != 0:
		valid = settled
	case o.specified&(dayFirst|monthFirst) != 0 && !w.selfEvident():
		return time.Time{}, cellError(s, "is not a date in the order %s", (o.specified & dateOrders).name())
	}
	dates := w.dates(valid, latest)
	if len(dates) > 1 {
		return time.Time{}, cellError(s, "can be %s or %s, and the file does not show which; set the date format with --dates %s",
			dates[0].Format(time.DateOnly), dates[1].Format(time.DateOnly), strings.Join(valid.names(), " or --dates "))
	}
	return dates[0], nil
}

// instantOf returns the instant of w on a day. A date without a time means the start of that day.
func (o cellOptions) instantOf(w writtenTime, day time.Time, s string) (time.Time, error) {
	wall := day.Add(w.clock)
	if offset, ok := parseOffset(w.zone); ok {
		return wall.Add(-offset), nil
	}
	first, last, exists := vobject.Instants(wall, o.zone)
	switch {
	case !w.hasClock:
		return first, nil
	case !exists:
		return first, cellError(s, "does not exist in %s, because the clocks were set forward; correct it, or add its UTC offset", o.zone)
	case w.zone != "":
		for _, t := range []time.Time{first, last} {
			if name, _ := t.Zone(); name == w.zone {
				return t, nil
			}
		}
		return first, cellError(s, "is not a time in %s; replace %s with a UTC offset, or set the time zone with --zone", o.zone, w.zone)
	case !first.Equal(last):
		return first, cellError(s, "occurs twice in %s, because the clocks were set back; add %s or %s", o.zone, first.Format("-07:00"), last.Format("-07:00"))
	}
	return first, nil
}

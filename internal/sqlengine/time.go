package sqlengine

import (
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// LoadZone returns the time zone with an IANA name. It refuses abbreviations and offsets, to which PostgreSQL
// gives other meanings. The error is an *Error.
func LoadZone(name string) (*time.Location, error) {
	if strings.EqualFold(name, "UTC") || strings.EqualFold(name, "GMT") {
		return time.UTC, nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil || !strings.Contains(name, "/") {
		return nil, Errorf(StateInvalidValue, "unknown time zone %.60q; use UTC or a name such as Europe/Lisbon", name)
	}
	return zone, nil
}

// TimeOf returns a TimestampTZ in zone, or a Date or Timestamp in UTC.
func TimeOf(t Type, v Value, zone *time.Location) time.Time {
	switch t {
	case Date:
		return time.Unix(v.(int64)*86400, 0).UTC()
	case Timestamp:
		zone = time.UTC
	}
	return time.UnixMicro(v.(int64)).In(zone)
}

func offsetOf(t time.Time) time.Duration {
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second
}

// wallClock returns the time in UTC that has the same date and time of day as t.
func wallClock(t time.Time) time.Time { return t.Add(offsetOf(t)).UTC() }

// fromWallClock returns the value that has the date and time of day of wall. As in PostgreSQL, a time that
// occurs twice in zone is the later one, and a time that is skipped has the offset from before the change.
func fromWallClock(t Type, wall time.Time, zone *time.Location) Value {
	if wall.Year() < 1 || wall.Year() > 9999 {
		outOfRange(t)
	}
	switch t {
	case Date:
		return wall.Truncate(day).Unix() / 86400
	case Timestamp:
		return wall.UnixMicro()
	}
	offset := offsetOf(wall.Add(day).In(zone))
	if offsetOf(wall.Add(-offset).In(zone)) != offset {
		offset = offsetOf(wall.Add(-day).In(zone))
	}
	return wall.Add(-offset).UnixMicro()
}

func parseTime(t Type, text string, zone *time.Location) Value {
	s := strings.Replace(text, "T", " ", 1)
	for _, clock := range []string{"", " 15:04:05", " 15:04"} {
		for _, offset := range []string{"", "Z07", "Z07:00", "Z07:00:00", "Z0700", " Z07", " Z07:00"} {
			parsed, err := time.Parse(time.DateOnly+clock+offset, s)
			if err != nil {
				continue
			}
			if offset != "" {
				zone = time.FixedZone(parsed.Zone())
			}
			return fromWallClock(t, wallClock(parsed).Round(time.Microsecond), zone)
		}
	}
	panic(Errorf(stateInvalidText, "%.60q is not a valid %s; use the format 2026-01-31 or 2026-01-31 14:30:00+01", text, t))
}

// parseInterval parses whole numbers with units, such as "1 year 2 days".
func parseInterval(text string) (months, days, seconds int64) {
	words := strings.Fields(strings.ToLower(text))
	ok := len(words) > 0 && len(words) <= 14 && len(words)%2 == 0
	for ; ok && len(words) > 0; words = words[2:] {
		n, err := strconv.ParseInt(words[0], 10, 32)
		switch ok = err == nil; strings.TrimSuffix(words[1], "s") {
		case "year":
			months += 12 * n
		case "month", "mon":
			months += n
		case "week":
			days += 7 * n
		case "day":
			days += n
		case "hour":
			seconds += 3600 * n
		case "minute", "min":
			seconds += 60 * n
		case "second", "sec":
			seconds += n
		default:
			ok = false
		}
	}
	if !ok {
		fail(stateInvalidText, "%.60q is not a supported interval; use whole numbers with units, such as '1 month 2 days'", text)
	}
	return months, days, seconds
}

// addInterval adds months and days on the calendar of zone, and the rest as elapsed time. If the resulting
// month is too short, its last day is used.
func addInterval(t Type, v Value, text string, sign int64, zone *time.Location) Value {
	months, days, seconds := parseInterval(text)
	if months != 0 {
		start := wallClock(TimeOf(t, v, zone))
		end := start.AddDate(0, int(sign*months), 0)
		if end.Day() != start.Day() {
			end = end.AddDate(0, 0, -end.Day())
		}
		v = fromWallClock(t, end, zone)
	}
	if days != 0 {
		v = fromWallClock(t, wallClock(TimeOf(t, v, zone)).AddDate(0, 0, int(sign*days)), zone)
	}
	at := TimeOf(t, v, zone)
	return fromWallClock(t, time.Unix(at.Unix()+sign*seconds, int64(at.Nanosecond())).UTC(), time.UTC)
}

func addDays(date, days, sign int64) Value {
	if int64(int32(days)) != days {
		outOfRange(Date)
	}
	return fromWallClock(Date, TimeOf(Date, date+sign*days, nil), nil)
}

func quarter(t time.Time) int    { return (int(t.Month()) + 2) / 3 }
func isoWeekday(t time.Time) int { return (int(t.Weekday())+6)%7 + 1 }

func truncateTime(t Type, unit string, at time.Time) Value {
	truncateClock := func(d time.Duration) Value { return wallClock(at).Truncate(d).Add(-offsetOf(at)).UnixMicro() }
	y, m, d := at.Date()
	switch strings.ToLower(unit) {
	case "year":
		m, d = 1, 1
	case "quarter":
		m, d = time.Month(3*quarter(at)-2), 1
	case "month":
		d = 1
	case "week":
		d -= isoWeekday(at) - 1
	case "day":
	case "hour":
		return truncateClock(time.Hour)
	case "minute":
		return truncateClock(time.Minute)
	case "second":
		return truncateClock(time.Second)
	default:
		fail(StateUnsupported, "date_trunc does not support the unit %.60q", unit)
	}
	return fromWallClock(t, time.Date(y, m, d, 0, 0, 0, 0, time.UTC), at.Location())
}

func extract(field string, at time.Time) Value {
	var n int
	switch strings.ToLower(field) {
	case "year":
		n = at.Year()
	case "isoyear":
		n, _ = at.ISOWeek()
	case "quarter":
		n = quarter(at)
	case "month":
		n = int(at.Month())
	case "week":
		_, n = at.ISOWeek()
	case "day":
		n = at.Day()
	case "doy":
		n = at.YearDay()
	case "dow":
		n = int(at.Weekday())
	case "isodow":
		n = isoWeekday(at)
	case "hour":
		n = at.Hour()
	case "minute":
		n = at.Minute()
	case "second":
		return NumericValue(int64(at.Second()*1e6+at.Nanosecond()/1e3), 6)
	case "epoch":
		return NumericValue(at.UnixMicro(), 6)
	default:
		fail(StateUnsupported, "extract does not support the field %.60q", field)
	}
	return NumericValue(int64(n), 0)
}

var timePatterns = [][2]string{{"YYYY", "2006"}, {"MM", "01"}, {"DD", "02"}, {"HH24", "15"}, {"MI", "04"}, {"SS", "05"},
	{"-", "-"}, {"/", "/"}, {".", "."}, {":", ":"}, {" ", " "}}

func formatTime(at time.Time, pattern string) Value {
	var out []byte
next:
	for rest := strings.ToUpper(pattern); rest != ""; {
		for _, p := range timePatterns {
			if strings.HasPrefix(rest, p[0]) && !strings.HasPrefix(rest, "SSS") && !strings.HasPrefix(rest, "DDD") {
				out, rest = at.AppendFormat(out, p[1]), rest[len(p[0]):]
				continue next
			}
		}
		fail(StateUnsupported, "to_char does not support %.60q; use YYYY, MM, DD, HH24, MI and SS", rest)
	}
	return string(out)
}

func (l *library) addTimeFunctions() {
	l.add("-", Bigint, func(a args) Value { return a.int(0) - a.int(1) }, Date, Date)
	for op, sign := range map[string]int64{"+": 1, "-": -1} {
		l.add(op, Date, func(a args) Value { return addDays(a.int(0), a.int(1), sign) }, Date, Bigint)
		for _, t := range []Type{Timestamp, TimestampTZ} {
			l.add(op, t, func(a args) Value { return addInterval(t, a.values[0], a.text(1), sign, a.Zone) }, t, interval)
		}
	}
	for _, t := range []Type{Timestamp, TimestampTZ} { // these treat a date as a Timestamp
		l.add("extract", Numeric, func(a args) Value { return extract(a.text(0), a.time(1, t)) }, Text, t)
		l.add("date_part", Double, func(a args) Value { return castValue(extract(a.text(0), a.time(1, t)), Numeric, Double, nil) }, Text, t)
		l.add("date", Date, func(a args) Value { return castValue(a.values[0], t, Date, a.Zone) }, t)
	}
	for _, pair := range [][2]Type{{TimestampTZ, Timestamp}, {Timestamp, TimestampTZ}} { // and these as a TimestampTZ
		t, other := pair[0], pair[1]
		l.add("date_trunc", t, func(a args) Value { return truncateTime(t, a.text(0), a.time(1, t)) }, Text, t)
		l.add("to_char", Text, func(a args) Value { return formatTime(a.time(0, t), a.text(1)) }, t, Text)
		l.add("at time zone", other, func(a args) Value { return castValue(a.values[0], t, other, a.zones.get(a.text(1), LoadZone)) }, t, Text)
	}
	l.add("now", TimestampTZ, func(a args) Value { return a.Now.UnixMicro() })
	l.add("current_date", Date, func(a args) Value { return castValue(a.Now.UnixMicro(), TimestampTZ, Date, a.Zone) })
	l.add("localtimestamp", Timestamp, func(a args) Value { return castValue(a.Now.UnixMicro(), TimestampTZ, Timestamp, a.Zone) })
	l.byName["current_timestamp"] = l.byName["now"]
}

package sqlengine

import (
	"database/sql/driver"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/cockroachdb/apd/v3"
)

// A Value is nil for NULL, or has the representation of its Type. SQLite compares and sorts each
// representation in the order of the values.
type Value = driver.Value

// A Type is an SQL type.
type Type int

// The types, with their representations. A number or a time converts implicitly to a later type of its group.
const (
	Unknown Type = iota // a string literal, NULL or a parameter whose type depends on its use
	Boolean             // int64, 0 or 1
	Text                // string

	Bigint  // int64
	Numeric // see NumericValue
	Double  // float64, finite

	Date        // int64: days since 1970-01-01
	Timestamp   // int64: microseconds since 1970-01-01 00:00, without a zone
	TimestampTZ // int64: Unix microseconds

	interval // string; it can only be added to or subtracted from a time
)

var typeNames = [...]struct{ standard, internal string }{
	Unknown: {"unknown", "unknown"}, Boolean: {"boolean", "bool"}, Text: {"text", "text"},
	Bigint: {"bigint", "int8"}, Numeric: {"numeric", "numeric"}, Double: {"double precision", "float8"},
	Date: {"date", "date"}, Timestamp: {"timestamp without time zone", "timestamp"}, TimestampTZ: {"timestamp with time zone", "timestamptz"},
	interval: {"interval", "interval"},
}

func (t Type) String() string { return typeNames[t].standard }

func (t Type) isNumber() bool { return Bigint <= t && t <= Double }
func (t Type) isTime() bool   { return Date <= t && t <= TimestampTZ }

// widensTo reports whether t converts to u without a cast.
func (t Type) widensTo(u Type) bool {
	return t == u || t == Unknown || t < u && (t.isNumber() && u.isNumber() || t.isTime() && u.isTime())
}

// BoolValue returns the Value of a Boolean.
func BoolValue(b bool) Value {
	if b {
		return int64(1)
	}
	return int64(0)
}

// ParseValue parses PostgreSQL's text format. Dates and times must be in ISO 8601 format, and zone applies to a
// TimestampTZ without an offset. The error is an *Error.
func ParseValue(t Type, text string, zone *time.Location) (v Value, err error) {
	defer catch(&err)
	checkText(text)
	return parseValue(t, text, zone), nil
}

func checkText(s string) {
	if !utf8.ValidString(s) || strings.Contains(s, "\x00") {
		fail(stateInvalidText, "text must be UTF-8 without zero bytes")
	}
}

func parseValue(t Type, text string, zone *time.Location) Value {
	switch s := strings.TrimSpace(text); t {
	case Text:
		return text
	case interval:
		parseInterval(s)
		return s
	case Boolean:
		switch strings.ToLower(s) {
		case "t", "true", "y", "yes", "on", "1":
			return BoolValue(true)
		case "f", "false", "n", "no", "off", "0":
			return BoolValue(false)
		}
	case Bigint:
		if n, err := strconv.ParseInt(s, 10, 64); err == nil {
			return n
		}
	case Numeric:
		if len(s) > maxDigits {
			outOfRange(t)
		}
		if d, _, err := apd.NewFromString(s); err == nil && d.Form == apd.Finite {
			return encodeNumeric(d)
		}
	case Double:
		if f, err := strconv.ParseFloat(s, 64); err == nil {
			return finite(f)
		}
	default:
		return parseTime(t, s, zone)
	}
	panic(Errorf(stateInvalidText, "%.60q is not a valid %s", text, t))
}

// FormatValue returns a value that is not NULL in PostgreSQL's text format. zone applies to a TimestampTZ.
func FormatValue(t Type, v Value, zone *time.Location) string {
	switch t {
	case Boolean:
		return strconv.FormatBool(v.(int64) != 0)[:1]
	case Bigint:
		return strconv.FormatInt(v.(int64), 10)
	case Numeric:
		return decodeNumeric(v).Text('f')
	case Double:
		if f := math.Abs(v.(float64)); f != 0 && (f < 1e-4 || f >= 1e15) {
			return strconv.FormatFloat(v.(float64), 'e', -1, 64)
		}
		return strconv.FormatFloat(v.(float64), 'f', -1, 64)
	case Date:
		return TimeOf(t, v, zone).Format(time.DateOnly)
	case Timestamp:
		return TimeOf(t, v, zone).Format("2006-01-02 15:04:05.999999")
	case TimestampTZ:
		return strings.TrimSuffix(strings.TrimSuffix(TimeOf(t, v, zone).Format("2006-01-02 15:04:05.999999-07:00:00"), ":00"), ":00")
	}
	return v.(string)
}

func canCast(from, to Type) bool {
	return from == Text || to == Text || from.isNumber() && to.isNumber() || from.isTime() && to.isTime() ||
		from == Boolean && to == Bigint || from == Bigint && to == Boolean
}

// castValue converts a value that is not NULL between different types for which canCast is true.
func castValue(v Value, from, to Type, zone *time.Location) Value {
	switch {
	case from == Boolean && to == Text:
		return strconv.FormatBool(v.(int64) != 0)
	case from == Boolean || from == Bigint && to == Boolean:
		return BoolValue(v.(int64) != 0)
	case from.isTime() && to.isTime():
		return fromWallClock(to, wallClock(TimeOf(from, v, zone)), zone)
	case from == Bigint && to == Numeric:
		return NumericValue(v.(int64), 0)
	case from == Numeric && to == Bigint:
		v = roundNumeric(v, 0, apd.RoundHalfUp)
	case from == Double && to == Bigint:
		return parseValue(to, strconv.FormatFloat(v.(float64), 'f', 0, 64), zone)
	case from == Double && to == Numeric:
		return parseValue(to, strconv.FormatFloat(v.(float64), 'g', 15, 64), zone)
	}
	return parseValue(to, FormatValue(from, v, zone), zone)
}

func outOfRange(t Type) { fail(stateOutOfRange, "a value is out of range for the type %s", t) }

func finite(f float64) Value {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		outOfRange(Double)
	}
	return f
}

package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Bucket is a calendar period by which dates or instants are grouped. A result represents it by the Date
// of its first day. A [Calendar] says when each bucket begins.
type Bucket uint8

// The buckets.
const (
	Exact Bucket = iota // no bucketing
	Day
	Week
	Month
	Quarter
	Year
	FiscalQuarter
	FiscalYear
)

var bucketNames = []string{"", "day", "week", "month", "quarter", "year", "fiscal_quarter", "fiscal_year"}

// String returns the bucket's name in report syntax, or "" for Exact.
func (b Bucket) String() string { return bucketNames[b] }

// ParseBucket returns the bucket with that name, or Exact and false.
func ParseBucket(name string) (Bucket, bool) {
	i := slices.Index(bucketNames, name)
	return Bucket(max(i, 0)), i > 0
}

// Label formats the first day of a bucket for display, as in "2026-W05", "2026-01", "2026-Q1", "2026",
// "FY2026/27" or "FY2026/27 Q1". A week that does not start on Monday has no ISO 8601 number, and is shown
// as its first day. Other values use their default format.
func (c Calendar) Label(b Bucket, v crm.Value) string {
	if v.Kind() != crm.Date {
		return v.String()
	}
	t := v.Time()
	switch b {
	case Week:
		if y, w := t.ISOWeek(); t.Weekday() == time.Monday {
			return fmt.Sprintf("%04d-W%02d", y, w)
		}
	case Month:
		return t.Format("2006-01")
	case Quarter:
		return fmt.Sprintf("%04d-Q%d", t.Year(), (t.Month()+2)/3)
	case Year:
		return t.Format("2006")
	case FiscalQuarter:
		return fmt.Sprintf("%s Q%d", c.Label(FiscalYear, crm.DateDays(c.start(FiscalYear, v.Int(), 0))), (t.Month()-c.FiscalYearStart+12)%12/3+1)
	case FiscalYear:
		if t.Month() == time.January {
			return t.Format("FY2006")
		}
		return fmt.Sprintf("FY%04d/%02d", t.Year(), (t.Year()+1)%100) // both years, because companies differ in which one names it
	}
	return v.String()
}

// maxBucketedDays limits how far from 1970 a day may be and still be bucketed. Each day beyond it, which
// no parser accepts, is its own bucket.
const maxBucketedDays = 1 << 24

func isBucketed(day int64) bool { return day > -maxBucketedDays && day < maxBucketedDays }

// start returns the first day of the nth bucket after the one that contains day. Days count from
// 1970-01-01, a Thursday.
func (c Calendar) start(b Bucket, day int64, n int) int64 {
	if !isBucketed(day) {
		return day
	}
	months, first := 1, time.January // the length of the bucket, and a month in which one begins
	switch b {
	case Exact, Day:
		return day + int64(n)
	case Week:
		return day - floorMod(day+int64(time.Thursday-c.FirstWeekday), 7) + 7*int64(n)
	case Quarter:
		months = 3
	case Year:
		months = 12
	case FiscalQuarter:
		months, first = 3, c.FiscalYearStart
	case FiscalYear:
		months, first = 12, c.FiscalYearStart
	}
	y, m, _ := time.Unix(day*86400, 0).UTC().Date()
	m += time.Month(n*months - int(m-first+12)%months)
	return floorDiv(time.Date(y, m, 1, 0, 0, 0, 0, time.UTC).Unix(), 86400)
}

// ordinal numbers consecutive buckets consecutively, given their first days.
func (b Bucket) ordinal(day int64) int64 {
	y, m, _ := time.Unix(day*86400, 0).UTC().Date()
	switch months := int64(y)*12 + int64(m); b {
	case Week:
		return floorDiv(day, 7)
	case Month:
		return months
	case Quarter, FiscalQuarter:
		return floorDiv(months, 3)
	case Year, FiscalYear:
		return int64(y)
	}
	return day
}

const millisPerDay = 86_400_000

func floorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

func floorMod(a, b int64) int64 { return a - floorDiv(a, b)*b }

package analytics

import (
	"fmt"
	"math"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/analytics/forecast"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// A dayRange is an inclusive range of days since 1970-01-01.
type dayRange struct{ first, last int64 }

func (r dayRange) from() string { return crm.DateDays(r.first).String() }
func (r dayRange) to() string   { return crm.DateDays(r.last).String() }

func (r dayRange) contains(day int32) bool { return r.first <= int64(day) && int64(day) <= r.last }

// round3 rounds to three decimals. The last digits of a sum depend on the order of the rows, and so on the node.
func round3(x float64) float64 { return math.Round(x*1e3) / 1e3 }

// pastAsOf is [AsOf] for an analysis that would mistake future days for days without sales.
func pastAsOf(rd *app.Reader, text string) (asOf time.Time, isToday bool, err error) {
	today, err := AsOf(rd, "")
	if err == nil {
		asOf, err = AsOf(rd, text)
	}
	if err == nil && (asOf.After(today) || asOf.Year() < 1900) {
		err = app.Invalid("as_of", "%s is out of range; use a date from 1900 to today", text)
	}
	return asOf, asOf.Equal(today), err
}

// A frequency is a period that can be forecast. Its numbers count periods.
type frequency struct {
	bucket              report.Bucket
	season              int
	horizon, maxHorizon int
	maxHistory          int
	maxGap              int // this many periods without orders end a series
}

var frequencies = map[string]frequency{
	"day":   {report.Day, 7, 28, 92, 730, 90},
	"week":  {report.Week, 52, 13, 52, 260, 52},
	"month": {report.Month, 12, 6, 24, 120, 12},
}

// A timeline numbers the periods of a series. Period 0 is the first that is not complete.
type timeline struct {
	frequency
	source   source
	calendar report.Calendar
	openDay  int64 // the first day that is not complete
}

func (t timeline) period(n int) dayRange {
	first, last := t.calendar.Days(t.bucket, t.openDay, n)
	return dayRange{first, last}
}

// series totals orders by period, or counts them if amounts is nil. It returns the periods up to -1, and period 0.
//
// A period without orders is 0. The series starts with the first whole period after the last long gap, so that one
// order with a mistyped year does not add years of zeros.
func (t timeline) series(days []int32, amounts []float64) (complete []float64, partial float64, err error) {
	start, latest := t.period(-t.maxHistory).first, int64(math.MinInt64)
	var periodOf []int // by day since start
	for i := range t.maxHistory + 1 {
		for last := t.period(i - t.maxHistory).last; start+int64(len(periodOf)) <= last; {
			periodOf = append(periodOf, i)
		}
	}
	totals, active, activeDays := make([]float64, t.maxHistory+1), make([]bool, t.maxHistory+1), make([]bool, len(periodOf))
	for row, day := range days {
		latest = max(latest, int64(day))
		if offset := int64(day) - start; offset >= 0 {
			i, value := periodOf[offset], 1.0
			if amounts != nil {
				value = amounts[row]
			}
			totals[i], active[i], activeDays[offset] = totals[i]+value, active[i] || value != 0, true
		}
	}
	if len(days) > 0 && latest < t.period(-t.maxGap).first {
		return nil, 0, t.source.ended(latest)
	}
	first, count := t.maxHistory, 0
	for i := first - 1; i >= max(0, first-t.maxGap); i-- {
		if totals[i] = round3(totals[i]); active[i] {
			first, count = i, count+1
		}
	}
	if count > 0 && !activeDays[t.period(first-t.maxHistory).first-start] {
		first, count = first+1, count-1
	}
	if count < forecast.MinPeriods {
		return nil, 0, analytics.InsufficientOrders(fmt.Sprintf("complete %ss with sales", t.bucket), count, forecast.MinPeriods)
	}
	return totals[first:t.maxHistory], totals[t.maxHistory], nil
}

// ended returns the error for sales that end long before the as-of date.
func (src source) ended(lastDay int64) error {
	message := fmt.Sprintf(
		"not enough data: there are no %s after %s; to analyze the earlier ones, use that as the as-of date",
		src.name, crm.DateDays(lastDay))
	return &crm.Error{Code: analytics.CodeInsufficientData, Message: message}
}

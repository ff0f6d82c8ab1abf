package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A span is a named period relative to today. from and to count units from the one that contains today, so
// -1 is the previous day, week or month. from is inclusive and to is exclusive.
type span struct {
	name     string
	unit     Bucket
	from, to int
}

var spans = []span{
	{"today", Day, 0, 1}, {"yesterday", Day, -1, 0},
	{"this_week", Week, 0, 1}, {"last_week", Week, -1, 0}, {"this_month", Month, 0, 1}, {"last_month", Month, -1, 0},
	{"this_quarter", Quarter, 0, 1}, {"last_quarter", Quarter, -1, 0}, {"this_year", Year, 0, 1}, {"last_year", Year, -1, 0},
	{"this_fiscal_quarter", FiscalQuarter, 0, 1}, {"last_fiscal_quarter", FiscalQuarter, -1, 0},
	{"this_fiscal_year", FiscalYear, 0, 1}, {"last_fiscal_year", FiscalYear, -1, 0},
	{"last_7_days", Day, -6, 1}, {"last_30_days", Day, -29, 1}, {"last_90_days", Day, -89, 1}, {"last_12_months", Month, -11, 1},
	{"next_7_days", Day, 0, 8}, {"next_30_days", Day, 0, 31}, {"next_90_days", Day, 0, 91}, {"next_12_months", Month, 0, 12},
}

// past is the name of the period that covers all time until now.
const past = "past"

// A period is a report's time range. The zero value is all time.
type period struct {
	path     *query.Path
	span     span // its unit is Exact for the past
	calendar Calendar
	now      time.Time
}

// parsePeriod parses text such as "close_date:this_month": a path to a date or instant, and a span
// relative to now. Blank text means all time.
func parsePeriod(schema *crm.Schema, e *crm.Entity, text string, c Calendar, now time.Time) (period, error) {
	if strings.TrimSpace(text) == "" {
		return period{}, nil
	}
	const op = "parse period"
	path, name, _ := strings.Cut(text, ":")
	p, err := query.PathAt(schema, e, strings.TrimSpace(path), op, text, 0)
	if err != nil {
		return period{}, err
	}
	if k := p.Kind(); k != crm.Date && k != crm.Instant {
		return period{}, query.ErrorAt(op, text, 0, p.String()+" is not a date: its kind is "+k.String())
	}
	if name = strings.TrimSpace(name); name == past {
		return period{path: p, calendar: c, now: now}, nil
	}
	i := slices.IndexFunc(spans, func(s span) bool { return s.name == name })
	if i < 0 {
		validNames := []string{past}
		for _, s := range spans {
			validNames = append(validNames, s.name)
		}
		message := "the period must be one of " + strings.Join(validNames, ", ") + query.Suggest(name, validNames)
		return period{}, query.ErrorAt(op, text, min(len(path)+1, len(text)), message)
	}
	return period{p, spans[i], c, now}, nil
}

// hasPrevious reports whether p is compared with the preceding period by default. Future periods are not.
func (p period) hasPrevious() bool { return p.span.unit != Exact && p.span.to <= 1 }

// shifted returns the filter for the nth period of the same length before p, or "" for all time.
func (p period) shifted(n int) string {
	switch {
	case p.path == nil:
		return ""
	case p.span.unit == Exact && p.path.Kind() == crm.Instant:
		return p.path.String() + " < " + timestampLiteral(p.now)
	case p.span.unit == Exact:
		return p.path.String() + " < " + p.calendar.literal(crm.Date, p.day(0))
	}
	shift := n * (p.span.to - p.span.from)
	return p.between(p.day(p.span.from-shift), p.day(p.span.to-shift))
}

// extended returns the filter for p and the n buckets before the one in which it begins.
func (p period) extended(b Bucket, n int) string {
	return p.between(p.calendar.start(b, p.day(p.span.from), -n), p.day(p.span.to))
}

// day returns the first day of the nth unit after the one that contains today.
func (p period) day(n int) int64 {
	return p.calendar.start(p.span.unit, p.calendar.dayOf(p.now.UnixMilli()), n)
}

func (p period) between(from, to int64) string {
	path, kind := p.path.String(), p.path.Kind()
	return path + " >= " + p.calendar.literal(kind, from) + " && " + path + " < " + p.calendar.literal(kind, to)
}

// literal returns the start of a day as a filter literal of kind k.
func (c Calendar) literal(k crm.Kind, day int64) string {
	if k == crm.Date {
		return query.Literal(crm.DateDays(day))
	}
	return timestampLiteral(crm.StartOfDay(crm.DateDays(day), c.Zone))
}

func timestampLiteral(t time.Time) string {
	return `timestamp("` + t.UTC().Format(time.RFC3339) + `")`
}

// AndFilters combines two filters with &&. Either may be blank.
func AndFilters(a, b string) string {
	if strings.TrimSpace(a) == "" || strings.TrimSpace(b) == "" {
		return cmp.Or(strings.TrimSpace(a), strings.TrimSpace(b))
	}
	if strings.Contains(b, "||") { // the only operator with a lower precedence
		b = "(" + b + ")"
	}
	return "(" + a + ") && " + b
}

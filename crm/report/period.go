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
	{"today", Day, 0, 1}, {"yesterday", Day, -1, 0}, {"this_week", Week, 0, 1}, {"last_week", Week, -1, 0}, {"this_month", Month, 0, 1}, {"last_month", Month, -1, 0},
	{"this_quarter", Quarter, 0, 1}, {"last_quarter", Quarter, -1, 0}, {"this_year", Year, 0, 1}, {"last_year", Year, -1, 0},
	{"this_fiscal_quarter", FiscalQuarter, 0, 1}, {"last_fiscal_quarter", FiscalQuarter, -1, 0}, {"this_fiscal_year", FiscalYear, 0, 1}, {"last_fiscal_year", FiscalYear, -1, 0},
	{"last_7_days", Day, -6, 1}, {"last_30_days", Day, -29, 1}, {"last_90_days", Day, -89, 1}, {"last_12_months", Month, -11, 1},
	{"next_7_days", Day, 0, 7}, {"next_30_days", Day, 0, 30}, {"next_90_days", Day, 0, 90}, {"next_12_months", Month, 0, 12},
}

// past is the name of the period that covers all time until now.
const past = "past"

// A Period holds the filter expressions that select a report's time range.
type Period struct {
	Current  string
	Previous string // the preceding range of the same length; "" if there is none to compare with
}

// ParsePeriod parses text such as "close_date:this_month": a path to a date or instant, and a span
// relative to now. Blank text means all time.
func ParsePeriod(schema *crm.Schema, e *crm.Entity, text string, c Calendar, now time.Time) (Period, error) {
	if strings.TrimSpace(text) == "" {
		return Period{}, nil
	}
	const op = "parse period"
	path, name, _ := strings.Cut(text, ":")
	p, err := query.PathAt(schema, e, strings.TrimSpace(path), op, text, 0)
	if err != nil {
		return Period{}, err
	}
	if k := p.Kind(); k != crm.Date && k != crm.Instant {
		return Period{}, query.ErrorAt(op, text, 0, p.String()+" is not a date: its kind is "+k.String())
	}
	name, today := strings.TrimSpace(name), c.dayOf(now.UnixMilli())
	if name == past && p.Kind() == crm.Instant {
		return Period{Current: p.String() + " < " + timestampLiteral(now)}, nil
	}
	if name == past {
		return Period{Current: p.String() + " < " + c.literal(crm.Date, today)}, nil
	}
	i := slices.IndexFunc(spans, func(s span) bool { return s.name == name })
	if i < 0 {
		validNames := []string{past}
		for _, s := range spans {
			validNames = append(validNames, s.name)
		}
		return Period{}, query.ErrorAt(op, text, min(len(path)+1, len(text)), "the period must be one of "+strings.Join(validNames, ", ")+query.Suggest(name, validNames))
	}
	s := spans[i]
	rangeFilter := func(from, to int) string {
		return p.String() + " >= " + c.literal(p.Kind(), c.start(s.unit, today, from)) + " && " + p.String() + " < " + c.literal(p.Kind(), c.start(s.unit, today, to))
	}
	if s.from == 0 && s.to > 1 {
		return Period{Current: rangeFilter(s.from, s.to)}, nil // future periods are not compared with past ones
	}
	return Period{Current: rangeFilter(s.from, s.to), Previous: rangeFilter(2*s.from-s.to, s.from)}, nil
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
	return "(" + a + ") && " + b
}

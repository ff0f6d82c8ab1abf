package report

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// runNaive is the reference implementation that the engine must agree with. It computes a report record by
// record, with maps and big.Rat, and sorts the rows by their groups. The totals come last.
func (ds *dataset) runNaive(def *Report) (rows []string, mixed, unrated int) {
	groups, model := map[string]*naiveGroup{}, &naiveModel{dataset: ds, def: def, first: map[string]map[string]crm.Value{}}
	spellings := make([]map[string]int, len(def.Groups))
	for i := range spellings {
		spellings[i] = map[string]int{}
	}
	var currencies []string
	for _, r := range ds.records[def.Entity.ID] {
		get := func(p *query.Path) crm.Value { return ds.valueAt(p, r) }
		if found := currenciesOf(def, get); len(found) == 1 && def.Where.Match(get) {
			currencies = slices.Compact(append(currencies, found[0]))
		}
	}
	for _, r := range ds.records[def.Entity.ID] {
		get := func(p *query.Path) crm.Value { return ds.valueAt(p, r) }
		if !def.Where.Match(get) {
			continue
		}
		keys := make([]crm.Value, 0, len(def.Groups)+1)
		for _, g := range def.Groups {
			keys = append(keys, model.key(g, get))
		}
		convert := func(v *big.Rat) *big.Rat { return v }
		if def.HasAmounts() {
			found := currenciesOf(def, get)
			currency := strings.Join(found, "")
			if len(found) > 1 {
				mixed++
				continue
			}
			if def.Conversion != nil {
				if len(found) == 1 && currency != def.Conversion.Currency {
					date := naiveDate(def.Calendar, get(def.Conversion.Date))
					if date.IsNull() {
						date = def.today
					}
					if convert = ds.naiveRate(currency, def.Conversion.Currency, date); convert == nil {
						unrated++
						continue
					}
				}
				currency = def.Conversion.Currency
			} else if len(currencies) == 1 {
				currency = currencies[0]
			}
			keys = append(keys, crm.TextValue(currency))
		}
		for i := range spellings {
			spellings[i][keys[i].Str()]++
		}
		key := strings.ToLower(fmt.Sprint(keys))
		g := groups[key]
		if g == nil {
			g = &naiveGroup{keys: keys}
			groups[key] = g
		}
		g.records = append(g.records, naiveRecord{get, convert, keys})
	}
	for _, g := range groups {
		for i, counts := range spellings {
			g.keys[i] = naiveSpelling(g.keys[i], counts)
		}
	}
	if len(groups) == 0 && len(def.Groups) == 0 {
		groups[""] = &naiveGroup{}
		if def.HasAmounts() {
			groups[""].keys = make([]crm.Value, 1)
			if def.Conversion != nil {
				groups[""].keys[0] = crm.TextValue(def.Conversion.Currency)
			}
		}
	}
	return model.rows(groups), mixed, unrated
}

// naiveRate returns a function that converts amounts between EUR and another currency, or nil if there is
// no rate on or before the day.
func (ds *dataset) naiveRate(from, to string, day crm.Value) func(*big.Rat) *big.Rat {
	other, last := from, (*crm.Record)(nil)
	if other == "EUR" {
		other = to
	}
	for _, r := range ds.records[rateID] {
		if r.Value(17).Str() == other && !day.IsNull() && !r.Value(18).Time().After(day.Time()) && (last == nil || r.Value(18).Int() > last.Value(18).Int()) {
			last = r
		}
	}
	if last == nil {
		return nil
	}
	rate := last.Value(19).Rat()
	if from != "EUR" {
		rate.Inv(rate)
	}
	return func(v *big.Rat) *big.Rat {
		rounded, _ := new(big.Rat).SetString(v.Mul(v, rate).FloatString(2)) // half away from zero
		return rounded
	}
}

func (ds *dataset) valueAt(p *query.Path, r *crm.Record) crm.Value {
	if p.Link != nil {
		return p.Value(ds.records[p.Entity.ID][ds.valueAt(p.Link.From, r).Link()])
	}
	return p.Value(r)
}

func naiveBucketStart(c Calendar, b Bucket, v crm.Value) crm.Value {
	if b == Exact || v.IsNull() {
		return v
	}
	t := naiveDate(c, v).Time()
	switch b {
	case Week:
		for t.Weekday() != c.FirstWeekday {
			t = t.AddDate(0, 0, -1)
		}
	case FiscalQuarter:
		for t = t.AddDate(0, 0, 1-t.Day()); (t.Month()-c.FiscalYearStart)%3 != 0; {
			t = t.AddDate(0, -1, 0)
		}
	case FiscalYear:
		for t = t.AddDate(0, 0, 1-t.Day()); t.Month() != c.FiscalYearStart; {
			t = t.AddDate(0, -1, 0)
		}
	case Month:
		t = t.AddDate(0, 0, 1-t.Day())
	case Quarter:
		for t.Day() != 1 || (t.Month()-1)%3 != 0 {
			t = t.AddDate(0, 0, -1)
		}
	case Year:
		t = t.AddDate(0, 0, 1-t.YearDay())
	}
	return crm.DateValue(t)
}

// naiveDate returns the local date of an instant, and any other value unchanged.
func naiveDate(c Calendar, v crm.Value) crm.Value {
	if v.Kind() != crm.Instant {
		return v
	}
	return crm.DateValue(v.Time().In(c.Zone))
}

// naiveSpelling returns the most common spelling of v, given the number of the report's records with each
// text. A value that is not text is returned unchanged.
func naiveSpelling(v crm.Value, counts map[string]int) crm.Value {
	for text, n := range counts {
		if best := counts[v.Str()]; query.IsText(v.Kind()) && strings.EqualFold(text, v.Str()) && (n > best || n == best && text < v.Str()) {
			v = crm.TextValue(text)
		}
	}
	return v
}

// currenciesOf returns the currencies of the amounts that the record has.
func currenciesOf(def *Report, get func(*query.Path) crm.Value) (found []string) {
	for _, m := range def.aggregates {
		if !m.readsMoney() {
			continue
		}
		for _, p := range m.Arg.paths(nil) {
			if v := get(p); p.Field.Money && !v.IsNull() {
				found = append(found, v.Currency())
			}
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// roundHalfEven rounds half to even, independently of the code under test, by comparing the distances to
// the two neighbors.
func roundHalfEven(x *big.Rat, digits int) *big.Rat {
	unit := new(big.Rat).SetInt(decimal.Pow10(digits))
	scaled := new(big.Rat).Mul(x, unit)
	low := new(big.Int).Div(scaled.Num(), scaled.Denom()) // floor
	rest := new(big.Rat).Sub(scaled, new(big.Rat).SetInt(low))
	if c := rest.Cmp(big.NewRat(1, 2)); c > 0 || c == 0 && low.Bit(0) == 1 {
		low.Add(low, big.NewInt(1))
	}
	return new(big.Rat).Quo(new(big.Rat).SetInt(low), unit)
}

// exactText writes v so that equal values have equal texts.
func exactText(v crm.Value) string {
	switch {
	case v.IsNull():
		return "null"
	case v.Kind() == crm.Integer || v.Kind() == crm.Decimal:
		return v.Rat().String() + v.Currency()
	}
	return v.String()
}

// measureText is exactText for a measure, without the currency, which naive does not track.
func measureText(v crm.Value) string {
	if v.IsNull() {
		return "null"
	}
	return ratOf(v).String()
}

func (r *Result) exactRows(groups int) []string {
	var out []string
	for _, row := range append(slices.Clip(r.Rows), r.Totals) {
		var b strings.Builder
		for i, v := range row {
			if i < groups {
				fmt.Fprintf(&b, "%s|", exactText(v))
			} else {
				fmt.Fprintf(&b, "%s|", measureText(v))
			}
		}
		out = append(out, b.String())
	}
	return out
}

package importer

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A profiler collects samples and evidence of a file's formats from all rows.
type profiler struct {
	mapping  *mapping
	now      time.Time
	samples  []string
	evidence []*columnEvidence
	recorded recordedFormats // from a file of failed rows
}

// columnEvidence is what the cells of a date or number column show about its format.
type columnEvidence struct {
	target
	possible  readings // the date orders and decimal separators that no cell contradicts
	ambiguous readings // the kinds of reading that the value of some cell depends on

	belowOne, one, aboveOne bool // of a percentage: some plain number is between 0 and 1, is 1, or is above 1
}

func newProfiler(m *mapping, now time.Time) *profiler {
	p := &profiler{mapping: m, now: now, samples: make([]string, len(m.header))}
	p.addColumns(m)
	return p
}

func (p *profiler) addColumns(m *mapping) {
	for _, t := range m.targets {
		switch t.field.Kind {
		case crm.Date, crm.Instant, crm.Decimal, crm.Integer:
			p.evidence = append(p.evidence, &columnEvidence{target: t, possible: allReadings})
		}
	}
	for _, lm := range m.links {
		p.addColumns(lm.mapping)
	}
}

const sampleBytes = 60

func (p *profiler) observeRow(row fileRow) {
	for i, s := range p.samples {
		if s == "" && i < len(row.cells) {
			sample := row.cells[i][:min(len(row.cells[i]), sampleBytes)]
			p.samples[i] = strings.Clone(strings.ToValidUTF8(sample, "")) // a substring would keep its row in memory
		}
	}
	if p.recorded == nil {
		p.recorded = row.recorded
	}
	if row.err != nil || row.malformed != "" || p.mapping.skipPattern(row) != "" {
		return
	}
	for _, e := range p.evidence {
		if s := p.mapping.textFor(row, e.target); e.field.Kind == crm.Date || e.field.Kind == crm.Instant {
			e.observeDate(s, p.now)
		} else {
			e.observeNumber(s, row.isTyped(e.column))
		}
	}
}

func (e *columnEvidence) observeDate(s string, now time.Time) {
	if len(s) > 4 && isDigits(s[:4]) { // the year comes first
		return
	}
	w, ok := scanTime(s)
	if !ok || w.selfEvident() {
		return
	}
	valid := w.orders(allReadings, now)
	if valid != 0 {
		e.possible &^= dateOrders &^ valid
	}
	if w.separator != '.' && len(w.dates(valid, now)) > 1 {
		e.ambiguous |= dateOrders
	}
}

func (e *columnEvidence) observeNumber(s string, typed bool) {
	n, ok := scanNumber(s)
	valid := n.separators()
	if !ok || valid == 0 || !e.field.Money && !typed && n.before+n.after != "" {
		return
	}
	if n.hasMark() && !typed {
		if e.possible &^= separators &^ valid; valid == separators {
			e.ambiguous |= separators
		}
	}
	if !valid.single() {
		valid = n.markAsDecimal()
	}
	if e.field.Percent && !n.percent {
		x := n.magnitude(valid)
		e.belowOne, e.one, e.aboveOne = e.belowOne || x > 0 && x < 1, e.one || x == 1, e.aboveOne || x > 1
	}
}

// unit returns the possible units of a column of percentages. specified is the user's or the original
// file's choice, or 0. It does not apply to a column that cannot hold fractions, so that one file can have
// discounts as fractions and tax rates in percent. Values above 1 do not settle one below 1, because a
// column that people typed can mix both units.
func (e *columnEvidence) unit(header string, specified readings) readings {
	header = crm.FoldText(header)
	switch {
	case strings.Contains(header, "fraction"):
		return asFraction
	case strings.Contains(header, "%") || strings.Contains(header, "percent") || strings.Contains(header, "pct"), e.aboveOne && !e.belowOne:
		return inPercent
	case specified != 0:
		return specified
	case e.belowOne || e.one:
		return units
	}
	return inPercent
}

// settle returns the options for parsing the file's cells, and fills in the formats of its profile. In
// order of precedence, a column's format comes from the spec, the original of a file of failed rows, the
// column's own cells, and the other columns if they agree.
func (p *profiler) settle(spec api.ImportSpec, profile *api.FileProfile) (cellOptions, error) {
	m := p.mapping
	original := api.ImportSpec{Zone: p.recorded.get(zoneKey), Currency: p.recorded.get(currencyKey)}
	if original.Validate() != nil {
		return cellOptions{}, usageError(formatsColumn,
			"the column names an unknown time zone or currency; restore it from the file of failed rows, or delete it")
	}
	formats := &fileFormats{
		columns: slices.Repeat([]readings{allReadings}, len(m.header)), currencyTarget: m.currencyTarget(),
		currency: cmp.Or(m.constantCurrency(), spec.Currency, original.Currency),
		zone:     zoneOf(api.ImportSpec{Zone: cmp.Or(spec.Zone, original.Zone, spec.DefaultZone)}),
		decoded:  spec.Encoding != "" && !strings.HasPrefix(strings.ToLower(spec.Encoding), "utf"),
	}
	formats.today = crm.DateValue(p.now.In(formats.zone)).Time()
	specified, file := readingsNamed(spec.Dates, spec.Decimals, spec.Percentages), allReadings
	for _, e := range p.evidence {
		e.possible = p.recorded.apply(m.header[e.column], e.possible)
		file &= e.possible
	}
	var ambiguous readings
	for _, e := range p.evidence {
		header := m.header[e.column]
		r := e.possible.overriddenBy(file &^ units).overriddenBy(specified &^ units)
		for _, kind := range []readings{dateOrders, separators} {
			if !(r & kind).single() {
				if ambiguous |= e.ambiguous & kind; file&kind == 0 {
					r &^= kind // the cells contradict each other, which a file of failed rows must remember
				}
			}
		}
		if e.field.Percent {
			unit := e.unit(header, specified&units)
			if recorded := p.recorded.readingsOf(header) & units; recorded != 0 && specified&units == 0 {
				unit = recorded
			}
			if r = r.overriddenBy(unit); unit == units {
				ambiguous |= units
			}
		}
		formats.columns[e.column] = r
	}
	file = file.overriddenBy(specified)
	profile.Dates, profile.Decimals, profile.Zone = (file & dateOrders).name(), (file & separators).name(), formats.zone.String()
	profile.DatesAmbiguous, profile.DecimalsAmbiguous, profile.PercentagesAmbiguous = ambiguous&dateOrders != 0, ambiguous&separators != 0, ambiguous&units != 0
	return cellOptions{fileFormats: formats, fileHash: profile.SHA256, specified: specified}, nil
}

package render

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// A Sheet is the table of one report.
type Sheet struct {
	Title   string // if empty, the file's title applies
	Note    string // why the table is missing, or what it omits
	Basis   string // which records the table covers, and how it counts them; may be ""
	Headers []string
	Kinds   []crm.Kind // one per column
	Rows    [][]Cell
	Totals  []Cell // nil if there is no totals row

	texts *i18n.Texts
}

// A Cell holds a value's display text. For a number, Exact is its machine-readable form without the
// currency; otherwise Exact is "".
type Cell struct{ Text, Exact string }

// ErrorSheet returns the sheet for a report that failed, with the reason in place of the table.
func ErrorSheet(name, reason string) *Sheet { return &Sheet{Title: name, Note: reason} }

// New lays out a report result as a sheet. name is the sheet's title, and recordName returns the name of the
// record that a link or a territory code refers to.
func New(name string, def *report.Report, result *report.Result, coverage *api.Coverage, texts *i18n.Texts,
	recordName func(*crm.Field, crm.Value) string) *Sheet {
	s := &Sheet{Title: name, Note: omissionNote(result, texts), Basis: CoverageNote(coverage, texts), texts: texts}
	if !def.FirstDay.IsNull() {
		s.Basis = strings.TrimSpace(fmt.Sprintf("%s: %s – %s. %s", texts.Say("Date range"), def.FirstDay, def.LastDay, s.Basis))
	}
	if slices.ContainsFunc(def.Groups, report.Group.Overlaps) {
		s.Basis = strings.TrimSpace(s.Basis + " " + texts.Say(OverlapNote))
	}
	firstMeasure := len(result.Columns) - len(def.Measures)
	for i, c := range result.Columns {
		s.Kinds = append(s.Kinds, c.Kind)
		switch {
		case i < len(def.Groups):
			s.Headers = append(s.Headers, s.groupLabel(def.Groups[i]))
		case i < firstMeasure:
			s.Headers = append(s.Headers, texts.Say("Currency"))
		default:
			s.Headers = append(s.Headers, s.measureLabel(def.Entity, def.Measures[i-firstMeasure]))
		}
	}
	formatRow := func(row []crm.Value) []Cell {
		out := make([]Cell, len(row))
		for i, v := range row {
			switch {
			case v.IsNull():
			case i < len(def.Groups):
				out[i].Text = s.formatGroup(def.Calendar, def.Groups[i], v, recordName)
			default:
				out[i] = s.formatMeasure(result.Columns[i], v)
			}
		}
		return out
	}
	for _, row := range result.Rows {
		s.Rows = append(s.Rows, formatRow(row))
	}
	if isOrderedByID(def) {
		names := collate.New(language.Make(texts.Language))
		slices.SortStableFunc(s.Rows, func(a, b []Cell) int { return names.CompareString(a[0].Text, b[0].Text) })
	}
	hasTotal := slices.ContainsFunc(result.Totals, func(v crm.Value) bool { return !v.IsNull() }) // several currencies have none
	if len(result.Rows) > 1 && firstMeasure > 0 && hasTotal {
		s.Totals = formatRow(result.Totals)
		s.Totals[0].Text = texts.Say("Total")
	}
	return s
}

// isOrderedByID reports whether the rows are in the order of the IDs of linked records, and no running total depends on it.
func isOrderedByID(def *report.Report) bool {
	isRunning := func(m report.Measure) bool { return strings.Contains(m.String(), "running(") }
	return len(def.Sort) == 0 && len(def.Groups) > 0 && def.Groups[0].Field() != nil && def.Groups[0].Field().Kind == crm.Link &&
		!slices.ContainsFunc(def.Measures, isRunning)
}

// omissionNote describes the rows and records that the result omits, in the same words as the web app.
func omissionNote(result *report.Result, texts *i18n.Texts) string {
	unrated := 0
	for _, u := range result.Unrated {
		unrated += u.Records
	}
	var notes []string
	addNote := func(text string, n int) {
		if n > 0 {
			notes = append(notes, texts.Say(text)+": "+strconv.Itoa(n)+".")
		}
	}
	addNote("Rows not shown but included in the total", result.Omitted)
	addNote("Records excluded because of mixed currencies", result.MixedCurrencies)
	addNote("Records excluded because of a missing exchange rate", unrated)
	return strings.Join(notes, " ")
}

func (s *Sheet) formatGroup(calendar report.Calendar, g report.Group, v crm.Value, recordName func(*crm.Field, crm.Value) string) string {
	switch {
	case g.Cycle != "":
		return s.cycleLabel(g.Cycle, v.Int())
	case g.Width > 0 && g.Name == daysUntilDue:
		return s.dueLabel(v.Int(), g.Width)
	case g.Width > 0:
		return report.RangeLabel(v.Int(), g.Width)
	case g.Expr != nil:
		return v.String()
	case g.Bucket != report.Exact:
		return calendar.Label(g.Bucket, v)
	case v.Kind() == crm.Link, g.Path.Field.Lookup == crm.LookupTerritory:
		return recordName(g.Path.Field, v)
	case v.Kind() == crm.Bool && v.Bool():
		return s.texts.Say("Yes")
	case v.Kind() == crm.Bool:
		return s.texts.Say("No")
	}
	for _, o := range g.Path.Field.Options {
		if o.Value == v.Str() && o.Label != "" {
			return s.texts.Choice(o.Label)
		}
	}
	return v.String()
}

// daysUntilDue is the name of a group whose ranges are worded as in an aging report.
const daysUntilDue = "days_until_due"

func (s *Sheet) dueLabel(first, width int64) string {
	text, last := "Due in {from}–{to} days", first+width-1
	if first < 0 {
		text, first, last = "{from}–{to} days overdue", -last, -first
	}
	return s.texts.Say(text, "from", strconv.FormatInt(first, 10), "to", strconv.FormatInt(last, 10))
}

var partLabels = map[string]string{"currency": "Currency",
	"street": "Street", "city": "City", "state": "State", "postal_code": "Postal code", "country": "Country"}

func (s *Sheet) pathLabel(p *query.Path) string {
	label := s.texts.Label(p.Field.Label)
	if p.Part != "" {
		label += ": " + s.texts.Say(partLabels[p.Part])
	}
	for l := p.Link; l != nil; l = l.From.Link {
		label = s.texts.Label(l.Label) + ": " + label
	}
	return label
}

// measureLabel returns the label that the web app shows for a measure.
func (s *Sheet) measureLabel(e *crm.Entity, m report.Measure) string {
	if m.Name != m.String() {
		if f := e.Field(m.Name); f != nil {
			return s.texts.Label(f.Label)
		}
		return s.aliasLabel(m.Name)
	}
	return s.formulaLabel(m.Expr)
}

// aliasLabels holds the labels of the built-in column names that are not just their words.
var aliasLabels = map[string]string{"open": "Outstanding", "to_date": "Total to date"}

// aliasLabel returns the label of a column that was named with "as".
func (s *Sheet) aliasLabel(name string) string {
	words := strings.ReplaceAll(name, "_", " ")
	return s.texts.Say(cmp.Or(aliasLabels[name], strings.ToUpper(words[:1])+words[1:]))
}

// functionLabels holds the label of each function that has one.
var functionLabels = map[string]string{
	"count": "Count of {field}", "sum": "{field}", "avg": "Average of {field}", "min": "Minimum of {field}", "max": "Maximum of {field}",
	"count_distinct": "Distinct count of {field}", "median": "Median of {field}", "percentile": "Percentile {percent} of {field}",
	"share": "{field} (% of total)", "running": "{field} (running total)", "previous": "{field} (previous period)",
	"change": "{field} (% change)", "retention": "{field} (retention)",
}

func (s *Sheet) formulaLabel(x *report.Expr) string {
	switch w := x.Window; {
	case x.Path != nil:
		return s.pathLabel(x.Path)
	case x.Aggregate != nil && x.Aggregate.Where != nil:
		return s.aggregateLabel(x.Aggregate) + " (" + x.Aggregate.Where.String() + ")"
	case x.Aggregate != nil:
		return s.aggregateLabel(x.Aggregate)
	case w != nil && w.Fn != report.Overall && w.Lag <= 1 && len(w.Within) == 0:
		return s.texts.Say(functionLabels[string(w.Fn)], "field", s.formulaLabel(w.Arg))
	}
	return x.String()
}

func (s *Sheet) aggregateLabel(a *report.Aggregate) string {
	switch pattern := functionLabels[a.Fn.String()]; {
	case a.Distinct != nil:
		return s.texts.Say(pattern, "field", s.groupLabel(*a.Distinct))
	case a.Arg != nil:
		return s.texts.Say(pattern, "percent", a.Percent.String(), "field", s.formulaLabel(a.Arg))
	}
	return s.texts.Say("Count")
}

func (s *Sheet) groupLabel(g report.Group) string {
	switch {
	case g.Expr != nil && g.Expr.Path == nil && g.Name != "" && g.Name != g.String():
		return s.aliasLabel(g.Name)
	case g.Expr != nil:
		return s.formulaLabel(g.Expr)
	case g.Since:
		return s.texts.Say("{field} (periods since first)", "field", s.pathLabel(g.Path))
	case g.Cohort != nil:
		return s.texts.Say("{field} (first)", "field", s.pathLabel(g.Path))
	}
	return s.pathLabel(g.Path)
}

// cycleNames holds the weekdays and months by language. The web app gets them from the browser, so its catalogs lack them.
var cycleNames = map[report.Cycle]map[string]string{
	report.Weekday: {
		"fr": "lundi mardi mercredi jeudi vendredi samedi dimanche",
		"es": "lunes martes miércoles jueves viernes sábado domingo",
		"sk": "pondelok utorok streda štvrtok piatok sobota nedeľa",
	},
	report.MonthOfYear: {
		"fr": "janvier février mars avril mai juin juillet août septembre octobre novembre décembre",
		"es": "enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre",
		"sk": "január február marec apríl máj jún júl august september október november december",
	},
}

func (s *Sheet) cycleLabel(c report.Cycle, n int64) string {
	if names := cycleNames[c][s.texts.Language]; names != "" {
		return strings.Fields(names)[n-1]
	}
	return c.Label(n)
}

// separators holds the thousands and decimal separators for each language.
var separators = map[string][2]string{"en": {",", "."}, "fr": {"\u00a0", ","}, "es": {".", ","}, "sk": {"\u00a0", ","}}

func (s *Sheet) formatMeasure(c report.Column, v crm.Value) Cell {
	if v.Currency() != "" && money.IsInMinorUnits(v) {
		v = report.Round(v, money.MinorDigits(v.Currency())) // removes only zeros, as from yen
	}
	cell := s.formatNumber(v)
	if c.Percent {
		cell.Text = s.formatNumber(report.Round(v, 1)).Text + "%"
	}
	return cell
}

func (s *Sheet) formatNumber(v crm.Value) Cell {
	if v.Kind() != crm.Integer && v.Kind() != crm.Decimal {
		return Cell{Text: v.String()}
	}
	exact := v.Number()
	if v.Kind() == crm.Integer {
		exact = v.String()
	}
	text, decimals, _ := strings.Cut(strings.TrimPrefix(exact, "-"), ".")
	seps := separators[s.texts.Language]
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + seps[0] + text[i:]
	}
	if exact[0] == '-' {
		text = "-" + text
	}
	if decimals != "" {
		text += seps[1] + decimals
	}
	return Cell{Text: text, Exact: exact}
}

package render

import (
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/web"
)

// A Sheet is the table of one report.
type Sheet struct {
	Title  string // "": it goes by that of the file
	Note   string // why there is no table, or what it lacks
	Heads  []string
	Kinds  []crm.Kind // of the columns
	Rows   [][]Cell
	Totals []Cell // nil: there are none

	texts *web.Texts
}

// A Cell has a text for people. Exact is the number for programs, without its currency; "": the same.
type Cell struct{ Text, Exact string }

// Missing is the sheet of a report that cannot be given, with the reason in place of its table.
func Missing(name, why string) *Sheet { return &Sheet{Title: name, Note: why} }

// New lays out a result. Title names the record that a field links to.
func New(name string, def *report.Report, result *report.Result, texts *web.Texts, title func(*crm.Field, crm.RecordID) string) *Sheet {
	s := &Sheet{Title: name, Note: leftOut(result, texts), texts: texts}
	first := len(result.Columns) - len(def.Measures)
	for i, c := range result.Columns {
		s.Kinds = append(s.Kinds, c.Kind)
		switch {
		case i < len(def.Groups):
			s.Heads = append(s.Heads, s.pathLabel(def.Groups[i].Path))
		case i < first:
			s.Heads = append(s.Heads, texts.Say("Currency"))
		default:
			s.Heads = append(s.Heads, s.measureLabel(def.Entity, def.Measures[i-first]))
		}
	}
	lay := func(row []crm.Value) []Cell {
		out := make([]Cell, len(row))
		for i, v := range row {
			switch {
			case v.IsNull():
			case i < len(def.Groups):
				out[i].Text = s.group(def.Groups[i], v, title)
			default:
				out[i] = s.number(v)
			}
		}
		return out
	}
	for _, row := range result.Rows {
		s.Rows = append(s.Rows, lay(row))
	}
	if len(result.Rows) > 1 && first > 0 {
		s.Totals = lay(result.Totals)
		s.Totals[0].Text = texts.Say("Total")
	}
	return s
}

// leftOut says what the rows lack, as the app does.
func leftOut(result *report.Result, texts *web.Texts) string {
	unrated := 0
	for _, u := range result.Unrated {
		unrated += u.Records
	}
	var notes []string
	note := func(text string, n int) {
		if n > 0 {
			notes = append(notes, texts.Say(text)+": "+strconv.Itoa(n)+".")
		}
	}
	note("Further rows that only the total counts", result.Omitted)
	note("Records left out because their currencies differ", result.Mixed)
	note("Records left out because there is no exchange rate", unrated)
	return strings.Join(notes, " ")
}

func (s *Sheet) group(g report.Group, v crm.Value, title func(*crm.Field, crm.RecordID) string) string {
	switch {
	case g.Bucket != report.Exact:
		return g.Bucket.Label(v)
	case v.Kind() == crm.Link:
		return title(g.Path.Field, v.Link())
	case v.Kind() == crm.Bool && v.Bool():
		return s.texts.Say("yes")
	case v.Kind() == crm.Bool:
		return s.texts.Say("no")
	}
	for _, o := range g.Path.Field.Options {
		if o.Value == v.Str() && o.Label != "" {
			return s.texts.Choice(o.Label)
		}
	}
	return v.String()
}

var parts = map[string]string{"street": "Street", "city": "City", "state": "State", "postal_code": "Postal code", "country": "Country"}

func (s *Sheet) pathLabel(p *query.Path) string {
	label := s.texts.Label(p.Field.Label)
	if p.Part != "" {
		label += ": " + s.texts.Say(parts[p.Part])
	}
	if p.Link != nil {
		label = s.texts.Label(p.Link.Label) + ": " + label
	}
	return label
}

// measureLabel is what the app calls a measure.
func (s *Sheet) measureLabel(e *crm.Entity, m report.Measure) string {
	if m.Name != m.String() {
		if f := e.Field(m.Name); f != nil {
			return s.texts.Label(f.Label)
		}
		plain := strings.ReplaceAll(m.Name, "_", " ")
		return s.texts.Say(strings.ToUpper(plain[:1]) + plain[1:])
	}
	if m.Expr == nil {
		return s.texts.Say("Number")
	}
	of := m.Expr.String()
	if m.Expr.Path != nil {
		of = s.pathLabel(m.Expr.Path)
	}
	how := map[report.Fn]string{report.Count: "{field}: how many", report.Avg: "{field}: average", report.Min: "{field}: least", report.Max: "{field}: most"}[m.Fn]
	if how == "" {
		return of
	}
	return s.texts.Say(how, "field", of)
}

// points are what stands between thousands and before decimals.
var points = map[string][2]string{"en": {",", "."}, "fr": {"\u00a0", ","}, "es": {".", ","}, "sk": {"\u00a0", ","}}

func (s *Sheet) number(v crm.Value) Cell {
	if v.Kind() != crm.Integer && v.Kind() != crm.Decimal {
		return Cell{Text: v.String()}
	}
	exact := v.Number()
	if v.Kind() == crm.Integer {
		exact = v.String()
	}
	whole, decimals, _ := strings.Cut(strings.TrimPrefix(exact, "-"), ".")
	between := points[s.texts.Language]
	for at := len(whole) - 3; at > 0; at -= 3 {
		whole = whole[:at] + between[0] + whole[at:]
	}
	if exact[0] == '-' {
		whole = "-" + whole
	}
	if decimals != "" {
		whole += between[1] + decimals
	}
	return Cell{Text: whole, Exact: exact}
}

package analytics

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// A Selection describes the input of an analysis.
type Selection struct {
	Entity  string
	Paths   []string // such as "account.industry"
	Filter  string   // the caller's condition; may be ""
	Where   string   // the condition that the analysis adds; may be ""
	IDs     bool     // also copy the record IDs
	Revenue bool     // add a last column with each document's total less its tax

	// Currency is the currency to convert amounts to, or "own" for the organization's. With "", amounts that are
	// all in one currency stay in it, and others are converted to the organization's.
	Currency string
	RateDate string // path of the date whose exchange rate applies; see [report.Report.Convert]

	credits *creditSelection // nil unless the selection is the revenue of invoices
}

// A Frame is a copy of columns whose amounts are all in one currency.
type Frame struct {
	*report.Frame
	api.Basis
	Currency     string            // "" if no amount has a currency
	MissingRates []api.MissingRate // the records that are left out
}

// Select copies columns of the records that the caller may read out of the column cache. The Frame stays valid
// after the read ends. Select discloses nothing: pass the records that a result shows to [app.Call.Disclose].
//
// A hidden entity or field gives the same error as an unknown one. The error has crm.CodeInvalid if there is no
// currency to convert to, or if missing rates leave no record.
func (s *Service) Select(ctx context.Context, rd *app.Reader, sel Selection) (Frame, error) {
	if sel.credits != nil {
		return s.selectNet(ctx, rd, sel)
	}
	result, basis, err := s.run(ctx, rd, sel)
	if err != nil {
		return Frame{}, err
	}
	currencies := result.Frame.Currencies
	switch {
	case len(result.Unrated) > 0 && result.Frame.Len == 0:
		return Frame{}, missingRate(result.Unrated[0], currencies[0])
	case len(currencies) <= 1:
		return Frame{result.Frame, basis, cmp.Or(currencies...), app.MissingRates(result.Unrated)}, nil
	}
	if sel.Currency = money.CompanyCurrency(rd.Schema()); sel.Currency == "" {
		currencies[0] = cmp.Or(currencies[0], "none")
		return Frame{}, app.Invalid("currency", "the amounts are in several currencies (%s); "+
			"specify a currency to convert them to, or select one with a filter",
			strings.Join(currencies, ", "))
	}
	return s.Select(ctx, rd, sel)
}

// run copies the columns of a selection, whose amounts may be in several currencies.
func (s *Service) run(ctx context.Context, rd *app.Reader, sel Selection) (_ *report.Result, basis api.Basis, _ error) {
	def, err := sel.parse(rd)
	if err != nil {
		return nil, basis, err
	}
	result, err := s.Columns.Run(ctx, rd.Reader, def)
	if err != nil {
		return nil, basis, err
	}
	rd.RecordsScanned += result.Scanned
	if result.MixedCurrencies > 0 {
		return nil, basis, app.Invalid("currency",
			"the amounts have more than one currency in %d of the records; correct them, or exclude them with a filter",
			result.MixedCurrencies)
	}
	if sel.Revenue {
		subtractTax(result.Frame)
	}
	basis, err = rd.Basis(def.Entities()...)
	return result, basis, err
}

// paths returns every path that the selection reads.
func (sel Selection) paths() []string {
	if sel.Revenue {
		return append(slices.Clip(sel.Paths), "total", "tax_amount")
	}
	return sel.Paths
}

// subtractTax replaces the last two columns, total and tax, with their difference.
func subtractTax(f *report.Frame) {
	last := len(f.Columns) - 1
	totals := f.Columns[last-1].Numbers
	for row, tax := range f.Columns[last].Numbers {
		if tax != 0 {
			totals[row] = math.Round((totals[row]-tax)*1e6) / 1e6 // equal net amounts must be equal floats
		}
	}
	f.Columns = f.Columns[:last]
}

func missingRate(u report.Unrated, target string) error {
	if u.Currency == "" {
		return app.Invalid("currency", "cannot convert %d of the records to %s, "+
			"because their amounts have no currency; set it, or exclude them with a filter",
			u.Records, target)
	}
	return app.Invalid("currency", "cannot convert %d of the records from %s to %s, "+
		"because there is no exchange rate for %s; add the rate, or exclude them with a filter",
		u.Records, u.Currency, target, cmp.Or(u.First.String(), "a record without a date"))
}

func (sel Selection) parse(rd *app.Reader) (*report.Report, error) {
	e, err := app.EntityOf(rd.Schema(), sel.Entity)
	if err == nil && sel.credits != nil {
		_, err = sel.credits.parse(rd)
	}
	if err != nil {
		return nil, err
	}
	paths := make([]*query.Path, len(sel.paths()))
	for i, text := range sel.paths() {
		if paths[i], err = query.ParsePath(rd.Schema(), e, text); err != nil {
			return nil, err
		}
		if k := paths[i].Kind(); k.Opaque() || k == crm.Address {
			return nil, app.Invalid(text, "cannot analyze a field of kind %s", k)
		}
	}
	where, err := rd.ParseFilter(e, sel.Filter, nil) // separately, so that an error position refers to the caller's text
	if err == nil && sel.Where != "" {
		where, err = rd.ParseFilter(e, report.AndFilters(sel.Filter, "("+sel.Where+")"), nil)
	}
	if err != nil {
		return nil, err
	}
	def := report.Select(e, where, report.Selection{Paths: paths, IDs: sel.IDs})
	if def.Calendar, err = rd.Calendar(); err == nil && sel.Currency != "" {
		err = def.Convert(rd.Schema(), sel.Currency, sel.RateDate)
	}
	return def, err
}

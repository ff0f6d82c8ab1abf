package sales

import (
	"cmp"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// OutdatedRates returns the invoices that would get another exchange rate if they were issued again with the same date.
// It fails with crm.CodeForbidden if the caller's role hides a field that it needs.
func OutdatedRates(rd *app.Reader, q api.OutdatedRatesQuery) (out api.OutdatedRatesReport, err error) {
	where := `status == "issued" && payment_status != "credited" && issued_rate != null && invoice_date != null`
	if q.Since != "" {
		since, err := time.Parse(time.DateOnly, q.Since)
		if err != nil {
			return out, app.Invalid("since", "%q is not a date; use the format 2026-03-31", app.Truncate(q.Since))
		}
		where += " && invoice_date >= " + query.Literal(crm.DateValue(since))
	}
	list, visible, err := app.BuiltinList(rd.Schema(), "invoice", where, "-invoice_date")
	if !visible {
		return out, cmp.Or(err, hiddenFiguresError("invoice"))
	}
	var invoices []crm.Row
	if err := forEachRow(rd, list, func(r crm.Row) { invoices = append(invoices, r) }); err != nil {
		return out, err
	}
	out.Items = []api.OutdatedRate{}
	byDay := map[int64]*money.Converter{}
	for _, r := range invoices {
		date := r.Value(field.InvoiceDate)
		if byDay[date.Int()] == nil { // issuing also ignores the permission to read rates
			if byDay[date.Int()], err = money.Load(rd.Unscoped(), date); err != nil {
				return out, err
			}
		}
		if issued := r.Text(field.IssuedRate); isOutdatedRate(issued, byDay[date.Int()]) {
			ref := api.RecordRef{ID: rd.Disclose("invoice", r.Record.ID), Title: r.Entity.TitleOf(r.Record)}
			out.Items = append(out.Items, api.OutdatedRate{Invoice: ref, IssuedRate: issued})
		}
	}
	out.Basis, err = rd.Basis(catalog.Invoice)
	return out, err
}

// isOutdatedRate reports whether rates has another factor than the text of a [money.FixedRate].
func isOutdatedRate(text string, rates *money.Converter) bool {
	issued, ok := money.ParseFixedRate(text, rates.Currency())
	if !ok { // the company's currency has changed, so reports do not use this rate
		return false
	}
	current, _, ok := rates.Factor(issued.From, issued.To)
	return ok && !current.Equal(issued.Factor)
}

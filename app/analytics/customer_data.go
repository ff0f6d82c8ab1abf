package analytics

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
	"github.com/tradepost-crm/tradepost/crm/analytics/segment"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// customerData is the input of an analysis of customers.
type customerData struct {
	customerCurrencies
	asOf     int32
	accounts []crm.RecordID // by account number in log
	log      purchase.Log
	fields   []segment.Field

	source       source
	basis        api.SalesBasis
	missingRates []api.MissingRate
}

type customerCurrencies struct {
	Currency      string `json:"currency"`                 // of the orders
	FieldCurrency string `json:"field_currency,omitempty"` // of the fields of the account
}

// selections returns the sales, and then the accounts if their fields are needed.
func (spec customerSpec) selections(src source, asOf time.Time) []Selection {
	out := []Selection{src.revenue(asOf, spec.Filter, spec.Currency, "account")}
	out[0].Where += " && has(account.created_at)" // the account is visible and not deleted
	if len(spec.fields) > 0 {
		out = append(out, Selection{Entity: "account", Paths: spec.fields, IDs: true, Currency: spec.Currency})
	}
	return out
}

func (s *Service) loadCustomers(ctx context.Context, rd *app.Reader, spec customerSpec) (d customerData, _ error) {
	asOf, err := AsOf(rd, spec.AsOf)
	if err == nil {
		d.source, err = s.chooseSource(ctx, rd, spec.Source, asOf)
	}
	if err != nil {
		return d, err
	}
	if spec.params != nil {
		d.customerCurrencies = spec.params.customerCurrencies
	}
	selections := spec.selections(d.source, asOf)
	orders, err := s.selectInCurrency(ctx, rd, selections[0], &d.Currency)
	if err != nil {
		return d, err
	}
	c := orders.Columns
	d.basis, d.missingRates = d.source.basis(orders), orders.MissingRates
	d.asOf, d.accounts = int32(crm.DateValue(asOf).Int()), c[0].Links
	d.log = purchase.Log{Accounts: len(d.accounts), Account: c[0].Codes, Day: c[1].Days, Total: c[2].Numbers}
	if len(spec.fields) == 0 {
		return d, nil
	}
	accounts, err := s.selectInCurrency(ctx, rd, selections[1], &d.FieldCurrency)
	if err == nil {
		d.missingRates = append(d.missingRates, accounts.MissingRates...)
		err = d.addFields(accounts)
	}
	return d, err
}

// selectInCurrency returns amounts in *currency, or sets it if it is "". It converts only if it must, because not
// every user may read exchange rates.
func (s *Service) selectInCurrency(ctx context.Context, rd *app.Reader, sel Selection, currency *string) (Frame, error) {
	f, err := s.Select(ctx, rd, sel)
	if *currency = cmp.Or(*currency, f.Currency); *currency == "" || err == nil && (len(f.Currencies) == 0 || f.Currency == *currency) {
		return f, err
	}
	sel.Currency = *currency
	return s.Select(ctx, rd, sel)
}

func (d *customerData) addFields(accounts Frame) error {
	numbers, rows := make(map[crm.RecordID]int, len(d.accounts)), slices.Repeat([]int{-1}, len(d.accounts)) // -1: left out for lack of a rate
	for n, id := range d.accounts {
		numbers[id] = n
	}
	for row, id := range accounts.IDs {
		rows[numbers[id]] = row
	}
	for _, v := range accounts.Columns {
		if k := v.Path.Kind(); k == crm.Link || k == crm.Choices || k == crm.Date || k == crm.Instant {
			return app.Invalid("fields", "cannot cluster by %s, whose kind is %s; use a number, a choice, text or a checkbox", v.Path, k)
		}
		if accounts.Len > 0 {
			d.fields = append(d.fields, clusterField(v, rows))
		}
	}
	return nil
}

func clusterField(v report.Vector, rows []int) segment.Field {
	f := segment.Field{Name: v.Path.String()}
	for _, row := range rows {
		switch {
		case row < 0 && (v.Codes != nil || v.Path.Kind() == crm.Bool):
			f.Categories = append(f.Categories, "")
		case v.Codes != nil:
			f.Categories = append(f.Categories, v.Values[v.Codes[row]].Str())
		case v.Path.Kind() == crm.Bool:
			f.Categories = append(f.Categories, crm.BoolValue(v.Numbers[row] != 0).String())
		case row < 0 || v.IsNull(row):
			f.Numbers = append(f.Numbers, math.NaN())
		default:
			f.Numbers = append(f.Numbers, v.Numbers[row])
		}
	}
	return f
}

func (d customerData) population() segment.Population {
	return segment.Population{AsOf: d.asOf, Customers: d.log.Customers(d.asOf), Fields: d.fields}
}

// compareIDs orders customers in the same way at every node.
func (d customerData) compareIDs(a, b purchase.Customer) int {
	return bytes.Compare(d.accounts[a.Account][:], d.accounts[b.Account][:])
}

// staleNote warns if the orders end long before the as-of date, as imported history does. All customers then
// look inactive.
func (d customerData) staleNote() string {
	if len(d.log.Day) == 0 || d.asOf-slices.Max(d.log.Day) <= 90 {
		return ""
	}
	return fmt.Sprintf("The last %s is dated %s. If later %s are missing, use that as the as-of date.",
		d.source.document, crm.DateDays(int64(slices.Max(d.log.Day))), d.source.name)
}

package app

import (
	"slices"
	"strings"

	"golang.org/x/text/currency"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store"
)

// newerCurrencies lists the ISO 4217 codes that package currency may lack.
var newerCurrencies = strings.Fields("BYN MRU SLE UYW VED VES XAD XCG ZWG")

// CheckCurrency returns an error for item unless code is a current or former ISO 4217 code. The list differs between
// releases, so a decision checks only the form of a code.
func CheckCurrency(item, code string) error {
	if _, err := currency.ParseISO(code); !money.IsCurrency(code) || err != nil && !slices.Contains(newerCurrencies, code) {
		return Invalid(item, "%q is not a currency code such as EUR", Truncate(code))
	}
	return nil
}

// checkCurrencies checks the currencies of the amounts, accounts, documents and exchange rates in ops.
func checkCurrencies(schema *crm.Schema, ops []crm.Op) error {
	for i := range ops {
		e := schema.EntityByID(ops[i].Entity)
		if e == nil { // the decision reports it
			continue
		}
		for _, in := range ops[i].Cells {
			f, code := e.FieldByID(in.Field), in.Value.Currency()
			if f != nil && derive.IsCurrencyField(e, f) {
				code = strings.ToUpper(in.Value.Str())
			}
			if f == nil || code == "" {
				continue
			}
			if err := CheckCurrency(f.Name, code); err != nil {
				return err
			}
		}
	}
	return nil
}

// addConversions appends the ops of [derive.Conversions]. If the caller may not make them, or they do not fit in one
// edit, the decision converts the amounts.
func addConversions(rd, unscoped *store.Reader, req *crm.Request, today crm.Value) error {
	for i := range len(req.Ops) {
		ops, err := derive.Conversions(unscoped, req.Ops, i, today, unscoped.Version)
		if err != nil {
			return err
		}
		if len(ops) > 0 && len(req.Ops)+len(ops) <= crm.MaxOps && rd.PrecheckOps(ops) == nil {
			req.Ops = append(req.Ops, ops...)
		}
	}
	return nil
}

// MissingRates describes the records that a report or an analysis leaves out for lack of an exchange rate.
func MissingRates(unrated []report.Unrated) (out []api.MissingRate) {
	for _, u := range unrated {
		out = append(out, api.MissingRate{Currency: u.Currency, Records: u.Records, First: u.First.String(), Last: u.Last.String()})
	}
	return out
}

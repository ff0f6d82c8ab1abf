package sales

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Statement explains how an account's balance in one currency changed in a period.
type Statement struct {
	Opening, Closing crm.Value
	Entries          []StatementEntry // by date

	// Other is the part of the change that has no entry, such as what was paid on an invoice before it was imported.
	Other crm.Value
}

// A StatementEntry is an invoice, a credit note or a payment.
type StatementEntry struct {
	crm.Row
	Date    crm.Value
	Amount  crm.Value // what it adds to the balance
	Balance crm.Value // after it
}

// Statements returns a Statement for each currency in which the account has a balance or an entry, sorted by currency. The
// Dates from and to are inclusive. The balances are those of [Receivables], and so are the errors.
func Statements(rd *app.Reader, account crm.RecordID, from, to crm.Value) ([]Statement, error) {
	before, l := newLedger(rd, crm.DateDays(from.Int()-1), account), newLedger(rd, to, account)
	l.require("invoice", field.Total)
	if err := cmp.Or(before.read(), l.read()); err != nil {
		return nil, err
	}
	entries := l.entriesSince(from)
	currencies := slices.Collect(maps.Keys(entries))
	for _, ledger := range []*ledger{before, l} {
		for d := range ledger.agings {
			currencies = append(currencies, d.currency)
		}
	}
	slices.Sort(currencies)
	var out []Statement
	for _, currency := range slices.Compact(currencies) {
		s := Statement{Opening: before.balance(currency), Closing: l.balance(currency), Entries: entries[currency]}
		slices.SortStableFunc(s.Entries, func(a, b StatementEntry) int { return crm.Compare(a.Date, b.Date) })
		balance := s.Opening
		for i, e := range s.Entries {
			balance = l.sum(balance, e.Amount)
			s.Entries[i].Balance = balance
		}
		s.Other = l.sum(s.Closing, balance.Negate())
		out = append(out, s)
	}
	return out, l.err
}

// entriesSince returns the entries from a Date to the ledger's day, by currency.
func (l *ledger) entriesSince(from crm.Value) map[string][]StatementEntry {
	entries := map[string][]StatementEntry{}
	read := func(entity, where, date, amount string) {
		period := date + " >= " + query.Literal(from) + " && " + date + " <= " + query.Literal(l.day)
		l.forEach(entity, period+" && "+where, func(r crm.Row) {
			e := StatementEntry{Row: r, Date: r.Value(date), Amount: r.Value(amount)}
			if e.Amount.IsNull() {
				return
			}
			if entity != "invoice" {
				e.Amount = e.Amount.Negate()
			}
			entries[e.Amount.Currency()] = append(entries[e.Amount.Currency()], e)
		})
	}
	const counted = `(` + catalog.UnallocatedPayments + ` || invoice != null)`
	read("invoice", `status == "issued"`, field.InvoiceDate, field.Total)
	read("credit_note", `status == "issued"`, field.CreditDate, field.Total)
	read("payment", counted, field.PaymentDate, field.Amount)
	return entries
}

// balance returns what the ledger's account owes in a currency.
func (l *ledger) balance(currency string) crm.Value {
	if a := l.agings[debtor{l.account, currency}]; a != nil {
		return a[wholeAmount]
	}
	return crm.DecimalValue(0, money.MinorDigits(currency), currency)
}

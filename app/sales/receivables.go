package sales

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// The columns of an aging. Those between notDue and inCredit are the ranges of overdueDays each, of which the last has
// no end.
const (
	notDue      = 0
	inCredit    = 5
	wholeAmount = 6

	overdueDays = 30
)

// An aging holds what is owed in one currency, by column.
type aging [wholeAmount + 1]crm.Value

// A debtor is an account in one currency. The zero account stands for all of them.
type debtor struct {
	account  crm.RecordID
	currency string
}

// Receivables returns what each customer owed at the end of a day. It starts from the stored balances, like an account's
// overview, and reverses the later payments and credit notes. An invoice that was imported as paid therefore never
// counts as open, and neither does a void one. It fails with crm.CodeForbidden if the caller's role hides a field that
// it needs.
func Receivables(rd *app.Reader, q api.ReceivablesQuery) (out api.ReceivablesReport, err error) {
	day, err := rd.LocalNow()
	if err != nil {
		return out, err
	}
	if q.AsOf != "" {
		if day, err = time.Parse(time.DateOnly, q.AsOf); err != nil {
			return out, app.Invalid("as_of", "%q is not a date; use the format 2026-03-31", app.Truncate(q.AsOf))
		}
	}
	l := newLedger(rd, crm.DateValue(day), crm.RecordID{})
	if err := l.read(); err != nil {
		return out, err
	}
	out = api.ReceivablesReport{AsOf: day.Format(time.DateOnly), Rows: []api.ReceivableRow{}, Totals: []api.ReceivableRow{}}
	for d, a := range l.agings {
		row := a.row(d.currency)
		if d.account.IsZero() {
			out.Totals = append(out.Totals, row)
			continue
		}
		title, err := rd.Title(catalog.Account, d.account)
		if err != nil {
			return out, err
		}
		row.Account = &api.RecordRef{ID: rd.Disclose("account", d.account), Title: title}
		out.Rows = append(out.Rows, row)
	}
	slices.SortFunc(out.Totals, func(a, b api.ReceivableRow) int { return strings.Compare(a.Currency, b.Currency) })
	slices.SortFunc(out.Rows, func(a, b api.ReceivableRow) int {
		return cmp.Or(strings.Compare(crm.FoldText(a.Account.Title), crm.FoldText(b.Account.Title)),
			strings.Compare(a.Account.ID, b.Account.ID), strings.Compare(a.Currency, b.Currency))
	})
	out.Basis, err = rd.Basis(catalog.Invoice, catalog.Payment, catalog.CreditNote)
	return out, err
}

func (a *aging) row(currency string) api.ReceivableRow {
	var amounts [len(a)]string
	for i, v := range a {
		// Adding zero gives a missing or whole amount the decimal places of its currency.
		if padded, fits := crm.Add(v, crm.DecimalValue(0, money.MinorDigits(currency), currency)); fits {
			v = padded
		}
		amounts[i] = v.Number()
	}
	return api.ReceivableRow{Currency: currency, NotDue: amounts[notDue], Overdue: amounts[notDue+1 : inCredit],
		Credit: amounts[inCredit], Balance: amounts[wholeAmount]}
}

// A ledger collects the items that were open at the end of a day. It keeps the first error in err.
type ledger struct {
	rd      *app.Reader
	account crm.RecordID               // zero for all accounts
	day     crm.Value                  // a Date
	open    map[crm.RecordID]crm.Value // the balance on that day, by invoice
	agings  map[debtor]*aging
	err     error
}

func newLedger(rd *app.Reader, day crm.Value, account crm.RecordID) *ledger {
	return &ledger{rd: rd, account: account, day: day, open: map[crm.RecordID]crm.Value{}, agings: map[debtor]*aging{}}
}

func (l *ledger) read() error {
	l.require("invoice", "account status invoice_date due_date paid balance")
	l.require("payment", "account invoice payment_date amount historical")
	l.require("credit_note", "invoice status credit_date total")
	day := query.Literal(l.day)
	l.forEach("invoice", catalog.OutstandingInvoices, func(r crm.Row) { l.addToInvoice(r.Record.ID, r.Value(field.Balance)) })
	l.forEach("invoice", catalog.PrepaidDrafts, func(r crm.Row) { l.addToInvoice(r.Record.ID, r.Value(field.Paid).Negate()) })
	l.forEach("payment", "payment_date > "+day, func(r crm.Row) { l.addToInvoice(r.Link(field.Invoice), r.Value(field.Amount)) })
	l.forEach("credit_note", `status == "issued" && credit_date > `+day, func(r crm.Row) {
		l.addToInvoice(r.Link(field.Invoice), r.Value(field.Total))
	})
	for id := range l.open {
		l.ageInvoice(id)
	}
	const prepaid = `invoice.status != "draft" && invoice.invoice_date > `
	l.forEach("payment", "payment_date <= "+day+" && ("+catalog.UnallocatedPayments+" || "+prepaid+day+")", func(r crm.Row) {
		l.add(r.Link(field.Account), inCredit, r.Value(field.Amount).Negate())
	})
	return l.err
}

func (l *ledger) require(entity, fields string) {
	if e := l.rd.Schema().Entity(entity); l.err == nil && (e == nil || len(fieldsOf(e, fields)) < len(strings.Fields(fields))) {
		l.err = hiddenFiguresError(entity)
	}
}

func (l *ledger) forEach(entity, where string, fn func(crm.Row)) {
	if l.err != nil {
		return
	}
	if !l.account.IsZero() {
		link := field.Account
		if entity == "credit_note" {
			link = "invoice.account"
		}
		where = link + ` == "` + l.account.String() + `" && (` + where + ")"
	}
	list, _, err := app.BuiltinList(l.rd.Schema(), entity, where, "")
	if err == nil {
		err = forEachRow(l.rd, list, fn)
	}
	l.err = cmp.Or(l.err, err)
}

func (l *ledger) addToInvoice(id crm.RecordID, amount crm.Value) {
	if !id.IsZero() && !amount.IsNull() {
		l.open[id] = l.sum(l.open[id], amount)
	}
}

// ageInvoice adds an invoice's balance to the column for its due date, if it had been issued by the day. What had
// been paid of a draft is a credit.
func (l *ledger) ageInvoice(id crm.RecordID) {
	rec, err := l.rd.Record(catalog.Invoice, id)
	if l.err = cmp.Or(l.err, err); rec == nil || rec.Deleted {
		return
	}
	invoice, column := l.rd.Row(rec), notDue
	isDraft := invoice.Text(field.Status) == "draft"
	if !isDraft && invoice.Value(field.InvoiceDate).Int() > l.day.Int() {
		return
	}
	switch due := invoice.Value(field.DueDate); {
	case isDraft, l.open[id].Int() < 0:
		column = inCredit
	case !due.IsNull() && due.Int() < l.day.Int():
		column = int(min(1+(l.day.Int()-due.Int()-1)/overdueDays, inCredit-1))
	}
	l.add(invoice.Link(field.Account), column, l.open[id])
}

// add adds an amount to a column of the account and of the total.
func (l *ledger) add(account crm.RecordID, column int, amount crm.Value) {
	if amount.Int() == 0 {
		return
	}
	for _, id := range slices.Compact([]crm.RecordID{account, {}}) {
		d := debtor{id, amount.Currency()}
		if l.agings[d] == nil {
			l.agings[d] = new(aging)
		}
		a := l.agings[d]
		a[column], a[wholeAmount] = l.sum(a[column], amount), l.sum(a[wholeAmount], amount)
	}
}

func (l *ledger) sum(a, b crm.Value) crm.Value {
	sum, fits := crm.Add(a, b)
	if !fits {
		l.err = cmp.Or(l.err, balanceTooLargeError())
	}
	return sum
}

package document

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/sales"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/postal"
	"github.com/tradepost-crm/tradepost/store"
)

// StatementInput is the input of Statement.
type StatementInput struct {
	app.ByID
	From     string `query:"from" doc:"The first day, such as 2026-12-01; by default the first of the last day's month"`
	To       string `query:"to" doc:"The last day; today by default"`
	Language string `query:"language" doc:"en, fr, es or sk, optionally with a region; by default that of the latest invoice's contact"`
}

// A statement holds what the statement of an account shows.
type statement struct {
	account    crm.Row
	from, to   time.Time
	currencies []sales.Statement
	stationery stationery
	locale     locale.Locale
	texts      *i18n.Texts
}

// Statement returns an account's balances and their changes in a period, in each currency. The error has crm.CodeForbidden
// if the caller cannot see all of the account's invoices, credit notes and payments.
func (r Renderer) Statement(ctx context.Context, c *app.Call, in StatementInput) (app.File, error) {
	if err := checkLanguage(in.Language); err != nil {
		return app.File{}, err
	}
	s, err := app.Query(ctx, c, func(rd *app.Reader) (*statement, error) { return readStatement(rd, in) })
	if err != nil {
		return app.File{}, err
	}
	c.AddCost(costPerFile)
	t, err := r.typesetter()
	if err != nil {
		return app.File{}, err
	}
	pages, err := s.layOut(t)
	if err != nil {
		return app.File{}, err
	}
	return r.file(join(" ", s.texts.Say("Statement of account"), s.to.Format(time.DateOnly), s.account.Title()), pages)
}

func (in StatementInput) period(now time.Time) (from, to time.Time, err error) {
	const notADate = "%q is not a date; use the format 2026-03-31"
	if to, err = time.Parse(time.DateOnly, cmp.Or(in.To, now.Format(time.DateOnly))); err != nil {
		return from, to, app.Invalid("to", notADate, app.Truncate(in.To))
	}
	if from, err = time.Parse(time.DateOnly, cmp.Or(in.From, to.Format("2006-01")+"-01")); err != nil {
		return from, to, app.Invalid("from", notADate, app.Truncate(in.From))
	}
	if from.After(to) {
		return from, to, app.Invalid("from", "the period ends before it starts; choose an earlier first day")
	}
	return from, to, nil
}

func readStatement(rd *app.Reader, in StatementInput) (*statement, error) {
	s := new(statement)
	now, err := rd.LocalNow()
	if err != nil {
		return nil, err
	}
	if s.from, s.to, err = in.period(now); err != nil {
		return nil, err
	}
	if s.account.Entity, s.account.Record, err = app.LiveRecord(rd.Reader, "account", in.ID); err != nil {
		return nil, err
	}
	if err := checkSeesBilling(rd, s.account); err != nil {
		return nil, err
	}
	if s.currencies, err = sales.Statements(rd, s.account.Record.ID, crm.DateValue(s.from), crm.DateValue(s.to)); err != nil {
		return nil, err
	}
	disclose(rd, s.account)
	for _, c := range s.currencies {
		for _, e := range c.Entries {
			disclose(rd, e.Row)
		}
	}
	if s.stationery, err = readStationery(rd); err != nil {
		return nil, err
	}
	language, err := billingLanguage(rd, s.account)
	tags := append([]string{language, rd.SiteLanguage()}, i18n.PreferredLanguages("", rd.Languages)...)
	s.locale, s.texts = s.stationery.language(in.Language, tags...)
	return s, err
}

// checkSeesBilling refuses a statement that would be wrong without the records that are hidden from the caller.
func checkSeesBilling(rd *app.Reader, account crm.Row) error {
	unrestricted, err := rd.As(app.ClusterActor, access.Read, rd.App.Now())
	if err != nil {
		return err
	}
	all, allErr := countBilling(unrestricted, account)
	visible, visibleErr := countBilling(rd.Reader, account)
	if err := cmp.Or(allErr, visibleErr); err != nil || visible == all {
		return err
	}
	const message = "you cannot see all invoices, credit notes and payments of this account, " +
		"so its statement would be incomplete; ask your billing staff for it"
	return &crm.Error{Code: crm.CodeForbidden, Item: "account", Message: message}
}

// countBilling returns the number of an account's invoices, credit notes and payments.
func countBilling(rd *store.Reader, account crm.Row) (int, error) {
	invoices, invoicesErr := template.Children(rd, account, "invoice")
	payments, paymentsErr := template.Children(rd, account, "payment")
	n, err := len(invoices)+len(payments), cmp.Or(invoicesErr, paymentsErr)
	for _, invoice := range invoices {
		notes, notesErr := template.Children(rd, invoice, "credit_note")
		n, err = n+len(notes), cmp.Or(err, notesErr)
	}
	return n, err
}

// billingLanguage returns the language of the contact who was invoiced last, or "". An account has none of its own.
func billingLanguage(rd *app.Reader, account crm.Row) (string, error) {
	invoices, err := template.Children(rd.Reader, account, "invoice")
	invoices = slices.DeleteFunc(invoices, func(r crm.Row) bool { return !r.Has(field.Contact) })
	if err != nil || len(invoices) == 0 {
		return "", err
	}
	latest := slices.MaxFunc(invoices, func(a, b crm.Row) int {
		return crm.Compare(a.Value(field.InvoiceDate), b.Value(field.InvoiceDate))
	})
	return template.Language(rd.Reader, latest.Entity, latest.Record)
}

func (s *statement) layOut(t typesetter) ([]*page, error) {
	say, name := s.texts.Say, cmp.Or(s.account.Text(field.LegalName), s.account.Title())
	address := cmp.Or(s.account.Value(field.BillingAddress).Address(), s.account.Value(field.ShippingAddress).Address())
	period := [][2]string{{say("From"), s.locale.Date(s.from)}, {say("To"), s.locale.Date(s.to)}}
	f := s.stationery.begin(t, s.locale, postal.Block(address, s.stationery.country, name, ""), period)
	f.paragraph(bold(14), say("Statement of account"))
	f.repeatOnPages = func() {
		f.paragraph(smallStyle, say("Statement of account")+" · "+name)
		f.y += gap
	}
	f.y += gap
	if len(s.currencies) == 0 {
		f.paragraph(bodyStyle, say("No balance and no transactions in this period."))
	}
	for _, c := range s.currencies {
		f.reserve(5 * bodyStyle.lineHeight())
		f.paragraph(bold(11), c.Closing.Currency())
		f.table(s.rows(c))
		f.y += gap / 2
		f.add(column{f.body.x, f.body.width, alignRight}, f.lines(bold(10), f.body.width, say("Closing balance")+"   "+s.locale.Money(c.Closing)))
		f.y += 2 * gap
	}
	if bank := s.stationery.text(field.BankDetails); bank != "" {
		f.reserve(3 * bodyStyle.lineHeight())
		f.paragraph(bold(9), say("Bank details (use the invoice number as the reference)"))
		f.paragraph(tableStyle, bank)
	}
	return f.end()
}

// rows returns a header, the opening balance, and a row for each change.
func (s *statement) rows(c sales.Statement) [][]string {
	say, money := s.texts.Say, s.locale.Money
	rows := [][]string{
		{say("Description"), say("Date"), say("Amount"), say("Balance")},
		{say("Opening balance"), s.locale.Date(s.from), "", money(c.Opening)},
	}
	kinds := map[string]string{"invoice": say("Invoice"), "credit_note": say("Credit note"), "payment": say("Payment")}
	for _, e := range c.Entries {
		kind := kinds[e.Entity.Name]
		switch isPayment := e.Entity.Name == "payment"; {
		case isPayment && e.Text(field.Method) == "moved_credit":
			kind = s.texts.Choice("Moved credit")
		case isPayment && e.Amount.Int() > 0:
			kind = say("Refund")
		}
		description := join(" · ", join(" ", kind, e.Text(field.Number)), e.Text(field.PurchaseOrder), e.Text(field.Reference))
		rows = append(rows, []string{description, s.locale.Date(e.Date.Time()), money(e.Amount), money(e.Balance)})
	}
	if c.Other.Int() != 0 {
		rows = append(rows, []string{say("Other payments and credits"), "", money(c.Other), money(c.Closing)})
	}
	return rows
}

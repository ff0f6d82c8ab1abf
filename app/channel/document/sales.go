package document

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/merge"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/web"
)

// A salesDocument holds the records that a quote, order, invoice or credit note shows.
type salesDocument struct {
	merge.Record
	billed                  merge.Record // names the customer: the document itself, or the invoice of a credit note
	account, contact, order merge.Record
	lines                   []salesLine
	stationery              stationery
	locale                  locale.Locale
	texts                   *web.Texts
}

type salesLine struct {
	merge.Record
	product merge.Record
}

func readSales(rd *app.Reader, ref app.Ref, language string) (*salesDocument, error) {
	e, rec, err := app.LiveRecord(rd.Reader, ref.Entity, ref.ID)
	if err != nil {
		return nil, err
	}
	d := &salesDocument{Record: merge.Record{Entity: e, Data: rec}}
	keep := func(r merge.Record, readErr error) merge.Record {
		err = cmp.Or(err, readErr)
		disclose(rd, r)
		return r
	}
	if d.billed = keep(d.Record, nil); e.Name == "credit_note" {
		d.billed = keep(d.Linked(rd.Reader, "invoice"))
	}
	d.account, d.contact, d.order = keep(d.billed.Linked(rd.Reader, "account")), keep(d.billed.Linked(rd.Reader, "contact")), keep(d.Linked(rd.Reader, "order"))
	lines, linesErr := d.Children(rd.Reader, e.Name+"_line")
	for _, l := range lines {
		d.lines = append(d.lines, salesLine{keep(l, nil), keep(l.Linked(rd.Reader, "product"))})
	}
	slices.SortStableFunc(d.lines, func(a, b salesLine) int { return cmp.Compare(a.position(), b.position()) })
	sender, senderErr := merge.Sender(rd.Reader)
	if err = cmp.Or(err, linesErr, senderErr, d.checkComplete(rd)); err != nil {
		return nil, err
	}
	d.locale = firstLocale(append([]string{language, d.contact.Text("locale")}, web.PreferredLanguages(sender.Text("locale"), rd.Languages)...)...)
	if d.texts = web.AppTexts(d.locale.Language()); d.texts.Language != d.locale.Language() {
		d.locale = locale.English
	}
	d.stationery, err = readStationery(rd)
	return d, err
}

func (l salesLine) position() int64 {
	if n := l.Value("line_number"); !n.IsNull() {
		return n.Int()
	}
	return math.MaxInt64
}

// checkComplete refuses a document that would be wrong without the parts that are hidden from the caller.
func (d *salesDocument) checkComplete(rd *app.Reader) error {
	unrestricted, err := rd.As(app.ClusterActor, access.Read, rd.App.Now())
	if err != nil {
		return err
	}
	allLines, err := d.Children(unrestricted, d.Entity.Name+"_line")
	if err != nil {
		return err
	}
	complete := d.account.Exists() && len(d.lines) == len(allLines)
	for _, name := range []string{d.Entity.Name, d.Entity.Name + "_line"} {
		full, visible := rd.FullSchema().Entity(name), rd.Schema().Entity(name)
		for field := range strings.FieldsSeq("number quantity unit_price discount tax_rate amount subtotal discount_amount freight tax_amount tax_included total paid credited balance") {
			complete = complete && visible != nil && (full.Field(field) == nil || visible.Field(field) != nil)
		}
	}
	if complete {
		return nil
	}
	return &crm.Error{Code: crm.CodeForbidden, Item: d.Entity.Name, Message: "you cannot see the customer, the lines or some amounts of this document, so its PDF would be incomplete; ask the document's owner for the PDF"}
}

// A tax is the net amount and the tax for one rate.
type tax struct{ rate, net, amount crm.Value }

// taxes breaks down the document's tax by rate, using the calculation of its total. It returns nil if the result does
// not add up to the stored tax, which can happen for an imported document.
func (d *salesDocument) taxes() (taxes []tax) {
	whole := derive.Document{Currency: d.Value("total").Currency(), Discount: d.Value("discount"), TaxIncluded: d.Value("tax_included").Bool(),
		Freight: d.Value("freight"), FreightTaxRate: d.Value("freight_tax_rate")}
	for _, l := range d.lines {
		whole.Lines = append(whole.Lines, derive.Line{Price: l.Value("amount"), TaxRate: l.Value("tax_rate")})
	}
	totals, err := whole.Totals()
	if stored := d.Value("tax_amount"); err != nil || stored.IsNull() || totals.Tax.Rat().Cmp(stored.Rat()) != 0 {
		return nil
	}
	for _, t := range totals.Taxes {
		differs := func(rate crm.Value) bool { return rate.IsNull() || rate.Rat().Cmp(t.Rate.Rat()) != 0 }
		part := whole
		part.Lines = slices.DeleteFunc(slices.Clone(whole.Lines), func(l derive.Line) bool { return differs(l.TaxRate) })
		if differs(part.FreightTaxRate) {
			part.Freight = crm.Value{}
		}
		gross, err := part.Totals()
		net, ok := crm.Add(gross.Total, t.Amount.Negate())
		if err != nil || !ok {
			return nil
		}
		taxes = append(taxes, tax{t.Rate, net, t.Amount})
	}
	return taxes
}

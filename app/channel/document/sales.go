package document

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/phone"
	"github.com/tradepost-crm/tradepost/internal/taxid"
	"github.com/tradepost-crm/tradepost/store"
)

// A salesDocument holds what a quote, order, invoice or credit note shows.
type salesDocument struct {
	crm.Row
	billed     crm.Row // names the customer: the document itself, or the invoice of a credit note
	account    crm.Row
	own, buyer snapshot // of the document, and of billed
	lines      []salesLine
	stationery stationery
	locale     locale.Locale
	texts      *i18n.Texts
}

type salesLine struct {
	crm.Row
	description, taxName string
}

func readSales(rd *app.Reader, ref app.Ref, language string) (*salesDocument, error) {
	e, rec, err := app.LiveRecord(rd.Reader, ref.Entity, ref.ID)
	if err != nil {
		return nil, err
	}
	unrestricted, err := rd.As(app.ClusterActor, access.Read, rd.App.Now())
	if err != nil {
		return nil, err
	}
	d := &salesDocument{Row: e.Row(rec)}
	if d.own, err = readSnapshot(rd, unrestricted, d.Row); err != nil {
		return nil, err
	}
	keep := func(r crm.Row, readErr error) crm.Row {
		err = cmp.Or(err, readErr)
		disclose(rd, r)
		return r
	}
	if d.billed = keep(d.Row, nil); e.Name == "credit_note" {
		d.billed = keep(template.Linked(rd.Reader, d.Row, field.Invoice))
	}
	d.account = keep(template.Linked(rd.Reader, d.billed, field.Account))
	lines, linesErr := template.Children(rd.Reader, d.Row, e.Name+"_line")
	for _, l := range lines {
		description := l.Text(field.Description)
		if description == "" && l.Has(field.Product) {
			// A branch's snapshot lacks a line that another site added to the draft concurrently.
			description = cmp.Or(d.own.Texts[derive.ProductKey(l.Record.ID)], keep(template.Linked(rd.Reader, l, field.Product)).Title())
		}
		d.lines = append(d.lines, salesLine{keep(l, nil), description, d.own.Texts[derive.TaxKey(l.Value(field.TaxCode))]})
	}
	slices.SortStableFunc(d.lines, func(a, b salesLine) int { return cmp.Compare(a.position(), b.position()) })
	if err = cmp.Or(err, linesErr, d.checkComplete(rd, unrestricted)); err != nil {
		return nil, err
	}
	if d.buyer = d.own; e.Name == "credit_note" {
		if d.buyer, err = readSnapshot(rd, unrestricted, d.billed); err != nil {
			return nil, err
		}
	}
	sellerText := func(name string) string { return d.own.Texts["letterhead."+name] }
	d.stationery = newStationery(sellerText, d.own.Addresses["letterhead.address"], d.own.Country)
	d.setLanguage(language, rd.Languages)
	return d, nil
}

// setLanguage chooses the texts and formats. The reader's languages never apply to an issued document.
func (d *salesDocument) setLanguage(requested, readerLanguages string) {
	tags := []string{d.buyer.Language}
	if !d.buyer.isStored {
		tags = append(tags, i18n.PreferredLanguages("", readerLanguages)...)
	}
	d.locale, d.texts = d.stationery.language(requested, tags...)
}

// language returns the formats and texts of the first valid tag. A language without a region gets the seller's, unless it
// was requested.
func (s stationery) language(requested string, tags ...string) (locale.Locale, *i18n.Texts) {
	l := firstLocale(append([]string{requested}, tags...)...)
	texts := i18n.AppTexts(l.Language())
	if texts.Language != l.Language() {
		l = locale.English
	}
	if region := phone.Region(s.country); requested == "" && region != "" && string(l) == l.Language() {
		l += locale.Locale("-" + region)
	}
	return l, texts
}

func (d *salesDocument) buyerTaxNumber() taxid.Number {
	return taxid.Parse(d.buyer.Texts["account.vat_number"], phone.Region(cmp.Or(d.buyer.address.Country, d.stationery.country)))
}

func (l salesLine) position() int64 {
	if n := l.Value(field.LineNumber); !n.IsNull() {
		return n.Int()
	}
	return math.MaxInt64
}

// checkComplete refuses a document that would be wrong without the parts that are hidden from the caller.
func (d *salesDocument) checkComplete(rd *app.Reader, unrestricted *store.Reader) error {
	allLines, err := template.Children(unrestricted, d.Row, d.Entity.Name+"_line")
	if err != nil {
		return err
	}
	complete := d.account.Exists() && len(d.lines) == len(allLines)
	for _, name := range []string{d.Entity.Name, d.Entity.Name + "_line"} {
		full, visible := rd.FullSchema().Entity(name), rd.Schema().Entity(name)
		const required = "number quantity unit_price discount tax_rate amount " +
			"subtotal discount_amount freight tax_amount tax_included total paid credited balance"
		for field := range strings.FieldsSeq(required) {
			complete = complete && visible != nil && (full.Field(field) == nil || visible.Field(field) != nil)
		}
	}
	if complete {
		return nil
	}
	return &crm.Error{
		Code: crm.CodeForbidden,
		Item: d.Entity.Name,
		Message: "you cannot see the customer, the lines or some amounts of this document, " +
			"so its PDF would be incomplete; ask the document's owner for the PDF",
	}
}

// A tax is the net amount and the tax for one named rate. rate is Null for what has no rate.
type tax struct {
	name              string
	rate, net, amount crm.Value
}

// taxes breaks down the document's net amount and tax by percentage and name, using the calculation of its total. It
// returns nil if nothing has a rate, or if the result does not add up to the stored tax, as in some imported documents.
func (d *salesDocument) taxes() (taxes []tax) {
	whole := derive.Document{
		Currency:       d.Value(field.Total).Currency(),
		Discount:       d.Value(field.Discount),
		TaxIncluded:    d.Value(field.TaxIncluded).Bool(),
		Freight:        d.Value(field.Freight),
		FreightTaxRate: d.Value(field.FreightTaxRate),
	}
	for _, l := range d.lines {
		whole.Lines = append(whole.Lines, derive.Line{Price: l.Value(field.Amount), TaxRate: l.Value(field.TaxRate)})
	}
	totals, err := whole.Totals()
	if stored := d.Value(field.TaxAmount); err != nil || stored.IsNull() || totals.Tax.Rat().Cmp(stored.Rat()) != 0 {
		return nil
	}
	for _, t := range whole.ByRate(totals) {
		if t.Rate.IsNull() {
			if t.Net.Int() != 0 && len(totals.Taxes) > 0 {
				taxes = append(taxes, tax{net: t.Net, amount: t.Tax})
			}
			continue
		}
		applies := func(rate crm.Value) bool { return !rate.IsNull() && rate.Rat().Cmp(t.Rate.Rat()) == 0 }
		byName := map[string][]derive.Line{}
		for i, l := range d.lines {
			if applies(l.Value(field.TaxRate)) {
				byName[l.taxName] = append(byName[l.taxName], whole.Lines[i])
			}
		}
		part := whole
		if part.Lines = nil; !applies(part.FreightTaxRate) {
			part.Freight = crm.Value{}
		} else if part.Freight.Int() != 0 && len(byName) != 1 && byName[""] == nil { // freight has no name, and cannot borrow one
			byName[""] = nil
		}
		// Tax is rounded once for each percentage. A name gets what its lines add, so that the rows sum to that amount.
		var net, amount int64
		for i, name := range slices.Sorted(maps.Keys(byName)) {
			part.Lines = append(part.Lines, byName[name]...)
			sum, err := part.Totals()
			if err != nil {
				return nil
			}
			inCurrency := func(n int64) crm.Value { return crm.DecimalValue(n, t.Tax.Scale(), t.Tax.Currency()) }
			nextNet, nextAmount := sum.Total.Int()-sum.Tax.Int(), sum.Tax.Int()
			if i == len(byName)-1 {
				nextNet = t.Net.Int() // the discount is rounded once for the whole document
			}
			taxes = append(taxes, tax{name, t.Rate, inCurrency(nextNet - net), inCurrency(nextAmount - amount)})
			net, amount = nextNet, nextAmount
		}
	}
	return taxes
}

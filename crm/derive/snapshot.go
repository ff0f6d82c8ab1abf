package derive

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// A Snapshot holds what a sales document prints from other records. An invoice or credit note stores one when it is issued.
// Each value is keyed by its source, as in "account.name", so that permissions and erasures can be applied to it.
// See docs/internals/design/0061-issued-invoices.md.
type Snapshot struct {
	Language  string                       `json:"language,omitempty"`  // a language tag, not validated
	Country   string                       `json:"country,omitempty"`   // of the seller's site
	Site      string                       `json:"site,omitempty"`      // the seller's
	Territory string                       `json:"territory,omitempty"` // of an invoice's account
	Rate      string                       `json:"rate,omitempty"`      // a money.FixedRate, for an invoice in a foreign currency
	Basis     map[string]string            `json:"basis"`               // IDs of the source records, by link field or ProductKey
	Content   map[string]string            `json:"content,omitempty"`   // see hashContent
	Texts     map[string]string            `json:"texts"`
	Addresses map[string]crm.PostalAddress `json:"addresses"`
}

// basisFields link a document to the sources of its snapshot. Each is named after its target.
var basisFields = []string{field.Account, field.Contact, field.Invoice, field.Order}

// printedFields lists the fields that a Snapshot copies, by entity.
var printedFields = map[string][]string{
	"letterhead": {field.Name, field.Address, field.TaxNumber, field.Registration, field.BankDetails,
		field.Email, field.Phone, field.Website, field.Footer},
	"account": {field.Name, field.LegalName, field.BillingAddress, field.RegistrationNumber, field.VATNumber, field.TaxExemption},
	"contact": {field.FirstName, field.LastName},
	"order":   {field.Number, field.ShippedDate},
}

// ProductKey returns the key of the product name of a line without a description. It does not depend on the product's ID,
// which a merge changes.
func ProductKey(line crm.RecordID) string {
	hash := line.Derive("product")
	return "product.name." + hex.EncodeToString(hash[:6])
}

// TaxKey returns the key of the name of a line's tax rate.
func TaxKey(tax crm.Value) string { return "tax_rate.name." + tax.Str() }

// StoredSnapshot returns the snapshot of a document, or nil if it has none. The error has crm.CodeInvalid.
func StoredSnapshot(e *crm.Entity, r *crm.Record) (*Snapshot, error) {
	text := e.Row(r).Text(field.Snapshot)
	if text == "" || !(entity{e}).takesSnapshot() {
		return nil, nil
	}
	s := new(Snapshot)
	if err := json.Unmarshal([]byte(text), s); err != nil {
		message := fmt.Sprintf("the details that were saved with the document cannot be read: %v", err)
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: "snapshot", Message: message}
	}
	return s, nil
}

// Value returns s in its stored form.
func (s *Snapshot) Value() crm.Value {
	b, err := json.Marshal(s)
	if err != nil {
		panic("derive: cannot encode a snapshot: " + err.Error())
	}
	return crm.TextValue(string(b))
}

// Omit removes the values for whose source omit returns true.
func (s *Snapshot) Omit(omit func(entity, field string) bool) {
	matches := func(key string) bool {
		entity, rest, _ := strings.Cut(key, ".")
		field, _, _ := strings.Cut(rest, ".")
		return omit(entity, field)
	}
	maps.DeleteFunc(s.Texts, func(key, _ string) bool { return matches(key) })
	maps.DeleteFunc(s.Addresses, func(key string, _ crm.PostalAddress) bool { return matches(key) })
}

func (s *Snapshot) put(key string, v crm.Value) {
	if v.Kind() == crm.Address {
		s.Addresses[key] = v.Address()
	} else if !v.IsNull() {
		s.Texts[key] = v.String()
	}
}

// A Seller is the user who issues or prints a document, and the site of their node.
type Seller struct{ Actor, Site string }

// sellerSite returns the name of the site that sells a document. For an order and its invoices, it is that of the order's
// owner, whoever bills it. Otherwise it is the user's, or else the owner's, or else the node's.
func (l *linkReader) sellerSite(v crm.View, doc crm.Row, by Seller) crm.Value {
	user := l.first(v, "user", field.Email, crm.EmailValue(by.Actor))
	order := l.follow(doc, field.Order)
	if (entity{doc.Entity}).name() == "order" {
		order = doc
	}
	return crm.TextValue(cmp.Or(l.follow(order, field.Owner).Text(field.Site), user.Text(field.Site), l.follow(doc, field.Owner).Text(field.Site), by.Site))
}

// letterhead returns the letterhead of the named site, or else the default one.
func (l *linkReader) letterhead(v crm.View, site crm.Value) crm.Row {
	return cmp.Or(l.first(v, "letterhead", field.Site, site), l.first(v, "letterhead", field.IsDefault, crm.BoolValue(true)))
}

// CurrentSnapshot returns the snapshot that a sales document would get if the seller issued it now, and the letterhead
// that it uses, which may be nil. v must not hide any records.
func CurrentSnapshot(v crm.View, r *crm.Record, by Seller) (*Snapshot, *crm.Record, error) {
	return takeSnapshot(v, v, r, by)
}

// documentRecords is the part of a View that a Draft also has.
type documentRecords interface {
	Schema() *crm.Schema
	Record(crm.EntityID, crm.RecordID) (*crm.Record, error)
	Children(crm.Child, crm.RecordID) iter.Seq2[*crm.Record, error]
}

func takeSnapshot(v crm.View, records documentRecords, r *crm.Record, by Seller) (*Snapshot, *crm.Record, error) {
	links := &linkReader{schema: v.Schema(), load: records.Record}
	doc := v.Schema().Row(r)
	user := links.first(v, "user", field.Email, crm.EmailValue(by.Actor))
	invoice := links.follow(doc, field.Invoice) // a credit note has the seller and the exchange rate of its invoice
	original, err := StoredSnapshot(invoice.Entity, invoice.Record)
	siteName := links.sellerSite(v, doc, by)
	if original != nil && err == nil { // printing reports an unreadable one
		siteName = crm.TextValue(original.Site)
	}
	site := links.first(v, "site", field.Name, siteName)
	country, countryErr := crm.SiteSetting(v, site.Record, crm.SiteCountry)
	language, languageErr := crm.SiteSetting(v, site.Record, crm.SiteLanguage)
	links.err = cmp.Or(links.err, countryErr, languageErr)
	letterhead := links.letterhead(v, siteName)
	contact := links.follow(doc, field.Contact) // a credit note has no customer of its own, and prints that of its invoice

	s := &Snapshot{
		Site:      siteName.Str(),
		Country:   country,
		Texts:     map[string]string{},
		Addresses: map[string]crm.PostalAddress{},
	}
	s.Basis = map[string]string{}
	for _, name := range basisFields {
		if v := doc.Value(name); !v.IsNull() {
			s.Basis[name] = v.String()
		}
	}
	s.Language = cmp.Or(contact.Text(field.Locale), language, user.Text(field.Locale))
	for _, source := range []crm.Row{letterhead, links.follow(doc, field.Account), contact, links.follow(doc, field.Order)} {
		for _, name := range printedFields[entity{source.Entity}.name()] {
			if f := source.Entity.Field(name); f != nil && !f.Retired {
				s.put(source.Entity.Name+"."+name, source.Value(name))
			}
		}
	}
	if logo := letterhead.Value(field.Logo); !logo.IsNull() {
		s.Texts["letterhead.logo"] = crm.LogoID(logo).String()
	}
	if f := doc.Entity.Field(field.PaymentTerms); f != nil {
		s.put(doc.Entity.Name+".payment_terms", f.Display(r.Value(f.ID)))
	}
	content := []crm.Row{doc}
	if e := (entity{v.Schema().Entity(doc.Entity.Name + lineSuffix)}); e.isLine() {
		for l, err := range records.Children(crm.Child{Entity: e.Entity, Field: e.Field(e.Parent)}, r.ID) {
			if err != nil {
				return nil, nil, err
			}
			line := e.Row(l)
			s.addLine(links, line)
			s.keepInvoicedName(links, line, original)
			if product := line.Value(field.Product); !product.IsNull() && !line.Has(field.Description) {
				s.Basis[ProductKey(l.ID)] = product.String()
			}
			content = append(content, line)
		}
	}
	s.Content = hashContent(content)
	if order := links.follow(doc, field.Order); order.Exists() && !order.Has(field.ShippedDate) && areShipped(links, content[1:]) {
		last, err := entity{order.Entity}.lastShippedDate(records, order.Record.ID)
		links.err = cmp.Or(links.err, err)
		s.put("order."+field.ShippedDate, last)
	}
	if invoice.Record != nil {
		s.reverseTax(doc, original)
	} else {
		s.Territory = links.follow(doc, field.Account).Text(field.Territory)
		printsTax := !letterhead.Has(field.Site) // a site with its own letterhead may pay tax in another currency
		links.err = cmp.Or(links.err, s.fixRate(v, doc, printsTax))
	}
	return s, letterhead.Record, links.err
}

// areShipped reports whether everything that is invoiced of the order lines of an invoice's lines has shipped.
func areShipped(links *linkReader, lines []crm.Row) bool {
	return !slices.ContainsFunc(lines, func(line crm.Row) bool {
		ordered := links.follow(line, field.OrderLine)
		return crm.Compare(ordered.Value(field.Shipped), ordered.Value(field.Invoiced)) < 0
	})
}

// addLine adds the names that a line prints. A tax rate keeps the name that it has for earlier lines.
func (s *Snapshot) addLine(links *linkReader, line crm.Row) {
	if !line.Has(field.Description) {
		s.put(ProductKey(line.Record.ID), links.follow(line, field.Product).Value(field.Name))
	}
	if tax := line.Value(field.TaxCode); !tax.IsNull() && s.Texts[TaxKey(tax)] == "" {
		s.put(TaxKey(tax), line.Entity.Field(field.TaxCode).Display(tax))
	}
}

// keepInvoicedName makes a credit note's line print the product name that its invoice printed. original may be nil.
func (s *Snapshot) keepInvoicedName(links *linkReader, line crm.Row, original *Snapshot) {
	if original == nil || line.Has(field.Description) {
		return
	}
	invoiced := links.follow(line, field.InvoiceLine)
	name := original.Texts[ProductKey(line.Link(field.InvoiceLine))]
	if name != "" && invoiced.Link(field.Product) == line.Link(field.Product) {
		s.Texts[ProductKey(line.Record.ID)] = name
	}
}

// reverseTax adds a credit note's tax at the exchange rate of its invoice, if that printed a converted tax.
func (s *Snapshot) reverseTax(note crm.Row, original *Snapshot) {
	if original == nil || note.Value(field.TaxAmount).Int() == 0 {
		return
	}
	if printed := original.Texts["invoice.tax_amount"]; printed != "" {
		s.convertTax(note, original.Rate, currencyOfText(printed))
	}
}

// currencyOfText returns the currency of an amount such as "12.50 EUR".
func currencyOfText(amount string) string { return amount[strings.LastIndexByte(amount, ' ')+1:] }

// fixRate adds the rate of the document's date, if the document is in a foreign currency. With printsTax, it also adds
// the tax in the company's currency, as EU Directive 2006/112/EC, article 230, requires. Without a rate, that text is "".
func (s *Snapshot) fixRate(v crm.View, doc crm.Row, printsTax bool) error {
	currency := cmp.Or(doc.Value(field.Total).Currency(), doc.Value(field.TaxAmount).Currency())
	date, company := doc.Value(doc.Entity.Name+"_date"), money.CompanyCurrency(v.Schema())
	if date.IsNull() || company == "" || currency == "" || currency == company {
		return nil
	}
	converter, err := money.Load(v, date)
	if err != nil {
		return err
	}
	if f, _, ok := converter.Factor(currency, company); ok {
		s.Rate = money.FixedRate{From: currency, To: company, Factor: f}.String()
	}
	if printsTax && doc.Value(field.TaxAmount).Int() != 0 && !s.convertTax(doc, s.Rate, company) {
		s.Texts[doc.Entity.Name+".tax_amount"] = ""
	}
	return nil
}

// convertTax adds the tax of doc in the currency to, and the rate as it is printed. rate is the text of a
// [money.FixedRate]. It reports false if there is no such rate or no tax.
func (s *Snapshot) convertTax(doc crm.Row, rate, to string) bool {
	key, tax := doc.Entity.Name+".tax_amount", doc.Value(field.TaxAmount)
	x, ok := money.ParseFixedRate(rate, to)
	if !ok || tax.Int() == 0 {
		return false
	}
	converted, ok := x.Convert(tax, to)
	if ok {
		s.put(key, converted)
		s.Texts[key+".rate"] = new(big.Rat).SetFrac(new(big.Int).SetUint64(x.Den), new(big.Int).SetUint64(x.Num)).FloatString(6)
	}
	return ok
}

func (e entity) takesSnapshot() bool {
	return e.isDocument() && e.Field(field.Snapshot) != nil && e.Field(field.Snapshot).Internal
}

// becomesFinal reports whether a document is being issued, or is created as void, as in an import.
func (e entity) becomesFinal(was, now *crm.Record) bool {
	status := e.value(now, field.Status).Str()
	if was == nil {
		return status == "issued" || status == "void"
	}
	return status == "issued" && e.value(was, field.Status).Str() != "issued"
}

// issuedWithoutTerms reports whether a branch has supplied a snapshot that has no payment terms.
func (e entity) issuedWithoutTerms(r *crm.Record) bool {
	s, _ := StoredSnapshot(e.Entity, r) // snapshotIssued refuses an unreadable one
	return s != nil && s.Texts[e.Name+".payment_terms"] == ""
}

// snapshotImportedLines extends the snapshot of an imported document with the lines that a later import adds.
func snapshotImportedLines(d *decide.Draft) error {
	if !crm.IsImportIntent(d.Mutation().Intent) {
		return nil
	}
	links := &linkReader{schema: d.Schema(), load: d.Record}
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if was != nil || !e.isLine() {
			continue
		}
		doc := links.follow(e.Row(now), e.Parent)
		s, err := StoredSnapshot(doc.Entity, doc.Record)
		if err != nil {
			return reject(d, e, now, err)
		}
		if s != nil && s.Texts != nil && doc.Value(field.Imported).Bool() {
			s.addLine(links, e.Row(now))
			d.Set(doc.Record, doc.Entity.Field(field.Snapshot).ID, s.Value())
		}
	}
	return links.err
}

// FixedAtIssue returns the derived fields that depend on other records at the moment when op issues a document. It returns
// nil if op issues none.
func FixedAtIssue(s *crm.Schema, op crm.Op) (fields []*crm.Field) {
	e := entity{s.EntityByID(op.Entity)}
	if !e.takesSnapshot() {
		return nil
	}
	if status := e.Field(field.Status); status != nil {
		value := ""
		if op.Kind.MayCreate() {
			value = status.Default
		}
		for _, c := range op.Cells {
			if c.Field == status.ID {
				value = c.Value.Str() // the last one, because a transition lists the old value first
			}
		}
		if value == "issued" {
			fields = []*crm.Field{e.Field(field.DueDate), e.Field(field.PaymentTerms), e.Field(field.Snapshot)}
		}
	}
	return slices.DeleteFunc(fields, func(f *crm.Field) bool { return f == nil || f.Retired })
}

// FixedAtCreation returns the fields from which totals are computed, and which a default rule fills in if op creates a
// record. A rule can change, and so can the linked records that it reads.
func FixedAtCreation(s *crm.Schema, op crm.Op) (fields []*crm.Field) {
	e := s.EntityByID(op.Entity)
	if e == nil || !op.Kind.MayCreate() {
		return nil
	}
	for _, rule := range s.Rules {
		if !rule.Active || rule.Kind != crm.RuleDefault || rule.Entity != e.Name {
			continue
		}
		f := e.Field(rule.Field)
		if f != nil && !f.Retired && f.Name != field.Status && IsInput(e, f) && !IsOutput(e, f) && op.Draft().Cell(f.ID) == nil {
			fields = append(fields, f)
		}
	}
	return fields
}

// updateLetterheads flags the letterheads without a site, which an index cannot find otherwise, and stores each new logo. A
// logo that loses a conflict is stored too, because its branch may have issued documents with it.
func updateLetterheads(d *decide.Draft) error {
	e := d.Schema().Entity("letterhead")
	if e == nil || e.Field(field.IsDefault) == nil {
		return nil
	}
	for _, now := range d.Changes() {
		if now.Entity == e.ID && !now.Deleted {
			d.Set(now, e.Field(field.IsDefault).ID, crm.BoolValue(!e.Row(now).Has(field.Site)))
		}
	}
	for _, op := range d.Mutation().Ops {
		if op.Entity != e.ID {
			continue
		}
		if logo := e.Row(op.Draft()).Value(field.Logo); logo.Kind() == crm.Text {
			if err := d.Create(d.Schema().EntityByID(crm.EntityLogo), crm.LogoID(logo), crm.Input{Field: crm.LogoImage, Value: logo}); err != nil {
				return err
			}
		}
	}
	return nil
}

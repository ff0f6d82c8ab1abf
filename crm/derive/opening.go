package derive

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// settlements are the payments and the issued credit notes of an invoice.
type settlements struct{ payments, creditNotes []crm.Row }

func (e entity) settlementsOf(v childReader, invoice *crm.Record) (out settlements, _ error) {
	if payment := (entity{v.Schema().Entity("payment")}); payment.isPayment() {
		for p, err := range v.Children(crm.Child{Entity: payment.Entity, Field: payment.Field(field.Invoice)}, invoice.ID) {
			if err != nil {
				return out, err
			}
			out.payments = append(out.payments, payment.Row(p))
		}
	}
	if note := (entity{v.Schema().Entity("credit_note")}); note.isChildOf(e.Name) {
		for c, err := range v.Children(crm.Child{Entity: note.Entity, Field: note.Field(note.Parent)}, invoice.ID) {
			if err != nil {
				return out, err
			}
			if note.value(c, field.Status).Str() == "issued" {
				out.creditNotes = append(out.creditNotes, note.Row(c))
			}
		}
	}
	return out, nil
}

// anyMadeHere reports whether a payment or credit note was created in Tradepost, so that no opening amount includes it.
func (s settlements) anyMadeHere() bool {
	return slices.ContainsFunc(s.payments, func(p crm.Row) bool { return !p.Value(field.Historical).Bool() }) ||
		slices.ContainsFunc(s.creditNotes, func(c crm.Row) bool { return !c.Value(field.Imported).Bool() })
}

// An opening is what had been paid and credited of an invoice elsewhere. It includes the historical payments, and the
// imported credit notes up to its date. An amount that is Null is unknown, and includes no documents.
type opening struct {
	paid, credited crm.Value
	date           crm.Value // when an amount last changed, in UTC, if possible not by a correction; Null if there is none
}

func (e entity) storedOpening(invoice *crm.Record) opening {
	o := opening{paid: e.value(invoice, field.OpeningPaid), credited: e.value(invoice, field.OpeningCredited)}
	var corrected crm.Value
	for _, name := range openingFields {
		switch c := e.Row(invoice).Cell(name); {
		case c == nil || c.Value.IsNull():
		case c.Stamp.Derived():
			o.date = maxValue(o.date, crm.UTCOffset(0).Date(c.Stamp.HLC.Time()))
		default:
			corrected = maxValue(corrected, crm.UTCOffset(0).Date(c.Stamp.HLC.Time()))
		}
	}
	if o.date.IsNull() {
		o.date = corrected
	}
	return o
}

// correctsOpening reports whether the change of an invoice sets an opening amount itself, and enters none of the
// balance fields that it would follow from. was is nil for a new invoice.
func (e entity) correctsOpening(was, now *crm.Record) bool {
	isSet := func(name string) bool {
		c := e.Row(now).Cell(name)
		return c != nil && !c.Stamp.Derived() && !c.Value.Equal(e.Row(was).Value(name))
	}
	isEntered := func(name string) bool { return isSet(name) && e.hasEnteredValue(now, name) }
	return slices.ContainsFunc(openingFields, isSet) && !slices.ContainsFunc(balanceFields, isEntered)
}

// enteredOpening returns the amounts that follow from the entered balance fields of an invoice, which may be nil.
func (e entity) enteredOpening(invoice *crm.Record) opening {
	entered := func(name string) crm.Value {
		if invoice == nil || !e.hasEnteredValue(invoice, name) {
			return crm.Value{}
		}
		return e.value(invoice, name)
	}
	o := opening{paid: entered(field.Paid), credited: entered(field.Credited)}
	balance, status := entered(field.Balance), entered(field.PaymentStatus).Str()
	if balance.IsNull() && status != "settled" && status != "credited" {
		return o
	}
	total := e.value(invoice, field.Total)
	if total.IsNull() || e.value(invoice, field.Status).Str() == "void" {
		return o
	}
	rest := total
	for _, v := range []crm.Value{balance, o.paid, o.credited} {
		var ok bool
		if rest, ok = plus(rest, times(v, -1)); !ok {
			return o
		}
	}
	isCredit := status == "credited" || !balance.IsNull() && !o.paid.IsNull() && o.credited.IsNull()
	paid, credited := rest, times(rest, 0)
	if isCredit {
		paid, credited = credited, paid
	}
	o.paid, _ = plus(paid, o.paid)
	o.credited, _ = plus(credited, o.credited)
	return o
}

// updateOpening stores the opening amounts that follow from the entered balance fields, and returns the current ones.
// Once a payment or credit note has been made here they change only by a correction, because a later balance may or may
// not include it.
func (e entity) updateOpening(d *decide.Draft, was, invoice *crm.Record, docs settlements) (o opening, err error) {
	if o = e.storedOpening(invoice); e.correctsOpening(was, invoice) {
		return o, nil
	}
	if docs.anyMadeHere() {
		e.reportLateOpening(d, was, invoice)
		return o, nil
	}
	before, now := e.enteredOpening(was), e.enteredOpening(invoice)
	if !before.paid.IsNull() || !now.paid.IsNull() {
		o.paid = now.paid
	}
	if !before.credited.IsNull() || !now.credited.IsNull() {
		o.credited = now.credited
	}
	if o.paid.Int() == 0 && o.credited.Int() == 0 {
		o = opening{}
	}
	e.setDerived(d, invoice, field.OpeningPaid, o.paid)
	e.setDerived(d, invoice, field.OpeningCredited, o.credited)
	if invoice, err = d.Record(e.ID, invoice.ID); err != nil {
		return o, err
	}
	o.date = e.storedOpening(invoice).date
	return o, nil
}

// reportLateOpening creates a review item for each opening amount that follows from a balance field which was entered
// before its author's node received the invoice's latest payment or credit note. A node that has them refuses the edit.
func (e entity) reportLateOpening(d *decide.Draft, was, invoice *crm.Record) {
	i := slices.IndexFunc(balanceFields, func(name string) bool { return e.hasEnteredValue(invoice, name) })
	isUnseen := func(name string) bool {
		c := e.Row(was).Cell(name)
		return c != nil && c.Stamp.Derived() && !d.Saw(c.Stamp)
	}
	if i < 0 || !slices.ContainsFunc(balanceFields, isUnseen) {
		return
	}
	entered, stamp := e.enteredOpening(invoice), e.Row(invoice).Cell(balanceFields[i]).Stamp
	for j, amount := range []crm.Value{entered.paid, entered.credited} {
		f, stored := e.compatibleField(openingFields[j]), e.value(invoice, openingFields[j])
		if f == nil || amount.IsNull() || isSameValue(amount, stored) || amount.Int() == 0 && stored.IsNull() {
			continue
		}
		const message = "an amount was entered as already settled while another site recorded a payment or credit note; " +
			"use it only if it does not include that payment or credit note"
		d.ReportUnapplied(invoice, f, crm.Cell{Field: f.ID, Value: amount, Stamp: stamp}, message)
	}
}

// with returns the amounts of the documents, and the parts of the opening amounts that they do not account for.
func (o opening) with(docs settlements) (payments, credits []crm.Value) {
	paid, credited := o.paid, o.credited
	for _, p := range docs.payments {
		amount := entity{p.Entity}.value(p.Record, field.Amount)
		if payments = append(payments, amount); !paid.IsNull() && p.Value(field.Historical).Bool() {
			paid, _ = plus(paid, times(amount, -1)) // Balance reports mixed currencies
		}
	}
	for _, c := range docs.creditNotes {
		total := entity{c.Entity}.value(c.Record, field.Total)
		isIncluded := c.Value(field.Imported).Bool() && crm.Compare(c.Value(field.CreditDate), o.date) <= 0
		if credits = append(credits, total); !credited.IsNull() && isIncluded {
			credited, _ = plus(credited, times(total, -1))
		}
	}
	// An entered balance does not distinguish paid from credited, so documents that exceed one amount count toward the other.
	if o.isExceeded(credited) {
		paid, _ = plus(paid, credited)
		credited = crm.Value{}
	} else if o.isExceeded(paid) {
		credited, _ = plus(credited, paid)
		paid = crm.Value{}
	}
	if !paid.IsNull() && !o.isExceeded(paid) {
		payments = append(payments, paid)
	}
	if !credited.IsNull() && !o.isExceeded(credited) {
		credits = append(credits, credited)
	}
	return payments, credits
}

// isExceeded reports whether the rest of an amount has the opposite sign to the opening, which is negative for a refund.
func (o opening) isExceeded(rest crm.Value) bool {
	if whole, _ := plus(o.paid, o.credited); whole.Int() < 0 {
		return rest.Int() > 0
	}
	return rest.Int() < 0
}

// markHistoricalPayments marks the payments that an import allocates to an invoice with an opening amount, unless it
// cannot include them or the import has a value of its own. They would otherwise count twice.
func markHistoricalPayments(d *decide.Draft) error {
	if !strings.HasSuffix(d.Mutation().Intent, crm.IntentImportSuffix) {
		return nil
	}
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if !e.isPayment() || now.Deleted {
			continue
		}
		f, payment := e.Field(field.Historical), e.Row(now)
		if f == nil || f.Kind != crm.Bool || payment.Has(f.Name) || e.Row(was).Link(field.Invoice) == payment.Link(field.Invoice) {
			continue
		}
		invoice, err := e.linkedRecord(d, now, field.Invoice)
		if err != nil {
			return err
		}
		if invoice == nil {
			continue
		}
		if entityOf(d, invoice).openingMayInclude(invoice, payment) {
			d.Set(now, f.ID, crm.BoolValue(true))
		}
	}
	return nil
}

// openingMayInclude reports whether a payment can be part of an invoice's opening amount. It cannot if it is dated
// later, or if it exceeds that amount and fits in the balance.
func (e entity) openingMayInclude(invoice *crm.Record, payment crm.Row) bool {
	o, amount := e.storedOpening(invoice), payment.Value(field.Amount)
	if o.paid.IsNull() || crm.Compare(payment.Value(field.PaymentDate), o.date) > 0 {
		return false
	}
	return crm.Compare(amount, o.paid) <= 0 || crm.Compare(amount, e.value(invoice, field.Balance)) > 0
}

// CheckBalanceInputs returns an error with crm.CodeReadOnly if the cells state an opening balance that the stored record r
// does not have and would not get, because it is an invoice with a payment or credit note that was made here. Other
// errors come from v.
func CheckBalanceInputs(v crm.View, r *crm.Record, cells []crm.Input) error {
	e := entity{v.Schema().EntityByID(r.Entity)}
	isGiven := func(name string) bool { return !e.InputValue(cells, name).IsNull() }
	if e.name() != "invoice" || slices.ContainsFunc(openingFields, isGiven) {
		return nil
	}
	o := e.storedOpening(r)
	settled, _ := plus(o.paid, o.credited)
	rest, _ := plus(e.value(r, field.Total), times(settled, -1))
	atOpening := map[string]crm.Value{field.Paid: o.paid, field.Credited: o.credited, field.Balance: rest}
	i := slices.IndexFunc(balanceFields, func(name string) bool {
		was, isAmount := atOpening[name]
		in := e.InputValue(cells, name)
		isKnown := isSameValue(in, e.value(r, name)) || isSameValue(in, was) || in.Int() == 0 && was.IsNull()
		return isAmount && !in.IsNull() && !isKnown
	})
	if i < 0 {
		return nil
	}
	if docs, err := e.settlementsOf(v, r); err != nil || !docs.anyMadeHere() {
		return err
	}
	const message = "this value is calculated; to correct what was settled earlier, edit the opening amounts of the invoice"
	return &crm.Error{Code: crm.CodeReadOnly, Item: balanceFields[i], Message: message}
}

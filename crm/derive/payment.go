package derive

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// ParentLinks returns the links to the records that a record of e belongs to: its parent, if it has one,
// and for a payment also its invoice.
func ParentLinks(e *crm.Entity) []*crm.Field {
	switch parent := e.Field(e.Parent); {
	case parent == nil:
		return nil
	case entity{e}.isPayment():
		return []*crm.Field{parent, e.Field(field.Invoice)}
	default:
		return []*crm.Field{parent}
	}
}

// checkPayments ensures that each payment has an account, and that an allocated payment has the account of
// its invoice.
func checkPayments(d *decide.Draft) error {
	for was, now := range d.Changes() {
		var err error
		switch e := entityOf(d, now); {
		case now.Deleted && e.isPayment():
			err = e.closeMismatch(d, now)
		case now.Deleted:
		case e.isPayment() && (was == nil || was.Deleted || e.parent(was) != e.parent(now) ||
			e.Row(was).Link(field.Invoice) != e.Row(now).Link(field.Invoice)):
			if err = e.checkPayment(d, was, now); err == nil && was != nil {
				err = e.closeMismatch(d, now)
			}
		case e.name() == "invoice" && was != nil && (was.Deleted || e.Row(was).Link(field.Account) != e.Row(now).Link(field.Account)):
			err = e.checkPaymentsOf(d, was, now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkPayment checks a payment that is new or restored, or whose account or invoice has changed.
func (e entity) checkPayment(d *decide.Draft, was, now *crm.Record) error {
	if e.parent(now).IsZero() && was != nil && !e.parent(was).IsZero() { // an empty cell in an import must not detach the payment
		if err := e.setAccount(d, now, e.parent(was)); err != nil {
			return err
		}
	}
	invoices, invoiceID := e.entityNamed(d, "invoice"), e.Row(now).Link(field.Invoice)
	if invoiceID.IsZero() {
		if e.parent(now).IsZero() {
			return d.Refuse(&crm.Error{Code: crm.CodeRequired, Item: e.Parent, Message: "a payment needs an account or an invoice"})
		}
		return nil
	}
	invoice, err := d.Record(invoices.ID, invoiceID)
	if invoice == nil || err != nil { // the masters reject a link to a missing record
		return err
	}
	switch account := invoices.Row(invoice).Link(field.Account); {
	case account.IsZero() || account == e.parent(now):
		return nil
	case e.redirectedByMerge(was, now, e.Parent): // an unmerge does not separate a payment from its invoice
		return e.setAccount(d, now, account)
	case was != nil && was.Deleted: // the invoice moved while the payment was deleted
		d.Set(now, e.Field(field.Invoice).ID, crm.Value{})
		return nil
	}
	return d.Collide(e.accountMismatch(d, now, invoice))
}

// checkPaymentsOf checks the payments of an invoice that is restored or whose account has changed.
func (e entity) checkPaymentsOf(d *decide.Draft, was, invoice *crm.Record) error {
	payments, account := e.entityNamed(d, "payment"), e.Row(invoice).Link(field.Account)
	for p, err := range e.children(d, invoice.ID, "payment") {
		switch {
		case err != nil, account.IsZero():
		case payments.Row(p).Link(field.Account) == account:
			err = payments.closeMismatch(d, p)
		case e.redirectedByMerge(was, invoice, field.Account):
			err = payments.setAccount(d, p, account)
		default:
			err = d.Collide(payments.accountMismatch(d, p, invoice))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// invariantPaymentAccount is the invariant that a payment and its invoice have the same account.
const invariantPaymentAccount = "payment_matches_invoice_account"

// closeMismatch closes the review item about a payment whose account differs from its invoice's, if the mismatch
// no longer exists. Only the masters do this, because a replica may lack the invoice.
func (e entity) closeMismatch(d *decide.Draft, payment *crm.Record) error {
	if d.Optimistic() {
		return nil
	}
	item, err := d.OpenCollision(invariantPaymentAccount, payment.Ref())
	if item == nil || err != nil {
		return err
	}
	if payment, err = d.Record(e.ID, payment.ID); err != nil {
		return err
	}
	if invoices, id := e.entityNamed(d, "invoice"), e.Row(payment).Link(field.Invoice); !payment.Deleted && !id.IsZero() {
		invoice, err := d.Record(invoices.ID, id)
		if invoice == nil || err != nil || invoices.Row(invoice).Link(field.Account) != e.parent(payment) {
			return err
		}
	}
	d.CloseCollision(item)
	return nil
}

// accountMismatch describes a payment that is allocated to an invoice of another account.
func (e entity) accountMismatch(d *decide.Draft, payment, invoice *crm.Record) decide.Collision {
	unallocate := crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: payment.ID, Cells: []crm.Input{{Field: e.Field(field.Invoice).ID}}}
	return decide.Collision{
		Invariant: invariantPaymentAccount, Subject: payment, Related: []*crm.Record{invoice},
		Refusal: "a payment and its invoice must belong to the same account; choose an invoice of the payment's account, or clear the payment's invoice first",
		Message: fmt.Sprintf("Payment %s is allocated to invoice %s, which belongs to another account; unallocate the payment or correct its account",
			e.TitleOf(payment), e.entityNamed(d, "invoice").TitleOf(invoice)),
		Remedies: []decide.Remedy{{Action: "unlink", Record: payment, Ops: []crm.Op{unallocate}}},
	}
}

// setAccount sets the account of r and moves r to that account's territory.
func (e entity) setAccount(d *decide.Draft, r *crm.Record, id crm.RecordID) error {
	d.Set(r, e.Field(e.Parent).ID, crm.LinkValue(id))
	account, err := d.Record(e.entityNamed(d, "account").ID, id)
	if account == nil || err != nil {
		return err
	}
	if moved, err := d.MoveToRootOf(r, account); moved || err != nil {
		return err
	}
	return d.Refuse(&crm.Error{Code: crm.CodeTerritory, Item: e.Name, Message: "the site does not hold the account's territory; enter it at a site that does"})
}

// addInvoiceOf adds the invoices whose balance a changed payment affects.
func (s *recomputeSet) addInvoiceOf(d *decide.Draft, e entity, was, now *crm.Record) {
	invoices, id := e.entityNamed(d, "invoice"), e.Row(now).Link(field.Invoice)
	switch {
	case was == nil:
		s.add(id, invoices, 1)
	case e.Row(was).Link(field.Invoice) != id:
		s.add(e.Row(was).Link(field.Invoice), invoices, 0)
		s.add(id, invoices, 1)
	case e.fieldsChanged(was, now, []string{field.Amount}):
		s.add(id, invoices, 0)
	}
}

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
		switch step := (paymentStep{entityOf(d, now), d}); {
		case now.Deleted && step.isPayment():
			err = step.closeMismatch(now)
		case now.Deleted:
		case step.isPayment() && (was == nil || was.Deleted || step.parent(was) != step.parent(now) ||
			step.Row(was).Link(field.Invoice) != step.Row(now).Link(field.Invoice)):
			if err = step.checkPayment(was, now); err == nil && was != nil {
				err = step.closeMismatch(now)
			}
		case step.name() == "invoice" && was != nil && (was.Deleted || step.Row(was).Link(field.Account) != step.Row(now).Link(field.Account)):
			err = step.checkPaymentsOf(was, now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// A paymentStep keeps payments with their invoice's account, for the records of one entity in a draft.
type paymentStep struct {
	entity
	d *decide.Draft
}

// checkPayment checks a payment that is new or restored, or whose account or invoice has changed.
func (step paymentStep) checkPayment(was, now *crm.Record) error {
	if step.parent(now).IsZero() && was != nil && !step.parent(was).IsZero() { // an empty cell in an import must not detach the payment
		if err := step.setAccount(now, step.parent(was)); err != nil {
			return err
		}
	}
	invoices, invoiceID := step.entityNamed(step.d, "invoice"), step.Row(now).Link(field.Invoice)
	if invoiceID.IsZero() {
		if step.parent(now).IsZero() {
			return step.d.Refuse(&crm.Error{Code: crm.CodeRequired, Item: step.Parent, Message: "a payment needs an account or an invoice"})
		}
		return nil
	}
	invoice, err := step.d.Record(invoices.ID, invoiceID)
	if invoice == nil || err != nil { // the masters reject a link to a missing record
		return err
	}
	switch account := invoices.Row(invoice).Link(field.Account); {
	case account.IsZero() || account == step.parent(now):
		return nil
	case step.redirectedByMerge(was, now, step.Parent): // an unmerge does not separate a payment from its invoice
		return step.setAccount(now, account)
	case was != nil && was.Deleted: // the invoice moved while the payment was deleted
		step.d.Set(now, step.Field(field.Invoice).ID, crm.Value{})
		return nil
	}
	return step.d.Collide(step.accountMismatch(now, invoice))
}

// checkPaymentsOf checks the payments of an invoice that is restored or whose account has changed.
func (step paymentStep) checkPaymentsOf(was, invoice *crm.Record) error {
	payments := paymentStep{step.entityNamed(step.d, "payment"), step.d}
	account := step.Row(invoice).Link(field.Account)
	for p, err := range step.children(step.d, invoice.ID, "payment") {
		switch {
		case err != nil, account.IsZero():
		case payments.Row(p).Link(field.Account) == account:
			err = payments.closeMismatch(p)
		case step.redirectedByMerge(was, invoice, field.Account):
			err = payments.setAccount(p, account)
		default:
			err = step.d.Collide(payments.accountMismatch(p, invoice))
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
func (step paymentStep) closeMismatch(payment *crm.Record) error {
	if step.d.Optimistic() {
		return nil
	}
	item, err := step.d.OpenCollision(invariantPaymentAccount, payment.Ref())
	if item == nil || err != nil {
		return err
	}
	if payment, err = step.d.Record(step.ID, payment.ID); err != nil {
		return err
	}
	if invoices, id := step.entityNamed(step.d, "invoice"), step.Row(payment).Link(field.Invoice); !payment.Deleted && !id.IsZero() {
		invoice, err := step.d.Record(invoices.ID, id)
		if invoice == nil || err != nil || invoices.Row(invoice).Link(field.Account) != step.parent(payment) {
			return err
		}
	}
	step.d.CloseCollision(item)
	return nil
}

// accountMismatch describes a payment that is allocated to an invoice of another account.
func (step paymentStep) accountMismatch(payment, invoice *crm.Record) decide.Collision {
	unallocate := crm.Op{Kind: crm.OpPatch, Entity: step.ID, Record: payment.ID, Cells: []crm.Input{{Field: step.Field(field.Invoice).ID}}}
	return decide.Collision{
		Invariant: invariantPaymentAccount, Subject: payment, Related: []*crm.Record{invoice},
		Refusal: "a payment and its invoice must belong to the same account; choose an invoice of the payment's account, or clear the payment's invoice first",
		Message: fmt.Sprintf("Payment %s is allocated to invoice %s, which belongs to another account; unallocate the payment or correct its account",
			step.TitleOf(payment), step.entityNamed(step.d, "invoice").TitleOf(invoice)),
		Remedies: []decide.Remedy{{Action: "unlink", Record: payment, Ops: []crm.Op{unallocate}}},
	}
}

// setAccount sets the account of r and moves r to that account's territory.
func (step paymentStep) setAccount(r *crm.Record, id crm.RecordID) error {
	step.d.Set(r, step.Field(step.Parent).ID, crm.LinkValue(id))
	account, err := step.d.Record(step.entityNamed(step.d, "account").ID, id)
	if account == nil || err != nil {
		return err
	}
	if moved, err := step.d.MoveToRootOf(r, account); moved || err != nil {
		return err
	}
	return step.d.Refuse(&crm.Error{Code: crm.CodeTerritory, Item: step.Name,
		Message: "the site does not hold the account's territory; enter it at a site that does"})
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
	case e.fieldsChanged(was, now, []string{field.Amount}), !e.Row(was).Value(field.Historical).Equal(e.Row(now).Value(field.Historical)):
		s.add(id, invoices, 0)
	}
}

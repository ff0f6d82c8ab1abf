package invariant

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// deletedWithBilling finds the issued invoices, issued credit notes and payments of a deleted account.
func deletedWithBilling(s *state, account record) (out []breach) {
	if !account.Record.Deleted {
		return nil
	}
	docs := s.children(account, "invoice")
	for _, invoice := range s.children(account, "invoice") {
		docs = append(docs, s.children(invoice, "credit_note")...)
	}
	for _, doc := range slices.Concat(filter(docs, isIssued), s.children(account, "payment")) {
		out = append(out, breach{record: doc, remedies: account.remedy("restore", crm.OpRestore)})
	}
	return out
}

// receivedTwice finds the identical payments of an account. Two payments collide at the account level only if at
// least one is not allocated to an invoice. Duplicates within one invoice are reported for that invoice, and
// equal payments on different invoices may be parts of one bank transfer.
func receivedTwice(s *state, account record) []breach {
	out := identicalPayments(s.children(account, "payment"))
	for i := range out {
		b := &out[i]
		b.sides[1], b.remedies = nil, nil
		for _, other := range b.others {
			b.remedies = append(b.remedies, other.remedy("delete", crm.OpDelete)...)
			if !b.record.Has(field.Invoice) || !other.Has(field.Invoice) {
				b.sides[1] = append(b.sides[1], other.stamps(field.CreatedAt)...)
			}
		}
	}
	return out
}

// addAccountOf adds r's account as a subject if the change to r can affect the account's invariants. r may be any
// changed record. An account may have many documents and is expensive to check, so most changes skip it.
func (c *checker) addAccountOf(r record) {
	if !r.Exists() {
		return
	}
	cause := r.Entity.Name
	switch cause {
	case "credit_note":
		r = c.after.linked(r, "invoice")
	case "invoice", "payment":
	default:
		return
	}
	// Only the masters can detect that a branch's new payment duplicates one that the branch had not received.
	mayRepeat := cause == "payment" && !((c.AtMaster() || c.Optimistic()) && c.createdNow(r))
	if account := c.after.linked(r, "account"); account.Exists() && (account.Record.Deleted || mayRepeat) {
		c.addSubject(account, cause)
	}
}

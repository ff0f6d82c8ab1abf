package invariant

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// deletedWithBilling finds the issued invoices, issued credit notes and payments of a deleted account.
func deletedWithBilling(s *state, account record) (out []breach) {
	if !account.Deleted {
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

// addAccountOf adds the account of r, which may be any changed record, if r can affect its invariants. An
// account may have many documents, so most changes must not make it a subject.
func (c *checker) addAccountOf(r record) {
	if !r.exists() {
		return
	}
	cause := r.e.Name
	switch cause {
	case "credit_note":
		r = c.after.linked(r, "invoice")
	case "invoice", "payment":
	default:
		return
	}
	if account := c.after.linked(r, "account"); account.exists() && account.Deleted {
		c.addSubject(account, cause)
	}
}

package invariant

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// CompleteRemedy updates the stored ops of a remedy for the payments and credit notes in v, which may have been
// added after the collision. A remedy that voids an invoice also unlinks its payments, which stay on the account.
// The result is empty if the invoice has an issued credit note, because such an invoice cannot be voided. Errors
// come only from v.
func CompleteRemedy(v crm.View, action string, ops []crm.Op) ([]crm.Op, error) {
	if action != "void" || len(ops) != 1 {
		return ops, nil
	}
	s := newState(v)
	doc := s.get(v.Schema().EntityByID(ops[0].Entity), ops[0].Record)
	if !doc.live() {
		return ops, s.err
	}
	if slices.ContainsFunc(s.children(doc, "credit_note"), isIssued) {
		return nil, s.err
	}
	if payments := s.children(doc, "payment"); sum(payments, field.Amount).Sign() != 0 {
		for _, payment := range payments {
			for _, unlink := range payment.setRemedy("unlink", field.Invoice, crm.Value{}) {
				ops = append(ops, unlink.Ops...)
			}
		}
	}
	return ops, s.err
}

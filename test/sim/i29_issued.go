package sim

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// issuedUnchanged checks I29: once an invoice or credit note is issued or void, neither it nor its lines are
// created, deleted or changed. It can still be voided, paid and credited, and its links follow merges.
func issuedUnchanged(h *History) error {
	final := h.finalState()
	for d := range h.survivingDecisions() {
		before := final.at(d.Rev - 1)
		for _, r := range d.Writes {
			old := before.record(keyOf(r))
			doc := old
			switch r.Entity {
			case catalog.Invoice, catalog.CreditNote:
			case catalog.InvoiceLine, catalog.CreditNoteLine:
				doc = before.parent(r)
			default:
				continue
			}
			if doc == nil || before.status(doc) == "draft" {
				continue
			}
			h.countCase()
			if what := final.at(d.Rev).contentChange(d, old, r); what != "" {
				return fmt.Errorf("%s is %s, and edit %d %s %s at rev %d", keyOf(doc), before.status(doc), d.Edit, what, keyOf(r), d.Rev)
			}
		}
	}
	return nil
}

// contentChange describes how a decision changed the content of a document or line, or returns "".
func (s state) contentChange(d *Decision, old, r *crm.Record) string {
	if old == nil || old.Deleted != r.Deleted {
		return "adds or deletes"
	}
	merges := slices.ContainsFunc(d.Writes, func(r *crm.Record) bool { return r.Entity == crm.EntityMerge })
	for _, f := range s.entity(r).Fields {
		switch {
		case old.Value(f.ID).Equal(r.Value(f.ID)),
			slices.Contains([]string{"paid", "credited", "balance", "payment_status"}, f.Name):
		case f.Name == "status" && s.status(r) == "void", f.Name == "account" && merges:
		default:
			return "changes the " + f.Name + " of"
		}
	}
	return ""
}

package app

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/sales"
	"github.com/tradepost-crm/tradepost/store"
)

// addCustomers lets a new quote, order or invoice name only a contact; see [sales.AccountFor]. It leaves out the ops that
// the caller may not make, except those for a new personal account, which need no permission of their own.
func addCustomers(rd, unscoped *store.Reader, req *crm.Request) error {
	if crm.IsImportIntent(req.Intent) {
		return nil
	}
	changed := false
	for i := 0; i < len(req.Ops); i++ {
		op := &req.Ops[i]
		if op.Kind != crm.OpCreate || op.Entity != catalog.Quote && op.Entity != catalog.Order && op.Entity != catalog.Invoice {
			continue
		}
		doc := unscoped.Schema().Row(op.Draft())
		account, ops, err := sales.AccountFor(rd, unscoped, doc)
		if err != nil {
			return err
		}
		needsAccount := !account.IsZero() && !doc.Has(field.Account)
		if needsAccount {
			setIfPermitted(rd, op, doc.Entity.Input(field.Account, crm.LinkValue(account)))
		}
		stored, err := unscoped.Record(catalog.Account, account)
		if err != nil {
			return err
		}
		ops = slices.DeleteFunc(ops, func(added crm.Op) bool {
			return (stored != nil || added.Entity == catalog.Opportunity) && rd.PrecheckOps([]crm.Op{added}) != nil
		})
		for j := range ops {
			r, err := rd.Record(ops[j].Entity, ops[j].Record)
			if err != nil {
				return err
			}
			if r != nil {
				ops[j].BaseVersion = rd.Version(r)
			}
		}
		req.Ops = slices.Insert(req.Ops, i, ops...)
		i += len(ops)
		changed = changed || needsAccount || len(ops) > 0
	}
	if !changed {
		return nil
	}
	return Authorize(rd, *req)
}

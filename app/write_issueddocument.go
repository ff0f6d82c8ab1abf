package app

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// checkInternalFields refuses a value for an internal field unless the caller has full access, as in an erasure or a recovery.
func checkInternalFields(rd *store.Reader, ops []crm.Op) error {
	for _, op := range ops {
		e := rd.FullSchema().EntityByID(op.Entity)
		if e == nil || !rd.Restricted() {
			continue
		}
		for _, c := range op.Cells {
			if f := e.FieldByID(c.Field); f != nil && f.Internal {
				return &crm.Error{Code: crm.CodeReadOnly, Item: f.Name, Message: "the field is set by the system"}
			}
		}
	}
	return nil
}

// fixDocuments adds to req what this branch derives for the documents that req creates or issues. The masters would otherwise
// derive it again from newer data, and the document would differ from the copy that the customer already has.
func (a *App) fixDocuments(ctx context.Context, c Caller, schema *crm.Schema, req *crm.Request) error {
	fixed := func(op crm.Op) []*crm.Field {
		return append(derive.FixedAtIssue(schema, op), derive.FixedAtCreation(schema, op)...)
	}
	hasFixed := func(op crm.Op) bool { return len(fixed(op)) > 0 }
	if a.cfg.Master || crm.IsImportIntent(req.Intent) || !slices.ContainsFunc(req.Ops, hasFixed) {
		return nil
	}
	trial, err := a.cfg.Node.Try(ctx, *req)
	if err != nil {
		return err
	}
	_, err = a.read(ctx, c, Local, func(rd, _ *store.Reader) error {
		for i, op := range req.Ops {
			written := slices.IndexFunc(trial.Writes, func(r *crm.Record) bool { return r.Ref() == op.Ref() })
			if written < 0 || !hasFixed(op) {
				continue
			}
			if op.Kind == crm.OpTransition { // it can set no other field
				i, req.Ops = len(req.Ops), append(req.Ops, crm.Op{Kind: crm.OpPatch, Entity: op.Entity, Record: op.Record, BaseVersion: op.BaseVersion})
			}
			for _, f := range fixed(op) {
				if cell := trial.Writes[written].Cell(f.ID); cell != nil && cell.Stamp.Derived() {
					setIfPermitted(rd, &req.Ops[i], crm.Input{Field: f.ID, Value: cell.Value})
				}
			}
		}
		return nil
	})
	return err
}

package sales

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Shortfall returns the current figures of an order that needs approval. Like the credit check, they cover all documents
// of the account. It fails with crm.CodeForbidden if the caller's role hides the order's shortfall field, or a field that
// the credit check discloses.
func Shortfall(rd *app.Reader, in app.ByID) (api.OrderShortfall, error) {
	out, err := currentShortfall(rd, in)
	if err != nil {
		return out, err
	}
	if !maySee(rd, out) {
		return api.OrderShortfall{}, hiddenFiguresError("order")
	}
	return out, nil
}

func maySee(rd *app.Reader, s api.OrderShortfall) bool {
	sees := func(entity, name string) bool {
		e := rd.Schema().Entity(entity)
		return e != nil && e.Field(name) != nil
	}
	seesCredit := sees("account", field.CreditLimit) && sees("order", field.Total) && sees("invoice", field.Balance)
	return sees("order", field.Shortfall) && (s.Credit == nil || seesCredit)
}

func hiddenFiguresError(entity string) error {
	return &crm.Error{Code: crm.CodeForbidden, Item: entity, Message: "your role does not let you see these figures; ask an administrator"}
}

func currentShortfall(rd *app.Reader, in app.ByID) (out api.OrderShortfall, err error) {
	e, order, err := app.LiveRecord(rd.Reader, "order", in.ID)
	if err != nil || !e.Row(order).Has(field.Shortfall) {
		return out, err
	}
	if _, order, err = app.LiveRecord(rd.Unscoped(), "order", in.ID); err != nil {
		return out, err
	}
	return shortfallIn(rd, rd.Unscoped(), order)
}

// shortfallIn computes the figures of an order from v, which must be unscoped.
func shortfallIn(rd *app.Reader, v crm.View, order *crm.Record) (out api.OrderShortfall, err error) {
	now, err := rd.LocalNow()
	if err != nil {
		return out, err
	}
	s, err := derive.CurrentShortfall(v, order, crm.DateValue(now))
	if err != nil {
		return out, err
	}
	for _, x := range s.Stock {
		out.Stock = append(out.Stock, api.StockShortfall{Product: x.Product.Title(), Needed: x.Needed.Number(), Available: x.Available.Number()})
	}
	if !s.Limit.IsNull() {
		out.Credit = &api.CreditCheck{Limit: *moneyOf(s.Limit), Owed: moneyOf(s.Owed)}
		if !s.OwedWithOthers.Equal(s.Owed) {
			out.Credit.OwedWithOthers = moneyOf(s.OwedWithOthers)
		}
	}
	figures, err := json.Marshal([]any{out, v.Schema().Row(order).Value(field.Total).String()})
	sum := sha256.Sum256(figures)
	out.Digest = hex.EncodeToString(sum[:8])
	return out, err
}

// moneyOf returns nil for Null.
func moneyOf(v crm.Value) *api.Money {
	if v.IsNull() {
		return nil
	}
	return &api.Money{Amount: v.Number(), Currency: v.Currency()}
}

// SetApprovalInput is the input of SetApproval.
type SetApprovalInput struct {
	app.ByID
	Body api.OrderApprovalRequest
}

var approvalIntents = map[string]string{"approved": "order.approve", "refused": "order.reject"}

// SetApproval approves or rejects an order, and returns it. It computes the shortfall again, and fails with
// crm.CodeGuard if that is not the one that the approver saw.
func SetApproval(ctx context.Context, c *app.Call, in SetApprovalInput) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		current, err := currentShortfall(rd, in.ByID)
		switch {
		case err != nil:
			return err
		case approvalIntents[in.Body.Approval] == "":
			return app.Invalid("approval", "use approved or refused")
		case current.Digest == "":
			return &crm.Error{Code: crm.CodeGuard, Item: "order", Message: "the order no longer needs approval"}
		case in.Body.Digest != "" && in.Body.Digest != current.Digest:
			return &crm.Error{Code: crm.CodeGuard, Item: "order", Message: "the figures have changed; check them and decide again"}
		}
		e, order, err := app.LiveRecord(rd.Unscoped(), "order", in.ID)
		if err != nil {
			return err
		}
		for _, name := range []string{field.Total, field.Shortfall} { // the order may change before the commit
			if cell := e.Row(order).Cell(name); cell != nil && !cell.Value.IsNull() {
				ed.Guards = append(ed.Guards, crm.Guard{Kind: crm.GuardEquals, Entity: e.ID, Record: in.ID, Field: cell.Field, Value: cell.Value})
			}
		}
		cells := []crm.Input{
			e.Input(field.Approval, crm.ChoiceValue(in.Body.Approval)),
			e.Input(field.ApprovalReason, crm.TextValue(in.Body.Reason)),
		}
		ed.AddToResult(rd.Schema().EntityByID(e.ID), in.ID)
		return ed.SetOps(rd, approvalIntents[in.Body.Approval], []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: in.ID, Cells: cells}})
	})
}

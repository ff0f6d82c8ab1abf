package accounts

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// RequestBreakGlass requests break-glass access: an extra role for at most an hour. A second person must
// approve it. If the branch is offline, it takes effect immediately and the administrators are alerted.
func RequestBreakGlass(ctx context.Context, c *app.Call, in api.BreakGlassRequest) (app.Written, error) {
	online, err := c.Online(ctx)
	if err != nil {
		return app.Written{}, err
	}
	expiresAt := c.App.Now().Add(time.Duration(cmp.Or(in.Minutes, 60)) * time.Minute)
	cells := []crm.Input{
		{Field: crm.BreakGlassUser, Value: crm.TextValue(c.Actor)}, {Field: crm.BreakGlassRole, Value: crm.TextValue(in.Role)},
		{Field: crm.BreakGlassReason, Value: crm.TextValue(in.Reason)}, {Field: crm.BreakGlassTicket, Value: crm.TextValue(in.Ticket)},
		{Field: crm.BreakGlassUntil, Value: crm.InstantMillis(expiresAt.UnixMilli())}}
	if !online {
		cells = append(cells, crm.Input{Field: crm.BreakGlassOffline, Value: crm.BoolValue(true)})
	}
	cells = slices.DeleteFunc(cells, func(c crm.Input) bool { return c.Value.IsNull() })
	app.SortInputs(cells)
	return editBreakGlass(ctx, c, "ask", crm.Op{Kind: crm.OpCreate, Record: c.App.NewID(), Cells: cells})
}

// ApproveBreakGlass approves another user's request for break-glass access.
func ApproveBreakGlass(ctx context.Context, c *app.Call, in app.ByID) (app.Written, error) {
	cells := []crm.Input{{Field: crm.BreakGlassApprovedBy, Value: crm.TextValue(c.Actor)}}
	return editBreakGlass(ctx, c, "approve", crm.Op{Kind: crm.OpPatch, Record: in.ID, Cells: cells})
}

// EndBreakGlass ends break-glass access early.
func EndBreakGlass(ctx context.Context, c *app.Call, in app.ByID) (app.Written, error) {
	cells := []crm.Input{{Field: crm.BreakGlassUntil, Value: crm.InstantMillis(c.App.Now().UnixMilli())}}
	return editBreakGlass(ctx, c, "end", crm.Op{Kind: crm.OpPatch, Record: in.ID, Cells: cells})
}

func editBreakGlass(ctx context.Context, c *app.Call, verb string, op crm.Op) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, err := app.EntityOf(rd.Schema(), "break_glass")
		if err == nil && op.Kind == crm.OpPatch {
			_, _, err = app.LiveRecord(rd.Reader, e.Name, op.Record)
		}
		if err != nil {
			return err
		}
		op.Entity, ed.Result.Created = e.ID, op.Kind == crm.OpCreate
		ed.AddToResult(e, op.Record)
		return ed.SetOps(rd, "break_glass."+verb, []crm.Op{op})
	})
}

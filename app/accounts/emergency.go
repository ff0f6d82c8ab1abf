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

// RequestEmergency asks for break-glass access: a role for at most an hour. A second person must
// approve it. At an offline branch nobody can, so it applies at once and the administrators are alerted.
func RequestEmergency(ctx context.Context, c *app.Call, in api.EmergencyText) (app.Written, error) {
	online, err := c.Online(ctx)
	if err != nil {
		return app.Written{}, err
	}
	until := c.App.Now().Add(time.Duration(cmp.Or(in.Minutes, 60)) * time.Minute)
	cells := []crm.Input{
		{Field: crm.EmergencyUser, Value: crm.TextValue(c.Actor)}, {Field: crm.EmergencyRole, Value: crm.TextValue(in.Role)},
		{Field: crm.EmergencyReason, Value: crm.TextValue(in.Reason)}, {Field: crm.EmergencyTicket, Value: crm.TextValue(in.Ticket)},
		{Field: crm.EmergencyUntil, Value: crm.InstantMillis(until.UnixMilli())}}
	if !online {
		cells = append(cells, crm.Input{Field: crm.EmergencyAlone, Value: crm.BoolValue(true)})
	}
	cells = slices.DeleteFunc(cells, func(c crm.Input) bool { return c.Value.IsNull() })
	app.SortInputs(cells)
	return editEmergency(ctx, c, "ask", crm.Op{Kind: crm.OpCreate, Record: c.App.NewID(), Cells: cells})
}

// ApproveEmergency approves another user's request for break-glass access.
func ApproveEmergency(ctx context.Context, c *app.Call, in app.ByID) (app.Written, error) {
	return editEmergency(ctx, c, "approve", crm.Op{Kind: crm.OpPatch, Record: in.ID, Cells: []crm.Input{{Field: crm.EmergencyApproved, Value: crm.TextValue(c.Actor)}}})
}

// EndEmergency ends break-glass access early.
func EndEmergency(ctx context.Context, c *app.Call, in app.ByID) (app.Written, error) {
	return editEmergency(ctx, c, "end", crm.Op{Kind: crm.OpPatch, Record: in.ID, Cells: []crm.Input{{Field: crm.EmergencyUntil, Value: crm.InstantMillis(c.App.Now().UnixMilli())}}})
}

func editEmergency(ctx context.Context, c *app.Call, verb string, op crm.Op) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, err := app.EntityOf(rd.Schema(), "emergency")
		if err == nil && op.Kind == crm.OpPatch {
			_, _, err = app.LiveRecord(rd.Reader, e.Name, op.Record)
		}
		if err != nil {
			return err
		}
		op.Entity, ed.Result.Created = e.ID, op.Kind == crm.OpCreate
		ed.Show(e, op.Record)
		return ed.Set(rd, "emergency."+verb, []crm.Op{op})
	})
}

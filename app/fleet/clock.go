package fleet

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// ConfirmClock makes the node use a system clock that appeared to be wrong. If the caller has another time, it
// moves an estimate forward, or a branch's time back; see nodeclock.Clock.Forward and Rewind.
// An offline branch may have no admin. A master requires one, because its time decides what retention deletes.
func (s Service) ConfirmClock(ctx context.Context, c *app.Call, in api.ConfirmClockRequest) (none app.None, _ error) {
	if in.Automatic && s.Clock != nil {
		s.Clock.Corroborate(in.Time)
		return none, nil
	}
	if c.App.Env().Master {
		if restricted, err := c.App.IsRestricted(ctx, c.Actor); restricted || err != nil {
			const message = "this operation requires a role with full access; ask an administrator"
			return none, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Op: "confirm clock", Message: message}))
		}
	}
	if s.Clock == nil {
		return none, nil
	}
	now := s.Clock.State()
	goesBack := !c.App.Env().Master && now.Time.Sub(in.Time) > crm.MaxClockError
	if !now.Estimated() && !goesBack || s.Clock.Confirm(in.Time) || s.Clock.Forward(in.Time, false) {
		return none, nil
	}
	restricted, adminErr := c.App.IsRestricted(ctx, c.Actor)
	isManager, err := accounts.IsSiteManager(ctx, c.App, c.Actor)
	if err := cmp.Or(adminErr, err); err != nil {
		return none, err
	}
	if restricted && !isManager {
		return none, &crm.Error{Code: crm.CodeForbidden, Op: "confirm clock", Message: "only a site manager can make this change to the time"}
	}
	if goesBack && s.Clock.Rewind(in.Time) || s.Clock.Forward(in.Time, true) {
		return none, nil
	}
	return none, app.Invalid("time", "the server and your device show different times: correct the one that is wrong")
}

package notifications

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

const stateEntity = "notification_state"

var errNotUser = app.Invalid("user", "only users have notifications and a calendar; sign in, or use a user's token")

// A state is a user's record of read marks and subscriptions.
type state struct {
	crm.Row              // its Record is nil until the first change
	id      crm.RecordID // derived from that of the user
	user    crm.Row
}

func stateOf(rd *store.Reader, user *crm.Record) (s state, err error) {
	s.id, s.user = user.ID.Derive(stateEntity), rd.Row(user)
	rec, err := rd.Record(catalog.NotificationState, s.id)
	if rec != nil && !rec.Deleted {
		s.Row = rd.Row(rec)
	}
	return s, err
}

func callerState(rd *app.Reader) (state, error) {
	user, err := rd.UserRecord()
	if user == nil {
		return state{}, cmp.Or[error](err, errNotUser)
	}
	return stateOf(rd.Reader, user)
}

// edit adds an op on the record to ed, after one that creates the record if it is missing.
func (s state) edit(rd *app.Reader, ed *app.Edit, kind crm.OpKind, values api.Fields) (err error) {
	if len(ed.Ops) == 0 {
		if err := records.EnsureRecord(rd, ed, stateEntity, s.id, api.Fields{field.User: s.user.Record.ID.String()}); err != nil {
			return err
		}
	}
	op := crm.Op{Kind: kind, Entity: catalog.NotificationState, Record: s.id, BaseVersion: ed.Ops[0].BaseVersion}
	if s.Record != nil {
		op.BaseVersion = rd.Version(s.Record)
	}
	op.Cells, err = app.ParseFields(rd.Schema().EntityByID(op.Entity), values)
	ed.Ops = append(ed.Ops, op)
	return err
}

// patchState changes the caller's state.
func patchState(ctx context.Context, c *app.Call, intent string, values api.Fields) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		s, err := callerState(rd)
		if err != nil {
			return err
		}
		ed.Intent = intent
		return s.edit(rd, ed, crm.OpPatch, values)
	})
}

// Settings returns how the caller is notified outside the web app. The error has crm.CodeInvalid unless the caller is
// a user.
func Settings(ctx context.Context, c *app.Call, _ app.None) (out api.NotificationSettings, err error) {
	s, err := app.Query(ctx, c, callerState)
	if err != nil {
		return out, err
	}
	link, err := readCalendarLink(ctx, c.App, s.user.Record.ID)
	if err != nil {
		return out, err
	}
	mail, err := company.ReadMail(ctx, c.App)
	out.Email, out.CalendarLinkAt = cmp.Or(s.Text(field.EmailNotifications), api.EmailNone), link.created
	out.MailServer = mail.From().Address != ""
	return out, err
}

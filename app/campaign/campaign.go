// Package campaign sends a campaign's email to each address at most once, and reports the results. Users control
// campaigns at any node, and the master that has the job queue sends them.
//
// See docs/internals/design/0045-campaigns.md.
package campaign

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// Statuses of a campaign.
const (
	draft     = "draft"
	scheduled = "scheduled"
	sending   = "sending"
	paused    = "paused"
	completed = "completed"
	canceled  = "cancelled"
)

// Statuses of a member.
const (
	pending = "pending"
	sent    = "sent"
	failed  = "failed"
	skipped = "skipped"
	unknown = "unknown"
)

// The intents of the edits that may cause email.
const (
	scheduleIntent = "campaign.schedule"
	testIntent     = "campaign.test"
	sendIntent     = "campaign.send"
)

// maxStartAge is how far in the past a requested start may be. It allows for the clock of the client.
const maxStartAge = 5 * time.Minute

// ScheduleInput is the input of Schedule.
type ScheduleInput struct {
	app.ByID
	Body api.CampaignSchedule
}

// Schedule starts, reschedules or resumes a campaign. It is sent with the caller's permissions, within the territories
// of this node, for as long as its definition and template stay as they are now. A start more than 5 minutes ago
// is refused with crm.CodeInvalid, so that a mistyped date sends nothing.
func Schedule(ctx context.Context, c *app.Call, in ScheduleInput) (app.Written, error) {
	return change(ctx, c, in.ID, scheduleIntent, []string{draft, scheduled, paused}, func(rd *app.Reader, campaign record) (channel.Values, error) {
		if at := in.Body.At; !at.IsZero() && c.App.Now().Sub(at) > maxStartAge {
			return nil, app.Invalid("at", "this time is in the past; enter a later one, or leave it out to send now")
		}
		sendAt := crm.InstantValue(cmp.Or(in.Body.At, c.App.Now()))
		v := channel.Values{field.Status: crm.ChoiceValue(scheduled), field.SendAt: sendAt, field.FinishedAt: {}, field.LastError: {}}
		if campaign.Has(field.StartedAt) {
			if err := checkResume(rd, campaign, in.Body); err != nil {
				return nil, err
			}
			v[field.Status], v[field.SendAt] = crm.ChoiceValue(sending), campaign.Value(field.SendAt)
		}
		if err := checkDefinition(rd, campaign); err != nil {
			return nil, err
		}
		if _, err := senderOf(c.App, campaign, callerOf(rd)); err != nil {
			return nil, err
		}
		id := c.App.NewID()
		sum, err := checksum(campaign, v[field.SendAt], fmt.Sprintf("%x", id[10:]))
		v[field.Checksum] = crm.TextValue(sum)
		return v, err
	})
}

// checkResume refuses a caller who may see fewer members than the one who started the campaign, because the others
// would be skipped.
func checkResume(rd *app.Reader, campaign record, in api.CampaignSchedule) error {
	starter, env := campaign.stampOf(field.SendAt), rd.App.Env()
	switch {
	case !in.At.IsZero():
		return app.Invalid("at", "the campaign has already started; resume it without a time")
	case !env.Master && starter.Node != env.Self:
		return &crm.Error{Code: crm.CodeForbidden, Item: "campaign", Message: "the campaign was started at another site; resume it there or at head office"}
	case rd.Restricted() && crm.FoldCase(starter.Actor) != crm.FoldCase(rd.Actor):
		return &crm.Error{Code: crm.CodeForbidden, Item: "campaign", Message: "another user started the campaign; ask them or an administrator to resume it"}
	}
	return nil
}

// Pause stops a campaign after its current batch. Schedule resumes it.
func Pause(ctx context.Context, c *app.Call, in app.ByID) (app.Written, error) {
	return stop(ctx, c, in.ID, "campaign.pause", paused)
}

// Cancel ends a campaign after its current batch. Its pending members are then skipped.
func Cancel(ctx context.Context, c *app.Call, in app.ByID) (app.Written, error) {
	return stop(ctx, c, in.ID, "campaign.cancel", canceled)
}

func stop(ctx context.Context, c *app.Call, id crm.RecordID, intent, status string) (app.Written, error) {
	return change(ctx, c, id, intent, []string{scheduled, sending, paused}, func(*app.Reader, record) (channel.Values, error) {
		return channel.Values{field.Status: crm.ChoiceValue(status), field.Checksum: {}}, nil
	})
}

// TestInput is the input of SendTest.
type TestInput struct {
	app.ByID
	Body api.CampaignTest
}

// SendTest queues one email for each language of the template, with the values of the first record of the audience. The
// masters then clear the campaign's test_to field, and report a failure in last_error.
func SendTest(ctx context.Context, c *app.Call, in TestInput) (app.Written, error) {
	return change(ctx, c, in.ID, testIntent, []string{draft, scheduled, sending, paused}, func(rd *app.Reader, campaign record) (channel.Values, error) {
		if in.Body.To == "" {
			return nil, &crm.Error{Code: crm.CodeRequired, Item: "to", Message: "enter the address that should get the test"}
		}
		_, err := testMessages(rd, campaign, in.Body.To)
		return channel.Values{field.TestTo: crm.EmailValue(in.Body.To), field.LastError: {}}, err
	})
}

// change edits a campaign that has one of the given statuses.
func change(
	ctx context.Context, c *app.Call, id crm.RecordID, intent string, statuses []string,
	build func(*app.Reader, record) (channel.Values, error),
) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		campaign, err := visibleCampaign(rd, id)
		if err != nil {
			return err
		}
		if status := campaign.Text(field.Status); !slices.Contains(statuses, status) {
			return app.Invalid("status", "this is not possible for a campaign with the status %q", status)
		}
		v, err := build(rd, campaign)
		ed.Intent, ed.Ops = intent, []crm.Op{v.Patch(rd.Reader, campaign.Record)}
		return err
	})
}

// visibleCampaign returns a campaign that the caller may read. The result is unscoped, so that a hidden field, such as
// the exclusions, still applies.
func visibleCampaign(rd *app.Reader, id crm.RecordID) (record, error) {
	_, visible, err := app.LiveRecord(rd.Reader, "campaign", id)
	if err != nil {
		return record{}, err
	}
	return load(rd.Unscoped(), catalog.Campaign, visible.ID)
}

// Validate is an app.Validator. It keeps ordinary edits, such as an import or an undo, from causing email, and checks a
// campaign's filters and limit.
func Validate(rd *store.Reader, req *crm.Request, _ time.Time) error {
	for i := range req.Ops {
		op := &req.Ops[i]
		if op.Entity != catalog.Campaign && op.Entity != catalog.CampaignMember || req.Actor == app.ClusterActor {
			continue
		}
		before, err := rd.Record(op.Entity, op.Record)
		if err != nil {
			return err
		}
		edit := record{rd.Row(op.Draft()), rd}
		if op.Entity == catalog.CampaignMember || req.Intent != scheduleIntent && req.Intent != testIntent {
			err = checkSendsNothing(record{rd.Row(before), rd}, edit)
		}
		if err == nil && op.Entity == catalog.Campaign {
			err = checkValues(record{rd.Row(before), rd}, edit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func checkSendsNothing(before, edit record) error {
	for _, name := range []string{field.Status, field.Checksum, field.TestTo} {
		sends := edit.Has(name) && (name != field.Status || slices.Contains([]string{scheduled, sending, pending}, edit.Text(name)))
		if sends && !edit.Value(name).Equal(before.Value(name)) {
			return &crm.Error{
				Code: crm.CodeReadOnly,
				Item: name,
				Message: "an edit, import or undo cannot send a campaign; " +
					"leave out this value, and send it from its page or with `tradepost channel campaign send`",
			}
		}
	}
	return nil
}

func checkValues(before, edit record) error {
	if edit.Has(field.HourlyLimit) && edit.Value(field.HourlyLimit).Int() < 1 {
		return app.Invalid("hourly_limit", "enter at least 1, or leave it empty for no limit")
	}
	schema := edit.rd.Schema()
	e := schema.Entity(cmp.Or(edit.Text(field.Audience), before.Text(field.Audience), "contact"))
	for _, name := range []string{field.Filter, field.Exclude} {
		if e == nil || !edit.Has(name) {
			continue
		}
		if err := app.CheckFilter(schema, e, edit.Text(name)); err != nil {
			return app.WithParam(name, err)
		}
	}
	return nil
}

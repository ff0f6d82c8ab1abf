package email

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/errcode"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
	"github.com/tradepost-crm/tradepost/store"
)

// batchBytes limits the values of an edit with several messages.
const batchBytes = crm.MaxEdit * 5 / 8

// store stores messages in order, and advances the cursor past them. If a rule or a plug-in rejects an edit, it finds
// the message that is the cause, and stores as much of it as is allowed.
func (s *syncer) store(ctx context.Context, messages []*incoming) error {
	for limit := len(messages); len(messages) > 0; {
		plans, err := s.planBatch(ctx, messages[:min(limit, len(messages))])
		if err != nil {
			return err
		}
		switch err = s.commit(ctx, plans); {
		case !isRejection(err):
		case len(plans) > 1:
			limit = 1
			continue
		case len(plans[0].Ops) > 1 && messages[0].rejected == nil:
			messages[0].rejected = err
			continue
		default:
			reason := refusal(err, "it is only on the mail server; fix the cause and resync the mailbox")
			plans[0] = &plan{message: messages[0], outcome: refused, refusals: []error{reason}}
			err = s.commit(ctx, plans)
		}
		if err != nil {
			return err
		}
		crashloop.Progress(ctx)
		messages = messages[len(plans):]
	}
	return nil
}

// isRejection reports whether repeating an edit would fail in the same way. Errors that a concurrent edit causes do not
// count.
func isRejection(err error) bool {
	code := app.ErrorOf(err).Code
	return err != nil && errcode.Lookup(code).Status < 500 && !slices.Contains([]crm.Code{crm.CodeGuard, crm.CodeExists, crm.CodeDeleted}, code)
}

// refusal leaves out the message of err, which may quote the email.
func refusal(err error, consequence string) error {
	e := app.ErrorOf(err)
	return &crm.Error{Code: e.Code, Message: fmt.Sprintf("its edit was rejected (%s), so %s", strings.TrimSpace(string(e.Code)+" "+e.Item), consequence)}
}

// planBatch plans the first message, and the following ones while they fit in one edit and are independent of it.
func (s *syncer) planBatch(ctx context.Context, messages []*incoming) (plans []*plan, err error) {
	err = queue.Read(ctx, s.call, func(rd *store.Reader) error {
		planner, err := newPlanner(s.Receiver, s.call.App, rd, s.box)
		if err != nil {
			return err
		}
		size := 0
		for _, m := range messages {
			if slices.ContainsFunc(plans, func(p *plan) bool { return m.dependsOn(p.message) }) {
				break
			}
			p, err := planner.plan(m)
			if err != nil {
				return err
			}
			if size += p.size(); size > batchBytes && len(plans) > 0 {
				break
			}
			if plans = append(plans, p); len(p.Ops) > 1 || len(p.files) > 0 {
				break
			}
		}
		return nil
	})
	return plans, err
}

// commit carries out plans, of which only the last may have files or a new case. The cursor passes a message only after
// its files are stored.
func (s *syncer) commit(ctx context.Context, plans []*plan) error {
	var effects crm.Request
	p, last := s.box.progress(), plans[len(plans)-1]
	for _, plan := range plans {
		effects.Ops, effects.Guards = append(effects.Ops, plan.Ops...), append(effects.Guards, plan.Guards...)
	}
	if len(last.files) > 0 {
		if err := s.save(ctx, p, effects); err != nil {
			return err
		}
		effects = crm.Request{}
	}
	for _, f := range last.files {
		activity := last.message.activity
		file := records.NewFile{ID: f.id, Name: f.Name, Content: f.Data}
		if err := s.Files.Put(ctx, s.call, app.Ref{Entity: "activity", ID: activity}, file); isRejection(err) {
			last.refusals = append(last.refusals, refusal(err, "an attachment is only on the mail server"))
		} else if err != nil {
			return err
		}
	}
	for _, plan := range plans {
		p.pass(plan)
	}
	if err := s.save(ctx, p, effects); err != nil {
		return err
	}
	if err := s.acknowledge(ctx, last); err != nil {
		last.refusals = append(last.refusals, refusal(err, "its case was not acknowledged; check the mailbox's template"))
	}
	for _, plan := range plans {
		for _, err := range plan.refusals {
			e, m := app.ErrorOf(err), plan.message
			e.Message = fmt.Sprintf("message %d in %s, which arrived at %s: %s", m.UID, m.folder.Name, m.Arrived.UTC().Format(time.RFC3339), e.Message)
			channel.Refuse(s.call, "email", s.box.Address, &e)
		}
	}
	return nil
}

// pass advances the cursor past a message.
func (p *progress) pass(plan *plan) {
	at := p.Folders[plan.message.folder.Name]
	switch at.UID = plan.message.UID; plan.outcome {
	case stored:
		at.Stored++
	case skipped:
		at.Skipped++
	case refused:
		at.Refused++
	}
	p.Folders[plan.message.folder.Name], p.Remaining, p.Error = at, p.Remaining-1, ""
}

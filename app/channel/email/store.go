package email

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/client/errcode"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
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
		case messages[0].fallback < withoutSummary:
			messages[0].fallback, messages[0].rejected = messages[0].fallback+1, err
			continue
		default:
			err = rejection(err)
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

// emptyField finds the name of a required field in an error. The outcome of an edit has it only in its message.
var emptyField = regexp.MustCompile(`(\w+): the field must not be empty`)

// rejection leaves out the message of err, which may quote the email.
func rejection(err error) *crm.Error {
	e := app.ErrorOf(err)
	if found := emptyField.FindStringSubmatch(e.Error()); e.Code == crm.CodeRequired && found != nil {
		const message = "the required field %s has no value; ask an administrator to give it a default or make it optional"
		return &crm.Error{Code: e.Code, Message: fmt.Sprintf(message, found[1])}
	}
	cause := strings.TrimSpace(string(e.Code) + " " + e.Item)
	return &crm.Error{Code: e.Code, Message: fmt.Sprintf("an edit was rejected (%s); ask an administrator to correct the cause", cause)}
}

// planBatch plans the first message, and the following ones while they fit in one edit and are independent of it.
func (s *syncer) planBatch(ctx context.Context, messages []*incoming) (plans []*plan, err error) {
	err = queue.Read(ctx, s.call, func(rd *store.Reader) error {
		planner, err := newPlanner(s.Receiver, s.call.App, rd, s.box)
		if err != nil {
			return err
		}
		size, unacknowledged := 0, s.box.progress().Unacknowledged
		for _, m := range messages {
			if slices.ContainsFunc(plans, func(p *plan) bool { return m.dependsOn(p.message) }) {
				break
			}
			p, err := planner.plan(m)
			if err != nil {
				return err
			}
			if size += p.size(); len(plans) > 0 && (size > batchBytes || p.old != plans[0].old) {
				break
			}
			if plans = append(plans, p); len(p.Ops) > 1 || len(p.files) > 0 || m.activity.String() == unacknowledged {
				break
			}
		}
		return nil
	})
	return plans, err
}

// commit carries out plans, of which only the last may have files or a new case. The cursor passes a message only after
// its files are stored, and in the edit that lists it if it is held, or acknowledges it.
func (s *syncer) commit(ctx context.Context, plans []*plan) error {
	var effects crm.Request
	p, last := s.box.progress(), plans[len(plans)-1]
	for _, plan := range plans {
		effects.Ops, effects.Guards = append(effects.Ops, plan.Ops...), append(effects.Guards, plan.Guards...)
	}
	if last.old {
		effects.Intent = crm.MigrationIntent("email")
	}
	acknowledges := s.box.Acknowledge != "" && last.needsAcknowledgment()
	if acknowledges {
		p.Unacknowledged = last.message.activity.String()
	}
	if len(last.files) > 0 || acknowledges {
		if err := s.save(ctx, p, effects); err != nil {
			return err
		}
		effects = crm.Request{Intent: effects.Intent}
	}
	for _, f := range last.files {
		activity := last.message.activity
		file := records.NewFile{ID: f.id, Name: f.Name, Content: f.Data, History: last.old}
		if err := s.Files.Put(ctx, s.call, app.Ref{Entity: "activity", ID: activity}, file); isRejection(err) {
			last.hold(catalog.HeldIncomplete, rejection(err))
		} else if err != nil {
			return err
		}
	}
	err := queue.Read(ctx, s.call, func(rd *store.Reader) error {
		for _, plan := range plans {
			plan.addEntry(rd, &effects, s.box)
			p.pass(plan)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if p.Unacknowledged == last.message.activity.String() {
		err = s.saveAcknowledged(ctx, p, effects, last.message)
	} else {
		err = s.save(ctx, p, effects)
	}
	if err != nil {
		return err
	}
	for _, plan := range plans {
		if plan.problem != nil && s.box.Kind == api.MailboxPersonal { // colleagues must not see its email listed
			s.alert(plan.message, plan.problem.Code, plan.problem.Message)
		}
	}
	return nil
}

func (s *syncer) alert(m *incoming, code crm.Code, problem string) {
	arrived := m.Arrived.UTC().Format(time.RFC3339)
	text := fmt.Sprintf("message %d in %s, which arrived at %s: %s", m.UID, m.folder.Name, arrived, problem)
	channel.Refuse(s.call, "email", s.box.Address, &crm.Error{Code: code, Message: text})
}

package app

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// maxQueuedAlerts limits the number of alerts that are waiting to be committed. Further alerts are
// dropped, but the events that caused them still appear in the metrics and the audit log.
const maxQueuedAlerts = 256

// queueReviewItem queues an alert or notice for the recipient's review queue. It does not block, because
// reads raise alerts and must not wait for a commit.
func (a *App) queueReviewItem(kind, recipient, entity string, record crm.RecordID, code crm.Code, message string) {
	select {
	case a.alerts <- a.reviewItemOp(kind, recipient, entity, record, code, message):
	default:
	}
}

func (a *App) reviewItemOp(kind, recipient, entity string, record crm.RecordID, code crm.Code, message string) crm.Op {
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityReview, Record: a.NewID(), Cells: []crm.Input{
		{Field: crm.ReviewKind, Value: crm.ChoiceValue(kind)}, {Field: crm.ReviewStatus, Value: crm.ChoiceValue("open")},
		{Field: crm.ReviewEntity, Value: crm.TextValue(entity)}, {Field: crm.ReviewCode, Value: crm.TextValue(string(code))},
		{Field: crm.ReviewMessage, Value: crm.TextValue(message)}, {Field: crm.ReviewNode, Value: crm.IntegerValue(int64(a.cfg.Self))},
		{Field: crm.ReviewActor, Value: crm.TextValue(recipient)}}}
	if !record.IsZero() {
		op.Cells = slices.Insert(op.Cells, 3, crm.Input{Field: crm.ReviewRecord, Value: crm.TextValue(record.String())})
	}
	return op
}

// RaiseAlert adds an alert about the cluster to the admins' review queue. It does not wait for the commit.
func (a *App) RaiseAlert(code crm.Code, message string) {
	a.queueReviewItem(crm.KindAlert, ClusterActor, "node", crm.RecordID{}, code, message)
}

// AlertOp returns the op that creates an alert about the cluster, for an edit of [ClusterActor].
func (a *App) AlertOp(code crm.Code, message string) crm.Op {
	return a.reviewItemOp(crm.KindAlert, ClusterActor, "node", crm.RecordID{}, code, message)
}

const codeAutomationStopped crm.Code = "automation_stopped"

// AlertDisabled adds an alert to the edit with which the node disables an automation, so that both are committed or
// neither. The message must not contain customer data.
func (a *App) AlertDisabled(req *crm.Request, message string) {
	req.Ops = append(req.Ops, a.AlertOp(codeAutomationStopped, message))
}

// AlertFailing raises an alert about an automation that stays enabled but cannot run. Until the node restarts, it
// repeats a message at most once in 24 hours. The message must not contain customer data.
func (a *App) AlertFailing(message string) {
	if last, ok := a.failing.Load(message); !ok || a.Now().Sub(last.(time.Time)) >= 24*time.Hour {
		a.failing.Store(message, a.Now())
		a.RaiseAlert(codeAutomationStopped, message)
	}
}

// Notify adds a notice about a record to a user's review queue, like [App.RaiseAlert]. It ignores other actors.
func (a *App) Notify(actor string, about Ref, code crm.Code, message string) {
	if access.NeedsAuthorization(actor) && !access.IsCustomer(actor) && !access.IsServiceAccount(actor) {
		a.queueReviewItem(crm.KindNotice, actor, about.Entity, about.ID, code, message)
	}
}

// flushTimeout limits how long a stopping node tries to commit the queued alerts.
const flushTimeout = time.Second

// Run commits alerts as they are raised. When ctx ends, it commits those that are still queued and returns
// nil.
func (a *App) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		select {
		case op := <-a.alerts:
			a.commitAlert(ctx, op)
		case <-ctx.Done():
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
	defer cancel()
	for len(a.alerts) > 0 && ctx.Err() == nil {
		a.commitAlert(ctx, <-a.alerts)
	}
	return nil
}

func (a *App) commitAlert(ctx context.Context, op crm.Op) {
	_, err := a.Commit(ctx, Caller{Actor: ClusterActor, Channel: System}, crm.Request{Intent: "review.create", Ops: []crm.Op{op}})
	if err != nil {
		a.cfg.Logger.Warn("failed to add alert to the review queue", "error", err)
	}
}

// tagVIP marks records whose owner is notified when someone else opens them.
const tagVIP = "vip"

const codeVIPOpened crm.Code = "vip_opened"

// maxTrackedVisits limits the number of entries in a vipVisitTracker. At the limit, the tracker is
// cleared.
const maxTrackedVisits = 10_000

// A vipVisitTracker tracks which users opened which VIP records in the current hour, so that the owner is
// notified only once per user and record.
type vipVisitTracker struct {
	mu   sync.Mutex // guards the fields below
	hour int64
	seen map[visit]bool
}

type visit struct {
	actor  string
	record crm.RecordID
}

// markVisited records a visit and reports whether it is the actor's first visit to the record in the hour.
func (v *vipVisitTracker) markVisited(actor string, record crm.RecordID, hour int64) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.hour != hour || len(v.seen) >= maxTrackedVisits {
		v.hour, v.seen = hour, map[visit]bool{}
	}
	known := v.seen[visit{actor, record}]
	v.seen[visit{actor, record}] = true
	return !known
}

// NotifyOwnerIfVIP notifies the owner of rec that the caller has opened it, if it is tagged vip and the
// caller is not its owner.
func (rd *Reader) NotifyOwnerIfVIP(e *crm.Entity, rec *crm.Record) error {
	actor := rd.Actor
	tags, owner := e.Field(field.Tags), e.Field(field.Owner)
	if tags == nil || owner == nil || !access.NeedsAuthorization(actor) {
		return nil
	}
	isVIP := func(tag string) bool { return crm.FoldText(tag) == tagVIP }
	if !slices.ContainsFunc(rec.Value(tags.ID).Set(), isVIP) {
		return nil
	}
	users := rd.Schema().Entity(owner.Target)
	if users == nil || users.Field(field.Email) == nil || rec.Value(owner.ID).IsNull() {
		return nil
	}
	user, err := rd.Record(users.ID, rec.Value(owner.ID).Link())
	if user == nil || err != nil {
		return err
	}
	ownerEmail := users.Row(user).Text(field.Email)
	if crm.FoldCase(ownerEmail) != crm.FoldCase(actor) && rd.App.visits.markVisited(actor, rec.ID, rd.App.Now().Unix()/3600) {
		message := actor + " opened " + e.TitleOf(rec) + ", a record that you own and that is tagged " + tagVIP
		rd.App.queueReviewItem(crm.KindNotice, ownerEmail, e.Name, rec.ID, codeVIPOpened, message)
	}
	return nil
}

// codeSecretInText is the code of a notice about a secret in a text field.
const codeSecretInText crm.Code = "secret_in_text"

// A Secret is a password, key or card number that an edit puts into a text field.
type Secret struct {
	Subject
	api.Warning
}

// ReportSecrets adds a notice about each secret to the caller's review queue, and returns the warnings.
func (a *App) ReportSecrets(c Caller, secrets []Secret) (warnings []api.Warning) {
	for _, s := range secrets {
		warnings = append(warnings, s.Warning)
		if access.NeedsAuthorization(c.Actor) {
			a.queueReviewItem(crm.KindNotice, c.Actor, s.Entity.Name, s.ID, codeSecretInText, s.Message)
		}
	}
	return warnings
}

// FindSecrets returns the secrets in the text fields that ops set.
func FindSecrets(schema *crm.Schema, ops []crm.Op) (out []Secret) {
	for _, op := range ops {
		e := schema.EntityByID(op.Entity)
		if e == nil || e.System {
			continue
		}
		for _, c := range op.Cells {
			f := e.FieldByID(c.Field)
			if f == nil || f.Kind != crm.Text {
				continue
			}
			for _, kind := range anomaly.FindSecretKinds(c.Value.Str()) {
				message := f.Label + " of this " + e.Label + " appears to contain " + kind +
					". Anyone who can view the record can read it, and it stays in the record's history. " +
					"Remove it, then revoke or replace it"
				out = append(out, Secret{Subject{e, op.Record}, api.Warning{Field: f.Name, Message: message}})
			}
		}
	}
	return out
}

package app

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// maxAlerts bounds the alerts that wait to be committed. Further ones are dropped; the metrics and
// the audit log still show their cause.
const maxAlerts = 256

// alert queues an item for the review queue of the user named by about. Reads raise alerts, and
// must not wait for a commit.
func (a *App) alert(kind, about, entity string, record crm.RecordID, code crm.Code, message string) {
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityAttention, Record: a.NewID(), Cells: []crm.Input{
		{Field: crm.AttentionKind, Value: crm.ChoiceValue(kind)}, {Field: crm.AttentionStatus, Value: crm.ChoiceValue("open")},
		{Field: crm.AttentionEntity, Value: crm.TextValue(entity)}, {Field: crm.AttentionCode, Value: crm.TextValue(string(code))},
		{Field: crm.AttentionMessage, Value: crm.TextValue(message)}, {Field: crm.AttentionNode, Value: crm.IntegerValue(int64(a.cfg.Self))},
		{Field: crm.AttentionActor, Value: crm.TextValue(about)}}}
	if !record.IsZero() {
		op.Cells = slices.Insert(op.Cells, 3, crm.Input{Field: crm.AttentionRecord, Value: crm.TextValue(record.String())})
	}
	select {
	case a.alerts <- op:
	default:
	}
}

// flushTimeout bounds how long a stopping node tries to commit the alerts that still wait.
const flushTimeout = time.Second

// Run commits alerts as they are raised. When ctx ends, it commits those that wait and returns nil.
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
	_, err := a.Commit(ctx, Caller{Actor: ClusterActor, Channel: System}, crm.Request{Intent: "attention.tell", Ops: []crm.Op{op}})
	if err != nil {
		a.cfg.Logger.Warn("an alert could not be added to the review queue", "error", err)
	}
}

// tagVIP marks records whose owner is notified when someone else opens them.
const tagVIP = "vip"

const codeVIP crm.Code = "vip_opened"

// maxVisits bounds the size of visits.
const maxVisits = 10_000

// visits remembers who opened which VIP record in this hour, so that its owner is notified once.
type visits struct {
	mu   sync.Mutex // protects the rest
	hour int64
	seen map[visit]bool
}

type visit struct {
	actor  string
	record crm.RecordID
}

// first reports whether it is the actor's first visit to the record in the hour.
func (v *visits) first(actor string, record crm.RecordID, hour int64) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.hour != hour || len(v.seen) >= maxVisits {
		v.hour, v.seen = hour, map[visit]bool{}
	}
	known := v.seen[visit{actor, record}]
	v.seen[visit{actor, record}] = true
	return !known
}

// Opened notifies the owner of a record with the tag vip that someone else has opened it.
func (rd *Reader) Opened(e *crm.Entity, rec *crm.Record) error {
	actor := rd.Actor
	tags, owner := e.Field("tags"), e.Field("owner")
	if tags == nil || owner == nil || !access.Asks(actor) || !slices.ContainsFunc(rec.Value(tags.ID).Set(), func(tag string) bool { return crm.FoldText(tag) == tagVIP }) {
		return nil
	}
	users := rd.Schema().Entity(owner.Target)
	if users == nil || users.Field("email") == nil || rec.Value(owner.ID).IsNull() {
		return nil
	}
	user, err := rd.Record(users.ID, rec.Value(owner.ID).Link())
	if user == nil || err != nil {
		return err
	}
	to := user.Value(users.Field("email").ID).Str()
	if crm.FoldText(to) != crm.FoldText(actor) && rd.App.visits.first(actor, rec.ID, rd.App.Now().Unix()/3600) {
		rd.App.alert(crm.KindNotice, to, e.Name, rec.ID, codeVIP, actor+" has opened "+e.TitleOf(rec)+", which is yours and marked "+tagVIP)
	}
	return nil
}

// codeSecret is the code of a notice about a secret in a text field.
const codeSecret crm.Code = "secret_in_text"

// A Secret is a password, key or card number that an edit puts into a text field.
type Secret struct {
	Subject
	api.Warning
}

// ReportSecrets adds a notice about each secret to the caller's review queue, and returns the warnings.
func (a *App) ReportSecrets(c Caller, secrets []Secret) (warnings []api.Warning) {
	for _, s := range secrets {
		warnings = append(warnings, s.Warning)
		if access.Asks(c.Actor) {
			a.alert(crm.KindNotice, c.Actor, s.Entity.Name, s.ID, codeSecret, s.Message)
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
			for _, kind := range anomaly.Secrets(c.Value.Str()) {
				out = append(out, Secret{Subject{e, op.Record}, api.Warning{Field: f.Name,
					Message: f.Label + " of this " + e.Label + " holds what looks like " + kind + ". Everybody sees it who sees the record, and its history keeps it: take it out, and have it replaced where it is valid"}})
			}
		}
	}
	return out
}

package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/webhook"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An execution adds the effects of one step to an edit. It changes nothing itself, so a dry run uses it too.
type execution struct {
	scope
	req           *crm.Request
	program       *program
	started       crm.Rev      // see startOf
	workflow, run crm.RecordID // the workflow is zero in a dry run of an unsaved definition
	state         *runState
	step          *step
	dryRun        bool

	// Set by resolve:
	values        queue.Values
	to            []recipient
	subject, body string
	activity      queue.Values // the defaults of a new activity

	kept, replaced []string // see api.WorkflowStepResult
}

// maxSubjectBytes is the size of an activity's subject.
const maxSubjectBytes = 255

// resolve evaluates the step's values, recipients and message.
func (x *execution) resolve() (err error) {
	if x.activity, err = activityDefaults(x.scope); err != nil {
		return err
	}
	x.values = queue.Values{}
	for _, a := range x.step.set {
		if x.values[a.field.ID], err = x.valueOf(a); err != nil {
			return err
		}
		if x.values[a.field.ID], err = ownerValue(x.scope, a.field, x.values[a.field.ID]); err != nil {
			return err
		}
	}
	x.to, err = recipientsOf(x.scope, x.step)
	subject, subjectErr := x.renderMessage(x.step.subject)
	body, bodyErr := x.renderMessage(x.step.body)
	x.subject, x.body = subjectLine(subject), body
	x.disclose(x.record.Entity, x.record.ID)
	for _, r := range x.to {
		if r.record != nil {
			x.disclose(r.record.Entity, r.record.ID)
		}
	}
	return cmp.Or(err, subjectErr, bodyErr)
}

func subjectLine(s string) string { return clip(strings.Join(strings.Fields(s), " "), maxSubjectBytes) }

func clip(s string, size int) string {
	if len(s) <= size {
		return s
	}
	return strings.ToValidUTF8(s[:size-len("…")], "") + "…"
}

// execute adds the step's ops to the edit and advances the state. It returns when the run continues, or zero for now.
func (x *execution) execute(ctx context.Context, plugins Plugins) (until time.Time, err error) {
	if err := x.resolve(); err != nil {
		return until, err
	}
	s, result := x.step, ""
	switch s.Type {
	case "update":
		result, err = runUpdate(x)
	case "create":
		draft, draftErr := draftOf(x, s.target, x.values)
		err = cmp.Or(draftErr, restrictValues(x, draft))
		x.req.Ops = append(x.req.Ops, x.createOp(s.target, effectID(x.run, s.path, ""), x.values))
	case "assign":
		err = x.assign()
	case "notify":
		result, err = notify(x)
	case "email":
		if more, err := queueEmail(x.audit.App, x); more || err != nil {
			return until, err
		}
		if len(x.to) == 0 {
			result = resultNoRecipient
		}
	case "webhook":
		err = webhook.Call(x.rd, x.req, s.Webhook, effectID(x.run, s.path, ""), x.program.Name, x.record, x.now)
	case "plugin":
		var ops []crm.Op
		ops, err = plugins.ActionOps(ctx, x.rd, actorOf(x.program.Name), s.Plugin, s.Action, x.entity, x.record)
		err = cmp.Or(err, logReplaced(x, ops))
		x.req.Ops = append(x.req.Ops, ops...)
	case "wait":
		until = s.duration.After(x.now)
	case "branch":
		result, err = runBranch(x)
	case "approval":
		if result, err = awaitApproval(x); result == "" && err == nil {
			return x.state.Approval.Until, nil
		}
	}
	x.state.complete(s, result, x.now)
	logged := &x.state.Log[len(x.state.Log)-1]
	logged.Kept, logged.Replaced = x.kept, x.replaced
	return until, err
}

func runBranch(x *execution) (result string, err error) {
	now, err := baselineOf(x.scope)
	x.state.markRead(now.Rev)
	if holds, holdsErr := x.holds(x.step.condition); !holds {
		return resultFalse, cmp.Or(err, holdsErr)
	}
	return resultTrue, err
}

// effectID returns the ID of a record that a step creates. key tells several of them apart.
func effectID(run crm.RecordID, path, key string) crm.RecordID { return run.Derive(path + " " + key) }

// createOp returns the op that creates a record. An activity gets the defaults that put it on the run's timeline.
func (x *execution) createOp(e *crm.Entity, id crm.RecordID, given queue.Values) crm.Op {
	v := queue.Values{}
	if e.ID == catalog.Activity {
		maps.Copy(v, x.activity)
	}
	maps.Copy(v, given)
	maps.DeleteFunc(v, func(_ crm.FieldID, value crm.Value) bool { return value.IsNull() })
	return v.Op(crm.OpCreate, e.ID, id)
}

// assign gives the record to the next candidate. Each territory takes turns separately, because its candidates differ.
func (x *execution) assign() error {
	if kept, err := keepsLaterEdit(x, cell{x.entity, x.entity.Field(field.Owner), x.record}, nil); kept || err != nil {
		return err
	}
	if len(x.to) == 0 {
		return stepError("no active user in the list has access to the record's territory; add one")
	}
	state, err := x.rd.Record(crm.EntityWorkflowState, stateID(x.workflow))
	turn := 0
	if state != nil && len(x.to) > 1 {
		turns, key := map[string]int{}, fmt.Sprint(x.step.path, "/", uint32(x.record.Territory))
		_ = json.Unmarshal([]byte(state.Value(crm.WorkflowTurns).Str()), &turns) // empty before the first turn
		turn = turns[key]
		turns[key]++
		queue.Update(x.rd, x.req, state, queue.Values{crm.WorkflowTurns: crm.TextValue(string(queue.JSON(turns)))})
	}
	x.to = []recipient{x.to[turn%len(x.to)]}
	x.update(x.record, queue.Values{x.entity.Field(field.Owner).ID: crm.LinkValue(x.to[0].record.ID)})
	return err
}

package workflow

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// The kinds of job in a workflow's group.
const (
	kindRun   = "workflow"
	kindTimer = "workflow_timer" // starts a run when a record's date comes
	kindScan  = "workflow_scan"  // visits every record, to start scheduled runs or to set timers
)

// The values of api.WorkflowStepResult.Result.
const (
	resultTrue        = "true"
	resultFalse       = "false"
	resultApproved    = "approved"
	resultRejected    = "rejected"
	resultExpired     = "expired"
	resultOutdated    = "outdated"
	resultNoRecord    = "no_record"
	resultNoRecipient = "no_recipient"
)

// A runState is the payload of a run.
type runState struct {
	Version  int                      `json:"version"`
	Step     string                   `json:"step,omitempty"` // path of the current step; "": none is left
	Log      []api.WorkflowStepResult `json:"log,omitempty"`
	Approval *approval                `json:"approval,omitempty"` // set once the current step has requested it
	Grants   []grant                  `json:"grants,omitempty"`
	Since    crm.Rev                  `json:"since,omitempty"` // approvers are shown the changes after it

	Origin     origin             `json:"origin,omitzero"`
	ReadAt     map[string]crm.Rev `json:"read_at,omitempty"`     // by path, when a branch or an approver read the record
	Unchecked  []string           `json:"unchecked,omitempty"`   // paths of the email steps that ran although the trigger did not apply
	StopReason string             `json:"stop_reason,omitempty"` // see api.WorkflowRun
}

// An origin is the edit that started a run. For a run that no edit started, it has at most a revision.
type origin struct {
	Rev  crm.Rev    `json:"rev"`
	At   crm.HLC    `json:"at,omitempty"`
	Node crm.NodeID `json:"node,omitempty"` // after an approval, that of the decision
}

func originOf(s crm.Stamp) origin { return origin{s.Rev, s.HLC, s.Node} }

// markRead records that the current step has read the record at a revision.
func (r *runState) markRead(rev crm.Rev) {
	if r.ReadAt == nil {
		r.ReadAt = map[string]crm.Rev{}
	}
	r.ReadAt[r.Step] = rev
}

// payloadOf decodes what this package has stored in a job.
func payloadOf[T any](j queue.Job) (out T) {
	_ = json.Unmarshal(j.Payload(), &out)
	return out
}

// complete logs the current step and moves to the next.
func (r *runState) complete(s *step, result string, now time.Time) {
	r.StopReason = ""
	entry := api.WorkflowStepResult{Path: s.path, Type: s.Type, At: now.UTC().Truncate(time.Millisecond), Result: result}
	if r.Approval != nil {
		entry.By = r.Approval.By
	}
	r.Log, r.Step, r.Approval = append(r.Log, entry), s.next, nil
	if result == resultFalse || result == resultRejected || result == resultExpired {
		r.Step = s.otherwise
	}
}

// logOutdated logs that the approval at a path does not apply to the current values, unless the last entry says so.
func (r *runState) logOutdated(path, by string, now time.Time) {
	if n := len(r.Log); n == 0 || r.Log[n-1].Result != resultOutdated {
		at := now.UTC().Truncate(time.Millisecond)
		r.Log = append(r.Log, api.WorkflowStepResult{Path: path, Type: "approval", At: at, Result: resultOutdated, By: by})
	}
}

// newRun describes a run that no other run has caused.
func newRun(workflow crm.RecordID, version int, id crm.RecordID, subject crm.RecordRef, now time.Time) queue.Spec {
	payload := queue.JSON(runState{Version: version, Step: firstStep})
	return queue.Spec{ID: id, Group: workflow, Kind: kindRun, Payload: payload, Due: now, Subject: subject, Depth: 1}
}

// withOrigin returns a result of newRun with its origin.
func withOrigin(run queue.Spec, o origin) queue.Spec {
	var state runState
	_ = json.Unmarshal(run.Payload, &state)
	state.Origin = o
	run.Payload = queue.JSON(state)
	return run
}

// refusedRun returns the op that records why a run did not start. An administrator can start it with a retry.
func refusedRun(run queue.Spec, state api.QueuedJobState, cause string) crm.Op {
	v := run.Values()
	v[crm.JobState] = crm.TextValue(string(state))
	v[crm.JobAttempts] = crm.TextValue(string(queue.JSON([]api.JobAttempt{{At: run.Due.UTC(), Error: cause}})))
	return v.Op(crm.OpCreate, crm.EntityQueuedJob, run.ID)
}

// A cause is the edit, if any, that leads to a run.
type cause struct {
	Depth  int    `json:"depth,omitempty"`
	Self   bool   `json:"self,omitempty"` // the same workflow made the edit
	Origin origin `json:"origin,omitzero"`
}

const conditionFailed = "the trigger's condition could not be evaluated: "

// start returns the op that queues a run. It refuses the run if it is part of a loop, or if conditionErr is not nil.
func (c cause) start(run queue.Spec, conditionErr error) crm.Op {
	run = withOrigin(run, c.Origin)
	run.Depth = min(c.Depth+1, crm.MaxWorkflowDepth)
	switch {
	case conditionErr != nil:
		return refusedRun(run, api.QueuedFailed, conditionFailed+conditionErr.Error())
	case c.Self:
		return refusedRun(run, api.QueuedCanceled, "the workflow triggered itself; limit its trigger to other fields, or add a condition")
	case c.Depth >= crm.MaxWorkflowDepth:
		reason := fmt.Sprintf("more than %d workflow runs triggered each other; change a trigger to end the loop",
			crm.MaxWorkflowDepth)
		return refusedRun(run, api.QueuedFailed, reason)
	}
	return run.Op()
}

func stepError(format string, args ...any) error {
	return &crm.Error{Code: api.CodeWorkflowStep, Message: fmt.Sprintf(format, args...)}
}

// The forms in which error messages contain field values.
var (
	quotedValue  = regexp.MustCompile(`"(?:\\.|[^"\\])*"|“[^”]*”`)
	emailAddress = regexp.MustCompile(`[^\s"]+@[^\s"]+`)
)

// storedError describes the failure of a step without field values, because an erasure does not reach the queue.
func storedError(path string, err error) error {
	code, text := app.ErrorOf(err).Code, emailAddress.ReplaceAllString(describeError(err), "…")
	text = quotedValue.ReplaceAllString(text, "…")
	if code == api.CodePluginRejected { // its text can contain any value
		text = "a plug-in refused the change; start a dry run on the record to see its reason"
	}
	return &crm.Error{Code: code, Op: "step " + path, Message: text}
}

func describeError(err error) string {
	e := app.ErrorOf(err)
	return strings.TrimPrefix(e.Item+": "+cmp.Or(e.Message, err.Error()), ": ")
}

package workflow

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// stepKey returns the value of the field workflow_step of a step's emails.
func stepKey(run crm.RecordID, path string) string { return run.String() + "/" + path }

// noteUnchecked exempts the current step from [EmailIsNeeded] if the trigger already does not apply, such as in a branch
// that thanks for a payment.
func noteUnchecked(x *execution) error {
	if x.dryRun {
		return nil
	}
	reason, err := stopReason(x)
	if reason != "" {
		x.state.Unchecked = append(x.state.Unchecked, x.step.path)
	}
	return err
}

// EmailIsNeeded is an outgoing.Recheck. It is false if the record of the email's run was deleted, or its trigger has stopped
// applying. It is true if the run is no longer stored.
func EmailIsNeeded(rd *store.Reader, email *crm.Record, now time.Time) (needed, timed bool, err error) {
	run, path, _ := strings.Cut(rd.Row(email).Text(field.WorkflowStep), "/")
	j, err := readRun(rd, parseID(run))
	if err != nil {
		return true, false, ignoreNotFound(err)
	}
	x, err := loadExecution(rd, new(crm.Request), j, now)
	if errors.Is(err, errRecordDeleted) {
		return false, false, nil
	} else if err != nil {
		return true, false, ignoreNotFound(err)
	}
	if x.step = x.program.steps[path]; x.step == nil || slices.Contains(x.state.Unchecked, path) {
		return true, false, nil
	}
	// The whole log excuses the changes of later steps. The log as the step saw it excuses those of other workflows.
	reason, err := stopReason(x)
	i := slices.IndexFunc(x.state.Log, func(s api.WorkflowStepResult) bool { return s.Path == path })
	if reason != "" && err == nil && i >= 0 {
		x.state.Log = x.state.Log[:i]
		reason, err = stopReason(x)
	}
	isWait := func(s api.WorkflowStepResult) bool { return s.Type == "wait" }
	trigger := x.program.Trigger.Type
	return reason == "", trigger == "date" || trigger == "schedule" || slices.ContainsFunc(x.state.Log[:max(i, 0)], isWait), err
}

// countUndelivered returns how many emails of a step were canceled, have failed or have bounced.
func countUndelivered(rd *store.Reader, run crm.RecordID, s api.WorkflowStepResult) (n int, _ error) {
	e := rd.Schema().EntityByID(catalog.Activity)
	if s.Type != "email" || e.Field(field.WorkflowStep) == nil {
		return 0, nil
	}
	for r, err := range rd.Having(e, e.Field(field.WorkflowStep), crm.TextValue(stepKey(run, s.Path))) {
		if err != nil {
			return 0, err
		}
		switch e.Row(r).Text(field.Delivery) {
		case catalog.DeliveryDraft, catalog.DeliveryFailed, catalog.DeliveryBounced:
			n++
		}
	}
	return n, nil
}

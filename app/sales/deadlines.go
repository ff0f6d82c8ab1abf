package sales

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// deadlineInterval is how often to check whether a calendar or a service level has changed.
	deadlineInterval = 5 * time.Second
	// deadlineBatchSize is the maximum number of cases in one edit.
	deadlineBatchSize = 250
)

// DeadlinesTask recomputes the open deadlines of cases when a calendar or service level changes. It updates the cases
// that the edit of a calendar did not update itself; see [derive.MaxDeadlineCases].
func DeadlinesTask() queue.Task {
	return queue.Task{Kind: "deadlines", Interval: deadlineInterval, Serial: true, NewScanner: newDeadlineScanner, Run: updateDeadlines}
}

// newDeadlineScanner returns a scanner that checks the open cases after each change of the settings. It also checks them
// on its first call, because the previous master may have missed a change.
func newDeadlineScanner() queue.Scanner {
	var checked map[crm.RecordID]crm.Rev
	return func(ctx context.Context, c *app.Call) ([]queue.Work, error) {
		current, err := settingRevs(ctx, c)
		if err != nil || maps.Equal(current, checked) {
			return nil, err
		}
		checked = current
		patches, err := openCasePatches(ctx, c)
		for batch := range slices.Chunk(patches, deadlineBatchSize) {
			if req, err := deadlineEdit(ctx, c, batch); len(req.Ops) > 0 || err != nil { // the job reports the error
				return []queue.Work{{}}, ctx.Err()
			}
		}
		return nil, err
	}
}

func updateDeadlines(ctx context.Context, a *queue.Attempt) error {
	patches, err := openCasePatches(ctx, a.Call)
	if err != nil {
		return err
	}
	return queue.RunBatches(ctx, a, patches, deadlineBatchSize, func(batch []crm.Op) error {
		req, err := deadlineEdit(ctx, a.Call, batch)
		if err == nil && len(req.Ops) > 0 {
			_, err = a.Call.Commit(ctx, req)
		}
		return err
	})
}

// settingRevs returns the revision of each calendar and service level.
func settingRevs(ctx context.Context, c *app.Call) (map[crm.RecordID]crm.Rev, error) {
	revs := map[crm.RecordID]crm.Rev{}
	err := queue.Read(ctx, c, func(rd *store.Reader) error {
		for _, name := range []string{"calendar", "service_level"} {
			e := rd.Schema().Entity(name)
			if e == nil {
				continue
			}
			for r, err := range rd.Scan(e) {
				if err != nil {
					return err
				}
				revs[r.ID] = r.Stamp.Rev
			}
		}
		return nil
	})
	return revs, err
}

// openCasePatches returns an empty patch for each open case.
func openCasePatches(ctx context.Context, c *app.Call) ([]crm.Op, error) {
	var patches []crm.Op
	err := queue.Read(ctx, c, func(rd *store.Reader) error {
		e := rd.Schema().Entity("case")
		for _, status := range derive.OpenCaseStatuses(e) {
			for r, err := range rd.Having(e, e.Field(field.Status), status) {
				if err != nil {
					return err
				}
				if r.Loading() {
					continue
				}
				patches = append(patches, crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: rd.Version(r)})
			}
		}
		return nil
	})
	return patches, err
}

// deadlineEdit evaluates the patches in a dry run and returns an edit with only those that change a deadline, so that
// other cases are not rewritten.
func deadlineEdit(ctx context.Context, c *app.Call, patches []crm.Op) (crm.Request, error) {
	req := crm.Request{Actor: app.ClusterActor, Intent: derive.IntentUpdateDeadlines, Ops: patches}
	trial, err := c.App.TrustedNode(c.Channel).Try(ctx, req)
	if err != nil {
		return req, err
	}
	moved := map[crm.RecordID]bool{}
	for _, r := range trial.Writes {
		moved[r.ID] = slices.ContainsFunc(r.Cells, func(c crm.Cell) bool { return c.Stamp.Rev == r.Stamp.Rev })
	}
	req.Ops = slices.DeleteFunc(patches, func(op crm.Op) bool { return !moved[op.Record] })
	return req, ctx.Err()
}

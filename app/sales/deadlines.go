package sales

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// deadlineInterval is how often the leader checks whether a calendar or a service level has changed.
	deadlineInterval = 5 * time.Second
	// deadlineBatchSize is the maximum number of cases in one edit.
	deadlineBatchSize = 250
)

// Deadlines is the background task of a master that recomputes the open deadlines of cases when a calendar or
// service level changes. It updates the cases that the edit of a calendar did not update itself; see
// [derive.MaxDeadlineCases]. All fields are required.
type Deadlines struct {
	Node     app.Node // from [app.App.TrustedNode]
	IsLeader func() bool
	Logger   *slog.Logger
}

// Run updates the deadlines after each change, and whenever this master becomes the leader, because the previous
// leader may not have finished. It returns nil when ctx ends. A pass that fails is logged and retried.
func (dl *Deadlines) Run(ctx context.Context) error {
	tick := time.NewTicker(deadlineInterval)
	defer tick.Stop()
	var applied map[crm.RecordID]crm.Rev
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if !dl.IsLeader() {
			applied = nil
			continue
		}
		current, err := dl.settingRevs(ctx)
		if err == nil && !maps.Equal(current, applied) {
			err = dl.updateAll(ctx)
		}
		if err == nil {
			applied = current
		} else if ctx.Err() == nil {
			dl.Logger.Warn("failed to update the deadlines of cases; will retry", "error", err)
		}
	}
}

// settingRevs returns the revision of each calendar and service level.
func (dl *Deadlines) settingRevs(ctx context.Context) (map[crm.RecordID]crm.Rev, error) {
	revs := map[crm.RecordID]crm.Rev{}
	_, err := dl.Node.Read(ctx, app.Local, func(rd *store.Reader) error {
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

// updateAll updates all open cases. A batch that fails does not block the others.
func (dl *Deadlines) updateAll(ctx context.Context) error {
	var patches []crm.Op
	_, err := dl.Node.Read(ctx, app.Local, func(rd *store.Reader) error {
		e := rd.Schema().Entity("case")
		for _, status := range derive.OpenCaseStatuses(e) {
			for r, err := range rd.Having(e, e.Field("status"), status) {
				if err != nil {
					return err
				}
				patches = append(patches, crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: rd.Version(r)})
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	var errs []error
	for batch := range slices.Chunk(patches, deadlineBatchSize) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		errs = append(errs, dl.updateBatch(ctx, batch))
	}
	return errors.Join(errs...)
}

// updateBatch evaluates the patches in a dry run and commits only those that change a deadline, so that other
// cases are not rewritten.
func (dl *Deadlines) updateBatch(ctx context.Context, patches []crm.Op) error {
	req := crm.Request{Actor: app.ClusterActor, Intent: derive.IntentUpdateDeadlines, Ops: patches}
	trial, err := dl.Node.Try(ctx, req)
	if err != nil {
		return err
	}
	moved := map[crm.RecordID]bool{}
	for _, r := range trial.Writes {
		moved[r.ID] = slices.ContainsFunc(r.Cells, func(c crm.Cell) bool { return c.Stamp.Rev == r.Stamp.Rev })
	}
	if req.Ops = slices.DeleteFunc(patches, func(op crm.Op) bool { return !moved[op.Record] }); len(req.Ops) > 0 {
		_, err = dl.Node.Commit(ctx, req)
	}
	return err
}

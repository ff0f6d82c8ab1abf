package bulk

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/tradepost-crm/tradepost/app/bulk/internal/editlog"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
)

// runImport runs the setup and the steps of an import from the job's checkpoint.
func (rn *runner) runImport(ctx context.Context, entry *jobEntry) error {
	if entry.TentativeResultsBytes > 0 && rn.files.isWaitingForKeys(entry) {
		return importer.ErrOffline
	}
	plan, err := rn.planner.planOf(ctx, entry)
	if err != nil {
		return err
	}
	defer plan.release()
	run := importer.Run{Node: rn.nodeOf(entry).inZone(entry.Spec.DefaultZone), Actor: entry.Actor, DryRun: entry.DryRun,
		Logger: rn.cfg.Logger, MayOverwrite: entry.Windows.predatesOrBelongsToJob}
	if plan.SetUp != nil && !entry.SetupDone {
		if err := plan.SetUp(ctx, run); err != nil {
			return err
		}
		if err := rn.table.saveProgress(ctx, entry, func() { entry.SetupDone = true }); err != nil {
			return err
		}
	}
	sums := map[int]importer.SumFunc{}
	for _, planned := range plan.Steps[entry.step():] {
		step, err := rn.openStep(ctx, entry, planned)
		if err == nil {
			sums[entry.step()] = importer.SumsOf(step)
			err = (&stepRun{runner: rn, entry: entry, step: step, run: run}).execute(ctx)
		}
		if errors.Is(err, importer.ErrOffline) { // the sums are provisional, like the counts
			return cmp.Or(rn.sumAmounts(ctx, entry, plan.Steps[:entry.step()+1], sums), err)
		}
		if err != nil {
			return err // runJob saves the progress
		}
	}
	return rn.sumAmounts(ctx, entry, plan.Steps, sums)
}

// sumAmounts sets the sums in the reconciliation of the steps. It opens the steps that are not in sums, which finished
// before the job was interrupted.
func (rn *runner) sumAmounts(ctx context.Context, entry *jobEntry, steps []importer.PlannedStep, sums map[int]importer.SumFunc) error {
	if entry.DryRun {
		return nil
	}
	node := rn.nodeFor(entry.Actor)
	schema, err := node.schema(ctx)
	if err != nil {
		return err
	}
	for i, planned := range steps {
		sum, isOpen := sums[i]
		if !isOpen {
			step, err := planned.Open(ctx, schema)
			if err != nil {
				return err
			}
			sum = importer.SumsOf(step)
		}
		if sum == nil {
			continue
		}
		list, err := sum(ctx, node)
		if err != nil {
			return err
		}
		rn.table.mu.Lock()
		entry.Reconciliation[i].Sums = list
		rn.table.mu.Unlock()
	}
	return nil
}

// openStep opens the job's current step.
func (rn *runner) openStep(ctx context.Context, entry *jobEntry, planned importer.PlannedStep) (importer.Step, error) {
	schema, err := rn.nodeFor(entry.Actor).schema(ctx)
	if err != nil {
		return nil, err
	}
	step, err := planned.Open(ctx, schema)
	if plan, ok := step.(*importer.Plan); ok && err == nil && !entry.DryRun {
		err = rn.planner.checkEncryptionKeys(plan)
	}
	if err != nil || entry.Offset > 0 {
		return step, err
	}
	r := step.Reconciliation()
	r.File, r.Entity = planned.File, planned.Entity
	rn.table.mu.Lock()
	defer rn.table.mu.Unlock()
	r.Counts.Add(entry.FailedBatch)
	entry.Reconciliation[entry.step()] = r
	return step, nil
}

// A stepRun is the state of a running step.
type stepRun struct {
	*runner
	entry *jobEntry
	step  importer.Step
	run   importer.Run

	edits           *editlog.Log // nil in a dry run
	replayedLogSize int64
	failedRows      *failedRowsWriter
	lastSave        time.Time
}

// execute imports the step's rows from the checkpoint, retries those that the masters did not confirm, and moves the
// checkpoint to the next step. That step can therefore link to confirmed records only.
func (s *stepRun) execute(ctx context.Context) (err error) {
	entry, run := s.entry, &s.run
	if !entry.DryRun {
		if s.edits, run.PriorEdits, err = s.files.openEditLog(entry); err != nil {
			return diskError("import", err)
		}
		defer s.edits.Close()
		s.replayedLogSize = s.edits.Size()
		if err := s.table.markRewritten(entry); err != nil {
			return err
		}
	}
	if s.failedRows, err = s.files.openFailedRows(entry, s.step.FailedRowFormat()); err != nil {
		return diskError("import", err)
	}
	defer s.failedRows.f.Close()
	run.From, s.lastSave = entry.Offset, time.Now()
	run.Log = func(list []importer.Edit) error { return s.log(ctx, list) }
	run.OnBatchDone = func(offset int64, results importer.Results) error { return s.addBatch(ctx, offset, results) }
	run.OnBatchFailed = s.countFailedBatch
	if entry.TentativeResultsBytes > 0 {
		run.FirstPendingSeq = entry.Windows[0].First
	}
	if len(run.PriorEdits) > 0 { // they are not logged again
		if err := s.table.beginBatch(ctx, entry); err != nil {
			return err
		}
	}
	initialLogSize := entry.EditLogBytes
	if err := s.step.Run(ctx, *run); err != nil {
		return err
	}
	if entry.TentativeResultsBytes > 0 {
		if entry.EditLogBytes != initialLogSize { // run.PriorEdits belonged to the first pass
			run.PriorEdits = nil
		}
		if err := s.confirm(ctx); err != nil {
			return err
		}
	}
	return s.table.saveProgress(ctx, entry, func() {
		entry.StepEnds, entry.Offset, entry.RetryOffset = append(entry.StepEnds, entry.FailedRowsBytes), 0, 0
	})
}

func (s *stepRun) log(ctx context.Context, list []importer.Edit) error {
	if s.edits == nil {
		return nil
	}
	if err := s.table.beginBatch(ctx, s.entry); err != nil {
		return err
	}
	if err := s.edits.Add(list); err != nil {
		return diskError("import", err)
	}
	return s.cluster.publishBatch(ctx, s.entry)
}

// countFailedBatch counts the records that a batch stored before it failed. A later attempt can fail before it has
// found them all, so no count decreases.
func (s *stepRun) countFailedBatch(stored api.JobCounts) {
	if s.run.Retry != nil { // the first pass has counted these rows
		return
	}
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	earlier := s.entry.FailedBatch
	s.entry.setFailedBatch(api.JobCounts{
		Created: max(earlier.Created, stored.Created),
		Updated: max(earlier.Updated, stored.Updated),
		Linked:  max(earlier.Linked, stored.Linked),
	})
}

// addBatch stores the results of a batch, and advances the checkpoint of the current pass to offset.
func (s *stepRun) addBatch(ctx context.Context, offset int64, results importer.Results) error {
	entry := s.entry
	pendingBytes, err := s.appendTentativeResults(context.WithoutCancel(ctx), s.run.Node, entry, results.Tentative)
	var failedBytes int64
	if err == nil {
		failedBytes, err = s.failedRows.add(results.Problems)
	}
	if err != nil {
		s.countFailedBatch(results.JobCounts)
		return diskError("import", err)
	}
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	progress, hasNewFailures := &entry.Offset, failedBytes > entry.FailedRowsBytes
	if s.run.Retry != nil {
		progress = &entry.RetryOffset
	}
	*progress, entry.FailedRowsBytes, entry.TentativeResultsBytes = offset, failedBytes, pendingBytes
	if s.edits != nil {
		if s.edits.Size() > max(entry.EditLogBytes, s.replayedLogSize) {
			crashloop.Progress(ctx)
		}
		entry.EditLogBytes = s.edits.Size()
	}
	countRows(entry, results)
	entry.HasFailedRows = entry.Counts.Failed+entry.Counts.Partial > 0
	if err := entry.endBatch(); err != nil {
		return err
	}
	if hasNewFailures {
		if err := s.table.checkStoredBytes(entry.Actor); err != nil {
			return err
		}
	}
	if time.Since(s.lastSave) < checkpointInterval {
		return nil
	}
	s.lastSave = time.Now()
	crashloop.Progress(ctx)
	return s.table.save(entry)
}

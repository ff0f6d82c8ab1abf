package bulk

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
)

// runImport runs the setup and the steps of an import from the job's checkpoint.
func (j *Jobs) runImport(ctx context.Context, entry *jobEntry) error {
	if (entry.TentativeResultsBytes > 0 || j.cluster == nil && entry.step() > 0) && j.isWaitingForKeys(entry) {
		return importer.ErrOffline
	}
	plan, err := j.planOf(ctx, entry)
	if err != nil {
		return err
	}
	defer plan.release()
	run := importer.Run{Node: j.nodeOf(entry).inZone(entry.Spec.DefaultZone), Actor: entry.Actor, DryRun: entry.DryRun,
		Logger: j.cfg.Logger, MayOverwrite: entry.Windows.predatesOrBelongsToJob}
	if plan.SetUp != nil && !entry.SetupDone {
		if err := plan.SetUp(ctx, run); err != nil {
			return err
		}
		if err := j.saveProgress(ctx, entry, func() { entry.SetupDone = true }); err != nil {
			return err
		}
	}
	sums := map[int]importer.SumFunc{}
	for _, planned := range plan.Steps[entry.step():] {
		step, err := j.openStep(ctx, entry, planned)
		if err == nil {
			sums[entry.step()] = importer.SumsOf(step)
			err = (&stepRun{Jobs: j, entry: entry, step: step, run: run}).execute(ctx)
		}
		if errors.Is(err, importer.ErrOffline) { // the sums are provisional, like the counts
			return cmp.Or(j.sumAmounts(ctx, entry, plan.Steps[:entry.step()+1], sums), err)
		}
		if err != nil {
			return err // runJob saves the progress
		}
	}
	return j.sumAmounts(ctx, entry, plan.Steps, sums)
}

// sumAmounts sets the sums in the reconciliation of the steps. It opens the steps that are not in sums, which finished
// before the job was interrupted.
func (j *Jobs) sumAmounts(ctx context.Context, entry *jobEntry, steps []importer.PlannedStep, sums map[int]importer.SumFunc) error {
	if entry.DryRun {
		return nil
	}
	node := j.nodeFor(entry.Actor)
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
		j.mu.Lock()
		entry.Reconciliation[i].Sums = list
		j.mu.Unlock()
	}
	return nil
}

// planOf returns the plan of a started import, which it makes again if it is not in memory.
func (j *Jobs) planOf(ctx context.Context, entry *jobEntry) (*importPlan, error) {
	if entry.plan != nil {
		return entry.plan, nil
	}
	plan, err := j.plan(ctx, entry.ID, entry.Actor, entry.Spec, cmp.Or(entry.Plan, &api.ImportPlan{}))
	if err != nil {
		return nil, err
	}
	isSame := func(s importer.PlannedStep, r api.Reconciliation) bool {
		return s.File == r.File && s.Entity == r.Entity
	}
	if !slices.EqualFunc(plan.Steps, entry.Reconciliation, isSame) {
		return nil, stateError(entry, "the plan has changed since the import started; import the archive again, which creates no duplicates")
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	entry.plan = plan
	return plan, nil
}

// openStep opens the job's current step.
func (j *Jobs) openStep(ctx context.Context, entry *jobEntry, planned importer.PlannedStep) (importer.Step, error) {
	schema, err := j.nodeFor(entry.Actor).schema(ctx)
	if err != nil {
		return nil, err
	}
	step, err := planned.Open(ctx, schema)
	if plan, ok := step.(*importer.Plan); ok && err == nil && !entry.DryRun {
		err = j.checkEncryptionKeys(plan)
	}
	if err != nil || entry.Offset > 0 {
		return step, err
	}
	r := step.Reconciliation()
	r.File, r.Entity = planned.File, planned.Entity
	j.mu.Lock()
	defer j.mu.Unlock()
	entry.Reconciliation[entry.step()] = r
	return step, nil
}

// saveProgress saves a job after applying a change to its checkpoint.
func (j *Jobs) saveProgress(ctx context.Context, entry *jobEntry, change func()) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	change()
	crashloop.Progress(ctx)
	return j.save(entry)
}

// A stepRun is the state of a running step.
type stepRun struct {
	*Jobs
	entry *jobEntry
	step  importer.Step
	run   importer.Run

	edits           *editLog // nil in a dry run
	replayedLogSize int64
	failedRows      *failedRowsWriter
	lastSave        time.Time
}

// execute imports the step's rows from the checkpoint, retries those that the masters did not confirm, and moves the
// checkpoint to the next step. That step can therefore link to confirmed records only.
func (s *stepRun) execute(ctx context.Context) (err error) {
	entry, run := s.entry, &s.run
	if !entry.DryRun {
		if s.edits, run.PriorEdits, err = s.openEditLog(s.path(entry.ID, editLogFile), entry.EditLogBytes); err != nil {
			return diskError("import", err)
		}
		defer s.edits.f.Close()
		s.replayedLogSize = s.edits.size
		if err := s.markRewritten(entry); err != nil {
			return err
		}
	}
	if s.failedRows, err = s.openFailedRows(entry, s.step.FailedRowFormat()); err != nil {
		return diskError("import", err)
	}
	defer s.failedRows.f.Close()
	run.From, s.lastSave = entry.Offset, time.Now()
	run.Log = func(list []importer.Edit) error { return s.log(ctx, list) }
	run.OnBatchDone = func(offset int64, results importer.Results) error { return s.addBatch(ctx, offset, results) }
	if entry.TentativeResultsBytes > 0 {
		run.FirstPendingSeq = entry.Windows[0].First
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
	return s.saveProgress(ctx, entry, func() {
		entry.StepEnds, entry.Offset, entry.RetryOffset = append(entry.StepEnds, entry.FailedRowsBytes), 0, 0
	})
}

func (s *stepRun) log(ctx context.Context, list []importer.Edit) error {
	if s.edits == nil {
		return nil
	}
	if err := s.edits.add(list); err != nil {
		return diskError("import", err)
	}
	return s.cluster.publishBatch(ctx, s.entry)
}

// addBatch stores the results of a batch, and advances the checkpoint of the current pass to offset.
func (s *stepRun) addBatch(ctx context.Context, offset int64, results importer.Results) error {
	entry := s.entry
	pendingBytes, err := s.appendTentativeResults(context.WithoutCancel(ctx), s.run.Node, entry, results.Tentative)
	if err != nil {
		return diskError("import", err)
	}
	failedBytes, err := s.failedRows.add(results.Problems)
	if err != nil {
		return diskError("import", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	progress, hasNewFailures := &entry.Offset, failedBytes > entry.FailedRowsBytes
	if s.run.Retry != nil {
		progress = &entry.RetryOffset
	}
	*progress, entry.FailedRowsBytes, entry.TentativeResultsBytes = offset, failedBytes, pendingBytes
	if s.edits != nil {
		if s.edits.size > max(entry.EditLogBytes, s.replayedLogSize) {
			crashloop.Progress(ctx)
		}
		entry.EditLogBytes = s.edits.size
	}
	countRows(entry, results)
	entry.HasFailedRows = entry.Counts.Failed+entry.Counts.Partial > 0
	if hasNewFailures {
		if err := s.checkStoredBytes(entry.Actor); err != nil {
			return err
		}
	}
	if time.Since(s.lastSave) < checkpointInterval {
		return nil
	}
	s.lastSave = time.Now()
	crashloop.Progress(ctx)
	return s.save(entry)
}

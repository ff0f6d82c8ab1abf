package importer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// A batch holds rows that are looked up and committed together. No two of them edit the same record, so
// their mutations can run concurrently.
type batch struct {
	items      []*item // in file order
	cellBytes  int     // estimated memory used by the items' cells
	itemsByID  map[crm.RecordID]*item
	levels     [][]*item       // the items in the order of their commits; each links only to rows of earlier levels
	linkKeys   map[linkKey]int // the lookup keys by which later rows could link to records of this batch, with their level
	newTargets map[linkKey]*newTarget
	results    Results
}

func (r *runner) resetBatch() {
	r.batch = batch{items: r.items[:0], itemsByID: map[crm.RecordID]*item{}, linkKeys: map[linkKey]int{}, newTargets: map[linkKey]*newTarget{}}
	r.results.sums = amountSums{}
}

// flush processes the batch and reports its results. If the node fails, it reports only what was stored. The
// resumed import then uses the edit log to recognize the edits that were already applied.
func (r *runner) flush(ctx context.Context) error {
	if len(r.items) == 0 {
		return nil
	}
	if err := r.processLevels(ctx); err != nil {
		if !r.DryRun {
			r.OnBatchFailed(r.storedCounts())
		}
		return err
	}
	err := r.OnBatchDone(r.items[len(r.items)-1].row.end, r.results)
	r.resetBatch()
	return err
}

// storedCounts counts the records that the batch has stored so far.
func (b *batch) storedCounts() api.JobCounts {
	n := api.JobCounts{Linked: b.results.Linked}
	for _, it := range b.items {
		switch outcomeOf(it) {
		case Created:
			n.Created++
		case Updated:
			n.Updated++
		}
	}
	return n
}

func (r *runner) processLevels(ctx context.Context) error {
	for _, items := range r.levels {
		if err := r.process(ctx, items); err != nil {
			return err
		}
		mayBeMissing, err := r.recordsMayBeMissing(ctx)
		if err != nil {
			return err
		}
		for _, it := range items {
			r.addResult(it, mayBeMissing)
		}
		r.updateCaches(items)
	}
	return nil
}

// process determines the changes for the rows of a level and commits them.
func (r *runner) process(ctx context.Context, items []*item) error {
	drafts := make([]*item, 0, len(items))
	for _, it := range items {
		if it.draft != nil && it.repeatOf == nil {
			drafts = append(drafts, it)
		}
	}
	unmerged := slices.DeleteFunc(slices.Clone(drafts), r.Retry.wasMerged)
	if !r.DryRun {
		if err := throttle(ctx, r.Node); err != nil {
			return err
		}
	}
	if err := r.deleteStaleLines(ctx, unmerged); err != nil {
		return err
	}
	_, err := r.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		if err := r.findExisting(rd, unmerged); err != nil {
			return err
		}
		if err := r.resolveLinks(rd, unmerged); err != nil {
			return err
		}
		if err := r.skipRowsOfErased(rd, unmerged); err != nil {
			return err
		}
		resolveStages(r.mapping.entity, unmerged)
		if err := r.normalizeLookups(rd, unmerged); err != nil {
			return err
		}
		if err := r.normalizePhones(rd, unmerged); err != nil {
			return err
		}
		r.keepContactDetails(unmerged)
		if err := r.flagDuplicates(rd, unmerged); err != nil {
			return err
		}
		return r.authorize(rd, unmerged)
	})
	if err != nil {
		return err
	}
	if err := r.planTargets(ctx); err != nil {
		return err
	}
	var steps []*step
	for _, it := range unmerged {
		if !it.viable() {
			continue
		}
		if it.err = r.fillLinks(it.draft, it.existing); it.err != nil {
			continue
		}
		if st := r.planStep(it); st != nil {
			steps = append(steps, st)
		}
	}
	if steps, err = r.dropOverridden(ctx, steps); err != nil {
		return err
	}
	if err := r.commitWithTargets(ctx, steps); err != nil || r.Retry == nil {
		return err
	}
	return r.reportDuplicates(ctx, drafts)
}

// throttle waits until the node has at most maxPending pending edits. It returns immediately if the node
// is offline.
func throttle(ctx context.Context, n Node) error {
	for {
		f, err := freshness(ctx, n)
		if err != nil || !f.Connected || f.Pending <= maxPending {
			return err
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// recordsMayBeMissing reports whether records created by earlier batches may no longer exist because the
// masters rejected their mutations. The second pass creates the valid ones again.
func (r *runner) recordsMayBeMissing(ctx context.Context) (bool, error) {
	if r.FirstPendingSeq == 0 || r.Retry != nil {
		return false, nil
	}
	f, err := freshness(ctx, r.Node)
	return f.Seq >= r.FirstPendingSeq+crm.Seq(f.Pending), err
}

// needsMissingRecord reports whether a row failed because it links to a record that does not exist now,
// but that this import may still create.
func (r *runner) needsMissingRecord(it *item) bool {
	if it.err == nil {
		return false
	}
	mayCreateTarget := func(lm *linkMapping) bool { return lm.createsTargets() || lm.mapping.entity == r.mapping.entity }
	return it.err.code == crm.CodeDependsOn ||
		it.err.code == crm.CodeNotFound && slices.ContainsFunc(r.mapping.links, mayCreateTarget)
}

// addResult adds a row's result to the batch's results. If recordsMayBeMissing is true, a row that failed
// because of a missing record is deferred to the second pass instead.
func (r *runner) addResult(it *item, recordsMayBeMissing bool) {
	if it.repeatOf != nil {
		it.outcome, it.err, it.skipReason, it.seqs = Unchanged, it.repeatOf.err, it.repeatOf.skipReason, it.repeatOf.seqs
	}
	n, problem := r.result(it)
	t := Tentative{Line: it.row.line, Entity: r.mapping.entity.ID, Record: it.record}
	if r.mapping.key != nil {
		t.Key = r.mapping.key.ID
	}
	switch {
	case r.Retry != nil:
		n, problem = r.Retry.diffFromFirstPass(t.Line, n, problem)
	case recordsMayBeMissing && r.needsMissingRecord(it):
		n, problem = api.JobCounts{}, nil
		r.addTentative(t)
	case it.seqs != nil && it.viable():
		t.Counts, t.Seqs = n, it.seqs
		r.addTentative(t)
	}
	r.results.Add(n)
	if problem != nil {
		r.results.Problems = append(r.results.Problems, *problem)
	}
	if it.keptReason != "" && it.viable() && r.Retry == nil {
		r.results.Problems = append(r.results.Problems, Problem{Line: t.Line, Subject: it.keptReason})
	}
	if it.err == nil && r.Retry == nil {
		r.results.Differences = append(r.results.Differences, it.differences...)
	}
	if r.DryRun {
		r.summer.addPlanned(r.results.sums, it)
	}
	if r.onResult != nil {
		r.onResult(it, problem)
	}
}

// addTentative records a result that the masters have yet to confirm.
func (r *runner) addTentative(t Tentative) {
	if r.DryRun || r.Retry != nil {
		return
	}
	r.results.Tentative = append(r.results.Tentative, t)
	if t.Line != 0 {
		r.results.Pending++
	}
	for _, seq := range t.Seqs {
		r.FirstPendingSeq = min(cmp.Or(r.FirstPendingSeq, seq), seq)
	}
}

// result returns a row's counts and its problem, if any.
func (r *runner) result(it *item) (n api.JobCounts, p *Problem) {
	row := it.row
	if it.draft != nil {
		row = it.draft.row
	}
	problem := func(e *rowError, prefix string) *Problem {
		columns := e.columns
		if columns == nil {
			columns = r.columnsFor(e.subject)
		}
		return &Problem{e.line, row.line, e.code, e.subject, prefix + e.text, columns, row.cells, r.recordFormats(row)}
	}
	switch outcomeOf(it) {
	case Skipped:
		return api.JobCounts{Skipped: 1}, &Problem{Line: row.line, Subject: it.skipReason}
	case Failed:
		rowErr := *it.err.join(row.dropped)
		if it.repeatOf != nil {
			rowErr.line = row.line
		}
		return api.JobCounts{Failed: 1}, problem(&rowErr, "")
	case Created:
		if n.Created = 1; it.possibleDuplicate {
			n.PossibleDuplicates = 1
		}
	case Updated:
		n.Updated = 1
	default:
		n.Unchanged = 1
	}
	if row.dropped != nil {
		n.Partial, p = 1, problem(row.dropped, "left out: ")
	}
	return n, p
}

// planStep returns the step that stores a row. If there is nothing to commit, it sets the row's outcome or
// error and returns nil.
func (r *runner) planStep(it *item) *step {
	d, existing := it.draft, it.existing
	changes, err := d.changes(existing)
	if it.seqs = existing.pendingSeqs(); existing != nil {
		it.record, changes = existing.ID, r.keepNewer(it, changes)
	}
	modeErr, conflictAuthor := r.checkModeAndRequired(it), r.conflictingAuthor(existing, changes)
	earlier := r.lastRows[d.id]
	switch {
	case err != nil:
		it.err = r.mapping.rowError(d.row, -1, err)
	case r.DryRun && !d.sourceTime.IsNull() && d.sourceTime.Int() < earlier.sourceMillis:
		it.skipReason = olderSkipReason
	case r.DryRun && earlier.written && r.spec.Mode != api.ImportCreate: // the store lacks what the earlier row would write
		it.outcome = Updated
	case existing != nil && hasNoEffect(r.mapping.entity, existing.Record, changes):
		return r.planUnchanged(it)
	case modeErr != nil:
		it.err = modeErr
	case conflictAuthor != "":
		text := conflictAuthor + " changed the record before this row was confirmed; " +
			"import the row again to overwrite that change"
		it.err = &rowError{line: d.row.line, code: crm.CodeConflict, text: text}
	case existing != nil:
		return r.updateStep(it, changes)
	default:
		if f := r.mapping.staysUnassigned(d); f != nil { // only an explicit empty value keeps the creator from becoming the owner
			changes = append(changes, change{field: f.ID})
			slices.SortFunc(changes, func(a, b change) int { return cmp.Compare(a.field, b.field) })
		}
		if !d.sourceTime.IsNull() {
			changes = append(changes, change{field: crm.FieldUpdatedAt, newValue: d.sourceTime})
		}
		st := &step{item: it, edit: Edit{r.mapping.entity.ID, d.id, nil}, cells: inputs(changes), targets: r.neededTargets(d, nil)}
		if id, ok := derive.FixedID(r.mapping.entity, st.cells); ok {
			st.edit.Record = id // if the record exists, the create is refused and the row is retried as an update
		}
		return st
	}
	return nil
}

// planUnchanged sets the outcome of a row that changes no value of its record. If the row is a newer version, it returns
// the step that stores its source time, so that no version in between is applied later.
func (r *runner) planUnchanged(it *item) *step {
	d, existing := it.draft, it.existing
	_, editedEarlier := r.priorEdits[existing.ID] // by this import, before it was interrupted
	switch it.outcome = Unchanged; {
	case it.keptReason != "" && (!editedEarlier || it.keptReason == olderSkipReason):
		it.skipReason = it.keptReason
	case r.priorEdits[d.id]:
		it.outcome = Created
	case editedEarlier || it.lostLines:
		it.outcome = Updated
	case d.namesByID(existing):
		it.seqs = nil // an export repeats pending edits that have their own outcomes
	}
	if d.isNewerThan(existing) && r.spec.Mode != api.ImportCreate && it.keptReason != supersededSkipReason {
		return r.updateStep(it, nil)
	}
	return nil
}

func (r *runner) updateStep(it *item, changes []change) *step {
	d, existing := it.draft, it.existing
	if r.copiesSource(it) {
		changes = slices.Insert(changes, 0, d.sourceTimeChange(existing, changes))
	}
	edit := Edit{r.mapping.entity.ID, existing.ID, toEditChanges(changes)}
	return &step{item: it, edit: edit, version: existing.version, targets: r.neededTargets(d, existing)}
}

func toEditChanges(changes []change) []Change {
	out := make([]Change, len(changes))
	for i, c := range changes {
		out[i] = Change{c.field, c.oldValue, c.newValue}
	}
	return out
}

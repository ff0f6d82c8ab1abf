package bulk

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func toJobError(err error) *api.JobError {
	out := &api.JobError{Code: crm.CodeOf(err), Message: err.Error()}
	if e, ok := asError(err); ok {
		out.Item, out.Message = e.Item, e.Message
	}
	return out
}

// Limits on the failed rows, skipped records and reasons that a job reports.
const (
	maxFailures    = 10
	maxSkipped     = 100
	maxDifferences = 1000
	maxReasons     = 50 // further reasons are counted as "other"
)

// countRows adds the results of a batch of rows to the job's counts, reasons and failures.
func countRows(entry *jobEntry, results importer.Results) {
	j, file := &entry.Job, ""
	if j.File.Archive {
		file = j.Reconciliation[entry.step()].File
	}
	entry.setFailedBatch(api.JobCounts{})
	j.Counts.Add(results.JobCounts)
	results.AddTo(&j.Reconciliation[entry.step()])
	for _, p := range results.Problems {
		countReason(j, p.Code, p.Subject)
		if p.Code != "" && len(j.Failures) < maxFailures {
			j.Failures = append(j.Failures, api.RowProblem{File: file, Line: p.Line, Code: p.Code, Error: p.Message})
		}
	}
	addDifferences(j, results.Differences)
	slices.SortStableFunc(j.Reasons, func(a, b api.JobReason) int { return b.Rows - a.Rows })
}

// addDifferences lists the differences of a batch. Kept values get maxSkipped entries for each entity and half of the list,
// so that they leave room for replaced edits, which are also counted.
func addDifferences(j *api.Job, list []api.SkippedRecord) {
	kept := map[string]int{}
	for _, s := range j.Skipped {
		if s.Code == "" {
			kept[s.Entity]++
		}
	}
	for _, s := range list {
		if s.Code != "" {
			countReason(j, s.Code, s.Reason)
		} else if kept[s.Entity]++; kept[s.Entity] > maxSkipped || len(j.Skipped) >= maxDifferences/2 {
			continue
		}
		if len(j.Skipped) < maxDifferences && !slices.Contains(j.Skipped, s) { // a file can have several steps
			j.Skipped = append(j.Skipped, s)
		}
	}
}

// addCounts adds to the counts of an import and of its current step.
func (e *jobEntry) addCounts(n api.JobCounts) {
	e.Counts.Add(n)
	e.Reconciliation[e.step()].Counts.Add(n)
}

// setFailedBatch replaces the counts of the failed batch, also in the totals.
func (e *jobEntry) setFailedBatch(n api.JobCounts) {
	change := n
	change.Subtract(e.FailedBatch)
	e.addCounts(change)
	e.FailedBatch = n
}

func countReason(j *api.Job, code crm.Code, subject string) {
	find := func(subject string) int {
		return slices.IndexFunc(j.Reasons, func(r api.JobReason) bool { return r.Code == code && r.Subject == subject })
	}
	i := find(subject)
	if i < 0 && len(j.Reasons) >= maxReasons {
		subject = "other"
		i = find(subject)
	}
	if i < 0 {
		i, j.Reasons = len(j.Reasons), append(j.Reasons, api.JobReason{Code: code, Subject: subject})
	}
	j.Reasons[i].Rows++
}

func withoutSamples(profile api.FileProfile) *api.FileProfile {
	profile.Columns = slices.Clone(profile.Columns)
	for i := range profile.Columns {
		profile.Columns[i].Sample = ""
	}
	return &profile
}

// cloneJob returns a copy that shares no mutable state.
func cloneJob(j *api.Job) api.Job {
	c := *j
	c.Reasons, c.Failures, c.Skipped = slices.Clone(j.Reasons), slices.Clone(j.Failures), slices.Clone(j.Skipped)
	c.Reconciliation = slices.Clone(j.Reconciliation)
	if j.Mass != nil {
		mass := *j.Mass
		c.Mass = &mass
	}
	if j.Undo != nil {
		undoResult := *j.Undo
		c.Undo = &undoResult
	}
	return c
}

package jobs

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func errorOf(err error) *api.JobError {
	out := &api.JobError{Code: crm.CodeOf(err), Message: err.Error()}
	if e, ok := asError(err); ok {
		out.Item, out.Message = e.Item, e.Message
	}
	return out
}

// Bounds of what a job says of single rows and records, and of reasons.
const (
	maxFirst   = 10
	maxLeft    = 100
	maxReasons = 50 // the rest is counted together
)

// countRows adds what became of some rows.
func countRows(j *api.Job, f importer.Fates) {
	j.Counts.Add(f.Counts)
	for _, p := range f.Problems {
		countReason(j, p.Code, p.Of)
		if p.Code != "" && len(j.First) < maxFirst {
			j.First = append(j.First, api.RowProblem{Line: p.Line, Code: p.Code, Error: p.Message})
		}
	}
	slices.SortStableFunc(j.Reasons, func(a, b api.JobReason) int { return b.Rows - a.Rows })
}

func countReason(j *api.Job, code crm.Code, of string) {
	find := func(of string) int {
		return slices.IndexFunc(j.Reasons, func(r api.JobReason) bool { return r.Code == code && r.Of == of })
	}
	i := find(of)
	if i < 0 && len(j.Reasons) >= maxReasons {
		of = "other"
		i = find(of)
	}
	if i < 0 {
		i, j.Reasons = len(j.Reasons), append(j.Reasons, api.JobReason{Code: code, Of: of})
	}
	j.Reasons[i].Rows++
}

// cloneJob returns a copy that shares nothing that changes.
func cloneJob(j *api.Job) api.Job {
	c := *j
	c.Reasons, c.First, c.Left = slices.Clone(j.Reasons), slices.Clone(j.First), slices.Clone(j.Left)
	if j.Mass != nil {
		mass := *j.Mass
		c.Mass = &mass
	}
	if j.Undo != nil {
		undone := *j.Undo
		c.Undo = &undone
	}
	return c
}

// Package queue is the masters' durable job queue. Jobs are records in the head office territory, so Raft replicates
// them and backups include them. One master runs them, each at least once. Every edit is conditional on the values that
// it replaces, so two masters that both run a job during a failover record only one result.
//
// See docs/internals/design/0039-job-queue-and-webhooks.md.
package queue

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	maxAttemptsKept = 20
	maxErrorBytes   = 200
)

// Values are the field values that an edit sets.
type Values map[crm.FieldID]crm.Value

// Op returns an op that sets the values.
func (v Values) Op(kind crm.OpKind, e crm.EntityID, id crm.RecordID) crm.Op {
	op := crm.Op{Kind: kind, Entity: e, Record: id}
	for f, value := range v {
		op.Cells = append(op.Cells, crm.Input{Field: f, Value: value})
	}
	app.SortInputs(op.Cells)
	return op
}

// Update adds a change of r to req. The request fails with crm.CodeGuard if one of the values has changed since r was
// read. Encrypted values are not compared.
func Update(rd *store.Reader, req *crm.Request, r *crm.Record, v Values) {
	op := v.Op(crm.OpPatch, r.Entity, r.ID)
	op.BaseVersion = rd.Version(r)
	req.Ops = append(req.Ops, op)
	for _, c := range op.Cells {
		if rd.Schema().EntityByID(r.Entity).FieldByID(c.Field).Kind != crm.Encrypted {
			req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardEquals, Entity: r.Entity, Record: r.ID, Field: c.Field, Value: r.Value(c.Field)})
		}
	}
}

// Delete adds the deletion of r to req.
func Delete(rd *store.Reader, req *crm.Request, r *crm.Record) {
	req.Ops = append(req.Ops, crm.Op{Kind: crm.OpDelete, Entity: r.Entity, Record: r.ID, BaseVersion: rd.Version(r)})
}

// NewJob returns the op that queues a job. The payload is JSON and must not contain field values.
func NewJob(id crm.RecordID, kind string, group crm.RecordID, payload []byte, due time.Time) crm.Op {
	v := inState(api.QueuedWaiting, due)
	v[crm.JobKind], v[crm.JobGroup], v[crm.JobPayload] = crm.TextValue(kind), crm.TextValue(group.String()), crm.TextValue(string(payload))
	return v.Op(crm.OpCreate, crm.EntityQueuedJob, id)
}

func inState(state api.QueuedJobState, at time.Time) Values {
	return Values{crm.JobState: crm.TextValue(string(state)), crm.JobTime: crm.InstantValue(at), crm.JobFailures: {}}
}

// A Job is a record of the entity crm.EntityQueuedJob.
type Job struct{ *crm.Record }

// Group returns the ID of the record that the job belongs to.
func (j Job) Group() crm.RecordID {
	id, _ := crm.ParseRecordID(j.Value(crm.JobGroup).Str()) // NewJob formatted it
	return id
}

// Payload returns the job's input.
func (j Job) Payload() []byte { return []byte(j.Value(crm.JobPayload).Str()) }

// Failures returns the number of failed attempts since the job was queued or retried.
func (j Job) Failures() int { return int(j.Value(crm.JobFailures).Int()) }

func (j Job) state() api.QueuedJobState { return api.QueuedJobState(j.Value(crm.JobState).Str()) }

func (j Job) toAPI() api.QueuedJob {
	out := api.QueuedJob{ID: j.ID.String(), Kind: j.Value(crm.JobKind).Str(), Group: j.Value(crm.JobGroup).Str(), State: j.state(),
		Time: j.Value(crm.JobTime).Time(), Payload: j.Payload()}
	_ = json.Unmarshal([]byte(j.Value(crm.JobAttempts).Str()), &out.Attempts) // empty before the first attempt
	return out
}

// A Result is the outcome of one attempt.
type Result struct {
	Err        error         // nil: the job is done
	RetryAfter time.Duration // after an error: when to run the job again; 0: it has failed
	// Also adds ops to the edit that records the result, so that they take effect exactly once. It may be nil.
	Also app.Builder
}

// afterAttempt returns the job's values after an attempt that ran at a node from start to end.
func (j Job) afterAttempt(r Result, node crm.NodeID, start, end time.Time) (Values, error) {
	v := inState(api.QueuedDone, end)
	attempt := api.JobAttempt{At: start.UTC().Truncate(time.Millisecond), Node: node, DurationMillis: end.Sub(start).Milliseconds()}
	if r.Err != nil {
		if v = inState(api.QueuedFailed, end); r.RetryAfter > 0 {
			v = inState(api.QueuedWaiting, end.Add(r.RetryAfter))
		}
		text := r.Err.Error()
		attempt.Error = strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "")
		v[crm.JobFailures] = crm.IntegerValue(int64(j.Failures() + 1))
	}
	attempts := append(j.toAPI().Attempts, attempt)
	encoded, err := json.Marshal(attempts[max(0, len(attempts)-maxAttemptsKept):])
	v[crm.JobAttempts] = crm.TextValue(string(encoded))
	return v, err
}

// A Filter selects jobs. Zero fields match all.
type Filter struct {
	Group        crm.RecordID
	State        api.QueuedJobState
	Since, Until time.Time // inclusive bounds of the job's time
	Limit        int       // up to 1,000; 0 means 50
	LatestFirst  bool
	Cursor       string
}

// Find returns a page of jobs, ordered by their time. rd must not be scoped to a caller.
func Find(rd *store.Reader, f Filter) (page store.Page, err error) {
	var conditions []string
	if !f.Group.IsZero() {
		conditions = append(conditions, fmt.Sprintf("group == %q", f.Group))
	}
	if f.State != "" {
		conditions = append(conditions, fmt.Sprintf("state == %q", f.State))
	}
	if !f.Since.IsZero() {
		conditions = append(conditions, "time >= "+query.Literal(crm.InstantValue(f.Since)))
	}
	if !f.Until.IsZero() {
		conditions = append(conditions, "time <= "+query.Literal(crm.InstantValue(f.Until)))
	}
	l, sort := query.List{Entity: rd.Schema().EntityByID(crm.EntityQueuedJob), Limit: f.Limit, Cursor: f.Cursor}, "time"
	if f.LatestFirst {
		sort = "-time"
	}
	if l.Where, err = query.Parse(rd.Schema(), l.Entity, strings.Join(conditions, " && ")); err != nil {
		return page, err
	}
	if l.Sort, err = query.ParseSort(l.Entity, sort); err != nil {
		return page, err
	}
	return rd.List(l)
}

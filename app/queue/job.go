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
	"github.com/tradepost-crm/tradepost/internal/crashloop"
	"github.com/tradepost-crm/tradepost/store"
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

// A Spec describes a job to queue.
type Spec struct {
	ID, Group crm.RecordID
	Kind      string
	Payload   []byte // JSON; it must not contain field values
	Due       time.Time
	Subject   crm.RecordRef // optional; see crm.SubjectOf
	Depth     int           // see crm.JobDepth
}

// Values returns the values of the waiting job.
func (s Spec) Values() Values {
	v := InState(api.QueuedWaiting, s.Due).WithPayload(s.Payload)
	v[crm.JobKind], v[crm.JobGroup] = crm.TextValue(s.Kind), crm.TextValue(s.Group.String())
	if !s.Subject.ID.IsZero() {
		v[crm.JobEntity], v[crm.JobRecord] = crm.IntegerValue(int64(s.Subject.Entity)), crm.TextValue(s.Subject.ID.String())
		v[crm.JobDepth] = crm.IntegerValue(int64(s.Depth))
	}
	return v
}

// Op returns the op that queues the job under an ID that was never used.
func (s Spec) Op() crm.Op { return s.Values().Op(crm.OpCreate, crm.EntityQueuedJob, s.ID) }

// Put adds ops to req that queue the job, replacing any job with its ID, even a deleted one.
func (s Spec) Put(rd *store.Reader, req *crm.Request) error {
	rec, err := rd.Record(crm.EntityQueuedJob, s.ID)
	switch {
	case rec != nil && !rec.Deleted:
		Job{rec}.Update(rd, req, s.Values())
		return nil
	case rec != nil:
		patch := s.Values().Op(crm.OpPatch, rec.Entity, s.ID)
		patch.BaseVersion = rd.Version(rec)
		req.Ops = append(req.Ops, crm.Op{Kind: crm.OpRestore, Entity: rec.Entity, Record: s.ID, BaseVersion: patch.BaseVersion}, patch)
	default:
		req.Ops = append(req.Ops, s.Op())
	}
	req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: crm.EntityQueuedJob, Record: s.ID})
	return err
}

// WithPayload sets a job's payload in v, unless it is nil, and returns v.
func (v Values) WithPayload(payload []byte) Values {
	if payload != nil {
		v[crm.JobPayload] = crm.TextValue(string(payload))
	}
	return v
}

// InState returns the values of a job that is due, or has ended, at the given time.
func InState(state api.QueuedJobState, at time.Time) Values {
	return Values{crm.JobState: crm.TextValue(string(state)), crm.JobTime: crm.InstantValue(at), crm.JobFailures: {}}
}

// A Job is a record of the entity crm.EntityQueuedJob.
type Job struct{ *crm.Record }

// Group returns the ID of the record that the job belongs to.
func (j Job) Group() crm.RecordID {
	id, _ := crm.ParseRecordID(j.Value(crm.JobGroup).Str()) // Spec formatted it
	return id
}

// Payload returns the job's input.
func (j Job) Payload() []byte { return []byte(j.Value(crm.JobPayload).Str()) }

// Failures returns the number of failed attempts since the job was queued or retried.
func (j Job) Failures() int { return int(j.Value(crm.JobFailures).Int()) }

// Kind returns the kind from the job's Spec.
func (j Job) Kind() string { return j.Value(crm.JobKind).Str() }

// Update adds a change of the job to req. The request fails with crm.CodeGuard if the job has changed since it was read.
// A new state or payload ends the job's hold.
func (j Job) Update(rd *store.Reader, req *crm.Request, v Values) {
	advances := !v[crm.JobState].IsNull() || !v[crm.JobPayload].IsNull()
	if advances && j.HasHold() && v[crm.JobHold].IsNull() {
		v[crm.JobHold], v[crm.JobHeld] = crm.Value{}, crm.Value{}
	}
	v[crm.JobEdits] = crm.IntegerValue(j.Value(crm.JobEdits).Int() + 1)
	op := v.Op(crm.OpPatch, j.Entity, j.ID)
	op.BaseVersion = rd.Version(j.Record)
	req.Ops = append(req.Ops, op)
	req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardEquals, Entity: j.Entity, Record: j.ID, Field: crm.JobEdits, Value: j.Value(crm.JobEdits)})
}

// State returns the job's state.
func (j Job) State() api.QueuedJobState { return api.QueuedJobState(j.Value(crm.JobState).Str()) }

// ToAPI returns the job in its API form.
func (j Job) ToAPI() api.QueuedJob {
	out := api.QueuedJob{ID: j.ID.String(), Kind: j.Kind(), Group: j.Value(crm.JobGroup).Str(), State: j.State(),
		Time: j.Value(crm.JobTime).Time(), Payload: j.Payload()}
	_ = json.Unmarshal([]byte(j.Value(crm.JobAttempts).Str()), &out.Attempts) // empty before the first attempt
	_ = json.Unmarshal([]byte(j.Value(crm.JobProgress).Str()), &out.Progress)
	if j.isHeld() {
		out.WaitsFor = j.hold().Site
	}
	return out
}

// asWork describes the job for crash detection. A retry by a user ends its suspension, and exempts it from its group's.
func (j Job) asWork() crashloop.Work {
	q := j.ToAPI()
	w := crashloop.Work{Name: fmt.Sprintf("the %s job %s", q.Kind, q.ID), Version: fmt.Sprint(q.Time.UnixNano()),
		Resume: "run it under Settings > Jobs, or with `tradepost job retry`"}
	if retried := j.Failures() == 0 && len(q.Attempts) > 0 && q.Attempts[len(q.Attempts)-1].Error != ""; !retried {
		w.Group = fmt.Sprintf("each %s job of the group %s", q.Kind, q.Group)
	}
	return w
}

// A Filter selects jobs. Zero fields match all.
type Filter struct {
	Group        crm.RecordID
	Kind         string
	ExceptKinds  []string
	Subject      crm.RecordID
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
	if f.Kind != "" {
		conditions = append(conditions, fmt.Sprintf("kind == %q", f.Kind))
	}
	for _, kind := range f.ExceptKinds {
		conditions = append(conditions, fmt.Sprintf("kind != %q", kind))
	}
	if !f.Subject.IsZero() {
		conditions = append(conditions, fmt.Sprintf("record == %q", f.Subject))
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

// IDForEvent returns the ID of a group's job for an event. It leaves out the timeline, so that an event that is queued
// again after a restore keeps it.
func IDForEvent(group crm.RecordID, ev store.Event) crm.RecordID {
	return group.Derive(fmt.Sprint(uint64(ev.Rev), uint64(ev.At), ev.Record.Entity, ev.Record.ID))
}

// Unchanged returns a guard that fails if a field no longer has its value in r.
func Unchanged(r *crm.Record, f crm.FieldID) crm.Guard {
	return crm.Guard{Kind: crm.GuardEquals, Entity: r.Entity, Record: r.ID, Field: f, Value: r.Value(f)}
}

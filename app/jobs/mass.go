package jobs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/mass"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// StartMass selects the records of a mass update, and queues the job that changes them as the caller.
// Errors are those of [mass.Select], and app.CodeStepUp if the update changes privileges and the
// caller has not signed in recently. An undo is refused with crm.CodeConflict while this node is still
// running that mass update. After an error there is no job.
func (j *Jobs) StartMass(ctx context.Context, c app.Caller, req api.MassUpdate) (api.Job, error) {
	if first, done, err := j.replay(c); done {
		return first, err
	}
	for _, job := range j.List() {
		// The undo would miss the records that the job changes after this.
		if req.Verb == api.MassUndo && job.Mass != nil && job.State.Active() && strings.EqualFold(job.Mass.MassUpdate, req.ID) {
			return api.Job{}, &crm.Error{Code: crm.CodeConflict, Item: req.ID, Message: fmt.Sprintf("job %d is still working on this mass update; wait for it, or cancel it first", job.ID)}
		}
	}
	var plan *mass.Plan
	var secrets []app.Secret
	_, err := j.cfg.App.Read(ctx, c, crm.Demand{Level: crm.Local}, func(rd *store.Reader) (err error) {
		if plan, err = mass.Select(rd, req, j.cfg.App.NewID()); err != nil {
			return err
		}
		// The job has no session, so app.Write cannot make this check.
		if stale := c.RequireRecentSession(j.cfg.Now()); stale != nil {
			if privileged, err := plan.ChangesPrivileges(rd); privileged || err != nil {
				return cmp.Or(err, stale)
			}
		}
		secrets, err = plan.Secrets(rd.Schema())
		return err
	})
	if err != nil {
		return api.Job{}, err
	}
	about := &api.MassJob{Verb: req.Verb, Entity: plan.Request.Entity, Matched: len(plan.Targets)}
	if about.Matched > 0 || req.Verb == api.MassUndo {
		about.MassUpdate = plan.ID.String()
	}
	job, err := j.create("start mass update", c, api.Job{State: api.JobWaiting, Actor: c.Actor, Mass: about}, func(job *api.Job) error { return j.savePlan(job.ID, plan) })
	if err == nil {
		j.cfg.App.ReportSecrets(c, secrets)
	}
	return job, err
}

// savePlan does not encrypt the file: a plan has no value of an encrypted field, and a branch that
// restarts offline has no keys.
func (j *Jobs) savePlan(id int, plan *mass.Plan) error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(plan); err != nil {
		return err
	}
	return ofDisk("save mass update", j.cfg.Replace(j.path(id, planName), b.Bytes()))
}

func (j *Jobs) loadPlan(id int) (*mass.Plan, error) {
	plan := &mass.Plan{}
	b, err := os.ReadFile(j.path(id, planName))
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(b)).Decode(plan)
	}
	return plan, ofDisk("read mass update", err)
}

// doMass runs a mass update from where it stands, and saves how far it came.
func (j *Jobs) doMass(ctx context.Context, w *work) error {
	plan, err := j.loadPlan(w.ID)
	if err != nil {
		return err
	}
	var progress api.Counts
	err = plan.Run(ctx, mass.Run{Node: j.as(w.Actor), Unscoped: j.node, NewID: j.cfg.App.NewID, Progress: func(n api.Counts) {
		j.mu.Lock()
		defer j.mu.Unlock()
		progress.Add(n)
		w.Counts = progress
	}})
	var left []api.JobLeft
	_, readErr := j.cfg.App.Read(context.WithoutCancel(ctx), j.as(w.Actor).caller(), crm.Demand{Level: crm.Local}, func(rd *store.Reader) (err error) {
		left, err = plan.Problems(rd)
		return err
	})
	j.mu.Lock()
	w.Counts, w.Mass.Kept = mass.Count(plan.Targets)
	w.Left, w.Failed = left, w.Counts.Failed+w.Mass.Kept > 0
	j.mu.Unlock()
	if saveErr := j.savePlan(w.ID, plan); saveErr != nil {
		return saveErr
	}
	if err != nil {
		return err
	}
	return readErr
}

// shrinkPlan keeps only the problems of a mass update that has ended.
func (j *Jobs) shrinkPlan(id int) error {
	plan, err := j.loadPlan(id)
	if err != nil || plan.Request.Verb == "" {
		return err
	}
	plan.Request = api.MassUpdate{Entity: plan.Request.Entity}
	plan.Targets = slices.DeleteFunc(plan.Targets, func(t *mass.Target) bool { return t.Problems == nil })
	return j.savePlan(id, plan)
}

// massProblems returns all problems of a mass update as CSV, and calls disclose with each record in it.
func (j *Jobs) massProblems(id int, disclose func(crm.RecordID) string) (io.ReadCloser, error) {
	plan, err := j.loadPlan(id)
	if err != nil {
		return nil, err
	}
	rows := [][]string{{"id", "field", "code", "error"}}
	for _, t := range plan.Targets {
		for _, p := range t.Problems {
			rows = append(rows, []string{disclose(t.Record), p.Field, string(p.Code), p.Message})
		}
	}
	var b bytes.Buffer
	return io.NopCloser(&b), csv.NewWriter(&b).WriteAll(rows)
}

// purgePlan removes the messages about records that the node no longer holds, since they may quote
// values. It removes the request too if an erasure has removed its mass_update record.
func (j *Jobs) purgePlan(ctx context.Context, id int) error {
	plan, err := j.loadPlan(id)
	if err != nil {
		return err
	}
	changed := false
	err = j.look(ctx, func(rd *store.Reader) error {
		head, err := rd.Record(catalog.MassUpdate, plan.ID)
		if err != nil {
			return err
		}
		if head != nil && head.Erased() && plan.Request.Name != "" {
			plan.Request, changed = api.MassUpdate{Verb: plan.Request.Verb, Entity: plan.Request.Entity}, true
		}
		e := rd.Schema().Entity(plan.Request.Entity)
		for _, t := range plan.Targets {
			for i := range t.Problems {
				if e == nil || t.Problems[i].Message == purgedMessage {
					continue
				}
				held, err := holds(rd, e.ID, t.Record)
				if err != nil {
					return err
				}
				if !held {
					t.Problems[i].Message, changed = purgedMessage, true
				}
			}
		}
		return nil
	})
	if err != nil || !changed {
		return err
	}
	return j.savePlan(id, plan)
}

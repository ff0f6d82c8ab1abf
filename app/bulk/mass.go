package bulk

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/app/mass"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
	"github.com/tradepost-crm/tradepost/store"
)

// StartMass selects the records of a mass update, and queues the job that changes them as the caller.
// Errors are those of [mass.Select], and app.CodeStepUp if the update changes privileges and the caller
// has not signed in recently. An undo is refused with crm.CodeConflict while this node is still running
// that mass update. No job is created if there is an error, unless it has crm.CodeTimeout.
func (j *Jobs) StartMass(ctx context.Context, c app.Caller, req api.MassUpdate) (api.Job, error) {
	if existing, done, err := j.replay(ctx, c); done {
		return existing, err
	}
	for _, job := range j.List() {
		// The undo would wait in the queue until that job has changed all of its records.
		if req.ID != "" && job.Mass != nil && job.State.Active() && strings.EqualFold(job.Mass.MassUpdate, req.ID) {
			message := fmt.Sprintf("job %d is still working on this mass update; wait for it, or cancel it first", job.ID)
			return api.Job{}, &crm.Error{Code: crm.CodeConflict, Item: req.ID, Message: message}
		}
	}
	var plan *mass.Plan
	var secrets []app.Secret
	var irreversible int
	_, err := j.cfg.App.Read(ctx, c, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) (err error) {
		zone, err := j.cfg.App.Zone(rd, c)
		if err != nil {
			return err
		}
		if plan, err = mass.Select(rd, req, j.cfg.App.NewID(), zone); err != nil {
			return err
		}
		// Check step-up authentication now, because the job runs without a session and app.Write cannot check it
		// then.
		if sessionErr := c.RequireRecentSession(j.cfg.Now()); sessionErr != nil {
			if privileged, err := plan.ChangesPrivileges(rd); privileged || err != nil {
				return cmp.Or(err, sessionErr)
			}
		}
		if irreversible, _, err = plan.Irreversible(rd); err != nil {
			return err
		}
		secrets, err = plan.Secrets(rd.Schema())
		return err
	})
	if err != nil {
		return api.Job{}, err
	}
	massJob := &api.MassJob{Verb: req.Verb, Entity: plan.Request.Entity, Matched: len(plan.Targets), Irreversible: irreversible}
	if req.ID != "" || massJob.Matched > 0 && req.Verb != api.MassUndo {
		massJob.MassUpdate = plan.ID.String()
	}
	job, err := j.create(ctx, "start mass update", c, api.Job{State: api.JobWaiting, Actor: c.Actor, Mass: massJob},
		func(job *jobEntry, _ *reservation) error { return j.files.saveMassPlan(job.ID, plan) })
	if err == nil {
		j.cfg.App.ReportSecrets(c, secrets)
		err = j.acknowledge(ctx, job.ID)
	}
	return job, err
}

// saveMassPlan writes the plan of a mass update. The file is not encrypted, because a plan holds no values
// of encrypted fields, and a branch whose keys are locked would have no keys to read it with.
func (fst *fileStore) saveMassPlan(id int, plan *mass.Plan) error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(plan); err != nil {
		return err
	}
	return diskError("save mass update", fst.cfg.WriteFileAtomic(fst.path(id, jobfile.MassPlan), b.Bytes()))
}

func (fst *fileStore) loadMassPlan(id int) (*mass.Plan, error) {
	plan := &mass.Plan{}
	b, err := os.ReadFile(fst.path(id, jobfile.MassPlan))
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(b)).Decode(plan)
	}
	return plan, diskError("read mass update", err)
}

// runMassUpdate runs or resumes a mass update, and saves its progress.
func (rn *runner) runMassUpdate(ctx context.Context, entry *jobEntry) error {
	plan, err := rn.files.loadMassPlan(entry.ID)
	if err != nil {
		return err
	}
	var progress api.JobCounts
	addProgress := func(n api.JobCounts) {
		rn.table.mu.Lock()
		defer rn.table.mu.Unlock()
		crashloop.Progress(ctx)
		progress.Add(n)
		entry.Counts = progress
	}
	err = plan.Run(ctx, mass.Run{
		Node:     rn.nodeOf(entry).inZone(plan.Zone),
		Unscoped: rn.trustedNode,
		NewID:    rn.cfg.App.NewID,
		Logger:   rn.cfg.Logger,
		Progress: addProgress,
	})
	var skipped []api.SkippedRecord
	caller, local := rn.nodeFor(entry.Actor).caller(), crm.Consistency{Level: crm.Local}
	_, readErr := rn.cfg.App.Read(context.WithoutCancel(ctx), caller, local, func(rd *store.Reader) (err error) {
		skipped, err = plan.Problems(rd)
		return err
	})
	rn.table.mu.Lock()
	entry.Mass.Matched = len(plan.Targets) // an undo can find more
	entry.Counts, entry.Mass.SkippedValues = mass.Count(plan.Targets)
	entry.Skipped, entry.HasFailedRows = skipped, entry.Counts.Failed+entry.Mass.SkippedValues > 0
	rn.table.mu.Unlock()
	if saveErr := cmp.Or(rn.files.saveMassPlan(entry.ID, plan), rn.table.markRewritten(entry)); saveErr != nil {
		return saveErr
	}
	if err != nil {
		return err
	}
	return readErr
}

// shrinkMassPlan reduces the plan of a finished mass update to the records that had problems.
func (fst *fileStore) shrinkMassPlan(id int) error {
	plan, err := fst.loadMassPlan(id)
	if err != nil || plan.Request.Verb == "" {
		return err
	}
	plan.Request = api.MassUpdate{Entity: plan.Request.Entity}
	plan.Targets = slices.DeleteFunc(plan.Targets, func(t *mass.Target) bool { return t.Problems == nil })
	return fst.saveMassPlan(id, plan)
}

// massUpdateFailedRows returns all problems of a mass update as CSV. It calls disclose to format each
// record id.
func (j *Jobs) massUpdateFailedRows(ctx context.Context, id int, disclose func(string, crm.RecordID) string) (io.ReadCloser, error) {
	var plan mass.Plan
	f, err := j.readFile(ctx, id, jobfile.MassPlan)
	if err == nil {
		err = errors.Join(gob.NewDecoder(f).Decode(&plan), f.Close())
	}
	if err != nil {
		return nil, diskError("read mass update", err)
	}
	rows := [][]string{{"id", "field", "code", "error"}}
	for _, t := range plan.Targets {
		for _, p := range t.Problems {
			message := importer.EscapeFormula(p.Message, crm.Text)
			rows = append(rows, []string{disclose(t.Entity, t.Record), p.Field, string(p.Code), message})
		}
	}
	var b bytes.Buffer
	return io.NopCloser(&b), csv.NewWriter(&b).WriteAll(rows)
}

// purgeMassPlan replaces the problem messages about records that the node no longer holds, since they may
// quote field values. If the mass_update record was erased, it also clears the stored request except for
// its verb and entity.
func (p *purger) purgeMassPlan(ctx context.Context, entry *jobEntry) error {
	plan, err := p.files.loadMassPlan(entry.ID)
	if err != nil {
		return err
	}
	changed := false
	err = p.readLocal(ctx, func(rd *store.Reader) error {
		updateRecord, err := rd.Record(catalog.MassUpdate, plan.ID)
		if err != nil {
			return err
		}
		if updateRecord != nil && updateRecord.Erased() && plan.Request.Name != "" {
			plan.Request, changed = api.MassUpdate{Verb: plan.Request.Verb, Entity: plan.Request.Entity}, true
		}
		for _, t := range plan.Targets {
			e := rd.Schema().Entity(t.Entity)
			for i := range t.Problems {
				if e == nil || t.Problems[i].Message == purgedMessage {
					continue
				}
				held, err := holdsRecord(rd, e.ID, t.Record)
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
	if err := p.table.markRewritten(entry); err != nil {
		return err
	}
	return p.files.saveMassPlan(entry.ID, plan)
}

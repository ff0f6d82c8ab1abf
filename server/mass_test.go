package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

const decided = client.Wait(api.MaxWait)

func rawSet(field, text string) map[string]json.RawMessage {
	return map[string]json.RawMessage{field: json.RawMessage(strconv.Quote(text))}
}

// describe returns the mass update that replaces the description "old" of the accounts with the prefix.
func describe(prefix string) api.MassUpdate {
	return api.MassUpdate{Verb: api.MassPatch, Entity: "account", Filter: `description == "old" && external_id.startsWith("` + prefix + `")`,
		Set: rawSet("description", "new"), Add: map[string][]string{"tags": {"b"}}}
}

func undoOf(job api.Job) api.MassUpdate {
	return api.MassUpdate{Verb: api.MassUndo, ID: job.Mass.MassUpdate}
}

// oldAccounts imports n accounts with the description "old", and returns their ids by number.
func oldAccounts(t *testing.T, r *running, prefix string, n int) (ids []string) {
	t.Helper()
	rows := "external_id,name,description,tags\n"
	for i := range n {
		rows += fmt.Sprintf("%s%03d,%[1]s%03[2]d,old,a\n", prefix, i)
	}
	wantJob(t, r.jobs, importCSV(t, r.jobs, accountRows, rows), api.JobDone, api.Counts{Created: n})
	for item, err := range r.api.List(t.Context(), "account", client.Query{Filter: describe(prefix).Filter, Sort: "external_id"}) {
		must(t, err)
		ids = append(ids, item.ID)
	}
	return ids
}

// runMass runs a mass update until it is no longer active.
func runMass(t *testing.T, c *client.Client, m api.MassUpdate) api.Job {
	t.Helper()
	job, err := c.StartMassUpdate(t.Context(), m)
	for err == nil && job.State.Active() {
		job, err = c.Job(t.Context(), job.ID, time.Second)
	}
	must(t, err)
	return job
}

// wantMass checks the state and counts of a job, and what it left, each as "title code".
func wantMass(t *testing.T, job api.Job, state api.JobState, counts api.Counts, left ...string) {
	t.Helper()
	var got []string
	for _, l := range job.Left {
		got = append(got, l.Title+" "+string(l.Code))
	}
	slices.Sort(got)
	if job.State != state || job.Counts != counts || !slices.Equal(got, left) {
		t.Errorf("job is %s with %+v, left %+v, error %+v; want %s with %+v, left %q", job.State, job.Counts, job.Left, job.Error, state, counts, left)
	}
}

// wantCount checks how many live records match a filter.
func wantCount(t *testing.T, r *running, entity, filter string, want int) {
	t.Helper()
	got := 0
	for _, err := range r.api.List(t.Context(), entity, client.Query{Filter: filter, Limit: 500}) {
		must(t, err)
		got++
	}
	if got != want {
		t.Errorf("%d of %s match %s, want %d", got, entity, filter, want)
	}
}

func keepDescription(t *testing.T, master *running, names ...string) {
	t.Helper()
	_, err := master.api.Create(t.Context(), "rule", api.Fields{"name": "keep", "entity": "account", "kind": "validation",
		"expression": `!(name in ["` + strings.Join(names, `", "`) + `"]) || description != "new"`, "message": "This one stays as it is"}, decided)
	must(t, err)
}

func TestMassUpdate(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		testMassPatchAndUndo(t, master, branch)
		testMassDeleteAndRestore(t, branch)
		testMassBadRequests(t, branch)
		testMassAsSalesUser(t, master, branch)
		testMassInterrupted(t, branch)
		testMassResumed(t, branch)
	})
}

func testMassPatchAndUndo(t *testing.T, master, branch *running) {
	ctx := t.Context()
	keepDescription(t, master, "A007")
	ids := oldAccounts(t, branch, "A", 120)
	preview, err := branch.api.PreviewMassUpdate(ctx, describe("A"))
	must(t, err)
	if preview.Matched != 120 || len(preview.Examples) != 5 {
		t.Errorf("preview: %+v", preview)
	}
	job := runMass(t, branch.api, describe("A"))
	wantMass(t, job, api.JobDone, api.Counts{Updated: 119, Failed: 1}, "A007 rule")
	wantCount(t, master, "account", `description == "new" && "b" in tags`, 119)
	wantCount(t, master, "mass_update", `status == "done" && changed == 119 && refused == 1`, 1)
	if _, err := branch.api.Undo(ctx, api.UndoText{}, 0); crm.CodeOf(err) != crm.CodeConflict || !strings.Contains(err.Error(), job.Mass.MassUpdate) {
		t.Errorf("undo of the last edit, which belongs to a mass update: %v", err)
	}

	_, err = master.api.Patch(ctx, "account", ids[3], "", api.Fields{"description": "newer"}, decided)
	must(t, err)
	preview, err = master.api.PreviewMassUpdate(ctx, undoOf(job))
	must(t, err)
	if preview.Matched != 119 || preview.Kept != 1 || preview.Left[0].ID != ids[3] {
		t.Errorf("preview of the undo: %+v", preview)
	}
	wantMass(t, runMass(t, master.api, undoOf(job)), api.JobDone, api.Counts{Updated: 119}, "A003 conflict")
	wantCount(t, master, "account", `description == "old"`, 119)
	wantCount(t, master, "account", `"b" in tags`, 0)
	wantMass(t, runMass(t, master.api, undoOf(job)), api.JobDone, api.Counts{})
	if _, err := master.api.Undo(ctx, api.UndoText{}, 0); crm.CodeOf(err) != crm.CodeConflict || strings.Contains(err.Error(), "mass undo") {
		t.Errorf("undo of the last edit, which undid a mass update: %v", err)
	}

	// Only the masters know that the key is taken.
	createAtHQ(t, master, "taken")
	m := api.MassUpdate{Verb: api.MassPatch, Entity: "account", Records: []api.MassRecord{{ID: ids[0]}, {ID: ids[0]}, {ID: crm.RecordID{1}.String()}}, Set: rawSet("external_id", "taken")}
	wantMass(t, runMass(t, branch.api, m), api.JobDone, api.Counts{Failed: 2}, " not_found", "A000 duplicate_key")
}

func testMassDeleteAndRestore(t *testing.T, branch *running) {
	oldAccounts(t, branch, "D", 3)
	m := api.MassUpdate{Verb: api.MassDelete, Entity: "account", Filter: describe("D").Filter}
	wantMass(t, runMass(t, branch.api, m), api.JobDone, api.Counts{Updated: 3})
	wantCount(t, branch, "account", m.Filter, 0)
	if job := runMass(t, branch.api, m); job.State != api.JobDone || job.Mass.MassUpdate != "" {
		t.Errorf("when nothing matches: %s %+v", job.State, job.Mass)
	}
	m.Verb = api.MassRestore
	restored := runMass(t, branch.api, m)
	wantMass(t, restored, api.JobDone, api.Counts{Updated: 3})
	wantCount(t, branch, "account", m.Filter, 3)
	wantMass(t, runMass(t, branch.api, undoOf(restored)), api.JobDone, api.Counts{Updated: 3})
	wantCount(t, branch, "account", m.Filter, 0)
}

func testMassBadRequests(t *testing.T, branch *running) {
	before := len(branch.jobs.List())
	for _, c := range []struct {
		m    api.MassUpdate
		want crm.Code
	}{
		{api.MassUpdate{Entity: "account"}, crm.CodeInvalid},
		{api.MassUpdate{Verb: api.MassDelete, Entity: "account", Name: strings.Repeat("n", 5000)}, crm.CodeTooLarge},
		{api.MassUpdate{Verb: api.MassDelete, Entity: "acount"}, crm.CodeUnknownEntity},
		{api.MassUpdate{Verb: api.MassDelete, Entity: "account", Set: rawSet("name", "x")}, crm.CodeInvalid},
		{api.MassUpdate{Verb: api.MassDelete, Entity: "account", Filter: `name == "x"`, Records: []api.MassRecord{{ID: crm.RecordID{1}.String()}}}, crm.CodeInvalid},
		{api.MassUpdate{Verb: api.MassPatch, Entity: "account"}, crm.CodeInvalid},
		{api.MassUpdate{Verb: api.MassPatch, Entity: "account", Set: rawSet("nmae", "x")}, crm.CodeUnknownField},
		{api.MassUpdate{Verb: api.MassPatch, Entity: "account", Set: rawSet("created_by", "x")}, crm.CodeReadOnly},
		{api.MassUpdate{Verb: api.MassPatch, Entity: "account", Add: map[string][]string{"name": {"x"}}}, crm.CodeInvalid},
		{api.MassUpdate{Verb: api.MassUndo, ID: crm.RecordID{1}.String()}, crm.CodeNotFound},
	} {
		if _, err := branch.api.StartMassUpdate(t.Context(), c.m); crm.CodeOf(err) != c.want {
			t.Errorf("%+v: %v, want %s", c.m, err, c.want)
		}
	}
	_, err := branch.api.Create(t.Context(), "user", api.Fields{"name": "Rui", "email": "rui@example.com", "site": "lisbon"}, decided)
	must(t, err)
	stale := app.Caller{Actor: "test", Session: "browser"}
	promote := api.MassUpdate{Verb: api.MassPatch, Entity: "user", Add: map[string][]string{"roles": {"admin"}}}
	if _, err := branch.jobs.StartMass(t.Context(), stale, promote); crm.CodeOf(err) != app.CodeStepUp {
		t.Errorf("a change of roles without a recent sign-in: %v", err)
	}
	if after := len(branch.jobs.List()); after != before {
		t.Errorf("bad requests created %d jobs", after-before)
	}
	// An empty selection is not a missing filter.
	job, err := branch.jobs.StartMass(t.Context(), stale, api.MassUpdate{Verb: api.MassDelete, Entity: "account", Records: []api.MassRecord{}})
	if err != nil || job.Mass.Matched != 0 {
		t.Errorf("an empty selection: %+v, %v", job.Mass, err)
	}
}

// A sales user sees all accounts of the territory, and may delete only their own.
func testMassAsSalesUser(t *testing.T, master, branch *running) {
	ctx := t.Context()
	user, err := master.api.Create(ctx, "user", api.Fields{"name": "Ana", "email": "ana@example.com", "roles": []string{"sales"}, "site": "lisbon"}, decided)
	must(t, err)
	ids := oldAccounts(t, branch, "S", 3) // the user arrives before their outcome does
	token, err := branch.api.GiveToken(ctx, "user", user.Item.ID)
	must(t, err)
	ana := &client.Client{BaseURL: branch.api.BaseURL, Token: token.Token}
	for _, id := range ids[:2] {
		_, err = branch.api.Patch(ctx, "account", id, "", api.Fields{"owner": user.Item.ID}, decided)
		must(t, err)
	}
	m := api.MassUpdate{Verb: api.MassDelete, Entity: "account", Filter: describe("S").Filter}
	job := runMass(t, ana, m)
	wantMass(t, job, api.JobDone, api.Counts{Updated: 2, Failed: 1}, "S002 forbidden")
	must(t, ana.FailedRows(ctx, job.ID, io.Discard))
	wantDisclosed(t, branch, "jobs.failed", ids[2])
	wantMass(t, runMass(t, ana, undoOf(job)), api.JobDone, api.Counts{Updated: 2})
	wantCount(t, branch, "account", m.Filter+` && updated_by == "ana@example.com"`, 2)

	m.Verb, m.Filter, m.Set = api.MassPatch, m.Filter+` && name != "S002"`, rawSet("description", "AKIA"+"IOSFODNN7EXAMPLE")
	wantMass(t, runMass(t, ana, m), api.JobDone, api.Counts{Updated: 2})
	eventually(t, func() error {
		notices, err := ana.Attention(ctx, client.Watch{Kind: crm.KindNotice})
		if err == nil && (len(notices.Items) != 1 || !strings.Contains(notices.Items[0].Message, "an AWS access key")) {
			err = fmt.Errorf("notices: %+v; want one about the key", notices.Items)
		}
		return err
	})
}

// wantDisclosed checks that the audit log of the node lists the record under the action.
func wantDisclosed(t *testing.T, r *running, action, id string) {
	t.Helper()
	_, err := r.api.Create(t.Context(), "account", api.Fields{"name": action}, 0) // an edit makes the earlier entries durable
	must(t, err)
	req, err := http.NewRequestWithContext(t.Context(), "GET", r.api.BaseURL+"/api/v1/audit?action="+action+"&record="+id, nil)
	must(t, err)
	req.Header.Set("Authorization", "Bearer "+r.api.Token)
	resp, err := http.DefaultClient.Do(req)
	must(t, err)
	defer resp.Body.Close()
	var events api.Deeds
	must(t, json.NewDecoder(resp.Body).Decode(&events))
	if len(events.Items) == 0 {
		t.Errorf("the audit log has no entry %q for record %s (%s)", action, id, resp.Status)
	}
}

// massService runs another job service on the branch, in dir. before is called before each commit.
func massService(t *testing.T, branch *running, dir string, before func(crm.Request) error) (j *jobs.Jobs, stop func()) {
	t.Helper()
	cfg, core := branch.jobsConfig(), branch.appConfig()
	core.Node = lockstep{core.Node, before}
	cfg.Dir, cfg.App = dir, app.New(core)
	j, err := jobs.Open(cfg)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { j.Run(ctx) })
	return j, func() { cancel(); running.Wait() }
}

// A job that is canceled, or killed before it has saved its progress, continues with the rest.
func testMassInterrupted(t *testing.T, branch *running) {
	ids := oldAccounts(t, branch, "I", 105)
	dir, crashed := t.TempDir(), filepath.Join(t.TempDir(), "jobs")
	var j *jobs.Jobs
	committing := make(chan struct{})
	j, stop := massService(t, branch, dir, func(req crm.Request) error {
		switch len(req.Ops) {
		case 2*100 + 1: // the first batch
			close(committing)
		case 2*5 + 1:
			<-committing
			if err := os.CopyFS(crashed, os.DirFS(dir)); err != nil {
				return err
			}
			if _, err := j.StartMass(t.Context(), app.Caller{Actor: "test"}, undoOf(j.List()[0])); crm.CodeOf(err) != crm.CodeConflict {
				t.Errorf("undo of a running mass update: %v", err)
			}
			_, err := j.Cancel(1)
			return errors.Join(err, context.Canceled)
		}
		return nil
	})
	job, err := j.StartMass(t.Context(), app.Caller{Actor: "test"}, describe("I"))
	must(t, err)
	wantMass(t, finished(t, j, job.ID), api.JobStopped, api.Counts{Updated: 100})
	stop()
	wantCount(t, branch, "account", describe("I").Filter, 5)

	page, _, err := branch.api.Page(t.Context(), "account", client.Query{Filter: describe("I").Filter})
	must(t, err)
	_, err = branch.api.Patch(t.Context(), "account", page.Items[0].ID, "", api.Fields{"description": "no longer old"}, decided)
	must(t, err)
	j, stop = massService(t, branch, crashed, nil)
	defer stop()
	wantMass(t, finished(t, j, job.ID), api.JobDone, api.Counts{Updated: len(ids) - 1, Skipped: 1})
	wantCount(t, branch, "mass_update_part", `mass_update == "`+job.Mass.MassUpdate+`"`, 2)
}

func testMassResumed(t *testing.T, branch *running) {
	oldAccounts(t, branch, "R", 3)
	var j *jobs.Jobs
	var once sync.Once
	j, stop := massService(t, branch, t.TempDir(), func(crm.Request) (err error) {
		once.Do(func() {
			_, err = j.Cancel(1)
			err = errors.Join(err, context.Canceled)
		})
		return err
	})
	defer stop()
	caller := app.Caller{Actor: "test"}
	job, err := j.StartMass(t.Context(), caller, describe("R"))
	must(t, err)
	wantMass(t, finished(t, j, job.ID), api.JobStopped, api.Counts{})
	_, err = j.Resume(job.ID, caller)
	must(t, err)
	wantMass(t, finished(t, j, job.ID), api.JobDone, api.Counts{Updated: 3})
	wantCount(t, branch, "account", describe("R").Filter, 0)
}

// An offline branch reports its records as pending. After a restart, and once it is online, the
// counts say what the masters have stored.
func TestMassUpdate_OfflineThenOnline(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		ids := oldAccounts(t, branch, "A", 8)
		oldAccounts(t, branch, "B", 2)
		contested := oldAccounts(t, branch, "C", 2)[0]
		master.stop()
		waitConnected(t, branch, false)
		m := describe("A")
		m.Add = nil
		patched := runMass(t, branch.api, m)
		wantMass(t, patched, api.JobPending, api.Counts{Updated: 8, Pending: 8})
		m.Filter = describe("C").Filter
		overtaken := runMass(t, branch.api, m)
		regretted := runMass(t, branch.api, describe("B"))
		undone := runMass(t, branch.api, undoOf(regretted))
		wantMass(t, undone, api.JobPending, api.Counts{Updated: 2, Pending: 2})
		branch.stop()

		master = run(t, master.set)
		createAtHQ(t, master, "ready")
		keepDescription(t, master, "A001", "B001")
		for _, id := range []string{ids[6], contested} {
			_, err := master.api.Patch(t.Context(), "account", id, "", api.Fields{"description": "newer"}, decided)
			must(t, err)
		}
		branch = run(t, branch.set)

		wantMass(t, finished(t, branch.jobs, patched.ID), api.JobDone, api.Counts{Updated: 6, Failed: 1, Skipped: 1}, "A001 rule")
		wantMass(t, finished(t, branch.jobs, overtaken.ID), api.JobDone, api.Counts{Updated: 1, Failed: 1}, "C000 conflict")
		wantMass(t, finished(t, branch.jobs, regretted.ID), api.JobDone, api.Counts{Skipped: 2})
		wantMass(t, finished(t, branch.jobs, undone.ID), api.JobDone, api.Counts{Skipped: 2})
		wantCount(t, master, "account", `description == "new"`, 7)
		wantCount(t, master, "mass_update", `status == "done" && changed == 6 && refused == 1`, 1)
		wantCount(t, master, "mass_update", `status == "undone"`, 1)
	})
}

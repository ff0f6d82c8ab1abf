package bulk_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func setField(field, text string) map[string]json.RawMessage {
	return map[string]json.RawMessage{field: json.RawMessage(strconv.Quote(text))}
}

// descriptionUpdate returns a mass update of the accounts whose external_id has the prefix and whose
// description is "old". It sets the description to "new" and adds the tag "b".
func descriptionUpdate(prefix string) api.MassUpdate {
	return api.MassUpdate{Verb: api.MassPatch, Entity: "account", Filter: `description == "old" && external_id.startsWith("` + prefix + `")`,
		Set: setField("description", "new"), Add: map[string][]string{"tags": {"b"}}}
}

func undoOf(job api.Job) api.MassUpdate {
	return api.MassUpdate{Verb: api.MassUndo, ID: job.Mass.MassUpdate}
}

// importOldAccounts imports n accounts with the description "old", and returns their IDs in order.
func importOldAccounts(t *testing.T, r *servertest.Node, prefix string, n int) (ids []string) {
	t.Helper()
	rows := "external_id,name,description,tags\n"
	for i := range n {
		rows += fmt.Sprintf("%s%03d,%[1]s%03[2]d,old,a\n", prefix, i)
	}
	servertest.WantJob(t, r.Jobs(), servertest.ImportCSV(t, r.Jobs(), accountImport, rows),
		api.JobDone, api.JobCounts{Created: n})
	for item, err := range r.Client.Records().List(t.Context(), "account", client.Query{Filter: descriptionUpdate(prefix).Filter, Sort: "external_id"}) {
		must(t, err)
		ids = append(ids, item.ID)
	}
	return ids
}

// wantMassUpdate checks the state and counts of a job, and the records that it skipped. Each element of
// wantSkipped is a record title and an error code, such as "A007 rule".
func wantMassUpdate(t *testing.T, job api.Job, state api.JobState, counts api.JobCounts, wantSkipped ...string) {
	t.Helper()
	var got []string
	for _, skipped := range job.Skipped {
		got = append(got, skipped.Title+" "+string(skipped.Code))
	}
	slices.Sort(got)
	if job.State != state || job.Counts != counts || !slices.Equal(got, wantSkipped) {
		t.Errorf("job is %s with %+v, skipped %+v, error %+v; want %s with %+v, skipped %q",
			job.State, job.Counts, job.Skipped, job.Error, state, counts, wantSkipped)
	}
}

func addDescriptionRule(t *testing.T, master *servertest.Node, names ...string) {
	t.Helper()
	_, err := master.Client.Records().Create(t.Context(), "rule", api.Fields{"name": "keep", "entity": "account", "kind": "validation",
		"expression": `!(name in ["` + strings.Join(names, `", "`) + `"]) || description != "new"`,
		"message":    "This one stays as it is"}, servertest.WaitCommitted)
	must(t, err)
}

func TestMassUpdate(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		testMassPatchAndUndo(t, master, branch)
		testMassDeleteAndRestore(t, branch)
		testMassBadRequests(t, branch)
		testMassAsSalesUser(t, master, branch)
		testMassInterrupted(t, branch)
		testMassResumed(t, branch)
	})
}

func testMassPatchAndUndo(t *testing.T, master, branch *servertest.Node) {
	ctx := t.Context()
	addDescriptionRule(t, master, "A007")
	ids := importOldAccounts(t, branch, "A", 120)
	preview, err := branch.Client.MassUpdates().Preview(ctx, descriptionUpdate("A"))
	must(t, err)
	if preview.Matched != 120 || len(preview.Examples) != 5 {
		t.Errorf("preview: got %+v, want 120 matches and 5 examples", preview)
	}
	job := servertest.RunMassUpdate(t, branch.Client, descriptionUpdate("A"))
	wantMassUpdate(t, job, api.JobDone, api.JobCounts{Updated: 119, Failed: 1}, "A007 rule")
	master.WantCount(t, "account", `description == "new" && "b" in tags`, 119)
	master.WantCount(t, "mass_update", `status == "done" && changed == 119 && refused == 1`, 1)
	if _, err := branch.Client.Records().Undo(ctx, api.UndoRequest{}, 0); crm.CodeOf(err) != crm.CodeConflict ||
		!strings.Contains(err.Error(), job.Mass.MassUpdate) {
		t.Errorf("undo of an edit that belongs to a mass update: got %v, want a conflict that names the mass update", err)
	}

	_, err = master.Client.Records().Patch(ctx, "account", ids[3], "", api.Fields{"description": "newer"}, servertest.WaitCommitted)
	must(t, err)
	preview, err = master.Client.MassUpdates().Preview(ctx, undoOf(job))
	must(t, err)
	if preview.Matched != 119 || preview.SkippedValues != 1 || preview.Skipped[0].ID != ids[3] {
		t.Errorf("undo preview: got %+v, want 119 matches with the edited account skipped", preview)
	}
	wantMassUpdate(t, servertest.RunMassUpdate(t, master.Client, undoOf(job)), api.JobDone, api.JobCounts{Updated: 119}, "A003 conflict")
	master.WantCount(t, "account", `description == "old"`, 119)
	master.WantCount(t, "account", `"b" in tags`, 0)
	wantMassUpdate(t, servertest.RunMassUpdate(t, master.Client, undoOf(job)), api.JobDone, api.JobCounts{Unchanged: 119}, "A003 conflict")
	_, err = master.Client.Records().Undo(ctx, api.UndoRequest{}, 0)
	if crm.CodeOf(err) != crm.CodeConflict || strings.Contains(err.Error(), "tradepost undo") {
		t.Errorf("undo of an edit that undid a mass update: got %v, want a conflict that does not suggest an undo", err)
	}

	// Only the masters know that the external_id "taken" is in use.
	createAtHQ(t, master, "taken")
	selection := []api.MassRecord{{ID: ids[0]}, {ID: ids[0]}, {ID: crm.RecordID{1}.String()}}
	m := api.MassUpdate{Verb: api.MassPatch, Entity: "account", Records: selection, Set: setField("external_id", "taken")}
	wantMassUpdate(t, servertest.RunMassUpdate(t, branch.Client, m), api.JobDone, api.JobCounts{Failed: 2}, " not_found", "A000 duplicate_key")
}

func testMassDeleteAndRestore(t *testing.T, branch *servertest.Node) {
	importOldAccounts(t, branch, "D", 3)
	m := api.MassUpdate{Verb: api.MassDelete, Entity: "account", Filter: descriptionUpdate("D").Filter}
	wantMassUpdate(t, servertest.RunMassUpdate(t, branch.Client, m), api.JobDone, api.JobCounts{Updated: 3})
	branch.WantCount(t, "account", m.Filter, 0)
	if job := servertest.RunMassUpdate(t, branch.Client, m); job.State != api.JobDone || job.Mass.MassUpdate != "" {
		t.Errorf("no matching records: got state %s and %+v, want done without a mass update record", job.State, job.Mass)
	}
	m.Verb = api.MassRestore
	restored := servertest.RunMassUpdate(t, branch.Client, m)
	wantMassUpdate(t, restored, api.JobDone, api.JobCounts{Updated: 3})
	branch.WantCount(t, "account", m.Filter, 3)
	wantMassUpdate(t, servertest.RunMassUpdate(t, branch.Client, undoOf(restored)), api.JobDone, api.JobCounts{Updated: 3})
	branch.WantCount(t, "account", m.Filter, 0)
}

func testMassBadRequests(t *testing.T, branch *servertest.Node) {
	before := len(branch.Jobs().List())
	for _, c := range []struct {
		m    api.MassUpdate
		want crm.Code
	}{
		{api.MassUpdate{Entity: "account"}, crm.CodeInvalid},
		{api.MassUpdate{Verb: api.MassDelete, Entity: "account", Name: strings.Repeat("n", 5000)}, crm.CodeTooLarge},
		{api.MassUpdate{Verb: api.MassDelete, Entity: "acount"}, crm.CodeUnknownEntity},
		{api.MassUpdate{Verb: api.MassDelete, Entity: "account", Set: setField("name", "x")}, crm.CodeInvalid},
		{api.MassUpdate{Verb: api.MassPatch, Entity: "account"}, crm.CodeInvalid},
		{api.MassUpdate{Verb: api.MassPatch, Entity: "account", Set: setField("nmae", "x")}, crm.CodeUnknownField},
		{api.MassUpdate{Verb: api.MassPatch, Entity: "account", Set: setField("created_by", "x")}, crm.CodeReadOnly},
		{api.MassUpdate{Verb: api.MassPatch, Entity: "account", Add: map[string][]string{"name": {"x"}}}, crm.CodeInvalid},
		{api.MassUpdate{Verb: api.MassUndo, ID: crm.RecordID{1}.String()}, crm.CodeNotFound},
	} {
		if _, err := branch.Client.MassUpdates().Start(t.Context(), c.m); crm.CodeOf(err) != c.want {
			t.Errorf("%+v: %v, want %s", c.m, err, c.want)
		}
	}
	user := api.Fields{"name": "Rui", "email": "rui@example.com", "site": "lisbon"}
	_, err := branch.Client.Records().Create(t.Context(), "user", user, servertest.WaitCommitted)
	must(t, err)
	callerWithoutRecentSignIn := app.Caller{Actor: "test", Session: "browser"}
	promote := api.MassUpdate{Verb: api.MassPatch, Entity: "user", Add: map[string][]string{"roles": {"admin"}}}
	if _, err := branch.Jobs().StartMass(t.Context(), callerWithoutRecentSignIn, promote); crm.CodeOf(err) != app.CodeStepUp {
		t.Errorf("role change without a recent sign-in: got %v, want a step-up error", err)
	}
	if after := len(branch.Jobs().List()); after != before {
		t.Errorf("bad requests created %d jobs", after-before)
	}
	listed := []api.MassRecord{{ID: branch.Create(t, "lead", api.Fields{"last_name": "Listed"})}}
	branch.Create(t, "lead", api.Fields{"last_name": "Matching"})
	both := api.MassUpdate{Verb: api.MassDelete, Entity: "lead", Filter: `last_name == "Matching"`, Records: listed}
	if job := servertest.RunMassUpdate(t, branch.Client, both); job.Counts != (api.JobCounts{Skipped: 1}) {
		t.Errorf("got %+v, want a change only to records that are listed and match", job.Counts)
	}
	// An empty list of records matches nothing, unlike a missing filter.
	deleteNone := api.MassUpdate{Verb: api.MassDelete, Entity: "account", Records: []api.MassRecord{}}
	job, err := branch.Jobs().StartMass(t.Context(), callerWithoutRecentSignIn, deleteNone)
	if err != nil || job.Mass.Matched != 0 {
		t.Errorf("empty selection: got %+v, %v, want no matches", job.Mass, err)
	}
}

// A sales user sees all accounts of the territory, and may delete only their own.
func testMassAsSalesUser(t *testing.T, master, branch *servertest.Node) {
	ctx := t.Context()
	userFields := api.Fields{"name": "Ana", "email": "ana@example.com", "roles": []string{"sales"}, "site": "lisbon"}
	user, err := master.Client.Records().Create(ctx, "user", userFields, servertest.WaitCommitted)
	must(t, err)
	ids := importOldAccounts(t, branch, "S", 3) // waiting for this import's outcome also ensures that the user has replicated
	token, err := branch.Client.Users().CreateToken(ctx, "user", user.Item.ID)
	must(t, err)
	ana := &client.Client{BaseURL: branch.Client.BaseURL, Token: token.Token}
	for _, id := range ids[:2] {
		_, err = branch.Client.Records().Patch(ctx, "account", id, "", api.Fields{"owner": user.Item.ID}, servertest.WaitCommitted)
		must(t, err)
	}
	m := api.MassUpdate{Verb: api.MassDelete, Entity: "account", Filter: descriptionUpdate("S").Filter}
	job := servertest.RunMassUpdate(t, ana, m)
	wantMassUpdate(t, job, api.JobDone, api.JobCounts{Updated: 2, Failed: 1}, "S002 forbidden")
	must(t, ana.Jobs().FailedRows(ctx, job.ID, io.Discard))
	branch.WantAuditEvent(t, "jobs.failed", ids[2])
	wantMassUpdate(t, servertest.RunMassUpdate(t, ana, undoOf(job)), api.JobDone, api.JobCounts{Updated: 2})
	branch.WantCount(t, "account", m.Filter+` && updated_by == "ana@example.com"`, 2)

	m.Verb, m.Filter, m.Set = api.MassPatch, m.Filter+` && name != "S002"`, setField("description", "AKIA"+"IOSFODNN7EXAMPLE")
	wantMassUpdate(t, servertest.RunMassUpdate(t, ana, m), api.JobDone, api.JobCounts{Updated: 2})
	servertest.Eventually(t, func() error {
		notices, err := ana.Reviews().Page(ctx, client.ReviewQuery{Kind: crm.KindNotice})
		if err == nil && (len(notices.Items) != 1 || !strings.Contains(notices.Items[0].Message, "an AWS access key")) {
			err = fmt.Errorf("notices: %+v; want one about the key", notices.Items)
		}
		return err
	})
}

// A job that is canceled, or killed before it has saved its progress, continues with the remaining
// records.
func testMassInterrupted(t *testing.T, branch *servertest.Node) {
	ids := importOldAccounts(t, branch, "I", 105)
	dir, crashDir := t.TempDir(), filepath.Join(t.TempDir(), "jobs")
	var j *bulk.Jobs
	committing := make(chan struct{})
	j, stop := startJobService(t, branch, dir, func(req crm.Request) error {
		switch len(req.Ops) {
		case 2*100 + 1: // the first batch
			close(committing)
		case 2*5 + 1:
			<-committing
			if err := os.CopyFS(crashDir, os.DirFS(dir)); err != nil {
				return err
			}
			if _, err := j.StartMass(t.Context(), app.Caller{Actor: "test"}, undoOf(j.List()[0])); crm.CodeOf(err) != crm.CodeConflict {
				t.Errorf("undo of a running mass update: got %v, want conflict", err)
			}
			_, err := j.Cancel(t.Context(), 1)
			return errors.Join(err, context.Canceled)
		}
		return nil
	})
	job, err := j.StartMass(t.Context(), app.Caller{Actor: "test"}, descriptionUpdate("I"))
	must(t, err)
	wantMassUpdate(t, servertest.AwaitJob(t, j, job.ID), api.JobStopped, api.JobCounts{Updated: 100})
	stop()
	branch.WantCount(t, "account", descriptionUpdate("I").Filter, 5)

	page, _, err := branch.Client.Records().Page(t.Context(), "account", client.Query{Filter: descriptionUpdate("I").Filter})
	must(t, err)
	_, err = branch.Client.Records().Patch(t.Context(), "account", page.Items[0].ID, "", api.Fields{"description": "no longer old"}, servertest.WaitCommitted)
	must(t, err)
	j, stop = startJobService(t, branch, crashDir, nil)
	defer stop()
	wantMassUpdate(t, servertest.AwaitJob(t, j, job.ID), api.JobDone, api.JobCounts{Updated: len(ids) - 1, Skipped: 1})
	branch.WantCount(t, "mass_update_part", `mass_update == "`+job.Mass.MassUpdate+`"`, 2)
}

func testMassResumed(t *testing.T, branch *servertest.Node) {
	importOldAccounts(t, branch, "R", 3)
	var j *bulk.Jobs
	var once sync.Once
	j, stop := startJobService(t, branch, t.TempDir(), func(crm.Request) (err error) {
		once.Do(func() {
			_, err = j.Cancel(t.Context(), 1)
			err = errors.Join(err, context.Canceled)
		})
		return err
	})
	defer stop()
	caller := app.Caller{Actor: "test"}
	job, err := j.StartMass(t.Context(), caller, descriptionUpdate("R"))
	must(t, err)
	wantMassUpdate(t, servertest.AwaitJob(t, j, job.ID), api.JobStopped, api.JobCounts{})
	_, err = j.TakeOver(t.Context(), job.ID, caller)
	must(t, err)
	wantMassUpdate(t, servertest.AwaitJob(t, j, job.ID), api.JobDone, api.JobCounts{Updated: 3})
	branch.WantCount(t, "account", descriptionUpdate("R").Filter, 0)
}

// An offline branch reports its records as pending. After it restarts and reconnects, the counts reflect
// what the masters have stored.
func TestMassUpdate_OfflineThenOnline(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		ids := importOldAccounts(t, branch, "A", 8)
		importOldAccounts(t, branch, "B", 2)
		conflictID := importOldAccounts(t, branch, "C", 2)[0]
		master.Stop()
		branch.AwaitConnected(t, false)
		m := descriptionUpdate("A")
		m.Add = nil
		patched := servertest.RunMassUpdate(t, branch.Client, m)
		wantMassUpdate(t, patched, api.JobPending, api.JobCounts{Updated: 8, Pending: 8})
		m.Filter = descriptionUpdate("C").Filter
		conflicting := servertest.RunMassUpdate(t, branch.Client, m)
		reverted := servertest.RunMassUpdate(t, branch.Client, descriptionUpdate("B"))
		undone := servertest.RunMassUpdate(t, branch.Client, undoOf(reverted))
		wantMassUpdate(t, undone, api.JobPending, api.JobCounts{Updated: 2, Pending: 2})
		branch.Stop()

		master = servertest.Start(t, master.Settings)
		createAtHQ(t, master, "ready")
		addDescriptionRule(t, master, "A001", "B001")
		for _, id := range []string{ids[6], conflictID} {
			_, err := master.Client.Records().Patch(t.Context(), "account", id, "", api.Fields{"description": "newer"}, servertest.WaitCommitted)
			must(t, err)
		}
		branch = servertest.Start(t, branch.Settings)

		wantMassUpdate(t, servertest.AwaitJob(t, branch.Jobs(), patched.ID), api.JobDone, api.JobCounts{Updated: 6, Failed: 1, Skipped: 1}, "A001 rule")
		wantMassUpdate(t, servertest.AwaitJob(t, branch.Jobs(), conflicting.ID), api.JobDone, api.JobCounts{Updated: 1, Failed: 1}, "C000 conflict")
		wantMassUpdate(t, servertest.AwaitJob(t, branch.Jobs(), reverted.ID), api.JobDone, api.JobCounts{Skipped: 2})
		wantMassUpdate(t, servertest.AwaitJob(t, branch.Jobs(), undone.ID), api.JobDone, api.JobCounts{Skipped: 2})
		master.WantCount(t, "account", `description == "new"`, 7)
		master.WantCount(t, "mass_update", `status == "done" && changed == 6 && refused == 1`, 1)
		master.WantCount(t, "mass_update", `status == "undone"`, 1)
	})
}

// An undo covers the batches that the masters had not decided when it was requested.
func TestMassUpdate_UndoWithUndecidedBatch(t *testing.T) {
	caller := app.Caller{Actor: "test"}
	// start runs a mass update of one batch, and calls hook just before the branch saves that batch.
	start := func(t *testing.T, branch *servertest.Node, hook func(undo api.MassUpdate)) api.Job {
		importOldAccounts(t, branch, "A", 3)
		reached, resume := make(chan struct{}), make(chan struct{})
		defer close(resume)
		pause := sync.OnceFunc(func() { close(reached); <-resume })
		t.Cleanup(branch.Wrap(batchHookNode{branch.Backend(), pause}))
		job, err := branch.Jobs().StartMass(t.Context(), caller, descriptionUpdate("A"))
		must(t, err)
		<-reached
		hook(undoOf(job))
		return job
	}
	for name, run := range map[string]func(t *testing.T, master, branch *servertest.Node){
		"saved after the undo": func(t *testing.T, master, branch *servertest.Node) {
			job := start(t, branch, func(undo api.MassUpdate) { servertest.RunMassUpdate(t, master.Client, undo) })
			wantMassUpdate(t, servertest.AwaitJob(t, branch.Jobs(), job.ID), api.JobDone, api.JobCounts{Skipped: 3})
		},
		"pending at an offline branch": func(t *testing.T, master, branch *servertest.Node) {
			job := start(t, branch, func(undo api.MassUpdate) {
				branch.Disconnect(t)
				servertest.RunMassUpdate(t, master.Client, undo)
			})
			servertest.PassTime(time.Second)
			branch.WantCount(t, "account", `description == "new"`, 3)
			branch.Reconnect(t)
			wantMassUpdate(t, servertest.AwaitJob(t, branch.Jobs(), job.ID), api.JobDone, api.JobCounts{Skipped: 3})
		},
		"decided while the undo is queued": func(t *testing.T, _, branch *servertest.Node) {
			dir := t.TempDir()
			j, stop := startJobService(t, branch, dir, nil)
			stop()
			job := start(t, branch, func(undo api.MassUpdate) {
				_, err := j.StartMass(t.Context(), caller, undo)
				must(t, err)
			})
			wantMassUpdate(t, servertest.AwaitJob(t, branch.Jobs(), job.ID), api.JobDone, api.JobCounts{Updated: 3})
			j, _ = startJobService(t, branch, dir, nil)
			wantMassUpdate(t, servertest.AwaitJob(t, j, 1), api.JobDone, api.JobCounts{Updated: 3})
		},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				master, branch := servertest.NewPair(t)
				run(t, master, branch)
				branch.Sync(t, master)
				master.WantCount(t, "account", `description == "old"`, 3)
				master.WantCount(t, "mass_update", `status == "undone"`, 1)
			})
		})
	}
}

// A batchHookNode calls hook before it commits a batch of a mass update.
type batchHookNode struct {
	app.Node
	hook func()
}

func (n batchHookNode) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	if req.Intent == "mass.patch" && len(req.Ops) > 1 {
		n.hook()
	}
	return n.Node.Commit(ctx, req)
}

package bulk_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
)

// waitForJob waits for a job to end.
func waitForJob(tb testing.TB, j *bulk.Jobs, id int) api.Job {
	tb.Helper()
	job, err := j.Get(tb.Context(), id, time.Minute)
	must(tb, err)
	if job.State.Active() {
		tb.Fatalf("job %d is still %s after the timeout", id, job.State)
	}
	return job
}

// startImport uploads a file and starts its import.
func startImport(tb testing.TB, j *bulk.Jobs, content string, spec api.ImportSpec) int {
	tb.Helper()
	job, err := j.Upload(tb.Context(), "file.csv", app.Caller{Actor: "ana"}, strings.NewReader(content))
	must(tb, err)
	job, err = j.Start(tb.Context(), job.ID, app.Caller{Actor: "ana"}, spec, false)
	must(tb, err)
	return job.ID
}

var accountSpec = api.ImportSpec{Entity: "account"}

// An import resumes after the node is killed at any edit. No record is created or counted twice.
func TestJobs_ResumeAfterKill(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	b.WriteString("external_id,name,employees,parent\n")
	for i := range 2500 { // two batches
		employees := "7"
		if i%1000 == 50 {
			employees = "many"
		}
		fmt.Fprintf(&b, "K%d,Account %d,%s,Group %d\n", i, i, employees, i%7)
	}
	spec := api.ImportSpec{Entity: "account", Map: []string{"parent=parent.name"}, CreateLinks: []string{"parent"}}
	killPoints := []int{1, 5, 9, 13, 17, 21, 25}
	if testing.Short() {
		killPoints = []int{5, 25} // one in each batch
	}
	for _, killAt := range killPoints {
		node := newTestNode(t)
		dir, crashDir := t.TempDir(), filepath.Join(t.TempDir(), "jobs")
		j, stop := node.startJobs(dir)
		edits := 0
		node.beforeCommit = func() error {
			if edits++; edits == killAt {
				must(t, node.saveCrash(crashDir, dir))
			}
			if edits >= killAt {
				return errors.New("killed")
			}
			return nil
		}
		id := startImport(t, j, b.String(), spec)
		if job := waitForJob(t, j, id); job.State != api.JobStopped {
			t.Fatalf("killed at edit %d of %d: job = %+v, want it stopped", killAt, edits, job)
		}
		stop()
		node.beforeCommit = nil
		j = node.startAfterCrash(crashDir)
		got := waitForJob(t, j, id)
		if want := (api.JobCounts{Created: 2497, Failed: 3, Linked: 7}); got.State != api.JobDone || got.Counts != want {
			t.Errorf("killed at edit %d: %s %+v, want %+v", killAt, got.State, got.Counts, want)
		}
		if n := len(node.accounts()); n != 2504 {
			t.Errorf("killed at edit %d: got %d accounts, want 2504", killAt, n)
		}
		f := node.readJobFile(filepath.Join(crashDir, fmt.Sprint(id), jobfile.FailedRows))
		if n := strings.Count(string(f), "\n"); n != 4 {
			t.Errorf("killed at edit %d: failed rows file has %d lines, want 4", killAt, n)
		}
	}
}

func TestJobs_PanicStopsOnlyTheJob(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	j, _ := node.startJobs(t.TempDir())
	var panicked atomic.Bool
	node.beforeCommit = func() error {
		if !panicked.Swap(true) {
			panic("a bug")
		}
		return nil
	}
	if job := waitForJob(t, j, startImport(t, j, "name\nAcme\n", accountSpec)); job.State != api.JobStopped || job.Error.Code != crm.CodeInternal {
		t.Errorf("job = %+v, want it stopped with an internal error", job)
	}
	if job := waitForJob(t, j, startImport(t, j, "name\nBolt\n", accountSpec)); job.State != api.JobDone {
		t.Errorf("next job = %+v, want it done", job)
	}
}

// An undo reverts creates and updates, but keeps later edits by users.
func TestJobs_Undo(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	j, _ := node.startJobs(t.TempDir())
	waitForJob(t, j, startImport(t, j, "external_id,name,phone\nA,Acme,+47 22 12 34 56\nB,Bolt,+47 22 12 34 57\n", accountSpec))
	before := node.accounts()
	id := startImport(t, j, "external_id,name,phone\nA,Acme,\nB,Bolt,+47 11 11 11 11\nC,Cog,\nD,Dock,\nE,Ember,\nC,Cog,+47 33 33 33 33\n", accountSpec)
	if got := waitForJob(t, j, id); got.Counts != (api.JobCounts{Created: 3, Updated: 3}) {
		t.Fatalf("job = %+v, want 3 created and 3 updated", got)
	}
	after := node.accounts()
	phone, email := accountFieldID(node, "phone"), accountFieldID(node, "email")
	newEmail := []crm.Input{{Field: email, Value: crm.EmailValue("dock@example.com")}}
	newPhone := []crm.Input{{Field: phone, Value: crm.PhoneValue("+47 99 99 99 99")}}
	node.edit(crm.Request{Actor: "bo", Ops: []crm.Op{
		{Kind: crm.OpPatch, Entity: after["Dock"].Entity, Record: after["Dock"].ID, Cells: newEmail},
		{Kind: crm.OpPatch, Entity: after["Bolt"].Entity, Record: after["Bolt"].ID, Cells: newPhone},
	}})
	contactJob := startImport(t, j, "external_id,last_name,account\n1,Berg,E\n", api.ImportSpec{Entity: "contact"})
	waitForJob(t, j, contactJob)
	_, err := j.Undo(t.Context(), id, app.Caller{Actor: "ana"})
	must(t, err)
	got := waitForJob(t, j, id)
	if want := (api.ImportUndoResult{Deleted: 1, Restored: 2, Skipped: 3}); got.State != api.JobUndone || *got.Undo != want {
		t.Errorf("undo: got state %s and result %+v, want undone and %+v", got.State, *got.Undo, want)
	}
	reasons := map[string]string{}
	for _, l := range got.Skipped {
		reasons[l.Title] = l.Reason
	}
	wantReasons := map[string]string{
		"Dock":  "changed since by bo",
		"Bolt":  "changed since by bo",
		"Ember": "a newer contact links to it",
	}
	if diff := cmp.Diff(wantReasons, reasons); diff != "" {
		t.Error(diff)
	}
	after = node.accounts()
	undone := after["Cog"] == nil && after["Acme"].Value(phone).Equal(before["Acme"].Value(phone))
	if !undone || after["Dock"] == nil || after["Ember"] == nil || after["Bolt"].Value(phone).Str() != "+47 99 99 99 99" {
		t.Errorf("unexpected accounts after the undo: %v", after)
	}
}

// Another node may undo an imported change of a counter from the record's history, before it learns that the
// import was undone. The change is subtracted once.
func TestJobs_UndoOfCounterTakesEffectOnce(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	j, _ := node.startJobs(t.TempDir())
	var contact *crm.Record
	points := func() (cell crm.Cell) {
		_, err := node.Backend().Read(t.Context(), crm.Consistency{}, func(rd *store.Reader) error {
			e := rd.Schema().Entity("contact")
			for rec, err := range rd.Scan(e) {
				must(t, err)
				contact, cell = rec, *rec.Cell(e.Field("points").ID)
			}
			return nil
		})
		must(t, err)
		return cell
	}
	spec := api.ImportSpec{Entity: "contact"}
	waitForJob(t, j, startImport(t, j, "external_id,last_name,points\n1,Berg,100\n", spec))
	id := startImport(t, j, "external_id,last_name,points\n1,Berg,130\n", spec)
	waitForJob(t, j, id)
	imported := points()
	_, err := j.Undo(t.Context(), id, app.Caller{Actor: "ana"})
	must(t, err)
	if got := waitForJob(t, j, id); *got.Undo != (api.ImportUndoResult{Restored: 1}) {
		t.Fatalf("undo result = %+v, want 1 restored", *got.Undo)
	}
	node.edit(crm.Request{Actor: "bo", Ops: []crm.Op{{Kind: crm.OpCounterAdd, Entity: contact.Entity, Record: contact.ID, Undoes: imported.Stamp.Edit(),
		Cells: []crm.Input{{Field: imported.Field, Value: crm.IntegerValue(-30)}}}}})
	if got := points().Value.Int(); got != 100 {
		t.Errorf("got %d points after both undos, want 100", got)
	}
}

// A hookNode runs a callback after the first edit of an import.
type hookNode struct {
	app.Node
	once             sync.Once
	afterFirstCommit func(context.Context)
}

func (n *hookNode) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	r, err := n.Node.Commit(ctx, req)
	if req.Actor != app.ClusterActor {
		n.once.Do(func() { n.afterFirstCommit(ctx) })
	}
	return r, err
}

// A user may keep working during their import. An undo reverts the import, but not their manual edits.
func TestJobs_UndoKeepsActorsManualEdits(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.edit(crm.Request{Actor: "bo", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: 16, Record: crm.RecordID{1}, Cells: []crm.Input{
		{Field: accountFieldID(node, "external_id"), Value: crm.TextValue("A")}, {Field: accountFieldID(node, "name"), Value: crm.TextValue("Acme")}}}}})
	j, _ := node.startJobs(t.TempDir())
	phone := accountFieldID(node, "phone")
	node.Wrap(&hookNode{Node: node.Backend(), afterFirstCommit: func(context.Context) {
		for _, name := range []string{"Acme", "Bolt"} {
			rec := node.accounts()[name]
			cells := []crm.Input{{Field: phone, Value: crm.PhoneValue("+47 99 99 99 99")}}
			patch := crm.Op{Kind: crm.OpPatch, Entity: rec.Entity, Record: rec.ID, Cells: cells}
			node.edit(crm.Request{Actor: "ana", Ops: []crm.Op{patch}})
		}
	}})
	id := startImport(t, j, "external_id,name,phone\nA,Acme,+47 11 11 11 11\nB,Bolt,\nC,Cog,\n", accountSpec)
	waitForJob(t, j, id)
	_, err := j.Undo(t.Context(), id, app.Caller{Actor: "ana"})
	must(t, err)
	if got := waitForJob(t, j, id); *got.Undo != (api.ImportUndoResult{Deleted: 1, Skipped: 2}) {
		t.Errorf("undo result = %+v with skipped %+v, want 1 deleted and 2 skipped", *got.Undo, got.Skipped)
	}
	after := node.accounts()
	for _, name := range []string{"Acme", "Bolt"} {
		if after[name] == nil || after[name].Value(phone).Str() != "+47 99 99 99 99" {
			t.Errorf("%s = %v, want the manual edit preserved", name, after[name])
		}
	}
}

func accountFieldID(node *testNode, name string) (id crm.FieldID) {
	_, err := node.Backend().Read(context.Background(), crm.Consistency{}, func(rd *store.Reader) error {
		id = rd.Schema().Entity("account").Field(name).ID
		return nil
	})
	must(node.tb, err)
	return id
}

func TestJobs_CancelAndResume(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	j, _ := node.startJobs(t.TempDir())
	var b strings.Builder
	b.WriteString("external_id,name\n")
	for i := range 5000 {
		fmt.Fprintf(&b, "K%d,Account %d\n", i, i)
	}
	reached, proceed := make(chan struct{}), make(chan struct{})
	edits := 0
	node.beforeCommit = func() error {
		if edits++; edits == 25 {
			close(reached)
			<-proceed
		}
		return nil
	}
	id := startImport(t, j, b.String(), accountSpec)
	<-reached
	_, err := j.Cancel(t.Context(), id)
	must(t, err)
	close(proceed)
	got := waitForJob(t, j, id)
	if got.State != api.JobStopped || got.Error != nil || got.Counts.Created == 0 || got.Counts.Created == 5000 {
		t.Fatalf("after Cancel: got state %s, error %v, counts %+v; want stopped partway without an error", got.State, got.Error, got.Counts)
	}
	_, err = j.TakeOver(t.Context(), id, app.Caller{Actor: "ana"})
	must(t, err)
	if got := waitForJob(t, j, id); got.State != api.JobDone || got.Counts != (api.JobCounts{Created: 5000}) {
		t.Errorf("after Resume: got state %s, error %v, counts %+v; want done with 5000 created", got.State, got.Error, got.Counts)
	}
}

// An interrupted or killed undo resumes, and counts each record once.
func TestJobs_UndoResumes(t *testing.T) {
	t.Parallel()
	for _, killed := range []bool{false, true} {
		node := newTestNode(t)
		dir, crashDir := t.TempDir(), filepath.Join(t.TempDir(), "jobs")
		j, stop := node.startJobs(dir)
		waitForJob(t, j, startImport(t, j, "external_id,name,phone\nK1,Account 1,+47 11 11 11 11\nK2,Account 2,\n", accountSpec))
		var b strings.Builder
		b.WriteString("external_id,name,phone\n")
		for i := range 500 {
			fmt.Fprintf(&b, "K%d,Account %d,+47 22 22 22 22\n", i, i)
		}
		id := startImport(t, j, b.String(), accountSpec)
		waitForJob(t, j, id)
		k2 := node.accounts()["Account 2"]
		noPhone := []crm.Input{{Field: accountFieldID(node, "phone"), Value: crm.Value{}}}
		patch := crm.Op{Kind: crm.OpPatch, Entity: k2.Entity, Record: k2.ID, Cells: noPhone}
		node.edit(crm.Request{Actor: "bo", Ops: []crm.Op{patch}})
		edits := 0
		node.beforeCommit = func() error {
			if edits++; edits < 3 {
				return nil
			}
			if edits == 3 {
				must(t, node.saveCrash(crashDir, dir))
			}
			return errors.New("killed")
		}
		_, err := j.Undo(t.Context(), id, app.Caller{Actor: "ana"})
		must(t, err)
		if got := waitForJob(t, j, id); got.State != api.JobStopped {
			t.Fatalf("job = %+v, want the undo stopped", got)
		}
		node.beforeCommit = nil
		if killed {
			stop()
			j = node.startAfterCrash(crashDir)
		} else {
			_, err = j.TakeOver(t.Context(), id, app.Caller{Actor: "ana"})
			must(t, err)
		}
		want := api.ImportUndoResult{Deleted: 498, Restored: 1, Skipped: 1}
		if got := waitForJob(t, j, id); got.State != api.JobUndone || *got.Undo != want || len(got.Skipped) != 1 {
			t.Errorf("killed=%v: got state %s, result %+v, skipped %v; want undone with 498 deleted, 1 restored, 1 skipped",
				killed, got.State, *got.Undo, got.Skipped)
		}
		if n := len(node.accounts()); n != 2 {
			t.Errorf("killed %v: %d accounts remain, want 2", killed, n)
		}
	}
}

// A purge removes the old values of records that left the node from the job files. The other records can
// still be undone.
func TestJobs_Purge(t *testing.T) {
	t.Parallel()
	dropRecord := func(node *testNode, acme *crm.Record) {
		node.EditStore(t, func(tx *store.Tx) error {
			_, err := tx.Drop(acme.Entity, acme.ID)
			return err
		})
	}
	eraseRecord := func(node *testNode, acme *crm.Record) {
		erase := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityErasure, Record: crm.RecordID{9}, Cells: []crm.Input{
			{Field: crm.ErasureRecords, Value: crm.ChoicesValue("account:" + acme.ID.String())},
			{Field: crm.ErasureRequestedAt, Value: crm.InstantMillis(1)},
		}}
		node.edit(crm.Request{Actor: "bo", Ops: []crm.Op{erase}})
	}
	for i, remove := range []func(*testNode, *crm.Record){dropRecord, eraseRecord} {
		erased := i == 1
		node := newTestNode(t)
		dir := t.TempDir()
		j, stop := node.startJobs(dir)
		waitForJob(t, j, startImport(t, j, "external_id,name,phone\nA,Acme,+47 11 11 11 11\nB,Bolt,+47 22 22 22 22\n", accountSpec))
		id := startImport(t, j, "external_id,name,phone\nA,Acme,\nB,Bolt,\nC,Cog,\n", accountSpec)
		waitForJob(t, j, id)
		stop()
		remove(node, node.accounts()["Acme"])
		j, _ = node.startJobs(dir)
		must(t, j.Purge(t.Context()))
		b := node.readJobFile(filepath.Join(dir, fmt.Sprint(id), jobfile.EditLog))
		if bytes.Contains(b, []byte("11 11 11 11")) || !bytes.Contains(b, []byte("22 22 22 22")) {
			t.Errorf("edit log = %q", b)
		}
		_, err := j.Undo(t.Context(), id, app.Caller{Actor: "ana"})
		must(t, err)
		if got := waitForJob(t, j, id); *got.Undo != (api.ImportUndoResult{Deleted: 1, Restored: 1}) {
			t.Errorf("undo result = %+v, want 1 deleted and 1 restored", *got.Undo)
		}
		reimport := waitForJob(t, j, startImport(t, j, "external_id,name,phone\nA,Acme,+47 11 11 11 11\n", accountSpec))
		if recreated := reimport.Counts.Created == 1; recreated == erased || erased && reimport.Failures[0].Code != crm.CodeErased {
			t.Errorf("reimport with erased=%v: got %+v %+v", erased, reimport.Counts, reimport.Failures)
		}
	}
}

// A running job pauses during a purge and then resumes.
func TestJobs_PurgePausesRunningJob(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	j, _ := node.startJobs(t.TempDir())
	purged := make(chan error, 1)
	b := &hookNode{Node: node.Backend(), afterFirstCommit: func(ctx context.Context) {
		go func() { purged <- j.Purge(context.Background()) }()
		<-ctx.Done() // the purge has interrupted the job
	}}
	node.Wrap(b)
	id := startImport(t, j, "external_id,name\n"+strings.Repeat("A,Acme\nB,Bolt\nA,Ajax\n", 50), accountSpec)
	if got := waitForJob(t, j, id); got.State != api.JobDone || got.Counts.Rows() != 150 {
		t.Errorf("got state %s, counts %+v, error %v; want done with 150 rows", got.State, got.Counts, got.Error)
	}
	must(t, <-purged)
}

// An unreadyNode refuses reads until it is ready, like a replica that is bootstrapping.
type unreadyNode struct {
	app.Node
	readAttempted chan struct{}
	once          sync.Once
	ready         atomic.Bool
}

func (unready *unreadyNode) Read(ctx context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	if unready.ready.Load() {
		return unready.Node.Read(ctx, consistency, fn)
	}
	unready.once.Do(func() { close(unready.readAttempted) })
	return crm.Freshness{}, &crm.Error{Code: crm.CodeUnavailable}
}

// A job that is canceled while waiting for the node never starts.
func TestJobs_CancelBeforeTheNodeIsReady(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	unready := &unreadyNode{Node: node.Backend(), readAttempted: make(chan struct{})}
	dir := t.TempDir()
	id := startImport(t, node.openJobs(dir), "external_id,name\nA,Acme\n", accountSpec)
	j, _ := node.startJobs(dir, node.through(unready))
	<-unready.readAttempted
	_, err := j.Cancel(t.Context(), id)
	must(t, err)
	unready.ready.Store(true)
	waitForJob(t, j, startImport(t, j, "external_id,name\nB,Bolt\n", accountSpec))
	if got, err := j.Get(t.Context(), id, 0); err != nil || got.State != api.JobStopped || len(node.accounts()) != 1 {
		t.Errorf("got state %s, %d accounts, error %v; want stopped and 1 account", got.State, len(node.accounts()), err)
	}
}

// Memory use depends on the batch size and not on the file, however long or wide its rows are.
func TestImport_LongRows(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	j, _ := node.startJobs(t.TempDir())
	for name, rows := range map[string]string{ // each would exceed the limit below as one batch
		"long": strings.Repeat("A,"+strings.Repeat("x", 900<<10)+"\n", 30),
		"wide": strings.Repeat("A"+strings.Repeat(",", 300<<10)+"\n", 6),
	} {
		job, err := j.Upload(t.Context(), name+".csv", app.Caller{Actor: "ana"}, strings.NewReader("external_id,name\n"+rows))
		must(t, err)
		plan, err := j.Analyze(t.Context(), job.ID, accountSpec)
		must(t, err)
		batches, maxSize := 0, 0
		must(t, plan.Run(t.Context(), importer.Run{Node: node.Backend(), DryRun: true, OnBatchDone: func(_ int64, f importer.Results) error {
			size := 0
			for _, p := range f.Problems {
				size += 16 * len(p.Cells)
				for _, c := range p.Cells {
					size += len(c)
				}
			}
			batches, maxSize = batches+1, max(maxSize, size)
			return nil
		}}))
		if batches == 0 || maxSize > 22<<20 {
			t.Errorf("%s rows: %d bytes in the largest of %d batches", name, maxSize, batches)
		}
	}
}

func TestJobs_UploadsAreBounded(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	dir := t.TempDir()
	j, _ := node.startJobs(dir, func(c *bulk.Config) { c.MaxFileBytes = 10 })
	full := node.openJobs(dir, func(c *bulk.Config) { c.MinFreeBytes = 1 << 60 })
	if _, err := j.Upload(t.Context(), "a.csv", app.Caller{Actor: "ana"}, strings.NewReader("name\nAcme AS\n")); crm.CodeOf(err) != crm.CodeTooLarge {
		t.Errorf("oversized upload: got %v, want code too_large", err)
	}
	if _, err := full.Upload(t.Context(), "a.csv", app.Caller{Actor: "ana"}, strings.NewReader("name\n")); crm.CodeOf(err) != crm.CodeDiskFull {
		t.Errorf("upload to a full disk: got %v, want code disk_full", err)
	}
	must(t, fs.WalkDir(os.DirFS(node.blobsDir()), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			t.Errorf("a refused upload left the blob %s", path)
		}
		return err
	}))
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if path != "." {
			t.Errorf("a refused upload left %s", path)
		}
		return err
	}))
}

func TestJobs_OldFilesAreCleanedUp(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	dir := t.TempDir()
	j, stop := node.startJobs(dir)
	id := startImport(t, j, "external_id,name\nA,Acme\n", accountSpec)
	waitForJob(t, j, id)
	stop()
	must(t, os.Mkdir(filepath.Join(dir, "7"), 0o700)) // an interrupted upload
	upload, err := node.Blobs().Put(t.Context(), crm.RecordID{1}, strings.NewReader("Acme"))
	must(t, err)
	setUpload(t, jobfile.Path(dir, id, jobfile.State), upload) // as if the node crashed at the end of the import
	j = node.openJobs(dir)
	if list := j.List(); len(list) != 1 || list[0].Counts.Created != 1 {
		t.Errorf("jobs after a restart = %+v, want one job with 1 created", list)
	}
	for info, err := range node.Blobs().Store().List(t.Context()) {
		must(t, err)
		t.Errorf("the upload %s of a finished import was not removed", info.ID)
	}
	j = node.openJobs(dir, func(c *bulk.Config) { c.Now = func() time.Time { return time.Now().Add(15 * 24 * time.Hour) } })
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	_ = j.Run(canceled) // it begins by removing the expired jobs
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 || len(j.List()) > 0 {
		t.Errorf("after 15 days: got files %v and error %v, want no files or jobs", files, err)
	}
}

// A file with a column for an encrypted field is rejected while the node has no keys. It is accepted
// without that column, or once the keys are available.
func TestJobs_WithoutKeys(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	keysErr := error(&crm.Error{Code: "keys_missing", Message: "no keys"})
	checkKeys := func(c *bulk.Config) { c.CheckEncryption = func() error { return keysErr } }
	j, _ := node.startJobs(t.TempDir(), checkKeys)
	job, err := j.Upload(t.Context(), "file.csv", app.Caller{Actor: "ana"}, strings.NewReader("name,vat\nAcme,PT500000000\n"))
	must(t, err)
	spec := api.ImportSpec{Entity: "account", Map: []string{"vat=tax_id"}}
	_, err = j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, spec, false)
	if crm.CodeOf(err) != "keys_missing" || !strings.Contains(err.Error(), "tax_id") {
		t.Errorf("import without keys: got %v, want keys_missing for tax_id", err)
	}
	keysErr = nil
	withKeys := node.openJobs(t.TempDir(), checkKeys)
	startImport(t, withKeys, "name,vat\nBolt,PT500000000\n", spec)
	keysErr = errors.New("no keys")
	spec.Map = []string{"vat="}
	_, err = j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, spec, false)
	must(t, err)
	if job = waitForJob(t, j, job.ID); job.State != api.JobDone || job.Counts.Created != 1 {
		t.Errorf("without the encrypted column: job = %+v, want done with 1 created", job)
	}
}

// A restartedMaster simulates a master with an unapplied edit in its Raft log. The edit is applied by the
// first read at leader consistency.
type restartedMaster struct {
	app.Node
	apply func()
}

func (r restartedMaster) Read(ctx context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	if consistency.Level == crm.Leader {
		r.apply()
	}
	return r.Node.Read(ctx, consistency, fn)
}

// After a crash, a job at a master must see the edits that it had already sent. Otherwise it would repeat
// them.
func TestJobs_MasterAppliesItsLogFirst(t *testing.T) {
	t.Parallel()
	const rows = "external_id,name\nA,Acme\n"
	node := newTestNode(t)
	previousJobs, _ := node.startJobs(t.TempDir())
	apply := sync.OnceFunc(func() { waitForJob(t, previousJobs, startImport(t, previousJobs, rows, accountSpec)) })
	j, _ := node.startJobs(t.TempDir(), node.through(restartedMaster{node.Backend(), apply}))
	if got := waitForJob(t, j, startImport(t, j, rows, accountSpec)); got.Counts != (api.JobCounts{Unchanged: 1}) {
		t.Errorf("counts are %+v, want the row unchanged", got.Counts)
	}
}

// setUpload replaces the upload in a job's state file.
func setUpload(t *testing.T, path string, upload blob.ID) {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	var state map[string]json.RawMessage
	must(t, json.Unmarshal(b, &state))
	state["upload"], err = json.Marshal(upload)
	must(t, err)
	b, err = json.Marshal(state)
	must(t, err)
	must(t, os.WriteFile(path, b, 0o600))
}

package bulk_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// smallExport has a failed row in three of its steps. "@" stands for a time.
var smallExport = map[string]string{
	"User.csv":    "Id,Username,FirstName,LastName,Email,IsActive,SystemModstamp\n005A,kit@example.com,Kit,Roy,kit@example.com,1,@\n",
	"Account.csv": "Id,Name,OwnerId,Region__c,SystemModstamp\n001A,Acme,005A,North,@\n001B,Bolt,005A,South,@\n001C,short\n",
	"Contact.csv": "Id,LastName,AccountId,SystemModstamp\n003A,Berg,001A,@\n003B,short\n",
	"Attachment.csv": "Id,ParentId,Name,OwnerId,CreatedDate,SystemModstamp\n" +
		"00PA,001A,a.txt,005A,@,@\n00PB,003A,b.txt,005A,@,@\n00PA,001A,a.txt,005A,@,@\n00PC,001A,missing.txt,005A,@,@\n",
	"Attachments/00PA": "first", "Attachments/00PB": "second",
}

func startSmallExport(t *testing.T, j *bulk.Jobs) (api.Job, error) {
	t.Helper()
	files := fstest.MapFS{}
	for name, content := range smallExport {
		files[name] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(content, ",@", ",2024-03-04 09:00:00"))}
	}
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	must(t, errors.Join(z.AddFS(files), z.Close()))
	job, err := j.Upload(t.Context(), "export.zip", app.Caller{Actor: "ana"}, &b)
	must(t, err)
	return j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, api.ImportSpec{Zone: "UTC"}, false)
}

func importSmallExport(t *testing.T, j *bulk.Jobs) api.Job {
	t.Helper()
	job, err := startSmallExport(t, j)
	must(t, err)
	return waitForJob(t, j, job.ID)
}

func (n *testNode) wantRecordCounts(want map[string]int) {
	n.tb.Helper()
	_, err := n.Backend().Read(n.tb.Context(), app.Local, func(rd *store.Reader) error {
		for entity, count := range want {
			if got, err := rd.Count(rd.Schema().Entity(entity).ID); got != count {
				n.tb.Errorf("got %d %s records, %v; want %d", got, entity, err, count)
			}
		}
		return nil
	})
	must(n.tb, err)
}

func failedTables(t *testing.T, j *bulk.Jobs, id int) map[string]string {
	t.Helper()
	var b bytes.Buffer
	job, err := j.Get(t.Context(), id, 0)
	must(t, err)
	owner := &app.Call{Caller: app.Caller{Actor: job.Actor}}
	_, write, err := bulk.Service{Jobs: j}.FailedRows(t.Context(), owner, bulk.ID{Job: id})
	must(t, err)
	must(t, write(&b))
	z, err := zip.NewReader(bytes.NewReader(b.Bytes()), int64(b.Len()))
	must(t, err)
	tables := map[string]string{}
	for _, f := range z.File {
		content, err := fs.ReadFile(z, f.Name)
		must(t, err)
		tables[f.Name] = string(content)
	}
	return tables
}

func TestArchive_RunsAgainAndIsUndone(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	j, _ := node.startJobs(t.TempDir())
	// An undo keeps the user.
	for _, counts := range []api.JobCounts{{Created: 6, Unchanged: 1, Failed: 3}, {Created: 5, Unchanged: 2, Failed: 3}} {
		job := importSmallExport(t, j)
		if job.State != api.JobDone || job.Counts != counts {
			t.Fatalf("got %s, %+v, %v, %v", job.State, job.Counts, job.Error, job.Failures)
		}
		for name, want := range map[string]string{"Account.csv": "001C", "Contact.csv": "003B", "Attachment.csv": "the archive has no file"} {
			if got := failedTables(t, j, job.ID)[name]; strings.Count(got, "\n") != 2 || !strings.Contains(got, want) {
				t.Errorf("failed rows of %s: got %q, want a header and %s", name, got, want)
			}
		}
		edits := node.edits
		if again := importSmallExport(t, j); again.Counts != (api.JobCounts{Unchanged: 7, Failed: 3}) || node.edits != edits {
			t.Errorf("second import: got %+v and %d edits", again.Counts, node.edits-edits)
		}
		node.wantRecordCounts(map[string]int{"user": 1, "account": 2, "contact": 1, "file": 2})
		_, err := j.Undo(t.Context(), job.ID, app.Caller{Actor: "ana"})
		must(t, err)
		waitForJob(t, j, job.ID)
		node.wantRecordCounts(map[string]int{"user": 1, "account": 0, "contact": 0, "file": 0})
	}
}

func TestArchive_ResumesAfterACrashAtEachEdit(t *testing.T) {
	t.Parallel()
	reference := newTestNode(t)
	j, _ := reference.startJobs(t.TempDir())
	first := reference.edits
	want := importSmallExport(t, j)
	wantFailed := failedTables(t, j, want.ID)
	for killAt := first; killAt < reference.edits; killAt++ {
		for applied := range 2 { // whether the edit took effect before the crash
			node, dir, crashDir := newTestNode(t), t.TempDir(), filepath.Join(t.TempDir(), "jobs")
			j, stop := node.startJobs(dir)
			node.beforeCommit = func() error {
				if node.edits == killAt {
					must(t, node.saveCrash(crashDir, dir))
				}
				if node.edits >= killAt+applied {
					return errors.New("killed")
				}
				return nil
			}
			id := importSmallExport(t, j).ID
			stop()
			node.beforeCommit = nil
			j = node.startAfterCrash(crashDir)
			got := waitForJob(t, j, id)
			if diff := cmp.Diff(want.Reconciliation, got.Reconciliation); diff != "" || got.State != api.JobDone {
				t.Fatalf("crash at edit %d+%d: %s, %v\n%s", killAt-first, applied, got.State, got.Error, diff)
			}
			node.readJobFile(jobfile.Path(crashDir, id, jobfile.FailedRows)) // checks that it is encrypted
			if diff := cmp.Diff(wantFailed, failedTables(t, j, id)); diff != "" || node.edits != reference.edits {
				t.Errorf("crash at edit %d+%d: %d edits, want %d\n%s", killAt-first, applied, node.edits, reference.edits, diff)
			}
		}
	}
}

func TestArchive_IsRefusedAtAnOfflineBranch(t *testing.T) {
	t.Parallel()
	_, branch := servertest.NewPair(t)
	branch.Disconnect(t)
	j := branch.Jobs()
	if _, err := startSmallExport(t, j); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("got %v, want unavailable", err)
	}
}

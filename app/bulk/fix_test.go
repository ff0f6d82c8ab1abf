package bulk_test

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

const invalidRowsCSV = "external_id,name,employees,email,town\nA,Acme,7,a@acme.example,Oslo\nB,Bolt,many,bolt,Bergen\nC,,3,,\n"

var lenientSpec = api.ImportSpec{Entity: "account", IgnoreUnmapped: true}

// A user previews a file, corrects cells in place and imports it. No record changes before the import, and
// the corrections survive a restart.
func TestJobs_FixCells(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	dir := t.TempDir()
	j, stop := node.startJobs(dir)
	job, err := j.Upload(t.Context(), "file.csv", app.Caller{Actor: "ana"}, strings.NewReader(invalidRowsCSV))
	must(t, err)
	profile, rows, err := j.Preview(t.Context(), job.ID, lenientSpec, 2)
	must(t, err)
	preview := []string{profile.Columns[0].MatchedBy, profile.Columns[4].MatchedBy, rows[0].Outcome, rows[1].Outcome}
	if !cmp.Equal(preview, []string{"name", "alias", "created", "failed"}) {
		t.Errorf("preview: got %q for columns %+v", preview, profile.Columns)
	}
	if len(rows) != 2 || rows[0].Fields["name"].(crm.Value).Str() != "Acme" || !cmp.Equal(rows[1].Columns, []string{"employees", "email"}) {
		t.Errorf("the preview shows %+v", rows)
	}

	dryRun := func() []api.InvalidRow {
		t.Helper()
		_, err := j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, lenientSpec, true)
		must(t, err)
		waitForJob(t, j, job.ID)
		_, invalid, err := j.InvalidRows(t.Context(), job.ID, 0, 10)
		must(t, err)
		return invalid
	}
	invalid := dryRun()
	if len(invalid) != 2 || invalid[1].Line != 4 || !cmp.Equal(invalid[1].Columns, []string{"name"}) {
		t.Fatalf("invalid rows = %+v", invalid)
	}
	_, err = j.Fix(job.ID, []api.Correction{{Line: 3, Column: "employees", Cell: "12"}, {Line: 3, Column: "email", Cell: "b@bolt.example"}})
	must(t, err)
	if invalid := dryRun(); len(invalid) != 1 || invalid[0].Line != 4 {
		t.Fatalf("invalid rows after the fix = %+v", invalid)
	}
	stop()
	j, _ = node.startJobs(dir)
	_, err = j.Fix(job.ID, []api.Correction{{Line: 4, Column: "name", Cell: "Crane"}})
	must(t, err)
	if n := len(node.accounts()); n != 0 {
		t.Fatalf("%d accounts exist before the import", n)
	}
	_, err = j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, lenientSpec, false)
	must(t, err)
	if job := waitForJob(t, j, job.ID); job.Counts != (api.JobCounts{Created: 3}) {
		t.Errorf("job = %+v, want 3 created", job)
	}
	if got := node.accounts(); got["Bolt"] == nil || got["Crane"] == nil {
		t.Errorf("accounts = %v, want Bolt and Crane", got)
	}
	if _, err := j.Fix(job.ID, []api.Correction{{Line: 4, Column: "name", Cell: "Crane"}}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("Fix after the import: got %v, want code invalid", err)
	}
}

// Reading failed rows while the job writes them must not return a partial row.
func TestJobs_InvalidRowsOmitsPartialRow(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	dir := t.TempDir()
	j, _ := node.startJobs(dir)
	id := startImport(t, j, invalidRowsCSV, lenientSpec)
	waitForJob(t, j, id)
	f, err := jobfile.Open(jobfile.Path(dir, id, jobfile.FailedRows), os.O_RDWR, node.Keys())
	must(t, err)
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	must(t, err)
	for ; size >= 0; size-- {
		must(t, f.Truncate(size))
		_, rows, err := j.InvalidRows(t.Context(), id, 0, 10)
		must(t, err)
		for _, r := range rows {
			if r.Line != 3 && r.Line != 4 {
				t.Fatalf("truncated to %d bytes: got rows %+v", size, rows)
			}
		}
	}
}

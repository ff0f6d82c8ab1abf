package jobs

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

const untidy = "external_id,name,employees,email,town\nA,Acme,7,a@acme.example,Oslo\nB,Bolt,many,bolt,Bergen\nC,,3,,\n"

var tidy = api.ImportSpec{Entity: "account", IgnoreUnmapped: true}

// Somebody looks at a file, corrects its cells where they stand, and imports it: nothing is
// edited before, and the corrections outlive the node.
func TestJobs_FixCells(t *testing.T) {
	o := newOffice(t)
	dir := t.TempDir()
	j, stop := o.service(dir)
	job, err := j.Upload(t.Context(), "file.csv", app.Caller{Actor: "ana"}, strings.NewReader(untidy))
	must(t, err)
	found, rows, err := j.Preview(t.Context(), job.ID, tidy, 2)
	must(t, err)
	if got := []string{found.Columns[0].By, found.Columns[4].By, rows[0].Fate, rows[1].Fate}; !cmp.Equal(got, []string{"name", "alias", "created", "failed"}) {
		t.Errorf("the preview says %q of %+v", got, found.Columns)
	}
	if len(rows) != 2 || rows[0].Fields["name"].(crm.Value).Str() != "Acme" || !cmp.Equal(rows[1].Columns, []string{"employees", "email"}) {
		t.Errorf("the preview shows %+v", rows)
	}

	try := func() []api.InvalidRow {
		t.Helper()
		_, err := j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, tidy, true)
		must(t, err)
		ended(t, j, job.ID)
		_, wrong, err := j.Wrong(job.ID, 0, 10)
		must(t, err)
		return wrong
	}
	wrong := try()
	if len(wrong) != 2 || wrong[1].Line != 4 || !cmp.Equal(wrong[1].Columns, []string{"name"}) {
		t.Fatalf("wrong are %+v", wrong)
	}
	_, err = j.Fix(job.ID, []api.Correction{{Line: 3, Column: "employees", Cell: "12"}, {Line: 3, Column: "email", Cell: "b@bolt.example"}})
	must(t, err)
	if wrong := try(); len(wrong) != 1 || wrong[0].Line != 4 {
		t.Fatalf("wrong stay %+v", wrong)
	}
	stop()
	j, _ = o.service(dir)
	_, err = j.Fix(job.ID, []api.Correction{{Line: 4, Column: "name", Cell: "Crane"}})
	must(t, err)
	if n := len(o.accounts()); n != 0 {
		t.Fatalf("%d accounts are there before the import", n)
	}
	_, err = j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, tidy, false)
	must(t, err)
	if job := ended(t, j, job.ID); job.Counts != (api.Counts{Created: 3}) {
		t.Errorf("the import came to %+v", job)
	}
	if got := o.accounts(); got["Bolt"] == nil || got["Crane"] == nil {
		t.Errorf("there are %v", got)
	}
	if _, err := j.Fix(job.ID, []api.Correction{{Line: 4, Column: "name", Cell: "Crane"}}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("cells of what was imported are corrected: %v", err)
	}
}

// Somebody looks at the failed rows while the job writes them: what is half there is not shown yet.
func TestJobs_WrongWhileWritten(t *testing.T) {
	o := newOffice(t)
	j, _ := o.service(t.TempDir())
	id := begin(t, j, untidy, tidy)
	ended(t, j, id)
	f, err := j.open(j.path(id, failedName), os.O_RDWR)
	must(t, err)
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	must(t, err)
	for ; size >= 0; size-- {
		must(t, f.Truncate(size))
		_, rows, err := j.Wrong(id, 0, 10)
		must(t, err)
		for _, r := range rows {
			if r.Line != 3 && r.Line != 4 {
				t.Fatalf("of %d bytes the rows are %+v", size, rows)
			}
		}
	}
}

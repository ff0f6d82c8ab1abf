package bulk_test

import (
	"io"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A stalledReader has no data. The first receive from it waits for a Read, and the second lets the Read return.
type stalledReader chan struct{}

func (r stalledReader) Read([]byte) (int, error) {
	r <- struct{}{}
	r <- struct{}{}
	return 0, io.EOF
}

func TestQuota_CountsUploadsInProgress(t *testing.T) {
	t.Parallel()
	j, _ := newTestNode(t).startJobs(t.TempDir(), func(c *bulk.Config) { c.MaxActorBytes = 3 * importer.HeadBytes })
	file := strings.Repeat("x", 2*importer.HeadBytes)
	upload := func(actor string, r io.Reader) error {
		_, err := j.Upload(t.Context(), "a.csv", app.Caller{Actor: actor}, r)
		return err
	}
	first, stalled := make(chan error), make(stalledReader)
	go func() { first <- upload("ana", io.MultiReader(strings.NewReader(file), stalled)) }()
	<-stalled
	if err := upload("ana", strings.NewReader(file)); crm.CodeOf(err) != bulk.CodeQuota {
		t.Errorf("during another upload: got %v, want code %s", err, bulk.CodeQuota)
	}
	<-stalled
	must(t, <-first)
	if err := upload("ana", strings.NewReader(file)); crm.CodeOf(err) != bulk.CodeQuota {
		t.Errorf("after another upload: got %v, want code %s", err, bulk.CodeQuota)
	}
	must(t, upload("rui", strings.NewReader(file)))
	must(t, j.Remove(t.Context(), 1))
	must(t, upload("ana", strings.NewReader(file)))
}

// The file of failed rows can be far larger than the upload.
func TestQuota_StopsAnImportWithTooManyFailedRows(t *testing.T) {
	t.Parallel()
	j, _ := newTestNode(t).startJobs(t.TempDir(), func(c *bulk.Config) { c.MaxActorBytes = 100_000 })
	job := waitForJob(t, j, startImport(t, j, "external_id,name\n"+strings.Repeat("A\n", 10_000), accountSpec))
	if job.State != api.JobStopped || job.Error == nil || job.Error.Code != bulk.CodeQuota || job.Counts.Failed > 2000 {
		t.Errorf("got state %s and error %v after %d failed rows, want %s after the first batch", job.State, job.Error, job.Counts.Failed, bulk.CodeQuota)
	}
}

func TestJobs_LongRowsInResponses(t *testing.T) {
	t.Parallel()
	j, _ := newTestNode(t).startJobs(t.TempDir())
	long := strings.Repeat("x", 1<<20-100)
	file := "external_id,name\n" + strings.Repeat("A,"+long+"\n", 5)
	job, err := j.Upload(t.Context(), "a.csv", app.Caller{Actor: "ana"}, strings.NewReader(file))
	must(t, err)
	if _, rows, err := j.Preview(t.Context(), job.ID, accountSpec, bulk.PreviewRows); err != nil || len(rows) != 3 {
		t.Errorf("preview: got %d rows and %v, want 3", len(rows), err)
	}
	_, err = j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, accountSpec, true)
	must(t, err)
	waitForJob(t, j, job.ID)
	if _, rows, err := j.InvalidRows(t.Context(), job.ID, 0, bulk.MaxInvalidRows); err != nil || len(rows) != 3 {
		t.Errorf("invalid rows: got %d rows and %v, want 3", len(rows), err)
	}
	var cells []api.Correction
	for line := range 9 {
		cells = append(cells, api.Correction{Line: line, Column: "name", Cell: long})
	}
	if _, err := j.Fix(job.ID, cells); crm.CodeOf(err) != crm.CodeTooLarge {
		t.Errorf("9 MiB of corrections: got %v, want code too_large", err)
	}
}

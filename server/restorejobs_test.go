package server

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

func TestRestore_Jobs(t *testing.T) {
	if testing.Short() {
		t.Skip("imports thousands of records on three masters")
	}
	inVirtualTime(t, func(t *testing.T) {
		m, ctx, caller := newMasterTrio(t), t.Context(), app.Caller{Actor: "test"}
		hq := m.nodes[0]
		importOne := func(name string) api.Job {
			return importCSV(t, hq.jobs, accountImport, fmt.Sprintf("external_id,name,description,employees\n%s,%[1]s,old,1\n", name))
		}
		kept, undone := importOne("K"), importOne("U")
		finishedLater := startAccountImport(t, hq.api, 5000)
		backup := hq.saveSnapshot(t)
		awaitJob(t, hq.jobs, finishedLater.ID)
		_, err := hq.jobs.Undo(ctx, undone.ID, caller)
		must(t, err)
		mass := runMassUpdate(t, hq.api, descriptionUpdate("K"))
		unfinished := startAccountImport(t, hq.api, 9000)
		hq.awaitRecords(t, "account", 5000)
		for id := kept.ID; id <= unfinished.ID; id++ { // a request updates the copy at once
			_, err := m.nodes[1].jobs.Get(ctx, id, 0)
			must(t, err)
		}
		for _, n := range m.nodes {
			n.stop()
		}
		restore := func(i int) {
			hq.stop()
			_, err := recovery.Restore(ctx, m.settings[i], backup, testEnv)
			must(t, err)
			m.start(i)
			hq = m.nodes[i]
		}

		for _, i := range []int{0, 0, 1} { // the holder twice, then a master with copies
			restore(i)
			for _, id := range []int{unfinished.ID, finishedLater.ID, undone.ID, mass.ID} {
				job := awaitJob(t, hq.jobs, id)
				if job.State != api.JobStopped || job.Error == nil || !strings.Contains(job.Error.Message, "restored") || job.Counts.Rows() != 0 {
					t.Fatalf("master %d: job %d is %s with %+v and %v, want it failed by the restore", i, id, job.State, job.Counts, job.Error)
				}
			}
			eventually(t, func() error {
				if s, err := hq.api.JobQueue().Status(ctx); s.Failed != 4 {
					return fmt.Errorf("got %+v, %v, want 4 failed jobs", s, err)
				}
				return nil
			})
			if err := hq.api.JobQueue().Retry(ctx, hq.awaitQueued(t, "import", api.QueuedFailed).ID); crm.CodeOf(err) != crm.CodeInvalid {
				t.Errorf("retry: got %v, want invalid", err)
			}
			for _, verb := range []string{"resume", "undo"} {
				if _, err := hq.api.Jobs().Control(ctx, unfinished.ID, verb); crm.CodeOf(err) != crm.CodeInvalid {
					t.Errorf("%s: got %v, want invalid", verb, err)
				}
			}
			wantJob(t, hq.jobs, awaitJob(t, hq.jobs, kept.ID), api.JobDone, api.JobCounts{Created: 1})
		}

		if must(t, hq.jobs.Purge(ctx)); countBlobs(t, hq) > 1 {
			t.Errorf("a purge left %v, want at most the upload of the unfinished job", storedBlobs(t, hq))
		}

		// Without the files, as at a master that joins, only the counter prevents the reuse of a number.
		hq.stop()
		must(t, os.RemoveAll(hq.settings.DataPath("jobs")))
		m.start(1)
		hq = m.nodes[1]
		if job := importOne("N"); job.ID <= unfinished.ID || job.State != api.JobDone {
			t.Errorf("the new job %d is %s, want a done job with a number above %d", job.ID, job.State, unfinished.ID)
		}

		must(t, os.RemoveAll(m.settings[2].DataPath("jobs")))
		restore(2)
		if job := hq.awaitQueued(t, "import", api.QueuedFailed); !strings.Contains(fmt.Sprint(job.Attempts), "restored") {
			t.Errorf("without files: got %+v, want an error that mentions the restore", job.Attempts)
		}
	})
}

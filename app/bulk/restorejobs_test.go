package bulk_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestRestore_Jobs(t *testing.T) {
	if testing.Short() {
		t.Skip("imports thousands of records on three masters")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, ctx, caller := servertest.NewTrio(t), t.Context(), app.Caller{Actor: "test"}
		hq := m.Nodes[0]
		importOne := func(name string) api.Job {
			return servertest.ImportCSV(t, hq.Jobs(), accountImport, fmt.Sprintf("external_id,name,description,employees\n%s,%[1]s,old,1\n", name))
		}
		kept, undone := importOne("K"), importOne("U")
		finishedLater := startAccountImport(t, hq.Client, 5000)
		backup := hq.SaveSnapshot(t)
		servertest.AwaitJob(t, hq.Jobs(), finishedLater.ID)
		_, err := hq.Jobs().Undo(ctx, undone.ID, caller)
		must(t, err)
		mass := servertest.RunMassUpdate(t, hq.Client, descriptionUpdate("K"))
		unfinished := startAccountImport(t, hq.Client, 9000)
		hq.AwaitRecords(t, "account", 5000)
		for id := kept.ID; id <= unfinished.ID; id++ { // a request updates the copy at once
			_, err := m.Nodes[1].Jobs().Get(ctx, id, 0)
			must(t, err)
		}
		for _, n := range m.Nodes {
			n.Stop()
		}
		restore := func(i int) {
			hq.Stop()
			_, err := recovery.Restore(ctx, m.Settings[i], backup, servertest.Env())
			must(t, err)
			m.Start(i)
			hq = m.Nodes[i]
		}

		for _, i := range []int{0, 0, 1} { // the holder twice, then a master with copies
			restore(i)
			for _, id := range []int{unfinished.ID, finishedLater.ID, undone.ID, mass.ID} {
				job := servertest.AwaitJob(t, hq.Jobs(), id)
				if job.State != api.JobStopped || job.Error == nil || !strings.Contains(job.Error.Message, "restored") || job.Counts.Rows() != 0 {
					t.Fatalf("master %d: job %d is %s with %+v and %v, want it failed by the restore", i, id, job.State, job.Counts, job.Error)
				}
			}
			servertest.Eventually(t, func() error {
				if s, err := hq.Client.Jobs().QueueStatus(ctx); s.Failed != 4 {
					return fmt.Errorf("got %+v, %v, want 4 failed jobs", s, err)
				}
				return nil
			})
			if err := hq.Client.Jobs().Retry(ctx, awaitQueued(t, hq, "import", api.QueuedFailed).ID); crm.CodeOf(err) != crm.CodeInvalid {
				t.Errorf("retry: got %v, want invalid", err)
			}
			_, undoErr := hq.Client.Jobs().Undo(ctx, unfinished.ID)
			for verb, err := range map[string]error{"take over": hq.Client.Jobs().TakeOver(ctx, unfinished.ID), "undo": undoErr} {
				if crm.CodeOf(err) != crm.CodeInvalid {
					t.Errorf("%s: got %v, want invalid", verb, err)
				}
			}
			servertest.WantJob(t, hq.Jobs(), servertest.AwaitJob(t, hq.Jobs(), kept.ID), api.JobDone, api.JobCounts{Created: 1})
		}

		if must(t, hq.Jobs().Purge(ctx)); len(hq.StoredBlobs(t)) > 1 {
			t.Errorf("a purge left %v, want at most the upload of the unfinished job", hq.StoredBlobs(t))
		}

		// Without the files, as at a master that joins, only the counter prevents the reuse of a number.
		hq.Stop()
		must(t, os.RemoveAll(hq.Settings.DataPath("jobs")))
		m.Start(1)
		hq = m.Nodes[1]
		if job := importOne("N"); job.ID <= unfinished.ID || job.State != api.JobDone {
			t.Errorf("the new job %d is %s, want a done job with a number above %d", job.ID, job.State, unfinished.ID)
		}

		must(t, os.RemoveAll(m.Settings[2].DataPath("jobs")))
		restore(2)
		if job := awaitQueued(t, hq, "import", api.QueuedFailed); !strings.Contains(fmt.Sprint(job.Attempts), "restored") {
			t.Errorf("without files: got %+v, want an error that mentions the restore", job.Attempts)
		}
	})
}

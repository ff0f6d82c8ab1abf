package bulk_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func awaitQueued(t *testing.T, n *servertest.Node, kind string, state api.QueuedJobState) (job api.QueuedJob) {
	t.Helper()
	servertest.Eventually(t, func() error {
		page, err := n.Client.Jobs().List(t.Context(), client.JobQuery{State: state})
		for _, job = range page.Items {
			if job.Kind == kind {
				return nil
			}
		}
		return fmt.Errorf("got %+v, %v, want a %s %s; jobs: %+v", page.Items, err, state, kind, n.Jobs().List())
	})
	return job
}

// startAccountImport starts an import of n accounts, of which the first and the last are invalid.
func startAccountImport(t *testing.T, c *client.Client, n int) api.Job {
	var b strings.Builder
	b.WriteString("external_id,name,description,employees\nbad1,Rejected Ltd,old,many\n")
	for i := range n - 2 {
		fmt.Fprintf(&b, "T%04d,T%04[1]d,old,1\n", i)
	}
	job, err := c.Imports().Upload(t.Context(), "file.csv", strings.NewReader(b.String()+"bad2,Rejected Inc,old,many\n"))
	must(t, err)
	job, err = c.Imports().Start(t.Context(), job.ID, accountImport, false)
	must(t, err)
	return job
}

// wantTakenOver checks that the queue lists a job as finished by another master than from.
func wantTakenOver(t *testing.T, at, from *servertest.Node, kind string, rows int) {
	t.Helper()
	job := awaitQueued(t, at, kind, api.QueuedDone)
	if *job.Progress != (api.QueuedJobProgress{Done: rows, Total: rows}) || job.Attempts[len(job.Attempts)-1].Node == from.Identity().Node {
		t.Errorf("got %+v and %+v, want %d rows finished by another master", job.Progress, job.Attempts, rows)
	}
}

// wantEvents checks that each of n accounts has exactly one event of a type, by the given actor.
func wantEvents(t *testing.T, at *servertest.Node, cursor, eventType, actor string, n int) {
	t.Helper()
	seen := map[string]bool{}
	for {
		page, err := at.Client.Events().Page(t.Context(), client.EventQuery{After: cursor, Limit: 1000})
		must(t, err)
		for _, ev := range page.Items {
			if ev.Entity != "account" {
				continue
			}
			if seen[ev.Record] || ev.Type != eventType || ev.Actor != actor {
				t.Fatalf("got %+v, want each account %s once by %s", ev, eventType, actor)
			}
			seen[ev.Record] = true
		}
		if cursor = page.Next; !page.HasMore {
			break
		}
	}
	if len(seen) != n {
		t.Errorf("%d accounts were %s, want %d", len(seen), eventType, n)
	}
}

func TestTakeover_Import(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		const rows = 3000 // two batches
		m, ctx := servertest.NewTrio(t), t.Context()
		_, err := m.Nodes[0].Client.Jobs().PauseQueue(ctx)
		must(t, err)
		cursor := feedCursor(t, m.Nodes[0])
		job := startAccountImport(t, m.Nodes[0].Client, rows)
		m.Nodes[0].AwaitRecords(t, "account", 1700)
		m.Kill(0)
		if n := m.Nodes[1].CountRecords(t, "account"); n == rows-2 {
			t.Fatal("the import was not interrupted")
		}
		if !m.Nodes[1].HasJobData(t, "T2000,T2000,old") && !m.Nodes[2].HasJobData(t, "T2000,T2000,old") {
			t.Fatal("no other master has the upload")
		}
		servertest.WantNoLeaks(t, m.Settings[1].DataPath("blobs"), "Rejected Ltd", "T2000,T2000,old")
		wantTakenOver(t, m.Nodes[1], m.Nodes[0], "import", rows)
		for _, s := range m.Settings[1:] {
			servertest.WantNoLeaks(t, s.DataPath("jobs"), "Rejected Ltd", "T2000,T2000,old")
		}

		m.Start(0)
		for _, n := range m.Nodes {
			got, want := servertest.AwaitJob(t, n.Jobs(), job.ID), api.JobCounts{Created: rows - 2, Failed: 2}
			servertest.WantJob(t, n.Jobs(), got, api.JobDone, want, "2 invalid", fmt.Sprint(rows+1, " invalid"))
			servertest.Eventually(t, func() error { // the holder first waits for a majority to know that the job is done
				if n.HasJobData(t, "T2000,T2000,old") {
					return fmt.Errorf("node %d still has the upload", n.Identity().Node)
				}
				return nil
			})
		}
		wantEvents(t, m.Nodes[1], cursor, "created", job.Actor, rows-2)

		_, err = m.Nodes[0].Client.Jobs().Undo(ctx, job.ID)
		must(t, err)
		if got := servertest.AwaitJob(t, m.Nodes[0].Jobs(), job.ID); got.State != api.JobUndone || *got.Undo != (api.ImportUndoResult{Deleted: rows - 2}) {
			t.Errorf("got %s with %+v, want the rows of both holders deleted", got.State, got.Undo)
		}
		must(t, m.Nodes[0].Client.Jobs().Remove(ctx, job.ID))
		for _, n := range m.Nodes {
			servertest.Eventually(t, func() error {
				if left, _ := os.ReadDir(n.Settings.DataPath("jobs")); len(left)+len(n.StoredBlobs(t)) > 0 {
					return fmt.Errorf("node %d still has %v and %v", n.Identity().Node, left, n.StoredBlobs(t))
				}
				return nil
			})
		}
	})
}

func TestTakeover_MassUpdate(t *testing.T) {
	if testing.Short() {
		t.Skip("edits thousands of records on three masters")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		const rows = 1800
		m := servertest.NewTrio(t)
		servertest.AwaitJob(t, m.Nodes[0].Jobs(), startAccountImport(t, m.Nodes[0].Client, rows+2).ID)
		// A partitioned holder keeps running, and sends its remaining edits when it comes back.
		for round, fault := range []struct{ begin, end func(int) }{{m.Kill, m.Start}, {m.Isolate, func(int) { m.Isolate(-1) }}} {
			leader, i := m.Nodes[m.Leader()], (m.Leader()+1)%3
			m.Nodes[i].CatchUp(t)
			cursor, parts, reviews := feedCursor(t, leader), leader.CountRecords(t, "mass_update_part"), leader.CountRecords(t, "review")
			job, err := m.Nodes[i].Jobs().StartMass(t.Context(), app.Caller{Actor: "test"}, api.MassUpdate{
				Verb:   api.MassPatch,
				Entity: "account",
				Filter: `name.startsWith("T")`,
				Set:    setField("description", fmt.Sprint(round)),
			})
			must(t, err)
			m.Nodes[i].AwaitRecords(t, "mass_update_part", parts)
			fault.begin(i)
			if leader.CountRecords(t, "mass_update_part") == parts+rows/100 {
				t.Fatal("the mass update was not interrupted")
			}
			servertest.AwaitJob(t, leader.Jobs(), job.ID)
			fault.end(i)
			for _, n := range m.Nodes {
				wantMassUpdate(t, servertest.AwaitJob(t, n.Jobs(), job.ID), api.JobDone, api.JobCounts{Updated: rows})
			}
			wantTakenOver(t, leader, m.Nodes[i], "mass_update", rows)
			wantEvents(t, leader, cursor, "updated", "test", rows)
			if edits, items := leader.CountRecords(t, "mass_update_part")-parts, leader.CountRecords(t, "review")-reviews; edits != rows/100 || items != 0 {
				t.Errorf("round %d: got %d edits and %d review items, want %d and none", round, edits, items, rows/100)
			}
		}
	})
}

// The leader has no files of a job that is canceled at one master and retried at another, so it downloads them.
func TestTakeover_ByAMasterWithoutTheFiles(t *testing.T) {
	if testing.Short() {
		t.Skip("edits thousands of records on three masters")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, ctx := servertest.NewTrio(t), t.Context()
		blockBlobs(t, m.Settings[0])
		job := startAccountImport(t, m.Nodes[1].Client, 2500)
		id := awaitQueued(t, m.Nodes[0], "import", api.QueuedWaiting).ID
		must(t, m.Nodes[0].Client.Jobs().Cancel(ctx, id))
		awaitQueued(t, m.Nodes[2], "import", api.QueuedCanceled)
		m.Kill(1)
		must(t, os.Remove(m.Settings[0].DataPath("blobs", "partial")))
		servertest.Eventually(t, func() error { return m.Nodes[0].Client.Jobs().Retry(ctx, id) })
		wantTakenOver(t, m.Nodes[0], m.Nodes[1], "import", 2500)
		servertest.WantJob(t, m.Nodes[0].Jobs(), servertest.AwaitJob(t, m.Nodes[0].Jobs(), job.ID),
			api.JobDone, api.JobCounts{Created: 2498, Failed: 2}, "2 invalid", "2501 invalid")
	})
}

func TestTakeover_FailsWithoutFiles(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, ctx := servertest.NewTrio(t), t.Context()
		for _, s := range m.Settings[:2] {
			blockBlobs(t, s)
		}
		job, err := m.Nodes[2].Client.Imports().Upload(ctx, "file.csv", strings.NewReader("name\nAcme\n"))
		must(t, err)
		if _, err = m.Nodes[2].Jobs().Start(ctx, job.ID, app.Caller{Actor: "test"}, accountImport, false); crm.CodeOf(err) != crm.CodeTimeout {
			t.Fatalf("start without a copy: got %v, want timeout", err)
		}
		m.Kill(2)
		awaitQueued(t, m.Nodes[0], "import", api.QueuedFailed)
		must(t, os.Remove(m.Settings[0].DataPath("blobs", "partial")))
		m.Start(2)
		servertest.WantJob(t, m.Nodes[0].Jobs(), servertest.AwaitJob(t, m.Nodes[0].Jobs(), job.ID),
			api.JobDone, api.JobCounts{Created: 1})
	})
}

// An erasure reaches every copy of a job, including that of a master that was down.
func TestTakeover_ErasureReachesCopies(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, ctx := servertest.NewTrio(t), t.Context()
		contact := m.Nodes[2].Create(t, "contact", api.Fields{"last_name": "Quintanilha", "external_id": "C"})
		const rows = "external_id,last_name,points\nC,Costa,1\nD,Quintanilha,Quintanilha\n"
		job := servertest.ImportCSV(t, m.Nodes[2].Jobs(), api.ImportSpec{Entity: "contact"}, rows)
		if !job.HasFailedRows {
			t.Fatalf("got %+v, want a failed row", job)
		}
		for _, n := range m.Nodes {
			servertest.Eventually(t, func() error {
				if !n.HasJobData(t, "Quintanilha") {
					return fmt.Errorf("node %d does not have the old name", n.Identity().Node)
				}
				return nil
			})
		}
		m.Kill(2)
		servertest.Eventually(t, func() error {
			if !m.Nodes[0].Jobs().Holds(job.ID) && !m.Nodes[1].Jobs().Holds(job.ID) {
				return errors.New("the job has no holder")
			}
			return nil
		})
		_, err := m.Nodes[0].Client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked"})
		must(t, err)
		m.Start(2)
		for _, n := range m.Nodes {
			servertest.Eventually(t, func() error {
				if n.HasJobData(t, "Quintanilha") {
					return fmt.Errorf("node %d still has the old name", n.Identity().Node)
				}
				return nil
			})
		}
	})
}

// A master that does not hold a job acknowledges an erasure only when its blobs no longer have the person's data.
func TestTakeover_PurgeWaitsForTheHolder(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, ctx := servertest.NewTrio(t), t.Context()
		leader, holder := m.Nodes[m.Leader()], m.Nodes[(m.Leader()+1)%3]
		contact := holder.Create(t, "contact", api.Fields{"last_name": "Quintanilha", "external_id": "C"})
		job := servertest.ImportCSV(t, holder.Jobs(), api.ImportSpec{Entity: "contact"}, "external_id,last_name\nC,Costa\n")
		if servertest.AwaitJob(t, leader.Jobs(), job.ID); !leader.HasJobData(t, "Quintanilha") {
			t.Fatal("the leader does not have the old name")
		}
		_, err := leader.Client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked"})
		if must(t, errors.Join(err, leader.Jobs().Purge(ctx))); leader.HasJobData(t, "Quintanilha") {
			t.Error("the leader has the old name after its purge")
		}
		m.Kill(slices.Index(m.Nodes[:], holder))
		if err := leader.Jobs().Purge(ctx); crm.CodeOf(err) != crm.CodeUnavailable {
			t.Errorf("purge without the holder: got %v, want unavailable", err)
		}
	})
}

// A job whose blobs the remaining masters have lost cannot be purged, but it can be removed.
func TestTakeover_RemoveWithoutHolder(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, ctx := servertest.NewTrio(t), t.Context()
		job := startAccountImport(t, m.Nodes[2].Client, 2500)
		m.Kill(2)
		for _, n := range m.Nodes[:2] {
			for _, id := range n.StoredBlobs(t) {
				must(t, n.Blobs().Delete(ctx, id))
			}
		}
		awaitQueued(t, m.Nodes[0], "import", api.QueuedFailed)
		if err := m.Nodes[0].Jobs().Purge(ctx); crm.CodeOf(err) != crm.CodeUnavailable {
			t.Errorf("got %v, want unavailable", err)
		}
		must(t, errors.Join(m.Nodes[0].Client.Jobs().Remove(ctx, job.ID), m.Nodes[0].Jobs().Purge(ctx)))
	})
}

// blockBlobs keeps a node from storing blobs, by putting a file in place of a directory.
func blockBlobs(t *testing.T, s config.Settings) {
	must(t, errors.Join(os.MkdirAll(s.DataPath("blobs"), 0o700), os.WriteFile(s.DataPath("blobs", "partial"), nil, 0o600)))
}

func TestJobQueue_AtAnOfflineBranch(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		master.Stop()
		branch.AwaitConnected(t, false)
		_, err := branch.Client.Jobs().Await(t.Context(), startAccountImport(t, branch.Client, 5).ID, api.MaxWait)
		must(t, err)
		job := awaitQueued(t, branch, "import", api.QueuedWaiting)
		if *job.Progress != (api.QueuedJobProgress{Done: 5, Total: 5}) {
			t.Errorf("got progress %+v, want 5 of 5", job.Progress)
		}
		must(t, branch.Client.Jobs().Cancel(t.Context(), job.ID))
		awaitQueued(t, branch, "import", api.QueuedCanceled)
		must(t, branch.Client.Jobs().Retry(t.Context(), job.ID))
		servertest.Start(t, master.Settings)
		awaitQueued(t, branch, "import", api.QueuedDone)
	})
}

// An upload survives a collection, reaches no other node, and is deleted with its job.
func TestImport_UploadStaysAtItsNode(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		for _, n := range []*servertest.Node{branch, hq} {
			job, err := n.Client.Imports().Upload(t.Context(), "file.csv", strings.NewReader("name\nInitech Holdings\n"))
			must(t, errors.Join(err, branch.Blobs().Collect(t.Context()), hq.Blobs().Collect(t.Context())))
			<-time.After(30 * time.Second)
			if own, all := len(n.StoredBlobs(t)), len(hq.StoredBlobs(t))+len(branch.StoredBlobs(t)); own != 1 || all != 1 {
				t.Errorf("the %s has %d of %d copies, want the only one", n.Identity().Role, own, all)
			}
			servertest.WantNoLeaks(t, n.Settings.DataPath("blobs"), "Initech Holdings")
			if must(t, n.Client.Jobs().Remove(t.Context(), job.ID)); len(n.StoredBlobs(t)) != 0 {
				t.Errorf("the %s kept the upload of a removed job", n.Identity().Role)
			}
		}
	})
}

// feedCursor returns the end of the change feed.
func feedCursor(t *testing.T, n *servertest.Node) string {
	page, err := n.Client.Events().Page(t.Context(), client.EventQuery{After: api.CursorNow})
	must(t, err)
	return page.Next
}

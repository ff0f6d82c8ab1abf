package server

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/store"
)

// A masterTrio is three voting masters, of which one can be cut off from the others.
type masterTrio struct {
	t        *testing.T
	nodes    [3]*testNode
	settings [3]config.Settings

	mu       sync.Mutex
	isolated int           // index; -1: none
	conns    [3][]net.Conn // from and to each master
}

func newMasterTrio(t *testing.T) *masterTrio {
	m := &masterTrio{t: t, isolated: -1}
	for i := range m.settings {
		m.settings[i] = newTestSettings(t, filepath.Join(t.TempDir(), "hq"))
	}
	_, err := Init(t.Context(), InitOptions{Settings: m.settings[0], Site: "hq"}, testEnv)
	must(t, err)
	m.start(0)
	for i := 1; i < len(m.nodes); i++ {
		token, err := m.nodes[0].api.JoinTokens().Create(t.Context(), "hq", "master", time.Hour)
		must(t, err)
		_, err = Join(t.Context(), m.settings[i], auth.RoleMaster, token.Token, testEnv)
		must(t, err)
		m.start(i)
	}
	eventually(t, func() error {
		if health, err := m.nodes[0].master.Health(t.Context()); health.FailureTolerance != 1 {
			return fmt.Errorf("got %+v, %v, want three voters", health, err)
		}
		return nil
	})
	return m
}

func (m *masterTrio) start(from int) {
	env, dial := testEnv, testEnv.Dial
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		to := slices.IndexFunc(m.settings[:], func(s config.Settings) bool { return addr == s.Listen.Raft || addr == s.Listen.Sync })
		if err != nil || to < 0 {
			return conn, err
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.isolated == from || m.isolated == to {
			return nil, errors.Join(errors.New("partitioned"), conn.Close())
		}
		m.conns[from], m.conns[to] = append(m.conns[from], conn), append(m.conns[to], conn)
		return conn, nil
	}
	m.nodes[from] = startNodeWithEnv(m.t, m.settings[from], env)
	eventually(m.t, m.nodes[from].app.Ready)
	eventually(m.t, m.nodes[from].keys.CheckCanEncrypt)
}

// isolate cuts off one master, or none if i is -1.
func (m *masterTrio) isolate(i int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isolated = i; i >= 0 {
		for _, conn := range m.conns[i] {
			conn.Close()
		}
	}
}

// kill stops a master without letting it send anything more.
func (m *masterTrio) kill(i int) {
	m.isolate(i)
	m.nodes[i].stop()
	m.isolate(-1)
}

func (m *masterTrio) leader() int {
	return slices.IndexFunc(m.nodes[:], func(n *testNode) bool { return n.master.Leading() })
}

func (n *testNode) countRecords(t *testing.T, entity string) (count int) {
	_, err := n.backend().Read(t.Context(), app.Local, func(rd *store.Reader) error {
		for _, err := range rd.Scan(rd.Schema().Entity(entity)) {
			must(t, err)
			count++
		}
		return nil
	})
	must(t, err)
	return count
}

// awaitRecords returns as soon as the node has more than count records.
func (n *testNode) awaitRecords(t *testing.T, entity string, count int) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for tick := time.Tick(time.Millisecond / 2); n.countRecords(t, entity) <= count; <-tick {
		must(t, ctx.Err())
	}
}

func (n *testNode) awaitQueued(t *testing.T, kind string, state api.QueuedJobState) (job api.QueuedJob) {
	t.Helper()
	eventually(t, func() error {
		page, err := n.api.JobQueue().List(t.Context(), client.JobQuery{State: state})
		for _, job = range page.Items {
			if job.Kind == kind {
				return nil
			}
		}
		return fmt.Errorf("got %+v, %v, want a %s %s; jobs: %+v", page.Items, err, state, kind, n.jobs.List())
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
func wantTakenOver(t *testing.T, at, from *testNode, kind string, rows int) {
	t.Helper()
	job := at.awaitQueued(t, kind, api.QueuedDone)
	if *job.Progress != (api.QueuedJobProgress{Done: rows, Total: rows}) || job.Attempts[len(job.Attempts)-1].Node == from.id.Node {
		t.Errorf("got %+v and %+v, want %d rows finished by another master", job.Progress, job.Attempts, rows)
	}
}

// wantEvents checks that each of n accounts has exactly one event of a type, by the given actor.
func wantEvents(t *testing.T, at *testNode, cursor, eventType, actor string, n int) {
	t.Helper()
	seen := map[string]bool{}
	for {
		page, err := at.api.Events().Page(t.Context(), client.EventQuery{After: cursor, Limit: 1000})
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
	inVirtualTime(t, func(t *testing.T) {
		const rows = 3000 // two batches
		m, ctx := newMasterTrio(t), t.Context()
		_, err := m.nodes[0].api.JobQueue().Pause(ctx)
		must(t, err)
		cursor := newFeedReader(t, m.nodes[0].api).cursor
		job := startAccountImport(t, m.nodes[0].api, rows)
		m.nodes[0].awaitRecords(t, "account", 1700)
		m.kill(0)
		if n := m.nodes[1].countRecords(t, "account"); n == rows-2 {
			t.Fatal("the import was not interrupted")
		}
		if !hasJobData(t, m.nodes[1], "T2000,T2000,old") && !hasJobData(t, m.nodes[2], "T2000,T2000,old") {
			t.Fatal("no other master has the upload")
		}
		wantNoLeaks(t, m.settings[1].DataPath("blobs"), "Rejected Ltd", "T2000,T2000,old")
		wantTakenOver(t, m.nodes[1], m.nodes[0], "import", rows)
		for _, s := range m.settings[1:] {
			wantNoLeaks(t, s.DataPath("jobs"), "Rejected Ltd", "T2000,T2000,old")
		}

		m.start(0)
		for _, n := range m.nodes {
			got, want := awaitJob(t, n.jobs, job.ID), api.JobCounts{Created: rows - 2, Failed: 2}
			wantJob(t, n.jobs, got, api.JobDone, want, "2 invalid", fmt.Sprint(rows+1, " invalid"))
			eventually(t, func() error { // the holder first waits for a majority to know that the job is done
				if hasJobData(t, n, "T2000,T2000,old") {
					return fmt.Errorf("node %d still has the upload", n.id.Node)
				}
				return nil
			})
		}
		wantEvents(t, m.nodes[1], cursor, "created", job.Actor, rows-2)

		_, err = m.nodes[0].api.Jobs().Control(ctx, job.ID, "undo")
		must(t, err)
		if got := awaitJob(t, m.nodes[0].jobs, job.ID); got.State != api.JobUndone || *got.Undo != (api.ImportUndoResult{Deleted: rows - 2}) {
			t.Errorf("got %s with %+v, want the rows of both holders deleted", got.State, got.Undo)
		}
		must(t, m.nodes[0].api.Jobs().Remove(ctx, job.ID))
		for _, n := range m.nodes {
			eventually(t, func() error {
				if left, _ := os.ReadDir(n.settings.DataPath("jobs")); len(left)+countBlobs(t, n) > 0 {
					return fmt.Errorf("node %d still has %v and %v", n.id.Node, left, storedBlobs(t, n))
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
	inVirtualTime(t, func(t *testing.T) {
		const rows = 1800
		m := newMasterTrio(t)
		awaitJob(t, m.nodes[0].jobs, startAccountImport(t, m.nodes[0].api, rows+2).ID)
		// A partitioned holder keeps running, and sends its remaining edits when it comes back.
		for round, fault := range []struct{ begin, end func(int) }{{m.kill, m.start}, {m.isolate, func(int) { m.isolate(-1) }}} {
			leader, i := m.nodes[m.leader()], (m.leader()+1)%3
			catchUp(t, m.nodes[i])
			cursor, parts, reviews := newFeedReader(t, leader.api).cursor, leader.countRecords(t, "mass_update_part"), leader.countRecords(t, "review")
			job, err := m.nodes[i].jobs.StartMass(t.Context(), app.Caller{Actor: "test"}, api.MassUpdate{
				Verb:   api.MassPatch,
				Entity: "account",
				Filter: `name.startsWith("T")`,
				Set:    setField("description", fmt.Sprint(round)),
			})
			must(t, err)
			m.nodes[i].awaitRecords(t, "mass_update_part", parts)
			fault.begin(i)
			if leader.countRecords(t, "mass_update_part") == parts+rows/100 {
				t.Fatal("the mass update was not interrupted")
			}
			awaitJob(t, leader.jobs, job.ID)
			fault.end(i)
			for _, n := range m.nodes {
				wantMassUpdate(t, awaitJob(t, n.jobs, job.ID), api.JobDone, api.JobCounts{Updated: rows})
			}
			wantTakenOver(t, leader, m.nodes[i], "mass_update", rows)
			wantEvents(t, leader, cursor, "updated", "test", rows)
			if edits, items := leader.countRecords(t, "mass_update_part")-parts, leader.countRecords(t, "review")-reviews; edits != rows/100 || items != 0 {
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
	inVirtualTime(t, func(t *testing.T) {
		m, ctx := newMasterTrio(t), t.Context()
		blockBlobs(t, m.settings[0])
		job := startAccountImport(t, m.nodes[1].api, 2500)
		id := m.nodes[0].awaitQueued(t, "import", api.QueuedWaiting).ID
		must(t, m.nodes[0].api.JobQueue().Cancel(ctx, id))
		m.nodes[2].awaitQueued(t, "import", api.QueuedCanceled)
		m.kill(1)
		must(t, os.Remove(m.settings[0].DataPath("blobs", "partial")))
		eventually(t, func() error { return m.nodes[0].api.JobQueue().Retry(ctx, id) })
		wantTakenOver(t, m.nodes[0], m.nodes[1], "import", 2500)
		wantJob(t, m.nodes[0].jobs, awaitJob(t, m.nodes[0].jobs, job.ID), api.JobDone, api.JobCounts{Created: 2498, Failed: 2}, "2 invalid", "2501 invalid")
	})
}

func TestTakeover_FailsWithoutFiles(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		m, ctx := newMasterTrio(t), t.Context()
		for _, s := range m.settings[:2] {
			blockBlobs(t, s)
		}
		job, err := m.nodes[2].api.Imports().Upload(ctx, "file.csv", strings.NewReader("name\nAcme\n"))
		must(t, err)
		if _, err = m.nodes[2].jobs.Start(ctx, job.ID, app.Caller{Actor: "test"}, accountImport, false); crm.CodeOf(err) != crm.CodeTimeout {
			t.Fatalf("start without a copy: got %v, want timeout", err)
		}
		m.kill(2)
		m.nodes[0].awaitQueued(t, "import", api.QueuedFailed)
		must(t, os.Remove(m.settings[0].DataPath("blobs", "partial")))
		m.start(2)
		wantJob(t, m.nodes[0].jobs, awaitJob(t, m.nodes[0].jobs, job.ID), api.JobDone, api.JobCounts{Created: 1})
	})
}

// An erasure reaches every copy of a job, including that of a master that was down.
func TestTakeover_ErasureReachesCopies(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		m, ctx := newMasterTrio(t), t.Context()
		contact := m.nodes[2].mustCreate(t, "contact", api.Fields{"last_name": "Quintanilha", "external_id": "C"})
		const rows = "external_id,last_name,points\nC,Costa,1\nD,Quintanilha,Quintanilha\n"
		job := importCSV(t, m.nodes[2].jobs, api.ImportSpec{Entity: "contact"}, rows)
		if !job.HasFailedRows {
			t.Fatalf("got %+v, want a failed row", job)
		}
		for _, n := range m.nodes {
			eventually(t, func() error {
				if !hasJobData(t, n, "Quintanilha") {
					return fmt.Errorf("node %d does not have the old name", n.id.Node)
				}
				return nil
			})
		}
		m.kill(2)
		eventually(t, func() error {
			if !m.nodes[0].jobs.Holds(job.ID) && !m.nodes[1].jobs.Holds(job.ID) {
				return errors.New("the job has no holder")
			}
			return nil
		})
		_, err := m.nodes[0].api.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked"})
		must(t, err)
		m.start(2)
		for _, n := range m.nodes {
			eventually(t, func() error {
				if hasJobData(t, n, "Quintanilha") {
					return fmt.Errorf("node %d still has the old name", n.id.Node)
				}
				return nil
			})
		}
	})
}

// A master that does not hold a job acknowledges an erasure only when its blobs no longer have the person's data.
func TestTakeover_PurgeWaitsForTheHolder(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		m, ctx := newMasterTrio(t), t.Context()
		leader, holder := m.nodes[m.leader()], m.nodes[(m.leader()+1)%3]
		contact := holder.mustCreate(t, "contact", api.Fields{"last_name": "Quintanilha", "external_id": "C"})
		job := importCSV(t, holder.jobs, api.ImportSpec{Entity: "contact"}, "external_id,last_name\nC,Costa\n")
		if awaitJob(t, leader.jobs, job.ID); !hasJobData(t, leader, "Quintanilha") {
			t.Fatal("the leader does not have the old name")
		}
		_, err := leader.api.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked"})
		if must(t, errors.Join(err, leader.jobs.Purge(ctx))); hasJobData(t, leader, "Quintanilha") {
			t.Error("the leader has the old name after its purge")
		}
		m.kill(slices.Index(m.nodes[:], holder))
		if err := leader.jobs.Purge(ctx); crm.CodeOf(err) != crm.CodeUnavailable {
			t.Errorf("purge without the holder: got %v, want unavailable", err)
		}
	})
}

// A job whose blobs the remaining masters have lost cannot be purged, but it can be removed.
func TestTakeover_RemoveWithoutHolder(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		m, ctx := newMasterTrio(t), t.Context()
		job := startAccountImport(t, m.nodes[2].api, 2500)
		m.kill(2)
		for _, n := range m.nodes[:2] {
			for _, id := range storedBlobs(t, n) {
				must(t, n.blobs.Delete(ctx, id))
			}
		}
		m.nodes[0].awaitQueued(t, "import", api.QueuedFailed)
		if err := m.nodes[0].jobs.Purge(ctx); crm.CodeOf(err) != crm.CodeUnavailable {
			t.Errorf("got %v, want unavailable", err)
		}
		must(t, errors.Join(m.nodes[0].api.Jobs().Remove(ctx, job.ID), m.nodes[0].jobs.Purge(ctx)))
	})
}

// blockBlobs keeps a node from storing blobs, by putting a file in place of a directory.
func blockBlobs(t *testing.T, s config.Settings) {
	must(t, errors.Join(os.MkdirAll(s.DataPath("blobs"), 0o700), os.WriteFile(s.DataPath("blobs", "partial"), nil, 0o600)))
}

// hasJobData reports whether text is in the plaintext of a node's job files or blobs.
func hasJobData(t *testing.T, n *testNode, text string) bool {
	_, key, err := n.keys.FileKey(0)
	must(t, err)
	block, _ := aes.NewCipher(key[:])
	paths, _ := filepath.Glob(n.settings.DataPath("jobs", "*", "*"))
	for _, id := range storedBlobs(t, n) {
		paths = append(paths, testFile{ID: id}.path(n))
	}
	return slices.ContainsFunc(paths, func(path string) bool {
		b, _ := os.ReadFile(path) // it may have been removed
		if strings.HasPrefix(string(b), "\x00tpj") {
			cipher.NewCTR(block, slices.Concat(b[8:16], make([]byte, 8))).XORKeyStream(b[16:], b[16:])
		}
		return strings.Contains(string(b), text)
	})
}

func TestJobQueue_AtAnOfflineBranch(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		master.stop()
		waitConnected(t, branch, false)
		_, err := branch.api.Jobs().Await(t.Context(), startAccountImport(t, branch.api, 5).ID, api.MaxWait)
		must(t, err)
		job := branch.awaitQueued(t, "import", api.QueuedWaiting)
		if *job.Progress != (api.QueuedJobProgress{Done: 5, Total: 5}) {
			t.Errorf("got progress %+v, want 5 of 5", job.Progress)
		}
		must(t, branch.api.JobQueue().Cancel(t.Context(), job.ID))
		branch.awaitQueued(t, "import", api.QueuedCanceled)
		must(t, branch.api.JobQueue().Retry(t.Context(), job.ID))
		startNode(t, master.settings)
		branch.awaitQueued(t, "import", api.QueuedDone)
	})
}

func countBlobs(t *testing.T, n *testNode) (count int) {
	t.Helper()
	for _, err := range n.blobs.Store().List(t.Context()) {
		must(t, err)
		count++
	}
	return count
}

// An upload survives a collection, reaches no other node, and is deleted with its job.
func TestImport_UploadStaysAtItsNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		for _, n := range []*testNode{branch, hq} {
			job, err := n.api.Imports().Upload(t.Context(), "file.csv", strings.NewReader("name\nInitech Holdings\n"))
			must(t, errors.Join(err, branch.blobs.Collect(t.Context()), hq.blobs.Collect(t.Context())))
			<-time.After(30 * time.Second)
			if own, all := countBlobs(t, n), countBlobs(t, hq)+countBlobs(t, branch); own != 1 || all != 1 {
				t.Errorf("the %s has %d of %d copies, want the only one", n.id.Role, own, all)
			}
			wantNoLeaks(t, n.settings.DataPath("blobs"), "Initech Holdings")
			if must(t, n.api.Jobs().Remove(t.Context(), job.ID)); countBlobs(t, n) != 0 {
				t.Errorf("the %s kept the upload of a removed job", n.id.Role)
			}
		}
	})
}

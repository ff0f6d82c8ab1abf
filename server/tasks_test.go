package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// awaitJob waits for a job of a kind in a state, and returns the latest.
func (n *testNode) awaitJob(t *testing.T, kind string, state api.QueuedJobState) api.QueuedJob {
	t.Helper()
	var page api.QueuedJobList
	eventually(t, func() (err error) {
		if page, err = n.api.JobQueue().List(t.Context(), client.JobQuery{Kind: kind, State: state}); err == nil && len(page.Items) == 0 {
			err = fmt.Errorf("no %s job is %s", kind, state)
		}
		return err
	})
	return page.Items[0]
}

// passTime lets virtual time pass.
func passTime(d time.Duration) { <-time.After(d) }

// newScheduleTest returns a stopped master with a daily report for each address, and a function that starts it 35 days
// later, when a contact has also expired.
func newScheduleTest(t *testing.T, sink *smtpsink.Sink, to ...string) (m *testNode, startLater func() *testNode) {
	s, _ := newStoppedMaster(t)
	m = startNode(t, s)
	eventually(t, m.app.Ready)
	m.setMailServer(t, sink.Addr, "crm@example.com")
	m.mustCreate(t, "contact", api.Fields{"last_name": "Silva"})
	m.mustCreate(t, "retention_rule", api.Fields{"name": "Old", "entity": "contact", "months": 1, "action": "delete", "active": true})
	for _, name := range to {
		report := m.mustCreate(t, "saved_report", api.Fields{"name": name, "entity": "account", "measure": "count"})
		m.mustCreate(t, "report_schedule", api.Fields{"report": report, "every": "day", "hour": 12, "to": name + "@example.com", "format": "csv"})
	}
	m.stop()
	return m, func() *testNode {
		env := testEnv
		env.Now = func() time.Time { return time.Now().AddDate(0, 0, 35) }
		return startNodeWithEnv(t, m.settings, env)
	}
}

func TestTasks_QueueNothingWithoutWork(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	inVirtualTime(t, func(t *testing.T) {
		m, _ := newScheduleTest(t, sink, "ana")
		m = startNode(t, m.settings)
		eventually(t, m.app.Ready)
		m.mustCreate(t, "service_level", api.Fields{"code": "standard", "respond_minutes": 60})
		m.mustCreate(t, "case", api.Fields{"subject": "Late"})
		passTime(2 * time.Minute)
		if page, err := m.api.JobQueue().List(t.Context(), client.JobQuery{}); err != nil || len(page.Items) > 0 {
			t.Errorf("got %+v, %v, want no jobs", page.Items, err)
		}
	})
}

func TestTasks_ReportIsRetriedOnlyIfCertainlyUnsent(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	inVirtualTime(t, func(t *testing.T) {
		_, startLater := newScheduleTest(t, sink, "ana", "later", "silent")
		m := startLater()
		must(t, m.api.JobQueue().Retry(t.Context(), m.awaitJob(t, "report", api.QueuedFailed).ID))
		passTime(2 * time.Minute)
		for state, want := range map[api.QueuedJobState]string{api.QueuedDone: "ana 1", api.QueuedWaiting: "later 3", api.QueuedFailed: "silent 2"} {
			if j := m.awaitJob(t, "report", state); fmt.Sprint(j.GroupName, " ", len(j.Attempts)) != want {
				t.Errorf("got %+v, want the name and attempts %s", j, want)
			}
		}
		if n := sink.UnreadCount(); n != 2 {
			t.Errorf("got %d emails, want 2", n)
		}
	})
}

func TestTasks_ReportWithoutAMailServerShowsWhy(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	inVirtualTime(t, func(t *testing.T) {
		m, startLater := newScheduleTest(t, sink, "ana")
		m = startNode(t, m.settings)
		eventually(t, m.app.Ready)
		_, err := m.api.Company().RemoveMailServer(t.Context())
		must(t, err)
		m.stop()
		m = startLater()
		passTime(20 * time.Second)
		if j := m.awaitJob(t, "report", api.QueuedWaiting); !strings.Contains(fmt.Sprint(j.Attempts), "not configured") {
			t.Errorf("got %+v, want an error about the mail settings", j)
		}
	})
}

func TestTasks_LeaveABranchItsOwnReports(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		master.setMailServer(t, sink.Addr, "crm@example.com")
		report := branch.mustCreate(t, "saved_report", api.Fields{"name": "Accounts", "entity": "account", "measure": "count"})
		schedule := api.Fields{
			"report": report, "every": "day", "hour": 1,
			"to": "ana@example.com", "format": "csv", "node": branch.id.Node,
		}
		_, err := branch.api.Records().Create(t.Context(), "report_schedule", schedule, client.Wait(10*time.Second))
		must(t, err)
		master.stop()
		branch.stop()
		passTime(25 * time.Hour)
		for wantEmails, n := range []*testNode{master, branch} {
			n = startNode(t, n.settings)
			if passTime(2 * time.Minute); sink.UnreadCount() != wantEmails {
				t.Errorf("the %s alone sent %d emails, want %d", n.id.Role, sink.UnreadCount(), wantEmails)
			}
			n.stop()
		}
		master = startNode(t, master.settings)
		eventually(t, master.app.Ready)
		_, err = master.api.Company().SetMailServer(t.Context(), api.MailServerInput{MailServer: api.MailServer{Server: sink.Addr, From: "crm@example.com"}})
		must(t, err)
		if passTime(2 * time.Minute); sink.UnreadCount() != 2 {
			t.Error("the master did not take over from a branch that may not use the mail server")
		}
	})
}

func TestTasks_RunWithoutHTTP(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	inVirtualTime(t, func(t *testing.T) {
		_, startLater := newScheduleTest(t, sink, "ana")
		testEnv.NoHTTP = true
		startLater()
		if passTime(20 * time.Second); sink.UnreadCount() != 1 {
			t.Error("the report was not sent")
		}
	})
}

func TestTasks_RecoveryHoldsOnlyOutboundWork(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	inVirtualTime(t, func(t *testing.T) {
		m, startLater := newScheduleTest(t, sink, "ana", "rui")
		_, err := recovery.Promote(t.Context(), m.settings, testEnv)
		must(t, err)
		m = startLater()
		m.awaitJob(t, "retention", api.QueuedDone)
		must(t, m.api.JobQueue().Cancel(t.Context(), m.awaitJob(t, "report", api.QueuedWaiting).ID))
		if passTime(2 * time.Minute); sink.UnreadCount() > 0 {
			t.Fatal("a report was sent while the queue was paused")
		}
		_, err = m.api.JobQueue().Resume(t.Context())
		must(t, err)
		if passTime(2 * time.Minute); sink.UnreadCount() != 1 {
			t.Errorf("got %d emails, want only the one that was not canceled", sink.UnreadCount())
		}
	})
}

// A deposableMaster is a master whose leadership a test can end.
type deposableMaster struct {
	queue.Masters
	deposed atomic.Bool
}

func (m *deposableMaster) Leading() bool { return !m.deposed.Load() }

func TestJobQueue_InterruptsAttempts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s, _ := newStoppedMaster(t)
		m := startNode(t, s)
		masters := &deposableMaster{Masters: m.master}
		var running atomic.Int32
		scan := func(context.Context, *app.Call) ([]queue.Work, error) {
			return []queue.Work{{Key: "first"}, {Key: "second"}}, nil
		}
		runner := queue.NewRunner(m.app, masters)
		runner.AddTasks(queue.Task{Kind: "test", NewScanner: func() queue.Scanner { return scan }, Run: func(ctx context.Context, _ *queue.Attempt) error {
			running.Add(1)
			<-ctx.Done()
			running.Add(-1)
			return errors.New("interrupted")
		}})
		var wg sync.WaitGroup
		wg.Go(func() { _ = runner.Run(t.Context()) })
		t.Cleanup(wg.Wait)
		wantRunning := func(want int32) {
			t.Helper()
			if passTime(20 * time.Second); running.Load() != want {
				t.Fatalf("%d jobs are running, want %d", running.Load(), want)
			}
		}
		wantRunning(2)
		masters.deposed.Store(true)
		wantRunning(0)
		masters.deposed.Store(false)
		wantRunning(2)
		for range 2 {
			must(t, m.api.JobQueue().Cancel(t.Context(), m.awaitJob(t, "test", api.QueuedWaiting).ID))
		}
		wantRunning(0)
	})
}

func TestJobQueue_SuspendsAJobAfterCrashes(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s, _ := newStoppedMaster(t)
		var starts atomic.Int32
		scan := func(context.Context, *app.Call) ([]queue.Work, error) { return []queue.Work{{Key: "only"}}, nil }
		task := queue.Task{Kind: "test", NewScanner: func() queue.Scanner { return scan }}
		task.Run = func(ctx context.Context, _ *queue.Attempt) error {
			starts.Add(1)
			<-ctx.Done()
			return ctx.Err()
		}
		run := func(then func(*testNode)) {
			m := startNode(t, s)
			defer m.stop()
			runner := queue.NewRunner(m.app, m.master)
			runner.AddTasks(task)
			runner.AddService(func(context.Context, *app.App) { panic("test") })
			ctx, cancel := context.WithCancel(t.Context())
			var wg sync.WaitGroup
			defer wg.Wait()
			defer cancel()
			wg.Go(func() { _ = runner.Run(ctx) })
			passTime(20 * time.Second)
			then(m)
		}
		for range 3 {
			run(func(*testNode) {}) // a clean stop does not count
			var atCrash []byte
			run(func(*testNode) { atCrash, _ = os.ReadFile(s.Path("crashes")) })
			must(t, os.WriteFile(s.Path("crashes"), atCrash, 0o600))
		}
		m := startNode(t, s) // it does not have the task, like a follower
		passTime(20 * time.Second)
		m.stop()
		must(t, os.Remove(s.Path("crashes"))) // the next leader has only the replicated state
		starts.Store(0)
		run(func(m *testNode) {
			job := m.awaitJob(t, "test", api.QueuedWaiting)
			if starts.Load() != 0 || len(job.Attempts) != 1 || !strings.Contains(job.Attempts[0].Error, "suspended") {
				t.Fatalf("the job %+v started %d times, want only a suspension", job, starts.Load())
			}
			alerts, _, err := m.api.Records().Page(t.Context(), "review", client.Query{Filter: `code == "work_suspended"`})
			if must(t, err); len(alerts.Items) != 1 {
				t.Errorf("got %d alerts, want 1", len(alerts.Items))
			}
			must(t, m.api.JobQueue().Retry(t.Context(), job.ID))
			if passTime(5 * time.Second); starts.Load() != 1 {
				t.Error("a retry did not resume the job")
			}
		})
	})
}

package queue_test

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
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// newScheduleTest returns a stopped master with a daily report for each address, and a function that starts it 35 days
// later, when a contact has also expired.
func newScheduleTest(t *testing.T, sink *smtpsink.Sink, to ...string) (m *servertest.Node, startLater func(...servertest.Option) *servertest.Node) {
	m = servertest.NewMaster(t)
	m.SetMailServer(t, sink.Addr, "crm@example.com")
	m.Create(t, "contact", api.Fields{"last_name": "Silva"})
	m.Create(t, "retention_rule", api.Fields{"name": "Old", "entity": "contact", "months": 1, "action": "delete", "active": true})
	for _, name := range to {
		report := m.Create(t, "saved_report", api.Fields{"name": name, "entity": "account", "measure": "count"})
		m.Create(t, "report_schedule", api.Fields{"report": report, "every": "day", "hour": 12, "to": name + "@example.com", "format": "csv"})
	}
	m.Stop()
	return m, func(options ...servertest.Option) *servertest.Node {
		must(t, os.RemoveAll(m.Settings.Path(datadir.ClockFile))) // or the downtime would need confirming
		later := servertest.WithClock(servertest.NewClock(time.Now().AddDate(0, 0, 35)))
		return servertest.Start(t, m.Settings, append(options, later)...)
	}
}

func TestTasks_QueueNothingWithoutWork(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, _ := newScheduleTest(t, sink, "ana")
		m = servertest.Start(t, m.Settings)
		servertest.Eventually(t, m.App().Ready)
		m.Create(t, "service_level", api.Fields{"code": "standard", "respond_minutes": 60})
		m.Create(t, "case", api.Fields{"subject": "Late"})
		servertest.PassTime(2 * time.Minute)
		if page, err := m.Client.Jobs().List(t.Context(), client.JobQuery{}); err != nil || len(page.Items) > 0 {
			t.Errorf("got %+v, %v, want no jobs", page.Items, err)
		}
	})
}

func TestTasks_ReportIsRetriedOnlyIfCertainlyUnsent(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	servertest.InVirtualTime(t, func(t *testing.T) {
		_, startLater := newScheduleTest(t, sink, "ana", "later", "silent")
		m := startLater()
		must(t, m.Client.Jobs().Retry(t.Context(), m.AwaitQueuedJob(t, "report", api.QueuedFailed).ID))
		servertest.PassTime(2 * time.Minute)
		for state, want := range map[api.QueuedJobState]string{api.QueuedDone: "ana 1", api.QueuedWaiting: "later 3", api.QueuedFailed: "silent 2"} {
			if j := m.AwaitQueuedJob(t, "report", state); fmt.Sprint(j.GroupName, " ", len(j.Attempts)) != want {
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
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, startLater := newScheduleTest(t, sink, "ana")
		m = servertest.Start(t, m.Settings)
		servertest.Eventually(t, m.App().Ready)
		_, err := m.Client.Company().RemoveMailServer(t.Context())
		must(t, err)
		m.Stop()
		m = startLater()
		servertest.PassTime(20 * time.Second)
		if j := m.AwaitQueuedJob(t, "report", api.QueuedWaiting); !strings.Contains(fmt.Sprint(j.Attempts), "not configured") {
			t.Errorf("got %+v, want an error about the mail settings", j)
		}
	})
}

func TestTasks_LeaveABranchItsOwnReports(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		master.SetMailServer(t, sink.Addr, "crm@example.com")
		report := branch.Create(t, "saved_report", api.Fields{"name": "Accounts", "entity": "account", "measure": "count"})
		schedule := api.Fields{
			"report": report, "every": "day", "hour": 1,
			"to": "ana@example.com", "format": "csv", "node": branch.Identity().Node,
		}
		_, err := branch.Client.Records().Create(t.Context(), "report_schedule", schedule, client.Wait(10*time.Second))
		must(t, err)
		master.Stop()
		branch.Stop()
		servertest.PassTime(25 * time.Hour)
		for wantEmails, n := range []*servertest.Node{master, branch} {
			n = servertest.Start(t, n.Settings)
			if servertest.PassTime(2 * time.Minute); sink.UnreadCount() != wantEmails {
				t.Errorf("the %s alone sent %d emails, want %d", n.Identity().Role, sink.UnreadCount(), wantEmails)
			}
			n.Stop()
		}
		master = servertest.Start(t, master.Settings)
		servertest.Eventually(t, master.App().Ready)
		_, err = master.Client.Company().SetMailServer(t.Context(), api.MailServerInput{MailServer: api.MailServer{Server: sink.Addr, From: "crm@example.com"}})
		must(t, err)
		if servertest.PassTime(2 * time.Minute); sink.UnreadCount() != 2 {
			t.Error("the master did not take over from a branch that may not use the mail server")
		}
	})
}

func TestTasks_RunWithoutHTTP(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	servertest.InVirtualTime(t, func(t *testing.T) {
		_, startLater := newScheduleTest(t, sink, "ana")
		startLater(func(_ *config.Settings, env *config.Env) { env.NoHTTP = true })
		if servertest.PassTime(20 * time.Second); sink.UnreadCount() != 1 {
			t.Error("the report was not sent")
		}
	})
}

func TestTasks_RecoveryHoldsOnlyOutboundWork(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, startLater := newScheduleTest(t, sink, "ana", "rui")
		_, err := recovery.Promote(t.Context(), m.Settings, servertest.Env())
		must(t, err)
		m = startLater()
		m.AwaitQueuedJob(t, "retention", api.QueuedDone)
		must(t, m.Client.Jobs().Cancel(t.Context(), m.AwaitQueuedJob(t, "report", api.QueuedWaiting).ID))
		if servertest.PassTime(2 * time.Minute); sink.UnreadCount() > 0 {
			t.Fatal("a report was sent while the queue was paused")
		}
		_, err = m.Client.Jobs().ResumeQueue(t.Context())
		must(t, err)
		if servertest.PassTime(2 * time.Minute); sink.UnreadCount() != 1 {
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
	servertest.InVirtualTime(t, func(t *testing.T) {
		m := servertest.NewMaster(t)
		masters := &deposableMaster{Masters: m.Master()}
		var running atomic.Int32
		scan := func(context.Context, *app.Call) ([]queue.Work, error) {
			return []queue.Work{{Key: "first"}, {Key: "second"}}, nil
		}
		runner := queue.NewRunner(m.App(), masters)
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
			if servertest.PassTime(20 * time.Second); running.Load() != want {
				t.Fatalf("%d jobs are running, want %d", running.Load(), want)
			}
		}
		wantRunning(2)
		masters.deposed.Store(true)
		wantRunning(0)
		masters.deposed.Store(false)
		wantRunning(2)
		for range 2 {
			must(t, m.Client.Jobs().Cancel(t.Context(), m.AwaitQueuedJob(t, "test", api.QueuedWaiting).ID))
		}
		wantRunning(0)
	})
}

func TestJobQueue_SuspendsAJobAfterCrashes(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		first := servertest.NewMaster(t)
		first.Stop()
		s := first.Settings
		var starts atomic.Int32
		scan := func(context.Context, *app.Call) ([]queue.Work, error) { return []queue.Work{{Key: "only"}}, nil }
		task := queue.Task{Kind: "test", NewScanner: func() queue.Scanner { return scan }}
		task.Run = func(ctx context.Context, _ *queue.Attempt) error {
			starts.Add(1)
			<-ctx.Done()
			return ctx.Err()
		}
		run := func(then func(*servertest.Node)) {
			m := servertest.Start(t, s)
			defer m.Stop()
			runner := queue.NewRunner(m.App(), m.Master())
			runner.AddTasks(task)
			runner.AddService(func(context.Context, *app.App) { panic("test") })
			ctx, cancel := context.WithCancel(t.Context())
			var wg sync.WaitGroup
			defer wg.Wait()
			defer cancel()
			wg.Go(func() { _ = runner.Run(ctx) })
			servertest.PassTime(20 * time.Second)
			then(m)
		}
		for range 3 {
			run(func(*servertest.Node) {}) // a clean stop does not count
			var atCrash []byte
			run(func(*servertest.Node) { atCrash, _ = os.ReadFile(s.Path("crashes")) })
			must(t, os.WriteFile(s.Path("crashes"), atCrash, 0o600))
		}
		m := servertest.Start(t, s) // it does not have the task, like a follower
		servertest.PassTime(20 * time.Second)
		m.Stop()
		must(t, os.Remove(s.Path("crashes"))) // the next leader has only the replicated state
		starts.Store(0)
		run(func(m *servertest.Node) {
			job := m.AwaitQueuedJob(t, "test", api.QueuedWaiting)
			if starts.Load() != 0 || len(job.Attempts) != 1 || !strings.Contains(job.Attempts[0].Error, "suspended") {
				t.Fatalf("the job %+v started %d times, want only a suspension", job, starts.Load())
			}
			alerts, _, err := m.Client.Records().Page(t.Context(), "review", client.Query{Filter: `code == "work_suspended"`})
			if must(t, err); len(alerts.Items) != 1 {
				t.Errorf("got %d alerts, want 1", len(alerts.Items))
			}
			must(t, m.Client.Jobs().Retry(t.Context(), job.ID))
			if servertest.PassTime(5 * time.Second); starts.Load() != 1 {
				t.Error("a retry did not resume the job")
			}
		})
	})
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

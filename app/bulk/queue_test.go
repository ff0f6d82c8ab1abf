package bulk_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// waitForAttempts waits until want attempts of a job have ended.
func (n *testNode) waitForAttempts(j *bulk.Jobs, id, want int) (job api.Job) {
	n.tb.Helper()
	admin := &app.Call{App: n.App(), Caller: app.Caller{Actor: "system"}}
	servertest.Eventually(n.tb, func() error {
		page, err := bulk.Service{Jobs: j}.List(n.tb.Context(), admin, queue.ListInput{Kind: api.JobKindImport})
		must(n.tb, err)
		for _, queued := range page.Items {
			if job = *queued.Bulk; job.ID == id && len(queued.Attempts) >= want {
				return nil
			}
		}
		return fmt.Errorf("got %+v, want %d attempts of job %d", page.Items, want, id)
	})
	return job
}

func TestQueue_BacksOffAndThenFails(t *testing.T) {
	servertest.InVirtualTime(t, testBackoff)
}

func testBackoff(t *testing.T) {
	node, clock := newTestNode(t), &servertest.ManualClock{Start: time.Now().Truncate(time.Second)}
	j, _ := node.startJobs(t.TempDir(), func(c *bulk.Config) { c.Now = clock.Now })
	node.beforeCommit = func() error { return &crm.Error{Code: crm.CodeUnavailable, Message: "cannot store Acme"} }
	q, admin := bulk.Service{Jobs: j}, &app.Call{App: node.App(), Caller: app.Caller{Actor: "system"}}
	only := func(state api.QueuedJobState) api.QueuedJob {
		t.Helper()
		page, err := q.List(t.Context(), admin, queue.ListInput{State: string(state)})
		if len(page.Items) != 1 {
			t.Fatalf("got %+v, %v, want one %s job", page, err, state)
		}
		return page.Items[0]
	}
	id := startImport(t, j, "external_id,name\nA,Acme\n", accountSpec)
	if job := node.waitForAttempts(j, id, 1); job.Error == nil || only(api.QueuedWaiting).Time.Sub(clock.Now()) != 5*time.Second {
		t.Errorf("got %+v, want an error and a retry in 5 s", job)
	}
	for n := 1; n < 7; n++ {
		node.waitForAttempts(j, id, n)
		clock.Advance(only(api.QueuedWaiting).Time.Sub(clock.Now()))
	}
	actor := node.waitForAttempts(j, id, 7).Actor
	var delays []time.Duration
	attempts := only(api.QueuedFailed).Attempts
	for i, a := range attempts[1:] {
		if delays = append(delays, a.At.Sub(attempts[i].At)); strings.Contains(a.Error, "Acme") {
			t.Errorf("the queue quotes a field value: %s", a.Error)
		}
	}
	if want := []time.Duration{5 * time.Second, time.Minute, 5 * time.Minute, 30 * time.Minute, 2 * time.Hour, 8 * time.Hour}; !slices.Equal(delays, want) {
		t.Errorf("got delays %v, want %v", delays, want)
	}

	in := bulk.RetryInput{Ref: bulk.Ref{Job: strconv.Itoa(id)}}
	_, err := q.Retry(t.Context(), admin, in)
	must(t, err)
	node.waitForAttempts(j, id, 8)
	only(api.QueuedWaiting)
	_, err = q.Cancel(t.Context(), admin, in.Ref)
	must(t, err)
	only(api.QueuedCanceled)

	node.beforeCommit = nil
	_, err = q.Retry(t.Context(), admin, in)
	must(t, err)
	if job := waitForJob(t, j, id); job.Actor != actor || *only(api.QueuedDone).Progress != (api.QueuedJobProgress{Done: 1, Total: 1}) {
		t.Errorf("got %+v, want one row imported as %s", job, actor)
	}
	if _, err = q.Retry(t.Context(), admin, in); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("retry of a finished import: got %v, want invalid", err)
	}
}

// A row of an interrupted batch is not applied again over a user's later edit.
func TestJobs_ResumeKeepsLaterEdits(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	dir, crashDir := t.TempDir(), filepath.Join(t.TempDir(), "jobs")
	j, stop := node.startJobs(dir)
	node.beforeCommit = func() error { return node.saveCrash(crashDir, dir) }
	id := waitForJob(t, j, startImport(t, j, "external_id,name\nA,Acme\nB,Bolt\n", accountSpec)).ID
	stop()
	node.beforeCommit = nil
	acme := node.accounts()["Acme"]
	rename := crm.Op{
		Kind:        crm.OpPatch,
		Entity:      acme.Entity,
		Record:      acme.ID,
		BaseVersion: crm.Version{Rev: acme.Cell(crm.FieldCreatedAt).Stamp.Rev},
		Cells:       []crm.Input{{Field: accountFieldID(node, "name"), Value: crm.TextValue("Apex")}},
	}
	node.edit(crm.Request{Actor: "bo", Ops: []crm.Op{rename}})
	j = node.startAfterCrash(crashDir)
	job, want := waitForJob(t, j, id), api.JobCounts{Created: 1, Failed: 1}
	if node.accounts()["Apex"] == nil || job.Counts != want || job.Failures[0].Code != crm.CodeConflict {
		t.Errorf("got %+v, want the edit kept and its row reported as a conflict", job)
	}
}

package bulk_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestJobs_OneList(t *testing.T) {
	n, ctx := servertest.NewStandalone(t), t.Context()
	_, manager := n.AddUser(t, "manager", "hq")
	n.ApplyWorkflow(t, `{name: ask, entity: lead, trigger: {type: created},
		steps: [{type: approval, to: ["role:manager"], subject: Keep}]}`)
	for _, actor := range []string{"system", "manager@example.com"} {
		servertest.ImportAs(t, n.Jobs(), actor, api.ImportSpec{Entity: "account"}, "name\n"+actor+"\n")
		lead := n.Create(t, "lead", api.Fields{"last_name": actor})
		servertest.AwaitRuns(t, n.Client, "lead", lead, "ask approval")
	}
	list := func(c *client.Client, limit int, cursor string) (names []string) {
		for {
			var page api.QueuedJobList
			must(t, c.Do(ctx, "GET", fmt.Sprintf("/api/v1/jobs?limit=%d&cursor=%s", limit, cursor), nil, &page))
			if len(page.Items) > limit {
				t.Errorf("got %d jobs, want at most %d", len(page.Items), limit)
			}
			for _, job := range page.Items {
				names = append(names, cmp.Or(job.GroupName, job.ID))
			}
			if cursor = page.Next; cursor == "" {
				return names
			}
		}
	}
	for limit := 1; limit <= 5; limit++ {
		if got, want := list(n.Client, limit, ""), []string{"2", "1", "ask", "ask"}; !slices.Equal(got, want) {
			t.Errorf("pages of %d: got %v, want %v", limit, got, want)
		}
	}
	if got := append(list(manager, 5, ""), list(manager, 5, "q")...); !slices.Equal(got, []string{"2"}) {
		t.Errorf("the manager sees %v, want only their import", got)
	}

	run := n.AwaitQueuedJob(t, "workflow", api.QueuedWaiting).ID
	for _, id := range []string{"1", run} {
		if job, err := n.Client.Jobs().Status(ctx, id); job.ID != id || err != nil {
			t.Errorf("status of job %s: got %+v, %v", id, job, err)
		}
		_, statusErr := manager.Jobs().Status(ctx, id)
		for _, err := range []error{statusErr, manager.Jobs().Cancel(ctx, id), manager.Jobs().Retry(ctx, id)} {
			if crm.CodeOf(err) != crm.CodeNotFound {
				t.Errorf("the manager uses job %s: got %v, want not found", id, err)
			}
		}
	}
	servertest.WantCode(t, manager.Jobs().TakeOver(ctx, 1), crm.CodeNotFound)
	_, err := manager.Jobs().Status(ctx, "2")
	must(t, err)
	must(t, n.Client.Jobs().Cancel(ctx, run))
	n.WantColumn(t, "activity", "done == true", "subject", "Keep")
}

func TestJobs_RetryAtADrainedNode(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		for _, n := range []*servertest.Node{master, branch} {
			repair := n.Wrap(servertest.BeforeEdit(n.Backend(), func() error { return errors.New("broken") }))
			job := servertest.ImportCSV(t, n.Jobs(), accountImport, "name\n"+n.Identity().Site+"\n")
			repair()
			synctest.Wait() // the node has applied its own record
			n.HTTP().Serving().ApplyNodeRecord(discovery.Node{Drain: discovery.Command{Rev: 1}})
			err := n.Client.Jobs().Retry(t.Context(), fmt.Sprint(job.ID))
			if n == branch {
				if !strings.Contains(fmt.Sprint(err), "tradepost node resume") {
					t.Errorf("at the branch: got %v, want the advice to resume it", err)
				}
				n.HTTP().Serving().ApplyNodeRecord(discovery.Node{})
				err = n.Client.Jobs().Retry(t.Context(), fmt.Sprint(job.ID))
			}
			must(t, err)
			servertest.WantJob(t, n.Jobs(), servertest.AwaitJob(t, n.Jobs(), job.ID), api.JobDone, api.JobCounts{Created: 1})
		}
	})
}

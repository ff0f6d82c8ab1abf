package bulk_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// twoBatchFile returns a file whose first batch creates 110 accounts in two edits. A repeated key ends that batch.
func twoBatchFile(keyPrefix string) string {
	var b strings.Builder
	b.WriteString("external_id,name\n")
	for i := range 111 {
		fmt.Fprintf(&b, "%s%d,Account %d\n", keyPrefix, i%110, i)
	}
	return b.String()
}

func (n *testNode) wantUndoDeletesAll(j *bulk.Jobs, id int) {
	n.tb.Helper()
	if got := len(n.accounts()); got != 110 {
		n.tb.Errorf("got %d accounts before the undo, want 110", got)
	}
	_, err := j.Undo(n.tb.Context(), id, app.Caller{Actor: "ana"})
	must(n.tb, err)
	got := *waitForJob(n.tb, j, id).Undo
	if left := len(n.accounts()); left != 0 || got != (api.ImportUndoResult{Deleted: 110}) {
		n.tb.Errorf("undo = %+v with %d accounts left, want 110 deleted and none left", got, left)
	}
}

func TestJobs_CancelCountsTheCurrentBatch(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	for i, n := range []*servertest.Node{branch, hq} {
		branch.Sync(t, hq)
		node := &testNode{Node: n, tb: t}
		j, _ := node.startJobs(t.TempDir())
		n.Wrap(servertest.BeforeEdit(n.Backend(), sync.OnceValue(func() error {
			_, err := j.Cancel(t.Context(), j.List()[0].ID)
			return err
		})))
		job := waitForJob(t, j, startImport(t, j, twoBatchFile(fmt.Sprint(i, "-")), accountSpec))
		if job.State != api.JobStopped || job.Error != nil || job.Counts.Created != 110 || job.Counts.Updated != 0 {
			t.Errorf("node %d: got %s, %v, %+v; want it canceled with 110 created", i, job.State, job.Error, job.Counts)
		}
		node.wantUndoDeletesAll(j, job.ID)
	}
}

func TestJobs_FailureCountsTheSavedRows(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	j, _ := node.startJobs(t.TempDir())
	limit := node.edits + 1
	node.beforeCommit = func() error {
		if node.edits >= limit {
			return errors.New("broken")
		}
		return nil
	}
	id := startImport(t, j, twoBatchFile("K"), accountSpec)
	for _, moreEdits := range []int{0, 1, 1} {
		job, want := waitForJob(t, j, id), api.JobCounts{Created: len(node.accounts())}
		if job.Error == nil || want.Created == 0 || job.Counts != want || job.Reconciliation[0].Counts != want {
			t.Errorf("got %+v and %+v, %v; want a failure with %+v", job.Counts, job.Reconciliation, job.Error, want)
		}
		limit += moreEdits
		_, err := j.Retry(t.Context(), id, app.Caller{Actor: "ana"})
		must(t, err)
	}
	servertest.WantJob(t, j, waitForJob(t, j, id), api.JobDone, api.JobCounts{Created: 110, Updated: 1})
}

// A lateEditNode fails its second edit after submitting it, and reports an earlier position until lateSeq is cleared.
type lateEditNode struct {
	app.Node
	edits, lateSeq atomic.Uint64
}

func (n *lateEditNode) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	receipt, err := n.Node.Commit(ctx, req)
	if n.edits.Add(1) == 2 {
		n.lateSeq.Store(uint64(receipt.Seq))
		err = errors.New("the edit is not readable yet")
	}
	return receipt, err
}

func (n *lateEditNode) Read(ctx context.Context, c crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	f, err := n.Node.Read(ctx, c, fn)
	if seq := n.lateSeq.Load(); seq != 0 {
		f.Seq = crm.Seq(seq - 1)
	}
	return f, err
}

func TestJobs_UndoRevertsEditsInFlight(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	late := &lateEditNode{Node: node.Backend()}
	j, _ := node.startJobs(t.TempDir(), node.through(late))
	job := waitForJob(t, j, startImport(t, j, twoBatchFile("K"), accountSpec))
	if job.State != api.JobStopped {
		t.Fatalf("job = %+v, want it stopped", job)
	}
	late.lateSeq.Store(0)
	node.wantUndoDeletesAll(j, job.ID)
}

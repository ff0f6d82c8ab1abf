package servertest

import (
	"crypto/aes"
	"crypto/cipher"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// ImportCSV runs an import until it is no longer active.
func ImportCSV(t testing.TB, j *bulk.Jobs, spec api.ImportSpec, content string) api.Job {
	t.Helper()
	return ImportAs(t, j, "test", spec, content)
}

// ImportAs is like [ImportCSV] for the given actor.
func ImportAs(t testing.TB, j *bulk.Jobs, actor string, spec api.ImportSpec, content string) api.Job {
	t.Helper()
	job, err := j.Upload(t.Context(), "file.csv", app.Caller{Actor: actor}, strings.NewReader(content))
	Must(t, err)
	_, err = j.Start(t.Context(), job.ID, app.Caller{Actor: actor}, spec, false)
	Must(t, err)
	job, err = j.Get(t.Context(), job.ID, time.Minute)
	Must(t, err)
	return job
}

// AwaitJob waits until a job has finished, which includes leaving the pending state.
func AwaitJob(t testing.TB, j *bulk.Jobs, id int) (job api.Job) {
	t.Helper()
	Eventually(t, func() (err error) {
		if job, err = j.Get(t.Context(), id, 0); err == nil && job.State.Unfinished() {
			err = fmt.Errorf("job %d is %s", id, job.State)
		}
		return err
	})
	return job
}

// WantJob checks the state and counts of a job, and its failed rows. Each element of failed is a line
// number and an error code, such as "3 not_found".
func WantJob(t testing.TB, j *bulk.Jobs, job api.Job, state api.JobState, counts api.JobCounts, failed ...string) {
	t.Helper()
	job.Counts.PossibleDuplicates = 0
	if job.State != state || job.Counts != counts {
		t.Errorf("job %d is %s with %+v (error %+v), want %s with %+v", job.ID, job.State, job.Counts, job.Error, state, counts)
	}
	_, rows, err := j.InvalidRows(t.Context(), job.ID, 0, 1000)
	Must(t, err)
	var got []string
	for _, row := range rows {
		got = append(got, fmt.Sprint(row.Line, " ", row.Code))
	}
	if !slices.Equal(got, failed) {
		t.Errorf("job %d: failed rows %+v, want %q", job.ID, rows, failed)
	}
}

// RunMassUpdate runs a mass update until it is no longer active.
func RunMassUpdate(t testing.TB, c *client.Client, m api.MassUpdate) api.Job {
	t.Helper()
	job, err := c.MassUpdates().Start(t.Context(), m)
	for err == nil && job.State.Active() {
		job, err = c.Jobs().Await(t.Context(), job.ID, time.Second)
	}
	Must(t, err)
	return job
}

// AwaitRuns waits until a record's runs are exactly the wanted ones, each as "workflow state step:result…" and sorted.
func AwaitRuns(t testing.TB, cl *client.Client, entity, id string, want ...string) (runs []api.WorkflowRun) {
	t.Helper()
	summary := func(r api.WorkflowRun) string {
		text := r.Workflow + " " + r.State
		for _, s := range r.Steps {
			text += " " + strings.TrimSuffix(s.Type+":"+s.Result, ":")
		}
		return text
	}
	Eventually(t, func() error {
		out, err := cl.WorkflowRuns().ForRecord(t.Context(), entity, id)
		runs = slices.SortedFunc(slices.Values(out.Runs), func(a, b api.WorkflowRun) int { return strings.Compare(summary(a), summary(b)) })
		if err != nil || !slices.EqualFunc(runs, want, func(r api.WorkflowRun, w string) bool { return summary(r) == w }) {
			return fmt.Errorf("got runs %+v, %v, want %q", runs, err, want)
		}
		return nil
	})
	return runs
}

// HasJobData reports whether text is in the plaintext of a node's job files or blobs.
func (n *Node) HasJobData(t testing.TB, text string) bool {
	_, key, err := n.Keys().FileKey(0)
	Must(t, err)
	block, _ := aes.NewCipher(key[:])
	paths, _ := filepath.Glob(n.Settings.DataPath("jobs", "*", "*"))
	for _, id := range n.StoredBlobs(t) {
		paths = append(paths, datadir.Blobs(n.Settings.Dir).Path(id))
	}
	return slices.ContainsFunc(paths, func(path string) bool {
		b, _ := os.ReadFile(path) // it may have been removed
		if strings.HasPrefix(string(b), "\x00tpj") {
			cipher.NewCTR(block, slices.Concat(b[8:16], make([]byte, 8))).XORKeyStream(b[16:], b[16:])
		}
		return strings.Contains(string(b), text)
	})
}

// ApplyWorkflow saves a workflow from its YAML definition.
func (n *Node) ApplyWorkflow(t testing.TB, text string) api.Workflow {
	t.Helper()
	w, err := n.Client.Workflows().Save(t.Context(), api.WorkflowSave{WorkflowSource: api.WorkflowSource{YAML: text}})
	Must(t, err)
	return w
}

// AwaitQueuedJob waits for a job of a kind in a state, and returns the latest.
func (n *Node) AwaitQueuedJob(t testing.TB, kind string, state api.QueuedJobState) api.QueuedJob {
	t.Helper()
	var page api.QueuedJobList
	Eventually(t, func() (err error) {
		if page, err = n.Client.Jobs().List(t.Context(), client.JobQuery{Kind: kind, State: state}); err == nil && len(page.Items) == 0 {
			err = fmt.Errorf("no %s job is %s", kind, state)
		}
		return err
	})
	return page.Items[0]
}

// AwaitQueuedJobs waits until the given number of jobs of a kind are in a state.
func (n *Node) AwaitQueuedJobs(t testing.TB, kind string, state api.QueuedJobState, want int) {
	t.Helper()
	Eventually(t, func() error {
		var page api.QueuedJobList
		err := n.Client.Do(t.Context(), "GET", "/api/v1/jobs?limit=1000&state="+string(state), nil, &page)
		if got := len(slices.DeleteFunc(page.Items, func(j api.QueuedJob) bool { return j.Kind != kind })); got != want || err != nil {
			return fmt.Errorf("got %d %s jobs of the kind %s, %v, want %d", got, state, kind, err, want)
		}
		return nil
	})
}

// WantRunError checks that the error of a workflow run contains want.
func WantRunError(t testing.TB, r api.WorkflowRun, want string) {
	t.Helper()
	if !strings.Contains(r.Error, want) {
		t.Errorf("run of %s: got the error %q, want %q", r.Workflow, r.Error, want)
	}
}

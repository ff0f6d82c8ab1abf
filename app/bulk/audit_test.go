package bulk_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

// An import writes an audit entry before each edit, and makes no edit that it cannot log. The entry has the
// time of the import, even if the file sets created_at.
func TestJobs_AreAudited(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	log := node.App().Env().Audit
	before := log.Head().Size
	node.beforeCommit = func() error {
		if log.Head().Size == before {
			t.Error("an edit was applied before its audit entry was written")
		}
		return nil
	}
	j, _ := node.startJobs(t.TempDir())
	start := time.Now().Truncate(time.Millisecond)
	id := startImport(t, j, "external_id,name,created_at\nA,Acme,2015-03-02T08:00:00Z\nB,Bolt,2015-03-02T08:00:00Z\n", accountSpec)
	if got := waitForJob(t, j, id); got.Counts.Created != 2 {
		t.Fatalf("job = %+v, want 2 created", got)
	}
	if got := node.accounts()["Acme"].Value(crm.FieldCreatedAt).Time(); got.Year() != 2015 {
		t.Errorf("created_at = %v, want the time in the file", got)
	}
	_, err := j.Undo(t.Context(), id, app.Caller{Actor: "ana"})
	must(t, err)
	waitForJob(t, j, id)
	must(t, log.Close())
	var actions []string
	for entry, err := range log.Read(audit.Query{Actor: "ana"}) {
		must(t, err)
		actions = append(actions, entry.Actor+" "+entry.Action)
		if entry.Time.Before(start) || entry.Time.After(time.Now()) {
			t.Errorf("%s is logged at %v, want a time since %v", entry.Action, entry.Time, start)
		}
		if len(entry.Records) != 2 {
			t.Errorf("%s of %d records, want 2", entry.Action, len(entry.Records))
		}
	}
	if len(actions) != 2 || actions[0] != "ana account.import" || actions[1] != "ana import.undo" {
		t.Errorf("audit log = %q", actions)
	}
	unaudited := startImport(t, j, "external_id,name\nC,Cog\n", accountSpec)
	if got := node.waitForAttempts(j, unaudited, 1); got.State != api.JobWaiting || got.Error.Code != audit.CodeUnavailable {
		t.Errorf("with the audit log closed: got state %s and error %+v, want waiting with audit_unavailable", got.State, got.Error)
	}
	if node.accounts()["Cog"] != nil {
		t.Error("an account was created without an audit entry")
	}
}

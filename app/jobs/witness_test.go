package jobs

import (
	"path/filepath"
	"testing"

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

// What an import edits is on record before it is edited, and nothing is edited that cannot be.
func TestJobs_AreWitnessed(t *testing.T) {
	private, _, err := note.GenerateKey(nil, "node-4.example")
	must(t, err)
	signer, err := note.NewSigner(private)
	must(t, err)
	dir := filepath.Join(t.TempDir(), "audit")
	log, err := audit.Open(audit.Config{Dir: dir, Signer: signer})
	must(t, err)
	o := newOffice(t)
	o.before = func() error {
		if log.Head().Size == 0 {
			t.Error("an edit came before its entry")
		}
		return nil
	}
	o.audit = log
	j, _ := o.service(t.TempDir())
	id := begin(t, j, "external_id,name\nA,Acme\nB,Bolt\n", accounts)
	if got := ended(t, j, id); got.Counts.Created != 2 {
		t.Fatalf("%+v", got)
	}
	_, err = j.Undo(id, app.Caller{Actor: "ana"})
	must(t, err)
	ended(t, j, id)
	must(t, log.Close())
	var did []string
	for f, err := range audit.Read(dir, audit.Query{}) {
		must(t, err)
		did = append(did, f.Actor+" "+f.Action)
		if len(f.Records) != 2 {
			t.Errorf("%s of %d records, want 2", f.Action, len(f.Records))
		}
	}
	if len(did) != 2 || did[0] != "ana account.import" || did[1] != "ana import.undo" {
		t.Errorf("on record: %q", did)
	}
	if got := ended(t, j, begin(t, j, "external_id,name\nC,Cog\n", accounts)); got.State != api.JobStopped || got.Error.Code != audit.CodeUnavailable {
		t.Errorf("without a witness: %s %+v", got.State, got.Error)
	}
	if o.accounts()["Cog"] != nil {
		t.Error("an account was made that is not on record")
	}
}

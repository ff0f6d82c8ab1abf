package e2e

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
	"github.com/tradepost-crm/tradepost/test/vendorexport"
)

// A migrationNode is an empty install that the export of another CRM is imported into.
type migrationNode struct {
	*cliNode
	api *client.Client
	ctx context.Context
}

func newMigrationNode(t *testing.T) *migrationNode { return migrationNodeOf(t, newCLINode(t).Process) }

func migrationNodeOf(t *testing.T, p *Process) *migrationNode {
	cl, err := p.Client()
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	return &migrationNode{&cliNode{p, t}, cl, ctx}
}

func smallExport(v *vendorexport.Vendor) vendorexport.Export {
	return vendorexport.Export{Vendor: v, Seed: 1, Accounts: 20}
}

func writeExport(t *testing.T, x vendorexport.Export) string {
	path := filepath.Join(t.TempDir(), "export.zip")
	must(t, x.Write(path))
	return path
}

func (n *migrationNode) importArgs(path string, v *vendorexport.Vendor) []string {
	return adminArgs(n.Process, "import", path, "--yes", "--currency", "EUR", "--zone", v.Zone.String(), "-o", "json")
}

// tryImport runs the import command, and returns the job if it printed one, all its output, and its exit error.
func (n *migrationNode) tryImport(path string, v *vendorexport.Vendor) (job api.Job, output string, err error) {
	var stderr strings.Builder
	cmd := n.command(n.ctx, n.importArgs(path, v)...)
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if len(stdout) > 0 {
		must(n.t, json.Unmarshal(stdout, &job))
	}
	return job, string(stdout) + stderr.String(), err
}

// importExport imports an export, which must succeed for every row and value.
func (n *migrationNode) importExport(x vendorexport.Export) api.Job {
	n.t.Helper()
	job, output, err := n.tryImport(writeExport(n.t, x), x.Vendor)
	if job.State != api.JobDone {
		n.t.Fatalf("the import did not finish: %v\n%s", err, output[max(0, len(output)-2000):])
	}
	if err != nil || job.Counts.Failed+job.Counts.Partial > 0 {
		n.t.Errorf("import: %v, %+v\n%+v\n%+v", err, job.Counts, job.Reasons, job.Failures)
	}
	return job
}

// checkChangesNothing imports an export, and checks that no record is created, edited or deleted.
func (n *migrationNode) checkChangesNothing(x vendorexport.Export) {
	n.t.Helper()
	before, err := n.api.Events().Page(n.ctx, client.EventQuery{After: api.CursorNow})
	must(n.t, err)
	job := n.importExport(x)
	after, err := n.api.Events().Page(n.ctx, client.EventQuery{After: before.Next, Limit: 5})
	must(n.t, err)
	if c := job.Counts; c.Created+c.Updated+c.Linked > 0 || len(after.Items) > 0 {
		n.t.Errorf("got %+v and the events %+v, want no changes", c, after.Items)
	}
}

func (n *migrationNode) checkEmpty(entities ...string) {
	n.t.Helper()
	for _, entity := range entities {
		if got := len(n.list(entity)); got > 0 {
			n.t.Errorf("got %d records of %s, want none", got, entity)
		}
	}
}

// watchAutomation sets up a mail server and workflows. The function that it returns checks that they were not used. It
// uses each once, which shows that they work and have nothing queued.
func (n *migrationNode) watchAutomation() (check func()) {
	t, sink := n.t, smtpsink.New(n.t, nil, false, nil)
	must(t, Await(n.ctx, "the encryption keys of a new cluster", func() (bool, error) {
		server := api.MailServer{Server: sink.Addr, From: "crm@example.com"}
		_, err := n.api.Company().SetMailServer(n.ctx, api.MailServerInput{MailServer: server})
		return err == nil, err
	}))
	triggers := map[string]string{"created": "{type: created}", "changed": "{type: changed, fields: [has_opted_out_of_email]}"}
	for name, trigger := range triggers {
		source := api.WorkflowSource{YAML: "{name: " + name + ", entity: contact, trigger: " + trigger +
			", steps: [{type: create, entity: activity, set: {subject: Welcome}}]}"}
		_, err := n.api.Workflows().Save(n.ctx, api.WorkflowSave{WorkflowSource: source})
		must(t, err)
	}
	return func() {
		contact, err := n.api.Records().Create(n.ctx, "contact", api.Fields{"last_name": "Control"}, 0)
		must(t, err)
		_, err = n.api.Records().Patch(n.ctx, "contact", contact.Item.ID, contact.Item.ETag, api.Fields{"has_opted_out_of_email": true}, 0)
		must(t, err)
		for name := range triggers {
			var runs api.WorkflowRunList
			must(t, Await(n.ctx, "a workflow run", func() (bool, error) {
				runs, err = n.api.WorkflowRuns().List(n.ctx, name, "", "")
				return len(runs.Items) > 0, err
			}))
			if len(runs.Items) != 1 || runs.Items[0].Record != contact.Item.ID {
				t.Errorf("the workflow %q ran for imported records: it has %d runs", name, len(runs.Items))
			}
		}
		user, err := n.api.Records().Create(n.ctx, "user", api.Fields{"name": "Control", "email": "control@example.com"}, 0)
		must(t, err)
		_, err = n.api.Users().Invite(n.ctx, user.Item.ID, false, true)
		must(t, err)
		if first := sink.Next(t); first.To != "control@example.com" || sink.UnreadCount() > 0 {
			t.Errorf("got %q to %s and %d more emails, want one invitation", first.Subject, first.To, sink.UnreadCount())
		}
	}
}

func TestMigration_EachVendor(t *testing.T) {
	for _, vendor := range vendorexport.Vendors {
		t.Run(vendor.Name, func(t *testing.T) {
			n := newMigrationNode(t)
			checkNoAutomation := n.watchAutomation()
			older, newer := smallExport(vendor), smallExport(vendor)
			newer.Newer = true

			first := n.importExport(older)
			t.Log("into an empty install:\n", n.checkImport(older, first))
			t.Log("the same export again")
			n.checkChangesNothing(older)

			t.Log("after an undo")
			n.cli("undo", strconv.Itoa(first.ID), "--yes")
			n.checkEmpty(migratedEntities...)
			n.checkImport(older, n.importExport(older))

			t.Log("a newer export")
			n.checkImport(newer, n.importExport(newer))
			t.Log("the older export after the newer one")
			n.checkChangesNothing(older)
			checkNoAutomation()
		})
	}
}

// startLargeImport starts the import of 10,000 rows.
func (n *migrationNode) startLargeImport() vendorexport.Export {
	x := vendorexport.Export{Vendor: vendorexport.Salesforce, Seed: 2, Accounts: 500}
	cmd := n.command(n.ctx, n.importArgs(writeExport(n.t, x), x.Vendor)...)
	must(n.t, cmd.Start())
	n.t.Cleanup(func() { _ = cmd.Wait() }) // it fails if it notices a kill
	return x
}

// killAtFirst kills the node as soon as it has a record of an entity.
func (n *migrationNode) killAtFirst(entity string) {
	must(n.t, Await(n.ctx, "the first "+entity, func() (bool, error) {
		page, _, err := n.api.Records().Page(n.ctx, entity, client.Query{Limit: 1})
		return len(page.Items) > 0, err
	}))
	n.checkEmpty("file") // otherwise the kill would come too late
	must(n.t, n.Kill())
}

// awaitImport waits for the only job, which must succeed.
func (n *migrationNode) awaitImport() (job api.Job) {
	must(n.t, awaitEvery(n.ctx, 200*time.Millisecond, "the end of the import", func() (bool, error) {
		jobs, err := n.api.Imports().List(n.ctx)
		if len(jobs) == 0 {
			return false, err
		}
		job, err = n.api.Jobs().Await(n.ctx, jobs[0].ID, 0)
		return err == nil && !job.State.Unfinished(), err
	}))
	if job.State != api.JobDone || job.Counts.Failed+job.Counts.Partial+job.Counts.Unchanged > 0 {
		n.t.Fatalf("the job is %s with %+v: %v %+v", job.State, job.Counts, job.Error.Err(), job.Failures)
	}
	return job
}

func TestMigration_ResumesAfterKills(t *testing.T) {
	n := newMigrationNode(t)
	x := n.startLargeImport()
	for _, entity := range []string{"account", "opportunity"} {
		n.killAtFirst(entity)
		must(t, n.Start())
		must(t, n.AwaitReady(n.ctx))
	}
	n.checkImport(x, n.awaitImport())
}

// A new cluster is ready shortly before it creates its encryption keys.
func TestMigration_FirstUploadSurvivesKill(t *testing.T) {
	archive, err := os.ReadFile(writeExport(t, smallExport(vendorexport.Salesforce)))
	must(t, err)
	n := newMigrationNode(t)
	job, err := n.api.Imports().Upload(n.ctx, "export.zip", bytes.NewReader(archive))
	must(t, err)
	must(t, n.Kill())
	must(t, n.Start())
	must(t, n.AwaitReady(n.ctx))
	_, err = n.api.Imports().Start(n.ctx, job.ID, api.ImportSpec{Currency: "EUR"}, false)
	must(t, err)
	n.awaitImport()
}

func TestMigration_AnotherMasterTakesOver(t *testing.T) {
	c := startCluster(t.Context(), t, t.TempDir(), 3, nil)
	first, second := migrationNodeOf(t, c.Masters[0]), migrationNodeOf(t, c.Masters[1])
	x := first.startLargeImport()
	first.killAtFirst("opportunity")
	second.checkImport(x, second.awaitImport())
}

// alteredExport writes a Salesforce export without the entries whose names start with omit, and with an entry named
// add that has the given number of MiB. Either name may be empty.
func alteredExport(t *testing.T, omit, add string, mebibytes int) string {
	original, err := zip.OpenReader(writeExport(t, smallExport(vendorexport.Salesforce)))
	must(t, err)
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for _, f := range original.File {
		if omit == "" || !strings.HasPrefix(f.Name, omit) {
			must(t, archive.Copy(f))
		}
	}
	if add != "" {
		w, err := archive.Create(add)
		must(t, err)
		_, err = io.WriteString(w, "Id,Name\n")
		must(t, err)
		rows := bytes.Repeat([]byte("1,a\n"), 1<<18)
		for range mebibytes {
			_, err = w.Write(rows)
			must(t, err)
		}
	}
	must(t, errors.Join(archive.Close(), original.Close()))
	path := filepath.Join(t.TempDir(), "altered.zip")
	must(t, os.WriteFile(path, out.Bytes(), 0o600))
	return path
}

func TestMigration_RefusesBadArchives(t *testing.T) {
	n := newMigrationNode(t)
	outside := filepath.Join(t.TempDir(), "x.csv")
	truncated := writeExport(t, smallExport(vendorexport.Salesforce))
	must(t, os.Truncate(truncated, 100_000))
	for _, c := range []struct{ name, path, want string }{
		{"bomb", alteredExport(t, "Account.csv", "Account.csv", 1024), "[too_large]"},
		{"relative path", alteredExport(t, "", strings.Repeat("../", 12)+outside[1:], 0), "../"},
		{"absolute path", alteredExport(t, "", outside, 0), outside[:12]},
		{"repeated name", alteredExport(t, "", "Contact.csv", 0), "Contact.csv"},
		{"truncated", truncated, "damaged or incomplete"},
	} {
		if _, output, err := n.tryImport(c.path, vendorexport.Salesforce); err == nil || !strings.Contains(output, c.want) {
			t.Errorf("%s: got %v, want an error with %q: %.500s", c.name, err, c.want, output)
		}
		n.checkEmpty("user", "account", "contact")
	}
	if _, err := os.Stat(outside); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("an entry was written to %s: %v", outside, err)
	}
}

// An incomplete export does not succeed, and the complete one then adds what was missing.
func TestMigration_MissingFile(t *testing.T) {
	for _, missing := range []string{"Account.csv", "Attachments"} {
		t.Run(missing, func(t *testing.T) {
			n, x := newMigrationNode(t), smallExport(vendorexport.Salesforce)
			_, output, err := n.tryImport(alteredExport(t, missing, "", 0), x.Vendor)
			if err == nil || !strings.Contains(output, missing) {
				t.Errorf("got %v, want an error that names %s: %s", err, missing, output[max(0, len(output)-2000):])
			}
			n.checkImport(x, n.importExport(x))
		})
	}
}

// A link that cannot be stored is reported, and no record gets a link that it did not have.
func TestMigration_ReportsUnusableLinks(t *testing.T) {
	for name, x := range map[string]vendorexport.Export{
		"cycle":     {Vendor: vendorexport.Salesforce, Accounts: 10, Cycle: true},
		"ambiguous": {Vendor: vendorexport.Dynamics, Accounts: 10, Ambiguous: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newMigrationNode(t)
			job, output, _ := n.tryImport(writeExport(t, x), x.Vendor)
			if job.State != api.JobDone || len(job.Failures) == 0 {
				t.Fatalf("want a finished job that reports rows: %s", output[max(0, len(output)-2000):])
			}
			t.Logf("%+v: %s", job.Counts, job.Failures[0].Error)
			stored := n.readMigrated()
			for _, f := range x.Files() {
				link := map[string]string{"account": "parent", "contact": "account", "opportunity": "account"}[f.Entity]
				if link == "" {
					continue
				}
				incomplete := 0
				for _, row := range f.Rows {
					got, exists := stored.records[row.Key]
					if got[link] != "" && got[link] != row.Fields[link] {
						t.Errorf("%s links to %s, want %q", row.Key, got[link], row.Fields[link])
					} else if !exists || got[link] != row.Fields[link] {
						incomplete++
					}
				}
				if c := reconciliationOf(job, f).Counts; c.Failed+c.Partial != incomplete {
					t.Errorf("%s: %d rows or links are missing, but the import reports %+v", f.Name, incomplete, c)
				}
			}
		})
	}
}

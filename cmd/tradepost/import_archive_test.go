package main

import (
	"archive/zip"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// tempFolder writes names and contents to a new folder.
func tempFolder(t *testing.T, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	for ; len(files) > 0; files = files[2:] {
		must(t, os.WriteFile(filepath.Join(dir, files[0]), []byte(files[1]), 0o600))
	}
	return dir
}

func TestImportFolder_AsksBeforeChangingAnything(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	dir := tempFolder(t, "Opportunity.csv", "Id,Name,StageName,Amount,SystemModstamp\n006A,Kiln,Prospecting,100,2024-03-04 09:00:00\n")
	withTTY := func(p *cli.Process) { p.StdinTTY = true }
	if out := mustRun(t, d, "import", dir, "--dry-run"); !strings.Contains(out, "Opportunity.csv") {
		t.Errorf("dry run: got %s", out)
	}
	if r := tradepost(t, d, "", "import", dir); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "--answer 'currency=") {
		t.Errorf("open question: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	if r := runWithProcess(t, d, withTTY, "NOK\nn\n", "import", dir); !strings.Contains(r.stderr, "canceled") {
		t.Errorf("declined: exit %d\n%s", r.code, r.stderr)
	}
	if jobs := mustRun(t, d, "job", "list", "-o", "json"); strings.Contains(jobs, `"state"`) {
		t.Errorf("a job was left: %s", jobs)
	}
	if r := runWithProcess(t, d, withTTY, "\nSEK\nc\nNOK\n\ny\n", "import", dir); r.code != cli.ExitOK {
		t.Fatalf("confirmed: exit %d\n%s", r.code, r.stderr)
	}
	if got := exportedRows(t, d, "opportunity", "amount", `name == "Kiln"`); !strings.Contains(got, "NOK") {
		t.Errorf("got the amount %q, want NOK", got)
	}
}

func TestImportFolder_FailedRowsCanBeCorrected(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	dir := tempFolder(t, "Account.csv", "Id,Name,SystemModstamp\n001A,Acme,2024-03-04 09:00:00\n001B,,2024-03-04 09:00:00\n")
	if r := tradepost(t, d, "", "import", dir+"/"); r.code != cli.ExitFailed || !strings.Contains(r.stdout, "Account.csv:3") {
		t.Fatalf("exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	failed, err := zip.OpenReader(dir + ".failed.zip")
	must(t, err)
	defer failed.Close()
	rows, err := fs.ReadFile(failed, "Account.csv")
	must(t, err)
	mustRun(t, d, "import", tempFolder(t, "Account.csv", strings.Replace(string(rows), "001B,", "001B,Bolt", 1)))
	wantExportedRows(t, d, "account", "name", `name != ""`, "Acme\nBolt")
}

func TestImportArchive_UndoKeepsWhatALaterEditNeeds(t *testing.T) {
	t.Parallel()
	source := newTestNode(t)
	addCustomer := func(name, territory string) (contact string) {
		account, email := createRecordID(t, source, "account", "name="+name, "territory="+territory), "email="+name+"@example.com"
		contact = createRecordID(t, source, "contact", "first_name=Ana", "last_name="+name, email, "account="+account)
		createRecordID(t, source, "suppression", email)
		return contact
	}
	mustRun(t, source, "territory", "add", "iberia")
	mustRun(t, source, "territory", "add", "nordics")
	costa := addCustomer("costa", "iberia")
	addCustomer("dias", "iberia")
	addCustomer("nansen", "nordics")
	archive := tempFile(t, "iberia.zip", mustRun(t, source, "export", "--all", "--territory", "iberia"))

	d := newTestNodeAfter(t, source)
	wantValues := func(entity, field, want string) {
		t.Helper()
		if got := collapseSpaces(mustRun(t, d, "export", entity, "--fields", field, "--sort", field)); got != field+" "+want {
			t.Errorf("%s: got %q, want the values %q", entity, got, want)
		}
	}
	mustRun(t, d, "import", archive, "--yes")
	wantValues("account", "name", "costa dias")
	wantValues("suppression", "email", "costa@example.com dias@example.com")
	mustRun(t, d, "record", "update", "contact", costa, "last_name=Sousa")
	mustRun(t, d, "undo", "1", "--yes")
	wantValues("account", "name", "costa")
	wantValues("contact", "last_name", "Sousa")
}

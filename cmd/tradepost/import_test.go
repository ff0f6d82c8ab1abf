package main

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/data"
)

// tempCSV writes a CSV file to a new temporary directory.
func tempCSV(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file.csv")
	must(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

func readString(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	must(t, err)
	return string(b)
}

func wantAbsent(t *testing.T, name string) {
	t.Helper()
	if _, err := os.Stat(name); err == nil {
		t.Errorf("%s exists, want it absent", name)
	}
}

// runImport runs an import, checks its exit code and returns its result.
func runImport(t *testing.T, d *testNode, code int, args ...string) data.ImportOutput {
	t.Helper()
	r := tradepost(t, d, "", append([]string{"import", "-o", "json"}, args...)...)
	if r.code != code {
		t.Fatalf("import %s: exit %d, want %d\n%s%s", strings.Join(args, " "), r.code, code, r.stdout, r.stderr)
	}
	var out data.ImportOutput
	must(t, json.Unmarshal([]byte(r.stdout), &out))
	return out
}

func TestImportOnlyInvalidRowsFail(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	var b strings.Builder
	b.WriteString("external_id,name,employees,rating,email\n")
	for i := range 250 {
		email := fmt.Sprintf("a%d@example.com", i)
		employees, rating := "7", "hot"
		switch i {
		case 40:
			employees = "seven"
		case 120:
			rating = "lukewarm"
		case 121:
			email = "nobody"
		}
		fmt.Fprintf(&b, "K%d,Account %d,%s,%s,%s\n", i, i, employees, rating, email)
	}
	b.WriteString("K9,Account 9 again,7,hot,\n,No key,1,,\nK300,Too,many,cells,,\nK301,short\nK302,,1,hot,\n")
	name := tempCSV(t, b.String())
	got := runImport(t, d, cli.ExitFailed, "account", name)
	want := api.JobCounts{Created: 247, Updated: 1, Failed: 7}
	if diff := cmp.Diff(want, got.JobCounts); diff != "" {
		t.Error(diff)
	}
	failures := readString(t, name+".failed.csv")
	for _, want := range []string{
		"external_id,name,employees,rating,email,error_line,error_code,error,error_columns,import_formats\n",
		`K40,Account 40,seven,hot,a40@example.com,42,invalid,"column 3 (employees): ""seven"" is not a whole number"`,
		`K120,Account 120,7,lukewarm,a120@example.com,122,invalid,`,
		`K121,Account 121,7,hot,nobody,123,invalid,`,
		",No key,1,,,253,required,", "K300,Too,many,cells,,254,invalid,", "K301,short,,,,255,invalid,", "K302,,1,hot,,256,required,",
	} {
		if !strings.Contains(failures, want) {
			t.Errorf("failed rows do not contain %s:\n%s", want, failures)
		}
	}
	wantAbsent(t, name+".import-state")
	reimport := runImport(t, d, cli.ExitFailed, "account", name+".failed.csv") // the error columns are ignored
	if reimport.Failed != 7 || strings.Count(readString(t, name+".failed.csv.failed.csv"), "error_line") != 1 {
		t.Errorf("import of the failed rows: got %+v, want 7 failed and one error_line column", reimport)
	}
}

// A row that only the node can reject must not fail the other rows in its batch.
func TestImportBisects(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "product", "code=P3", "name=Taken")
	var b strings.Builder
	b.WriteString("external_id,code,name\n")
	for i := range 10 {
		fmt.Fprintf(&b, "E%d,P%d,Product %d\n", i, i, i)
	}
	name := tempCSV(t, b.String())
	got := runImport(t, d, cli.ExitFailed, "product", name)
	if got.Created != 9 || got.Failed != 1 || got.Failures[0].Code != "duplicate_key" || got.Failures[0].Line != 5 {
		t.Errorf("got %+v, want 9 created and a duplicate_key failure on line 5", got)
	}
}

func TestImportOffline(t *testing.T) {
	t.Parallel()
	d := newTestNode(t).addBranch("lisbon")
	d.Disconnect(t)
	out := mustRun(t, d, "import", "account", tempCSV(t, "external_id,name\nA,Acme\nB,Bolt\n"))
	if !strings.Contains(out, "confirmed by the masters): 2; run `tradepost job show 1`") {
		t.Errorf("offline import: want 2 pending rows, got\n%s", out)
	}
	got := runImport(t, d, cli.ExitFailed, "account", tempCSV(t, "external_id,name,employees\nC,Cog,7\nD,Dock,many\n"))
	if want := (api.JobCounts{Created: 1, Failed: 1, Pending: 1}); got.JobCounts != want {
		t.Errorf("%+v, want %+v", got.JobCounts, want)
	}
	out = mustRun(t, d, "job", "show", "2")
	hasCounts := strings.Contains(out, "1 created, 0 updated, 0 unchanged, 1 failed")
	if !hasCounts || !strings.Contains(out, "confirmed by the masters): 1") {
		t.Errorf("job show: want 1 created, 1 failed and 1 pending row, got\n%s", out)
	}
	if out := mustRun(t, d, "job", "failed", "2"); !strings.Contains(out, "D,Dock,many,3,") {
		t.Errorf("job failed: want row D, got\n%s", out)
	}
	if out := mustRun(t, d, "undo", "1", "--yes"); !strings.Contains(out, "2 deleted") || strings.Contains(out, "pending") {
		t.Errorf("undo: want 2 deleted and none pending, got\n%s", out)
	}
	if out := mustRun(t, d, "job", "cancel", "2"); !strings.Contains(out, "canceled") {
		t.Errorf("job cancel: want a canceled job, got\n%s", out)
	}
}

func TestImportModes(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	first := tempCSV(t, "external_id,name,phone\nA,Acme,+47 22 12 34 56\nB,Bolt,\n")
	second := tempCSV(t, "external_id,name,phone\nA,Acme,NULL\nB,Bolt,\nC,Cog,\n")
	if got := runImport(t, d, cli.ExitOK, "account", first, "--mode", "create").JobCounts; got != (api.JobCounts{Created: 2}) {
		t.Errorf("create: %+v", got)
	}
	if got := runImport(t, d, cli.ExitOK, "account", first, "--mode", "create").JobCounts; got != (api.JobCounts{Unchanged: 2}) {
		t.Errorf("create again: %+v", got)
	}
	dryRun := runImport(t, d, cli.ExitFailed, "account", second, "--mode", "create", "--dry-run")
	if got := dryRun.JobCounts; got != (api.JobCounts{Created: 1, Unchanged: 1, Failed: 1}) {
		t.Errorf("create with --dry-run: %+v", got)
	}
	wantAbsent(t, second+".failed.csv")
	if got := runImport(t, d, cli.ExitFailed, "account", second, "--mode", "update").JobCounts; got != (api.JobCounts{Updated: 1, Unchanged: 1, Failed: 1}) {
		t.Errorf("update: %+v", got)
	}
	out := mustRun(t, d, "record", "list", "account", "--fields", "external_id,name,phone", "--sort", "name")
	if strings.Contains(out, "+47") || !strings.Contains(out, "A            Acme") {
		t.Errorf("NULL did not clear the phone:\n%s", out)
	}
	if got := runImport(t, d, cli.ExitOK, "account", second).JobCounts; got != (api.JobCounts{Created: 1, Unchanged: 2}) {
		t.Errorf("upsert: %+v", got)
	}
	wantAbsent(t, second+".failed.csv")
}

func TestImportWithoutKey(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	name := tempCSV(t, "name\nAcme\nAcme\n")
	if got := runImport(t, d, cli.ExitOK, "account", name).JobCounts; got != (api.JobCounts{Created: 2}) {
		t.Errorf("first import: got %+v, want 2 created", got)
	}
	if got := runImport(t, d, cli.ExitOK, "account", name).JobCounts; got != (api.JobCounts{Unchanged: 2}) {
		t.Errorf("second import: got %+v, want 2 unchanged", got)
	}
}

// An import that is interrupted at any commit can be resumed without creating duplicates.
func TestImportResumes(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	b.WriteString("external_id,name,employees\n")
	for i := range 450 {
		employees := "7"
		if i%100 == 50 {
			employees = "many"
		}
		fmt.Fprintf(&b, "K%d,Account %d,%s\n", i, i, employees)
	}
	commits := []int{1, 2, 3, 4, 5}
	if testing.Short() {
		commits = []int{1, 4}
	}
	for _, failAt := range commits {
		d := newTestNode(t)
		d.failEdit(failAt)
		name := tempCSV(t, b.String())
		r := tradepost(t, d, "", "import", "account", name)
		if r.code != cli.ExitUnavailable || !strings.Contains(r.stderr, "--resume") {
			t.Fatalf("interrupted at commit %d: exit %d\n%s", failAt, r.code, r.stderr)
		}
		if failAt > 1 {
			for _, other := range [][]string{{"--mode", "create"}, {"--encoding", "windows-1252"}, {"--delimiter", ","}} {
				if r := tradepost(t, d, "", append([]string{"import", "account", name, "--resume"}, other...)...); r.code != cli.ExitUsage {
					t.Errorf("resumed with %s: exit %d", other, r.code)
				}
			}
			got := runImport(t, d, cli.ExitFailed, "account", name, "--resume").JobCounts
			if got != (api.JobCounts{Created: 446, Failed: 4}) {
				t.Errorf("resumed after commit %d: %+v", failAt, got)
			}
			if n := strings.Count(readString(t, name+".failed.csv"), "\n"); n != 5 {
				t.Errorf("%d lines of failed rows, want 5", n)
			}
		}
		if got := runImport(t, d, cli.ExitFailed, "account", name).JobCounts; got.Created+got.Unchanged != 446 || failAt > 1 && got.Created > 0 {
			t.Errorf("repeated import: %+v", got)
		}
		if got := reportRow(t, d, "report", "account"); got != "446" {
			t.Errorf("got %s accounts, want 446", got)
		}
	}
}

func TestImportResumeRefusesAChangedFile(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	var b strings.Builder
	b.WriteString("external_id,name\n")
	for i := range 150 {
		fmt.Fprintf(&b, "K%d,Account %d\n", i, i)
	}
	name := tempCSV(t, b.String())
	d.failEdit(2)
	if r := tradepost(t, d, "", "import", "account", name); r.code != cli.ExitUnavailable {
		t.Fatalf("interrupted import: got exit %d, want 69", r.code)
	}
	must(t, os.WriteFile(name, []byte(b.String()+"K151,More\n"), 0o600))
	r := tradepost(t, d, "", "import", "account", name, "--resume")
	if r.code != cli.ExitUsage || !strings.Contains(r.stderr, "has changed") {
		t.Errorf("--resume with a changed file: exit %d\n%s", r.code, r.stderr)
	}
	r = tradepost(t, d, "", "import", "account", tempCSV(t, "name\nAcme\n"), "--resume")
	if r.code != cli.ExitOK && !strings.Contains(r.stderr, "has changed") {
		t.Errorf("--resume with a different file of the same name: exit %d\n%s", r.code, r.stderr)
	}
}

func TestImportLinks(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	runImport(t, d, cli.ExitOK, "account", tempCSV(t, "external_id,name\nA,Acme\nB,Bolt\nC,Bolt\n"))
	name := tempCSV(t, "external_id,last_name,Company\n1,Nansen,Acme\n2,Amundsen,Bolt\n3,Sverdrup,Nobody\n4,Hansen,\n")
	got := runImport(t, d, cli.ExitFailed, "contact", name, "--map", "Company=account.name")
	if got.Created != 2 || got.Failed != 2 {
		t.Errorf("got %+v, want 2 created and 2 failed", got)
	}
	failures := readString(t, name+".failed.csv")
	for _, want := range []string{`more than one account has the name`, `no account whose name is`} {
		if !strings.Contains(failures, want) {
			t.Errorf("failed rows do not contain %q:\n%s", want, failures)
		}
	}
}

// A trade show list contains existing contacts under different external IDs.
func TestImportDetectsDuplicates(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	runImport(t, d, cli.ExitOK, "contact", tempCSV(t, "external_id,first_name,last_name,email\nA,Ana,Silva,ana@example.com\nB,Rui,Costa,rui@example.com\n"))
	tradeShow := tempCSV(t, "external_id,first_name,last_name,email\nF1,ANA,Silva,Ana@example.com\nF2,Eva,Dias,eva@example.com\n")
	if got := runImport(t, d, cli.ExitOK, "contact", tradeShow, "--skip-duplicates"); got.JobCounts != (api.JobCounts{Created: 1, Skipped: 1}) {
		t.Errorf("with --skip-duplicates: %+v", got)
	}
	if got := runImport(t, d, cli.ExitOK, "contact", tradeShow); got.JobCounts != (api.JobCounts{Created: 1, Unchanged: 1, PossibleDuplicates: 1}) {
		t.Errorf("without --skip-duplicates: %+v", got)
	}
}

// A row can link to an earlier row in the same file, even the one directly before it.
func TestImportLinksWithinAFile(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	name := tempCSV(t, "external_id,name,parent,Owned by\nA,Acme,,\nB,Bolt,A,\nC,Cog,B,\nD,Dock,,cog\n")
	if got := runImport(t, d, cli.ExitOK, "account", name, "--map", "Owned by=").JobCounts; got != (api.JobCounts{Created: 4}) {
		t.Errorf("by key: %+v", got)
	}
	byName := runImport(t, newTestNode(t), cli.ExitOK, "account", name, "--map", "Owned by=parent.name", "--map", "parent=")
	if got := byName.JobCounts; got != (api.JobCounts{Created: 4}) {
		t.Errorf("by name: %+v", got)
	}
}

func TestImportAddresses(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	runImport(t, d, cli.ExitOK, "account", tempCSV(t, "external_id;name;Street;City;Zip;Country\nA;Acme;Karl Johans gate 1;Oslo;0154;Norway\n"))
	runImport(t, d, cli.ExitOK, "account", tempCSV(t, "external_id,City\nA,Bergen\n"))
	out := mustRun(t, d, "record", "list", "account", "--fields", "billing_address")
	if !strings.Contains(out, "Karl Johans gate 1, 0154 Bergen, Norway") {
		t.Errorf("updating the city cleared the rest of the address:\n%s", out)
	}
}

func TestImportKeepsApostrophesOfOtherFiles(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	runImport(t, d, cli.ExitOK, "account", tempCSV(t, "external_id,name,description,phone\nA,Acme,'=x,'+47 22 12 34 56\n"))
	got := mustRun(t, d, "export", "account", "-o", "json")
	wantSubstrings(t, got, `"'=x"`, `"+47 22 12 34 56"`)
}

func TestExportRoundTrip(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "account", "external_id=A", "name==1+1 \"quoted\", with comma",
		"phone=+47 22 12 34 56", "tags=a,b", "account_number=NULL",
		"billing_address.street=-Street\nsecond line", "billing_address.city=Oslo", "annual_revenue=-12.50 EUR", "description='=x")
	safe := mustRun(t, d, "export", "account")
	for _, want := range []string{`'=1+1`, "'NULL", `"'-Street`, "+47 22 12 34 56", "-12.50 EUR", "''=x", "billing_address.city"} {
		if !strings.Contains(safe, want) {
			t.Errorf("export does not contain %s:\n%s", want, safe)
		}
	}
	if raw := mustRun(t, d, "export", "account", "--raw"); strings.Contains(raw, "'=1+1") {
		t.Errorf("--raw escaped a formula:\n%s", raw)
	}
	if lines := mustRun(t, d, "export", "account", "-o", "json"); strings.Count(lines, "\n") != 1 || !json.Valid([]byte(lines)) {
		t.Errorf("-o json: want one JSON line, got\n%s", lines)
	}
	if got := runImport(t, d, cli.ExitOK, "account", tempCSV(t, safe)).JobCounts; got != (api.JobCounts{Unchanged: 1}) {
		t.Errorf("importing the node's own export changed records: %+v", got)
	}
	other := newTestNodeAfter(t, d)
	runImport(t, other, cli.ExitOK, "account", tempCSV(t, safe))
	if got := mustRun(t, other, "export", "account"); withoutUpdatedAt(got) != withoutUpdatedAt(safe) {
		t.Errorf("export from another node differs: %s", cmp.Diff(safe, got))
	}
	byID := mustRun(t, d, "export", "account", "--fields", "id,name,phone")
	edited := tempCSV(t, strings.Replace(byID, "+47 22 12 34 56", "+47 11 11 11 11", 1))
	got := runImport(t, d, cli.ExitOK, "account", edited, "--key", "id").JobCounts
	if got != (api.JobCounts{Updated: 1}) {
		t.Errorf("--key id: got %+v, want 1 updated", got)
	}
}

// withoutUpdatedAt removes the last cell from an export of one record. An import sets updated_at like any other edit.
func withoutUpdatedAt(file string) string { return file[:strings.LastIndex(file, ",")] }

func TestExport_ImportKeepsLaterEdits(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	id := createRecordID(t, d, "account", "name=Acme", "description=Old")
	file := mustRun(t, d, "export", "account")
	d.clock.Advance(2 * time.Second)
	mustRun(t, d, "record", "update", "account", id, "description=New")
	runImport(t, d, cli.ExitOK, "account", tempCSV(t, strings.Replace(file, "Acme", "Apex", 1)))
	wantExportedRows(t, d, "account", "name,description", `name != ""`, "Apex,New")
}

func TestExport_SavedInASpreadsheetAndImportedTwice(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	d.clock.Advance(2 * time.Second)
	createRecordID(t, d, "account", "name=Acme")
	file := mustRun(t, d, "export", "account")
	updatedAt := strings.LastIndex(file, ",") + 1
	file = file[:updatedAt] + strings.Replace(file[updatedAt:][:len("2006-01-02T15:04")], "T", " ", 1) + "\n"
	for _, name := range []string{"Apex", "Apogee"} {
		d.clock.Advance(time.Minute)
		runImport(t, d, cli.ExitOK, "account", tempCSV(t, strings.Replace(file, "Acme", name, 1)), "--zone", "UTC")
		wantExportedRows(t, d, "account", "name", `name != ""`, name)
	}
}

func TestExportEscapesFormulasAfterSemicolons(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	runImport(t, d, cli.ExitOK, "account", tempCSV(t, "name,description\n\"a;=1+3\",\"b;'=2\"\n"))
	wantSubstrings(t, mustRun(t, d, "export", "account"), "a;'=1+3", "b;''=2")
	wantSubstrings(t, mustRun(t, d, "export", "account", "--raw"), "a;=1+3", "b;''=2")
}

func TestExportEscapesFormulas(t *testing.T) {
	t.Parallel()
	b, err := os.ReadFile(filepath.Join(sharedDataDir, "abuse", "csv-injection", "payloads.json"))
	if err != nil {
		t.Skip("the CSV injection payloads are not available")
	}
	var payloads []any
	must(t, json.Unmarshal(b, &payloads))
	d := newTestNode(t)
	for i, p := range payloads {
		text, isText := p.(string)
		if m, isMap := p.(map[string]any); isMap {
			text, isText = m["payload"].(string)
		}
		if !isText {
			t.Fatalf("payload %d is %T", i, p)
		}
		text = strings.TrimSpace(text)
		raw, err := json.Marshal(map[string]string{"name": text})
		must(t, err)
		r := tradepost(t, d, string(raw), "record", "create", "account", "--json", "-")
		if r.code != cli.ExitOK {
			continue // the payload has a control character, which no field accepts
		}
	}
	out := mustRun(t, d, "export", "account", "--fields", "name")
	rows, err := csv.NewReader(strings.NewReader(out)).ReadAll()
	must(t, err)
	if len(rows) < 10 {
		t.Fatalf("only %d payloads were stored", len(rows))
	}
	for _, cells := range rows {
		if strings.ContainsAny(cells[0][:1], "=+-@\t\r") {
			t.Errorf("formula is not escaped: %q", cells[0])
		}
	}
}

func TestJobList_MarksDryRuns(t *testing.T) {
	t.Parallel()
	d, file := newTestNode(t), tempCSV(t, "name\nAcme\n")
	runImport(t, d, cli.ExitOK, "account", file, "--dry-run")
	runImport(t, d, cli.ExitOK, "account", file)
	if out := mustRun(t, d, "job", "list"); strings.Count(out, "done (dry run)") != 1 {
		t.Errorf("want one dry run, got\n%s", out)
	}
}

// TestJobCommands lists, undoes and removes an import job.
func TestJobCommands(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	got := runImport(t, d, cli.ExitOK, "account", tempCSV(t, "external_id,name\nA,Acme\nB,Bolt\n"))
	if out := mustRun(t, d, "job", "list"); !strings.Contains(out, "done") || !strings.Contains(out, "file.csv") {
		t.Errorf("job list: want a finished import of file.csv, got\n%s", out)
	}
	if r := tradepost(t, d, "", "undo", "1", "--no-input"); r.code != cli.ExitUsage {
		t.Errorf("undo without confirmation: exit %d", r.code)
	}
	if out := mustRun(t, d, "undo", fmt.Sprint(got.Job), "--yes"); !strings.Contains(out, "2 deleted") {
		t.Errorf("undo: want 2 deleted, got\n%s", out)
	}
	if n := reportRow(t, d, "report", "account", "--measure", "count"); n != "0" {
		t.Errorf("got %s accounts after undo, want 0", n)
	}
	for _, args := range [][]string{{"cancel", "1"}, {"retry", "1"}, {"show", "one"}} {
		if r := tradepost(t, d, "", append([]string{"job"}, args...)...); r.code != cli.ExitUsage {
			t.Errorf("job %s: exit %d\n%s", strings.Join(args, " "), r.code, r.stderr)
		}
	}
	mustRun(t, d, "job", "remove", "1")
	if r := tradepost(t, d, "", "job", "show", "1"); r.code != cli.ExitFailed {
		t.Errorf("removed job: exit %d", r.code)
	}
}

// The failed rows alone would be ambiguous, and the second import has none of the flags of the first.
func TestImportFailedRowsKeepTheirFormats(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "account", "external_id=A", "name=Acme")
	for _, c := range []struct {
		entity, content, fields, want string
		args                          []string
	}{
		{
			entity: "opportunity",
			content: "external_id!name!close_date!amount!probability\n" +
				"1!a!3/13/2026!12,50!50\n2!Ko\x9aice!3/4/2026!$1.200!WRONG\n",
			fields: "name,close_date,amount,probability",
			want:   "Košice,2026-03-04,1200 CAD,0.5%",
			args:   []string{"--delimiter", "!", "--encoding", "windows-1250", "--currency", "CAD"},
		},
		{"activity", "external_id,kind,at,done\n2,call,2027-07-01 09:00,WRONG\n", "at", "2027-07-01T03:30:00.000Z", []string{"--zone", "Asia/Kolkata"}},
	} {
		name := tempCSV(t, c.content)
		runImport(t, d, cli.ExitFailed, append([]string{c.entity, name}, c.args...)...)
		correction := map[string]string{"opportunity": "0,5", "activity": "t"}[c.entity]
		runImport(t, d, cli.ExitOK, c.entity, tempCSV(t, strings.Replace(readString(t, name+".failed.csv"), "WRONG", correction, 1)))
		if got := mustRun(t, d, "export", c.entity, "--fields", c.fields, "--filter", `external_id == "2"`); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.entity, got, c.want)
		}
	}
}

// An import prints a note about the encoding that it detected if the detection may be wrong.
func TestImportDetectsFormats(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "account", "external_id=A", "name=Acme")
	for _, c := range []struct {
		content, date, total, note string
		args                       []string
	}{
		{"external_id;account;Date;Total\n1;A;3.4.2026;1.234,50\n", "2026-04-03", "1234.5 EUR", "", nil},
		{"external_id,account,Date,Total\n1,A,3/4/2026,\"1,234.50\"\n2,A,3/13/2026,\"12,000\"\n", "2026-03-04", "1234.5 EUR", "", nil},
		{"external_id,account,Date,Total\n1,A,3/4/2026,(12.5)\n", "2026-04-03", "-12.5 EUR", "", []string{"--dates", "dmy"}},
		{"external_id,account,Date,Total\n1,A,3/4/26,1\n", "2026-03-04", "1 EUR", "", []string{"--dates", "mdy"}},
		{"external_id,account,Date,Total,Ship to\n1,A,2026-04-03,1,M\xfcnster\n", "2026-04-03", "1 EUR", "windows-1252", nil},
	} {
		r := tradepost(t, d, "", append([]string{"import", "order", tempCSV(t, c.content), "--currency", "EUR"}, c.args...)...)
		if r.code != cli.ExitOK || (c.note == "") != (r.stderr == "") || !strings.Contains(r.stderr, c.note) {
			t.Errorf("%q: exit %d\n%s%s", c.content, r.code, r.stdout, r.stderr)
		}
		out := mustRun(t, d, "export", "order", "--fields", "order_date,total", "--filter", `external_id == "1"`)
		if want := c.date + "," + c.total; !strings.Contains(strings.ReplaceAll(out, ".50 ", ".5 "), want) {
			t.Errorf("%q: no %s in\n%s", c.content, want, out)
		}
	}
}

// Exporting and importing a workbook changes nothing. The test also covers export as JSON lines.
func TestWorkbookRoundTrip(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "account", "external_id=A", "name==1+1", "annual_revenue=-12.505 EUR",
		"number_of_employees=1200", "billing_address.city=Oslo", "billing_address.postal_code=0154", "tags=a,b")
	mustRun(t, d, "record", "create", "order", "external_id=1", "account.external_id=A", "order_date=2026-04-03", "total=9007199254740993 EUR", "discount=12.5")
	mustRun(t, d, "record", "create", "activity", "external_id=x", "kind=call", "at=2026-11-21T09:00:01Z", "done=true")
	other := newTestNodeAfter(t, d)
	for _, entity := range []string{"account", "order", "activity"} {
		name := tempFile(t, "export.xlsx", mustRun(t, d, "export", entity, "--format", "xlsx"))
		if got := runImport(t, d, cli.ExitOK, entity, name).JobCounts; got != (api.JobCounts{Unchanged: 1}) {
			t.Errorf("%s: importing the node's own export changed records: %+v", entity, got)
		}
		if entity == "order" { // its account has a different ID on the other node
			continue
		}
		runImport(t, other, cli.ExitOK, entity, name)
		want, got := mustRun(t, d, "export", entity), mustRun(t, other, "export", entity)
		if diff := cmp.Diff(withoutUpdatedAt(want), withoutUpdatedAt(got)); diff != "" {
			t.Errorf("%s: export from another node differs: %s", entity, diff)
		}
	}
	r := tradepost(t, d, "", "import", "account", tempFile(t, "a.xlsx", "PK\x03\x04 half of xl/workbook.xml"))
	if r.code != cli.ExitUsage || !strings.Contains(r.stderr, "the workbook cannot be read") {
		t.Errorf("truncated workbook: exit %d\n%s", r.code, r.stderr)
	}
	if lines := mustRun(t, d, "export", "account", "--format", "jsonl", "--fields", "name"); !strings.Contains(lines, `"name":"=1+1"`) {
		t.Errorf("JSON lines: %s", lines)
	}
}

func TestJobCommands_OtherKinds(t *testing.T) {
	const id = "01900000-0000-7000-8000-000000000001"
	d := newTestNode(t)
	wantContains(t, tradepost(t, d, "", "job", "show", id).stderr, "no such job")
	for _, verb := range []string{"failed", "remove"} {
		wantContains(t, tradepost(t, d, "", "job", verb, id).stderr, "only to an import or mass update")
	}
}

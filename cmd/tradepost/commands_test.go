package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// wantContains reports an error for each substring that out does not contain.
func wantContains(t *testing.T, out string, substrings ...string) {
	t.Helper()
	for _, p := range substrings {
		if !strings.Contains(out, p) {
			t.Errorf("output does not contain %q:\n%s", p, out)
		}
	}
}

func TestRecordLifecycle(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	var w cli.EditOutput
	created := mustRun(t, d, "record", "create", "account",
		"name=Acme", "billing_address.city=Oslo", "tags=a,b", "external_id=ACME", "-o", "json")
	must(t, json.Unmarshal([]byte(created), &w))
	id, token := w.Record.ID, w.Record.ETag
	if w.Saved != "committed" || w.Outcome.Kind != "accepted" || w.Record.Text("tags") != "a;b" {
		t.Errorf("create: got %+v, want a committed, accepted record with tags a;b", w)
	}
	mustRun(t, d, "record", "update", "account", id, "billing_address.country=Norway", "tags=", "number_of_employees=7", "--base-version", token)
	r := tradepost(t, d, "", "record", "update", "account", id, "tags=c", "--base-version", "1204.0")
	if r.code != cli.ExitUsage || !strings.Contains(r.stderr, "is not a record version") {
		t.Errorf("malformed --base-version: exit %d\n%s", r.code, r.stderr)
	}
	out := mustRun(t, d, "record", "get", "account", id)
	wantContains(t, out, "Acme", "Oslo, Norway", "version")
	if strings.Contains(out, "a;b") {
		t.Errorf("tags= does not clear:\n%s", out)
	}
	mustRun(t, d, "record", "create", "contact", "last_name=Nansen", "account.external_id=ACME")
	wantContains(t, mustRun(t, d, "record", "list", "contact"), "Nansen", "Acme")
	wantContains(t, mustRun(t, d, "record", "list", "account", "--filter", `billing_address.city == "oslo"`, "--fields", "name"), "ID", "NAME", "Acme")
	r = tradepost(t, d, `{"name":"From JSON","tags":{"add":["x"]}}`, "record", "update", "account", id, "--json", "-")
	if r.code != cli.ExitOK {
		t.Errorf("--json: exit %d\n%s", r.code, r.stderr)
	}
	wantContains(t, mustRun(t, d, "record", "search", "from", "--entity", "account"), "From JSON")
	mustRun(t, d, "record", "delete", "account", id, "--yes", "--wait", "committed")
	if r := tradepost(t, d, "", "record", "get", "account", id); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "[deleted]") {
		t.Errorf("get a deleted record: exit %d\n%s", r.code, r.stderr)
	}
	mustRun(t, d, "record", "restore", "account", id)
	wantContains(t, mustRun(t, d, "record", "get", "account", id), "From JSON")
}

func TestRecord_ByName(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	for range 2 {
		mustRun(t, d, "record", "create", "account", "name=Twin", "industry=Mining")
	}
	wantFailure(t, d, `"Twin"`, "record", "delete", "account", "Twin", "--yes")
	wantFailure(t, d, "[not_found]", "record", "delete", "account", "Twi", "--yes")

	mustRun(t, d, "record", "create", "saved_report", "name=Sectors", "entity=account", "group=name", "measure=count")
	wantFailure(t, d, `did you mean "industry"?`, "record", "update", "saved_report", "Sectors", "group=indusry")
	mustRun(t, d, "record", "update", "saved_report", "sectors", "group=industry")
	wantOutput(t, d, "Mining 2", "report", "run", "Sectors")
	wantOutput(t, d, "Sectors account admin industry count", "record", "list", "saved_report")
	wantOutput(t, d, "group name industry", "record", "history", "saved_report", "Sectors")
	list := []string{"record", "list", "saved_report", "--filter", `name == "Sectors"`, "--detailed-exitcode"}
	if r := tradepost(t, d, "", list...); r.code != cli.ExitNeedsReview {
		t.Errorf("--detailed-exitcode with a match: exit %d", r.code)
	}
	mustRun(t, d, "record", "delete", "saved_report", "Sectors", "--yes")
	mustRun(t, d, list...)
}

func TestRecordListReportsTruncation(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	for _, name := range []string{"A", "B", "C"} {
		mustRun(t, d, "record", "create", "account", "name="+name)
	}
	r := tradepost(t, d, "", "record", "list", "account", "--limit", "2", "--fields", "name")
	if strings.Count(r.stdout, "\n") != 3 || !strings.Contains(r.stderr, "--all") {
		t.Errorf("--limit 2: want 2 rows and a truncation note, got\n%s%s", r.stdout, r.stderr)
	}
	r = tradepost(t, d, "", "record", "list", "account", "--all", "--limit", "2", "--fields", "name")
	if strings.Count(r.stdout, "\n") != 4 || r.stderr != "" {
		t.Errorf("--all: want 3 rows and no note, got\n%s%s", r.stdout, r.stderr)
	}
}

func TestConfirm(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	var w cli.EditOutput
	must(t, json.Unmarshal([]byte(mustRun(t, d, "record", "create", "account", "name=Acme", "-o", "json")), &w))
	withTTY := func(w *cli.Process) { w.StdinTTY = true }
	if r := runWithProcess(t, d, withTTY, "n\n", "record", "delete", "account", w.Record.ID); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "[y/N]") {
		t.Errorf("prompt declined: exit %d\n%s", r.code, r.stderr)
	}
	if r := runWithProcess(t, d, withTTY, "y\n", "record", "delete", "account", w.Record.ID, "--no-input"); r.code != cli.ExitUsage {
		t.Errorf("--no-input: exit %d", r.code)
	}
	if r := runWithProcess(t, d, withTTY, "y\n", "record", "delete", "account", w.Record.ID); r.code != cli.ExitOK {
		t.Errorf("prompt confirmed: exit %d\n%s", r.code, r.stderr)
	}
}

func TestConflicts(t *testing.T) {
	t.Parallel()
	d, account, conflict := newPopulatedNode(t)
	wantContains(t, mustRun(t, d, "record", "get", "account", account), "+351 21 222 2222", conflict)
	wantContains(t, mustRun(t, d, "review", "show", conflict), "account Acme", "field    Phone (phone)",
		"current  +351 21 222 2222, by bo, at lisbon, 21 November 2026",
		"other    +351 21 111 1111, by admin, at ", "--action use_other|keep_current|dismiss")
	if r := tradepost(t, d, "", "review", "list", "--detailed-exitcode"); r.code != cli.ExitNeedsReview || r.stderr != "" {
		t.Errorf("--detailed-exitcode with an open conflict: exit %d\n%s", r.code, r.stderr)
	}
	bulk := []string{"review", "resolve", "--use", "headoffice", "--field", "phone"}
	wantContains(t, mustRun(t, d, append(bulk, "--dry-run")...), "changed: 1", "+351 21 111 1111", "1 review item would be closed")
	decided := tradepost(t, d, "", append(bulk, "--yes")...)
	_, decision, _ := strings.Cut(decided.stderr, "tradepost undo ")
	wantContains(t, mustRun(t, d, "undo", strings.TrimSpace(decision)), "1 review item reopened")
	mustRun(t, d, "review", "resolve", conflict, "--action", "use_other")
	wantContains(t, mustRun(t, d, "record", "get", "account", account), "+351 21 111 1111")
	mustRun(t, d, "review", "list", "--detailed-exitcode")
	wantContains(t, mustRun(t, d, "review", "list", "--status", "all"), conflict, "resolved use_other")
	if r := tradepost(t, d, "", "review", "resolve", conflict, "--action", "use_other"); r.code != cli.ExitFailed {
		t.Errorf("resolved twice: exit %d", r.code)
	}
}

func TestGrants(t *testing.T) {
	t.Parallel()
	d, _, _ := newPopulatedNode(t)
	mustRun(t, d, "territory", "add", "nordic")
	mustRun(t, d, "territory", "grant", "lisbon", "nordic")
	wantContains(t, mustRun(t, d, "site", "list"), "iberia;nordic", "Lisbon")
	mustRun(t, d, "territory", "revoke", "lisbon", "iberia", "--yes")
	if out := mustRun(t, d, "site", "list"); strings.Contains(out, "iberia;") {
		t.Errorf("revoked territory is still listed:\n%s", out)
	}
	mustRun(t, d, "territory", "rename", "nordic", "Scandinavia")
	wantContains(t, mustRun(t, d, "territory", "list"), "Spain and Portugal", "Scandinavia")
	r := tradepost(t, d, "", "import", "territory", tempCSV(t, "code,name\nalps,Alps\n"))
	if r.code == cli.ExitOK || strings.Contains(mustRun(t, d, "territory", "list"), "Alps") {
		t.Errorf("import a territory: exit %d\n%s", r.code, r.stdout)
	}
	if r := tradepost(t, d, "", "territory", "grant", "porto", "iberia"); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "porto: no such site") {
		t.Errorf("grant to an unknown site: exit %d\n%s", r.code, r.stderr)
	}
}

func TestNodeRemove_DrainsAConnectedBranch(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		branch.Create(t, "account", api.Fields{"name": "Last edit"})
		mustRun(t, targetOf(hq), "node", "remove", "lisbon", "--yes")
		wantContains(t, mustRun(t, targetOf(hq), "record", "list", "account"), "Last edit")
	})
}

func TestNodeRemove(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	d.addStoppedBranch()
	if r := tradepost(t, d, "", "node", "remove", "2"); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "portal passwords") {
		t.Errorf("got %+v, want the effects and a request to confirm", r)
	}
	mustRun(t, d, "node", "remove", "2", "--force", "--yes")
	wantContains(t, mustRun(t, d, "node", "list"), "removed")
	if r := tradepost(t, d, "", "node", "remove", "2", "--yes"); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "already removed") {
		t.Errorf("remove an already removed node: exit %d\n%s", r.code, r.stderr)
	}
	if r := tradepost(t, d, "", "node", "remove", "1", "--yes"); r.code == cli.ExitOK || !strings.Contains(r.stderr, "only voter") {
		t.Errorf("remove a master: exit %d\n%s", r.code, r.stderr)
	}
}

// TestNextCommand checks that init does not repeat the flags that it has saved.
func TestNextCommand(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "a node")
	r := tradepost(t, nil, "", "init", "--site", "hq", "--dir", dir, "--sync", "hq1.example:7400", "--city", "São Paulo", "--public-metrics")
	want := "Next: tradepost serve --dir '" + dir + "'\n"
	if r.code != cli.ExitOK || !strings.HasSuffix(r.stderr, want) {
		t.Errorf("exit %d\n%s, want\n%s", r.code, r.stderr, want)
	}
}

func TestReportHasTotals(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	runImport(t, d, cli.ExitOK, "account", tempCSV(t, "external_id,name\nA,Acme\nB,Bolt\n"))
	orders := tempCSV(t, "external_id,order_date,freight,account\n"+
		"1,2026-01-05,10 EUR,A\n2,2026-01-31,2.50 EUR,A\n3,2026-02-01,1 EUR,B\n")
	runImport(t, d, cli.ExitOK, "order", orders)
	out := mustRun(t, d, "report", "order", "--group", "order_date:month,account.name", "--measure", "count, sum(freight) as freight")
	wantContains(t, out, "2026-01", "12.50 EUR", "Acme", "total", "13.50 EUR")

	r := tradepost(t, d, "", "report", "order", "--group", "order_date:weekday", "--measure", "share(sum(freight)) as part", "--having", "part > 10")
	wantContains(t, r.stdout, "Monday", "74.1%", "Saturday", "18.5%", "92.6%")
	wantContains(t, r.stderr, "data at revision", "current as of")
}

// TestReportNamesLinks checks that a table shows the titles of linked records, and JSON shows their IDs.
func TestReportNamesLinks(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	runImport(t, d, cli.ExitOK, "account", tempCSV(t, "external_id,name\nA,Acme\n"))
	runImport(t, d, cli.ExitOK, "order", tempCSV(t, "external_id,order_date,freight,account\n1,2026-01-05,10 EUR,A\n"))
	wantContains(t, mustRun(t, d, "report", "order", "--group", "account"), "Acme")
	if out := mustRun(t, d, "report", "order", "--group", "account", "-o", "json"); strings.Contains(out, "Acme") {
		t.Errorf("JSON has a title instead of an ID:\n%s", out)
	}
}

// TestReportOfSeveralCurrencies checks that there is no totals row, because amounts in different
// currencies cannot be added.
func TestReportOfSeveralCurrencies(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	runImport(t, d, cli.ExitOK, "account", tempCSV(t, "external_id,name\nA,Acme\n"))
	runImport(t, d, cli.ExitOK, "order", tempCSV(t, "external_id,order_date,freight,account\n1,2026-01-05,10 EUR,A\n2,2026-01-31,250 JPY,A\n"))
	out := mustRun(t, d, "report", "order", "--measure", "sum(freight) as freight")
	wantContains(t, out, "10.00 EUR", "250 JPY")
	if strings.Contains(out, "total") {
		t.Errorf("unexpected totals row:\n%s", out)
	}
}

func TestEnvironment(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	withEnv := func(name, value string) func(*cli.Process) {
		return func(w *cli.Process) {
			old := w.LookupEnv
			w.LookupEnv = func(n string) (string, bool) {
				if n == name {
					return value, true
				}
				return old(n)
			}
		}
	}
	if r := runWithProcess(t, d, withEnv("TRADEPOST_OUTPUT", "json"), "", "version"); !strings.HasPrefix(r.stdout, "{") {
		t.Errorf("TRADEPOST_OUTPUT was ignored: %s", r.stdout)
	}
	if r := runWithProcess(t, d, withEnv("TRADEPOST_OUTPUT", "json"), "", "version", "-o", "table"); strings.HasPrefix(r.stdout, "{") {
		t.Errorf("TRADEPOST_OUTPUT overrode the flag: %s", r.stdout)
	}
	r := tradepost(t, d, "", "record", "reveal", "contact", "01890f3e-7c5a-7d2b-8e4f-0123456789ab", "national_id")
	if r.code != cli.ExitUsage || !strings.Contains(r.stderr, `"reason"`) {
		t.Errorf("missing required flag: exit %d, %s", r.code, r.stderr)
	}
	r = runWithProcess(t, d, withEnv("TRADEPOST_TIMEOUT", "soon"), "", "version")
	if r.code != cli.ExitUsage || !strings.Contains(r.stderr, "TRADEPOST_TIMEOUT") {
		t.Errorf("invalid TRADEPOST_TIMEOUT: exit %d\n%s", r.code, r.stderr)
	}
	dir := t.TempDir()
	must(t, os.Rename(d.tokenFile, filepath.Join(dir, "admin.token")))
	withoutTokenFile := func(w *cli.Process) {
		withEnv("TRADEPOST_DIR", dir)(w)
		withEnv("TRADEPOST_TOKEN_FILE", "")(w)
	}
	if r := runWithProcess(t, d, withoutTokenFile, "", "status"); r.code != cli.ExitOK {
		t.Errorf("admin.token is not found: exit %d\n%s", r.code, r.stderr)
	}
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	d, _, _ := newPopulatedNode(t)
	for _, c := range []struct{ args, want string }{
		{"record list ac", "account"},
		{"record create account na", "name="},
		{"record update account x bill", "billing_address="},
		{"record list account --fields na", "name"},
		{"territory grant li", "lisbon"},
		{"territory grant lisbon ib", "iberia"},
		{"node add l", "lisbon"},
		{"import accou", "account"},
		{"record list account -o y", "yaml"},
		{"import account --mode up", "upsert"},
	} {
		out := mustRun(t, d, append([]string{"__complete"}, strings.Fields(c.args)...)...)
		if !strings.Contains(out, c.want+"\n") {
			t.Errorf("completion of %s does not contain %s:\n%s", c.args, c.want, out)
		}
	}
	r := tradepost(t, nil, "", "__complete", "--addr", "127.0.0.1:1", "record", "list", "a")
	if r.code != cli.ExitOK || strings.Contains(r.stdout, "account") || strings.Contains(r.stderr, "tradepost:") {
		t.Errorf("without a node: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	wantContains(t, mustRun(t, nil, "completion", "bash"), "__start_tradepost")
}

func TestLookupsEscapeValues(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	hostile := "a\"b\\c\n<&>' || true"
	raw, err := json.Marshal(api.Fields{"name": "Acme", "external_id": hostile})
	must(t, err)
	if r := tradepost(t, d, string(raw), "record", "create", "account", "--json", "-"); r.code != cli.ExitOK {
		t.Fatal(r.stderr)
	}
	mustRun(t, d, "record", "create", "contact", "last_name=Nansen", "account.external_id="+hostile)
	wantContains(t, mustRun(t, d, "record", "list", "contact"), "Nansen", "Acme")
}

func TestRaftCommands(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		masters := servertest.NewTrio(t)
		d := targetOf(masters.Nodes[0])
		wantContains(t, mustRun(t, d, "node", "list"), "3 of 3 voters")
		masters.Nodes[2].Stop()
		mustRun(t, d, "node", "remove", "node-3", "--yes")
		if out := mustRun(t, d, "node", "list"); !strings.Contains(out, "of 2 voters") {
			t.Errorf("the removed master is still listed:\n%s", out)
		}
		mustRun(t, d, "operator", "raft", "transfer-leader")
		if masters.Leader() == 0 {
			t.Error("the first master still leads")
		}
	})
}

// withWAN gives a node the controls of one simulated link, as `tradepost dev` does.
func withWAN(_ *config.Settings, env *config.Env) {
	var cut atomic.Bool
	env.WAN = &config.WAN{
		Links: func(context.Context) ([]api.SimulatedLink, error) {
			return []api.SimulatedLink{{A: "lisbon", B: "tokyo", RTTMillis: 255.5, Bytes: 1024, Cut: cut.Load()}}, nil
		},
		Cut:  func(_ context.Context, site string) error { cut.Store(site == "tokyo"); return nil },
		Heal: func(context.Context, string) error { cut.Store(false); return nil },
	}
}

func TestOperatorCommands(t *testing.T) {
	t.Parallel()
	d := newTestNode(t, withWAN)
	mustRun(t, d, "wan", "cut", "tokyo")
	wantContains(t, mustRun(t, d, "wan", "links"), "255.5 ms", "offline")
	mustRun(t, d, "wan", "heal")
	wantContains(t, mustRun(t, d, "wan", "links"), "online")

	mustRun(t, d, "site", "add", "faro")
	if out := mustRun(t, d, "node", "add", "faro"); !strings.HasPrefix(out, "sudo tradepost join tpj1.") || len(strings.Fields(out)) != 5 {
		t.Errorf("got %q, want only the join token", out)
	}
	branch := d.addBranch("lisbon")
	wantContains(t, mustRun(t, branch, "status"), "healthy", "replica 2 at lisbon", "online, connected to")
	branch.Disconnect(t)
	branch.Create(t, "account", api.Fields{"name": "Acme"})
	aMinuteLater := func(p *cli.Process) { p.Now = func() time.Time { return d.clock.Now().Add(time.Minute) } }
	wantContains(t, runWithProcess(t, branch, aMinuteLater, "", "node", "outbox", "list").stdout, "account.create", "1m0s")
	wantContains(t, mustRun(t, branch, "node", "check"), "all consistency checks passed")
	wantContains(t, mustRun(t, branch, "node", "list"), "lisbon", "unknown")
	for _, node := range []string{"2", "lisbon"} {
		mustRun(t, d, "node", "thaw", node, "--yes")
	}
	if r := tradepost(t, d, "", "node", "thaw", "porto", "--yes"); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "no node has this number") {
		t.Errorf("thaw an unknown node: exit %d\n%s", r.code, r.stderr)
	}
}

func TestStatus_BranchWithoutData(t *testing.T) {
	t.Parallel()
	d, settings := newTestNode(t), servertest.Settings(t)
	mustRun(t, d, "site", "add", "lisbon")
	token := auth.TrimJoinCommand(mustRun(t, d, "node", "add", "lisbon"))
	_, err := server.Join(t.Context(), settings, token, d.Env)
	must(t, err)
	d.Stop()
	branch := targetOf(servertest.Start(t, settings, servertest.WithEnv(d.Env)))
	r := tradepost(t, branch, "", "status", "--detailed-exitcode")
	if r.code != cli.ExitNeedsReview || !strings.Contains(r.stdout, "[starting]") {
		t.Errorf("status of a node that is not ready: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
}

func TestStatus_ShowsRoundTripTime(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		_, branch := servertest.NewPair(t)
		wantContains(t, mustRun(t, targetOf(branch), "status"), ", RTT ", " ms")
	})
}

package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

// wantContains reports an error for each piece that out does not contain.
func wants(t *testing.T, out string, pieces ...string) {
	t.Helper()
	for _, p := range pieces {
		if !strings.Contains(out, p) {
			t.Errorf("no %q in\n%s", p, out)
		}
	}
}

func TestRecordLife(t *testing.T) {
	d := newDesk(t)
	var w cli.WrittenText
	must(t, json.Unmarshal([]byte(ok(t, d, "record", "create", "account", "name=Acme", "billing_address.city=Oslo", "tags=a,b", "external_id=ACME", "-o", "json")), &w))
	id, token := w.Record.ID, w.Record.Token
	if w.Saved != "everywhere" || w.Outcome.Kind != "accepted" || w.Record.Text("tags") != "a;b" {
		t.Errorf("%+v", w)
	}
	ok(t, d, "record", "update", "account", id, "billing_address.country=Norway", "tags=", "number_of_employees=7", "--base-version", token)
	if r := tradepost(t, d, "", "record", "update", "account", id, "tags=c", "--base-version", "1204.0"); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "is not a record token") {
		t.Errorf("a malformed token: exit %d\n%s", r.code, r.stderr)
	}
	out := ok(t, d, "record", "get", "account", id)
	wants(t, out, "Acme", "Oslo, Norway", "token")
	if strings.Contains(out, "a;b") {
		t.Errorf("tags= does not clear:\n%s", out)
	}
	ok(t, d, "record", "create", "contact", "last_name=Nansen", "account.external_id=ACME")
	wants(t, ok(t, d, "record", "list", "contact"), "Nansen", "Acme")
	wants(t, ok(t, d, "record", "list", "account", "--filter", `billing_address.city == "oslo"`, "--fields", "name"), "ID", "NAME", "Acme")
	r := tradepost(t, d, `{"name":"From JSON","tags":{"add":["x"]}}`, "record", "update", "account", id, "--json", "-")
	if r.code != cli.ExitOK {
		t.Errorf("--json: exit %d\n%s", r.code, r.stderr)
	}
	wants(t, ok(t, d, "search", "from", "--entity", "account"), "From JSON")
	ok(t, d, "record", "delete", "account", id, "--yes", "--wait", "decided")
	if r := tradepost(t, d, "", "record", "get", "account", id); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "[deleted]") {
		t.Errorf("a deleted record: exit %d\n%s", r.code, r.stderr)
	}
	ok(t, d, "record", "restore", "account", id)
	wants(t, ok(t, d, "record", "get", "account", id), "From JSON")
}

func TestRecordListSaysThatThereIsMore(t *testing.T) {
	d := newDesk(t)
	for _, name := range []string{"A", "B", "C"} {
		ok(t, d, "record", "create", "account", "name="+name)
	}
	r := tradepost(t, d, "", "record", "list", "account", "--limit", "2", "--fields", "name")
	if strings.Count(r.stdout, "\n") != 3 || !strings.Contains(r.stderr, "--all") {
		t.Errorf("%s%s", r.stdout, r.stderr)
	}
	r = tradepost(t, d, "", "record", "list", "account", "--all", "--limit", "2", "--fields", "name")
	if strings.Count(r.stdout, "\n") != 4 || r.stderr != "" {
		t.Errorf("%s%s", r.stdout, r.stderr)
	}
}

func TestConfirm(t *testing.T) {
	d := newDesk(t)
	var w cli.WrittenText
	must(t, json.Unmarshal([]byte(ok(t, d, "record", "create", "account", "name=Acme", "-o", "json")), &w))
	atTerminal := func(w *cli.World) { w.StdinTTY = true }
	if r := runIn(t, d, atTerminal, "n\n", "record", "delete", "account", w.Record.ID); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "[y/N]") {
		t.Errorf("no: exit %d\n%s", r.code, r.stderr)
	}
	if r := runIn(t, d, atTerminal, "y\n", "record", "delete", "account", w.Record.ID, "--no-input"); r.code != cli.ExitUsage {
		t.Errorf("--no-input: exit %d", r.code)
	}
	if r := runIn(t, d, atTerminal, "y\n", "record", "delete", "account", w.Record.ID); r.code != cli.ExitOK {
		t.Errorf("yes: exit %d\n%s", r.code, r.stderr)
	}
}

func TestConflicts(t *testing.T) {
	d, account, conflict := newBusyDesk(t)
	wants(t, ok(t, d, "record", "get", "account", account), "+351 21 222 2222", conflict)
	wants(t, ok(t, d, "review", "show", conflict), "account Acme", "field    Phone (phone)", "stands   +351 21 222 2222, by bo, at node 9, 21 November 2026",
		"lost     +351 21 111 1111, by ana, at ", "--action lost|kept|dismiss")
	if r := tradepost(t, d, "", "review", "list", "--detailed-exitcode"); r.code != cli.ExitAttention || r.stderr != "" {
		t.Errorf("exit %d\n%s", r.code, r.stderr)
	}
	ok(t, d, "review", "resolve", conflict, "--action", "lost")
	wants(t, ok(t, d, "record", "get", "account", account), "+351 21 111 1111")
	ok(t, d, "review", "list", "--detailed-exitcode")
	wants(t, ok(t, d, "review", "list", "--status", "all"), conflict, "resolved lost")
	if r := tradepost(t, d, "", "review", "resolve", conflict, "--action", "lost"); r.code != cli.ExitFailed {
		t.Errorf("resolved twice: exit %d", r.code)
	}
}

func TestGrants(t *testing.T) {
	d, _, _ := newBusyDesk(t)
	ok(t, d, "territory", "add", "nordic")
	ok(t, d, "territory", "grant", "lisbon", "nordic")
	wants(t, ok(t, d, "site", "list"), "iberia;nordic", "Lisbon")
	ok(t, d, "territory", "revoke", "lisbon", "iberia", "--yes")
	if out := ok(t, d, "site", "list"); strings.Contains(out, "iberia;") {
		t.Errorf("revoked territory is still listed:\n%s", out)
	}
	wants(t, ok(t, d, "territory", "list"), "Spain and Portugal")
	if r := tradepost(t, d, "", "territory", "grant", "porto", "iberia"); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "porto: no such site") {
		t.Errorf("exit %d\n%s", r.code, r.stderr)
	}
}

func TestOperatorCommands(t *testing.T) {
	d := newDesk(t)
	if out := ok(t, d, "token", "create", "--site", "lisbon"); out != "tpj1.secret\n" {
		t.Errorf("got %q, want only the join string", out)
	}
	wants(t, ok(t, d, "operator", "raft", "list-peers"), "10.0.0.1:7401", "voter")
	ok(t, d, "operator", "raft", "remove-peer", "2", "--yes")
	ok(t, d, "operator", "raft", "transfer-leader")
	ok(t, d, "wan", "cut", "tokyo")
	wants(t, ok(t, d, "wan", "show"), "255.5 ms", "offline")
	ok(t, d, "wan", "heal")
	wants(t, ok(t, d, "wan", "show"), "online")
	wants(t, ok(t, d, "status"), "ready", "yes", "replica 3 at lisbon", "80.0 ms")
	d.mu.Lock()
	d.unready = errors.New("no master was heard yet")
	d.mu.Unlock()
	r := tradepost(t, d, "", "status", "--detailed-exitcode")
	if r.code != cli.ExitAttention || !strings.Contains(r.stdout, "no: no master was heard yet") {
		t.Errorf("exit %d\n%s", r.code, r.stdout)
	}
	wants(t, ok(t, d, "node", "outbox", "list"), "account.patch", "1m0s")
	wants(t, ok(t, d, "node", "check"), "all consistency checks passed")
	wants(t, ok(t, d, "node", "list"), "lisbon", "unknown")
	ok(t, d, "node", "thaw", "1", "--yes")
	ok(t, d, "node", "thaw", "lisbon", "--yes")
	if r := tradepost(t, d, "", "node", "thaw", "porto", "--yes"); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "no node has this number") {
		t.Errorf("exit %d\n%s", r.code, r.stderr)
	}
}

func TestNodeRemove(t *testing.T) {
	d := newDesk(t) // has one replica, node 1
	d.mustCommit(crm.Request{Actor: "system", Intent: "node.create", Ops: []crm.Op{{
		Kind: crm.OpCreate, Entity: crm.EntityNode, Record: crm.RecordID{8},
		Cells: []crm.Input{{Field: crm.NodeSite, Value: crm.TextValue("hq")}, {Field: crm.NodeRole, Value: crm.ChoiceValue("master")}, {Field: crm.NodeStatus, Value: crm.ChoiceValue("active")}},
	}}})
	ok(t, d, "node", "remove", "1", "--yes")
	wants(t, ok(t, d, "node", "list"), "removed")
	if r := tradepost(t, d, "", "node", "remove", "1", "--yes"); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "already removed") {
		t.Errorf("twice: exit %d\n%s", r.code, r.stderr)
	}
	if r := tradepost(t, d, "", "node", "remove", "2", "--yes"); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "remove-peer node-2") {
		t.Errorf("a master: exit %d\n%s", r.code, r.stderr)
	}
}

// TestNextCommand checks that init repeats only the flags that the data directory does not remember.
func TestNextCommand(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a node")
	r := tradepost(t, nil, "", "init", "--site", "hq", "--dir", dir, "--sync", "hq1.example:7400", "--city", "São Paulo", "--open-metrics")
	want := "Next: tradepost serve --dir '" + dir + "' --city 'São Paulo' --open-metrics\n"
	if r.code != cli.ExitOK || !strings.HasSuffix(r.stderr, want) {
		t.Errorf("exit %d\n%s, want\n%s", r.code, r.stderr, want)
	}
}

func TestReportHasTotals(t *testing.T) {
	d := newDesk(t)
	counted(t, d, cli.ExitOK, "account", csvIn(t, "external_id,name\nA,Acme\nB,Bolt\n"))
	counted(t, d, cli.ExitOK, "order", csvIn(t, "external_id,order_date,freight,account\n1,2026-01-05,10 EUR,A\n2,2026-01-31,2.50 EUR,A\n3,2026-02-01,1 EUR,B\n"))
	out := ok(t, d, "report", "order", "--group", "order_date:month,account.name", "--measure", "count, sum(freight) as freight")
	wants(t, out, "2026-01", "12.50 EUR", "Acme", "total", "13.50 EUR")
}

// TestReportNamesLinks checks that a table shows the titles of linked records, and JSON shows their IDs.
func TestReportNamesLinks(t *testing.T) {
	d := newDesk(t)
	counted(t, d, cli.ExitOK, "account", csvIn(t, "external_id,name\nA,Acme\n"))
	counted(t, d, cli.ExitOK, "order", csvIn(t, "external_id,order_date,freight,account\n1,2026-01-05,10 EUR,A\n"))
	wants(t, ok(t, d, "report", "order", "--group", "account"), "Acme")
	if out := ok(t, d, "report", "order", "--group", "account", "-o", "json"); strings.Contains(out, "Acme") {
		t.Errorf("JSON has a title instead of an ID:\n%s", out)
	}
}

// TestReportOfSeveralCurrencies checks that there is no totals row, because amounts in different
// currencies cannot be added.
func TestReportOfSeveralCurrencies(t *testing.T) {
	d := newDesk(t)
	counted(t, d, cli.ExitOK, "account", csvIn(t, "external_id,name\nA,Acme\n"))
	counted(t, d, cli.ExitOK, "order", csvIn(t, "external_id,order_date,freight,account\n1,2026-01-05,10 EUR,A\n2,2026-01-31,250 JPY,A\n"))
	out := ok(t, d, "report", "order", "--measure", "sum(freight) as freight")
	wants(t, out, "10.00 EUR", "250 JPY")
	if strings.Contains(out, "total") {
		t.Errorf("unexpected totals row:\n%s", out)
	}
}

func TestEnvironment(t *testing.T) {
	d := newDesk(t)
	with := func(name, value string) func(*cli.World) {
		return func(w *cli.World) {
			old := w.Lookup
			w.Lookup = func(n string) (string, bool) {
				if n == name {
					return value, true
				}
				return old(n)
			}
		}
	}
	if r := runIn(t, d, with("TRADEPOST_OUTPUT", "json"), "", "version"); !strings.HasPrefix(r.stdout, "{") {
		t.Errorf("TRADEPOST_OUTPUT was ignored: %s", r.stdout)
	}
	if r := runIn(t, d, with("TRADEPOST_OUTPUT", "json"), "", "version", "-o", "table"); strings.HasPrefix(r.stdout, "{") {
		t.Errorf("TRADEPOST_OUTPUT overrode the flag: %s", r.stdout)
	}
	if r := tradepost(t, d, "", "record", "reveal", "contact", "01890f3e-7c5a-7d2b-8e4f-0123456789ab", "national_id"); r.code != cli.ExitUsage || !strings.Contains(r.stderr, `"reason"`) {
		t.Errorf("missing required flag: exit %d, %s", r.code, r.stderr)
	}
	if r := runIn(t, d, with("TRADEPOST_TIMEOUT", "soon"), "", "version"); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "TRADEPOST_TIMEOUT") {
		t.Errorf("exit %d\n%s", r.code, r.stderr)
	}
	dir := t.TempDir()
	must(t, os.Rename(d.token, filepath.Join(dir, "admin.token")))
	noFile := func(w *cli.World) {
		with("TRADEPOST_DIR", dir)(w)
		with("TRADEPOST_TOKEN_FILE", "")(w)
	}
	if r := runIn(t, d, noFile, "", "status"); r.code != cli.ExitOK {
		t.Errorf("admin.token is not found: exit %d\n%s", r.code, r.stderr)
	}
}

func TestCompletion(t *testing.T) {
	d, _, _ := newBusyDesk(t)
	for _, c := range []struct{ args, want string }{
		{"record list ac", "account"},
		{"record create account na", "name="},
		{"record update account x bill", "billing_address="},
		{"record list account --fields na", "name"},
		{"territory grant li", "lisbon"},
		{"territory grant lisbon ib", "iberia"},
		{"token create --site l", "lisbon"},
		{"import accou", "account"},
		{"record list account -o y", "yaml"},
		{"import account --mode up", "upsert"},
	} {
		out := ok(t, d, append([]string{"__complete"}, strings.Fields(c.args)...)...)
		if !strings.Contains(out, c.want+"\n") {
			t.Errorf("%s: no %s in\n%s", c.args, c.want, out)
		}
	}
	r := tradepost(t, nil, "", "__complete", "--addr", "127.0.0.1:1", "record", "list", "a")
	if r.code != cli.ExitOK || strings.Contains(r.stdout, "account") || strings.Contains(r.stderr, "tradepost:") {
		t.Errorf("without a node: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	wants(t, ok(t, nil, "completion", "bash"), "__start_tradepost")
}

func TestLookUpsQuoteWhatTheyAskFor(t *testing.T) {
	d := newDesk(t)
	hostile := "a\"b\\c\n<&>' || true"
	raw, err := json.Marshal(api.Fields{"name": "Acme", "external_id": hostile})
	must(t, err)
	if r := tradepost(t, d, string(raw), "record", "create", "account", "--json", "-"); r.code != cli.ExitOK {
		t.Fatal(r.stderr)
	}
	ok(t, d, "record", "create", "contact", "last_name=Nansen", "account.external_id="+hostile)
	wants(t, ok(t, d, "record", "list", "contact"), "Nansen", "Acme")
}

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/test/pgtest"
)

func TestMirror_FollowsRecordsAndSchema(t *testing.T) {
	m := newMirrorTest(startPostgres(t), newCLINode(t))
	const odd = "O'Neil \\N \\. \"x\" {a,b}\t😀\n); DROP TABLE account; --"
	acme := m.create("account", api.Fields{"name": "Acme", "description": odd, "tags": []string{"NULL", `a "b"\`}, "number_of_employees": 7,
		"phone": "+351210000000", "billing_address": map[string]string{"city": "Košice"}})
	twin := m.create("account", api.Fields{"name": "Globex"})
	contact := m.create("contact", api.Fields{"first_name": "Zelda", "last_name": "Quixote", "email": "zq@example.com", "account": twin, "do_not_call": true})
	m.create("activity", api.Fields{"subject": "Visit", "account": acme, "body": "Write to zq@example.com", "at": "1969-07-20T20:17:40.123Z"})
	m.create("opportunity", api.Fields{"name": "Žula", "account": acme, "amount": "90071992547409.93 EUR", "close_date": "2026-02-28"})
	order := m.create("order", api.Fields{"account": acme, "currency": "EUR", "order_date": "2026-01-31"})
	m.cli("export", "mirror", "set", m.pg.URL())
	m.wantEqual(m.api)
	t.Run("SQLAlchemy and psqlODBC", func(t *testing.T) {
		if err := exec.Command("/usr/bin/python3", "-c", "import pyodbc, psycopg2, sqlalchemy").Run(); err != nil {
			t.Skip("needs python3-pyodbc, python3-psycopg2 and python3-sqlalchemy")
		}
		got, err := exec.Command("/usr/bin/python3", "testdata/sqlclients.py", m.pg.URL()).CombinedOutput()
		row := fmt.Sprint(m.sync().Tables+1, ` '\u017dula' 90071992547409.93 EUR datetime.date(2026, 2, 28)`, "\n")
		if want := "SQLAlchemy " + row + "psqlODBC " + row; err != nil || string(got) != want {
			t.Errorf("got %v:\n%swant:\n%s", err, got, want)
		}
	})

	m.sql(`CREATE TABLE public.notes (account uuid REFERENCES account ON DELETE CASCADE); INSERT INTO notes VALUES ('` + acme + `')`)
	product := m.create("product", api.Fields{"code": "O1", "name": "Oven"})
	m.create("order_line", api.Fields{"order": order, "product": product, "quantity": "1.5", "unit_price": "10.10 EUR"})
	for _, command := range []string{
		"record update account " + acme + " name=Acme", // changes no value
		"record update contact " + contact + " national_id=A-1",
		"record delete order " + order, "record restore order " + order,
		"record duplicate merge account " + twin + " " + acme,
		"record update stage " + catalog.ProspectingStage.String() + " name=Visit",
		"privacy erase contact:" + contact + " --reason request --confirm",
		"schema field add account grant --kind integer", "record update account " + acme + " grant=-3",
	} {
		t.Log(command)
		m.cli(strings.Fields(command + " --yes")...)
		m.wantEqual(m.api, "account", "contact", "activity", "opportunity", "order", "order_line")
	}
	m.want(`SELECT stage FROM opportunity`, "Visit")
	m.want(`SELECT body FROM activity WHERE body LIKE '%zq@%' UNION SELECT email FROM contact`, "")

	m.sql(`CREATE VIEW grants AS SELECT "grant" FROM account; CREATE INDEX by_name ON account (name); GRANT SELECT ON account TO pg_monitor`)
	for field, err := range m.api.Records().List(t.Context(), "field", client.Query{Filter: `name == "grant"`}) {
		must(t, err)
		m.cli("record", "update", "field", field.ID, "name=subsidy")
	}
	m.wantEqual(m.api, "account")
	m.want(`SELECT subsidy FROM account UNION ALL SELECT "grant" FROM grants`, "-3 -3")
	m.cli("schema", "field", "retire", "account", "subsidy", "--yes")
	if s := m.sync(); !strings.Contains(fmt.Sprint(s.Warnings), "account.subsidy") {
		t.Errorf("got %+v, want a warning about the column that the view uses", s)
	}
	m.want(`SELECT concat(count("grant"), to_regclass('by_name'), has_table_privilege('pg_monitor', 'account', 'SELECT')) FROM grants`, "0by_namet")
	m.want(`SELECT account FROM notes`, acme)

	long := strings.Repeat("a", 63)
	m.cli("schema", "entity", "add", "table", "xmin", long+":address")
	m.create("table", api.Fields{"xmin": "x", long: map[string]string{"city": "Oslo", "street": "Kaia 1"}})
	m.sync()
	m.want(`SELECT xmin_ || value FROM "table" t, json_each_text(to_json(t)) WHERE key LIKE 'aaa%' AND value <> ''`, "xKaia 1 xOslo")
}

func TestMirror_FollowsPermissions(t *testing.T) {
	m := newMirrorTest(startPostgres(t), newCLINode(t))
	accounts := map[string]string{}
	for _, territory := range []string{"north", "south"} {
		m.cli("territory", "add", territory)
		accounts[territory] = m.create("account", api.Fields{"name": territory, "territory": territory, "phone": "+351210000000"})
		m.create("contact", api.Fields{"last_name": territory, "account": accounts[territory]})
	}
	m.cli("site", "add", "oslo", "--territories", "north", "--default-territory", "north")
	m.cli("role", "set", "bi", "*", "--read", "all", "--export", "all", "--create", "all")
	bi := &client.Client{BaseURL: m.api.BaseURL, Token: m.cli("user", "service-account", "add", "bi", "--role", "bi", "--site", "oslo")}
	own, err := bi.Records().Create(t.Context(), "account", api.Fields{"name": "own", "territory": "south"}, 0)
	must(t, err)
	m.create("contact", api.Fields{"last_name": "own", "account": own.Item.ID})
	user := m.create("user", api.Fields{"name": "Ana", "email": "ana@example.com"})
	m.wantRefusal("no service account", m.pg.URL(), "--service-account", "bj")
	if _, err := bi.Mirror().Set(t.Context(), api.MirrorInput{Mirror: api.Mirror{URL: m.pg.URL()}}); err == nil {
		t.Error("a service account has set up the mirror")
	}
	for _, step := range [][2]string{
		{"export mirror set --service-account bi " + m.pg.URL(), "north own south"},
		{"role set bi account --read all --export all --hide phone", "north own south"},
		{"role set bi contact --read territory --export territory", "north own"},
		{"record update account " + own.Item.ID + " owner=" + user, "north"},
		{"territory grant oslo south", "north own south"},
		{"territory revoke oslo south --yes", "north"},
		{"record update account " + accounts["south"] + " territory=north", "north south"},
		{"record update account " + accounts["north"] + " territory=south", "south"},
	} {
		t.Log(step[0])
		m.cli(strings.Fields(step[0])...)
		m.wantEqual(bi, "account", "contact")
		m.want(`SELECT last_name FROM contact ORDER BY 1`, step[1])
	}
	m.want(`SELECT table_name FROM information_schema.columns WHERE (table_name, column_name) IN (('account', 'phone'), ('contact', 'national_id'))`, "")
	m.cli("role", "set", "bi", "contact", "--export", "none")
	m.sync()
	m.want(`SELECT count(*) FROM contact`, "0")
	m.cli("record", "update", "service_account", "bi", "active=false")
	m.awaitError("is disabled")
	m.want(`SELECT count(*) FROM account`, "0")
	m.cli("user", "service-account", "renew", "bi")
	m.wantEqual(bi, "account")

	if log := m.cli("audit", "query", "--dir", m.Dir, "-o", "json"); !strings.Contains(log, m.pg.Addr) || !strings.Contains(log, "mirror.copy") {
		t.Errorf("the audit log lacks the server or the copy:\n%s", log)
	}
	must(t, filepath.WalkDir(filepath.Dir(m.Dir), func(path string, _ fs.DirEntry, _ error) error {
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(pgtest.Password)) {
			t.Errorf("%s has the password", path)
		}
		return nil
	}))
	if status := m.cli("export", "mirror", "status", "-o", "json"); strings.Contains(status, pgtest.Password) {
		t.Errorf("the status has the password: %s", status)
	}
}

func TestMirror_RefusesWhatIsNotItsOwn(t *testing.T) {
	m := newMirrorTest(startPostgres(t), newCLINode(t))
	m.sql(`CREATE TABLE public.account AS SELECT 'theirs' AS name; CREATE USER crm PASSWORD 'pw'; CREATE SCHEMA asia AUTHORIZATION crm`)
	m.wantRefusal(`did not create "account"`, m.pg.URL(), "--schema", "public")
	m.want(`SELECT name FROM public.account WHERE to_regclass('public._mirror') IS NULL`, "theirs")
	m.wantRefusal("refused the sign-in", "postgres://crm:wrong@"+m.pg.Addr+"/postgres")
	m.wantRefusal("lacks a privilege", "postgres://crm:pw@"+m.pg.Addr+"/postgres")
	m.wantRefusal("egress_allow", "postgres://crm@169.254.169.254/postgres")
	m.cli("export", "mirror", "set", m.pg.URL())
	m.wantRefusal("refused the sign-in", "postgres://postgres@"+strings.Replace(m.pg.Addr, "127.0.0.1", "localhost", 1))
	m.wantRefusal("refused the sign-in", "postgres://postgres@"+m.pg.Addr+"?sslmode=disable")

	other := newMirrorTest(m.pg, newCLINode(t))
	other.wantRefusal("another cluster", m.pg.URL())
	other.cli("export", "mirror", "set", "postgres://crm:pw@"+m.pg.Addr+"/postgres", "--schema", "asia")
	other.create("account", api.Fields{"name": "Asia"})
	m.create("account", api.Fields{"name": "Europe"})
	other.sync()
	m.sync()
	m.want(`SELECT name FROM account UNION ALL SELECT name FROM asia.account`, "Europe Asia")

	m.sql(`DROP TABLE lead; CREATE TABLE lead (id uuid PRIMARY KEY); INSERT INTO lead VALUES (gen_random_uuid())`)
	m.awaitError(`did not create "lead"`)
	m.want(`SELECT count(*) FROM lead`, "1")
	m.sql(`DROP TABLE lead`)
	m.sync()
	m.cli("export", "mirror", "remove", "--yes")
	m.await("the disconnection", func(s api.MirrorStatus) bool {
		return s.State == api.MirrorOff && m.sql(`SELECT 1 FROM pg_stat_activity WHERE application_name = 'tradepost' AND usename = user`) == nil
	})
	m.create("account", api.Fields{"name": "Later"})
	m.cli("export", "mirror", "set", m.pg.URL())
	m.wantEqual(m.api, "account")
}

func TestMirror_IsolatesAFailedTable(t *testing.T) {
	m := newMirrorTest(startPostgres(t), newCLINode(t))
	erased := m.create("contact", api.Fields{"first_name": "Zelda", "last_name": "Quixote"})
	m.create("contact", api.Fields{"last_name": "Twin"})
	m.cli("export", "mirror", "set", m.pg.URL())
	m.sync()
	m.sql(`CREATE VIEW project AS SELECT 1; CREATE UNIQUE INDEX one_each ON contact (last_name)`)
	m.cli("schema", "entity", "add", "project", "name")
	m.create("contact", api.Fields{"last_name": "Twin"})
	m.awaitError("contact: PostgreSQL reported an error")
	m.cli("privacy", "erase", "contact:"+erased, "--reason", "request", "--confirm", "--yes")
	m.create("account", api.Fields{"name": "Acme"})
	m.await("the account", func(api.MirrorStatus) bool { return m.sql(`SELECT 1 FROM account`) != nil })
	m.want(`SELECT last_name FROM contact`, "Twin")
	m.sql(`DROP VIEW project; DROP INDEX one_each`)
	m.wantEqual(m.api)
}

func TestMirror_FollowsTheImportOfACompleteArchive(t *testing.T) {
	pg, file := startPostgres(t), filepath.Join(t.TempDir(), "all.zip")
	source, m := newMirrorTest(pg, newCLINode(t)), newMirrorTest(pg, newCLINode(t))
	source.cli("schema", "field", "add", "account", "region_code")
	source.cli("record", "update", "account", source.create("account", api.Fields{"name": "Acme"}), "region_code=N")
	must(t, os.WriteFile(file, []byte(source.cli("export", "--all")), 0o600))
	m.cli("export", "mirror", "set", pg.URL())
	m.sync()
	m.cli("import", file, "--yes")
	m.wantEqual(m.api)
	m.want(`SELECT region_code FROM account`, "N")
}

func (m *mirrorTest) importAccounts(n int) {
	rows := [][]string{{"name"}}
	for range n {
		rows = append(rows, []string{fmt.Sprintf("%x", rand.Uint64())})
	}
	m.importRows("account", rows)
}

func TestMirror_RecoversFromLossAndRestores(t *testing.T) {
	m := newMirrorTest(startPostgres(t), newCLINode(t))
	m.importAccounts(3000)
	id := m.create("account", api.Fields{"name": "Acme"})
	m.cli("export", "mirror", "set", m.pg.URL())
	m.sync()
	backup := filepath.Join(t.TempDir(), "backup.db")
	m.cli("backup", "run", backup)
	must(t, m.pg.Run("pg_dump", "-Fc", "-f", "dump", m.pg.URL()))

	must(t, m.pg.Crash())
	m.cli("record", "delete", "account", id, "--yes")
	m.importAccounts(500)
	m.awaitError("connection to PostgreSQL failed")
	resp, err := m.api.Stream(t.Context(), "/metrics")
	must(t, err)
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); !bytes.Contains(text, []byte("mirror_failing 1\n")) || bytes.Contains(text, []byte("mirror_lag_seconds 0\n")) {
		t.Error("the metrics do not show the failure and the lag")
	}
	must(t, m.pg.Start())
	m.wantEqual(m.api, "account")

	for _, damage := range []string{"DROP TABLE account", "TRUNCATE account", "ALTER TABLE account DROP name", "DROP TABLE _mirror",
		"LOCK _mirror; DROP SCHEMA tradepost CASCADE"} {
		t.Log(damage)
		m.sql(damage)
		m.wantEqual(m.api, "account")
	}
	must(t, m.Stop())
	must(t, m.pg.Run("pg_restore", "--clean", "-d", m.pg.URL(), "dump"))
	must(t, m.Start())
	m.wantEqual(m.api, "account")

	must(t, m.Stop())
	_, err = m.run(t.Context(), "backup restore", append([]string{backup, "--yes", "--discard-newer-records"}, m.args...)...)
	must(t, err)
	must(t, m.Start())
	m.awaitError("was restored")
	m.want(`SELECT count(*) FROM account`, "3500")
	m.cli("job", "queue", "resume")
	restored := time.Now()
	m.await("the restore", func(s api.MirrorStatus) bool {
		m.want(`SELECT count(*) >= 3000 FROM account`, "t")
		return s.SyncedAt.After(restored)
	})
	m.wantEqual(m.api)
	m.want(`SELECT count(*) FROM account`, "3001")
}

// Each connection breaks after 100 kB. The server does not notice, so its transaction keeps the locks.
func TestMirror_CopiesOverABrokenLink(t *testing.T) {
	m := newMirrorTest(startPostgres(t), newCLINode(t))
	m.importAccounts(2000)
	var connections atomic.Int32
	addr := serveTCP(t, func(from net.Conn) {
		to, err := net.Dial("tcp", m.pg.Addr)
		if connections.Add(1); err != nil {
			return
		}
		context.AfterFunc(t.Context(), func() { to.Close() })
		var replies sync.WaitGroup
		replies.Go(func() { _, _ = io.Copy(from, to) })
		_, _ = io.CopyN(to, from, 100_000)
		from.Close()
		replies.Wait()
	})
	m.cli("export", "mirror", "set", strings.Replace(m.pg.URL(), m.pg.Addr, addr, 1)+"?sslmode=disable")
	if m.wantEqual(m.api); connections.Load() < 5 {
		t.Errorf("only %d connections broke", connections.Load())
	}
}

// Clients edit records at all masters while the leader is killed 20 times. It stays down until another master has taken
// over the mirror. Some kills interrupt a copy, and PostgreSQL crashes twice.
func TestMirror_SurvivesKillsAndFailovers(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	pg, c := startPostgres(t), startCluster(ctx, t, t.TempDir(), 3, nil)
	leader := func() *mirrorTest {
		p, err := c.Leader(ctx)
		must(t, err)
		return newMirrorTest(pg, &cliNode{p, t})
	}
	m := leader()
	m.importAccounts(5000)
	var edits atomic.Int64
	var writers sync.WaitGroup
	defer writers.Wait()
	writing, stop := context.WithCancel(ctx)
	defer stop()
	for _, p := range c.Masters {
		cl, err := p.Client()
		must(t, err)
		writers.Go(func() { editLeads(ctx, writing.Done(), cl, &edits) })
	}
	for kill := range 20 {
		switch kill {
		case 0, 2, 4: // a later copy would hide a missed event
			m.cli("export", "mirror", "set", pg.URL())
		case 7, 14:
			must(t, pg.Crash())
			must(t, pg.Start())
		}
		target := edits.Load() + 10 + rand.Int64N(100)
		m.await("edits", func(api.MirrorStatus) bool { return edits.Load() >= target })
		killed := m.Process
		must(t, killed.Kill())
		m = leader()
		m.sync()
		must(t, killed.Start())
		must(t, killed.AwaitReady(ctx))
		must(t, c.AwaitVoters(ctx, 3))
	}
	stop()
	writers.Wait()
	m = leader()
	t.Logf("%d rows compared after %d acknowledged edits", m.wantEqual(m.api), edits.Load())
	for _, p := range c.Masters {
		newMirrorTest(pg, &cliNode{p, t}).await("the status at "+p.Name, func(s api.MirrorStatus) bool { return s.State == api.MirrorFollowing })
	}
}

// editLeads creates, changes, deletes and restores leads until stop is closed, and counts the edits that succeed.
func editLeads(ctx context.Context, stop <-chan struct{}, cl *client.Client, edits *atomic.Int64) {
	var ids []string
	for tick := time.Tick(10 * time.Millisecond); ; {
		select {
		case <-stop:
			return
		case <-tick:
		}
		var r client.EditResult
		var err error
		fields := api.Fields{"last_name": fmt.Sprintf("%x", rand.Uint64())}
		switch n := rand.IntN(10); {
		case n < 4 || ids == nil:
			if r, err = cl.Records().Create(ctx, "lead", fields, 0); err == nil {
				ids = append(ids, r.Item.ID)
			}
		case n < 8:
			_, err = cl.Records().Patch(ctx, "lead", ids[rand.IntN(len(ids))], "", fields, 0)
		case n < 9:
			_, err = cl.Records().Delete(ctx, "lead", ids[rand.IntN(len(ids))], "", 0)
		default:
			_, err = cl.Records().Restore(ctx, "lead", ids[rand.IntN(len(ids))], 0)
		}
		if err == nil {
			edits.Add(1)
		}
	}
}

package e2e

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/tradepost-crm/tradepost/test/testport"
)

const jdbcDriver = "/usr/share/java/postgresql.jar"

// enableSQL restarts the node with an SQL endpoint, and returns its URL.
func (n *cliNode) enableSQL() string {
	t, dir, addr := n.t, n.t.TempDir(), testport.Reserve(n.t)
	source := httptest.NewTLSServer(nil) // for its certificate, which is valid for 127.0.0.1
	source.Close()
	key, err := x509.MarshalPKCS8PrivateKey(source.TLS.Certificates[0].PrivateKey)
	must(t, err)
	for name, content := range map[string][]byte{
		"sql.crt":   pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: source.Certificate().Raw}),
		"sql.key":   pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"node.yaml": fmt.Appendf(nil, "sql: {listen: %q, cert: %s/sql.crt, key: %[2]s/sql.key}", addr, dir),
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	must(t, n.Stop())
	n.args = append(n.args, "--config", filepath.Join(dir, "node.yaml"))
	must(t, n.Start())
	must(t, n.AwaitReady(t.Context()))
	return fmt.Sprintf("postgresql://%s/tradepost?user=bi&sslmode=verify-full&sslrootcert=%s/sql.crt", addr, dir)
}

// Each client lists the tables, finds no hidden field, and runs a join with parameters that the audit log records.
func TestAnalytics_BIClients(t *testing.T) {
	n := newCLINode(t)
	url := n.enableSQL()
	n.importRows("account", [][]string{{"name", "phone", "tags"}, {"Acme", "+351 210 000 000", "a;b"}, {"Globex", "", ""}})
	n.importRows("opportunity", [][]string{{"name", "account", "amount", "close_date"}, {"One", "Acme", "0.10", "2026-01-31"}, {"Two", "Acme", "0.20", "2026-01-31"},
		{"Three", "Acme", "90071992547409.93", "2026-02-28"}, {"Four", "Globex", "5.00", "2026-02-28"}}, "--currency", "EUR", "--map", "account=account.name")
	n.cli("role", "set", "bi", "account", "--read", "all", "--export", "all", "--hide", "phone")
	n.cli("role", "set", "bi", "opportunity", "--read", "all", "--export", "all")
	key := n.cli("user", "service-account", "add", "bi", "--role", "bi")
	const (
		tables  = "select table_name from information_schema.tables where table_schema = 'public' order by 1"
		columns = "select column_name from information_schema.columns where table_name = 'account' and column_name in ('name', 'phone')"
		join    = `select a.name, o.close_date, o.amount_currency, sum(o.amount), count(*) from opportunity o join account a on a.id = o.account
			where a.name like $1 and o.amount > $2 and o.close_date >= $3 and o.created_at > $4 and $5 group by 1, 2, 3 order by 2 limit $6`
		listed = "account\nopportunity\nname\n"
		joined = "Acme|2026-01-31|EUR|0.3|2\nAcme|2026-02-28|EUR|90071992547409.93|1\n"
	)
	param, dir := regexp.MustCompile(`\$(\d)`), t.TempDir()
	run := func(t *testing.T, stdin, program string, args ...string) string {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), "PGPASSWORD="+key), strings.NewReader(stdin), t.Output()
		out, err := cmd.Output()
		must(t, err)
		return string(out)
	}
	audited := func() int {
		return strings.Count(n.cli("audit", "query", "--dir", n.Dir, "--actor", "service_account:bi", "--entity", "opportunity"), "sql_query")
	}
	client := func(name string, joins int, query func(*testing.T) string) {
		t.Run(name, func(t *testing.T) {
			before := audited()
			if got, want := query(t), listed+strings.Repeat(joined, joins); got != want {
				t.Errorf("got:\n%swant:\n%s", got, want)
			}
			if got := audited() - before; got != joins {
				t.Errorf("the audit log has %d reads of opportunities, want %d", got, joins)
			}
		})
	}
	client("psql", 1, func(t *testing.T) string { // before version 16, psql substitutes parameters itself
		run(t, "", "psql", "--version") // skips the test if psql is missing
		for _, command := range []string{`\dt`, `\d account`, `\l`, `\dn`, `\du`} {
			out, err := exec.CommandContext(t.Context(), "psql", "-Xc", command, url+"&password="+key).CombinedOutput()
			if err == nil || !strings.Contains(string(out), "query information_schema.tables") {
				t.Errorf("%s: got %s, want an error that names the alternative", command, out)
			}
		}
		return run(t, tables+";"+columns+";"+param.ReplaceAllString(join, ":'p$1'"), "psql", "-XAt", "-vp1=A%", "-vp2=0.05", "-vp3=2026-01-01", "-vp4=2020-01-01", "-vp5=true", "-vp6=10", url)
	})
	client("JDBC", 8, func(t *testing.T) string {
		if _, err := os.Stat(jdbcDriver); err != nil {
			t.Skip(err)
		}
		return run(t, "", "java", "-Duser.timezone=Asia/Tokyo", "-cp", jdbcDriver, "testdata/SqlClient.java", "jdbc:"+url, tables, columns, param.ReplaceAllString(join, "?"))
	})
	client("pgx", 1, func(t *testing.T) (out string) {
		c, err := pgx.Connect(t.Context(), url+"&password="+key)
		must(t, err)
		defer c.Close(t.Context())
		var name, currency, sum string
		var day time.Time
		var count int
		for _, text := range []string{tables, columns} {
			rows, _ := c.Query(t.Context(), text) // ForEachRow returns the error
			_, err = pgx.ForEachRow(rows, []any{&name}, func() error { out += name + "\n"; return nil })
			must(t, err)
		}
		rows, _ := c.Query(t.Context(), join, "A%", 0.05, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), time.Unix(0, 0), true, 10)
		_, err = pgx.ForEachRow(rows, []any{&name, &day, &currency, &sum, &count}, func() error {
			out += fmt.Sprintf("%s|%s|%s|%s|%d\n", name, day.Format(time.DateOnly), currency, sum, count)
			return nil
		})
		must(t, err)
		return out
	})
	t.Run("DuckDB reads Parquet", func(t *testing.T) {
		script := ""
		for _, entity := range []string{"account", "opportunity", "lead"} {
			file := filepath.Join(dir, entity+".parquet")
			must(t, os.WriteFile(file, []byte(n.cli("export", entity, "--format", "parquet")), 0o600))
			script += fmt.Sprintf("create view %s as from '%s';", entity, file)
		}
		script += "prepare q as " + join + "; execute q('A%', 0.05, '2026-01-01', '2020-01-01', true, 10); select max(tags[2]), (select count(*) from lead) from account;"
		if got, want := run(t, script, "duckdb", "-list", "-noheader"), strings.NewReplacer(".3|", ".300000000|", ".93|", ".930000000|").Replace(joined)+"b|0\n"; got != want {
			t.Errorf("got:\n%swant:\n%s", got, want)
		}
	})
}

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestAnalytics_DuckDBReadsParquet(t *testing.T) {
	if _, err := exec.LookPath("duckdb"); err != nil {
		t.Skip(err)
	}
	n := newCLINode(t)
	n.importRows("account", [][]string{{"name", "tags"}, {"Acme", "a;b"}, {"Globex", ""}})
	deals := [][]string{
		{"name", "account", "amount", "close_date"},
		{"One", "Acme", "0.10", "2026-01-31"},
		{"Two", "Acme", "0.20", "2026-01-31"},
		{"Three", "Acme", "90071992547409.93", "2026-02-28"},
		{"Four", "Globex", "5.00", "2026-02-28"},
	}
	n.importRows("opportunity", deals, "--currency", "EUR", "--map", "account=account.name")
	script := ""
	for _, entity := range []string{"account", "opportunity", "lead"} {
		file := filepath.Join(t.TempDir(), entity+".parquet")
		must(t, os.WriteFile(file, []byte(n.cli("export", entity, "--format", "parquet")), 0o600))
		script += fmt.Sprintf("create view %s as from '%s';", entity, file)
	}
	script += `select a.name, o.close_date, o.amount_currency, sum(o.amount), count(*)
		from opportunity o join account a on a.id = o.account
		where a.name like 'A%' and o.created_at > '2020-01-01' group by all order by 2;
		select max(tags[2]), (select count(*) from lead) from account;`
	const want = "Acme|2026-01-31|EUR|0.300000000|2\nAcme|2026-02-28|EUR|90071992547409.930000000|1\nb|0\n"
	got, err := exec.CommandContext(t.Context(), "duckdb", "-list", "-noheader", "-c", script).CombinedOutput()
	if err != nil || string(got) != want {
		t.Errorf("got %v:\n%swant:\n%s", err, got, want)
	}
}

package e2e

import (
	"encoding/csv"
	"encoding/json"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestReports_MatchDuckDBOnOnlineRetail(t *testing.T) {
	if _, err := exec.LookPath("duckdb"); err != nil {
		t.Skip("duckdb is not installed")
	}
	n, dir := newRetailNode(t), t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "orders.parquet"), []byte(n.cli("export", "order", "--format", "parquet")), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "lines.parquet"), []byte(n.cli("export", "order_line", "--format", "parquet")), 0o600))
	// DuckDB keeps the scale of its input in quantile_cont, so amounts get spare decimals.
	const views = `CREATE VIEW o AS SELECT * REPLACE (total::DECIMAL(18,8) AS total), date_trunc('month', order_date)::DATE AS m FROM 'orders.parquet';
		CREATE VIEW l AS SELECT m, region, product, quantity, unit_price::DECIMAL(18,8) AS price FROM 'lines.parquet' x JOIN o ON x."order" = o.id;`
	for _, c := range []struct {
		name, sql string
		args      []string
	}{
		{"medians of orders", `SELECT region, 'GBP', median(total), round(quantile_cont(total, 0.9), 6), count(DISTINCT account) FROM o GROUP BY 1 ORDER BY lower(region)`,
			[]string{"order", "--group=region", "--measure=median(total), percentile(total, 90), count_distinct(account)"}},
		{"medians of lines", `SELECT m, 'GBP', median(price), quantile_cont(price*quantity, 0.25), median(quantity) FILTER (quantity < 0), count(DISTINCT product) FROM l GROUP BY 1 ORDER BY 1`,
			[]string{"order_line", "--group=order.order_date:month", "--measure=median(unit_price), percentile(unit_price*quantity, 25), median(quantity where quantity < 0), count_distinct(product)"}},
		{"cohorts", `SELECT c, age, 'GBP', n, revenue, round(100 * n / first(n) OVER (PARTITION BY c ORDER BY age), 6) FROM (
			SELECT c, datediff('month', c, m) AS age, count(DISTINCT account) AS n, sum(total) AS revenue
			FROM (SELECT *, min(m) OVER (PARTITION BY account) AS c FROM o WHERE total > 0) GROUP BY 1, 2) ORDER BY 1, 2`,
			[]string{"order", "--filter=total > 0", "--group=first(order_date, account):month, since_first(order_date, account):month",
				"--measure=count_distinct(account), sum(total), retention(count_distinct(account))"}},
		{"windows over gaps", `SELECT region, m, 'GBP', sum(sum(total)) OVER w, round(100 * count(*) / sum(count(*)) OVER (PARTITION BY m), 6),
			coalesce(sum(sum(total)) OVER (w RANGE BETWEEN INTERVAL 1 MONTH PRECEDING AND INTERVAL 1 MONTH PRECEDING), 0)
			FROM o GROUP BY 1, 2 WINDOW w AS (PARTITION BY region ORDER BY m) QUALIFY m >= '2011-01-01' ORDER BY lower(region), m`,
			[]string{"order", "--group=region, order_date:month as m",
				"--measure=running(sum(total)), share(count, m), previous(sum(total))", `--having=m >= date("2011-01-01")`}},
		{"top products", `SELECT region, product, sum(quantity) AS q FROM l GROUP BY 1, 2 QUALIFY row_number() OVER (PARTITION BY region ORDER BY q DESC, product) <= 3 ORDER BY lower(region), q DESC, product`,
			[]string{"order_line", "--group=order.region, product", "--measure=sum(quantity)", "--top=3"}},
	} {
		duckDB := exec.CommandContext(t.Context(), "duckdb", "-csv", "-noheader", "-c", views+c.sql)
		duckDB.Dir = dir
		text, err := duckDB.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", c.name, err, text)
		}
		want, err := csv.NewReader(strings.NewReader(string(text))).ReadAll()
		must(t, err)
		var got api.ReportResult
		start := time.Now()
		if n.cliJSON(&got, append([]string{"report"}, c.args...)...); len(got.Rows) != len(want) || len(want) == 0 {
			t.Fatalf("%s: got %d rows, and DuckDB has %d", c.name, len(got.Rows), len(want))
		}
		for i, row := range got.Rows {
			for j, cell := range row {
				if !reportCellEquals(cell, want[i][j]) {
					t.Fatalf("%s: got %s, and DuckDB has %s", c.name, row, want[i])
				}
			}
		}
		t.Logf("%s: all %d rows equal DuckDB's, such as %s (%v)", c.name, len(want), want[1], time.Since(start).Round(time.Millisecond))
	}
}

// reportCellEquals compares numbers and amounts exactly, ignoring trailing zeros, and other values as text.
func reportCellEquals(cell json.RawMessage, want string) bool {
	got := strings.Trim(string(cell), `"`)
	var money struct{ Amount string }
	if json.Unmarshal(cell, &money) == nil {
		got = money.Amount
	}
	a, _ := new(big.Rat).SetString(got)
	b, _ := new(big.Rat).SetString(want)
	return got == want || a != nil && b != nil && a.Cmp(b) == 0
}

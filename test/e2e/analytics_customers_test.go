package e2e

import (
	"encoding/json"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestCustomerValue_MatchesPublishedCDNOWResults(t *testing.T) {
	file := datasetFile(t, "cdnow-sample/purchases.csv")
	n := newCLINode(t)
	n.cli(append([]string{"import", "order", file}, strings.Fields(`--create-links account --currency USD --set status=invoiced
		--map customer_id=account.external_id --map customer_id=account.name --map date=order_date --map amount=total --map cds=`)...)...)

	var out struct{ Item api.CustomerValue }
	n.cliJSON(&out, "analyze", "customer-value", "--as-of", "1997-09-30")
	b, g := out.Item.BGNBD, out.Item.GammaGamma
	t.Logf("%d customers: %+v, %+v", out.Item.Customers, b, g)
	for _, p := range [][2]float64{
		{b.R, 0.243}, {b.Alpha, 4.414}, {b.A, 0.793}, {b.B, 2.426}, {b.LogLikelihood, -9582.4},
		{g.P, 6.25}, {g.Q, 3.74}, {g.Gamma, 15.44}, {g.LogLikelihood, -4055.9},
	} {
		if math.Abs(p[0]/p[1]-1) > 0.01 {
			t.Errorf("got %v, want %v within 1%%", p[0], p[1])
		}
	}

	following39Weeks := []string{"analyze", "customer-value", "--as-of", "1998-06-30", "--holdout", "273", "--segment", "At risk"}
	t.Log(n.cli(following39Weeks...))
	n.cliJSON(&out, following39Weeks...)
	predicted, actual := 0.0, 0
	for _, o := range out.Item.Outcomes {
		predicted, actual = predicted+o.Predicted, actual+o.Actual
	}
	if test := out.Item.Backtest; test.Cases != 2357 || !test.BeatsBaseline() || math.Abs(predicted/float64(actual)-1) > 0.15 {
		t.Errorf("predicted %.0f purchases, actual %d: %+v", predicted, actual, test)
	}
}

func TestRFM_MatchesDuckDBOnOnlineRetail(t *testing.T) {
	if _, err := exec.LookPath("duckdb"); err != nil {
		t.Skip("duckdb is not installed")
	}
	n, file := newRetailNode(t), filepath.Join(t.TempDir(), "orders.parquet")
	must(t, os.WriteFile(file, []byte(n.cli("export", "order", "--format", "parquet")), 0o600))
	text, err := exec.CommandContext(t.Context(), "duckdb", "-json", "-c", `
		SELECT *, concat(5 - 5 * (rank() OVER (ORDER BY recency) - 1) // count(*) OVER (),
			1 + 5 * (rank() OVER (ORDER BY orders) - 1) // count(*) OVER (),
			1 + 5 * (rank() OVER (ORDER BY revenue) - 1) // count(*) OVER ()) AS rfm
		FROM (SELECT account AS id, DATE '2011-12-09' - max(order_date) FILTER (total >= 0) AS recency,
				count(*) FILTER (total >= 0) AS orders, sum(total)::DOUBLE AS revenue
			FROM '`+file+`' GROUP BY account HAVING orders > 0)`).Output()
	must(t, err)
	var want []api.Customer
	must(t, json.Unmarshal(text, &want))

	var out struct{ Item api.Segmentation }
	n.cliJSON(&out, "analyze", "rfm", "--as-of", "2011-12-09", "--limit", "10000")
	got := map[string]api.Customer{}
	for _, c := range out.Item.Items {
		c.Name, c.Segment = "", ""
		got[c.ID] = c
	}
	if len(got) != len(want) {
		t.Fatalf("got %d customers, and DuckDB has %d", len(got), len(want))
	}
	for _, c := range want {
		if got[c.ID] != c {
			t.Fatalf("got %+v, and DuckDB has %+v", got[c.ID], c)
		}
	}
	t.Logf("the values and scores of all %d customers equal DuckDB's", len(want))
	for _, analysis := range []string{"rfm", "clusters", "customer-value"} {
		t.Log(n.cli("analyze", analysis, "--as-of", "2011-12-09", "--limit", "3"))
	}
}

package e2e

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// The expected counts are those of the R package arules.
func TestAnalytics_GroceriesRules(t *testing.T) {
	baskets, err := os.ReadFile(datasetFile(t, "groceries/baskets.csv"))
	must(t, err)
	rows := [][]string{{"Basket", "Item", "quantity", "Customer"}}
	for i, line := range strings.Split(strings.TrimSpace(string(baskets)), "\n") {
		for item := range strings.SplitSeq(strings.TrimSpace(line), ",") {
			rows = append(rows, []string{strconv.Itoa(i), item, "1", "guest"})
		}
	}
	n := newCLINode(t)
	n.importRows("order_line", rows, strings.Fields(`--create-links order,product --map Basket=order.external_id --set order.status=invoiced
		--set order.order_date=2006-01-01 --map Customer=order.account.name --map Item=product.code --map Item=product.name`)...)
	var got struct{ Item api.AssociationRules }
	n.cliJSON(&got, "analyze", "rules", "--support", "0.001", "--confidence", "0.5", "--limit", "10000")
	var bySize [11]int
	for _, r := range got.Item.Items {
		bySize[len(r.If)+1]++
	}
	t.Logf("%d baskets, %d products, %d rules; with 2 to 6 products: %v", got.Item.Orders, got.Item.Products, got.Item.Total, bySize[2:7])
	if got.Item.Orders != 9835 || got.Item.Products != 169 || got.Item.Total != 5668 || bySize != [11]int{2: 11, 1461, 3211, 939, 46} {
		t.Error("the counts differ from the published ones")
	}
}

func TestAnalytics_RetailSuggestions(t *testing.T) {
	n := newRetailNode(t)
	for _, cache := range []string{"cold", "warm"} {
		start := time.Now()
		out := n.cli("analyze", "rules", "--support", "0.01", "--limit", "3")
		t.Logf("rules with a %s cache in %v:\n%s", cache, time.Since(start), out)
	}
	n.cli("analyze", "model", "fit", "suggestions", "suggestions")
	suggest := []string{"analyze", "suggest", "--model", "suggestions", "--product", "22697"}
	t.Log(n.cli(suggest...))
	var got struct{ Item api.Suggestions }
	n.cliJSON(&got, suggest...)
	if b := got.Item.Backtest; b.From != "2011-11-10" || b.Cases < 2000 || b.Model < 2*b.Baseline {
		t.Errorf("want at least twice the hit rate of the most popular products in the last 30 days, got %+v", b)
	}
}

package analytics

import (
	"fmt"
	"time"
)

// PlacedOrders returns the filter for the orders that every analysis counts: those dated asOf or earlier that
// are neither drafts nor canceled. prefix is the path to the order: "" for orders, and "order." for lines.
//
// A placed order with a negative total is a return, and so is a line with a negative quantity. A return reduces
// revenue, but it is not a purchase. Revenue is the sum of the order totals without tax, as on the built-in dashboards.
func PlacedOrders(prefix string, asOf time.Time) string {
	return fmt.Sprintf(`%[1]sorder_date <= date(%[2]q) && !(%[1]sstatus in ["draft", "cancelled"])`, prefix, asOf.Format(time.DateOnly))
}

// PurchasedLines returns the filter for the lines of [PlacedOrders] that are not returns.
func PurchasedLines(asOf time.Time) string {
	return PlacedOrders("order.", asOf) + " && quantity > 0"
}

func orderSelection(asOf time.Time, filter, currency string) Selection {
	return Selection{Entity: "order", Paths: []string{"account", "order_date"}, Revenue: true,
		Filter: filter, Where: PlacedOrders("", asOf), Currency: currency, RateDate: "order_date"}
}

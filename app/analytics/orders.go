package analytics

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// PlacedOrders returns the filter for the orders that every analysis counts: those dated asOf or earlier that
// are neither drafts nor canceled. prefix is the path to the order: "" for orders, and "order." for lines.
//
// A placed order with a negative total is a return, and so is a line with a negative quantity. A return reduces
// revenue, but it is not a purchase. Revenue is the sum of the order totals, as on the built-in dashboards.
func PlacedOrders(prefix string, asOf time.Time) string {
	return fmt.Sprintf(`%[1]sorder_date <= date(%[2]q) && !(%[1]sstatus in ["draft", "cancelled"])`, prefix, asOf.Format(time.DateOnly))
}

// PurchasedLines returns the filter for the lines of [PlacedOrders] that are not returns.
func PurchasedLines(asOf time.Time) string {
	return PlacedOrders("order.", asOf) + " && quantity > 0"
}

// Orders holds placed orders, including returns, in no particular order.
type Orders struct {
	Accounts []crm.RecordID  // element 0 stands for no account
	Account  []uint32        // by order: index into Accounts
	Day      []int32         // by order: days since 1970-01-01
	Total    []float64       // by order: negative for a return, 0 if missing
	Currency string          // of Total
	Extra    []report.Vector // one for each extra path
}

// Orders returns the [PlacedOrders] that the caller may read and that pass filter. Amounts are converted at the
// rate of the order date. currency and the errors are as in [Service.Select].
func (s *Service) Orders(ctx context.Context, rd *app.Reader, asOf time.Time, filter, currency string, extraPaths ...string) (Orders, error) {
	f, err := s.Select(ctx, rd, orderSelection(asOf, filter, currency, extraPaths...))
	if err != nil {
		return Orders{}, err
	}
	c := f.Columns
	return Orders{Accounts: c[0].Links, Account: c[0].Codes, Day: c[1].Days, Total: c[2].Numbers, Currency: f.Currency, Extra: c[3:]}, nil
}

func orderSelection(asOf time.Time, filter, currency string, extraPaths ...string) Selection {
	return Selection{Entity: "order", Paths: append([]string{"account", "order_date", "total"}, extraPaths...),
		Filter: filter, Where: PlacedOrders("", asOf), Currency: currency, RateDate: "order_date"}
}

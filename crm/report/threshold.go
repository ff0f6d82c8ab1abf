package report

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// needsRates reports whether the comparison n depends on the currencies of the column's amounts.
func (c *column) needsRates(n *query.Node) bool {
	v := n.Values[0]
	if v.Currency() == "" || v.Int() == 0 && n.Rates().Currency() != "" {
		return false
	}
	return slices.ContainsFunc(c.currencies, func(code uint16) bool { return c.owner.currencies[code] != v.Currency() })
}

// A threshold is an amount in the stored numbers of one currency. Several numbers can equal it, because of rounding.
type threshold struct {
	equalFrom, greaterFrom int64
	known                  bool
}

// amountMask compiles a comparison of amounts. It converts the literal once for each currency, instead of every row.
func (c *column) amountMask(n *query.Node) mask {
	thresholds := make([]threshold, len(c.owner.currencies))
	for _, code := range c.currencies {
		thresholds[code] = c.thresholdIn(c.owner.currencies[code], n)
	}
	holds, onNull := [3]bool{n.Op.Holds(-1), n.Op.Holds(0), n.Op.Holds(1)}, n.Test(crm.Value{})
	return func(rows []uint32, out []bool) {
		for i, row := range rows {
			switch t, v := &thresholds[c.currency[row]], c.ints[row]; {
			case c.isNull(row):
				out[i] = onNull
			case t.known:
				out[i] = holds[oneIf(v >= t.equalFrom)+oneIf(v >= t.greaterFrom)]
			default:
				out[i] = n.Test(c.value(row))
			}
		}
	}
}

// thresholdIn finds the literal of n by binary search, so that the result agrees exactly with [query.Node.Test].
func (c *column) thresholdIn(currency string, n *query.Node) threshold {
	const limit = 1 << 53
	known := true
	first := func(order int) int64 {
		lo, hi := int64(-limit), int64(limit)
		for lo < hi {
			mid := lo + (hi-lo)/2
			got, ok := n.Rates().Compare(crm.DecimalValue(mid, c.scale, currency), n.Values[0])
			if known = known && ok; got >= order {
				hi = mid
			} else {
				lo = mid + 1
			}
		}
		return lo
	}
	equal, greater := first(0), first(1)
	return threshold{equal, greater, known && equal > -limit && greater < limit}
}

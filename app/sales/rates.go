package sales

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// newestRates is how many exchange rates are read for each currency and side: what banks
// publish for one currency in a year, and for all of them in a week.
const newestRates = 250

// latestRates returns the newest exchange rates of the currencies on the day, and how many
// records it has looked at.
func latestRates(rd *app.Reader, currencies []string, day int64) (*derive.Rates, int, error) {
	var all []derive.ExchangeRate
	scanned, e := 0, rd.Schema().Entity("exchange_rate")
	for _, currency := range currencies {
		for _, side := range []string{"base", "currency"} {
			l := query.List{Entity: e, Limit: newestRates}
			var err error
			if e != nil {
				l.Where, err = query.Parse(rd.Schema(), e, fmt.Sprintf(`%s == %q && valid_from <= date(%q) && rate > 0`, side, currency, crm.DateDays(day)))
			}
			if e == nil || err != nil { // an admin has made another entity of that name
				return derive.NewRates(slices.Values(all)), scanned, nil
			}
			l.Sort = []query.Key{{Field: e.Field("valid_from"), Desc: true}}
			found, err := rd.List(l)
			if err != nil {
				return nil, scanned, err
			}
			scanned += found.Scanned
			for _, rec := range found.Records {
				all = append(all, derive.ReadRate(e, rec))
			}
		}
	}
	return derive.NewRates(slices.Values(all)), scanned, nil
}

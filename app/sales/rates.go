package sales

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// maxRates limits the exchange rates read by one query. Each currency is queried twice: as the base and as the
// quoted currency. The limit covers about a year of daily rates for one pair, or a week of rates for all
// currencies.
const maxRates = 250

// latestRates returns the latest exchange rates for the currencies as of day, and the number of records
// scanned.
func latestRates(rd *app.Reader, currencies []string, day int64) (*derive.Rates, int, error) {
	var rates []derive.ExchangeRate
	scanned, e := 0, rd.Schema().Entity("exchange_rate")
	for _, currency := range currencies {
		for _, side := range []string{"base", "currency"} {
			l := query.List{Entity: e, Limit: maxRates}
			var err error
			if e != nil {
				l.Where, err = query.Parse(rd.Schema(), e, fmt.Sprintf(`%s == %q && valid_from <= date(%q) && rate > 0`, side, currency, crm.DateDays(day)))
			}
			if e == nil || err != nil { // the entity is missing, or is a custom entity with the same name
				return derive.NewRates(slices.Values(rates)), scanned, nil
			}
			l.Sort = []query.Key{{Field: e.Field("valid_from"), Desc: true}}
			page, err := rd.List(l)
			if err != nil {
				return nil, scanned, err
			}
			scanned += page.Scanned
			for _, rec := range page.Records {
				rates = append(rates, derive.ReadRate(e, rec))
			}
		}
	}
	return derive.NewRates(slices.Values(rates)), scanned, nil
}

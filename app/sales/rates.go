package sales

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

// maxRates limits the exchange rates read by one query. Each currency is queried twice: as the base and as the
// quoted currency. The limit covers about a year of daily rates for one pair, or a week of rates for all
// currencies.
const maxRates = 250

// latestRates returns the latest exchange rates for the currencies as of day, and the number of records
// scanned.
func latestRates(rd *app.Reader, currencies []string, day int64) (*derive.Rates, int, error) {
	var rates []derive.ExchangeRate
	scanned := 0
	for _, currency := range currencies {
		for _, side := range []string{"base", "currency"} {
			where := fmt.Sprintf(`%s == %q && valid_from <= date(%q) && rate > 0`, side, currency, crm.DateDays(day))
			l, visible, err := app.BuiltinList(rd.Schema(), "exchange_rate", where, "-valid_from")
			if !visible {
				return derive.NewRates(slices.Values(rates)), scanned, err
			}
			l.Limit = maxRates
			page, err := rd.List(l)
			if err != nil {
				return nil, scanned, err
			}
			scanned += page.Scanned
			for _, rec := range page.Records {
				rates = append(rates, derive.ReadRate(l.Entity, rec))
			}
		}
	}
	return derive.NewRates(slices.Values(rates)), scanned, nil
}

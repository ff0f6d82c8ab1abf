package catalog

import "github.com/tradepost-crm/tradepost/crm"

// exchangeRate is the value of one unit of a base currency in another currency from a given date. The base
// defaults to the organization's corporate currency.
func exchangeRate() *crm.Entity {
	return &crm.Entity{ID: ExchangeRate, Name: "exchange_rate", Label: "Exchange rate", Plural: "Exchange rates",
		Home: crm.HomeShared, Scope: crm.ScopeCompany,
		Title:   []string{"base", "currency", "valid_from"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"currency", "valid_from"}}, {ID: 2, Fields: []string{"base", "currency", "valid_from"}}},
		Fields: []*crm.Field{
			externalID("DatedConversionRateId", "Legacy ID"),
			owner("Rate owner"),
			text(18, "base", "Base currency", required, immutable, maxBytes(3), alias("From currency", "CURRENCY_DENOM")),
			text(19, "currency", "Currency", required, immutable, maxBytes(3), alias("IsoCode", "Quote currency", "To currency", "Currency code")),
			date(20, "valid_from", "Valid from", required, immutable, alias("Date", "StartDate", "TIME_PERIOD")),
			decimal(21, "rate", "Rate", required, alias("ConversionRate", "Exchange rate", "OBS_VALUE", "Value")),
		}}
}

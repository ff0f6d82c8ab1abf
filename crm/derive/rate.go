package derive

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

const rateEntity = "exchange_rate"

// CorporateCurrency returns the organization's currency, which is the default base of exchange rates, or
// "" if it is not set.
func CorporateCurrency(s *crm.Schema) string {
	if f := (entity{s.Entity(rateEntity)}).compatibleField("base"); f != nil {
		return currencyCode(f.Default)
	}
	return ""
}

// id returns the ID of the rate's record. There is one per currency pair and day.
func (x ExchangeRate) id() crm.RecordID {
	return crm.RecordID{}.Derive(fmt.Sprintf("exchange rate %s %s %d", x.Base, x.Currency, x.From))
}

// rateFromInputs returns the currency pair and day of a new record of e, the exchange rate entity. Rate is
// left empty.
func rateFromInputs(e *crm.Entity, cells []crm.Input) ExchangeRate {
	get := func(name string) crm.Value { return inputOf(entity{e}, &crm.Op{Cells: cells}, name) }
	x := ExchangeRate{Base: currencyCode(get("base").Str()), Currency: currencyCode(get("currency").Str()), From: get("valid_from").Int()}
	if f := e.Field("base"); f != nil && x.Base == "" {
		x.Base = currencyCode(f.Default)
	}
	return x
}

// ReadRate decodes a record of e, the exchange rate entity.
func ReadRate(e *crm.Entity, r *crm.Record) ExchangeRate {
	x := entity{e}
	return ExchangeRate{Base: currencyCode(x.value(r, "base").Str()), Currency: currencyCode(x.value(r, "currency").Str()), From: x.value(r, "valid_from").Int(), Rate: x.value(r, "rate")}
}

// validateRates checks that changed exchange rates are valid.
func validateRates(d *decide.Draft) error {
	for _, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != rateEntity {
			continue
		}
		fail := func(code crm.Code, format string, args ...any) error {
			return d.Refuse(&crm.Error{Code: code, Item: e.Name, Message: fmt.Sprintf(format, args...)})
		}
		x := ReadRate(e.Entity, now)
		switch missing := e.checkRequired(now, "base", "currency", "valid_from", "rate"); {
		case now.Deleted:
		case missing != nil:
			return d.Refuse(missing)
		case !IsCurrency(e.value(now, "base").Str()) || !IsCurrency(e.value(now, "currency").Str()):
			return fail(crm.CodeInvalid, "invalid currency pair %v and %v: use three-letter upper-case codes, such as USD", e.value(now, "base"), e.value(now, "currency"))
		case x.Base == x.Currency:
			return fail(crm.CodeInvalid, "1 %s is always 1 %s; choose two different currencies", x.Base, x.Currency)
		case x.id() != now.ID:
			return fail(crm.CodeInvalid, "the ID of a rate is derived from its currencies and date: it must be %s", x.id())
		case !isValidRate(x.Rate):
			return fail(crm.CodeInvalid, "invalid rate %v: enter the amount of %s per 1 %s as a positive number with at most 9 digits", x.Rate, x.Currency, x.Base)
		}
	}
	return nil
}

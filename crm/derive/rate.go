package derive

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// rateID returns the ID of the rate's record. There is one per currency pair and day.
func rateID(x money.Rate) crm.RecordID {
	return crm.RecordID{}.Derive(fmt.Sprintf("exchange rate %s %s %d", x.Base, x.Currency, x.From))
}

// rateFromInputs returns the currency pair and day of a new record of e, the exchange rate entity. Rate is
// left empty.
func rateFromInputs(e *crm.Entity, cells []crm.Input) money.Rate {
	x := money.Rate{
		Base:     currencyCode(e.InputValue(cells, field.Base).Str()),
		Currency: currencyCode(e.InputValue(cells, field.Currency).Str()),
		From:     e.InputValue(cells, field.ValidFrom).Int(),
	}
	if f := e.Field(field.Base); f != nil && x.Base == "" {
		x.Base = currencyCode(f.Default)
	}
	return x
}

// validateRates checks that changed exchange rates are valid.
func validateRates(d *decide.Draft) error {
	for _, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != money.RateEntity {
			continue
		}
		fail := func(code crm.Code, format string, args ...any) error {
			return d.Refuse(&crm.Error{Code: code, Item: e.Name, Message: fmt.Sprintf(format, args...)})
		}
		x := money.ReadRate(e.Entity, now)
		switch missing := e.checkRequired(now, field.Base, field.Currency, field.ValidFrom, field.Rate); {
		case now.Deleted:
		case missing != nil:
			return d.Refuse(missing)
		case !money.IsCurrency(e.value(now, field.Base).Str()) || !money.IsCurrency(e.value(now, field.Currency).Str()):
			return fail(crm.CodeInvalid, "invalid currency pair %v and %v: use three-letter upper-case codes, such as USD",
				e.value(now, field.Base), e.value(now, field.Currency))
		case x.Base == x.Currency:
			return fail(crm.CodeInvalid, "1 %s is always 1 %s; choose two different currencies", x.Base, x.Currency)
		case rateID(x) != now.ID:
			return fail(crm.CodeInvalid, "the ID of a rate is derived from its currencies and date: it must be %s", rateID(x))
		case !x.Valid():
			return fail(crm.CodeInvalid,
				"invalid rate %v: enter the amount of %s per 1 %s as a positive number with at most 9 digits",
				x.Rate, x.Currency, x.Base)
		}
	}
	return nil
}

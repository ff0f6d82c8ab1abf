package derive

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

const rateEntity = "exchange_rate"

// OwnCurrency returns the organisation's own currency: the one that exchange rates are of
// where they do not say it, "" if none is set.
func OwnCurrency(s *crm.Schema) string {
	if f := (entity{s.Entity(rateEntity)}).field("base"); f != nil {
		return code(f.Default)
	}
	return ""
}

// id returns the id of the rate's record: there is one of two currencies and a day.
func (x ExchangeRate) id() crm.RecordID {
	return crm.RecordID{}.Derive(fmt.Sprintf("exchange rate %s %s %d", x.Base, x.Currency, x.From))
}

// newRate returns what a new record of the exchange rates e will say.
func newRate(e *crm.Entity, cells []crm.Input) ExchangeRate {
	get := func(name string) crm.Value { return inputOf(entity{e}, &crm.Op{Cells: cells}, name) }
	x := ExchangeRate{Base: code(get("base").Str()), Currency: code(get("currency").Str()), From: get("valid_from").Int()}
	if f := e.Field("base"); f != nil && x.Base == "" {
		x.Base = code(f.Default)
	}
	return x
}

// ReadRate returns what a record of the exchange rates e says.
func ReadRate(e *crm.Entity, r *crm.Record) ExchangeRate {
	x := entity{e}
	return ExchangeRate{Base: code(x.value(r, "base").Str()), Currency: code(x.value(r, "currency").Str()), From: x.value(r, "valid_from").Int(), Rate: x.value(r, "rate")}
}

// judgeRates judges exchange rates: head office keeps them, and amounts can be converted at each.
func judgeRates(d *decide.Draft) error {
	for _, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != rateEntity {
			continue
		}
		say := func(code crm.Code, format string, args ...any) error {
			return d.Refuse(&crm.Error{Code: code, Item: e.Name, Message: fmt.Sprintf(format, args...)})
		}
		x := ReadRate(e.Entity, now)
		switch missing := e.missing(now, "base", "currency", "valid_from", "rate"); {
		case !d.AtHeadOffice():
			return say(crm.CodeForbidden, "head office keeps the exchange rates: run the command against a master")
		case now.Deleted:
		case missing != nil:
			return d.Refuse(missing)
		case !IsCurrency(e.value(now, "base").Str()) || !IsCurrency(e.value(now, "currency").Str()):
			return say(crm.CodeInvalid, "%v and %v are not two currencies: write three capital letters, such as USD", e.value(now, "base"), e.value(now, "currency"))
		case x.Base == x.Currency:
			return say(crm.CodeInvalid, "1 %s is always 1 %s; name another currency", x.Base, x.Currency)
		case x.id() != now.ID:
			return say(crm.CodeInvalid, "there is one rate of two currencies and a day, whose id follows from them: it must be %s", x.id())
		case !usable(x.Rate):
			return say(crm.CodeInvalid, "%v is no rate: it says how many %s 1 %s is worth, in at most 9 digits", x.Rate, x.Currency, x.Base)
		}
	}
	return nil
}

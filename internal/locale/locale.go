// Package locale formats numbers, amounts and dates for readers, using the data of Unicode CLDR.
package locale

import (
	"strings"
	"sync"
	"time"

	"github.com/bojanz/currency"
	"github.com/go-playground/locales"
	"github.com/go-playground/locales/cs"
	"github.com/go-playground/locales/de"
	"github.com/go-playground/locales/en"
	"github.com/go-playground/locales/en_GB"
	"github.com/go-playground/locales/es"
	"github.com/go-playground/locales/fr"
	"github.com/go-playground/locales/it"
	"github.com/go-playground/locales/nl"
	"github.com/go-playground/locales/pl"
	"github.com/go-playground/locales/pt"
	"github.com/go-playground/locales/sk"
	"golang.org/x/text/language"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Locale is a language tag in canonical form, such as "sk" or "fr-CA".
type Locale string

// English is the locale to use when no other is known.
const English Locale = "en"

// Parse returns the locale of a language tag in any case, with - or _ as the separator. It returns "" if the tag is
// empty or invalid.
func Parse(tag string) Locale {
	t, err := language.Parse(strings.TrimSpace(tag))
	if err != nil || t.IsRoot() {
		return ""
	}
	return Locale(t.String())
}

// Language returns the language without a region or script.
func (l Locale) Language() string {
	base, _, _ := strings.Cut(string(l), "-")
	return base
}

// Number formats an Integer or Decimal without trailing zeros or a currency. Null gives "".
func (l Locale) Number(v crm.Value) string { return l.plain(v, 0) }

// Money formats an amount with its currency symbol, if it has a currency. Null gives "".
func (l Locale) Money(v crm.Value) string {
	amount, err := currency.NewAmount(v.Number(), v.Currency())
	if err != nil || v.Currency() == "" {
		return strings.TrimSpace(l.plain(v, 2) + "\u00a0" + v.Currency())
	}
	return format(currency.NewFormatter(currency.NewLocale(string(l))), amount, v)
}

// Percent formats a value in percent. Null gives "".
func (l Locale) Percent(v crm.Value) string {
	switch {
	case v.IsNull():
		return ""
	case l.Language() == "en":
		return l.Number(v) + "%"
	}
	return l.Number(v) + "\u00a0%"
}

// format formats amount, which is v, without rounding.
func format(f *currency.Formatter, amount currency.Amount, v crm.Value) string {
	if strings.Contains(amount.Number(), "E") { // below one millionth, which f cannot format
		return v.String()
	}
	f.MaxDigits = max(f.MaxDigits, v.Scale())
	return f.Format(amount)
}

func (l Locale) plain(v crm.Value, minDigits uint8) string {
	amount, err := currency.NewAmount(v.Number(), "EUR") // any currency, because it is not shown
	if err != nil || v.IsNull() {
		return v.String()
	}
	f := currency.NewFormatter(currency.NewLocale(string(l)))
	f.MinDigits, f.CurrencyDisplay = minDigits, currency.DisplayNone
	return format(f, amount, v)
}

var calendars = sync.OnceValue(func() map[string]locales.Translator {
	return map[string]locales.Translator{"cs": cs.New(), "de": de.New(), "en": en_GB.New(), "en-US": en.New(), "es": es.New(),
		"fr": fr.New(), "it": it.New(), "nl": nl.New(), "pl": pl.New(), "pt": pt.New(), "sk": sk.New()}
})

// Date formats the date of t with the name of the month in Czech, Dutch, English, French, German, Italian, Polish,
// Portuguese, Slovak and Spanish. Other languages get ISO 8601.
func (l Locale) Date(t time.Time) string {
	name := l.Language()
	if l == English || l == "en-US" || l == "en-CA" || l == "en-PH" { // the month comes first
		name = "en-US"
	}
	calendar := calendars()[name]
	if calendar == nil {
		return t.Format(time.DateOnly)
	}
	date := calendar.FmtDateLong(t)
	if name == "fr" && t.Day() == 1 { // French requires this ordinal, which the CLDR pattern lacks
		return "1er" + strings.TrimPrefix(date, "1")
	}
	return date
}

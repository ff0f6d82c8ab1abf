package template

import (
	"cmp"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/postal"
)

// A Formatter turns values into text.
type Formatter struct {
	// Locale is the reader's. It is empty for data, which has ISO dates, plain numbers and the values of options.
	Locale locale.Locale
	Zone   *time.Location // in which times are shown
}

// For returns the formatter for the place of a merge field. A part of a URL is data.
func (fm Formatter) For(f *Field) Formatter {
	if f.inURL {
		fm.Locale = ""
	}
	return fm
}

// Format returns "" for Null. It rounds a calculated amount to the minor unit of its currency.
func (fm Formatter) Format(v Value) string {
	if v.Field == nil {
		v.Value, v.Field = roundAmount(v.Value), &crm.Field{}
	}
	switch {
	case fm.Locale != "":
		return fm.localized(v.Entity, v.Field, v.Value)
	case v.Kind() == crm.Instant:
		return v.Time().In(fm.Zone).Format("2006-01-02 15:04 MST")
	case v.Kind() == crm.Choices:
		return strings.Join(v.Set(), ", ")
	}
	return v.String()
}

func roundAmount(v crm.Value) crm.Value {
	if v.Kind() != crm.Decimal || v.Currency() == "" {
		return v
	}
	text := v.Rat().FloatString(int(money.MinorDigits(v.Currency())))
	rounded, ok := crm.ParseDecimal(text)
	if !ok { // it is too large to have a fraction
		return v
	}
	return money.OrIn(rounded, v.Currency())
}

func (fm Formatter) localized(e *crm.Entity, f *crm.Field, v crm.Value) string {
	switch kind := v.Kind(); {
	case kind == crm.Decimal && (f.Money || v.Currency() != ""):
		return fm.Locale.Money(v)
	case kind == crm.Decimal && f.Percent:
		return fm.Locale.Percent(v)
	case kind == crm.Decimal:
		return fm.Locale.Number(v)
	case kind == crm.Date:
		return fm.Locale.Date(v.Time())
	case kind == crm.Instant:
		t := v.Time().In(fm.Zone)
		return fm.Locale.Date(t) + t.Format(", 15:04 MST")
	case kind == crm.Bool && v.Bool():
		return i18n.AppTexts(fm.Locale.Language()).Say("Yes")
	case kind == crm.Bool:
		return i18n.AppTexts(fm.Locale.Language()).Say("No")
	case kind == crm.Choice:
		return fm.choice(e, f, v.Str())
	case kind == crm.Choices:
		var labels []string
		for _, value := range v.Set() {
			labels = append(labels, fm.choice(e, f, value))
		}
		return strings.Join(labels, ", ")
	case kind == crm.Address:
		return strings.Join(postal.Lines(v.Address(), ""), "\n")
	}
	return v.String() // an integer is not grouped, because it may be a year or a reference number
}

func (fm Formatter) choice(e *crm.Entity, f *crm.Field, value string) string {
	for _, o := range f.Options {
		if o.Value == value {
			label, language := cmp.Or(o.Label, value), fm.Locale.Language()
			return cmp.Or(e.Translations[language][label], i18n.AppTexts(language).Choice(label))
		}
	}
	return value
}

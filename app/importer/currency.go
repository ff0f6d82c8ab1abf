package importer

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// currencySymbols lists the ISO 4217 codes that a symbol or name can stand for. The keys are in lower case,
// without spaces or a final period.
var currencySymbols = map[string]string{
	"$": "USD CAD AUD NZD MXN SGD HKD TWD ARS BBD BMD BND BRL BSD BZD CLP COP CUP DOP FJD GYD JMD KYD LRD NAD SBD SRD TTD UYU XCD",
	"£": "GBP EGP FKP GIP LBP SHP SSP SYP", "¥": "JPY CNY", "￥": "JPY CNY", "元": "CNY TWD", "kr": "SEK NOK DKK ISK",
	"c$": "CAD NIO", "rs": "INR PKR LKR NPR MUR SCR", "₨": "PKR INR LKR NPR MUR SCR", "fr": "CHF XAF XOF XPF", "lei": "RON MDL",
	"r": "ZAR", "€": "EUR", "₹": "INR", "₩": "KRW", "₽": "RUB", "руб": "RUB", "₺": "TRY", "tl": "TRY", "₪": "ILS", "₫": "VND",
	"฿": "THB", "₴": "UAH", "грн": "UAH", "₦": "NGN", "₱": "PHP", "₸": "KZT", "₾": "GEL", "₵": "GHS", "円": "JPY", "rmb": "CNY",
	"zł": "PLN", "kč": "CZK", "ft": "HUF", "лв": "BGN", "rp": "IDR", "rm": "MYR", "ksh": "KES", "s/": "PEN", "sfr": "CHF",
	"us$": "USD", "$us": "USD", "ca$": "CAD", "$ca": "CAD", "a$": "AUD", "au$": "AUD", "nz$": "NZD", "mx$": "MXN", "s$": "SGD",
	"hk$": "HKD", "nt$": "TWD", "r$": "BRL", "e£": "EGP", "jp¥": "JPY", "cn¥": "CNY", "nkr": "NOK", "skr": "SEK", "dkr": "DKK",
	"euro": "EUR", "usdollar": "USD", "canadiandollar": "CAD", "australiandollar": "AUD", "poundsterling": "GBP", "swissfranc": "CHF",
	"britishpound": "GBP", "newzealanddollar": "NZD", "singaporedollar": "SGD", "hongkongdollar": "HKD", "japaneseyen": "JPY",
	"swedishkrona": "SEK", "norwegiankrone": "NOK", "danishkrone": "DKK", "polishzloty": "PLN", "czechkoruna": "CZK",
	"indianrupee": "INR", "mexicanpeso": "MXN", "brazilianreal": "BRL", "southafricanrand": "ZAR", "chineseyuan": "CNY",
}

func currenciesOf(symbol string) []string {
	return strings.Fields(currencySymbols[strings.TrimSuffix(strings.ToLower(symbol), ".")])
}

// currencyCode returns the code for the name or symbol of one currency, and any other text unchanged.
func currencyCode(s string) string {
	if isCurrencyCode(s) {
		return s
	}
	if codes := currenciesOf(strings.ReplaceAll(s, " ", "")); len(codes) == 1 {
		return codes[0]
	}
	return s
}

func isCurrencyCode(s string) bool {
	return len(s) == 3 && strings.Trim(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == ""
}

// resolveCurrency returns the code for a symbol in the cell s. named is the currency that the row or the
// user names, or "". It decides between the currencies that share a symbol.
func (o cellOptions) resolveCurrency(symbol, named, s string) (string, error) {
	if symbol == "" || strings.EqualFold(symbol, named) {
		return named, nil
	}
	switch codes := currenciesOf(symbol); {
	case slices.Contains(codes, named):
		return named, nil
	case len(codes) == 1 || symbol == "£": // without a prefix, £ means sterling outside the countries of the other pounds
		return codes[0], nil
	case len(codes) > 1 && named != "":
		return "", cellError(s, "is not in %s, and %s stands for several currencies; replace it with a code such as %s", named, symbol, codes[0])
	case slices.Contains(codes, o.companyCurrency):
		return o.companyCurrency, nil
	case len(codes) > 1:
		return "", cellError(s, "can be in %s, %s or another currency; set the currency, as in --currency %[1]s", codes[0], codes[1])
	case isCurrencyCode(symbol):
		return symbol, nil
	}
	return "", cellError(s, "has the unknown currency %q; use a code such as EUR", crm.Clip(symbol))
}

// currencyOf returns the currency of the amount n, which is written as s, or "" if nothing names one.
func (o cellOptions) currencyOf(n writtenNumber, s string) (currency string, err error) {
	currency = o.currency
	if o.rowCurrency != "" && !isCurrencyCode(n.after) && !isCurrencyCode(n.before) {
		symbol := strings.ReplaceAll(o.rowCurrency, " ", "")
		if upper := strings.ToUpper(symbol); isCurrencyCode(upper) {
			symbol = upper
		}
		if currency, err = o.resolveCurrency(symbol, currency, o.rowCurrency); err != nil {
			return "", err
		}
	}
	if n.before == "" || n.after == "" {
		return o.resolveCurrency(n.before+n.after, currency, s)
	}
	symbol, code := n.before, n.after // as in "$12 CAD"
	if isCurrencyCode(symbol) {
		symbol, code = code, symbol
	}
	if !slices.Contains(currenciesOf(symbol), code) {
		return "", cellError(s, "is not an amount in one currency")
	}
	return code, nil
}

// amountCurrency is the target of a currency column if the entity has amounts but no currency field. It is
// not stored on its own.
var amountCurrency = &crm.Field{Name: "currency", Label: "Currency", Kind: crm.Text}

// acceptsAmountCurrency reports whether the header or path name maps to amountCurrency.
func (m *mapping) acceptsAmountCurrency(name string) bool {
	return m.header != nil && m.pathPrefix == "" && m.entity.Field(field.Currency) == nil &&
		slices.Contains([]string{"currency", "currencycode", "currencyisocode"}, normalizeName(name)) &&
		slices.ContainsFunc(m.entity.Fields, func(f *crm.Field) bool { return f.Money })
}

// currencyTarget returns the target that gives the currency of a row's amounts, or nil.
func (m *mapping) currencyTarget() *target {
	for _, t := range m.targets {
		if t.field.Name == amountCurrency.Name {
			return &t
		}
	}
	for _, lm := range m.links {
		if t := lm.mapping.currencyTarget(); t != nil {
			return t
		}
	}
	return nil
}

// constantCurrency returns the currency that --set gives every row, or "".
func (m *mapping) constantCurrency() string {
	for _, c := range m.constants {
		if c.field.Name == amountCurrency.Name {
			return c.text
		}
	}
	return ""
}

package importer

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A decimal separator from the other convention must not be mistaken for a thousands separator.
func TestNumerals(t *testing.T) {
	for _, c := range []struct{ decimals, cell, want string }{
		{api.DecimalPoint, "1,270", "1270"},
		{api.DecimalPoint, "1,234,567.891 EUR", "1234567.891 EUR"},
		{api.DecimalPoint, "(1,270.5)", "-1270.5"},
		{api.DecimalPoint, "1,27", "1,27"},
		{api.DecimalPoint, "12,3 EUR", "12,3 EUR"},
		{api.DecimalPoint, "1.234,567", "1.234,567"},
		{api.DecimalComma, "1.270,5", "1270.5"},
		{api.DecimalComma, "1,27", "1.27"},
		{api.DecimalComma, "1.27", "1.27"},
		{api.DecimalComma, "1.2.3", "1.2.3"},
		{"", "1,270", "1,270"},
	} {
		if got := (valueFormats{decimals: c.decimals}).normalize(crm.Decimal, c.cell); got != c.want {
			t.Errorf("%s with decimal separator %q: got %s, want %s", c.cell, c.decimals, got, c.want)
		}
	}
}

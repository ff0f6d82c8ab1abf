package cli

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestMoneyText(t *testing.T) {
	for raw, want := range map[string]string{
		`{"amount":"1265793.0395","currency":"USD"}`: "1,265,793.04 USD",
		`{"amount":"1234567.5","currency":"JPY"}`:    "1,234,568 JPY",
		`{"amount":"-1234.5675","currency":"KWD"}`:   "-1,234.568 KWD",
		`{"amount":"-0.005","currency":"EUR"}`:       "-0.01 EUR",
		`{"amount":"999","currency":"EUR"}`:          "999.00 EUR",
		`{"amount":"5","currency":""}`:               "",
		`"5"`:                                        "", `null`: "", ``: "", `{"amount":"x","currency":"EUR"}`: "",
	} {
		if got, ok := FormatMoney(json.RawMessage(raw)); got != want || ok != (want != "") {
			t.Errorf("%s: %q, %t, want %q", raw, got, ok, want)
		}
	}
}

// Record data must not be able to inject terminal escape sequences.
func TestCellSanitizesAndTruncates(t *testing.T) {
	for in, want := range map[string]string{
		"a\x1b[31mb": "a\ufffd[31mb", "a\nb\tc": "a b c", "\u202eevil": "\ufffdevil", "\u009b31m": "\ufffd31m", " é ": "é",
		strings.Repeat("x", 100): strings.Repeat("x", maxCellLength-1) + "…",
	} {
		if got := Cell(in); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}

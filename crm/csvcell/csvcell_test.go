package csvcell_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm/csvcell"
)

func TestEscapeInner_IsReversible(t *testing.T) {
	for text, want := range map[string]string{
		"a;=1+3;@b":            "a;'=1+3;'@b",
		"a; +1\t-2":            "a; '+1\t'-2",
		`a;"=1`:                `a;'"=1`,
		"a;'=1":                "a;''=1",
		"a\r\n=1":              "a\r\n'=1",
		"a\n-cmd|x":            "a\n'-cmd|x",
		"a\n- milk\n- tea\n()": "a\n- milk\n- tea\n()",
		"a;'b'; c=1;":          "a;'b'; c=1;",
		"=1":                   "=1",
	} {
		if got := csvcell.EscapeInner(text); got != want {
			t.Errorf("EscapeInner(%q) = %q, want %q", text, got, want)
		}
		for _, escaped := range []string{want, csvcell.KeepInner(text)} {
			if got := csvcell.UnescapeInner(escaped); got != text {
				t.Errorf("UnescapeInner(%q) = %q, want %q", escaped, got, text)
			}
		}
	}
}

package crm_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestNumbering(t *testing.T) {
	day := time.Date(2026, 3, 5, 0, 0, 0, 0, time.UTC)
	for format, want := range map[string]string{
		"":                  "INV-000042 INV-YORK-000042",
		"INV-{YYYY}-{0000}": "INV-2026-0042 INV-2026-YORK-0042",
		"F{YY}{MM}{000}":    "F2603042 F2603-YORK-042",
		"{0}":               "42 INV-YORK-42",
		"{000}/{YYYY}":      "042/2026 INV-YORK-042/2026",
		"YORK-{0}":          "YORK-42 YORK-YORK-42",
	} {
		f := &crm.Field{Series: "INV", NumberFormat: format}
		if got := f.Numbering("").Format(42, day).Str() + " " + f.Numbering("YORK").Format(42, day).Str(); got != want {
			t.Errorf("%q gives %s, want %s", format, got, want)
		}
		// Numbers cannot collide if a node with another format can tell who issued them.
		other := &crm.Field{Series: "INV", NumberFormat: "X{0}"}
		for _, issuer := range []string{"", "YORK", "NEW-YORK", "YORK-2026", "YORK.7"} {
			number := f.Numbering(issuer).Format(42, day).Str()
			site, _, _ := other.IssuerOfNumber(number)
			if counter := f.Numbering(issuer).Parser()(number); counter != 42 || site != strings.TrimSuffix(issuer, ".7") {
				t.Errorf("%s has counter %d and site %q, want 42 and %q", number, counter, site, issuer)
			}
		}
	}
	for _, format := range []string{"INV", "INV-YORK-{000000}", "{0}-{0}", "{0}-{YYYY}", "INV-{DD}{0}", "inv{0}"} {
		if crm.IsNumberFormat(format) {
			t.Errorf("%q is accepted", format)
		}
	}
}

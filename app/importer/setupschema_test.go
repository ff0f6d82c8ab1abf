package importer

import (
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestColumnProfile_IdentifiersAreText(t *testing.T) {
	for column, want := range map[string]crm.Kind{
		"Kundenr:100 7": crm.Text, "Customer No.:5 12": crm.Text, "ERP Id:5 12": crm.Text, "Route:007 12": crm.Text,
		"VAT:912345670 912345671 912345672": crm.Text,
		"Number of sites:5 12":              crm.Decimal, "Paid:5 12": crm.Decimal, "Credit:10000 25000 50000": crm.Decimal,
		"Weight:12345 12345 12346": crm.Decimal,
	} {
		label, values, _ := strings.Cut(column, ":")
		p := newColumnProfile(label)
		for v := range strings.FieldsSeq(values) {
			p.observe(v, false, time.Time{})
		}
		if got := p.field().Kind; got != want {
			t.Errorf("%s: got %s, want %s", column, got, want)
		}
	}
}

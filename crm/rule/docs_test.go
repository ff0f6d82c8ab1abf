package rule_test

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/rule"
)

// TestDocs_Examples checks that each example in docs/administration/rules.md evaluates to the documented result.
func TestDocs_Examples(t *testing.T) {
	page, err := os.ReadFile("../../docs/administration/rules.md")
	if err != nil {
		t.Fatal(err)
	}
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	opportunity, account := schema.Entity("opportunity"), schema.Entity("account")
	values := func(e *crm.Entity, in map[string]crm.Value) map[crm.FieldID]crm.Value {
		out := map[crm.FieldID]crm.Value{}
		for name, v := range in {
			out[e.Field(name).ID] = v
		}
		return out
	}
	now := values(opportunity, map[string]crm.Value{
		"name":        crm.TextValue("Renewal"),
		"stage":       crm.ChoiceValue("Closed Won"),
		"amount":      crm.DecimalValue(150050, 2, "EUR"),
		"close_date":  crm.DateValue(time.Date(2026, 3, 31, 0, 0, 0, 0, time.UTC)),
		"probability": crm.DecimalValue(20, 0, ""),
		"account":     crm.LinkValue(acmeID),
	})
	was := values(opportunity, map[string]crm.Value{"stage": crm.ChoiceValue("Prospecting"), "amount": crm.DecimalValue(1000, 0, "EUR")})
	acme := record(account.ID, acmeID, values(account, map[string]crm.Value{
		"name":            crm.TextValue("Acme"),
		"billing_address": crm.AddressValue(crm.PostalAddress{City: "Łódź"}),
	}))
	records := rule.Records{
		Now:    record(opportunity.ID, otherID, now),
		Was:    record(opportunity.ID, otherID, was),
		Linked: func(crm.EntityID, crm.RecordID) (*crm.Record, error) { return acme, nil },
	}

	rows := regexp.MustCompile("(?m)^\\| `(.+)` \\| `(.+)` \\|$").FindAllStringSubmatch(string(page), -1)
	if len(rows) < 15 {
		t.Fatalf("found only %d rows", len(rows))
	}
	for _, row := range rows {
		x, err := rule.Compile(schema, opportunity, row[1])
		if err != nil {
			t.Errorf("%s: %v", row[1], err)
			continue
		}
		if v, err := x.Value(records); err != nil || v.String() != row[2] {
			t.Errorf("%s = %s (%v), want %s", row[1], v, err, row[2])
		}
	}
}

package report_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/report"
)

func TestBuiltinRevenue_ExcludesTax(t *testing.T) {
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for _, req := range catalog.DashboardRequests("test") {
		for _, op := range req.Ops {
			text := func(name string) string { return op.Draft().Value(schema.Entity("saved_report").Field(name).ID).Str() }
			if op.Entity != catalog.SavedReport || !strings.Contains(text("measure"), "as revenue") {
				continue
			}
			e := schema.Entity(text("entity"))
			def, err := report.Parse(schema, e, text("group"), text("measure"), "", text("sort"), 0)
			if err != nil {
				t.Fatal(err)
			}
			tables := report.NewTables(schema)
			tables.Extend(def.Needs())
			for i, tax := range []crm.Value{crm.DecimalValue(20, 0, "EUR"), {}} {
				values := map[crm.FieldID]crm.Value{e.Field("total").ID: crm.DecimalValue(120, 0, "EUR"), e.Field("tax_amount").ID: tax}
				tables.Put(e.ID, crm.RecordID{byte(i + 1)}, func(f crm.FieldID) crm.Value { return values[f] })
			}
			result, err := tables.Run(def)
			if checked++; err != nil || !result.Totals[len(def.Groups)+1].Equal(crm.DecimalValue(220, 0, "EUR")) {
				t.Errorf("%s: got %v, %v, want 220 EUR", text("name"), result, err)
			}
		}
	}
	if checked == 0 {
		t.Error("no built-in report has revenue")
	}
}

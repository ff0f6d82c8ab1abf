package preset_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app/importer/preset"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// A rule for a field that does not exist has no effect, so a misspelled name would lose a column.
func TestPresets_NameExistingFields(t *testing.T) {
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	forPlanning := []string{"login", "position", "currency", "record"}
	for _, p := range preset.All() {
		tables := slices.Clone(p.Tables)
		for _, table := range p.Tables {
			tables = append(tables, table.Also...)
		}
		for _, table := range tables {
			if slices.Contains([]string{preset.Custom, preset.Lookup, preset.FileVersion, preset.FileLink}, table.Entity) {
				continue
			}
			for _, f := range table.Fields {
				name, lookup, _ := strings.Cut(strings.TrimPrefix(f.Path, "first_name+"), ".")
				if _, isDefined := preset.Definitions()[name]; isDefined || slices.Contains(forPlanning, name) {
					continue
				}
				field := schema.Entity(table.Entity).Field(name)
				if field == nil || field.Kind == crm.Link && lookup != "" && schema.Entity(field.Target).Field(lookup) == nil {
					t.Errorf("%s: %s has no field %s", p.Name, table.Entity, f.Path)
					continue
				}
				for _, s := range f.Sources {
					if _, err := field.ParseText(s.Value); err != nil && s.Convert != preset.Lookup {
						t.Errorf("%s: %s: %v", p.Name, table.Entity, err)
					}
				}
			}
		}
	}
}

func TestBinding_Values(t *testing.T) {
	for _, c := range []struct{ file, header, row, entity, want string }{
		{"WE_1/Contact_2.csv", "Id,SystemModstamp,AccountId,ReportsToId,OwnerId", "c,,001A0000006Vm9r,000000000000000AAA,00G1",
			"contact", "account=001A0000006Vm9rIAC reports_to= owner= queue=00G1"},
		{"Task.csv", "Id,SystemModstamp,WhatId,WhoId,Type,IsClosed", "t,,7011,00Q1,Call,0",
			"activity", "kind=task related_id=7011 opportunity= lead=00Q1 contact="},
		{"people_export.csv", "Id,SystemModstamp,Record ID,DoNotCall", "003A,,5,FAUX", "contact", "external_id=003A do_not_call="},
		{"deals.csv", "Record ID,Is Closed Won,Is Deal Closed?", "1,FALSCH,WAHR", "opportunity", "result=lost"},
		{"AccountHistory.csv", "Id,SystemModstamp,Priority", ",,", "", ""},
		{"hubspot-crm-exports-my-view-2024-03-04.csv", "Record ID,Note body,Associated Contact IDs", "7,<p>Hi</p>,1; 2",
			"activity", "external_id=hubspot-note-7 body=Hi contact=hubspot-1"},
		{"all-contacts.csv", "Record ID,Opted out of email: A,Opted out of email: B", "1,false,Wahr",
			"contact", "has_opted_out_of_email=true"},
		{"export.xlsx", "Deal - ID,Deal - Title,Organization - Name,Deal - Status", "1,Kiln,Acme,Won",
			"opportunity", "external_id=pipedrive-1 name=Kiln account=Acme result=Won"},
		{"activities-12-3.csv", "ID,Assigned to user,Done,Duration", "7,Ann,To do,01:30",
			"activity", "external_id=pipedrive-activity-7 done=false duration_minutes=90"},
		{"opportunities.csv", "opportunityid,statecode,modifiedon,estimatedvalue,actualvalue,_ownerid_value", "{AB},1,,5,7,CD",
			"opportunity", "external_id=ab result=won amount=7 owner=cd"},
	} {
		header, cells := strings.Split(c.header, ","), strings.Split(c.row, ",")
		p := preset.Detect(header)
		table := p.Recognize(c.file, header, cells)
		if table == nil {
			table = &preset.Table{}
		}
		if table.Entity != c.entity {
			t.Errorf("%s: got the entity %q, want %q", c.file, table.Entity, c.entity)
		}
		for pair := range strings.FieldsSeq(c.want) {
			field, want, _ := strings.Cut(pair, "=")
			if got := p.Bind(table, header).Get(func(i int) string { return cells[i] }, field); got != want {
				t.Errorf("%s: got %s %q, want %q", c.file, field, got, want)
			}
		}
	}
}

package catalog_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// An older cluster receives the missing definitions once and keeps its customizations.
func TestMissing(t *testing.T) {
	var ops []crm.Op
	for _, e := range catalog.Entities() {
		switch e.ID {
		case catalog.Lead, catalog.Quote, catalog.QuoteLine, catalog.Payment, catalog.Consent, catalog.CampaignMember, catalog.HeldEmail:
			continue // added in a later version
		case catalog.Order:
			e.Fields = slices.DeleteFunc(e.Fields, func(f *crm.Field) bool { return f.ID > 33 })
			e.Fields[2].Label = "Our number"
			e.Fields = append(e.Fields, &crm.Field{ID: 900, Name: "subtotal", Label: "Own subtotal", Kind: crm.Text})
		case catalog.Case:
			e.Fields = slices.DeleteFunc(e.Fields, func(f *crm.Field) bool { return f.Target == "lead" })
		case catalog.Activity:
			e.Fields = slices.DeleteFunc(e.Fields, func(f *crm.Field) bool { return f.Target == "lead" || f.Target == "quote" })
			e.Indexes = e.Indexes[:1]
		}
		ops = append(ops, crm.MetadataOps(e)...)
	}
	ownFields := []*crm.Field{{ID: 16, Name: "note", Label: "Note", Kind: crm.Text}}
	ownPayment := &crm.Entity{ID: 500, Name: "payment", Label: "Own payment", Title: []string{"note"}, Fields: ownFields}
	ops = append(ops, crm.MetadataOps(ownPayment)...)
	schema := func() *crm.Schema {
		t.Helper()
		s, err := crm.SchemaOf(metadataRecords(ops))
		if err != nil {
			t.Fatal(err)
		}
		s.Permissions = []*crm.Record{{}}
		return s
	}
	for _, req := range catalog.UpgradeRequests(schema()) {
		ops = append(ops, req.Ops...)
		schema()
	}
	s := schema()
	if remaining := catalog.UpgradeRequests(s); len(remaining) > 0 {
		t.Errorf("got %d requests after the upgrade, want 0; first op: %+v", len(remaining), remaining[0].Ops[0])
	}
	for _, name := range []string{"lead.status", "quote.total", "quote_line.quote", "order.tax_amount", "order.quote", "activity.lead", "case.lead"} {
		entity, field, _ := strings.Cut(name, ".")
		if e := s.Entity(entity); e == nil || e.Field(field) == nil {
			t.Errorf("%s is still missing", name)
		}
	}
	for _, x := range mustSchema(t).EntityByID(catalog.Activity).Indexes {
		if !slices.ContainsFunc(s.Entity("activity").Indexes, func(o crm.Index) bool { return o.ID == x.ID }) {
			t.Errorf("activities have no index on %v", x.Fields)
		}
	}
	order := s.Entity("order")
	if order.Field("number").Label != "Our number" || order.Field("subtotal").ID != 900 ||
		s.Entity("payment").ID != 500 || s.EntityByID(catalog.Payment) != nil {
		t.Error("the admin's customizations were changed")
	}
	if remaining := catalog.UpgradeRequests(mustSchema(t)); len(remaining) > 0 {
		t.Errorf("a new cluster lacks %+v", remaining[0].Ops[0])
	}
}

// A custom entity may have taken the next free ID, which a later built-in entity also uses.
func TestMissing_IDAlreadyInUse(t *testing.T) {
	addedLater := map[string]bool{}
	for _, e := range catalog.Entities() {
		addedLater[e.Name] = e.ID >= catalog.Lead
	}
	for _, usedID := range []crm.EntityID{catalog.Lead, catalog.Quote, catalog.Invoice} {
		var ops []crm.Op
		for _, e := range catalog.Entities() {
			if e.ID >= catalog.Lead {
				continue
			}
			e.Fields = slices.DeleteFunc(e.Fields, func(f *crm.Field) bool { return addedLater[f.Target] })
			e.Indexes = slices.DeleteFunc(e.Indexes, func(x crm.Index) bool { return slices.Contains(x.Fields, "queue") })
			ops = append(ops, crm.MetadataOps(e)...)
		}
		boatFields := []*crm.Field{{ID: 16, Name: "name", Label: "Name", Kind: crm.Text}}
		boat := &crm.Entity{ID: usedID, Name: "boat", Label: "Boat", Title: []string{"name"}, Fields: boatFields}
		ops = append(ops, crm.MetadataOps(boat)...)
		s, err := crm.SchemaOf(metadataRecords(ops))
		if err != nil {
			t.Fatal(err)
		}
		s.Permissions = []*crm.Record{{}}
		for _, req := range catalog.UpgradeRequests(s) {
			ops = append(ops, req.Ops...)
			if s, err = crm.SchemaOf(metadataRecords(ops)); err != nil {
				t.Fatalf("entity ID %d in use: %v", usedID, err)
			}
			s.Permissions = []*crm.Record{{}}
		}
		if remaining := catalog.UpgradeRequests(s); len(remaining) > 0 {
			t.Errorf("entity ID %d in use: got %d requests after the upgrade, want 0", usedID, len(remaining))
		}
		if s.EntityByID(usedID).Name != "boat" || (s.Entity("payment") == nil) != (usedID == catalog.Invoice) {
			t.Errorf("entity ID %d in use: got entity %s and payment entity %v, "+
				"want boat, and payment unless invoice was skipped",
				usedID, s.EntityByID(usedID).Name, s.Entity("payment"))
		}
	}
}

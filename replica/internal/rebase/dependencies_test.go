package rebase

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// A change affects exactly the sets that the record joins or leaves and the unique values that it takes or
// frees.
func TestAffectedSubjects(t *testing.T) {
	contact := newRebaser(t).tx.Schema().EntityByID(catalog.Contact)
	rec := func(account, root, key string, deleted bool) *crm.Record {
		r := &crm.Record{Entity: catalog.Contact, ID: id("contact"), Root: id(root), Deleted: deleted}
		if key != "" {
			r.Cells = append(r.Cells, crm.Cell{Field: uniqueField, Value: crm.TextValue(key)})
		}
		r.Cells = append(r.Cells, crm.Cell{Field: 18, Value: crm.LinkValue(id(account))})
		return r
	}
	key := func(s string) crm.RecordID { return valueID(catalog.Contact, uniqueField, crm.TextValue(s)) }
	contactsOf := func(account string) crm.RecordID {
		return childrenID(crm.Child{Entity: contact, Field: contact.FieldByID(contactAccount)}, id(account))
	}
	original, allSubjects := rec("acme", "acme", "k", false), []crm.RecordID{underRootID(id("acme")), key("k"), contactsOf("acme")}
	for _, c := range []struct {
		name     string
		old, now *crm.Record
		want     []crm.RecordID
	}{
		{"added", nil, original, allSubjects},
		{"removed", original, nil, allSubjects},
		{"deleted", original, rec("acme", "acme", "k", true), allSubjects},
		{"restored", rec("acme", "acme", "k", true), original, allSubjects},
		{"unchanged", original, original, nil},
		{"moved", original, rec("globex", "globex", "k", false), []crm.RecordID{
			underRootID(id("acme")), underRootID(id("globex")), contactsOf("acme"), contactsOf("globex"),
		}},
		{"unique value changed", original, rec("acme", "acme", "l", false), []crm.RecordID{key("k"), key("l")}},
		{"moved while deleted", rec("acme", "acme", "k", true), rec("globex", "globex", "k", true), []crm.RecordID{
			contactsOf("acme"), contactsOf("globex"),
		}},
	} {
		if got := affectedSubjects(contact, c.old, c.now); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// Changing an order line changes the set of its order's lines.
func TestAffectedSubjects_OwnedRecord(t *testing.T) {
	line := newRebaser(t).tx.Schema().EntityByID(catalog.OrderLine)
	rec := func(quantity int64) *crm.Record {
		return &crm.Record{Entity: catalog.OrderLine, ID: id("line"), Root: id("acme"), Cells: []crm.Cell{
			{Field: 18, Value: crm.LinkValue(id("order"))}, {Field: 21, Value: crm.DecimalValue(quantity, 0, "")}}}
	}
	want := []crm.RecordID{childrenID(crm.Child{Entity: line, Field: line.FieldByID(18)}, id("order"))}
	if got := affectedSubjects(line, rec(1), rec(2)); !slices.Equal(got, want) {
		t.Errorf("affectedSubjects = %v, want %v", got, want)
	}
}

// A lookup depends on the records that could join its result, even if it finds none.
func TestHaving_DependsOnFutureMatches(t *testing.T) {
	tv := newRebaser(t).view
	contact := tv.Schema().EntityByID(catalog.Contact)
	owner, key := contact.Field("owner"), contact.FieldByID(uniqueField)
	ana, rui := crm.LinkValue(id("ana")), crm.LinkValue(id("rui"))
	for name, c := range map[string]struct {
		field         *crm.Field
		read, written crm.Value
		entity        crm.EntityID
		want          bool
	}{
		"same link":            {owner, ana, ana, catalog.Contact, true},
		"other link":           {owner, ana, rui, catalog.Contact, false},
		"link in other entity": {owner, ana, ana, catalog.Account, false},
		"same text":            {key, crm.TextValue("k"), crm.TextValue("k"), catalog.Contact, true},
		"text in other entity": {key, crm.TextValue("k"), crm.TextValue("k"), catalog.Account, false},
	} {
		tv.reset()
		for _, err := range tv.Having(contact, c.field, c.read) {
			must(t, err)
		}
		old := crm.Record{Entity: c.entity, ID: id("record")}
		updated := old
		updated.Cells = []crm.Cell{{Field: c.field.ID, Value: c.written}}
		wasRead := func(k store.RecordKey) bool { return isWriteKey(k) && tv.deps[readKey(k.ID)] }
		if got := slices.ContainsFunc(AppendChangeKeys(nil, tv.Schema(), &old, &updated), wasRead); got != c.want {
			t.Errorf("%s: the lookup depends on the change: %t, want %t", name, got, c.want)
		}
	}
}

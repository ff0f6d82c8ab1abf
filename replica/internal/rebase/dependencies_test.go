package rebase

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/rule"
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
	original, allSubjects := rec("acme", "acme", "k", false), []crm.RecordID{underRootID(id("acme")), childrenID(id("acme")), key("k")}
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
			underRootID(id("acme")), underRootID(id("globex")), childrenID(id("acme")), childrenID(id("globex")),
		}},
		{"unique value changed", original, rec("acme", "acme", "l", false), []crm.RecordID{key("k"), key("l")}},
		{"moved while deleted", rec("acme", "acme", "k", true), rec("globex", "globex", "k", true), []crm.RecordID{
			childrenID(id("acme")), childrenID(id("globex")),
		}},
	} {
		if got := affectedSubjects(rule.Business{}, contact, c.old, c.now); !slices.Equal(got, c.want) {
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
	if got, want := affectedSubjects(rule.Business{}, line, rec(1), rec(2)), []crm.RecordID{childrenID(id("order"))}; !slices.Equal(got, want) {
		t.Errorf("affectedSubjects = %v, want %v", got, want)
	}
}

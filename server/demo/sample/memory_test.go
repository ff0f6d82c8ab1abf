package sample

import (
	"fmt"
	"iter"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

// A memoryView is a crm.View that holds what a master has committed.
type memoryView struct {
	tb          testing.TB
	now         time.Time
	schema      *crm.Schema
	business    decide.Business
	records     map[crm.RecordID]*crm.Record
	byEntity    map[crm.EntityID][]crm.RecordID
	children    map[childKey][]crm.RecordID
	unique      map[string]crm.RecordID
	territories map[string]crm.TerritoryID
	rev         crm.Rev
}

type childKey struct {
	entity crm.EntityID
	field  crm.FieldID
	parent crm.RecordID
}

func newMemoryView(tb testing.TB, territories ...string) *memoryView {
	m := &memoryView{tb: tb, now: testEnd, schema: builtIn(), business: withoutDerivations{},
		records: map[crm.RecordID]*crm.Record{}, byEntity: map[crm.EntityID][]crm.RecordID{}, children: map[childKey][]crm.RecordID{},
		unique: map[string]crm.RecordID{}, territories: map[string]crm.TerritoryID{}, rev: 1}
	for i, code := range territories {
		m.territories[code] = crm.FirstTerritory + crm.TerritoryID(i)
	}
	return m
}

// decide applies req, which must be accepted without a review item.
func (m *memoryView) decide(req crm.Request) {
	m.tb.Helper()
	m.rev++
	mut := &crm.Mutation{Node: 1, Seq: crm.Seq(m.rev), Actor: req.Actor, Intent: req.Intent, Ops: req.Ops, Guards: req.Guards}
	dec, err := decide.Decide(m, mut, decide.Env{
		Rev:      m.rev,
		HLC:      crm.NewHLC(m.now.UnixMilli()),
		Home:     crm.FirstTerritory,
		AtMaster: true,
		Business: m.business,
	})
	if err != nil {
		m.tb.Fatal(err)
	}
	if dec.Outcome.Kind != crm.Accepted {
		m.tb.Fatalf("%s: %v %s: %s", req.Intent, dec.Outcome.Kind, dec.Outcome.Code, dec.Outcome.Message)
	}
	for _, r := range dec.Writes {
		m.put(r)
	}
}

func (m *memoryView) put(r *crm.Record) {
	e, isNew := builtIn().EntityByID(r.Entity), m.records[r.ID] == nil
	if r.Entity == crm.EntityReview {
		m.tb.Fatalf("a review item was created: %v", r.Cells)
	}
	for _, c := range r.Cells {
		f := e.FieldByID(c.Field)
		if err := f.Check(c.Value); err != nil {
			m.tb.Fatalf("%s: %v", e.Name, err)
		}
		if f.Unique {
			m.unique[uniqueKey(e, f, c.Value)] = r.ID
		}
		if isNew && c.Value.Kind() == crm.Link {
			k := childKey{e.ID, f.ID, c.Value.Link()}
			m.children[k] = append(m.children[k], r.ID)
		}
	}
	if isNew {
		m.byEntity[e.ID] = append(m.byEntity[e.ID], r.ID)
	}
	m.records[r.ID] = r
	if e.OptionSource {
		m.addSetting(r)
	}
}

// addSetting adds r to the schema. Fields whose settings do not come with the sample data accept any value.
func (m *memoryView) addSetting(r *crm.Record) {
	m.schema = m.schema.WithSettings(append(m.schema.SettingRecords(), r))
	for _, e := range m.schema.Entities {
		for _, f := range e.Fields {
			if f.Source != "" && len(f.Settings) == 0 {
				f.Settings = nil
			}
		}
	}
}

func uniqueKey(e *crm.Entity, f *crm.Field, v crm.Value) string {
	return fmt.Sprintf("%d/%d/%s", e.ID, f.ID, f.EqualityKey(v))
}

func (m *memoryView) each(visit func(*crm.Entity, *crm.Record)) {
	for _, r := range m.records {
		visit(builtIn().EntityByID(r.Entity), r)
	}
}

func (m *memoryView) count(e *crm.Entity, t crm.TerritoryID) int {
	n := 0
	for _, id := range m.byEntity[e.ID] {
		if m.records[id].Territory == t {
			n++
		}
	}
	return n
}

func (m *memoryView) yieldAll(ids []crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for _, id := range ids {
			if !yield(m.records[id], nil) {
				return
			}
		}
	}
}

func (m *memoryView) Schema() *crm.Schema { return m.schema }

func (m *memoryView) Record(_ crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	return m.records[id], nil
}

func (m *memoryView) Lookup(e *crm.Entity, f *crm.Field, v crm.Value) (crm.RecordID, bool, error) {
	id, ok := m.unique[uniqueKey(e, f, v)]
	return id, ok, nil
}

func (m *memoryView) Children(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return m.yieldAll(m.children[childKey{c.Entity.ID, c.Field.ID, parent}])
}

func (m *memoryView) Latest(*crm.Entity, crm.Index, crm.Value) iter.Seq2[*crm.Record, error] {
	return m.yieldAll(nil)
}

func (m *memoryView) Having(*crm.Entity, *crm.Field, crm.Value) iter.Seq2[*crm.Record, error] {
	return m.yieldAll(nil)
}

func (m *memoryView) Under(crm.RecordID) iter.Seq2[*crm.Record, error] { return m.yieldAll(nil) }

func (m *memoryView) Deleted(crm.Child, crm.RecordID) iter.Seq2[*crm.Record, error] {
	return m.yieldAll(nil)
}

func (m *memoryView) Refused(crm.RecordRef) (crm.RecordID, bool, error) {
	return crm.RecordID{}, false, nil
}

func (m *memoryView) TerritoryByCode(code string) (crm.TerritoryID, bool, error) {
	t, ok := m.territories[code]
	return t, ok, nil
}

func (m *memoryView) NextNumber(crm.EntityID) (int64, error) { return 1, nil }

// withoutDerivations stores records as the generator wrote them.
type withoutDerivations struct{ derive.Business }

func (withoutDerivations) Derive(*decide.Draft) error   { return nil }
func (withoutDerivations) Validate(*decide.Draft) error { return nil }

package privacy_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// A testMaster is a master's store, in which the tests create customers.
type testMaster struct {
	testing.TB
	db       *store.DB
	seq      crm.Seq
	now      time.Time
	actor    string
	excluded []string // from each erasure
}

func newTestMaster(tb testing.TB) *testMaster {
	tb.Helper()
	db, err := store.Open(filepath.Join(tb.TempDir(), "master.db"), store.Options{NoSync: true})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { db.Close() })
	tm := &testMaster{TB: tb, db: db, actor: "ana", now: time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)}
	for _, req := range append(catalog.Requests("setup"), catalog.PrivacyRequest("setup")) {
		tm.commit(req)
	}
	return tm
}

func (tm *testMaster) commit(req crm.Request) {
	tm.Helper()
	tm.seq++
	m := req.Mutation(1, crm.Lineage{Timeline: 1})
	m.Seq, m.HLC = tm.seq, crm.NewHLC(tm.now.UnixMilli())
	if n := len(crm.AppendMutation(nil, m)); n > crm.MaxMutation {
		tm.Fatalf("%s: the edit is %d bytes, over the mutation size limit", req.Intent, n)
	}
	err := tm.db.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		dec, err := decide.Decide(tx, m, decide.Env{
			Rev:      rev + 1,
			HLC:      m.HLC,
			Home:     crm.FirstTerritory,
			AtMaster: true,
			Business: rule.Business{},
			Lineage:  crm.Lineage{Timeline: 1},
		})
		if err != nil {
			return err
		}
		if !dec.Outcome.Applied() {
			tm.Fatalf("%s: %s", req.Intent, dec.Outcome.Message)
		}
		for _, r := range dec.Writes {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		return tx.SetRev(rev + 1)
	})
	if err != nil {
		tm.Fatal(err)
	}
}

func idOf(name string) crm.RecordID { return crm.RecordID{}.Derive(name) }

// create creates records from text such as "contact/anna first_name=Anna account=acme". A ~ stands for a
// space. It updates a record that exists, and deletes it if there are no values.
func (tm *testMaster) create(texts ...string) {
	tm.Helper()
	var ops []crm.Op
	tm.view(func(v privacy.Records) {
		for _, t := range texts {
			words := strings.Fields(t)
			entity, _, _ := strings.Cut(words[0], "/")
			e := v.Schema().Entity(entity)
			op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: idOf(words[0])}
			if r, _ := v.Record(e.ID, op.Record); r != nil {
				if op.Kind, op.BaseVersion = crm.OpPatch, r.VersionAt(1); len(words) == 1 {
					op.Kind = crm.OpDelete
				}
			}
			for _, w := range words[1:] {
				name, text, _ := strings.Cut(strings.ReplaceAll(w, "_ ", " "), "=")
				f := e.Field(name)
				if f.Kind == crm.Link {
					op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: crm.LinkValue(idOf(f.Target + "/" + text))})
					continue
				}
				val, err := f.ParseText(strings.ReplaceAll(text, "~", " "))
				if f.Kind == crm.Address {
					var a crm.PostalAddress
					err = json.Unmarshal([]byte(val.Address().Street), &a)
					val = crm.AddressValue(a)
				}
				if err != nil {
					tm.Fatalf("%s: %v", t, err)
				}
				op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: val})
			}
			ops = append(ops, op)
		}
	})
	tm.commit(crm.Request{Actor: tm.actor, Intent: "test", Ops: ops})
}

// setBody sets the text of an activity, which can have line breaks.
func (tm *testMaster) setBody(name, body string) {
	tm.Helper()
	var op crm.Op
	tm.read(name, func(_ privacy.Records, e *crm.Entity, r *crm.Record) {
		cells := []crm.Input{{Field: e.Field("body").ID, Value: crm.TextValue(body)}}
		op = crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: r.VersionAt(1), Cells: cells}
	})
	tm.commit(crm.Request{Actor: "ana", Intent: "test", Ops: []crm.Op{op}})
}

func (tm *testMaster) view(fn func(privacy.Records)) {
	tm.Helper()
	err := tm.db.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		if err == nil {
			fn(privacy.Records{View: rd, All: rd.Recent(false, nil), History: rd.History, Scan: rd.Scan, Lineage: rd.Lineage})
		}
		return err
	})
	if err != nil {
		tm.Fatal(err)
	}
}

// identify returns the person who matches text.
func (tm *testMaster) identify(text string) (person *privacy.Person) {
	tm.Helper()
	tm.view(func(v privacy.Records) {
		found, err := privacy.Find(v, text)
		tm.must(err)
		person, err = privacy.Identify(v, found...)
		tm.must(err)
	})
	return person
}

func (tm *testMaster) plan(person *privacy.Person, selected map[string]bool) (plan *privacy.Plan) {
	tm.Helper()
	tm.view(func(v privacy.Records) {
		data, err := person.Search(v, privacy.SearchOptions{Selected: selected, Excluded: tm.excluded})
		tm.must(err)
		plan, err = privacy.PlanErasure(data, tm.now)
		tm.must(err)
	})
	return plan
}

// erase erases the person who matches text, and returns the edits and each record's outcome.
func (tm *testMaster) erase(text string) (edits []crm.Request, outcomes map[string]privacy.Outcome) {
	tm.Helper()
	return tm.erasePerson(tm.identify(text), nil)
}

func (tm *testMaster) erasePerson(person *privacy.Person, selected map[string]bool) (edits []crm.Request, outcomes map[string]privacy.Outcome) {
	tm.Helper()
	plan := tm.plan(person, selected)
	outcomes = map[string]privacy.Outcome{}
	for _, s := range plan.Steps {
		outcomes[s.Entity.Name+" "+s.Entity.TitleOf(s.Record)] = s.Outcome
	}
	x := privacy.Erasure{ID: tm.newID(), Now: func() time.Time { return tm.now }, NewID: tm.newID, Timeline: 1}
	edits = x.Edits(plan)
	for _, e := range edits {
		tm.commit(e)
	}
	if left := x.Edits(tm.plan(person, nil)); left != nil {
		tm.Errorf("a second search finds more to erase: %+v", left)
	}
	return edits, outcomes
}

// read calls fn with a record, such as "contact/anna".
func (tm *testMaster) read(name string, fn func(privacy.Records, *crm.Entity, *crm.Record)) {
	tm.Helper()
	tm.view(func(v privacy.Records) {
		entity, _, _ := strings.Cut(name, "/")
		e := v.Schema().Entity(entity)
		r, err := v.Record(e.ID, idOf(name))
		tm.must(err)
		fn(v, e, r)
	})
}

// want checks values, each given as in "contact/anna.email".
func (tm *testMaster) want(values map[string]string) {
	tm.Helper()
	for key, want := range values {
		name, field, _ := strings.Cut(key, ".")
		tm.read(name, func(_ privacy.Records, e *crm.Entity, r *crm.Record) {
			if got := r.Value(e.Field(field).ID).String(); got != want {
				tm.Errorf("%s is %q, want %q", key, got, want)
			}
		})
	}
}

func (tm *testMaster) newID() crm.RecordID {
	tm.seq++
	return idOf(fmt.Sprint("erasure ", tm.seq))
}

func (tm *testMaster) must(err error) {
	tm.Helper()
	if err != nil {
		tm.Fatal(err)
	}
}

// entitiesContaining returns the entity name of each record that contains text, now or in its history.
func (tm *testMaster) entitiesContaining(text string) (out []string) {
	tm.view(func(v privacy.Records) {
		for r, err := range v.All {
			tm.must(err)
			past, err := v.History(r)
			tm.must(err)
			for _, record := range append(past, r) {
				if strings.Contains(string(crm.AppendRecord(nil, record)), text) {
					out = append(out, v.Schema().EntityByID(r.Entity).Name)
					break
				}
			}
		}
	})
	return out
}

// merge merges one record into another, both given as in "contact/anna".
func (tm *testMaster) merge(name, into string) {
	tm.Helper()
	var op crm.Op
	tm.read(name, func(_ privacy.Records, e *crm.Entity, r *crm.Record) {
		op = crm.MergeOp(e.ID, r.ID, idOf(into), r.VersionAt(1))
	})
	tm.commit(crm.Request{Actor: tm.actor, Intent: "merge", Ops: []crm.Op{op}})
}

// wantExported checks that the export of the person who matches text has the values.
func (tm *testMaster) wantExported(text string, values ...string) {
	tm.Helper()
	got := tm.export(text)
	for _, value := range values {
		if !strings.Contains(got, value) {
			tm.Errorf("the export lacks %q: %s", value, got)
		}
	}
}

// export returns the exported records of the person who matches text.
func (tm *testMaster) export(text string) (records string) {
	tm.Helper()
	person := tm.identify(text)
	tm.view(func(v privacy.Records) {
		data, err := person.Search(v, privacy.SearchOptions{})
		tm.must(err)
		export, err := data.Export(v.View.(*store.Reader))
		tm.must(err)
		records = fmt.Sprint(export.Records)
	})
	return records
}

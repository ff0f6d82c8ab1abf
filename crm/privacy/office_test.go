package privacy_test

import (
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

// An office is head office, of which the tests make customers.
type office struct {
	testing.TB
	db  *store.DB
	seq crm.Seq
	now time.Time
}

func newOffice(tb testing.TB) *office {
	tb.Helper()
	db, err := store.Open(filepath.Join(tb.TempDir(), "master.db"), store.Options{NoSync: true})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { db.Close() })
	o := &office{TB: tb, db: db, now: time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)}
	for _, req := range append(catalog.Requests("setup"), catalog.PrivacyRecords("setup")) {
		o.commit(req)
	}
	return o
}

func (o *office) commit(req crm.Request) {
	o.Helper()
	o.seq++
	m := req.Mutation(1, crm.Lineage{Timeline: 1})
	m.Seq, m.HLC = o.seq, crm.NewHLC(o.now.UnixMilli())
	if n := len(crm.AppendMutation(nil, m)); n > crm.MaxMutation {
		o.Fatalf("%s: an edit of %d bytes", req.Intent, n)
	}
	err := o.db.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		dec, err := decide.Decide(tx, m, decide.Env{Rev: rev + 1, HLC: m.HLC, Home: crm.FirstTerritory, Admin: true, Business: rule.Business{}, Lineage: crm.Lineage{Timeline: 1}})
		if err != nil {
			return err
		}
		if !dec.Outcome.Stands() {
			o.Fatalf("%s: %s", req.Intent, dec.Outcome.Message)
		}
		for _, r := range dec.Writes {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		return tx.SetRev(rev + 1)
	})
	if err != nil {
		o.Fatal(err)
	}
}

func idOf(name string) crm.RecordID { return crm.RecordID{}.Derive(name) }

// make creates records: "contact/anna first_name=Anna account=acme", with _ for blanks.
func (o *office) make(texts ...string) {
	o.Helper()
	var ops []crm.Op
	o.look(func(v privacy.Records) {
		for _, t := range texts {
			words := strings.Fields(t)
			entity, _, _ := strings.Cut(words[0], "/")
			e := v.Schema().Entity(entity)
			op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: idOf(words[0])}
			for _, w := range words[1:] {
				name, text, _ := strings.Cut(strings.ReplaceAll(w, "_ ", " "), "=")
				f := e.Field(name)
				if f.Kind == crm.Link {
					op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: crm.LinkValue(idOf(f.Target + "/" + text))})
					continue
				}
				val, err := f.ParseText(strings.ReplaceAll(text, "~", " "))
				if err != nil {
					o.Fatalf("%s: %v", t, err)
				}
				op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: val})
			}
			ops = append(ops, op)
		}
	})
	o.commit(crm.Request{Actor: "ana", Intent: "test", Ops: ops})
}

func (o *office) look(fn func(privacy.Records)) {
	o.Helper()
	err := o.db.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		if err == nil {
			fn(privacy.Records{View: rd, All: rd.Recent(false, nil), Past: rd.Past, Scan: rd.Scan})
		}
		return err
	})
	if err != nil {
		o.Fatal(err)
	}
}

// erase erases who is found by the text, and returns the edits and what becomes of each record.
func (o *office) erase(text string) (edits []crm.Request, fates map[string]privacy.Fate) {
	o.Helper()
	fates = map[string]privacy.Fate{}
	o.look(func(v privacy.Records) {
		found, err := privacy.Find(v, text)
		o.no(err)
		person, err := privacy.About(v, found...)
		o.no(err)
		rules, broken, err := privacy.Rules(v)
		o.no(err)
		if len(broken) > 0 {
			o.Errorf("broken rules: %v", broken)
		}
		plan, err := privacy.PlanOf(person, privacy.Holds(rules), o.now)
		o.no(err)
		for _, s := range plan.Steps {
			fates[s.Entity.Name+" "+s.Entity.TitleOf(s.Record)] = s.Fate
		}
		edits, err = plan.Requests("dpo", "asked", o.now, token(v), o.newID)
		o.no(err)
	})
	for _, e := range edits {
		o.commit(e)
	}
	return edits, fates
}

func token(v privacy.Records) func(*crm.Record) crm.Token { return v.View.(*store.Reader).Token }

func (o *office) newID() crm.RecordID {
	o.seq++
	return idOf(fmt.Sprint("erasure ", o.seq))
}

func (o *office) no(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

// tells returns the records that have the text, now or as they were.
func (o *office) tells(text string) (out []string) {
	o.look(func(v privacy.Records) {
		for r, err := range v.All {
			o.no(err)
			past, err := v.Past(r)
			o.no(err)
			for _, was := range append(past, r) {
				if strings.Contains(string(crm.AppendRecord(nil, was)), text) {
					out = append(out, v.Schema().EntityByID(r.Entity).Name)
					break
				}
			}
		}
	})
	return out
}

package rebase

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// Field IDs in the built-in catalog.
const (
	uniqueField     = crm.FieldID(16)
	accountName     = crm.FieldID(18)
	contactAccount  = crm.FieldID(18)
	contactLastName = crm.FieldID(22)
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// id returns the record ID for a name.
func id(name string) crm.RecordID {
	sum := sha256.Sum256([]byte(name))
	return crm.NewRecordID(time.UnixMilli(1_700_000_000_000), bytes.NewReader(sum[:]))
}

func request(op crm.Op) crm.Request {
	return crm.Request{Actor: "bea", Intent: "test", Ops: []crm.Op{op}}
}

func createContact(name string) crm.Op {
	return crm.Op{Kind: crm.OpCreate, Entity: catalog.Contact, Record: id(name), Cells: []crm.Input{
		{Field: contactAccount, Value: crm.LinkValue(id("acme"))},
		{Field: contactLastName, Value: crm.TextValue(name)},
	}}
}

// newRebaser returns a Rebaser with an empty outbox. Its base has the built-in catalog and the account acme.
func newRebaser(t *testing.T) *Rebaser {
	t.Helper()
	base, err := store.Open(filepath.Join(t.TempDir(), "base.db"), store.Options{NoSync: true})
	must(t, err)
	journal, err := store.OpenJournal(filepath.Join(t.TempDir(), "journal.db"), store.Options{NoSync: true})
	must(t, err)
	t.Cleanup(func() { must(t, errors.Join(journal.Close(), base.Close())) })
	name := crm.Input{Field: accountName, Value: crm.TextValue("acme")}
	acme := crm.Op{Kind: crm.OpCreate, Entity: catalog.Account, Record: id("acme"), Cells: []crm.Input{name}}
	env := decide.Env{HLC: crm.NewHLC(1), Home: crm.HeadOffice, AtMaster: true, Business: rule.Business{}}
	for _, req := range append(catalog.Requests("setup"), request(acme)) {
		env.Rev++
		m := req.Mutation(1, env.Lineage)
		m.Seq, m.HLC = crm.Seq(env.Rev), env.HLC
		must(t, base.Update(func(tx *store.Tx) error {
			dec, err := decide.Decide(tx, m, env)
			for _, rec := range dec.Writes {
				err = errors.Join(err, tx.Put(rec))
			}
			return errors.Join(err, dec.TrialErr(m.Intent), tx.SetRev(env.Rev))
		}))
	}
	j, err := journal.Begin(true)
	must(t, err)
	t.Cleanup(func() { j.Rollback() })
	tx, err := base.Begin(false)
	must(t, err)
	t.Cleanup(func() { tx.Rollback() })
	rd, err := store.NewReader(tx, j)
	must(t, err)
	env.AtMaster, env.Writable = false, func(crm.TerritoryID) bool { return true }
	return New(j, tx, rd, env)
}

// add appends a mutation to the outbox and writes its result to the overlay.
func add(t *testing.T, rb *Rebaser, seq crm.Seq, op crm.Op) {
	t.Helper()
	req := request(op)
	m := req.Mutation(2, rb.Lineage())
	m.Seq, m.HLC = seq, crm.NewHLC(1+int64(seq))
	dec, err := rb.Decide(m)
	must(t, errors.Join(err, dec.TrialErr(m.Intent)))
	must(t, rb.j.Append(store.Entry{Seq: seq, Bytes: crm.AppendMutation(nil, m)}))
	must(t, rb.Add(seq, dec))
}

func TestRebuild_DerivesOverlayFromOutbox(t *testing.T) {
	rb := newRebaser(t)
	add(t, rb, 1, createContact("ana"))
	must(t, rb.j.DropOverlay(rb.tx.Schema(), catalog.Contact, id("ana")))
	if rb.IsCurrent() {
		t.Error("the overlay is current before the rebuild")
	}
	must(t, rb.Rebuild())
	if rec, err := rb.Reader().Record(catalog.Contact, id("ana")); rec == nil || !rb.IsCurrent() {
		t.Errorf("got record %v, error %v, current %t; want the contact in a current overlay", rec, err, rb.IsCurrent())
	}
}

// A change to one member of a set invalidates the edits that read the set, but not those that only added
// other members.
func TestInvalidation_SkipsSiblings(t *testing.T) {
	rb := newRebaser(t)
	wantInvalidated := func(want ...crm.Seq) {
		t.Helper()
		deps, err := rb.j.Touched(1)
		must(t, err)
		inv := newInvalidation(rb.j)
		must(t, inv.followInitialKeys(deps))
		if got := slices.Sorted(maps.Keys(inv.invalid)); !slices.Equal(got, want) {
			t.Errorf("changing the writes of edit 1 invalidates %v, want %v", got, want)
		}
	}
	add(t, rb, 1, createContact("ana"))
	add(t, rb, 2, createContact("rui"))
	wantInvalidated(1)
	add(t, rb, 3, crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: id("acme")})
	wantInvalidated(1, 3) // edit 3 read the children in order to delete them
}

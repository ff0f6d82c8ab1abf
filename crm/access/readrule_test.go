package access_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// A randomData writes records without validation, so it also produces links to deleted and missing records.
type randomData struct {
	*rand.Rand
	schema *crm.Schema
}

const recordsPerEntity = 5

var randomEntities = []string{"account", "order", "order_line", "case", "activity", "opportunity"}

func (d randomData) pick(from ...string) string { return from[d.IntN(len(from))] }

func (d randomData) name(entity string) string { return fmt.Sprint(entity, d.IntN(recordsPerEntity)) }

func (d randomData) link(entity string) crm.Value {
	if d.IntN(3) == 0 {
		return crm.Value{}
	}
	return crm.LinkValue(recordID(d.name(entity)))
}

// record returns a new record, or a copy of old in which few values differ.
func (d randomData) record(e *crm.Entity, name string, old *crm.Record) *crm.Record {
	r := &crm.Record{Entity: e.ID, ID: recordID(name), Territory: crm.Shared}
	if old != nil {
		r = old.Clone()
	}
	changes := func() bool { return old == nil || d.IntN(3) == 0 }
	set := func(name string, v crm.Value) {
		if f := e.Field(name); f != nil && changes() {
			r.SetCell(crm.Cell{Field: f.ID, Value: v})
		}
	}
	set("external_id", crm.TextValue(name))
	set("created_by", crm.TextValue(d.name("user")+"@example.com"))
	switch e.Name {
	case "user":
		set("email", crm.EmailValue(name+"@example.com"))
		set("roles", crm.ChoicesValue(d.pick("own", "team", "territory")))
		set("team", crm.ChoiceValue(d.pick("north", "south", "")))
		set("site", crm.TextValue(d.pick("lisbon", "oslo", "")))
		set("active", crm.BoolValue(d.IntN(4) > 0))
		set("successor", d.link("user"))
		return r
	case "share":
		target := d.pick("account", "order")
		set("entity", crm.TextValue(target))
		set("record", crm.TextValue(link(d.name(target))))
		set("user", d.link("user"))
		set("team", crm.ChoiceValue(d.pick("north", "", "")))
	default:
		for _, f := range e.Fields { // including links that no rule reads yet
			if f.Kind == crm.Link && f.Target != "" {
				set(f.Name, d.link(f.Target))
			}
		}
	}
	if changes() {
		r.Territory = []crm.TerritoryID{crm.HeadOffice, crm.FirstTerritory, crm.FirstTerritory + 1}[d.IntN(3)]
	}
	r.Deleted = d.IntN(8) == 0
	return r
}

// change writes a committed or a pending record, or drops a pending one.
func (d randomData) change(tx *store.Tx, pending *store.JournalTx, rev crm.Rev) error {
	e := d.schema.Entity(d.pick(append(randomEntities, "user", "share")...))
	name := d.name(e.Name)
	old, err := tx.Record(e.ID, recordID(name))
	if err != nil {
		return err
	}
	r := d.record(e, name, old)
	r.Stamp.Rev, r.Entered = rev, rev
	switch d.IntN(4) {
	case 0:
		return pending.PutOverlay(d.schema, r)
	case 1:
		return pending.DropOverlay(d.schema, e.ID, r.ID)
	}
	return tx.Put(r)
}

// compareWithCanRead compares the records that a report includes with those that pass CanRead, and returns their number.
func compareWithCanRead(c *store.Columns, rd *store.Reader, e *crm.Entity) (int, error) {
	var got, want []string
	for r, err := range rd.Unscoped().Scan(e) {
		if err == nil {
			r, err = rd.FilterRecord(r)
		}
		if err != nil {
			return 0, err
		}
		if r != nil {
			want = append(want, e.Row(r).Text("external_id"))
		}
	}
	result, err := runReport(c, rd, e.Name, "external_id", "count")
	if err != nil {
		return 0, err
	}
	for _, row := range result.Rows {
		got = append(got, row[0].Str())
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		return 0, fmt.Errorf("got %v, want %v", got, want)
	}
	return len(want), nil
}

func TestColumns_EqualCanReadUnderRandomChanges(t *testing.T) {
	fx := newFixture(t)
	for _, level := range []string{"own", "team", "territory"} {
		fx.assertAccepted(fx.editAs("admin", "create", "permission", level, fields{"role": level, "entity": "*", "read": level, "export": "own"}))
	}
	journal, err := store.OpenJournal(filepath.Join(t.TempDir(), "journal.db"), store.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer journal.Close()
	steps := 10_000
	if testing.Short() {
		steps = 1000
	}
	rnd, columns, visible := rand.New(rand.NewPCG(1, 2)), store.NewColumns(0), 0
	compare := func(tx *store.Tx, pending *store.JournalTx) error {
		rd, err := store.NewReader(tx, pending)
		if err == nil {
			action := []access.Action{access.Read, access.Read, access.Export}[rnd.IntN(3)]
			rd, err = rd.As(fmt.Sprintf("user%d@example.com", rnd.IntN(3)), action, time.Now())
		}
		for _, name := range randomEntities {
			if err == nil && rd.Schema().Entity(name) != nil && rnd.IntN(4) > 0 {
				var n int
				n, err = compareWithCanRead(columns, rd, rd.Schema().Entity(name))
				visible += n
			}
		}
		return err
	}
	for step := range steps {
		writeErr := journal.Update(func(pending *store.JournalTx) error {
			return fx.db.Update(func(tx *store.Tx) error { return randomData{rnd, tx.Schema()}.change(tx, pending, crm.Rev(1000+step)) })
		})
		readErr := journal.View(func(pending *store.JournalTx) error {
			return fx.db.View(func(tx *store.Tx) error { return compare(tx, pending) })
		})
		if err := errors.Join(writeErr, readErr); err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
	}
	if visible < steps {
		t.Errorf("only %d records were visible in %d steps", visible, steps)
	}
}

func TestColumns_CheckOnlyAffectedRecords(t *testing.T) {
	const users, orders = 50, 10
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("admin", "create", "permission", "own", fields{"role": "own", "entity": "*", "read": "own"}))
	for i := range users {
		fx.addUser(fmt.Sprint("user", i), fields{"roles": []string{"own"}})
	}
	for i := range orders {
		name := fmt.Sprint("account", i)
		fx.assertAccepted(fx.editAs("cluster", "create", "account", name, fields{"name": name, "territory": "lisbon", "owner": link("mate")}))
		fx.assertAccepted(fx.editAs("cluster", "create", "order", "of "+name, fields{"account": link(name), "order_date": "2026-11-10"}))
	}
	columns := store.NewColumns(0)
	for _, c := range []struct {
		verb, entity, name string
		in                 fields
		checks             int64
	}{
		{"patch", "account", "account1", fields{"name": "Before the first report"}, users * orders},
		{"patch", "account", "account1", fields{"name": "Renamed"}, 0},
		{"patch", "order", "of account1", fields{"order_date": "2026-11-11"}, 0},
		{"patch", "user", "user1", fields{"name": "Renamed"}, 0},
		{"patch", "account", "account1", fields{"owner": link("user1")}, users},
		{"create", "share", "share", fields{"entity": "account", "record": link("account2"), "user": link("user2")}, orders},
		{"patch", "permission", "own", fields{"read": "team"}, users * orders},
	} {
		fx.assertAccepted(fx.editAs("cluster", c.verb, c.entity, c.name, c.in))
		before := columns.Stats().AccessChecks
		for i := range users {
			fx.withReader(fmt.Sprint("user", i), func(rd *store.Reader) error {
				_, err := runReport(columns, rd, "order", "status", "count")
				return err
			})
		}
		if got := columns.Stats().AccessChecks - before; got != c.checks {
			t.Errorf("%s %s %v: %d checks, want %d", c.verb, c.entity, c.in, got, c.checks)
		}
	}
}

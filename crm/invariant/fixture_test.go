package invariant_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/invariant"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// A cluster is the store of a master with the built-in schema. Test cases share it, because it is slow to
// create.
type cluster struct {
	db  *store.DB
	seq crm.Seq
}

// A fixture is one test case. Its records are named entity/alias, and are separate from those of other
// cases.
type fixture struct {
	*testing.T
	*cluster
	names   map[crm.RecordID]string
	created []crm.RecordRef
}

func newCluster(t *testing.T) *cluster {
	db, err := store.Open(filepath.Join(t.TempDir(), "master.db"), store.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	fx := &fixture{T: t, cluster: &cluster{db: db}}
	var steps [][]crm.Op
	for _, e := range catalog.Entities() {
		steps = append(steps, crm.MetadataOps(e))
	}
	for _, ops := range crm.PackEdits(steps) {
		fx.accept(fx.commit(&crm.Mutation{Node: master, Ops: ops}))
	}
	return fx.cluster
}

// sale is the start of every case: a confirmed order of 10 × 10 EUR and 5 × 20 EUR.
const sale = `create account/acme name=Acme; create product/bolt name=Bolt code=CASE-1
	create order/o account=acme order_date=2026-01-05 status=confirmed
	create order_line/1 order=o line_number=1 product=bolt quantity=10 unit_price=10_EUR; ` +
	`create order_line/2 order=o line_number=2 quantity=5 unit_price=20_EUR`

func (c *cluster) run(t *testing.T, name string, test func(*fixture)) {
	t.Run(name, func(t *testing.T) {
		fx := &fixture{T: t, cluster: c, names: map[crm.RecordID]string{}}
		fx.must(sale)
		test(fx)
	})
}

func (fx *fixture) id(name string) crm.RecordID {
	id := crm.ImportedID(fx.Name(), name)
	fx.names[id] = name
	return id
}

func (fx *fixture) view(fn func(*store.Tx) error) {
	fx.Helper()
	if err := fx.db.View(fn); err != nil {
		fx.Fatal(err)
	}
}

func (fx *fixture) schema() (s *crm.Schema) {
	fx.view(func(tx *store.Tx) error { s = tx.Schema(); return nil })
	return s
}

const master crm.NodeID = 1

// mutation parses ops such as "edit order/o status=cancelled", separated by semicolons or newlines. The
// value of a link is an alias. "as INTENT" and "by ACTOR" set those. The author has seen the current state.
func (fx *fixture) mutation(node crm.NodeID, text string) *crm.Mutation {
	fx.Helper()
	m, s := &crm.Mutation{Node: node, Actor: "clerk"}, fx.schema()
	text = strings.ReplaceAll(text, "CASE", fx.id("case").String()) // for unique values
	fx.view(func(tx *store.Tx) (err error) { m.KnownRev, err = tx.Rev(); return err })
	for part := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ';' || r == '\n' }) {
		words := strings.Fields(part)
		switch words[0] {
		case "as":
			m.Intent = words[1]
			continue
		case "by":
			m.Actor = words[1]
			continue
		}
		entity, _, _ := strings.Cut(words[1], "/")
		e := s.Entity(entity)
		op := crm.Op{Kind: map[string]crm.OpKind{"create": crm.OpCreate, "edit": crm.OpPatch, "delete": crm.OpDelete, "restore": crm.OpRestore}[words[0]],
			Entity: e.ID, Record: fx.id(words[1]), BaseVersion: crm.Version{Rev: m.KnownRev}}
		if words[0] == "merge" {
			m.Ops = append(m.Ops, crm.MergeOp(e.ID, op.Record, fx.id(entity+"/"+words[2]), op.BaseVersion))
			continue
		}
		for _, w := range words[2:] {
			name, text, _ := strings.Cut(w, "=")
			f := e.Field(name)
			v, err := crm.LinkValue(fx.id(f.Target+"/"+text)), error(nil)
			if f.Kind == crm.Decimal {
				text = strings.ReplaceAll(text, "_", " ")
			}
			if f.Kind != crm.Link {
				v, err = f.ParseText(text)
			}
			if err != nil {
				fx.Fatal(err)
			}
			op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
		}
		fx.created = append(fx.created, crm.RecordRef{Entity: e.ID, ID: op.Record})
		m.Ops = append(m.Ops, op)
	}
	return m
}

func (fx *fixture) env(m *crm.Mutation, rev crm.Rev) decide.Env {
	fx.seq++
	m.Seq, m.HLC = fx.seq, crm.NewHLC(int64(fx.seq)*1000)
	return decide.Env{Rev: rev, HLC: m.HLC, Site: "hq", Home: crm.FirstTerritory, AtMaster: m.Node == master, Business: rule.Business{}}
}

// try returns the error with which a branch would refuse the edit.
func (fx *fixture) try(m *crm.Mutation) (refusal error) {
	fx.view(func(tx *store.Tx) error {
		dec, err := decide.Decide(tx, m, fx.env(m, crm.Pending))
		refusal = dec.TrialErr("test")
		return err
	})
	return refusal
}

// commit decides the mutation as the masters do.
func (fx *fixture) commit(m *crm.Mutation) (out crm.Outcome) {
	fx.Helper()
	err := fx.db.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		dec, err := decide.Decide(tx, m, fx.env(m, rev+1))
		for _, r := range dec.Writes {
			err = cmp.Or(err, tx.Put(r))
		}
		out = dec.Outcome
		return cmp.Or(err, tx.SetRev(rev+1))
	})
	if err != nil {
		fx.Fatal(err)
	}
	return out
}

func (fx *fixture) accept(out crm.Outcome) {
	fx.Helper()
	if out.Kind != crm.Accepted {
		fx.Fatalf("%v %s: %s", out.Kind, out.Code, out.Message)
	}
}

// must commits each edit at a master.
func (fx *fixture) must(edits ...string) {
	fx.Helper()
	for _, text := range edits {
		fx.accept(fx.commit(fx.mutation(master, text)))
	}
}

// expect checks that a branch and a master both refuse the edit with the code, or accept it if code is "".
func (fx *fixture) expect(code crm.Code, text string) {
	fx.Helper()
	if err := fx.try(fx.mutation(2, text)); (err == nil) != (code == "") || err != nil && crm.CodeOf(err) != code {
		fx.Errorf("%s: a branch returns %v, want code %q", text, err, code)
	}
	if out := fx.commit(fx.mutation(master, text)); out.Code != code || out.Applied() != (code == "") {
		fx.Errorf("%s: a master returns %v %s %q, want code %q", text, out.Kind, out.Code, out.Message, code)
	}
}

// meet makes each edit at its own offline branch, and then commits them in order.
func (fx *fixture) meet(edits ...string) (out []crm.Outcome) {
	fx.Helper()
	var pending []*crm.Mutation
	for i, text := range edits {
		m := fx.mutation(crm.NodeID(2+i), text)
		if err := fx.try(m); err != nil {
			fx.Fatalf("%s: %v", text, err)
		}
		pending = append(pending, m)
	}
	for _, m := range pending {
		out = append(out, fx.commit(m))
	}
	return out
}

func (fx *fixture) value(name, field string) (text string) {
	entity, _, _ := strings.Cut(name, "/")
	fx.view(func(tx *store.Tx) error {
		e := tx.Schema().Entity(entity)
		r, err := tx.Record(e.ID, fx.id(name))
		if r != nil {
			text = r.Value(e.Field(field).ID).String()
		}
		return err
	})
	return text
}

// items returns the case's open review items, except rejections.
func (fx *fixture) items() (out []*crm.Record) {
	fx.view(func(tx *store.Tx) error {
		for item, err := range tx.Scan(crm.EntityReview) {
			if err != nil {
				return err
			}
			id, _ := crm.ParseRecordID(item.Value(crm.ReviewRecord).Str())
			if fx.names[id] != "" && item.Value(crm.ReviewStatus).Str() == "open" && item.Value(crm.ReviewKind).Str() != "rejected" {
				out = append(out, item)
			}
		}
		return nil
	})
	return out
}

// onlyItem returns the case's one open review item.
func (fx *fixture) onlyItem() *crm.Record {
	fx.Helper()
	items := fx.items()
	if len(items) != 1 {
		var messages []string
		for _, item := range items {
			messages = append(messages, item.Value(crm.ReviewMessage).Str())
		}
		fx.Fatalf("%d open review items, want 1: %q", len(items), messages)
	}
	return items[0]
}

// remedy returns the edit that applies the item's remedy, such as "void invoice/a", and closes the item.
func (fx *fixture) remedy(item *crm.Record, want string) *crm.Mutation {
	fx.Helper()
	var remedies []crm.Remedy
	if err := json.Unmarshal([]byte(item.Value(crm.ReviewRemedies).Str()), &remedies); err != nil {
		fx.Fatalf("the item has no remedies: %v", err)
	}
	action, name, _ := strings.Cut(want, " ")
	i := slices.IndexFunc(remedies, func(r crm.Remedy) bool { return r.Action == action && r.Record == fx.id(name).String() })
	if i < 0 {
		fx.Fatalf("no remedy %q in %v", want, remedies)
	}
	m := fx.mutation(master, "as review."+action)
	for j := range remedies[i].Ops {
		remedies[i].Ops[j].ETag = ""
	}
	ops, err := crm.ParseOps(fx.schema(), remedies[i].Ops)
	if err != nil {
		fx.Fatal(err)
	}
	fx.view(func(tx *store.Tx) error { ops, err = invariant.CompleteRemedy(tx, action, ops); return err })
	resolved := []crm.Input{{Field: crm.ReviewStatus, Value: crm.ChoiceValue("resolved")}}
	m.Ops = append(ops, crm.Op{Kind: crm.OpPatch, Entity: crm.EntityReview, Record: item.ID, Cells: resolved})
	for j := range m.Ops {
		m.Ops[j].BaseVersion.Rev = m.KnownRev
	}
	return m
}

// violations returns the names of the invariants that the case's records break.
func (fx *fixture) violations() (names []string) {
	fx.view(func(tx *store.Tx) error {
		for _, ref := range fx.created {
			r, err := tx.Record(ref.Entity, ref.ID)
			if err != nil {
				return err
			}
			if r == nil {
				continue
			}
			found, err := invariant.Violations(tx, r)
			if err != nil {
				return err
			}
			for _, v := range found {
				names = append(names, v.Invariant)
			}
		}
		return nil
	})
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// ship, bill and credit return the edit that creates a document for a quantity of the first line.
func ship(name string, quantity int) string {
	return fmt.Sprintf("create shipment/%s order=o status=in_transit; create shipment_line/%[1]s shipment=%[1]s order_line=1 product=bolt quantity=%d", name, quantity)
}

func shipAll(name string) string {
	return ship(name, 10) + fmt.Sprintf("; create shipment_line/%s2 shipment=%[1]s order_line=2 quantity=5", name)
}

func bill(name string, quantity int) string {
	return fmt.Sprintf("create invoice/%s account=acme order=o status=issued invoice_date=2026-01-06; create invoice_line/%[1]s invoice=%[1]s order_line=1 product=bolt quantity=%d unit_price=10_EUR", name, quantity)
}

func draft(name string) string { return strings.Replace(bill(name, 10), "issued", "draft", 1) }

func credit(name string, quantity int) string {
	return fmt.Sprintf("create credit_note/%s invoice=i status=issued credit_date=2026-01-07; create credit_note_line/%[1]s credit_note=%[1]s invoice_line=i quantity=%d unit_price=10_EUR", name, quantity)
}

func pay(name string, euros int) string {
	return fmt.Sprintf("create payment/%s invoice=i payment_date=2026-01-08 amount=%d_EUR", name, euros)
}

func deposit(name string, euros int) string {
	return strings.Replace(pay(name, euros), "invoice=i", "account=acme", 1)
}

func nextDay(payment string) string { return strings.Replace(payment, "2026-01-08", "2026-01-09", 1) }

func receive(name string, quantity int) string {
	return fmt.Sprintf("create return_order/%s order=o status=received; create return_order_line/%[1]s return_order=%[1]s product=bolt quantity=%d", name, quantity)
}

package decide

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A book is a View over maps: the model that decisions are tested against.
type book struct {
	schema  *crm.Schema
	records map[crm.RecordID]*crm.Record
	refused map[crm.RecordID]crm.RecordID
	rev     crm.Rev
	last    map[crm.NodeID]crm.Seq
	actor   string // of the next edits; "": a user of the node
	intent  string
}

func newBook(tb testing.TB) *book {
	tb.Helper()
	s, err := crm.NewSchema(1, testEntities()...)
	if err != nil {
		tb.Fatal(err)
	}
	b := &book{schema: s, records: map[crm.RecordID]*crm.Record{}, refused: map[crm.RecordID]crm.RecordID{}, last: map[crm.NodeID]crm.Seq{}}
	for i, code := range []string{"north", "south"} {
		b.records[rid(0xf0+i)] = &crm.Record{Entity: crm.EntityTerritory, ID: rid(0xf0 + i), Territory: crm.Shared, Cells: []crm.Cell{
			{Field: crm.TerritoryCode, Value: crm.TextValue(code)}, {Field: crm.TerritoryNumber, Value: crm.IntegerValue(int64(crm.FirstTerritory) + int64(i))}}}
	}
	return b
}

const north, south = crm.FirstTerritory, crm.FirstTerritory + 1

func (b *book) Schema() *crm.Schema { return b.schema }

func (b *book) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	if r := b.records[id]; r != nil && r.Entity == e {
		return r, nil
	}
	return nil, nil
}

func (b *book) sorted(keep func(*crm.Record) bool) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		ids := slices.SortedFunc(maps.Keys(b.records), func(a, c crm.RecordID) int { return bytes.Compare(a[:], c[:]) })
		for _, id := range ids {
			if keep(b.records[id]) && !yield(b.records[id], nil) {
				return
			}
		}
	}
}

func (b *book) Lookup(e *crm.Entity, f *crm.Field, v crm.Value) (crm.RecordID, bool, error) {
	for r := range b.sorted(func(r *crm.Record) bool { return r.Entity == e.ID && !r.Deleted }) {
		if bytes.Equal(crm.AppendKey(nil, r.Value(f.ID)), crm.AppendKey(nil, v)) {
			return r.ID, true, nil
		}
	}
	return crm.RecordID{}, false, nil
}

func (b *book) linked(c crm.Child, parent crm.RecordID, deleted bool) iter.Seq2[*crm.Record, error] {
	return b.sorted(func(r *crm.Record) bool {
		return r.Entity == c.Entity.ID && r.Deleted == deleted && r.Value(c.Field.ID).Link() == parent
	})
}

func (b *book) Children(c crm.Child, p crm.RecordID) iter.Seq2[*crm.Record, error] {
	return b.linked(c, p, false)
}

func (b *book) Deleted(c crm.Child, p crm.RecordID) iter.Seq2[*crm.Record, error] {
	return b.linked(c, p, true)
}

func (b *book) Having(e *crm.Entity, f *crm.Field, v crm.Value) iter.Seq2[*crm.Record, error] {
	return b.sorted(func(r *crm.Record) bool {
		if r.Entity != e.ID || r.Deleted {
			return false
		}
		if f.Kind == crm.Choices {
			return slices.Contains(r.Value(f.ID).Set(), v.Set()[0])
		}
		return bytes.Equal(crm.AppendKey(nil, r.Value(f.ID)), crm.AppendKey(nil, v))
	})
}

func (b *book) Under(root crm.RecordID) iter.Seq2[*crm.Record, error] {
	return b.sorted(func(r *crm.Record) bool { return r.Root == root && r.ID != root && !r.Deleted })
}

func (b *book) Refused(id crm.RecordID) (crm.RecordID, bool, error) {
	a, ok := b.refused[id]
	return a, ok, nil
}

func (b *book) TerritoryByCode(code string) (crm.TerritoryID, bool, error) {
	for _, r := range b.records {
		if r.Entity == crm.EntityTerritory && r.Value(crm.TerritoryCode).Str() == code {
			return crm.TerritoryID(r.Value(crm.TerritoryNumber).Int()), true, nil
		}
	}
	return 0, false, nil
}

func (b *book) NextNumber(crm.EntityID) (int64, error) { return 100, nil }

// decide runs a mutation of node at HLC hlc and keeps what it writes.
func (b *book) decide(tb testing.TB, node crm.NodeID, hlc crm.HLC, ops ...crm.Op) crm.Decision {
	tb.Helper()
	return b.decideIn(tb, node, Env{HLC: hlc, Home: north}, ops...)
}

func (b *book) decideIn(tb testing.TB, node crm.NodeID, env Env, ops ...crm.Op) crm.Decision {
	tb.Helper()
	b.last[node]++
	b.rev++
	env.Rev = b.rev
	m := &crm.Mutation{Node: node, Incarnation: 1, Seq: b.last[node], HLC: env.HLC, Actor: cmp.Or(b.actor, fmt.Sprintf("user%d", node)), Intent: b.intent, Ops: ops}
	back, err := crm.DecodeMutation(crm.AppendMutation(nil, m))
	if err != nil {
		tb.Fatal(err)
	}
	before := b.encoded()
	d, err := Decide(b, back, env)
	if err != nil {
		tb.Fatal(err)
	}
	if !maps.Equal(before, b.encoded()) {
		tb.Fatal("Decide changed a record of its View")
	}
	for _, w := range d.Writes {
		again, err := crm.DecodeRecord(w.Entity, w.ID, crm.AppendRecord(nil, w))
		if err != nil {
			tb.Fatal(err)
		}
		b.records[w.ID] = again
	}
	for _, r := range d.Refused {
		b.refused[r.Record] = r.Attention
	}
	return d
}

func (b *book) encoded() map[crm.RecordID]string {
	out := make(map[crm.RecordID]string, len(b.records))
	for id, r := range b.records {
		out[id] = string(crm.AppendRecord(nil, r))
	}
	return out
}

func create(e crm.EntityID, id crm.RecordID, cells ...crm.Input) crm.Op {
	return crm.Op{Kind: crm.OpCreate, Entity: e, Record: id, Cells: cells}
}

func (b *book) attention(kind string) []*crm.Record {
	var out []*crm.Record
	for r := range b.sorted(func(r *crm.Record) bool {
		return r.Entity == crm.EntityAttention && r.Value(crm.AttentionKind).Str() == kind
	}) {
		out = append(out, r)
	}
	return out
}

func want(tb testing.TB, d crm.Decision, k crm.OutcomeKind, code crm.Code) {
	tb.Helper()
	if d.Outcome.Kind != k || d.Outcome.Code != code {
		tb.Fatalf("outcome %v %q (%s), want %v %q", d.Outcome.Kind, d.Outcome.Code, d.Outcome.Message, k, code)
	}
}

func TestDecide_BothFieldsSurvive(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	want(t, b.decide(t, 1, 10, create(16, a, txt(16, "Acme"), txt(22, "c1"))), crm.Accepted, "")
	want(t, b.decide(t, 1, 30, patch(16, a, 1, txt(16, "Acme Ltd"))), crm.Accepted, "")
	want(t, b.decide(t, 2, 20, patch(16, a, 1, crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 000 000")})), crm.Accepted, "")
	r := b.records[a]
	if r.Value(16).Str() != "Acme Ltd" || r.Value(18).Str() != "+351 21 000 000" {
		t.Fatalf("a field was lost: %q %q", r.Value(16), r.Value(18))
	}
	if got := b.attention("conflict"); len(got) != 0 {
		t.Fatalf("edits of different fields made %d conflicts", len(got))
	}
}

func TestDecide_SameFieldKeepsTheLoser(t *testing.T) {
	for _, c := range []struct {
		name         string
		first, late  crm.HLC
		stands, lost string
	}{
		{"LaterTimeWins", 100, 200, "from 2", "from 1"},
		{"EarlierTimeLosesThoughDecidedLast", 200, 100, "from 1", "from 2"},
		{"EqualTimeHigherNodeWins", 100, 100, "from 2", "from 1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBook(t)
			a := rid(1)
			b.decide(t, 3, 1, create(16, a, txt(16, "start")))
			want(t, b.decide(t, 1, c.first, patch(16, a, 1, txt(16, "from 1"))), crm.Accepted, "")
			want(t, b.decide(t, 2, c.late, patch(16, a, 1, txt(16, "from 2"))), crm.Merged, "")
			if got := b.records[a].Value(16).Str(); got != c.stands {
				t.Fatalf("%q stands, want %q", got, c.stands)
			}
			n := b.attention("conflict")
			if len(n) != 1 {
				t.Fatalf("%d conflicts, want 1", len(n))
			}
			var kept, lost crm.Side
			mustUnmarshal(t, n[0].Value(crm.AttentionKept).Str(), &kept)
			mustUnmarshal(t, n[0].Value(crm.AttentionLost).Str(), &lost)
			if string(kept.Value) != fmt.Sprintf("%q", c.stands) || string(lost.Value) != fmt.Sprintf("%q", c.lost) {
				t.Fatalf("kept %s lost %s", kept.Value, lost.Value)
			}
			if lost.Actor != "user"+c.lost[5:] || n[0].Value(crm.AttentionActor).Str() != lost.Actor {
				t.Fatalf("the loser's author is %q", lost.Actor)
			}
		})
	}
}

func mustUnmarshal(tb testing.TB, s string, into any) {
	tb.Helper()
	if err := json.Unmarshal([]byte(s), into); err != nil {
		tb.Fatalf("%q: %v", s, err)
	}
}

func TestDecide_WhoHadSeenItWinsWhateverTheClocks(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	b.decide(t, 1, 1000, create(16, a, txt(16, "old")))
	want(t, b.decide(t, 2, 5, patch(16, a, 1, txt(16, "new"))), crm.Accepted, "")
	if got := b.records[a].Value(16).Str(); got != "new" {
		t.Fatalf("an edit that had seen %q lost to it", got)
	}
}

func TestDecide_TwoClerksOfOneBranch(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	b.decide(t, 1, 1, create(16, a, txt(16, "start")))
	b.decide(t, 1, 10, patch(16, a, 1, txt(16, "clerk A")))
	op := patch(16, a, 1, txt(16, "clerk B"))
	op.Seen.Seq = 1
	want(t, b.decide(t, 1, 20, op), crm.Merged, "")
	if len(b.attention("conflict")) != 1 {
		t.Fatal("one clerk overwrote the other silently")
	}
	op = patch(16, a, 1, txt(16, "clerk C"))
	op.Seen.Seq = 3
	want(t, b.decide(t, 1, 5, op), crm.Accepted, "")
	if got := b.records[a].Value(16).Str(); got != "clerk C" {
		t.Fatalf("%q stands, though clerk C had seen it", got)
	}
}

func TestDecide_Sets(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	b.decide(t, 1, 1, create(16, a, txt(16, "x"), crm.Input{Field: 19, Value: crm.ChoicesValue("red", "blue")}))
	b.decide(t, 1, 2, crm.Op{Kind: crm.OpSetAdd, Entity: 16, Record: a, Seen: crm.Token{Rev: 1}, Cells: []crm.Input{{Field: 19, Value: crm.ChoicesValue("red", "green")}}})
	b.decide(t, 2, 3, crm.Op{Kind: crm.OpSetRemove, Entity: 16, Record: a, Seen: crm.Token{Rev: 1}, Cells: []crm.Input{{Field: 19, Value: crm.ChoicesValue("red", "blue")}}})
	if got := b.records[a].Value(19).Set(); !slices.Equal(got, []string{"green", "red"}) {
		t.Fatalf("set is %v: add wins over an unseen removal, a seen element goes", got)
	}
	b.decide(t, 2, 4, patch(16, a, 2, crm.Input{Field: 19, Value: crm.ChoicesValue("white")}))
	if got := b.records[a].Value(19).Set(); !slices.Equal(got, []string{"white"}) {
		t.Fatalf("set is %v after a whole-set patch that had seen it", got)
	}
	b.decide(t, 2, 5, patch(16, a, 9, crm.Input{Field: 19, Value: crm.Value{}}))
	if !b.records[a].Value(19).IsNull() {
		t.Fatal("clearing a set left something")
	}
}

func TestDecide_Counter(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	b.decide(t, 1, 1, create(16, a, txt(16, "x"), crm.Input{Field: 20, Value: crm.IntegerValue(5)}))
	add := func(n int64) crm.Op {
		return crm.Op{Kind: crm.OpCounterAdd, Entity: 16, Record: a, Seen: crm.Token{Rev: 1}, Cells: []crm.Input{{Field: 20, Value: crm.IntegerValue(n)}}}
	}
	b.decide(t, 1, 2, add(3))
	b.decide(t, 2, 2, add(-10))
	if got := b.records[a].Value(20).Int(); got != -2 {
		t.Fatalf("counter is %d, want -2", got)
	}
	b.decide(t, 1, 3, add(-1<<62))
	want(t, b.decide(t, 1, 3, add(-1<<62), add(-1<<62)), crm.Rejected, crm.CodeInvalid)
}

func TestDecide_Transition(t *testing.T) {
	b := newBook(t)
	a, o := rid(1), rid(2)
	b.decide(t, 1, 1, create(16, a, txt(16, "x")), create(19, o, crm.Input{Field: 16, Value: crm.LinkValue(a)}, crm.Input{Field: 17, Value: crm.ChoiceValue("open")}))
	move := func(from, to string) crm.Op {
		return crm.Op{Kind: crm.OpTransition, Entity: 19, Record: o, Seen: crm.Token{Rev: 1}, Cells: []crm.Input{{Field: 17, Value: crm.ChoiceValue(from)}, {Field: 17, Value: crm.ChoiceValue(to)}}}
	}
	want(t, b.decide(t, 2, 2, move("open", "cancelled")), crm.Accepted, "")
	want(t, b.decide(t, 1, 3, move("open", "shipped")), crm.Parked, crm.CodeTransition)
	if got := b.records[o].Value(17).Str(); got != "cancelled" {
		t.Fatalf("status %q", got)
	}
	n := b.attention("parked")
	if len(n) != 1 || !strings.Contains(n[0].Value(crm.AttentionMessage).Str(), `cannot move to "shipped"`) {
		t.Fatalf("parked: %v", n)
	}
	if n[0].Root != a || n[0].Territory != north {
		t.Fatal("the attention record does not travel with the account")
	}
}

func TestDecide_Review(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	b.decide(t, 1, 1, create(16, a, txt(16, "x"), txt(21, "X Ltd")))
	b.decide(t, 1, 2, patch(16, a, 1, txt(21, "X plc")))
	want(t, b.decide(t, 2, 9, patch(16, a, 1, txt(21, "Y Ltd"))), crm.Parked, crm.CodeConflict)
	if got := b.records[a].Value(21).Str(); got != "X plc" {
		t.Fatalf("legal name %q changed under review", got)
	}
}

func TestDecide_RejectionsAreWhole(t *testing.T) {
	a := rid(1)
	for _, c := range []struct {
		name string
		code crm.Code
		env  Env
		ops  []crm.Op
	}{
		{"Required", crm.CodeRequired, Env{}, []crm.Op{create(16, rid(9), crm.Input{Field: 18, Value: crm.PhoneValue("12345")})}},
		{"ClearRequired", crm.CodeRequired, Env{}, []crm.Op{patch(16, a, 1, crm.Input{Field: 16, Value: crm.Value{}})}},
		{"UnknownField", crm.CodeUnknownField, Env{}, []crm.Op{patch(16, a, 1, txt(999, "x"))}},
		{"UnknownEntity", crm.CodeUnknownEntity, Env{}, []crm.Op{create(999, rid(9))}},
		{"SystemField", crm.CodeReadOnly, Env{}, []crm.Op{patch(16, a, 1, txt(crm.FieldCreatedBy, "me"))}},
		{"Kind", crm.CodeInvalid, Env{}, []crm.Op{patch(16, a, 1, crm.Input{Field: 16, Value: crm.IntegerValue(3)})}},
		{"Option", crm.CodeInvalid, Env{}, []crm.Op{patch(16, a, 1, crm.Input{Field: 23, Value: crm.ChoiceValue("cold")})}},
		{"Exists", crm.CodeExists, Env{}, []crm.Op{create(16, a, txt(16, "again"))}},
		{"GoneForGood", crm.CodeDeleted, Env{}, []crm.Op{patch(16, rid(77), 1, txt(16, "x"))}},
		{"NeverThere", crm.CodeNotFound, Env{}, []crm.Op{patch(16, rid(77), 0, txt(16, "x"))}},
		{"LostByARestore", crm.CodeNotFound, Env{Lineage: past}, []crm.Op{patch(16, rid(77), 500, txt(16, "x"))}},
		{"LinkToNothing", crm.CodeNotFound, Env{}, []crm.Op{create(19, rid(9), crm.Input{Field: 16, Value: crm.LinkValue(rid(77))})}},
		{"UniqueTakenFolded", crm.CodeDuplicateKey, Env{}, []crm.Op{create(16, rid(9), txt(16, "b"), txt(22, "CODE-1"))}},
		{"UniqueTwiceInOne", crm.CodeDuplicateKey, Env{}, []crm.Op{create(16, rid(8), txt(16, "b"), txt(22, "n")), create(16, rid(9), txt(16, "b"), txt(22, "N"))}},
		{"NotItsTerritory", crm.CodeTerritory, Env{Writable: func(t crm.TerritoryID) bool { return t == south }}, []crm.Op{patch(16, a, 1, txt(16, "x"))}},
		{"ClusterRecord", crm.CodeForbidden, Env{}, []crm.Op{create(crm.EntitySite, rid(9), txt(crm.SiteName, "lisbon"))}},
		{"NothingAsked", crm.CodeInvalid, Env{}, nil},
		{"SecondOpFails", crm.CodeNotFound, Env{}, []crm.Op{patch(16, a, 1, txt(16, "first")), patch(16, rid(77), 0, txt(16, "x"))}},
		{"SetAddOnText", crm.CodeInvalid, Env{}, []crm.Op{{Kind: crm.OpSetAdd, Entity: 16, Record: a, Cells: []crm.Input{txt(16, "x")}}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBook(t)
			b.decide(t, 1, 1, create(16, a, txt(16, "Acme"), txt(22, "code-1")))
			before := crm.AppendRecord(nil, b.records[a])
			c.env.HLC, c.env.Home = 5, north
			want(t, b.decideIn(t, 2, c.env, c.ops...), crm.Rejected, c.code)
			if !bytes.Equal(before, crm.AppendRecord(nil, b.records[a])) || b.records[rid(9)] != nil || b.records[rid(8)] != nil {
				t.Fatal("a rejected mutation left something behind")
			}
			if n := b.attention("rejected"); len(n) != 1 || n[0].Territory != north || n[0].Value(crm.AttentionCode).Str() != string(c.code) {
				t.Fatalf("rejection note: %v", n)
			}
		})
	}
}

func TestDecide_DependsOnRejectedCreation(t *testing.T) {
	b := newBook(t)
	want(t, b.decide(t, 1, 1, create(17, rid(5), crm.Input{Field: 17, Value: crm.Value{}})), crm.Rejected, crm.CodeRequired)
	want(t, b.decide(t, 1, 2, patch(17, rid(5), 0, txt(16, "late name"))), crm.Rejected, crm.CodeDependsOn)
	want(t, b.decide(t, 1, 3, create(16, rid(6), txt(16, "A"), crm.Input{Field: 24, Value: crm.LinkValue(rid(5))})), crm.Rejected, crm.CodeDependsOn)
	under := 0
	for _, n := range b.attention("rejected") {
		if !n.Value(crm.AttentionUnder).IsNull() {
			under++
		}
	}
	if under != 2 {
		t.Fatalf("%d of 2 dependants are shown under the first rejection", under)
	}
}

func TestDecide_DeleteAgainstEdit(t *testing.T) {
	setup := func(t *testing.T) (*book, crm.RecordID) {
		b := newBook(t)
		b.decide(t, 1, 1, create(16, rid(1), txt(16, "Acme")), create(17, rid(2), txt(16, "Ann"), crm.Input{Field: 17, Value: crm.LinkValue(rid(1))}))
		return b, rid(1)
	}
	del := func(e crm.EntityID, id crm.RecordID, seen crm.Rev) crm.Op {
		return crm.Op{Kind: crm.OpDelete, Entity: e, Record: id, Seen: crm.Token{Rev: seen}}
	}
	t.Run("EditAfterUnseenDelete", func(t *testing.T) {
		b, a := setup(t)
		want(t, b.decide(t, 2, 5, del(16, a, 1)), crm.Accepted, "")
		want(t, b.decide(t, 1, 6, patch(16, a, 1, txt(16, "Acme 2"))), crm.Parked, crm.CodeDeleted)
		n := b.attention("parked")[0]
		var ops []crm.OpText
		mustUnmarshal(t, n.Value(crm.AttentionOps).Str(), &ops)
		for i := range ops {
			ops[i].Seen = ""
		}
		again, err := crm.ParseOps(b.schema, ops)
		if err != nil {
			t.Fatal(err)
		}
		for i := range again {
			again[i].Seen = crm.Token{Rev: b.rev}
		}
		want(t, b.decide(t, 1, 7, again...), crm.Accepted, "")
		if r := b.records[a]; r.Deleted || r.Value(16).Str() != "Acme 2" {
			t.Fatal("one click did not restore and apply")
		}
	})
	t.Run("DeleteAfterUnseenEdit", func(t *testing.T) {
		b, a := setup(t)
		b.decide(t, 1, 5, patch(16, a, 1, txt(16, "Acme 2")))
		want(t, b.decide(t, 2, 6, del(16, a, 1)), crm.Parked, crm.CodeDeleted)
		if !b.records[a].Deleted || b.records[a].Value(16).Str() != "Acme 2" {
			t.Fatal("the deletion must stand and keep the edit")
		}
	})
	t.Run("EditWins", func(t *testing.T) {
		b, _ := setup(t)
		b.decide(t, 2, 5, del(17, rid(2), 1))
		want(t, b.decide(t, 1, 6, patch(17, rid(2), 1, txt(16, "Anna"))), crm.Accepted, "")
		if b.records[rid(2)].Deleted {
			t.Fatal("edit-wins did not bring the record back")
		}
	})
	t.Run("SeenDeleteRefusesEdits", func(t *testing.T) {
		b, a := setup(t)
		b.decide(t, 2, 5, del(16, a, 1))
		want(t, b.decide(t, 1, 6, patch(16, a, 2, txt(16, "x"))), crm.Rejected, crm.CodeDeleted)
	})
}

func TestDecide_OwnedGoesAndReturnsWithItsParent(t *testing.T) {
	b := newBook(t)
	a, o := rid(1), rid(2)
	b.decide(t, 1, 1, create(16, a, txt(16, "x")), create(19, o, crm.Input{Field: 16, Value: crm.LinkValue(a)}),
		create(20, rid(3), crm.Input{Field: 16, Value: crm.LinkValue(o)}), create(20, rid(4), crm.Input{Field: 16, Value: crm.LinkValue(o)}))
	b.decide(t, 1, 2, crm.Op{Kind: crm.OpDelete, Entity: 20, Record: rid(4), Seen: crm.Token{Rev: 1}})
	want(t, b.decide(t, 1, 3, crm.Op{Kind: crm.OpDelete, Entity: 19, Record: o, Seen: crm.Token{Rev: 2}}), crm.Accepted, "")
	if !b.records[rid(3)].Deleted {
		t.Fatal("a line outlived its order")
	}
	want(t, b.decide(t, 1, 4, crm.Op{Kind: crm.OpRestore, Entity: 19, Record: o, Seen: crm.Token{Rev: 3}}), crm.Accepted, "")
	if b.records[rid(3)].Deleted || !b.records[rid(4)].Deleted {
		t.Fatal("restore must bring back what went with the order, and no more")
	}
	if b.records[rid(3)].Entered != b.rev {
		t.Fatal("a restored record must be sent whole: Entered")
	}
}

func TestDecide_AccountMovesWithItsTree(t *testing.T) {
	b := newBook(t)
	a, o, l := rid(1), rid(2), rid(3)
	b.decide(t, 1, 1, create(16, a, txt(16, "x"), txt(17, "north")))
	b.decide(t, 1, 2, create(19, o, crm.Input{Field: 16, Value: crm.LinkValue(a)}), create(20, l, crm.Input{Field: 16, Value: crm.LinkValue(o)}), create(17, rid(4), txt(16, "Ann"), crm.Input{Field: 17, Value: crm.LinkValue(a)}))
	d := b.decide(t, 1, 3, patch(16, a, 2, txt(17, "south")))
	want(t, d, crm.Accepted, "")
	for _, id := range []crm.RecordID{a, o, l, rid(4)} {
		if r := b.records[id]; r.Territory != south || r.Entered != b.rev || r.Stamp.Rev != b.rev || r.Root != a {
			t.Fatalf("record %s is in territory %d, entered %d, rev %d", id, r.Territory, r.Entered, r.Stamp.Rev)
		}
	}
	want(t, b.decide(t, 1, 4, patch(16, a, 3, txt(17, "nowhere"))), crm.Rejected, crm.CodeNotFound)
}

func TestDecide_RecordsWithoutAccountLiveAtHome(t *testing.T) {
	b := newBook(t)
	b.decideIn(t, 1, Env{HLC: 1, Home: south}, create(17, rid(4), txt(16, "Ann")))
	if got := b.records[rid(4)].Territory; got != south {
		t.Fatalf("territory %d", got)
	}
}

func TestDecide_Guards(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	b.decide(t, 1, 1, create(16, a, txt(16, "x"), crm.Input{Field: 20, Value: crm.IntegerValue(5)}))
	for _, c := range []struct {
		g  crm.Guard
		ok bool
	}{
		{crm.Guard{Kind: crm.GuardExists, Entity: 16, Record: a, Field: 0, Value: crm.Value{}}, true}, {crm.Guard{Kind: crm.GuardAbsent, Entity: 16, Record: a, Field: 0, Value: crm.Value{}}, false},
		{crm.Guard{Kind: crm.GuardEquals, Entity: 16, Record: a, Field: 16, Value: crm.TextValue("x")}, true}, {crm.Guard{Kind: crm.GuardEquals, Entity: 16, Record: a, Field: 16, Value: crm.TextValue("y")}, false},
		{crm.Guard{Kind: crm.GuardAtLeast, Entity: 16, Record: a, Field: 20, Value: crm.IntegerValue(5)}, true}, {crm.Guard{Kind: crm.GuardAtLeast, Entity: 16, Record: a, Field: 20, Value: crm.IntegerValue(6)}, false},
		{crm.Guard{Kind: crm.GuardAtMost, Entity: 16, Record: a, Field: 20, Value: crm.IntegerValue(5)}, true}, {crm.Guard{Kind: crm.GuardAtMost, Entity: 16, Record: a, Field: 20, Value: crm.DecimalValue(9, 0, "")}, false},
	} {
		m := &crm.Mutation{Node: 1, Seq: 9, Ops: []crm.Op{patch(16, a, 1, txt(16, "z"))}, Guards: []crm.Guard{c.g}}
		d, err := Decide(b, m, Env{Rev: 9, HLC: 9, Home: north})
		if err != nil {
			t.Fatal(err)
		}
		if got := d.Outcome.Kind == crm.Accepted; got != c.ok {
			t.Errorf("guard %+v: accepted %v, want %v", c.g, got, c.ok)
		}
	}
}

// TestDecide_NothingIsLost drives random edits of one record from three nodes
// that see it at random moments, and asserts that every value ever accepted for
// a latest-wins field stands, was seen by whoever replaced it, or is kept in a
// conflict.
func TestDecide_NothingIsLost(t *testing.T) {
	for seed := range int64(60) {
		b := newBook(t)
		a := rid(1)
		b.decide(t, 1, 1, create(16, a, txt(16, "v0")))
		next := uint64(seed)*2862933555777941757 + 3037000493
		rnd := func(n uint64) uint64 { next = next*2862933555777941757 + 3037000493; return next >> 33 % n }
		kept := map[string]bool{}
		seen := map[crm.NodeID]crm.Rev{1: 1, 2: 1, 3: 1}
		for i := range 40 {
			node := crm.NodeID(1 + rnd(3))
			if rnd(3) == 0 {
				seen[node] = b.rev
			}
			before := b.records[a].Cell(16)
			v := fmt.Sprintf("v%d", i+1)
			op := patch(16, a, seen[node], txt(16, v))
			b.decide(t, node, crm.HLC(rnd(1000)), op)
			after := b.records[a].Value(16).Str()
			replaced := before.Value.Str()
			for _, n := range b.attention("conflict") {
				var s crm.Side
				mustUnmarshal(t, n.Value(crm.AttentionLost).Str(), &s)
				kept[strings.Trim(string(s.Value), `"`)] = true
			}
			if after == v && !before.Stamp.SeenBy(node, op.Seen) && !kept[replaced] {
				t.Fatalf("seed %d step %d: %q was overwritten unseen and is nowhere", seed, i, replaced)
			}
			if after != v && !kept[v] {
				t.Fatalf("seed %d step %d: %q lost and is nowhere", seed, i, v)
			}
		}
	}
}

// TestDecide_PendingIsWhatTheMasterDecides: with nothing concurrent, the branch
// shows before the decision what the master shows after it.
func TestDecide_PendingIsWhatTheMasterDecides(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	m := &crm.Mutation{Node: 7, Seq: 1, HLC: crm.NewHLC(time.Date(2026, 11, 21, 9, 0, 0, 0, time.UTC).UnixMilli()), Actor: "ann", Ops: []crm.Op{create(16, a, txt(16, "Acme"), crm.Input{Field: 19, Value: crm.ChoicesValue("x")})}}
	hoped, err := Decide(b, m, Env{Rev: crm.Pending, HLC: m.HLC, Home: north})
	if err != nil {
		t.Fatal(err)
	}
	decided, err := Decide(b, m, Env{Rev: 8, HLC: m.HLC, Home: north})
	if err != nil {
		t.Fatal(err)
	}
	h, d := hoped.Writes[0], decided.Writes[0]
	for i, c := range d.Cells {
		if !c.Value.Equal(h.Cells[i].Value) || h.Cells[i].Stamp.Rev != crm.Pending {
			t.Fatalf("field %d: hoped %v, decided %v", c.Field, h.Cells[i].Value, c.Value)
		}
	}
	if got := h.TokenAt(9); got != (crm.Token{Timeline: 9, Node: 7, Seq: 1, Shown: "-1.1-2.1-16.1-23.1"}) {
		t.Fatalf("token of a pending record is %v", got)
	}
}

func TestDecide_MetadataMustLeaveASchema(t *testing.T) {
	e := &crm.Entity{ID: 40, Name: "visit", Label: "Visit", Plural: "Visits", Home: crm.HomeRoot, Title: []string{"where"}, Fields: []*crm.Field{
		{ID: 16, Name: "where", Label: "Where", Kind: crm.Text}, {ID: 17, Name: "account", Label: "Account", Kind: crm.Link, Target: "account"}}}
	admin := Env{HLC: 5, Home: north, Admin: true}
	b := newBook(t)
	want(t, b.decideIn(t, 1, admin, crm.MetadataOps(e)...), crm.Accepted, "")
	e.Fields[1].Target = "nothing"
	e.ID, e.Name = 41, "trip"
	for _, ops := range [][]crm.Op{crm.MetadataOps(e), {{Kind: crm.OpDelete, Entity: crm.EntityEntity, Record: crm.MetadataID(40, 0), Seen: crm.Token{Rev: 9}}}} {
		if got := newBookWith(t, b).decideIn(t, 1, admin, ops...).Outcome; got.Kind != crm.Rejected || got.Code != crm.CodeInvalid {
			t.Errorf("metadata that no node can use: %v %v", got.Kind, got.Code)
		}
	}
}

// newBookWith returns a book with b's records.
func newBookWith(tb testing.TB, b *book) *book {
	c := newBook(tb)
	maps.Copy(c.records, b.records)
	c.rev, c.last = b.rev, maps.Clone(b.last)
	return c
}

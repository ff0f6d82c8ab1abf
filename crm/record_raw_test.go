package crm_test

import (
	"bytes"
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
)

// assertSameFields fails unless raw and r agree on set fields, unset fields and system fields without cells.
func assertSameFields(t interface {
	Helper()
	Fatalf(string, ...any)
}, raw *crm.Raw, r *crm.Record) {
	t.Helper()
	fields := []crm.FieldID{crm.FieldUpdatedAt, crm.FieldUpdatedBy, crm.FieldIDField, 1, 40, 1<<16 - 1}
	for _, c := range r.Cells {
		fields = append(fields, c.Field, c.Field+1, c.Field-1)
	}
	for _, f := range fields {
		got, want := raw.Value(f), r.Value(f)
		if !bytes.Equal(crm.AppendValue(nil, got), crm.AppendValue(nil, want)) {
			t.Fatalf("field %d is %v, want %v", f, got, want)
		}
	}
	if raw.Deleted() != r.Deleted {
		t.Fatalf("deleted is %v", raw.Deleted())
	}
	if err := raw.Err(); err != nil {
		t.Fatalf("%v", err)
	}
}

// genRecord generates records with up to 12 fields and 3 stamps.
func genRecord() *rapid.Generator[*crm.Record] {
	return rapid.Custom(func(t *rapid.T) *crm.Record {
		var stamps []crm.Stamp
		for i := range rapid.IntRange(1, 3).Draw(t, "stamps") {
			stamps = append(stamps, crm.Stamp{
				Rev:   crm.Rev(rapid.Uint64Range(0, 1<<40).Draw(t, "rev")),
				HLC:   crm.HLC(rapid.Uint64().Draw(t, "hlc")),
				Node:  3,
				Seq:   crm.Seq(i),
				Actor: rapid.SampledFrom([]string{"", "ann", "bo"}).Draw(t, "actor"),
			})
		}
		stamp := func() crm.Stamp { return rapid.SampledFrom(stamps).Draw(t, "stamp") }
		r := &crm.Record{Entity: 17, ID: rid(1), Territory: 20, Schema: 4, Entered: 9, Stamp: stamp(), Deleted: rapid.Bool().Draw(t, "deleted")}
		r.Root = rapid.SampledFrom([]crm.RecordID{{}, rid(1), rid(2)}).Draw(t, "root")
		for _, f := range rapid.SliceOfNDistinct(rapid.Uint16Range(1, 400), 0, 12, rapid.ID).Draw(t, "fields") {
			c := crm.Cell{Field: crm.FieldID(f), Stamp: stamp()}
			if k := crm.Kind(rapid.IntRange(0, 13).Draw(t, "kind")); k != crm.Null {
				c.Value = genValue(k).Draw(t, "value")
			}
			for range c.Value.Set() {
				c.Elems = append(c.Elems, stamp())
			}
			r.SetCell(c)
		}
		return r
	})
}

func TestRaw_MatchesDecodedRecord(t *testing.T) {
	var raw crm.Raw // reused, as in a scan
	rapid.Check(t, func(t *rapid.T) {
		r := genRecord().Draw(t, "record")
		b := crm.AppendRecord(nil, r)
		if err := raw.Reset(r.ID, b); err != nil {
			t.Fatal(err)
		}
		assertSameFields(t, &raw, r)
		if err := raw.ResetString(r.ID, string(b)); err != nil {
			t.Fatal(err)
		}
		for _, c := range r.Cells {
			if got := raw.Peek(c.Field); !got.Equal(r.Value(c.Field)) {
				t.Fatalf("Peek(%d) = %v, want %v", c.Field, got, c.Value)
			}
		}
		assertSameFields(t, &raw, r)
	})
}

func TestRaw_Damage(t *testing.T) {
	r := &crm.Record{ID: rid(1), Cells: []crm.Cell{{Field: 16, Value: crm.TextValue("Acme")}, {Field: 17, Value: crm.IntegerValue(4)}}}
	encoded := crm.AppendRecord(nil, r)
	var raw crm.Raw
	for n := range encoded {
		if raw.Reset(rid(1), encoded[:n]) == nil {
			t.Errorf("the first %d of %d bytes decoded as a record", n, len(encoded))
		}
		if v := raw.Value(16); !v.IsNull() {
			t.Errorf("a record that cannot be read has the value %v", v)
		}
	}
	bad := bytes.Replace(encoded, []byte("Acme"), []byte("Ac\xffe"), 1)
	if err := raw.Reset(rid(1), bad); err != nil {
		t.Fatal(err)
	}
	if v := raw.Value(17); v.Int() != 4 || raw.Err() != nil {
		t.Errorf("the intact field is %v, %v", v, raw.Err())
	}
	if v := raw.Value(16); !v.IsNull() || raw.Err() == nil {
		t.Errorf("corrupt field: got %v, want Null and an error", v)
	}
	if err := raw.Reset(rid(1), encoded); err != nil || raw.Err() != nil {
		t.Errorf("Reset did not clear the error: %v, %v", err, raw.Err())
	}
}

func FuzzRaw(f *testing.F) {
	f.Add(crm.AppendRecord(nil, sampleRecord()))
	f.Fuzz(func(t *testing.T, in []byte) {
		var raw crm.Raw
		rawErr := raw.Reset(rid(1), in)
		r, err := crm.DecodeRecord(16, rid(1), in)
		if err == nil {
			if rawErr != nil {
				t.Fatalf("Reset rejected a valid record: %v", rawErr)
			}
			assertSameFields(t, &raw, r)
			return
		}
		for id := range math.MaxUint16 + 1 {
			raw.Value(crm.FieldID(id))
		}
	})
}

func BenchmarkRaw(b *testing.B) {
	r, buf := benchRecord(b)
	b.ReportAllocs()
	var raw crm.Raw
	for b.Loop() {
		if err := raw.Reset(r.ID, buf); err != nil {
			b.Fatal(err)
		}
		raw.Value(17)
		raw.Value(30)
	}
}

func TestEncodedEntered_MatchesTheRecord(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRecord().Draw(t, "record")
		r.Schema, r.Entered = crm.Rev(rapid.Uint64().Draw(t, "schema")), crm.Rev(rapid.Uint64().Draw(t, "entered"))
		if got := crm.EncodedEntered(crm.AppendRecord(nil, r)); got != r.Entered {
			t.Fatalf("got %d, want %d", got, r.Entered)
		}
	})
}

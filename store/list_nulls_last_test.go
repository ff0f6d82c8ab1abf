package store

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// TestNullsLastScan resumes after every row of an index of three fields, each of which has nulls.
func TestNullsLastScan(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 4))
	fields := [][]crm.Value{
		{{}, crm.TextValue("a"), crm.TextValue("ab")},
		{{}, crm.IntegerValue(0), crm.IntegerValue(255)},
		{{}, crm.DecimalValue(0, 0, ""), crm.DecimalValue(-1, 9, "EUR")},
	}
	var rows []row
	var want [][]byte
	for n := range 50 {
		var key, sortKey []byte
		for _, values := range fields {
			v := values[rnd.IntN(len(values))]
			key, sortKey = crm.AppendKey(key, v), crm.AppendKey(sortKey, v)
			if v.IsNull() {
				sortKey[len(sortKey)-1] = nullSortKey
			}
		}
		id := recordID(n)
		rows, want = append(rows, row{key: append(key, id[:]...)}), append(want, append(sortKey, id[:]...))
	}
	slices.SortFunc(rows, compareRows)
	slices.SortFunc(want, bytes.Compare)
	for i, after := range append([][]byte{nil}, want...) {
		l := mergeList{scan: &nullsLastScan{source: rowSource{rows: rows}}}
		var got [][]byte
		for l.rowCursor = l.scan.start(scanPart{}, after); l.key != nil; l.advance() {
			got = append(got, l.key)
		}
		if !slices.EqualFunc(got, want[i:], bytes.Equal) {
			t.Fatalf("after %x:\n got %x\nwant %x", after, got, want[i:])
		}
	}
}

func TestListWithNullsUsesIndex(t *testing.T) {
	fx := newListFixture(t, rand.New(rand.NewPCG(1, 5)), true)
	read(t, fx.db, fx.journal, func(r *Reader) error {
		for _, sort := range []string{"amount", "-amount"} {
			q := parseList(t, r, "deal", "", sort)
			q.Limit = 3
			var last *crm.Record
			for more := true; more; more = q.Cursor != "" {
				p, err := r.List(q)
				if err != nil || p.Scanned > q.Limit+1 {
					t.Fatalf("by %s: read %d records for a page of %d; %v", sort, p.Scanned, q.Limit, err)
				}
				q.Cursor, last = p.Next, p.Records[len(p.Records)-1]
			}
			if v := last.Value(dealAmount); !v.IsNull() {
				t.Errorf("by %s: the last amount is %v, want null", sort, v)
			}
		}
		return nil
	})
}

package crm_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Every node encodes a record for each decision about it, so encoding must not be quadratic in the number
// of authors of a set.
func TestAppendRecord_ManyAuthors(t *testing.T) {
	record := func(n int) *crm.Record {
		r := &crm.Record{Entity: 1, Stamp: crm.Stamp{Rev: 7, Actor: "last"}}
		c := crm.Cell{Field: 20, Stamp: r.Stamp}
		var names []string
		for i := range n {
			names = append(names, fmt.Sprintf("%05d", i))
			c.Elems = append(c.Elems, crm.Stamp{Rev: crm.Rev(i*7919%n + 1), Seq: crm.Seq(i % 2), Actor: "bea"})
		}
		c.Value = crm.ChoicesValue(names...)
		r.Cells = []crm.Cell{c, {Field: 21, Value: crm.TextValue("x"), Stamp: c.Elems[n/2]}}
		return r
	}
	timeEncoding := func(r *crm.Record) time.Duration {
		start := time.Now()
		crm.AppendRecord(nil, r)
		return time.Since(start)
	}
	raw := crm.AppendRecord(nil, record(1000))
	decoded, err := crm.DecodeRecord(1, crm.RecordID{}, raw)
	if err != nil || !bytes.Equal(crm.AppendRecord(nil, decoded), raw) || decoded.Cells[0].Elems[3] != record(1000).Cells[0].Elems[3] {
		t.Errorf("round trip failed: %v", err)
	}
	if testing.Short() {
		return // the rest measures wall-clock time
	}
	few, many := record(1000), record(4000)
	small, large := timeEncoding(few), timeEncoding(many)
	for tries := 0; large > 10*small; tries++ { // the machine may be busy
		if tries == 200 {
			t.Fatalf("1,000 authors take %v and 4,000 take %v", small, large)
		}
		small, large = min(small, timeEncoding(few)), min(large, timeEncoding(many))
	}
}

func TestSetCell_SetWithoutElementStampsCanBeDecoded(t *testing.T) {
	r := &crm.Record{Entity: 1, Stamp: crm.Stamp{Rev: 7}}
	want := crm.ChoicesValue("a", "b")
	r.SetCell(crm.Cell{Field: 20, Value: want, Stamp: r.Stamp})
	got, err := crm.DecodeRecord(r.Entity, r.ID, crm.AppendRecord(nil, r))
	if err != nil {
		t.Fatal(err)
	}
	if !got.Value(20).Equal(want) {
		t.Errorf("got %v, want %v", got.Value(20), want)
	}
}

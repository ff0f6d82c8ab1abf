package crm

import (
	"bytes"
	"fmt"
	"testing"
	"time"
)

// Every node encodes a record for each decision about it, so encoding must not be quadratic in the number
// of authors of a set.
func TestAppendRecord_ManyAuthors(t *testing.T) {
	record := func(n int) *Record {
		r := &Record{Entity: 1, Stamp: Stamp{Rev: 7, Actor: "last"}}
		c := Cell{Field: 20, Stamp: r.Stamp}
		var names []string
		for i := range n {
			names = append(names, fmt.Sprintf("%05d", i))
			c.Elems = append(c.Elems, Stamp{Rev: Rev(i*7919%n + 1), Seq: Seq(i % 2), Actor: "bea"})
		}
		c.Value = ChoicesValue(names...)
		r.Cells = []Cell{c, {Field: 21, Value: TextValue("x"), Stamp: c.Elems[n/2]}}
		return r
	}
	timeEncoding := func(r *Record) time.Duration {
		start := time.Now()
		AppendRecord(nil, r)
		return time.Since(start)
	}
	raw := AppendRecord(nil, record(1000))
	decoded, err := DecodeRecord(1, RecordID{}, raw)
	if err != nil || !bytes.Equal(AppendRecord(nil, decoded), raw) || decoded.Cells[0].Elems[3] != record(1000).Cells[0].Elems[3] {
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
	r := &Record{Entity: 1, Stamp: Stamp{Rev: 7}}
	want := ChoicesValue("a", "b")
	r.SetCell(Cell{Field: 20, Value: want, Stamp: r.Stamp})
	got, err := DecodeRecord(r.Entity, r.ID, AppendRecord(nil, r))
	if err != nil {
		t.Fatal(err)
	}
	if !got.Value(20).Equal(want) {
		t.Errorf("got %v, want %v", got.Value(20), want)
	}
}

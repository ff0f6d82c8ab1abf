package anomaly

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

var monday = time.Date(2026, 11, 2, 0, 0, 0, 0, time.UTC)

// ids returns n records from a number on.
func ids(from, n int) (out []crm.RecordID) {
	for i := range n {
		id := crm.RecordID{}.Derive(fmt.Sprint("record ", from+i))
		out = append(out, id)
	}
	return out
}

func look(who string, at time.Time, from, n int) Look {
	return Look{Actor: who, At: at, Addr: "10.1.2.3:4711", Records: ids(from, n)}
}

// Who sees ever more records is told of, has to prove who he is, and is held up, each once.
func TestWatch_See(t *testing.T) {
	w, at := New(Policy{Records: 100, Exports: 1000, Connectors: 10}), monday.Add(9*time.Hour)
	type step struct {
		look Look
		want Verdict
		new  bool
	}
	proved := look("ana@x.org", at.Add(8*time.Minute), 151, 10)
	proved.Proved = at.Add(7 * time.Minute)
	file := look("ana@x.org", at, 0, 900)
	file.Export = true
	for i, s := range []step{
		{look("ana@x.org", at, 0, 100), Nothing, false},
		{look("ana@x.org", at, 0, 100), Nothing, false}, // the same ones
		{file, Nothing, false},
		{look("ana@x.org", at, 100, 1), Alert, true},
		{look("ana@x.org", at, 101, 1), Alert, false},
		{look("ana@x.org", at.Add(time.Minute), 102, 60), StepUp, true},
		{proved, Alert, false},
		{look("ana@x.org", at, 200, 50), Block, true},
		{proved, Block, false},
		{look("rui@x.org", at, 0, 100), Nothing, false},
		{look("connector:mail", at, 0, 50), Block, true},
		{look("admin", at, 0, 5000), Nothing, false}, // the operator
		{look("ana@x.org", at.Add(time.Hour), 300, 50), Nothing, false},
	} {
		if f := w.See(s.look); f.Verdict != s.want || f.New != s.new || f.New != (f.Message != "") {
			t.Errorf("%d: %+v, want %v, new %v", i, f, s.want, s.new)
		}
	}
}

func TestWatch_Lift(t *testing.T) {
	w := New(Policy{Records: 100})
	w.See(look("ana@x.org", monday, 0, 300))
	if got := w.Standings(monday); len(got) != 1 || got[0].Verdict != Block || got[0].Shown < 200 {
		t.Errorf("standings %+v", got)
	}
	if w.Lift("rui@x.org", monday) || !w.Lift("ana@x.org", monday) || w.Lift("ana@x.org", monday) {
		t.Error("who was held up is let go once, others never were")
	}
	if f := w.See(look("ana@x.org", monday, 1000, 90)); f.Verdict != Nothing {
		t.Errorf("after the lift %+v", f)
	}
	if f := w.See(look("ana@x.org", monday, 2000, 150)); f.Verdict != Block {
		t.Errorf("much later %+v", f)
	}
}

// A clerk of 20 to 40 records an hour has a past, in which two wild hours change nothing.
func TestWatch_Unusual(t *testing.T) {
	w := New(Policy{Records: 400})
	for day := range 10 {
		for hour := 9; hour < 17; hour++ {
			n := 20 + (day*7+hour*3)%20
			if day == 3 && hour < 11 {
				n = 390
			}
			at := monday.Add(time.Duration(day*24+hour) * time.Hour)
			if f := w.See(look("ana@x.org", at, day*1000+hour*100, n)); f.Verdict != Nothing {
				t.Fatalf("day %d, %d:00: %+v", day, hour, f)
			}
		}
	}
	at := monday.Add((10*24 + 10) * time.Hour)
	if f := w.See(look("ana@x.org", at, 50_000, 100)); f.Verdict != Nothing {
		t.Errorf("a busy hour: %+v", f)
	}
	if f := w.See(look("ana@x.org", at, 60_000, 100)); f.Verdict != Alert || !strings.Contains(f.Message, "unusual for this person") {
		t.Errorf("an hour unlike any other: %+v", f)
	}
	at = monday.Add((11*24 + 3) * time.Hour)
	if f := w.See(look("ana@x.org", at, 60_000, 90)); f.Verdict != Nothing {
		t.Errorf("a little at night: %+v", f)
	}
	far := look("ana@x.org", monday.Add((11*24+10)*time.Hour), 0, 10)
	far.Addr = "192.0.2.7:99"
	w.See(far)
	if s := w.actors["ana@x.org"]; !s.strays || len(s.nets) != 2 {
		t.Errorf("a new network: %+v", s.nets)
	}
}

// A restart forgets nothing that the witness has, and tells nobody again.
func TestWatch_Recall(t *testing.T) {
	before, w := New(Policy{Records: 100}), New(Policy{Records: 100})
	for day := range 50 {
		before.See(look("ana@x.org", monday.Add(time.Duration(day-50)*12*time.Hour), 0, 10))
	}
	before.See(look("ana@x.org", monday, 0, 120))
	w.See(look("ana@x.org", monday, 100, 20))
	w.Recall(before)
	if a := w.actors["ana@x.org"]; a.shown.n != 120 || a.shown.unusual == 0 {
		t.Errorf("%d records, unusual above %d", a.shown.n, a.shown.unusual)
	}
	if f := w.See(look("ana@x.org", monday, 120, 1)); f.Verdict != Alert || f.New {
		t.Errorf("%+v", f)
	}
}

func TestWatch_Bounds(t *testing.T) {
	w := New(Policy{Records: 1000})
	for i := range 100 {
		w.See(look("ana@x.org", monday, i*1000, 1000))
	}
	if n := len(w.actors["ana@x.org"].shown.slots); n > 8192 {
		t.Errorf("%d slots for who may see 1000 records", n)
	}
	for i := range maxActors + 10 {
		w.See(look(fmt.Sprintf("u%d@x.org", i), monday.Add(time.Hour), 0, 1))
	}
	if len(w.actors) > maxActors || w.actors["ana@x.org"] != nil {
		t.Errorf("%d actors", len(w.actors))
	}
}

// BenchmarkWatch_See is a list of 50 records.
func BenchmarkWatch_See(b *testing.B) {
	w := New(DefaultPolicy())
	l := look("ana@x.org", monday, 0, 50)
	for n := 0; b.Loop(); n++ {
		binary.BigEndian.PutUint32(l.Records[n%50][8:], uint32(n%1000))
		w.See(l)
	}
}

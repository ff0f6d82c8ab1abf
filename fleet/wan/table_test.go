package wan

import (
	"strings"
	"testing"
	"time"
)

var noon = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

func TestSummarize(t *testing.T) {
	var rtts []time.Duration
	for i := range 20 {
		rtts = append(rtts, time.Duration(40-2*i)*time.Millisecond)
	}
	if got, want := Summarize(rtts), (Stats{Samples: 20, Min: 2, P50: 20, P95: 38, Jitter: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := Summarize([]time.Duration{0}); !got.Valid() {
		t.Errorf("zero round-trip time: got invalid stats %+v", got)
	}
}

func sampleTable() Table {
	return Assemble([]string{"São Paulo", "Mexico City", "Oslo", "Perth"}, map[string]string{"hq": "Oslo"}, []Cell{
		{"Oslo", "São Paulo", 150, Estimated, noon},
		{"Oslo", "SaoPaulo", 190, Imported, noon},
		{"sao-paulo", "hq", 210, TCP, noon.Add(-time.Hour)},
		{"São Paulo", "Oslo", 250, TCP, noon.Add(-2 * time.Hour)},
		{"Mexico", "Oslo", 160, Estimated, noon},
		{"Oslo", "Oslo", 45, Browser, noon},
	})
}

func TestAssemble_MeasuredBeatsImportedBeatsEstimated(t *testing.T) {
	table := sampleTable()
	if len(table.Locations) != 4 {
		t.Errorf("got locations %q, want 4", table.Locations)
	}
	for pair, want := range map[[2]string]time.Duration{
		{"hq", "SaoPaulo"}: 210 * time.Millisecond, {"oslo", "Mexico"}: 160 * time.Millisecond, {"Oslo", "Oslo"}: defaultLocalRTT,
		{"Oslo", "Perth"}: Unknown, {"Oslo", "Atlantis"}: Unknown,
	} {
		if got, ok := table.Matrix().Between(pair[0], pair[1]); got != want || ok != (want != Unknown) {
			t.Errorf("%s: %v, %v, want %v", pair, got, ok, want)
		}
	}
	var csv strings.Builder
	if err := table.WriteCSV(&csv); err != nil || csv.String() != "from,to,rtt_ms\nOslo,São Paulo,210\nSão Paulo,Oslo,210\n" {
		t.Errorf("WriteCSV wrote %q with error %v, want only the measured pair", csv.String(), err)
	}
}

func TestBasis_ReportsChangedLinks(t *testing.T) {
	m := sampleTable().Matrix() // Mexico City, Oslo, Perth, São Paulo
	b := m.Basis([][2]int{{1, 0}, {1, 1}, {1, 2}, {1, 3}}, [][2]int{{1, 3}}, noon)
	if b.Estimated != 0.5 || *b.Age != 3600 {
		t.Errorf("got %+v with age %v s, want half estimated and age 3600 s", b, *b.Age)
	}
	for c, want := range map[Cell]string{
		{"Oslo", "São Paulo", 240, TCP, noon}:       "",
		{"Oslo", "São Paulo", 900, Estimated, noon}: "",
		{"Oslo", "Mexico", 900, TCP, noon}:          "",
		{"Oslo", "São Paulo", 400, UDP, noon}:       "the round trip from Oslo to São Paulo was 210 ms and is now 400 ms",
	} {
		now := Assemble(sampleTable().Locations, nil, []Cell{c}).Matrix()
		if got := strings.Join(b.Changes(now), "; "); got != want || now.ID() == b.ID {
			t.Errorf("%v: got changes %q and ID %s, want %q and a new ID", c, got, now.ID(), want)
		}
	}
}

func TestMatrix_MissingAsymmetricAndZeroPairs(t *testing.T) {
	m, err := ParseMatrix(strings.NewReader("from,to,rtt_ms\na,b,10\nb,a,90\na,c,30\nc,c,0\n"), "f")
	if err != nil {
		t.Fatal(err)
	}
	if d := m.Warnings(); len(d) != 2 || !strings.Contains(d[0], "b and c") || !strings.Contains(d[1], "a to b with 10 ms and back with 90 ms") {
		t.Errorf("got warnings %q, want one missing pair and one asymmetric pair", d)
	}
	if _, err := ParseMatrix(strings.NewReader("from,to,rtt_ms\na,b,0\n"), "f"); err == nil || !strings.Contains(err.Error(), "f:2:5") {
		t.Errorf("zero round-trip time between two sites: got error %v, want one at f:2:5", err)
	}
}

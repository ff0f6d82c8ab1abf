package monitor

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A report keeps aging while it circulates among other nodes.
func TestFleet_MergeReports(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	at := func(s int) time.Time { return noon.Add(time.Duration(s) * time.Second) }
	age := func(cache *ReportCache, n crm.NodeID, now time.Time) int64 {
		for _, p := range cache.List(now, false) {
			if p.Node == n {
				return p.AgeMillis / 1000
			}
		}
		return -1
	}
	var hq, porto ReportCache
	hq.Merge([]Report{{Node: 4, AtMillis: 100}}, 4, 1, true, at(0))
	for s := 10; s <= 40; s += 10 { // each node echoes the report back to the other
		porto.Merge(hq.List(at(s), false), 1, 5, false, at(s+1))
		hq.Merge(porto.List(at(s+2), false), 5, 1, true, at(s+3))
	}
	if got := age(&hq, 4, at(60)); got != 60 {
		t.Errorf("report age of node 4 on the master: got %d s, want 60", got)
	}
	if got := age(&porto, 4, at(60)); got != 59 {
		t.Errorf("report age of node 4 on the replica: got %d s, want 59", got)
	}
	hq.Merge([]Report{{Node: 4, AtMillis: 50}}, 5, 1, true, at(61)) // a delayed, older report
	if got := age(&hq, 4, at(61)); got != 61 {
		t.Errorf("age after a stale report: got %d s, want 61", got)
	}
	hq.Merge([]Report{{Node: 4, AtMillis: 50}, {Node: 1, AtMillis: 999}}, 4, 1, true, at(62)) // the node's clock was corrected
	if got := age(&hq, 4, at(62)); got != 0 || age(&hq, 1, at(62)) != -1 {
		t.Errorf("age after a direct report: got %d s, want 0; own age: got %d, want -1", got, age(&hq, 1, at(62)))
	}
	if list := porto.List(at(62), true); len(list) != 0 {
		t.Errorf("the replica forwards reports of nodes that it does not serve: %v", list)
	}
	hq.Merge(nil, 5, 1, true, at(62).Add(reportRetention+time.Second))
	if age(&hq, 4, at(62)) != -1 {
		t.Error("an expired report was kept")
	}
}

// A peer with a valid certificate can still forge nodes, timestamps and text. Such reports are not kept
// and are cheap to process.
func TestFleet_ForgedReports(t *testing.T) { synctest.Test(t, testFleetForgedReports) }

func testFleetForgedReports(t *testing.T) {
	gzipped := func(text string) *bytes.Buffer {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		_, err := io.WriteString(z, text)
		if err := errors.Join(err, z.Close()); err != nil {
			t.Fatal(err)
		}
		return &b
	}
	known := map[crm.NodeID]bool{4: true, 5: true}
	payload := "[" + strings.Repeat("{},", 1<<20) + `{"node":77},` +
		`{"node":5,"health":{"version":"` + strings.Repeat("x", maxReportSize) + `"}},` +
		`{"node":4,"at":9223372036854775807,"age":9223372036854775807}]`
	list, err := ReadReports(gzipped(payload), known)
	if err != nil || len(list) != 1 || list[0].Node != 4 {
		t.Fatalf("kept %d reports, want 1; %v", len(list), err)
	}
	for _, text := range []string{"", "{}", "[", "[7]", `[{"node":4}`} {
		if list, err := ReadReports(gzipped(text), known); err == nil && len(list) > 0 {
			t.Errorf("%q: got %v, want no reports", text, list)
		}
	}
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	var cache ReportCache
	cache.Merge([]Report{{Node: 4, AtMillis: math.MaxInt64}}, 5, 1, true, now)
	genuine := Report{Node: 4, AtMillis: now.Add(time.Second).UnixMilli(), Health: api.NodeReport{Version: "true"}}
	cache.Merge([]Report{genuine}, 6, 1, true, now.Add(2*time.Second))
	if got := cache.List(now, false); got[0].Health.Version != "true" {
		t.Error("a report with a future timestamp blocked a later genuine report")
	}
	cache.Merge([]Report{{Node: 5, AgeMillis: math.MaxInt64}}, 5, 1, true, now)
	if got := cache.List(now, false); len(got) != 1 {
		t.Errorf("a report with an impossible age was kept: %+v", got)
	}
}

func TestFleet_BytesOfAges(t *testing.T) {
	const nodes = 200
	rng, now := rand.New(rand.NewPCG(1, 2)), time.Now()
	var cache ReportCache
	for id := range crm.NodeID(nodes) {
		age := rng.Int64N(MaxReportInterval.Milliseconds())
		health := api.NodeReport{Connected: true, DiskUsed: rng.Int64N(1e9)}
		report := Report{Node: id + 2, AtMillis: now.UnixMilli() - age, AgeMillis: age, Health: health}
		cache.Merge([]Report{report}, id+2, 1, true, now)
	}
	var b bytes.Buffer
	must(t, WriteReports(&b, cache.Ages(now)))
	t.Logf("%d bytes for %d nodes", b.Len(), nodes)
	if b.Len() > 8*nodes {
		t.Errorf("the ages of %d reports take %d bytes, want at most 8 for each", nodes, b.Len())
	}
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

package audit

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// For any query, paging through Last yields the results of Read in reverse order.
func TestLog_Last(t *testing.T) {
	signer, _ := newKey(t)
	l := mustOpen(t, Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 4 << 10})
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 3000 {
		add := l.Add
		if i%100 == 99 {
			add = l.Write // a segment may end here
		}
		must(t, add(typicalEntry(r, i)))
	}
	if segmentStarts, err := listSegments(l.cfg.Dir); err != nil || len(segmentStarts) < 5 {
		t.Fatalf("got %d segments, %v; want at least 5", len(segmentStarts), err)
	}
	for name, q := range map[string]Query{
		"all":                   {},
		"one actor":             {Actor: "user3@example.com"},
		"lists in a time range": {Action: "list", From: start.Add(10 * time.Minute), To: start.Add(30 * time.Minute)},
		"no match":              {Actor: "none"},
		"many":                  {Filter: func(e *Entry) bool { return len(e.Records) > 20 }},
	} {
		var want, got []int64
		for e, err := range l.Read(q) {
			must(t, err)
			want = append(want, e.Number)
		}
		slices.Reverse(want)
		for before := (Position{}); ; {
			page, err := l.Searcher().Last(q, before, 70)
			must(t, err)
			for _, e := range page {
				got, before = append(got, e.Number), e.Position()
			}
			if len(page) < 70 {
				break
			}
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}

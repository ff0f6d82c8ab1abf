package audit

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// Whatever is asked for, and page by page, the newest entries are those that Read finds last.
func TestLog_Last(t *testing.T) {
	signer, _ := newKey(t)
	l := mustOpen(t, Config{Dir: t.TempDir(), Signer: signer, SegmentSize: 4 << 10})
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 3000 {
		add := l.Add
		if i%100 == 99 {
			add = l.Write // a segment may end here
		}
		must(t, add(office(r, i)))
	}
	if firsts, err := segmentsOf(l.cfg.Dir); err != nil || len(firsts) < 5 {
		t.Fatalf("%d segments, %v", len(firsts), err)
	}
	for name, q := range map[string]Query{"all": {}, "somebody": {Actor: "user3@example.com"}, "lists of an hour": {Action: "list", From: start.Add(10 * time.Minute), To: start.Add(30 * time.Minute)},
		"nobody": {Actor: "none"}, "many": {Only: func(e *Entry) bool { return len(e.Records) > 20 }}} {
		var want, got []int64
		for f, err := range l.Read(q) {
			must(t, err)
			want = append(want, f.Number)
		}
		slices.Reverse(want)
		for before := int64(0); ; before = got[len(got)-1] {
			page, err := l.Last(q, before, 70)
			must(t, err)
			for _, f := range page {
				got = append(got, f.Number)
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

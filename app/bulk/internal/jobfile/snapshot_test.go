package jobfile

import "testing"

func TestSnapshot_ReusesSegments(t *testing.T) {
	t.Parallel()
	const batches, batchBytes = 10_000, 30_000
	var s Snapshot
	var sizes Sizes
	var written int64
	for i := range int64(batches) {
		sizes[2] += batchBytes - i // shrinking batches must not stay separate
		kept := s.Reusable(s.Generation, sizes)
		written += sizes.Total() - s.Starts(kept).Total()
		if s.Segments = append(s.Segments[:kept], Segment{Ends: sizes}); len(s.Segments) > 14 {
			t.Fatalf("got %d segments after %d batches, want at most 14", len(s.Segments), i+1)
		}
	}
	if written > 14*sizes.Total() {
		t.Errorf("wrote %d bytes for a log of %d", written, sizes.Total())
	}
	truncated, otherPlan := sizes, sizes
	truncated[2]--
	otherPlan[0]++
	for change, kept := range map[string]int{
		"a rewrite":    s.Reusable(Version{Lease: 2}, sizes),
		"a truncation": s.Reusable(s.Generation, truncated),
		"a new plan":   s.Reusable(s.Generation, otherPlan),
	} {
		if kept != 0 {
			t.Errorf("%d segments were reused after %s", kept, change)
		}
	}
}

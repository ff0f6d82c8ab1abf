package bulk

import "testing"

func TestSnapshot_ReusesSegments(t *testing.T) {
	t.Parallel()
	const batches, batchBytes = 10_000, 30_000
	var s snapshot
	var sizes fileSizes
	var written int64
	for i := range int64(batches) {
		sizes[2] += batchBytes - i // shrinking batches must not stay separate
		kept := s.reusable(s.Generation, sizes)
		written += sizes.total() - s.starts(kept).total()
		if s.Segments = append(s.Segments[:kept], segment{Ends: sizes}); len(s.Segments) > 14 {
			t.Fatalf("got %d segments after %d batches, want at most 14", len(s.Segments), i+1)
		}
	}
	if written > 14*sizes.total() {
		t.Errorf("wrote %d bytes for a log of %d", written, sizes.total())
	}
	truncated, otherPlan := sizes, sizes
	truncated[2]--
	otherPlan[0]++
	for change, kept := range map[string]int{
		"a rewrite":    s.reusable(version{Lease: 2}, sizes),
		"a truncation": s.reusable(s.Generation, truncated),
		"a new plan":   s.reusable(s.Generation, otherPlan),
	} {
		if kept != 0 {
			t.Errorf("%d segments were reused after %s", kept, change)
		}
	}
}

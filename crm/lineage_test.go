package crm

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// twiceRestored is the lineage of a cluster that was restored twice: timeline 10 up to revision 100, then 20 up to
// 150, then 30.
var twiceRestored = Lineage{Timeline: 30, Forks: []Fork{{10, 100}, {20, 150}}}

func TestLineage_Clamp(t *testing.T) {
	for _, c := range []struct {
		name     string
		l        Lineage
		timeline uint64
		rev      Rev
		want     Rev
		seq      Seq // expected Seq; the input is 7
	}{
		{"CurrentTimeline", twiceRestored, 30, 999, 999, 7},
		{"ParentTimeline", twiceRestored, 20, 999, 150, 7},
		{"ParentBeforeFork", twiceRestored, 20, 149, 149, 7},
		{"FirstTimeline", twiceRestored, 10, 149, 100, 7},
		{"Unknown", twiceRestored, 40, 999, 0, 0},
		{"Unspecified", twiceRestored, 0, 50, 0, 7},
		{"UnspecifiedAndNeverForked", Lineage{Timeline: 30}, 0, 999, 999, 7},
		{"NoLineageAtAll", Lineage{}, 0, 999, 999, 7},
		{"SpecifiedWithEmptyLineage", Lineage{}, 30, 999, 0, 0},
	} {
		got := c.l.Clamp(Version{Node: 3, Rev: c.rev, Seq: 7}, c.timeline)
		if got.Rev != c.want || got.Seq != c.seq || got.Timeline != uint32(c.l.Timeline) {
			t.Errorf("%s: %+v, want rev %d and seq %d of timeline %d", c.name, got, c.want, c.seq, c.l.Timeline)
		}
	}
}

func TestRequest_MutationNarrowsVersions(t *testing.T) {
	for _, c := range []struct {
		name string
		seen Version
		want Version
	}{
		{"SameNode", Version{30, 3, 0, 200, 7, ""}, Version{30, 3, 0, 200, 7, ""}},
		{"OtherNode", Version{30, 4, 0, 200, 7, "-16.7"}, Version{30, 0, 0, 200, 0, ""}},
		{"ParentTimeline", Version{20, 3, 0, 200, 7, ""}, Version{30, 3, 0, 150, 7, ""}},
		{"OtherNodeInParentTimeline", Version{20, 4, 0, 200, 7, "-16.7"}, Version{30, 0, 0, 150, 0, ""}},
		{"FirstTimeline", Version{10, 0, 0, 200, 0, ""}, Version{30, 0, 0, 100, 0, ""}},
		{"UnknownTimeline", Version{40, 3, 0, 200, 7, "-16.7"}, Version{30, 0, 0, 0, 0, ""}},
		{"Unspecified", Version{0, 3, 0, 50, 7, ""}, Version{30, 3, 0, 0, 7, ""}},
		{"NoNode", Version{30, 0, 0, 200, 7, "-16.7"}, Version{30, 0, 0, 200, 0, ""}},
	} {
		op := Op{Kind: OpPatch, Entity: 16, Record: rid(1), BaseVersion: c.seen, Cells: []Input{textInput(16, "a")}}
		req := Request{Actor: "ann", Intent: "x", Ops: []Op{op}}
		m := req.Mutation(3, twiceRestored)
		if got := m.Ops[0].BaseVersion; got != c.want || m.Timeline != 30 || m.Node != 3 {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
		decoded, err := DecodeMutation(AppendMutation(nil, m))
		if err != nil || decoded.Ops[0].BaseVersion != m.Ops[0].BaseVersion || decoded.Timeline != m.Timeline {
			t.Errorf("%s: %+v round-trips as %+v, %v", c.name, m, decoded, err)
		}
		if req.Ops[0].BaseVersion != c.seen {
			t.Errorf("%s: the request itself was changed", c.name)
		}
		m.Ops[0].Cells[0] = textInput(16, "b")
		if req.Ops[0].Cells[0].Value.Str() != "a" {
			t.Errorf("%s: the mutation shares the cells of the request", c.name)
		}
	}
}

func TestLineage_Restored(t *testing.T) {
	l, err := Lineage{Timeline: 10}.Restored(100, 20)
	if err == nil {
		l, err = l.Restored(150, 30)
	}
	if err != nil || l.Timeline != twiceRestored.Timeline || !slices.Equal(l.Forks, twiceRestored.Forks) {
		t.Fatalf("after two restores: got %+v, %v, want %+v", l, err, twiceRestored)
	}
	for name, c := range map[string]struct {
		l        Lineage
		rev      Rev
		timeline uint64
	}{
		"before the last fork":           {twiceRestored, 149, 40},
		"zero timeline":                  {twiceRestored, 200, 0},
		"zero low bits":                  {twiceRestored, 200, 1 << 32},
		"current timeline":               {twiceRestored, 200, 30},
		"ancestor timeline":              {twiceRestored, 200, 10},
		"colliding low bits":             {twiceRestored, 200, 1<<32 | 20},
		"from a base without a timeline": {Lineage{}, 0, 40},
		"from a base with zero low bits": {Lineage{Timeline: 1 << 32}, 5, 40},
	} {
		if got, err := c.l.Restored(c.rev, c.timeline); CodeOf(err) != CodeInvalid {
			t.Errorf("%s: got %+v, %v, want CodeInvalid", name, got, err)
		}
	}
}

func TestLineage_IsBounded(t *testing.T) {
	l := Lineage{Timeline: 1}
	for i := range uint64(3 * MaxForks) {
		var err error
		if l, err = l.Restored(Rev(100+i), 2+i); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(l.Forks); n != MaxForks {
		t.Fatalf("got %d forks, want %d", n, MaxForks)
	}
	if b := AppendLineage(nil, l); len(b) > 1024 {
		t.Errorf("the longest lineage takes %d bytes", len(b))
	}
	if _, err := DecodeLineage(AppendLineage(nil, l)); err != nil {
		t.Error(err)
	}
	tooLong := Lineage{Timeline: l.Timeline, Forks: slices.Insert(slices.Clone(l.Forks), 0, Fork{99_999, 1})}
	if _, err := DecodeLineage(AppendLineage(nil, tooLong)); err == nil {
		t.Errorf("got no error for a lineage of %d forks", len(tooLong.Forks))
	}
	last := l.Forks[MaxForks-1]
	for timeline, want := range map[uint64]Rev{2: 0, last.Timeline: last.Rev, l.Forks[0].Timeline: l.Forks[0].Rev} {
		if got := l.Clamp(Version{Rev: 1000}, timeline).Rev; got != want {
			t.Errorf("timeline %d: clamped to revision %d, want %d", timeline, got, want)
		}
	}
}

// TestLineage_SharedHistory compares Clamp with explicit histories. The clamped prefix must be identical
// in both timelines and, for a known timeline, as long as possible.
func TestLineage_SharedHistory(t *testing.T) {
	type history struct {
		Lineage
		decisions []int
	}
	rapid.Check(t, func(t *rapid.T) {
		next := 0
		decide := func(h []int, n int) []int {
			for range n {
				next++
				h = append(h, next)
			}
			return h
		}
		all := []history{{Lineage{Timeline: 1}, decide(nil, 5)}}
		for i := range rapid.IntRange(0, 6).Draw(t, "restores") {
			from := rapid.SampledFrom(all).Draw(t, "of")
			first := 0
			if n := len(from.Forks); n > 0 {
				first = int(from.Forks[n-1].Rev)
			}
			rev := rapid.IntRange(first, len(from.decisions)).Draw(t, "rev")
			l, err := from.Restored(Rev(rev), uint64(2+i))
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, history{l, decide(slices.Clone(from.decisions[:rev]), rapid.IntRange(0, 5).Draw(t, "more"))})
		}
		sharedPrefix := func(a, b history) (n int) {
			for n < min(len(a.decisions), len(b.decisions)) && a.decisions[n] == b.decisions[n] {
				n++
			}
			return n
		}
		for _, reader := range all {
			for _, writer := range all {
				seen := Version{Rev: Rev(rapid.IntRange(0, len(writer.decisions)).Draw(t, "seen"))}
				got := int(reader.Clamp(seen, writer.Timeline).Rev)
				if got > sharedPrefix(reader, writer) {
					t.Fatalf("%+v: rev %d of timeline %d counts up to %d, they share %d",
						reader.Lineage, seen.Rev, writer.Timeline, got, sharedPrefix(reader, writer))
				}
				_, known := reader.lastSharedRev(writer.Timeline)
				if known && got < min(sharedPrefix(reader, writer), int(seen.Rev)) {
					t.Fatalf("%+v: rev %d of timeline %d counts up to %d, they share %d",
						reader.Lineage, seen.Rev, writer.Timeline, got, sharedPrefix(reader, writer))
				}
				if unspecified := int(reader.Clamp(seen, 0).Rev); unspecified > sharedPrefix(reader, writer) && len(reader.Forks) > 0 {
					t.Fatalf("%+v: rev %d of timeline %d, passed as unspecified, is clamped to %d, "+
						"but the timelines share %d revisions",
						reader.Lineage, seen.Rev, writer.Timeline, unspecified, sharedPrefix(reader, writer))
				}
			}
		}
	})
}

// LastCommonRev returns the revision at which two lineages diverged, whichever of them is the receiver.
func TestLineage_Common(t *testing.T) {
	root := Lineage{Timeline: 1}
	early := Lineage{Timeline: 2, Forks: []Fork{{1, 100}}}                // restored from a backup at 100
	later := Lineage{Timeline: 3, Forks: []Fork{{1, 200}}}                // restored from a backup at 200
	grandchild := Lineage{Timeline: 4, Forks: []Fork{{1, 100}, {2, 150}}} // restored from a backup of timeline 2 at 150
	other := Lineage{Timeline: 9, Forks: []Fork{{8, 500}}}                // unrelated
	for name, c := range map[string]struct {
		l, m Lineage
		want Rev
	}{
		"itself":                         {early, early, Pending},
		"a descendant":                   {early, grandchild, 150},
		"the root and a grandchild":      {root, grandchild, 100},
		"an ancestor":                    {grandchild, early, 150},
		"a child and the root":           {early, root, 100},
		"siblings":                       {early, later, 100},
		"a child and a sibling's child":  {later, grandchild, 100},
		"unrelated":                      {early, other, 0},
		"empty lineage":                  {Lineage{}, early, 0},
		"unknown timeline without forks": {early, Lineage{Timeline: 7}, 0},
	} {
		if got := c.l.LastCommonRev(c.m); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

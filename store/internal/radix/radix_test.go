package radix

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestSort_MatchesAStableSort(t *testing.T) {
	key := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 0, 0, 1, 0xff}), 0, 3*digitSize)
	rapid.Check(t, func(t *rapid.T) {
		var data []byte
		var spans []Span
		var want, got []int
		for i, k := range rapid.SliceOfN(key, rapid.SampledFrom([]int{0, 300}).Draw(t, "least"), 400).Draw(t, "keys") {
			spans = append(spans, Span{KeyStart: uint32(len(data)), KeyEnd: uint32(len(data) + len(k))})
			data, want = append(data, k...), append(want, i)
		}
		slices.SortStableFunc(want, func(a, b int) int { return bytes.Compare(spans[a].Key(data), spans[b].Key(data)) })
		for _, entry := range Sort(data, spans) {
			got = append(got, Position(entry))
		}
		if !slices.Equal(got, want) {
			t.Fatalf("order %v, want %v", got, want)
		}
	})
}

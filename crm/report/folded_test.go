package report

import (
	"testing"

	"pgregory.net/rapid"
)

func TestIndexEnds_FindsTheFirstMatch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		alphabet := rapid.SampledFrom([]byte{0, 1, 'b', 'c', 0x80, 0xff})
		s, span := rapid.SliceOfN(alphabet, 0, 80).Draw(t, "s"), rapid.SliceOfN(alphabet, 1, 12).Draw(t, "span")
		want := -1
		for i := len(s) - len(span); i >= 0; i-- {
			if s[i] == span[0] && s[i+len(span)-1] == span[len(span)-1] {
				want = i
			}
		}
		if got := indexEnds(string(s), string(span)); got != want {
			t.Fatalf("got %d, want %d", got, want)
		}
	})
}

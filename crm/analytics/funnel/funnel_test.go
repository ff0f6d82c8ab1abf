package funnel

import (
	"fmt"
	"testing"
)

// dealThrough returns a deal that spent 10 seconds in each stage but the last.
func dealThrough(created float64, path ...Position) Deal {
	d := Deal{Created: created, Stage: path[len(path)-1]}
	for i, p := range path[:len(path)-1] {
		d.Stays = append(d.Stays, Stay{p, float64(10 * (i + 1)), 10, false})
	}
	return d
}

func TestCount(t *testing.T) {
	const unreached = "{0 0 0 0 0 []}"
	for name, c := range map[string]struct {
		deal Deal
		want string // reached, advanced, open, lost, skipped and durations by stage; won, lost, foreign, no history
	}{
		"new":                   {dealThrough(0, 0), "{[{1 0 1 0 0 []} " + unreached + "] 0 0 0 0}"},
		"skipped a stage":       {dealThrough(0, 0, Won), "{[{1 1 0 0 0 [10]} {1 1 0 0 1 []}] 1 0 0 0}"},
		"moved back":            {dealThrough(0, 0, 1, 0, Lost), "{[{1 1 0 0 0 [20]} {1 0 0 1 0 [10]}] 0 1 0 0}"},
		"reopened":              {dealThrough(0, 0, Won, 0), "{[{1 0 1 0 0 []} " + unreached + "] 0 0 0 0}"},
		"imported open":         {dealThrough(-1e6, 0, 1, Won), "{[{1 1 0 0 0 []} {1 1 0 0 0 [10]}] 1 0 0 0}"},
		"imported untimed":      {Deal{Stage: Lost, Stays: []Stay{{Untimed: true}}}, "{[{1 0 0 1 0 []} " + unreached + "] 0 1 0 0}"},
		"imported closed":       {dealThrough(0, Won), "{[" + unreached + " " + unreached + "] 1 0 0 1}"},
		"from another pipeline": {dealThrough(0, Foreign, 1), "{[{1 1 0 0 1 []} {1 0 1 0 0 []}] 0 0 0 0}"},
		"in a removed stage":    {dealThrough(0, 0, Foreign), "{[" + unreached + " " + unreached + "] 0 0 1 0}"},
	} {
		if got := fmt.Sprint(Count(2, []Deal{c.deal})); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

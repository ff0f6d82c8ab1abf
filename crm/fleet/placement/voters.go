package placement

import (
	"cmp"
	"math"
	"slices"
)

// A Quorum is where the masters stand.
type Quorum struct {
	Sites  []int   // ascending
	Leader int     // the site whose master should lead
	Commit float64 // milliseconds until most of them have an edit
	Wait   float64 // and until its author's node knows, on average over all edits
}

// Voters returns the best sites for n masters, n odd. Writes are edits a second by site, rtt has milliseconds between
// sites (NaN: not known), and only sites of which may is true take a master. The result is exact: each leader is tried, and
// no voters let it commit sooner than its nearest ones.
func Voters(n int, rtt [][]float64, writes []float64, may []bool) (Quorum, error) {
	var sites []int
	for j, ok := range may {
		if ok {
			sites = append(sites, j)
		}
	}
	if n < 1 || n%2 == 0 {
		return Quorum{}, wrong("masters", "%d is not an odd number: an even one more is lost as soon as one less", n)
	}
	if len(sites) < n {
		return Quorum{}, wrong("masters", "%d are wanted, and %d sites may have one", n, len(sites))
	}
	reach := make([]float64, len(rtt)) // by leader: how long edits need to it
	for l := range rtt {
		all := 0.0
		for i, w := range writes {
			if w > 0 {
				reach[l] += w * rtt[i][l]
				all += w
			}
		}
		if all > 0 {
			reach[l] /= all
		}
	}
	best := Quorum{Wait: math.Inf(1)}
	for _, l := range sites {
		others := slices.DeleteFunc(slices.Clone(sites), func(j int) bool { return j == l })
		slices.SortStableFunc(others, func(a, b int) int { return cmp.Compare(far(rtt[l][a]), far(rtt[l][b])) })
		commit := 0.0
		if n > 1 {
			if math.IsNaN(rtt[l][others[n-2]]) {
				continue
			}
			commit = rtt[l][others[n/2-1]]
		}
		if wait := far(reach[l]) + commit; wait < best.Wait {
			best = Quorum{slices.Sorted(slices.Values(append(others[:n-1], l))), l, commit, wait}
		}
	}
	if math.IsInf(best.Wait, 1) {
		return Quorum{}, wrong("masters", "no %d sites have measured lines to each other and to all who edit", n)
	}
	return best, nil
}

// far is a round trip, endless if it is not known.
func far(ms float64) float64 {
	if math.IsNaN(ms) {
		return math.Inf(1)
	}
	return ms
}

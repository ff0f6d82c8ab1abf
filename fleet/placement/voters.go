package placement

import (
	"cmp"
	"math"
	"slices"
)

// A Quorum is a placement of the voting masters.
type Quorum struct {
	Sites        []int   // ascending
	Leader       int     // the site whose master should lead
	CommitMillis float64 // milliseconds until a majority has an edit
	WaitMillis   float64 // mean milliseconds until the originating node learns of the commit
}

// Voters returns the best sites for n masters, where n is odd. writes holds edits per second by site, rtt
// holds milliseconds between sites (NaN if unknown), and eligible marks the sites that can host a master.
// The result is optimal: every leader is tried, and a leader commits fastest with its nearest voters.
func Voters(n int, rtt [][]float64, writes []float64, eligible []bool) (Quorum, error) {
	var sites []int
	for j, ok := range eligible {
		if ok {
			sites = append(sites, j)
		}
	}
	if n < 1 || n%2 == 0 {
		return Quorum{}, newError("masters", "%d is not an odd number: an even number of voters tolerates no more failures than one voter fewer", n)
	}
	if len(sites) < n {
		return Quorum{}, newError("masters", "%d requested, but only %d sites can host one", n, len(sites))
	}
	meanRTT := make([]float64, len(rtt)) // by leader: mean round-trip time of edits to it
	for l := range rtt {
		totalWrites := 0.0
		for i, w := range writes {
			if w > 0 {
				meanRTT[l] += w * rtt[i][l]
				totalWrites += w
			}
		}
		if totalWrites > 0 {
			meanRTT[l] /= totalWrites
		}
	}
	best := Quorum{WaitMillis: math.Inf(1)}
	for _, l := range sites {
		others := slices.DeleteFunc(slices.Clone(sites), func(j int) bool { return j == l })
		slices.SortStableFunc(others, func(a, b int) int { return cmp.Compare(infIfUnknown(rtt[l][a]), infIfUnknown(rtt[l][b])) })
		commit := 0.0
		if n > 1 {
			if math.IsNaN(rtt[l][others[n-2]]) {
				continue
			}
			commit = rtt[l][others[n/2-1]]
		}
		if wait := infIfUnknown(meanRTT[l]) + commit; wait < best.WaitMillis {
			best = Quorum{slices.Sorted(slices.Values(append(others[:n-1], l))), l, commit, wait}
		}
	}
	if math.IsInf(best.WaitMillis, 1) {
		return Quorum{}, newError("masters", "no %d sites have known round-trip times to each other and to every client that edits", n)
	}
	return best, nil
}

// infIfUnknown returns ms, or +Inf if it is NaN.
func infIfUnknown(ms float64) float64 {
	if math.IsNaN(ms) {
		return math.Inf(1)
	}
	return ms
}

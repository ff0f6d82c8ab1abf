package placement

import (
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestVoters_PlacedNearMostEdits(t *testing.T) {
	rtt := [][]float64{ // lisbon, madrid, paris, sydney, tokyo
		{0, 10, 25, 290, 230},
		{10, 0, 20, 280, 220},
		{25, 20, 0, 270, 215},
		{290, 280, 270, 0, 105},
		{230, 220, 215, 105, 0},
	}
	all := []bool{true, true, true, true, true}
	q, err := Voters(3, rtt, []float64{5, 5, 1, 1, 0}, all)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(q.Sites, []int{0, 1, 2}) || q.Leader != 1 || q.CommitMillis != 10 {
		t.Errorf("got sites %v, leader %d and commit time %v ms, want [0 1 2], 1 and 10 ms", q.Sites, q.Leader, q.CommitMillis)
	}
	if q, err = Voters(3, rtt, []float64{0, 0, 0, 9, 1}, []bool{true, false, false, true, true}); err != nil || q.Leader != 3 || q.CommitMillis != 105 {
		t.Errorf("with edits in Sydney: got %+v, %v; want leader 3 and commit time 105 ms", q, err)
	}
	for _, c := range []struct {
		n        int
		eligible []bool
		want     string
	}{{4, all, "odd"}, {5, []bool{true, true}, "only 2 sites can"}} {
		if _, err := Voters(c.n, rtt, make([]float64, 5), c.eligible); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%d masters: got error %v, want %q", c.n, err, c.want)
		}
	}
	rtt[0][1], rtt[1][0], rtt[0][2], rtt[2][0] = math.NaN(), math.NaN(), math.NaN(), math.NaN()
	if _, err := Voters(3, rtt, []float64{1, 0, 0, 0, 0}, []bool{true, true, true, false, false}); err == nil {
		t.Error("masters were placed over unmeasured links")
	}
}

func TestVoters_NoSetOfFiveIsBetter(t *testing.T) {
	const sites = 9
	r := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		rtt, writes := make([][]float64, sites), make([]float64, sites)
		for i := range sites * sites {
			rtt[i/sites] = append(rtt[i/sites], float64(1+r.IntN(300)))
		}
		writes[0] = 1
		optimum := math.Inf(1)
		for set := range uint(1 << sites) {
			for leader := 0; leader < sites && bits.OnesCount(set) == 5; leader++ {
				var voterRTTs []float64
				for v := range sites {
					if v != leader && set>>v&1 == 1 {
						voterRTTs = append(voterRTTs, rtt[leader][v])
					}
				}
				if slices.Sort(voterRTTs); len(voterRTTs) == 4 {
					optimum = min(optimum, rtt[0][leader]+voterRTTs[1])
				}
			}
		}
		if q, err := Voters(5, rtt, writes, slices.Repeat([]bool{true}, sites)); err != nil || q.WaitMillis != optimum {
			t.Fatalf("%+v, %v; want the brute-force optimum %v", q, err, optimum)
		}
	}
}

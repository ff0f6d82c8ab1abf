package fsm

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestMajority(t *testing.T) {
	vote := func(sums ...byte) (votes []StateVote) {
		for i, s := range sums {
			votes = append(votes, StateVote{crm.NodeID(i + 1), StateHash{s}})
		}
		return votes
	}
	for _, x := range []struct {
		votes []StateVote
		sum   byte
		n     int
	}{
		{vote(), 0, 0}, {vote(1, 1, 1), 1, 3}, {vote(1, 2, 2), 2, 2}, {vote(2, 1, 2), 2, 2}, {vote(1, 2), 1, 1}, {vote(3, 3, 1, 1, 3), 3, 3},
	} {
		if sum, n := mostCommonHash(x.votes); sum[0] != x.sum || n != x.n {
			t.Errorf("%v: %d with %d votes", x.votes, sum[0], n)
		}
	}
}

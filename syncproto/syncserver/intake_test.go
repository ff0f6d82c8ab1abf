package syncserver

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// The part of a Submission that the leader did not accept is resubmitted. The replica thus gets the
// acknowledgment for the accepted part before the leader reports why it rejects the rest.
func TestIntake_ResubmitsUnloggedMutations(t *testing.T) {
	i := &intake{srv: New(Config{}), firstUnacked: 5, unacked: [][]byte{{1}, {2}, {3}}, inFlight: 3}
	for _, c := range []struct {
		last      crm.Seq
		first     crm.Seq // first sequence number of the next Submission
		remaining int
	}{{6, 7, 1}, {7, 0, 0}} {
		act, err := i.handleReply(Reply{LastSeq: c.last}, nil, 0)
		if err != nil || !slices.ContainsFunc(act.Send, func(f syncproto.Frame) bool { p, ok := f.(*syncproto.Pushed); return ok && p.Seq == c.last }) {
			t.Fatalf("logged up to %d: %+v, %v", c.last, act, err)
		}
		switch next := act.Submit; {
		case (next != nil) != (c.remaining > 0):
			t.Fatalf("logged up to %d, then %+v", c.last, next)
		case next != nil && (next.FirstSeq != c.first || len(next.Mutations) != c.remaining):
			t.Fatalf("logged up to %d, then %+v", c.last, next)
		}
	}
}

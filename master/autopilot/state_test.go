package autopilot

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// masters has a server for each letter: V a healthy voter, i an ill one, d a dead one, b one that is back and
// has confirmed nothing yet, R a healthy relay, r a dead one.
func masters(letters string) api.AutopilotState {
	s := api.AutopilotState{Policy: DefaultPolicy()}
	for i, c := range letters {
		x := api.AutopilotServer{Node: crm.NodeID(i + 1), Voter: c != 'R' && c != 'r', Healthy: c < 'a', Answers: c < 'a' || c == 'b'}
		if c == 'b' || c == 'd' || c == 'r' {
			x.LastContact = s.Policy.DeadAfter
		}
		s.Servers = append(s.Servers, x)
	}
	return s
}

func TestState_OfTheFirstMaster(t *testing.T) {
	type may struct{ leave, reap bool }
	for letters, want := range map[string]may{
		"V": {}, "VRR": {}, "VV": {leave: true}, "VVV": {true, false}, "VVi": {}, "VVVi": {leave: true}, "RV": {true, false},
		"dVV": {true, false}, "dVVR": {true, false}, "dVVV": {true, true}, "iVVV": {true, false}, "rVVV": {true, false},
		"bVVV": {true, false}, "dVVi": {leave: true}, "dVVVV": {true, false}, "dVVVVV": {true, true},
	} {
		s := masters(letters)
		if got := (may{s.MayLeave(1) == nil, s.Replaced() == 1}); got != want {
			t.Errorf("%s: %+v, want %+v", letters, got, want)
		}
		if s.Policy.DeadAfter = 0; s.Replaced() != 0 {
			t.Errorf("%s: a master is removed though none ever is to be", letters)
		}
	}
}

func TestState_AFlapBeginsStabilizationAnew(t *testing.T) {
	var s api.AutopilotState
	for i, letters := range []string{"R", "R", "r", "R", "R", "R"} {
		s = masters(letters).After(s, time.Second)
		s.Policy.Stabilization = api.Duration(2 * time.Second)
		if s.MayVote(1) != (i == 5) {
			t.Errorf("second %d: %+v", i, s.Servers)
		}
	}
}

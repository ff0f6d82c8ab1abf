package autopilot

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// stateFromLetters returns a state with one server per letter. For voters, V is healthy, i is unhealthy, d
// is dead, and b is reachable again but has not acknowledged entries yet. For nonvoters, R is healthy and
// r is dead.
func stateFromLetters(letters string) api.AutopilotState {
	s := api.AutopilotState{Policy: DefaultPolicy()}
	for i, c := range letters {
		x := api.AutopilotServer{Node: crm.NodeID(i + 1), Voter: c != 'R' && c != 'r', Healthy: c < 'a', Reachable: c < 'a' || c == 'b'}
		if c == 'b' || c == 'd' || c == 'r' {
			x.LastContact = s.Policy.DeadAfter
		}
		s.Servers = append(s.Servers, x)
	}
	return s
}

func TestState_MayLeaveAndReplaced(t *testing.T) {
	type allowed struct{ canDemote, removable bool }
	for letters, want := range map[string]allowed{
		"V": {}, "VRR": {}, "VV": {canDemote: true}, "VVV": {true, false}, "VVi": {}, "VVVi": {canDemote: true}, "RV": {true, false},
		"dVV": {true, false}, "dVVR": {true, false}, "dVVV": {true, true}, "iVVV": {true, false}, "rVVV": {true, false},
		"bVVV": {true, false}, "dVVi": {canDemote: true}, "dVVVV": {true, false}, "dVVVVV": {true, true},
	} {
		s := stateFromLetters(letters)
		if got := (allowed{s.CheckDemotion(1) == nil, s.RemovableVoter() == 1}); got != want {
			t.Errorf("%s: %+v, want %+v", letters, got, want)
		}
		if s.Policy.DeadAfter = 0; s.RemovableVoter() != 0 {
			t.Errorf("%s: a master is removed although DeadAfter is 0", letters)
		}
	}
}

func TestState_FlapRestartsStabilization(t *testing.T) {
	var s api.AutopilotState
	for i, letters := range []string{"R", "R", "r", "R", "R", "R"} {
		s = stateFromLetters(letters).WithStableTimes(s, time.Second)
		s.Policy.Stabilization = api.Duration(2 * time.Second)
		if s.CanPromote(1) != (i == 5) {
			t.Errorf("second %d: %+v", i, s.Servers)
		}
	}
}

package master

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/master/autopilot"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// awaitHealth waits until ok is true for the state that both the leader and a follower report.
func (r *testCluster) awaitHealth(what string, ok func(api.AutopilotState) bool) (s api.AutopilotState) {
	r.t.Helper()
	r.waitFor(what, func() bool {
		own, err := r.leader().LocalHealth(r.t.Context())
		if err != nil || !ok(own) {
			return false
		}
		s, err = r.follower().Health(r.t.Context())
		return err == nil && ok(s)
	})
	return s
}

func tolerates(n int) func(api.AutopilotState) bool {
	return func(s api.AutopilotState) bool { return s.Healthy && s.FailureTolerance == n }
}

func TestSuffrage_NeverBelowQuorum(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		ctx := t.Context()
		first, follower := r.leader(), r.follower()
		s := r.awaitHealth("a round trip", func(s api.AutopilotState) bool { return tolerates(1)(s) && s.Server(follower.node).RoundTrip > 0 })
		if rtt := s.Server(follower.node).RoundTrip; s.ContactLimit < s.Policy.LastContact+autopilot.ContactRoundTrips*rtt {
			t.Errorf("contact limit %v is too short for a round trip of %v", s.ContactLimit, rtt)
		}
		wantCode(t, follower.Promote(ctx, "boss", 9), crm.CodeNotFound)
		for range 2 {
			wantCode(t, follower.Demote(ctx, "boss", first.node), "")
		}
		time.Sleep(5 * time.Second)
		if s := r.awaitHealth("two voters", tolerates(0)); s.Leader == first.node || s.Server(first.node).Voter {
			t.Errorf("after the leader was demoted: %+v", s)
		}
		r.commit(first, createAccount(newID(), "at the nonvoter", "north"))
		wantCode(t, first.Promote(ctx, "boss", first.node), "")
		r.awaitHealth("three voters", tolerates(1))

		r.kill(first)
		r.awaitHealth("the failure to be detected", func(s api.AutopilotState) bool { return !s.Healthy && s.FailureTolerance == 0 })
		other := r.follower()
		wantCode(t, other.Demote(ctx, "boss", other.node), crm.CodeGuard)
		wantCode(t, other.RemoveMaster(ctx, "admin", other.node), crm.CodeGuard)

		info, _ := other.nodeInfo(other.node)
		r.commit(other, edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeSuffrage, crm.ChoiceValue("nonvoter")))
		time.Sleep(5 * time.Second)
		r.commit(other, createAccount(newID(), "a record edited by hand has not cost the quorum", "north"))
		wantCode(t, other.Demote(ctx, "boss", first.node), "")
	})
}

// No health report is available during an election. That must not allow removing one of the two remaining
// masters.
func TestRemoveMaster_DuringAnElection(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		r.awaitHealth("three voters", tolerates(1))
		follower := r.follower()
		r.kill(r.leader())
		wantCode(t, follower.RemoveMaster(t.Context(), "admin", follower.node), crm.CodeGuard)
		r.commit(follower, createAccount(newID(), "the quorum stands", "north"))
	})
}

func TestAutopilot_RemovesADeadVoterOnceReplaced(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		r.awaitHealth("three voters", tolerates(1))
		p, dead := autopilot.DefaultPolicy(), r.follower()
		p.DeadAfter, p.Stabilization = api.Duration(time.Minute), api.Duration(15*time.Second)
		wantCode(t, dead.SetPolicy(t.Context(), api.AutopilotPolicy{}), crm.CodeInvalid)
		wantCode(t, dead.SetPolicy(t.Context(), p), "")
		if got, err := dead.Policy(); got != p || err != nil {
			t.Errorf("policy %+v, %v", got, err)
		}
		r.kill(dead)
		time.Sleep(70 * time.Second)
		r.joinMaster(4)
		time.Sleep(10 * time.Second)
		s := r.awaitHealth("the new master", func(s api.AutopilotState) bool { return s.Server(4).Healthy })
		if !s.Server(dead.node).Voter || s.Server(4).Voter {
			t.Errorf("before the new master is stable: %+v", s)
		}
		if s = r.awaitHealth("the replacement", tolerates(1)); len(s.Servers) != 3 || !s.Server(4).Voter {
			t.Errorf("after the replacement: got %+v, want 3 servers with master 4 as a voter", s)
		}
	})
}

// A hold file on any one master prevents automatic finalization, so a downgrade stays possible.
func TestUpgrade_HeldUntilFinalized(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		versions := map[int]uint16{1: currentVersion, 2: currentVersion, 3: currentVersion}
		r := newTestCluster(t, 3, func(n int, c *Config) { c.Volatile, c.Protocol = false, versions[n] })
		step := func(n int, version uint16, want upgrade.Phase) {
			t.Helper()
			r.kill(r.masters[n-1])
			versions[n] = version
			r.start(r.masters[n-1], n)
			r.leader()
			time.Sleep(15 * time.Second)
			if s, err := r.masters[0].UpgradeStatus(t.Context()); err != nil || s.Phase() != want || s.Active != currentVersion {
				t.Fatalf("with master %d at %d: %+v, %v", n, version, s, err)
			}
		}
		wantCode(t, os.WriteFile(filepath.Join(r.masters[2].dir, upgrade.HoldFile), nil, 0o600), "")
		step(1, nextVersion, upgrade.Rolling)
		wantCode(t, r.masters[0].Finalize(t.Context()), crm.CodeGuard)
		step(2, nextVersion, upgrade.Rolling)
		step(3, nextVersion, upgrade.Ready)
		step(2, currentVersion, upgrade.Rolling)
		r.commit(r.masters[1], createAccount(newID(), "at a master that went back", "north"))
		step(2, nextVersion, upgrade.Ready)
		m := r.follower()
		for range 2 {
			wantCode(t, m.Finalize(t.Context()), "")
			if got := m.Status().ClusterVersion; got != nextVersion {
				t.Errorf("cluster version %d after the upgrade was finalized", got)
			}
		}
	})
}

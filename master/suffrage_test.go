package master

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/master/autopilot"
)

// health waits until a follower hears from the leader that ok holds.
func (r *rig) health(what string, ok func(api.AutopilotState) bool) (s api.AutopilotState) {
	r.t.Helper()
	r.waitFor(what, func() bool {
		own, err := r.leader().OwnHealth(r.t.Context())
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
	inRig(t, 3, func(t *testing.T, r *rig) {
		ctx := t.Context()
		first, asked := r.leader(), r.follower()
		s := r.health("a round trip", func(s api.AutopilotState) bool { return tolerates(1)(s) && s.Server(asked.node).RoundTrip > 0 })
		if rtt := s.Server(asked.node).RoundTrip; s.ContactLimit < s.Policy.LastContact+autopilot.RoundTrips*rtt {
			t.Errorf("a limit of %v with a round trip of %v", s.ContactLimit, rtt)
		}
		wantCode(t, asked.Promote(ctx, "boss", 9), crm.CodeNotFound)
		for range 2 {
			wantCode(t, asked.Demote(ctx, "boss", first.node), "")
		}
		time.Sleep(5 * time.Second)
		if s := r.health("two voters", tolerates(0)); s.Leader == first.node || s.Server(first.node).Voter {
			t.Errorf("after the leader was demoted: %+v", s)
		}
		r.commit(first, createAccount(newID(), "at the relay", "north"))
		wantCode(t, first.Promote(ctx, "boss", first.node), "")
		r.health("three voters", tolerates(1))

		r.kill(first)
		r.health("the loss to show", func(s api.AutopilotState) bool { return !s.Healthy && s.FailureTolerance == 0 })
		other := r.follower()
		wantCode(t, other.Demote(ctx, "boss", other.node), crm.CodeGuard)
		wantCode(t, other.RemovePeer(ctx, string(serverID(other.node))), crm.CodeGuard)

		facts, _ := other.facts(other.node)
		r.commit(other, patch(crm.EntityNode, facts.Record, crm.NodeSuffrage, crm.ChoiceValue("nonvoter")))
		time.Sleep(5 * time.Second)
		r.commit(other, createAccount(newID(), "a record edited by hand has not cost the quorum", "north"))
		wantCode(t, other.Demote(ctx, "boss", first.node), "")
	})
}

// While the masters elect, nobody tells their health: that is no leave to remove one of the two that are left.
func TestRemovePeer_DuringAnElection(t *testing.T) {
	inRig(t, 3, func(t *testing.T, r *rig) {
		r.health("three voters", tolerates(1))
		asked := r.follower()
		r.kill(r.leader())
		wantCode(t, asked.RemovePeer(t.Context(), string(serverID(asked.node))), crm.CodeGuard)
		r.commit(asked, createAccount(newID(), "the quorum stands", "north"))
	})
}

func TestAutopilot_RemovesADeadVoterOnceReplaced(t *testing.T) {
	inRig(t, 3, func(t *testing.T, r *rig) {
		r.health("three voters", tolerates(1))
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
		s := r.health("the new master", func(s api.AutopilotState) bool { return s.Server(4).Healthy })
		if !s.Server(dead.node).Voter || s.Server(4).Voter {
			t.Errorf("before the new master is stable: %+v", s)
		}
		if s = r.health("the replacement", tolerates(1)); len(s.Servers) != 3 || !s.Server(4).Voter {
			t.Errorf("after it: %+v", s)
		}
	})
}

// One master's hold is enough, whoever leads, and keeps the way back open.
func TestUpgrade_HeldUntilFinalized(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		speaks := map[int]uint16{1: current, 2: current, 3: current}
		r := newRig(t, 3, func(n int, c *Config) { c.LogStore, c.Protocol = "bbolt", speaks[n] })
		step := func(n int, version uint16, want upgrade.Phase) {
			t.Helper()
			r.kill(r.masters[n-1])
			speaks[n] = version
			r.start(r.masters[n-1], n)
			r.leader()
			time.Sleep(15 * time.Second)
			if s, err := r.masters[0].Upgrade(t.Context()); err != nil || s.Phase() != want || s.Active != current {
				t.Fatalf("with master %d at %d: %+v, %v", n, version, s, err)
			}
		}
		wantCode(t, os.WriteFile(filepath.Join(r.masters[2].dir, HoldFile), nil, 0o600), "")
		step(1, next, upgrade.Rolling)
		wantCode(t, r.masters[0].Finalize(t.Context()), crm.CodeGuard)
		step(2, next, upgrade.Rolling)
		step(3, next, upgrade.Ready)
		step(2, current, upgrade.Rolling)
		r.commit(r.masters[1], createAccount(newID(), "at a master that went back", "north"))
		step(2, next, upgrade.Ready)
		m := r.follower()
		for range 2 {
			wantCode(t, m.Finalize(t.Context()), "")
			if got := m.Status().Level; got != next {
				t.Errorf("level %d after the upgrade was finalized", got)
			}
		}
	})
}

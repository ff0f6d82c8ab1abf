package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/demo"
)

// detectionBound is how soon the API must report a change. It leaves the web app its 4 s polling interval
// within the documented 30 s.
const detectionBound = 26 * time.Second

// nodes returns the nodes as the observer lists them, by member name.
func (s fixture) nodes(observer string) map[string]api.Node {
	s.t.Helper()
	client, err := s.client(s.ctx, observer)
	s.must(err)
	list, err := client.Nodes().List(s.ctx)
	s.must(err)
	out := map[string]api.Node{}
	for _, n := range list {
		name := n.Site
		if n.Role == "master" {
			name, _, _ = strings.Cut(n.Sync, ":")
		}
		out[name] = n
	}
	if len(out) != len(s.cluster.Members()) {
		s.t.Fatalf("%s lists %+v, want every member", observer, list)
	}
	return out
}

// checkView checks that the observer reports the named nodes as r, and all others as reachable.
func (s fixture) checkView(observer string, r api.Reachability, names ...string) error {
	s.t.Helper()
	for name, n := range s.nodes(observer) {
		want := api.Reachable
		if slices.Contains(names, name) {
			want = r
		}
		if n.Reachability != want {
			return fmt.Errorf("%s reports %s as %s, want %s", observer, name, n.Reachability, want)
		}
	}
	return nil
}

// wantUnreachable waits until detectionBound after the fault. It then checks that each observer reports exactly
// the silent nodes as unreachable, with a last contact shortly before the fault.
func (s fixture) wantUnreachable(faultAt time.Time, observers []string, silent ...string) {
	s.t.Helper()
	s.do("wait " + time.Until(faultAt.Add(detectionBound)).String())
	for _, observer := range observers {
		s.must(s.checkView(observer, api.Unreachable, silent...))
		nodes := s.nodes(observer)
		for _, name := range silent {
			n := nodes[name]
			if n.LastSeenSeconds == nil {
				s.t.Fatalf("%s has no last contact with %s", observer, name)
			}
			if early := *n.LastSeenSeconds - time.Since(faultAt).Seconds(); early < -1 || early > 22 {
				s.t.Errorf("%s last saw %s %.1f s before the fault, want 0 to 22 s", observer, name, early)
			}
			if n.Report != nil && n.Report.IsLeader {
				s.t.Errorf("%s reports the unreachable %s as the leader", observer, name)
			}
		}
	}
}

// wantSteady checks every second for d that the observers report exactly the silent nodes as unreachable.
func (s fixture) wantSteady(d time.Duration, observers []string, silent ...string) {
	s.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); s.do("wait 1s") {
		for _, observer := range observers {
			s.must(s.checkView(observer, api.Unreachable, silent...))
		}
	}
}

// wantRecovery waits until the branches have reconnected, which takes as long as their backoff. It then checks
// that every node reports all nodes as reachable within detectionBound.
func (s fixture) wantRecovery() {
	s.t.Helper()
	isOffline := func(m *demo.Member) bool { return !s.status(m.Name).Connected }
	for deadline := time.Now().Add(3 * time.Minute); slices.ContainsFunc(s.cluster.Branches(), isOffline); s.do("wait 1s") {
		if time.Now().After(deadline) {
			s.t.Fatal("a branch did not reconnect")
		}
	}
	start := time.Now()
	for _, observer := range s.namesExcept() {
		for err := s.checkView(observer, api.Reachable); err != nil; err = s.checkView(observer, api.Reachable) {
			if time.Since(start) > detectionBound {
				s.t.Fatal(err)
			}
			s.do("wait 1s")
		}
	}
	s.t.Logf("all nodes reachable everywhere after %v", time.Since(start))
}

// namesExcept returns the names of all members but the given ones.
func (s fixture) namesExcept(except ...string) (names []string) {
	for _, m := range s.cluster.Members() {
		if !slices.Contains(except, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// fault runs the script lines and returns when they started.
func (s fixture) fault(lines ...string) time.Time {
	s.t.Helper()
	start := time.Now()
	s.do(lines...)
	return start
}

func (s fixture) leaderName() string {
	s.t.Helper()
	leader, err := s.cluster.Leader(s.ctx)
	s.must(err)
	return leader.Name
}

// faults maps the commands that silence a node to those that bring it back. A cut drops packets silently.
var faults = map[string]string{"cut": "heal", "crash": "restart"}

// threeBranches starts three masters, with a branch connected to each.
var threeBranches = []string{"cluster branches=lisbon,porto,faro links=lisbon:hq-one:20ms,porto:hq-two:20ms,faro:hq-three:20ms", "wait 30s"}

func TestLiveness_SilentBranch(t *testing.T) {
	for fault, repair := range faults {
		t.Run(fault, func(t *testing.T) {
			withFixture(t, func(s fixture) {
				s.do(threeBranches...)
				s.wantSteady(time.Minute, s.namesExcept())
				upstreams := map[string]bool{}
				for _, branch := range []string{"lisbon", "porto", "faro"} {
					upstreams[s.status(branch).Master] = true
					s.wantUnreachable(s.fault(fault+" "+branch), s.namesExcept(branch), branch)
					s.do(repair)
					s.wantRecovery()
				}
				if len(upstreams) < 2 {
					s.t.Errorf("the branches used only %v, want a follower among their upstreams", upstreams)
				}
			})
		})
	}
}

// A branch that cannot ask a master says that it does not know, even before its session times out.
func TestLiveness_OfflineBranchDoesNotKnow(t *testing.T) {
	withFixture(t, func(s fixture) {
		s.do("cluster branches=lisbon,porto masters=1", "wait 30s")
		s.wantSteady(time.Second, s.namesExcept())
		cutAt := s.fault("cut lisbon")
		s.must(s.checkView("lisbon", api.ReachabilityUnknown, "m1", "porto"))
		s.wantUnreachable(cutAt, []string{"m1", "porto"}, "lisbon")
		client, err := s.client(s.ctx, "m1")
		s.must(err)
		var status api.Status
		if s.must(client.Diagnostics().Status(s.ctx, &status)); status.Sessions != 1 {
			s.t.Errorf("the master counts %d connected replicas, want 1", status.Sessions)
		}
		s.wantSteady(3*time.Minute, []string{"m1"}, "lisbon")
		s.must(s.checkView("lisbon", api.ReachabilityUnknown, "m1", "porto"))

		// A master that has just started does not know either, but remembers the last contact.
		restartAt := s.fault("crash m1", "restart")
		s.do("wait 5s")
		if n := s.nodes("m1")["lisbon"]; n.Reachability != api.ReachabilityUnknown {
			s.t.Errorf("a master that has just started reports lisbon as %s", n.Reachability)
		}
		s.do("wait " + time.Until(restartAt.Add(detectionBound)).String())
		s.wantUnreachable(cutAt, []string{"m1", "porto"}, "lisbon")
		s.do("heal")
		s.wantRecovery()
	})
}

func TestLiveness_LeaderChange(t *testing.T) {
	for fault, repair := range faults {
		t.Run(fault, func(t *testing.T) {
			withFixture(t, func(s fixture) {
				s.do(threeBranches...)
				leader := s.leaderName()
				silent := []string{leader}
				for _, b := range s.cluster.Branches() { // its branches are silent too, until they fail over
					if fault == "cut" && strings.HasPrefix(s.status(b.Name).Master, leader+":") {
						silent = append(silent, b.Name)
					}
				}
				faultAt := s.fault(fault + " " + leader)
				for time.Since(faultAt) < detectionBound-time.Second {
					for _, observer := range s.namesExcept(leader, "lisbon", "porto", "faro") {
						for name, n := range s.nodes(observer) {
							if n.Reachability != api.Reachable && !slices.Contains(silent, name) {
								s.t.Fatalf("during the election, %s reports %s as %s", observer, name, n.Reachability)
							}
						}
					}
					s.do("wait 1s")
				}
				s.do("wait " + time.Until(faultAt.Add(detectionBound)).String())
				for _, observer := range s.namesExcept(silent...) {
					if n := s.nodes(observer)[leader]; n.Reachability != api.Unreachable {
						s.t.Errorf("%s reports the old leader as %s", observer, n.Reachability)
					}
				}
				s.do("wait 30s")
				s.wantUnreachable(faultAt, s.namesExcept(leader), leader)
				s.do(repair)
				s.wantRecovery()
			})
		})
	}
}

func TestLiveness_NoQuorum(t *testing.T) {
	withFixture(t, func(s fixture) {
		s.do(threeBranches...)
		s.wantUnreachable(s.fault("crash m2", "crash m3"), []string{"m1", "lisbon"}, "m2", "m3")
		s.wantUnreachable(s.fault("cut porto"), nil)
		s.must(s.checkView("m1", api.Unreachable, "m2", "m3", "porto"))
		s.do("heal", "restart")
		s.wantRecovery()

		s.wantUnreachable(s.fault("cut m1"), []string{"m1"}, s.namesExcept("m1")...)
		s.do("heal")
		s.wantRecovery()
	})
}

func TestLiveness_BehindRelays(t *testing.T) {
	withFixture(t, func(s fixture) {
		s.do(relayTreeScript...)
		s.do("wait 30s")
		if faro, porto := s.status("faro").Master, s.status("porto").Master; !strings.HasPrefix(faro, "porto") || !strings.HasPrefix(porto, "region") {
			s.t.Fatalf("faro uses %s and porto uses %s, want two levels of relays", faro, porto)
		}
		masters := []string{"m1", "m2", "m3"}
		for _, shift := range []string{"3s", "3s", "3s"} { // vary the phases of the heartbeats and of the relays' reports
			s.do("crash porto", "wait "+shift, "restart", "wait "+shift, "crash faro", "restart")
			s.wantRecovery()
			s.wantSteady(40*time.Second, masters)
		}
		for fault, repair := range faults {
			s.wantUnreachable(s.fault(fault+" faro"), s.namesExcept("faro"), "faro")
			s.do(repair)
			s.wantRecovery()
		}

		upstream, _, _ := strings.Cut(s.status("region").Master, ":")
		s.wantUnreachable(s.fault("crash "+upstream), s.namesExcept(upstream), upstream)
		s.do("restart")
		s.wantRecovery()
	})
}

// Neither a node's silence nor its return is a replicated edit.
func TestLiveness_CommitsNothing(t *testing.T) {
	withFixture(t, func(s fixture) {
		s.do("cluster branches=lisbon,porto", "wait 5m")
		before := s.status("porto").Cursor
		s.wantUnreachable(s.fault("cut lisbon"), []string{"porto"}, "lisbon")
		s.do("heal")
		s.wantRecovery()
		if after := s.status("porto").Cursor; after != before {
			s.t.Errorf("the revision went from %d to %d", before, after)
		}
	})
}

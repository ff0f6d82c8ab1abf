package master

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// expel removes a master and waits until the others have no part for it in Raft.
func (r *rig) expel(m *rigMaster) {
	r.t.Helper()
	if err := r.leader().RemoveNode(r.t.Context(), "admin", m.node); err != nil {
		r.t.Fatal(err)
	}
	for _, o := range r.masters {
		r.waitFor("every master to know of the removal", func() bool {
			peers, err := o.ListPeers(r.t.Context())
			return o == m || o.dead || err == nil && !slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == string(serverID(m.node)) })
		})
	}
}

// raftAs speaks Raft with a master's certificate, from a place of its own.
func (r *rig) raftAs(m *rigMaster) *raft.NetworkTransport {
	r.t.Helper()
	host := r.net.Host("Madrid", fmt.Sprint("raft as ", m.node))
	lis, err := host.Listen("7400")
	if err != nil {
		r.t.Fatal(err)
	}
	cfg := ledgerConfig{Address: "nowhere:7400", Dial: host.Dial, Client: auth.ClientTLS(m.cert, r.ca.Cert, time.Now, auth.ExpectMaster, auth.ALPNRaft)}.withDefaults()
	s := newStream(cfg, lis, nil)
	r.t.Cleanup(s.closeAll)
	trans := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{Stream: s, MaxPool: 1, Timeout: time.Second, Logger: newRaftLogger(cfg.Logger)})
	r.t.Cleanup(func() { trans.Close() })
	return trans
}

// TestRaftDoor_ARemovedMasterIsKeptOut: who holds the certificate of a master
// that was removed cannot make the others follow it, whatever term it claims, not
// even over a connection that it had before.
func TestRaftDoor_ARemovedMasterIsKeptOut(t *testing.T) {
	inRig(t, 3, func(t *testing.T, r *rig) {
		removed, leader := r.follower(), r.leader()
		stale, term := r.raftAs(removed), leader.ledger.raft.CurrentTerm()
		lead := func(to *rigMaster, term uint64) error {
			return stale.AppendEntries(serverID(to.node), raft.ServerAddress(to.cfg.RaftAddress), &raft.AppendEntriesRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(serverID(removed.node)), Addr: []byte("nowhere:7400")}, Term: term}, &raft.AppendEntriesResponse{})
		}
		if err := lead(leader, 0); err != nil {
			t.Fatalf("before it was removed: %v", err)
		}
		r.kill(removed)
		r.expel(removed)
		time.Sleep(2 * doorEvery)
		for _, m := range r.masters {
			if m == removed {
				continue
			}
			if err := lead(m, term+100); err == nil {
				t.Errorf("master %d follows one that was removed", m.node)
			}
			if now := m.ledger.raft.CurrentTerm(); now != term {
				t.Errorf("master %d went from term %d to %d", m.node, term, now)
			}
		}
		r.commit(r.leader(), createAccount(newID(), "after", "north"))
	})
}

// TestRaftDoor_ARemovedMasterIsTold: one that was down when it was removed, and
// one that runs on, end with advice, whether they had a vote or not.
func TestRaftDoor_ARemovedMasterIsTold(t *testing.T) {
	for _, down := range []bool{true, false} {
		t.Run(fmt.Sprintf("down=%t", down), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ended := make(chan error, 1)
				r := newRig(t, 3, func(_ int, c *Config) {
					c.LogStore = "bbolt"
					c.Fatal = func(err error) { ended <- err }
				})
				r.mayFail = true
				removed := r.follower()
				if down {
					r.kill(removed)
				}
				r.expel(removed)
				if down {
					r.start(removed, int(removed.node))
				}
				select {
				case err := <-ended:
					if crm.CodeOf(err) != crm.CodeRemoved || !strings.Contains(err.Error(), "join in an empty directory") {
						t.Errorf("it ended with %v", err)
					}
				case <-time.After(time.Minute):
					t.Error("it runs on")
				}
				removed.stop()
				r.commit(r.leader(), createAccount(newID(), "after", "north"))
			})
		})
	}
}

// TestRaftDoor_WhoLagsFollowsANewcomer: a master that was cut off while another
// one joined, and took the lead, knows neither its record nor its vote. It must
// follow it nevertheless. Then all of them end and start again.
func TestRaftDoor_WhoLagsFollowsANewcomer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 3, func(_ int, c *Config) { c.LogStore = "bbolt" })
		lagging := r.follower()
		r.kill(lagging)
		newcomer := r.addVoter(4)
		if err := r.leader().TransferLeader(t.Context(), "4"); err != nil {
			t.Fatal(err)
		}
		r.waitFor("the newcomer to lead", newcomer.Leading)
		r.start(lagging, int(lagging.node))
		follows := func(m *rigMaster) {
			rev := r.commit(r.leader(), createAccount(newID(), "more", "north"))
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := m.ledger.waitRev(ctx, rev); err != nil {
				t.Errorf("master %d: %v", m.node, err)
			}
		}
		follows(lagging)
		for _, m := range r.masters {
			r.kill(m)
		}
		for _, m := range r.masters {
			r.start(m, int(m.node))
		}
		for _, m := range r.masters {
			follows(m)
		}
	})
}

// TestRaftDoor_AnotherMasterAtTheAddress: what one master acknowledges must not
// count as another's, for instance behind an address that moved.
func TestRaftDoor_AnotherMasterAtTheAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moved := atomic.Bool{}
		r := newRig(t, 3, func(_ int, c *Config) {
			dial := c.Dial
			c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if moved.Load() && addr == raftAddress(2) {
					addr = raftAddress(3)
				}
				return dial(ctx, addr)
			}
		})
		for _, want := range []bool{true, false} {
			c, err := r.masters[0].ledger.stream.Dial(raft.ServerAddress(raftAddress(2)), time.Second)
			if (err == nil) != want {
				t.Errorf("moved=%t: %v", moved.Load(), err)
			}
			if err == nil {
				c.Close()
			}
			moved.Store(true)
		}
	})
}

package master

import (
	"context"
	"fmt"
	"io"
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
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/master/raftnode"
)

// evict removes a master and waits until it has left every other master's Raft configuration.
func (r *testCluster) evict(m *testMaster) {
	r.t.Helper()
	if err := r.leader().RemoveNode(r.t.Context(), "admin", m.node); err != nil {
		r.t.Fatal(err)
	}
	for _, o := range r.masters {
		r.waitFor("every master to apply the removal", func() bool {
			peers, err := o.ListPeers(r.t.Context())
			return o == m || o.dead || err == nil && !slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == string(raftnode.ServerID(m.node)) })
		})
	}
}

// raftAs returns a Raft transport that uses a master's certificate from a separate host.
func (r *testCluster) raftAs(m *testMaster) *raft.NetworkTransport {
	r.t.Helper()
	host := r.net.Host("Madrid", fmt.Sprint("raft as ", m.node))
	lis, err := host.Listen("7400")
	if err != nil {
		r.t.Fatal(err)
	}
	clientTLS := auth.ClientTLS(m.cert, r.ca.Cert, time.Now, auth.ExpectMaster, auth.ALPNRaft)
	dial := func(addr string) (net.Conn, error) {
		return peer.Open(r.t.Context(), peer.Timeout, func(ctx context.Context) (net.Conn, error) {
			c, err := peer.Dial(ctx, host.Dial, addr, clientTLS)
			if err != nil {
				return nil, err
			}
			_, err = c.Write([]byte("R")) // the preamble of a connection for Raft's RPCs
			return c, err
		})
	}
	trans := raft.NewNetworkTransport(streamLayer{lis, dial}, 1, time.Second, io.Discard)
	r.t.Cleanup(func() { trans.Close() })
	return trans
}

// A streamLayer implements raft.StreamLayer.
type streamLayer struct {
	net.Listener
	dial func(addr string) (net.Conn, error)
}

func (s streamLayer) Dial(addr raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	return s.dial(string(addr))
}

// A removed master's certificate cannot make the others follow it, whatever term it claims, even over an
// existing connection.
func TestPeerFilter_RejectsRemovedMaster(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		removed, leader := r.follower(), r.leader()
		stale, term := r.raftAs(removed), leader.raftNode.Term()
		sendHeartbeat := func(to *testMaster, term uint64) error {
			header := raft.RPCHeader{
				ProtocolVersion: raft.ProtocolVersionMax,
				ID:              []byte(raftnode.ServerID(removed.node)),
				Addr:            []byte("nowhere:7400"),
			}
			request := &raft.AppendEntriesRequest{RPCHeader: header, Term: term}
			addr := raft.ServerAddress(to.cfg.RaftAddress)
			return stale.AppendEntries(raftnode.ServerID(to.node), addr, request, &raft.AppendEntriesResponse{})
		}
		if err := sendHeartbeat(leader, 0); err != nil {
			t.Fatalf("before it was removed: %v", err)
		}
		r.kill(removed)
		r.evict(removed)
		time.Sleep(2 * time.Second) // open connections are checked every second
		for _, m := range r.masters {
			if m == removed {
				continue
			}
			if err := sendHeartbeat(m, term+100); err == nil {
				t.Errorf("master %d accepted a removed master as leader", m.node)
			}
			if now := m.raftNode.Term(); now != term {
				t.Errorf("master %d went from term %d to %d", m.node, term, now)
			}
		}
		r.commit(r.leader(), createAccount(newID(), "after", "north"))
	})
}

// A removed master stops with recovery instructions, whether it was down or running when it was removed.
func TestPeerFilter_RemovedMasterStops(t *testing.T) {
	for _, down := range []bool{true, false} {
		t.Run(fmt.Sprintf("down=%t", down), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ended := make(chan error, 1)
				r := newTestCluster(t, 3, func(_ int, c *Config) {
					c.Volatile = false
					c.Fatal = func(err error) { ended <- err }
				})
				r.mayFail = true
				removed := r.follower()
				if down {
					r.kill(removed)
				}
				r.evict(removed)
				if down {
					r.start(removed, int(removed.node))
				}
				select {
				case err := <-ended:
					if crm.CodeOf(err) != crm.CodeRemoved || !strings.Contains(err.Error(), "with an empty data directory") {
						t.Errorf("got %v, want node_removed with recovery instructions", err)
					}
				case <-time.After(time.Minute):
					t.Error("the removed master is still running")
				}
				removed.stop()
				r.commit(r.leader(), createAccount(newID(), "after", "north"))
			})
		})
	}
}

// A master that was down while a new master joined and became the leader has no record of it, but must
// still follow it. The same holds after all masters restart.
func TestPeerFilter_LaggingMasterFollowsNewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t, 3, func(_ int, c *Config) { c.Volatile = false })
		lagging := r.follower()
		r.kill(lagging)
		newcomer := r.addVoter(4)
		if err := r.leader().TransferLeader(t.Context(), "4"); err != nil {
			t.Fatal(err)
		}
		r.waitFor("the new master to become leader", newcomer.Leading)
		r.start(lagging, int(lagging.node))
		wantFollows := func(m *testMaster) {
			rev := r.commit(r.leader(), createAccount(newID(), "more", "north"))
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := m.raftNode.WaitRev(ctx, rev); err != nil {
				t.Errorf("master %d: %v", m.node, err)
			}
		}
		wantFollows(lagging)
		for _, m := range r.masters {
			r.kill(m)
		}
		for _, m := range r.masters {
			r.start(m, int(m.node))
		}
		for _, m := range r.masters {
			wantFollows(m)
		}
	})
}

// One master's acknowledgments must not count as another's, for example after an address is reassigned.
func TestPeerFilter_RejectsWrongMasterAtAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moved := atomic.Bool{}
		r := newTestCluster(t, 3, func(_ int, c *Config) {
			dial := c.Dial
			c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if moved.Load() && addr == raftAddress(2) {
					addr = raftAddress(3)
				}
				return dial(ctx, addr)
			}
		})
		for _, want := range []bool{true, false} {
			_, err := r.masters[0].sendOperation(t.Context(), raftAddress(2), operation{Op: opManualFinalize})
			if (err == nil) != want {
				t.Errorf("moved=%t: %v", moved.Load(), err)
			}
			moved.Store(true)
		}
	})
}

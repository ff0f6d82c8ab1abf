package raftnode

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// masterNode signs a certificate for a master.
func masterNode(t *testing.T, ca *auth.CA, n int) *auth.NodeCert {
	t.Helper()
	key, err := auth.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	csr, err := auth.NewCSR(key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := ca.Sign(csr, auth.Identity{Cluster: "c1", Role: auth.RoleMaster, Site: "hq", Node: uint32(n)}, time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	node, err := auth.NewNodeCert(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	return node
}

// withTLS gives each node in a raftGroup a certificate.
func withTLS(t *testing.T) func(n int, cfg *Config) {
	t.Helper()
	ca, err := auth.NewCA("c1", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return func(n int, cfg *Config) {
		node := masterNode(t, ca, n)
		cfg.ServerTLS = auth.ServerTLS(node, ca.Cert, time.Now, auth.ALPNRaft)
		cfg.ClientTLS = auth.ClientTLS(node, ca.Cert, time.Now, auth.ExpectMaster, auth.ALPNRaft)
	}
}

func TestStream_SecuresRaft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, withTLS(t))
		c := edittest.FirstWriter()
		g.mustCreateTerritories(c, 3, "a")
		g.mustAgree(1, 2, 3)
		leader := g.leader()
		anonymous, err := g.net.Host("Paris", "attacker").Dial(t.Context(), raftAddress(leader.n))
		if err != nil {
			t.Fatal(err)
		}
		defer anonymous.Close()
		if _, err := anonymous.Write([]byte{connRaft, 0, 0, 0, 0, 0}); err != nil {
			t.Fatal(err)
		}
		buf := make([]byte, 64)
		for {
			n, err := anonymous.Read(buf)
			if err != nil {
				break // after the TLS alert
			}
			if n == len(buf) {
				t.Fatal("an unauthenticated client got a response")
			}
		}
		g.mustCreateTerritories(c, 1, "b")
	})
}

func TestStream_RejectsForgedVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, withTLS(t))
		leader := g.leader()
		voter := g.nodes[leader.n%3+1]
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		own := voteMessage{fsm.StateVote{Node: crm.NodeID(voter.n), StateHash: fsm.StateHash{1}}, 1 << 40}
		if err := voter.stream.sendVote(ctx, raftAddress(leader.n), own); err != nil {
			t.Errorf("an honest vote: %v", err)
		}
		forged := voteMessage{fsm.StateVote{Node: crm.NodeID(leader.n), StateHash: fsm.StateHash{2}}, 1 << 40}
		if err := voter.stream.sendVote(ctx, raftAddress(leader.n), forged); err == nil {
			t.Error("a vote for another node was accepted")
		}
		leader.mu.Lock()
		defer leader.mu.Unlock()
		if got := leader.poll.votes[1<<40]; len(got) != 1 || got[own.Node] != own.StateHash {
			t.Errorf("votes: %v", got)
		}
	})
}

// A client that connects and sends nothing is disconnected, and does not affect Raft meanwhile.
func TestStream_ClosesIdleConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 1, nil)
		var silent []net.Conn
		for i := range 10 {
			c, err := g.net.Host("Paris", fmt.Sprint("silent", i)).Dial(t.Context(), raftAddress(1))
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			silent = append(silent, c)
		}
		g.mustCreateTerritories(edittest.FirstWriter(), 1, "a")
		for _, c := range silent {
			if _, err := c.Read(make([]byte, 1)); err == nil {
				t.Error("a silent connection was answered")
			}
		}
	})
}

func TestPoll_ForgetsOldVotes(t *testing.T) {
	var p poll
	for i := range uint64(100) {
		p.add(voteMessage{fsm.StateVote{Node: 2}, i})
	}
	if len(p.votes) != fsm.KeptCheckpoints {
		t.Errorf("%d checkpoints are kept", len(p.votes))
	}
	if p.votes[99] == nil {
		t.Error("the newest checkpoint was dropped")
	}
}

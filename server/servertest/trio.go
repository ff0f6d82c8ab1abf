package servertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
)

// A Trio is three voting masters, of which one can be cut off from the others.
type Trio struct {
	t        testing.TB
	Nodes    [3]*Node
	Settings [3]config.Settings

	mu       sync.Mutex
	isolated int           // index; -1: none
	conns    [3][]net.Conn // from and to each master
}

// NewTrio starts a cluster, and waits until all its masters vote.
func NewTrio(t testing.TB) *Trio {
	m := &Trio{t: t, isolated: -1}
	for i := range m.Settings {
		m.Settings[i] = Settings(t)
	}
	first := NewMaster(t)
	first.Stop()
	m.Settings[0] = first.Settings
	m.Start(0)
	for i := 1; i < len(m.Nodes); i++ {
		token, err := m.Nodes[0].Client.Nodes().Add(t.Context(), api.NewNode{Site: "hq", Role: "master"})
		Must(t, err)
		_, err = server.Join(t.Context(), m.Settings[i], token.Token, Env())
		Must(t, err)
		m.Start(i)
	}
	Eventually(t, func() error {
		if health, err := m.Nodes[0].Master().Health(t.Context()); health.FailureTolerance != 1 {
			return fmt.Errorf("got %+v, %v, want three voters", health, err)
		}
		return nil
	})
	return m
}

// Start starts the master with the given index, and waits until it is ready.
func (m *Trio) Start(from int) {
	env, dial := Env(), Env().Dial
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		to := slices.IndexFunc(m.Settings[:], func(s config.Settings) bool { return addr == s.Listen.Raft || addr == s.Listen.Sync })
		if err != nil || to < 0 {
			return conn, err
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.isolated == from || m.isolated == to {
			return nil, errors.Join(errors.New("partitioned"), conn.Close())
		}
		m.conns[from], m.conns[to] = append(m.conns[from], conn), append(m.conns[to], conn)
		return conn, nil
	}
	m.Nodes[from] = Start(m.t, m.Settings[from], WithEnv(env))
	Eventually(m.t, m.Nodes[from].App().Ready)
	Eventually(m.t, m.Nodes[from].Keys().CheckCanEncrypt)
}

// Isolate cuts off one master, or none if i is -1.
func (m *Trio) Isolate(i int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isolated = i; i >= 0 {
		for _, conn := range m.conns[i] {
			conn.Close()
		}
	}
}

// Kill stops a master without letting it send anything more.
func (m *Trio) Kill(i int) {
	m.Isolate(i)
	m.Nodes[i].Stop()
	m.Isolate(-1)
}

// Leader returns the index of the leader, or -1.
func (m *Trio) Leader() int {
	return slices.IndexFunc(m.Nodes[:], func(n *Node) bool { return n.Master().Leading() })
}

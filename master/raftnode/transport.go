package raftnode

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A transport wraps Raft's network transport and routes heartbeats with a new term through Raft's main
// loop.
//
// Raft normally handles heartbeats on the connection's goroutine, so that a slow disk does not delay them.
// A heartbeat with a newer term then demotes a leader concurrently with its main loop, which may still log
// a proposal under the new term. Two masters would hold different entries with the same index and term,
// and diverge permanently (hashicorp/raft issue 695). Such heartbeats are rare and no commit waits for
// them, so the main loop can handle them.
type transport struct {
	*raft.NetworkTransport
	raft atomic.Pointer[raft.Raft] // nil until Raft is running; until then every term counts as new
	rpcs chan raft.RPC             // for Raft's main loop

	dropSuspended func() // ends the transfers that wait for their sender to reconnect

	followers  followers
	onResponse func(raft.ServerID, time.Duration) // see Observer.AppendResponse

	closing   chan struct{}
	closeOnce sync.Once
	forwarder sync.WaitGroup
}

// newTransport starts forwarding RPCs. Raft closes the transport.
func newTransport(config *raft.NetworkTransportConfig, dropSuspended func()) *transport {
	t := &transport{NetworkTransport: raft.NewNetworkTransportWithConfig(config), rpcs: make(chan raft.RPC), closing: make(chan struct{})}
	t.dropSuspended = dropSuspended
	t.forwarder.Go(t.forwardRPCs)
	return t
}

// Consumer returns the channel of RPCs for Raft's main loop.
func (t *transport) Consumer() <-chan raft.RPC { return t.rpcs }

func (t *transport) forwardRPCs() {
	for {
		select {
		case rpc := <-t.NetworkTransport.Consumer():
			t.sendToMainLoop(rpc)
		case <-t.closing:
			return
		}
	}
}

// sendToMainLoop waits until the main loop takes rpc. That loop also reads snapshots, and one whose sender has
// disappeared must not keep this master from electing or following another leader.
func (t *transport) sendToMainLoop(rpc raft.RPC) {
	for {
		select {
		case t.rpcs <- rpc:
			return
		case <-t.closing:
			rpc.Respond(nil, raft.ErrTransportShutdown)
			return
		case <-time.After(time.Second):
			t.dropSuspended()
		}
	}
}

// SetHeartbeatHandler passes heartbeats to fast only if Raft already knows their term. Terms only
// increase, so the check cannot become stale.
func (t *transport) SetHeartbeatHandler(fast func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		heartbeat, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if r := t.raft.Load(); ok && r != nil && heartbeat.Term <= r.CurrentTerm() {
			fast(rpc)
			return
		}
		t.sendToMainLoop(rpc)
	})
}

// isLeader reports whether the Raft instance that uses this transport is the leader.
func (t *transport) isLeader() bool {
	r := t.raft.Load()
	return r != nil && r.State() == raft.Leader
}

// Close closes the network transport and waits for the forwarding goroutine.
func (t *transport) Close() error {
	var err error
	t.closeOnce.Do(func() {
		close(t.closing)
		err = t.NetworkTransport.Close()
	})
	t.forwarder.Wait()
	return err
}

package sim

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Relay settings, matching package replica.
const (
	announceInterval         = 10 * time.Second
	downstreamReportInterval = 10 * time.Second
	relayCatchUpTimeout      = time.Second      // how long a handshake waits for the relay to catch up
	relayCheckInterval       = 20 * time.Second // between checks for a closer relay
)

// enableRelay turns a branch into a relay.
func (sim *simulation) enableRelay(words []string) error {
	n, err := sim.requireNode(words[0])
	if err != nil {
		return err
	}
	b := sim.branchOf(n)
	if b == nil {
		return notReplicaError(n)
	}
	b.isRelay, sim.hasRelay = true, true
	if b.up {
		sim.crash(n, "a restart as a relay", true)
		sim.start(n)
	}
	return nil
}

// nopListener is a placeholder for a relay's listener. Simulated streams bypass it.
type nopListener struct{ net.Listener }

func (nopListener) Close() error { return nil }

// relayConfig returns the node's relay configuration, or nil if it is not a relay.
func (b *branchNode) relayConfig() *replica.Relay {
	if !b.isRelay {
		return nil
	}
	return &replica.Relay{
		Listen:   func() (net.Listener, error) { return nopListener{}, nil },
		Address:  b.sim.history.Nodes[b.id].Name,
		TLS:      &tls.Config{},
		Link:     &tls.Config{},
		PartSize: b.sim.partLimits.size,
	}
}

// startRelay starts serving downstream nodes.
func (b *branchNode) startRelay() {
	if b.relayServer == nil {
		b.relayServer = &server{node: b.node}
	}
	b.relayServer.reset(b.rep.Server(), b, func() crm.Rev { return b.rep.Status().Cursor }, relayCatchUpTimeout)
	b.after(announceInterval, b.announce)
	b.after(downstreamReportInterval, b.reportUpstream)
}

// announce periodically publishes the relay's address.
func (b *branchNode) announce() {
	b.after(announceInterval, b.announce)
	announced, err := b.rep.AnnounceRelayAddress(context.Background())
	if err != nil {
		b.recordError("announce its relay address", err)
	}
	if announced {
		b.tracef("announces its relay address")
		b.recordPosition()
		b.sendDue()
	}
}

// reportUpstream periodically forwards the progress of downstream nodes.
func (b *branchNode) reportUpstream() {
	b.after(downstreamReportInterval, b.reportUpstream)
	list := b.rep.DownstreamReports()
	b.relayServer.notifyCommit()
	if target, err := b.upstreamServer("report"); err == nil && len(list) > 0 {
		b.relayServer.post(target, &syncproto.Reports{Reports: list}, func(f syncproto.Frame) { target.serveRelay(b.identity(), f, func(syncproto.Frame) {}) })
	}
}

// upstreamServer returns the server that this node is connected to. If there is none, the error has code
// no_leader.
func (b *branchNode) upstreamServer(op string) (*server, error) {
	for _, v := range b.sim.servers() {
		if b.session != nil && v.name == b.upstreamName {
			return v, nil
		}
	}
	return nil, syncserver.NoLeaderError(op)
}

// servers returns the servers of all masters and relays.
func (sim *simulation) servers() (out []*server) {
	for _, m := range sim.masters {
		out = append(out, &m.server)
	}
	for _, b := range sim.branches {
		if b.relayServer != nil {
			out = append(out, b.relayServer)
		}
	}
	return out
}

// askUpstream forwards a downstream node's request upstream.
func (b *branchNode) askUpstream(op string, buildFrame func(id uint64) syncproto.Frame, callback func(reply)) {
	target, err := b.upstreamServer(op)
	if err != nil {
		callback(reply{err: err})
		return
	}
	b.relayServer.ask(target, buildFrame, func(f syncproto.Frame, callback func(syncproto.Frame)) { target.serveRelay(b.identity(), f, callback) }, callback)
}

func (b *branchNode) handshake(h *syncproto.Hello, callback func(syncproto.Frame, error)) {
	b.askUpstream("connect", func(uint64) syncproto.Frame { return h }, func(r reply) { callback(r.frame, r.err) })
}

func (b *branchNode) submit(s syncserver.Submission, callback func(syncserver.Reply, error)) {
	s = b.rep.PrepareForwardedSubmission(s)
	b.askUpstream("submit edits", func(id uint64) syncproto.Frame { return syncserver.ToForward(id, s) }, func(r reply) { decodeForwarded(s, r, callback) })
}

func (b *branchNode) leaderRev(callback func(*syncproto.Answer, error)) {
	buildFrame := func(id uint64) syncproto.Frame { return &syncproto.Ask{ID: id, What: syncproto.AskLeader} }
	b.askUpstream("ask the leader", buildFrame, func(r reply) { decodeAnswer(r, callback) })
}

// serveRelay handles a request forwarded by a relay, as syncserver.ServeRelay does.
func (s *server) serveRelay(relay auth.Identity, f syncproto.Frame, callback func(syncproto.Frame)) {
	switch f := f.(type) {
	case *syncproto.Hello:
		respond := func(a syncproto.Frame, err error) {
			if err != nil {
				a = s.srv.Busy(err)
			}
			callback(a)
		}
		if err := s.srv.AuthorizeRelay(relay, f.Node); err != nil {
			respond(nil, err)
			return
		}
		s.upstream.handshake(f, respond)
	case *syncproto.Forward:
		sub, err := syncserver.SubmissionFromForward(f)
		if err == nil {
			err = s.srv.AuthorizeRelay(relay, sub.Node)
		}
		if err != nil {
			callback(syncserver.ToForwarded(f.ID, syncserver.Reply{}, err))
			return
		}
		s.upstream.submit(sub, func(r syncserver.Reply, err error) { callback(syncserver.ToForwarded(f.ID, r, err)) })
	case *syncproto.Ask:
		s.upstream.leaderRev(func(a *syncproto.Answer, err error) { callback(syncserver.AnswerTo(f, a, err)) })
	case *syncproto.Reports:
		m := s.sim.masterOf(s.node)
		for _, r := range f.Reports {
			if m != nil && s.srv.AuthorizeRelay(relay, r.Node) == nil {
				m.bufferReport(r.Node, r.Cursor, r.MinPendingSeenRev, r.SeenMillis)
			}
		}
	}
}

// candidateRelays returns the relays that can serve the node, according to its own base.
func (b *branchNode) candidateRelays() (out []string) {
	if !b.sim.hasRelay {
		return nil
	}
	_, base := b.rep.Files()
	err := base.View(func(tx *store.Tx) error {
		membership, err := b.membership.At(tx)
		if err != nil {
			return err
		}
		for _, host := range membership.CandidateAddresses(0, b.id) {
			if n := b.sim.node(host); n != nil && b.sim.branchOf(n) != nil {
				out = append(out, host)
			}
		}
		return nil
	})
	if err != nil {
		b.recordError("list its upstream candidates", err)
	}
	return out
}

// preferRelay occasionally switches the node from a master to a relay, as a real replica does when the
// relay has lower latency.
func (b *branchNode) preferRelay() {
	b.after(relayCheckInterval, b.preferRelay)
	relays := b.candidateRelays()
	if b.session == nil || len(relays) == 0 || slices.Contains(relays, b.upstreamName) || b.sim.rngs.For("nearer "+b.name).IntN(2) > 0 {
		return
	}
	if b.sim.history.FaultsClearedAt != 0 && b.rep.Status().StagedRev != 0 {
		return // a real replica does not leave a catch-up by choice, so doing so is a fault
	}
	b.tracef("switches to a relay")
	b.disconnect()
	b.connect()
}

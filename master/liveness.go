package master

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// contactInterval is how often a master asks each other master for its contacts.
const contactInterval = 2 * time.Second

// Liveness returns the last contact of each node with this master, with a relay that reports to it, or with
// another master that it can reach. It needs no leader and does no I/O.
func (m *Master) Liveness() syncserver.Liveness {
	m.recordSessionContacts()
	now := m.now()
	m.lastContacts.Record(m.node, now)
	return syncserver.Liveness{At: now, Uptime: now.Sub(m.openedAt), LastContact: m.lastContacts.All()}
}

func (m *Master) recordSessionContacts() {
	for _, s := range m.server.Sessions() {
		m.lastContacts.Record(s.Node, s.LastSeen)
	}
}

// countLiveSessions returns the number of sessions whose replica is not silent. A session stays open long
// after its packets start to be dropped.
func (m *Master) countLiveSessions() (count int) {
	for _, s := range m.server.Sessions() {
		if m.now().Sub(s.LastSeen) < syncserver.UnreachableAfter {
			count++
		}
	}
	return count
}

// contactLoop collects the contacts of the other masters. It asks them concurrently, so that a silent master
// does not delay the others' answers.
func (m *Master) contactLoop(ctx context.Context) error {
	m.recordLoggedContacts(ctx)
	var requests sync.WaitGroup
	defer requests.Wait()
	inFlight := map[crm.NodeID]*atomic.Bool{}
	return runEvery(ctx, contactInterval, func() {
		m.recordSessionContacts()
		for _, n := range m.otherMasters() {
			if inFlight[n] == nil {
				inFlight[n] = new(atomic.Bool)
			}
			if busy := inFlight[n]; !busy.Swap(true) {
				requests.Go(func() {
					defer busy.Store(false)
					m.fetchContacts(ctx, n)
				})
			}
		}
	})
}

// recordLoggedContacts recovers the contacts from before this master started, from the progress reports in
// the Raft log.
func (m *Master) recordLoggedContacts(ctx context.Context) {
	members, err := m.Members(ctx)
	if err != nil {
		m.log.Debug("failed to read the logged contacts", "error", err)
	}
	for _, member := range members {
		if member.LastSeen.Before(m.openedAt) { // a later time comes from a leader with a fast clock
			m.lastContacts.Record(member.Node, member.LastSeen)
		}
	}
}

// otherMasters returns the other active masters.
func (m *Master) otherMasters() (out []crm.NodeID) {
	s, err := m.nodeStatus(m.node)
	if err != nil {
		m.log.Debug("failed to list the masters", "error", err)
		return nil
	}
	for _, id := range sortedKeys(s.Membership.Nodes) {
		if n := s.Membership.Nodes[id]; n.Active && n.Role == auth.RoleMaster && id != m.node {
			out = append(out, id)
		}
	}
	return out
}

// fetchContacts merges another master's contacts. A failure is not logged, because it shows as that master's
// silence.
func (m *Master) fetchContacts(ctx context.Context, from crm.NodeID) {
	askedAt := m.now()
	if a, err := m.links.to(from).Ask(ctx, syncproto.AskContacts); err == nil && a.Code == "" {
		m.lastContacts.Merge(syncserver.LivenessOf(a, askedAt))
	}
}

// A peerHandler serves requests from another master and records the contact.
type peerHandler struct {
	leaderHandler
	node crm.NodeID
}

func (h peerHandler) Ask(ctx context.Context, kind syncproto.AskKind) (*syncproto.Answer, error) {
	h.m.lastContacts.Record(h.node, h.m.now())
	if kind == syncproto.AskContacts {
		return h.m.Liveness().Answer(), nil
	}
	return h.leaderHandler.Ask(ctx, kind)
}

func (m *Master) askMaster(ctx context.Context, n crm.NodeID) (*syncproto.Answer, error) {
	answer, err := m.links.to(n).Ask(ctx, syncproto.AskLeader)
	if err == nil {
		m.lastContacts.Record(n, m.now())
	}
	return answer, err
}

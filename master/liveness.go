package master

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// contactInterval is how often a master asks each other master for its contacts.
const contactInterval = 2 * time.Second

// A liveness tracks the last contact with each node.
type liveness struct {
	*base
	links *links

	openedAt     time.Time
	lastContacts syncserver.Contacts
}

// Liveness returns the last contact of each node with this master, with a relay that reports to it, or with
// another master that it can reach. It needs no leader and does no I/O.
func (l *liveness) Liveness() syncserver.Liveness {
	l.recordSessionContacts()
	now := l.now()
	l.lastContacts.Record(l.node, now)
	return syncserver.Liveness{At: now, Uptime: now.Sub(l.openedAt), LastContact: l.lastContacts.All()}
}

// Outboxes describes the given node and those that hold the territory, if they are active replicas that have ever
// connected. Either argument may be 0. No replica counts as holding the shared territory.
func (l *liveness) Outboxes(node crm.NodeID, territory crm.TerritoryID) (out []syncserver.Outbox, err error) {
	contacts := l.Liveness().LastContact // read first, because a handshake is logged before it counts as a contact
	isWanted := func(g syncserver.Grant) bool { return g.Territory == territory }
	err = l.raftNode.DB().View(func(tx *store.Tx) error {
		members, err := l.server.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		for _, id := range sortedKeys(members.Nodes) {
			n := members.Nodes[id]
			isSelected := id == node || slices.ContainsFunc(members.Sites[n.Site].Grants, isWanted)
			if !isSelected || !n.Active || n.Role != auth.RoleReplica {
				continue
			}
			_, admitted, stateErr := tx.Node(id)
			upload, err := syncserver.ReadUpload(tx, id)
			if err = cmp.Or(err, stateErr); err != nil {
				return err
			}
			if admitted {
				out = append(out, syncserver.Outbox{Upload: upload, Node: id, Site: n.Site, LastContact: contacts[id]})
			}
		}
		return nil
	})
	return out, err
}

// SitesBehind returns the sorted names of the sites with a replica that holds one of the territories, and is unreachable
// or has edits to upload.
func (l *liveness) SitesBehind(territories []crm.TerritoryID) (sites []string, _ error) {
	for _, territory := range territories {
		outboxes, err := l.Outboxes(0, territory)
		if err != nil {
			return nil, err
		}
		for _, o := range outboxes {
			if o.End != 0 || l.now().Sub(o.LastContact) >= syncserver.UnreachableAfter {
				sites = append(sites, o.Site)
			}
		}
	}
	slices.Sort(sites)
	return slices.Compact(sites), nil
}

func (l *liveness) recordSessionContacts() {
	for _, s := range l.server.Sessions() {
		l.lastContacts.Record(s.Node, s.LastSeen)
	}
}

// countLiveSessions returns the number of sessions whose replica is not silent. A session stays open long
// after its packets start to be dropped.
func (l *liveness) countLiveSessions() (count int) {
	for _, s := range l.server.Sessions() {
		if l.now().Sub(s.LastSeen) < syncserver.UnreachableAfter {
			count++
		}
	}
	return count
}

// contactLoop collects the contacts of the other masters. It asks them concurrently, so that a silent master
// does not delay the others' answers.
func (l *liveness) contactLoop(ctx context.Context) error {
	l.recordLoggedContacts()
	var requests sync.WaitGroup
	defer requests.Wait()
	inFlight := map[crm.NodeID]*atomic.Bool{}
	return runEvery(ctx, contactInterval, func() {
		l.recordSessionContacts()
		for _, n := range l.otherMasters() {
			if inFlight[n] == nil {
				inFlight[n] = new(atomic.Bool)
			}
			if busy := inFlight[n]; !busy.Swap(true) {
				requests.Go(func() {
					defer busy.Store(false)
					l.fetchContacts(ctx, n)
				})
			}
		}
	})
}

// recordLoggedContacts recovers the contacts from before this master started, from the progress reports in
// the Raft log.
func (l *liveness) recordLoggedContacts() {
	err := l.raftNode.DB().View(func(tx *store.Tx) error {
		for n, err := range tx.Nodes() {
			if err != nil {
				return err
			}
			// A later time comes from a leader with a fast clock.
			if at := timeFromMillis(n.LastContactMillis); at.Before(l.openedAt) {
				l.lastContacts.Record(n.Node, at)
			}
		}
		return nil
	})
	if err != nil {
		l.log.Debug("failed to read the logged contacts", "error", err)
	}
}

// otherMasters returns the other active masters.
func (l *liveness) otherMasters() (out []crm.NodeID) {
	s, err := l.nodeStatus(l.node)
	if err != nil {
		l.log.Debug("failed to list the masters", "error", err)
		return nil
	}
	for _, id := range sortedKeys(s.Membership.Nodes) {
		if n := s.Membership.Nodes[id]; n.Active && n.Role == auth.RoleMaster && id != l.node {
			out = append(out, id)
		}
	}
	return out
}

// fetchContacts merges another master's contacts. A failure is not logged, because it shows as that master's
// silence.
func (l *liveness) fetchContacts(ctx context.Context, from crm.NodeID) {
	askedAt := l.now()
	if a, err := l.links.to(from).Ask(ctx, syncproto.AskContacts); err == nil && a.Code == "" {
		l.lastContacts.Merge(syncserver.LivenessOf(a, askedAt))
	}
}

// A peerHandler serves requests from another master and records the contact.
type peerHandler struct {
	*leaderHandler
	liveness *liveness
	peer     crm.NodeID
}

func (h peerHandler) Ask(ctx context.Context, kind syncproto.AskKind) (*syncproto.Answer, error) {
	h.liveness.lastContacts.Record(h.peer, h.now())
	if kind == syncproto.AskContacts {
		return h.liveness.Liveness().Answer(), nil
	}
	return h.leaderHandler.Ask(ctx, kind)
}

func (l *liveness) askMaster(ctx context.Context, n crm.NodeID) (*syncproto.Answer, error) {
	answer, err := l.links.to(n).Ask(ctx, syncproto.AskLeader)
	if err == nil {
		l.lastContacts.Record(n, l.now())
	}
	return answer, err
}

package gossip

import (
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"
)

// delegate implements memberlist's callbacks. memberlist calls the Alive and Notify methods with its node
// lock held, so they only touch the member table, the transport's address book and counters.
type delegate struct{ g *Gossip }

var (
	_ memberlist.Delegate         = delegate{}
	_ memberlist.EventDelegate    = delegate{}
	_ memberlist.AliveDelegate    = delegate{}
	_ memberlist.PingDelegate     = delegate{}
	_ memberlist.ConflictDelegate = delegate{}
)

func (d delegate) install(conf *memberlist.Config) {
	conf.Delegate, conf.Events, conf.Alive, conf.Ping, conf.Conflict = d, d, d, d, d
}

// NodeMeta returns what this node announces.
func (d delegate) NodeMeta(int) []byte { return d.g.currentAnnouncement().append(nil) }

// NotifyAlive is called for every alive message, including outdated ones. It rejects those with an
// inconsistent announcement.
func (d delegate) NotifyAlive(n *memberlist.Node) error {
	a, err := checkedAnnouncement(n)
	if err != nil {
		d.g.stats.metaRejected.Add(1)
		return err
	}
	d.g.stats.alive.Add(1)
	d.g.transport.registerAddr(a.GossipAddr)
	d.g.members.clearSuspect(n.Name, time.Now())
	return nil
}

// checkedAnnouncement decodes what n announces and compares it with the name
// and address that memberlist knows it by.
func checkedAnnouncement(n *memberlist.Node) (announcement, error) {
	a, err := parseAnnouncement(n.Meta)
	if err != nil {
		return a, err
	}
	if n.Name != nodeName(a.Node) {
		return a, fmt.Errorf("%w: %q announces node %d", errMalformedAnnouncement, n.Name, a.Node)
	}
	if ip, port := syntheticAddr(a.GossipAddr); !ip.Equal(n.Addr) || port != n.Port {
		return a, fmt.Errorf("%w: %q announces address %q, which is not %s",
			errMalformedAnnouncement, n.Name, a.GossipAddr, n.Address())
	}
	return a, nil
}

func (d delegate) NotifyJoin(n *memberlist.Node)   { d.storeMember(n) }
func (d delegate) NotifyUpdate(n *memberlist.Node) { d.storeMember(n) }

func (d delegate) NotifyLeave(n *memberlist.Node) {
	d.g.stats.dead.Add(1)
	d.g.members.markDead(n.Name, time.Now())
}

// storeMember adds n to the member table. NotifyAlive has already validated its announcement.
func (d delegate) storeMember(n *memberlist.Node) {
	if a, err := checkedAnnouncement(n); err == nil {
		d.g.members.put(n.Name, a, time.Now())
	}
}

func (d delegate) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, payload []byte) {
	d.g.coordinates.observe(n.Name, rtt, payload)
	d.g.stats.acks.Add(1)
	d.g.members.recordRTT(n.Name, rtt)
	d.g.members.clearSuspect(n.Name, time.Now())
}

func (d delegate) NotifyConflict(_, _ *memberlist.Node) { d.g.stats.nameConflicts.Add(1) }

func (d delegate) AckPayload() []byte { return d.g.coordinates.ackPayload() }

// No user messages or state are exchanged.

func (d delegate) NotifyMsg([]byte)                {}
func (d delegate) GetBroadcasts(_, _ int) [][]byte { return nil }
func (d delegate) LocalState(bool) []byte          { return nil }
func (d delegate) MergeRemoteState([]byte, bool)   {}

package master

import (
	"github.com/tradepost-crm/tradepost/internal/gossip"
)

// Gossip returns this master's gossip agent, or nil if gossip is disabled.
func (m *Master) Gossip() *gossip.Gossip { return m.gossip }

// GossipMembers returns the nodes known to gossip, or nil if gossip is disabled.
func (m *Master) GossipMembers() []gossip.Member {
	if m.gossip == nil {
		return nil
	}
	return m.gossip.Members()
}

// UseGossipKeys replaces the gossip encryption keys, if gossip is enabled; see [gossip.Gossip.SetKeys].
func (m *Master) UseGossipKeys(keys ...[]byte) error {
	if m.gossip == nil {
		return nil
	}
	return m.gossip.SetKeys(keys...)
}

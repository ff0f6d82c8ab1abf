package server

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"slices"

	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// gossipConfig returns the gossip configuration, or nil if gossip is disabled or the node has no gossip
// key.
func (n *Node) gossipConfig() (*gossip.Config, error) {
	if n.settings.Listen.Gossip == "" {
		return nil, nil
	}
	key, err := os.ReadFile(n.settings.Path("gossip.key"))
	if errors.Is(err, fs.ErrNotExist) {
		n.log().Warn("gossip is disabled: this node has no gossip key")
		return nil, nil
	}
	if err != nil {
		return nil, datadir.Errorf("open node", n.settings.Path("gossip.key"), "%v", err)
	}
	n.gossipKeys.joinKey = key
	c := &gossip.Config{
		Key:           gossipKeys(n.gossipKeys.keys.Ring(), key, n.env.Now())[0],
		Label:         n.id.Cluster,
		Preset:        gossip.WAN,
		Logger:        n.env.Logger,
		Bind:          n.settings.Listen.Gossip,
		Advertise:     n.settings.Advertise.Gossip,
		Traffic:       n.traffic,
		SkipProbeWait: !n.env.WaitForGossipTimers,
		Meta: gossip.Meta{
			Node: uint32(n.id.Node),
			Role: string(n.id.Role),
			Site: n.id.Site,
		},
		Seeds: func(context.Context) []string { return n.gossipSeeds() },
	}
	if n.servesReplicas() {
		c.Meta.SyncAddr = n.settings.Advertised().Sync
	}
	if n.env.ListenPacket == nil {
		return c, nil
	}
	return c, n.useInjectedGossipTransport(c)
}

// useInjectedGossipTransport routes gossip over the network functions in the node's Env, such as those of
// a simulated WAN.
func (n *Node) useInjectedGossipTransport(c *gossip.Config) error {
	pc, err := n.env.ListenPacket(n.settings.Listen.Gossip)
	if err != nil {
		return err
	}
	l, err := n.env.Listen(n.settings.Listen.Gossip)
	if err != nil {
		return errors.Join(err, pc.Close())
	}
	if c.Traffic != nil { // env.Dial is already counted
		pc, l = c.Traffic.PacketConn(pc), c.Traffic.Listener(l)
	}
	c.Transport = gossip.NewPacketTransport(pc, l, n.env.Dial, n.settings.Advertised().Gossip)
	return nil
}

// gossipSeeds returns the masters' hosts combined with this node's gossip port. All nodes of a cluster use
// the same gossip port.
func (n *Node) gossipSeeds() []string {
	_, port, err := net.SplitHostPort(n.settings.Listen.Gossip)
	if err != nil {
		return nil
	}
	var out []string
	for _, addr := range slices.Concat(n.settings.Masters, n.id.Masters) {
		if host, _, err := net.SplitHostPort(addr); err == nil && !tunnel.IsURL(addr) {
			out = append(out, net.JoinHostPort(host, port))
		}
	}
	return out
}

func (n *Node) gossipMembers() []gossip.Member {
	if n.gossip != nil {
		return n.gossip.Members()
	}
	if n.master != nil {
		return n.master.GossipMembers()
	}
	return nil
}

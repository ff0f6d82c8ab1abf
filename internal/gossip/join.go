package gossip

import (
	"context"
	"slices"
	"time"
)

const (
	joinInterval     = 5 * time.Second // how often an isolated node tries to join, for its first rejoinInterval
	rejoinInterval   = time.Minute     // how often a joined node tries to reach missing nodes
	maxJoinAddresses = 8               // maximum addresses tried per attempt
)

// keepJoined joins other nodes until ctx ends. On each tick, it uses the current member table to decide
// which addresses to try. memberlist stops contacting dead nodes after a minute, so a longer partition
// heals only because both sides keep retrying.
func (g *Gossip) keepJoined(ctx context.Context, list protocol) {
	ticker := time.NewTicker(joinInterval)
	defer ticker.Stop()
	var lastAttempt time.Time // when addresses were last tried
	joinedAt := time.Now()    // when another node was last alive, or the start
	offset := 0
	for {
		now := time.Now()
		g.members.prune(now)
		_, live := g.members.counts(g.cfg.Name)
		if live > 0 {
			joinedAt = now
		}
		if live == 0 && now.Sub(joinedAt) < rejoinInterval || now.Sub(lastAttempt) >= rejoinInterval {
			lastAttempt = now
			offset = g.join(ctx, list, offset)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// join tries up to maxJoinAddresses addresses of missing nodes, starting at offset, and returns the offset
// to start at next time.
func (g *Gossip) join(ctx context.Context, list protocol, offset int) int {
	var seeds []string
	if g.cfg.Seeds != nil {
		seeds = g.cfg.Seeds(ctx)
	}
	self := g.transport.advertise
	missing := slices.DeleteFunc(g.members.missingAddresses(seeds), func(addr string) bool { return addr == self })
	for i := range min(len(missing), maxJoinAddresses) {
		if ctx.Err() != nil {
			break
		}
		addr := missing[(offset+i)%len(missing)]
		if _, err := list.Join([]string{g.transport.registerAddr(addr)}); err != nil {
			g.cfg.Logger.Debug("gossip: cannot join", "addr", addr, "err", err)
		}
	}
	return offset + min(len(missing), maxJoinAddresses)
}

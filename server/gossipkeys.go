package server

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/store"
)

// Gossip has a ring of keys of its own. The master that leads makes a new key once a month, and at
// once when a node was removed; nodes fetch it as they do those of sealed fields. A replica has them
// in memory only, and begins with the key that it was given when it joined.
//
// A key takes three steps, by its age: every node knows it, every node seals with it, and then the
// one before is dropped. Each step takes longer than nodes need to hear of it.
const (
	gossipKeyLife  = 30 * 24 * time.Hour
	gossipKeyKnown = 2 * time.Minute // until it is in force
	gossipKeyGrace = 3 * time.Minute // from then on until the one before is dropped
)

// A gossipKeyring holds a node's gossip keys and installs them as they come into force.
type gossipKeyring struct {
	node       *Node
	keys       *keyring.Keeper
	joinedWith []byte // the key that the node received when it joined; nil: it does not gossip
}

// Run installs the current keys once a second until ctx ends.
func (g *gossipKeyring) Run(ctx context.Context) error {
	for {
		if err := g.use(); err != nil {
			g.node.log().Warn("gossip goes on with the keys that it had", "error", err)
		}
		if !sleep(ctx, keysEvery) {
			return nil
		}
	}
}

func (g *gossipKeyring) registerMetrics() {
	g.node.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "tradepost", Name: "gossip_key_age_seconds", Help: "How long the key of gossip is in force. A new one comes once a month; 0: it is that with which the node joined."}, func() float64 {
		if since := g.since(); !since.IsZero() {
			return g.node.env.Now().Sub(since).Seconds()
		}
		return 0
	}))
}

// since returns from when on the key is in force that gossip is sealed with; zero if the
// node was given none since it joined.
func (g *gossipKeyring) since() time.Time {
	if x := g.keys.Ring().Current(g.node.env.Now()); x != nil {
		return time.UnixMilli(x.From).UTC()
	}
	return time.Time{}
}

// give answers a node that asks for them after those of sealed fields.
func (g *gossipKeyring) give(c net.Conn, whole bool) error {
	err := g.keys.Give(c, func(r *fieldcrypt.Ring) *fieldcrypt.Ring {
		if whole {
			return r
		}
		return r.Restrict(0, []crm.TerritoryID{crm.Shared})
	})
	if errors.Is(err, io.EOF) {
		return nil // it does not ask
	}
	return err
}

// use has gossip go by the keys as they are now.
func (g *gossipKeyring) use() error {
	n := g.node
	if g.joinedWith == nil {
		return nil // it does not gossip
	}
	keys := gossipKeys(g.keys.Ring(), g.joinedWith, n.env.Now())
	if n.master != nil {
		return n.master.UseGossipKeys(keys...)
	}
	return n.gossip.UseKeys(keys...)
}

// gossipKeys returns the keys that a node knows, that with which it seals first.
func gossipKeys(r *fieldcrypt.Ring, joinedWith []byte, now time.Time) (keys [][]byte) {
	current := r.Current(now)
	for _, x := range r.Roots() {
		_, key, ok := r.FileKey(x.ID, now)
		switch {
		case ok && x == current:
			keys = slices.Insert(keys, 0, key[:])
		case ok:
			keys = append(keys, key[:])
		}
	}
	if current == nil {
		return slices.Insert(keys, 0, joinedWith)
	}
	if now.Sub(time.UnixMilli(current.From)) < gossipKeyGrace {
		keys = append(keys, joinedWith)
	}
	return keys
}

// tend has the master that leads make a new key when it is time, and drop old ones.
func (g *gossipKeyring) tend(ctx context.Context) error {
	n := g.node
	if !n.master.Status().Leads || n.master.Ready() != nil {
		return nil
	}
	now := n.env.Now()
	due, err := g.due(ctx, now)
	if err != nil {
		return err
	}
	if !due {
		return g.keys.Change(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) { return r.Retire(now.Add(-gossipKeyGrace)), nil })
	}
	n.log().Info("gossip gets a new key")
	return g.keys.Change(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) { return r.Grow(n.env.Rand, now.Add(gossipKeyKnown)) })
}

func (g *gossipKeyring) due(ctx context.Context, now time.Time) (bool, error) {
	roots := g.keys.Ring().Roots()
	if len(roots) == 0 {
		return true, nil
	}
	switch newest := time.UnixMilli(roots[len(roots)-1].From); {
	case newest.After(now):
		return false, nil // one at a time
	case now.Sub(newest) > gossipKeyLife:
		return true, nil
	default:
		return g.removedSince(ctx, newest.Add(-gossipKeyKnown))
	}
}

// removedSince reports whether a node was removed from the cluster since a time.
func (g *gossipKeyring) removedSince(ctx context.Context, since time.Time) (removed bool, err error) {
	_, err = g.node.master.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		removed = false
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			if c := rec.Cell(crm.NodeStatus); c != nil && c.Value.Str() == "removed" && c.Stamp.HLC.Time().After(since) {
				removed = true
			}
		}
		return nil
	})
	return removed, err
}

func openGossipKeys(s config.Settings, master bool, now func() time.Time) (*keyring.Keeper, error) {
	if master {
		return openMasterKeys(s.Dir, "gossip.ring", now)
	}
	return keyring.Open(keyring.Config{Now: now})
}

func newGossipKey() []byte {
	key := make([]byte, 32)
	rand.Read(key)
	return key
}

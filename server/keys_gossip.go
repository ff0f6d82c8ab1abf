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
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/store"
)

// Gossip has its own keyring. The leader creates a new key once a month, and immediately after a node is
// removed. Nodes fetch it along with the field encryption keys. A replica seals both keyrings. Until they
// are unlocked, it uses the key that it received when it joined.
//
// A rotation has three phases, determined by the age of the new key: every node installs it, every node
// encrypts with it, and finally the previous key is dropped. Each phase lasts longer than nodes need to
// fetch the key.
const (
	gossipKeyLifetime        = 30 * 24 * time.Hour
	gossipKeyActivationDelay = 2 * time.Minute // from creation until the key becomes the primary
	gossipKeyGracePeriod     = 3 * time.Minute // from activation until the previous key is dropped
)

// A gossipKeyring holds a node's gossip keys and installs them as they become active.
type gossipKeyring struct {
	node    *Node
	keys    *keyring.Keeper
	joinKey []byte // the key that the node received when it joined; nil if gossip is disabled
}

// Run installs the current keys once a second until ctx ends.
func (g *gossipKeyring) Run(ctx context.Context) error {
	for {
		if err := g.install(); err != nil {
			g.node.log().Warn("failed to install gossip keys; keeping the previous ones", "error", err)
		}
		if !concurrency.Sleep(ctx, keyPollInterval) {
			return nil
		}
	}
}

func (g *gossipKeyring) registerMetrics() {
	keyAge := prometheus.GaugeOpts{
		Namespace: "tradepost",
		Name:      "gossip_key_age_seconds",
		Help: "Time since the primary gossip key became active. The key is rotated monthly. " +
			"0 while the node uses the key that it joined with.",
	}
	g.node.registry.MustRegister(prometheus.NewGaugeFunc(keyAge, func() float64 {
		if since := g.activeSince(); !since.IsZero() {
			return g.node.env.Now().Sub(since).Seconds()
		}
		return 0
	}))
}

// activeSince returns when the primary gossip key became active. It returns the zero time if the node
// still uses the key that it joined with.
func (g *gossipKeyring) activeSince() time.Time {
	if root := g.keys.Ring().ActiveRoot(g.node.env.Now()); root != nil {
		return time.UnixMilli(root.ActiveFrom).UTC()
	}
	return time.Time{}
}

// serve answers a request for the gossip keys, which follows the request for the field encryption keys on
// the same connection.
func (g *gossipKeyring) serve(c net.Conn, allKeys bool) error {
	err := g.keys.Serve(c, func(r *fieldcrypt.Ring) *fieldcrypt.Ring {
		if allKeys {
			return r
		}
		return r.Restrict(0, []crm.TerritoryID{crm.Shared})
	})
	if errors.Is(err, io.EOF) {
		return nil // the peer did not request gossip keys
	}
	return err
}

// install passes the current keys to gossip.
func (g *gossipKeyring) install() error {
	n := g.node
	if g.joinKey == nil {
		return nil // gossip is disabled
	}
	keys := gossipKeys(g.keys.Ring(), g.joinKey, n.env.Now())
	if n.master != nil {
		return n.master.UseGossipKeys(keys...)
	}
	return n.gossip.SetKeys(keys...)
}

// gossipKeys returns the keys that a node accepts, with the primary (encryption) key first.
func gossipKeys(r *fieldcrypt.Ring, joinKey []byte, now time.Time) (keys [][]byte) {
	current := r.ActiveRoot(now)
	for _, root := range r.Roots() {
		_, key, ok := r.FileKey(root.ID, now)
		switch {
		case ok && root == current:
			keys = slices.Insert(keys, 0, key[:])
		case ok:
			keys = append(keys, key[:])
		}
	}
	if current == nil {
		return slices.Insert(keys, 0, joinKey)
	}
	if now.Sub(time.UnixMilli(current.ActiveFrom)) < gossipKeyGracePeriod {
		keys = append(keys, joinKey)
	}
	return keys
}

// rotate creates a new key when one is due, and drops old keys. It does nothing unless this master is the
// leader.
func (g *gossipKeyring) rotate(ctx context.Context) error {
	n := g.node
	if !n.master.Status().IsLeader || n.master.Ready() != nil {
		return nil
	}
	now := n.env.Now()
	due, err := g.rotationDue(ctx, now)
	if err != nil {
		return err
	}
	if !due {
		return g.keys.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
			return r.DropSuperseded(now.Add(-gossipKeyGracePeriod)), nil
		})
	}
	n.log().Info("rotating the gossip key")
	return g.keys.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		return r.AddRoot(n.env.Rand, now.Add(gossipKeyActivationDelay))
	})
}

func (g *gossipKeyring) rotationDue(ctx context.Context, now time.Time) (bool, error) {
	roots := g.keys.Ring().Roots()
	if len(roots) == 0 {
		return true, nil
	}
	switch newest := time.UnixMilli(roots[len(roots)-1].ActiveFrom); {
	case newest.After(now):
		return false, nil // a rotation is already in progress
	case now.Sub(newest) > gossipKeyLifetime:
		return true, nil
	default:
		return g.nodeRemovedSince(ctx, newest.Add(-gossipKeyActivationDelay))
	}
}

// nodeRemovedSince reports whether any node was removed from the cluster after since.
func (g *gossipKeyring) nodeRemovedSince(ctx context.Context, since time.Time) (removed bool, err error) {
	_, err = g.node.master.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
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

func newGossipKey() []byte {
	key := make([]byte, 32)
	rand.Read(key)
	return key
}

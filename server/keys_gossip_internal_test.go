package server

import (
	"bytes"
	"crypto/rand"
	"errors"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server/config"
)

// At every point of a rotation, a master and a replica that receives keys a minute late can decrypt each
// other's messages. Afterward, neither accepts the old key.
func TestGossipKeys(t *testing.T) {
	start := time.UnixMilli(1_800_000_000_000)
	joinKey := bytes.Repeat([]byte{1}, 32)
	var ring *fieldcrypt.Ring
	history := map[int]*fieldcrypt.Ring{} // the master's keyring at each second
	var previousKey []byte
	for s := range 1200 {
		now := start.Add(time.Duration(s) * time.Second)
		if s == 60 || s == 600 {
			var err error
			if ring, err = ring.AddRoot(rand.Reader, now.Add(gossipKeyActivationDelay)); err != nil {
				t.Fatal(err)
			}
		}
		if ring != nil {
			ring = ring.DropSuperseded(now.Add(-gossipKeyGracePeriod))
		}
		history[s] = ring
		master := gossipKeys(ring, joinKey, now)
		replica := gossipKeys(history[max(0, s-60)].Restrict(0, []crm.TerritoryID{crm.Shared}), joinKey, now)
		hasKey := func(keys [][]byte, key []byte) bool {
			return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
		}
		if !hasKey(master, replica[0]) || !hasKey(replica, master[0]) {
			t.Fatalf("after %d s the nodes cannot decrypt each other's messages", s)
		}
		switch s {
		case 599:
			if previousKey = master[0]; bytes.Equal(previousKey, joinKey) || hasKey(replica, joinKey) {
				t.Error("the join key is still in use after the first rotation")
			}
		case 1199:
			if len(master) != 1 || len(replica) != 1 || hasKey(master, previousKey) {
				t.Errorf("got %d and %d keys after the second rotation, want only the new one", len(master), len(replica))
			}
		}
	}
}

// A restarted node gossips with the current key immediately, before it has contacted other nodes.
func TestGossipConfig(t *testing.T) {
	n := &Node{settings: config.Settings{Dir: t.TempDir()}, env: config.Env{Logger: slog.New(slog.DiscardHandler)}.WithDefaults()}
	n.settings.Listen.Gossip = "127.0.0.1:0"
	must(t, os.WriteFile(n.settings.Path("gossip.key"), bytes.Repeat([]byte{1}, 32), 0o600))
	var err error
	n.gossipKeys.keys, err = keyring.Open(keyring.Config{Now: n.env.Now})
	must(t, errors.Join(err, n.gossipKeys.keys.AddRoot()))
	_, currentKey, err := n.gossipKeys.keys.FileKey(0)
	must(t, err)
	if c, err := n.gossipConfig(); err != nil || !bytes.Equal(c.Key, currentKey[:]) {
		t.Errorf("gossip starts with a retired key; %v", err)
	}
}

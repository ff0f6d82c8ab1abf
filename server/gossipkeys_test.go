package server

import (
	"bytes"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
)

// TestGossipKeys: at every moment of an exchange a master and a replica which hears of keys a minute
// later open what the other one seals, and afterwards nobody opens what is sealed with the old key.
func TestGossipKeys(t *testing.T) {
	begin := time.UnixMilli(1_800_000_000_000)
	joined := bytes.Repeat([]byte{1}, 32)
	var ring *fieldcrypt.Ring
	history := map[int]*fieldcrypt.Ring{} // by second
	var before []byte
	for s := range 1200 {
		now := begin.Add(time.Duration(s) * time.Second)
		if s == 60 || s == 600 {
			var err error
			if ring, err = ring.Grow(rand.Reader, now.Add(gossipKeyKnown)); err != nil {
				t.Fatal(err)
			}
		}
		if ring != nil {
			ring = ring.Retire(now.Add(-gossipKeyGrace))
		}
		history[s] = ring
		master := gossipKeys(ring, joined, now)
		replica := gossipKeys(history[max(0, s-60)].Restrict(0, []crm.TerritoryID{crm.Shared}), joined, now)
		knows := func(keys [][]byte, key []byte) bool {
			return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
		}
		if !knows(master, replica[0]) || !knows(replica, master[0]) {
			t.Fatalf("after %d s they do not understand each other", s)
		}
		switch s {
		case 599:
			if before = master[0]; bytes.Equal(before, joined) || knows(replica, joined) {
				t.Error("the key with which nodes joined is in use after the first exchange")
			}
		case 1199:
			if len(master) != 1 || len(replica) != 1 || knows(master, before) {
				t.Errorf("%d and %d keys are known after the second exchange", len(master), len(replica))
			}
		}
	}
}

// TestGossipConfig: a node that starts again is understood at once, not only when it has asked others.
func TestGossipConfig(t *testing.T) {
	n := &Node{set: settings(t, t.TempDir()), env: quiet.WithDefaults()}
	n.set.Listen.Gossip = "127.0.0.1:0"
	must(t, os.WriteFile(n.set.Path("gossip.key"), bytes.Repeat([]byte{1}, 32), 0o600))
	var err error
	n.gossipKeys.keys, err = keyring.Open(keyring.Config{Now: n.env.Now})
	must(t, errors.Join(err, n.gossipKeys.keys.Grow()))
	_, now, err := n.gossipKeys.keys.FileKey(0)
	must(t, err)
	if c, err := n.gossipConfig(); err != nil || !bytes.Equal(c.Key, now[:]) {
		t.Errorf("gossip begins with a key that is not in use any more; %v", err)
	}
}

// TestTendGossipKeys: the leader replaces the key that the cluster was founded with.
func TestTendGossipKeys(t *testing.T) { inVirtualTime(t, testTendGossipKeys) }

func testTendGossipKeys(t *testing.T) {
	s := settings(t, filepath.Join(t.TempDir(), "hq"))
	_, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, quiet)
	must(t, err)
	m := run(t, s)
	eventually(t, func() error {
		if m.master.Ready() != nil || !m.master.Status().Leads || m.keys.Ring().Empty() {
			return errors.New("the master does not tend keys yet")
		}
		return nil
	})
	if got := len(m.gossipKeys.keys.Ring().Roots()); got != 1 {
		t.Errorf("gossip has %d new keys, want 1", got)
	}
}

package server_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// A linkMeter counts the bytes that the master (down) and the replica (up) write to each other, including TLS
// and 52 bytes of TCP/IP headers per write.
type linkMeter struct{ down, up atomic.Int64 }

type meteredConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c meteredConn) Write(b []byte) (int, error) {
	c.bytes.Add(int64(len(b)) + 52)
	return c.Conn.Write(b)
}

type meteredListener struct {
	net.Listener
	bytes *atomic.Int64
}

func (l meteredListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return meteredConn{c, l.bytes}, err
}

// newMeteredPair is like newPair, and must be called in virtual time. It returns after the replica's first
// announcements.
func newMeteredPair(t *testing.T) (hq, branch *servertest.Node, m *linkMeter) {
	m = &linkMeter{}
	env := servertest.Env()
	dial, listen := env.Dial, env.Listen
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := dial(ctx, addr)
		return meteredConn{c, &m.up}, err
	}
	env.Listen = func(addr string) (net.Listener, error) {
		l, err := listen(addr)
		return meteredListener{l, &m.down}, err
	}
	hq, branch = newPair(t, servertest.WithEnv(env))
	time.Sleep(time.Minute) // virtual time
	return hq, branch, m
}

// during returns the bytes sent in each direction while fn runs and for d afterwards.
func (m *linkMeter) during(d time.Duration, fn func()) (down, up int64) {
	down, up = m.down.Load(), m.up.Load()
	fn()
	time.Sleep(d) // virtual time
	return m.down.Load() - down, m.up.Load() - up
}

// median leaves out the samples that include a health report, a probe or a heartbeat.
func median(samples []int64) int64 { return slices.Sorted(slices.Values(samples))[len(samples)/2] }

// Package demo measures a whole cluster for longer.
func TestTraffic_IdleHalfHour(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		var options []servertest.Option
		if testing.Short() {
			options = append(options, withIdleQueue)
		}
		_, branch := newPair(t, options...)
		total := func() int64 {
			received, sent := branch.TrafficTotal()
			return received + sent
		}
		time.Sleep(10 * time.Minute) // virtual time, for the exchanges that follow a start
		before, cursor := total(), branch.Replica().Status().Cursor
		time.Sleep(30 * time.Minute) // virtual time
		perDay := 48 * (total() - before)
		if t.Logf("%d bytes a day", perDay); perDay > 3_400_000 {
			t.Error("want at most 3.4 MB a day, which leaves 0.6 MB for probes")
		}
		if got := branch.Replica().Status().Cursor; got != cursor {
			t.Errorf("the revision went from %d to %d", cursor, got)
		}
	})
}

func TestTraffic_EditInAnotherTerritory(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		_, err := hq.Client.Territories().Add(t.Context(), "nordic", "Nordic", 0)
		must(t, err)
		var sizes []int64
		for i := range 11 {
			received, sent := branch.TrafficTotal()
			_, err := hq.Client.Records().Create(t.Context(), "account", api.Fields{"name": fmt.Sprint("Account ", i), "territory": "nordic"}, 0)
			must(t, err)
			time.Sleep(time.Second) // virtual time
			r, s := branch.TrafficTotal()
			sizes = append(sizes, r+s-received-sent)
		}
		if t.Logf("bytes per edit: %v", sizes); median(sizes) > 250 {
			t.Error("want at most the 250 bytes that docs/operations/slow-links.md states")
		}
	})
}

func TestTraffic_JoinRecordsProtocol(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		_, branch, _ := newMeteredPair(t)
		membership, err := branch.Replica().Membership()
		must(t, err)
		rec := branch.Record(t, "node", membership.Nodes[branch.Identity().Node].Record.String())
		if c := rec.Cell(crm.NodeProtocol); c == nil || c.Stamp != rec.Cell(crm.NodeRole).Stamp {
			t.Errorf("the protocol version was not recorded by the join: %+v", c)
		}
	})
}

func TestTraffic_OneChangedField(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch, m := newMeteredPair(t)
		ctx, wait := t.Context(), client.Wait(10*time.Second)
		var contacts []string
		for i := range 11 {
			account, err := hq.Client.Records().Create(ctx, "account", api.Fields{"name": fmt.Sprint("Account ", i), "territory": "iberia"}, wait)
			must(t, err)
			contact, err := hq.Client.Records().Create(ctx, "contact", api.Fields{"last_name": "Reis", "account": account.Item.ID}, wait)
			must(t, err)
			contacts = append(contacts, contact.Item.ID)
			time.Sleep(time.Second) // virtual time, so that the IDs differ in their timestamps
		}
		rng := rand.New(rand.NewPCG(1, 2))
		var sizes []int64
		for _, id := range contacts {
			cursor := branch.Replica().Status().Cursor
			down, _ := m.during(time.Second, func() {
				_, err := hq.Client.Records().Patch(ctx, "contact", id, "", api.Fields{"phone": fmt.Sprintf("+351%09d", rng.IntN(1e9))}, wait)
				must(t, err)
			})
			if branch.Replica().Status().Cursor == cursor {
				t.Fatal("the change did not reach the branch")
			}
			sizes = append(sizes, down)
		}
		t.Logf("bytes per change: %v", sizes)
		if got := median(sizes); got > 148 {
			t.Errorf("one changed field costs %d bytes, want at most 148", got)
		}
	})
}

// A replica that no longer polls for keys still receives them promptly.
func TestKeys_FetchedWhenTheyChange(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch, _ := newMeteredPair(t)
		addRoot := func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
			return r.AddRoot(servertest.Env().Rand, time.Now().Add(time.Hour))
		}
		for name, change := range map[string]func() error{
			"field key":  func() error { return hq.Keys().Update(addRoot) },
			"gossip key": func() error { return hq.GossipKeys().Update(addRoot) },
			"grant": func() error {
				_, err := hq.Client.Territories().Add(t.Context(), "nordic", "Nordic", 0)
				must(t, err)
				_, err = hq.Client.Sites().Update(t.Context(), "lisbon", api.SiteChange{Grant: []string{"nordic"}}, 0)
				return err
			},
		} {
			field, gossip := branch.Keys().Fingerprint(), branch.GossipKeys().Fingerprint()
			must(t, change())
			time.Sleep(12 * time.Second) // virtual time: one heartbeat interval and one poll
			if branch.Keys().Fingerprint() == field && branch.GossipKeys().Fingerprint() == gossip {
				t.Errorf("the branch has the same keys after a new %s", name)
			}
		}
	})
}

func TestTraffic_BusyCluster(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, relay, branch := newRelayedBranch(t)
		_, err := hq.Client.Territories().Add(t.Context(), "nordic", "Nordic", 0)
		must(t, err)
		account, edits := hq.Create(t, "account", api.Fields{"name": "Fjord", "territory": "nordic"}), 0
		edit := func(count int, interval time.Duration) {
			for range count {
				edits++
				hq.Patch(t, "account", account, api.Fields{"description": fmt.Sprint(edits)})
				time.Sleep(interval) // virtual time
			}
		}
		perHeartbeat := func(tenSeconds func()) int64 {
			var sizes []int64
			for range 9 {
				received, sent := branch.TrafficTotal()
				tenSeconds()
				receivedAfter, sentAfter := branch.TrafficTotal()
				sizes = append(sizes, receivedAfter+sentAfter-received-sent)
			}
			// More than half of the samples can include other traffic, such as the relay's own heartbeats and the
			// branch's attempts to reach the master at random times. So take the lower quartile, not the median.
			return slices.Sorted(slices.Values(sizes))[len(sizes)/4]
		}
		levels := []crm.Level{crm.Session, crm.Bounded, crm.Leader}
		if testing.Short() {
			levels = levels[:1]
		}
		for _, level := range levels {
			edit(310, 250*time.Millisecond)
			if level == crm.Session {
				idle := perHeartbeat(func() { time.Sleep(10 * time.Second) })
				perDay := 8640 * (perHeartbeat(func() { edit(5, 2*time.Second) }) - idle)
				if t.Logf("%d more bytes a day", perDay); perDay > 600_000 {
					t.Error("want at most 0.6 MB a day more than in an idle cluster")
				}
			}
			members, err := hq.Master().Members(t.Context())
			must(t, err)
			for _, m := range members {
				if m.Node == relay.Identity().Node && m.LagRevs > 0 {
					t.Errorf("%s: the master takes the relay to be catching up", level)
				}
			}
			head, start := hq.Master().Status().Revision, time.Now()
			if cursor := branch.Replica().Status().Cursor; cursor == head || cursor < head-80 {
				t.Errorf("%s: the branch is at %d of %d, want it up to two heartbeats behind", level, cursor, head)
			}
			consistency := crm.Consistency{Level: level, Session: crm.SessionToken{Rev: head}, MaxStale: time.Millisecond}
			f, err := branch.Replica().Read(t.Context(), consistency, func(*store.Reader) error { return nil })
			if took := time.Since(start); err != nil || f.Rev < head || took > 400*time.Millisecond {
				t.Errorf("%s: got revision %d of %d after %v: %v", level, f.Rev, head, took, err)
			}
		}
	})
}

package raftnode

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// A flakyLink dials a raftGroup's masters for seeding. Its connections can break after a number of bytes
// and can corrupt one byte.
type flakyLink struct {
	group      *raftGroup
	breakAfter int // bytes until a connection breaks; 0 means never
	corruptAt  int // position of the byte to corrupt, counted across all connections; 0 means none
	received   int // bytes received
	dialCount  int
}

func (p *flakyLink) dial(ctx context.Context, addr string) (net.Conn, error) {
	p.dialCount++
	c, err := p.group.net.Host("Paris", "joiner").Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	if _, err := c.Write([]byte{connSeed}); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return flow.Watch(&flakyConn{Conn: c, link: p, breakAfter: p.breakAfter}, 0), nil
}

type flakyConn struct {
	net.Conn
	link       *flakyLink
	breakAfter int
}

func (c *flakyConn) Read(b []byte) (int, error) {
	if c.link.breakAfter > 0 {
		if c.breakAfter == 0 {
			c.Close()
			return 0, net.ErrClosed
		}
		b = b[:min(len(b), c.breakAfter)]
	}
	n, err := c.Conn.Read(b)
	if at := c.link.corruptAt - c.link.received; at > 0 && at <= n {
		b[at-1] ^= 1
	}
	c.link.received += n
	c.breakAfter -= n
	return n, err
}

// seederAt returns a seeder that tries the given masters in order.
func (p *flakyLink) seederAt(dir string, nodes ...int) *seeder {
	s := &seeder{dir: dir, dial: p.dial, log: Config{}.withDefaults().Logger}
	for _, n := range nodes {
		s.peers = append(s.peers, raftAddress(n))
	}
	return s
}

// A master joins a busy cluster over a link that keeps breaking, and its process keeps restarting. No data
// is sent twice, and Raft only has to send the latest entries. An unseeded master needs a snapshot
// instead.
func TestSeed_ResumesInterruptedTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		installs := map[int]*counter{4: {}, 5: {}}
		g := newFaultGroup(t, faultOptions{edit: func(n int, c *Config) {
			c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = 100, 50, time.Second
			if n > 3 {
				c.SnapshotThreshold = 1 << 20 // it takes no snapshots itself
				c.Observe.Snapshot = func(string, time.Duration) { installs[n].add(1) }
			}
		}})
		for range 100 {
			for _, c := range g.workers {
				g.must(c.write(t.Context(), g))
			}
		}
		time.Sleep(5 * time.Second)
		dir := t.TempDir()
		link := &flakyLink{group: g.raftGroup, breakAfter: 5000}
		stop := g.startWorkers(400 * time.Millisecond)
		defer stop()
		err := link.seederAt(dir, 2).tryPeers(t.Context(), true)
		for range 200 {
			if err = link.seederAt(dir, 2, 3).tryPeers(t.Context(), false); err == nil {
				break
			}
		}
		g.must(err)
		stop()
		st, err := os.Stat(filepath.Join(dir, "master.db"))
		g.must(err)
		if limit := int(st.Size()) + link.dialCount*(1+seedResponseHeaderSize+1000); link.dialCount < 5 || link.received > limit {
			t.Errorf("%d bytes arrived over %d connections for a file of %d", link.received, link.dialCount, st.Size())
		}
		if paths, _ := filepath.Glob(filepath.Join(dir, partialGlob)); len(paths) > 0 {
			t.Errorf("%v is left behind", paths)
		}

		g.nodes[4] = &groupNode{n: 4, dir: dir, host: g.net.Host(city(4), "m4")}
		g.nodes[4].host.Crash() // raftGroup.start revives it
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, n := range []int{4, 5} {
			g.start(n)
			g.must(g.leader().AddNonvoter(ctx, ServerID(crm.NodeID(n)), raftAddress(n)))
			g.must(g.leader().AddVoter(ctx, ServerID(crm.NodeID(n)), raftAddress(n)))
		}
		g.check(1, 2, 3, 4, 5)
		if got := installs[4].value(); got != 0 {
			t.Errorf("the seeded master was sent %d snapshots", got)
		}
		if got := installs[5].value(); got != 1 {
			t.Errorf("the unseeded master was sent %d snapshots, want 1", got)
		}
	})
}

// The master that sent the first part is down, and the next master has a different copy.
func TestSeed_FromAnotherMaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, nil)
		c := edittest.FirstWriter()
		g.mustCreateTerritories(c, 50, "a")
		g.converge(1, 2, 3)
		dir := t.TempDir()
		link := &flakyLink{group: g, breakAfter: 5000}
		if err := link.seederAt(dir, 1).tryPeers(t.Context(), true); err == nil {
			t.Fatal("the first transfer was not interrupted")
		}
		g.kill(g.nodes[1])
		delete(g.nodes, 1)
		g.mustCreateTerritories(c, 1, "b")
		g.converge(2, 3)
		link.breakAfter = 0
		if err := link.seederAt(dir, 1, 2).run(t.Context()); err != nil {
			t.Fatal(err)
		}
		at, err := readAppliedFromFile(filepath.Join(dir, "master.db"))
		if err != nil || at != g.nodes[2].fsm.Committed().Applied {
			t.Errorf("seeded database is at %v, want %v; error %v", at, g.nodes[2].fsm.Committed().Applied, err)
		}
		if marker, err := readInstallMarker(dir); err != nil || marker != at {
			t.Errorf("install marker = %v, error %v", marker, err)
		}
	})
}

// A copy that is corrupted in transit is not installed.
func TestSeed_RejectsCorruptTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 1, nil)
		g.mustCreateTerritories(edittest.FirstWriter(), 20, "a")
		g.converge(1)
		dir := t.TempDir()
		link := &flakyLink{group: g, corruptAt: 9000}
		if err := link.seederAt(dir, 1).tryPeers(t.Context(), true); err == nil {
			t.Error("a corrupt copy was accepted")
		}
		if _, err := os.Stat(filepath.Join(dir, "master.db")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("master.db must not exist: %v", err)
		}
		if err := link.seederAt(dir, 1).run(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// Seeding fails if no master is known, and stops when its context ends.
func TestSeed_GivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 1, nil)
		link := &flakyLink{group: g}
		if err := link.seederAt(t.TempDir()).run(t.Context()); crm.CodeOf(err) != crm.CodeUnavailable {
			t.Errorf("without a master: %v", err)
		}
		g.kill(g.nodes[1])
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if err := link.seederAt(t.TempDir(), 1).run(ctx); err == nil {
			t.Error("seeding from a dead master succeeded")
		}
	})
}

package master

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
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/syncproto"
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
	s := &seeder{dir: dir, dial: p.dial, log: raftNodeConfig{}.withDefaults().Logger}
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
		w := newFaultGroup(t, faultOptions{edit: func(n int, c *raftNodeConfig) {
			c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = 100, 50, time.Second
			if n > 3 {
				c.SnapshotThreshold = 1 << 20 // it takes no snapshots itself
				c.Observe.Snapshot = func(string, time.Duration) { installs[n].add(1) }
			}
		}})
		for range 100 {
			for _, c := range w.workers {
				w.must(c.write(t.Context(), w))
			}
		}
		time.Sleep(5 * time.Second)
		dir := t.TempDir()
		link := &flakyLink{group: w.raftGroup, breakAfter: 5000}
		stop := w.startWorkers(400 * time.Millisecond)
		defer stop()
		err := link.seederAt(dir, 2).tryPeers(t.Context(), true)
		for range 200 {
			if err = link.seederAt(dir, 2, 3).tryPeers(t.Context(), false); err == nil {
				break
			}
		}
		w.must(err)
		stop()
		st, err := os.Stat(filepath.Join(dir, "master.db"))
		w.must(err)
		if limit := int(st.Size()) + link.dialCount*(1+seedResponseHeaderSize+1000); link.dialCount < 5 || link.received > limit {
			t.Errorf("%d bytes arrived over %d connections for a file of %d", link.received, link.dialCount, st.Size())
		}
		if paths, _ := filepath.Glob(filepath.Join(dir, partialGlob)); len(paths) > 0 {
			t.Errorf("%v is left behind", paths)
		}

		w.nodes[4] = &groupNode{n: 4, dir: dir, host: w.net.Host(city(4), "m4")}
		w.nodes[4].host.Crash() // raftGroup.start revives it
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, n := range []int{4, 5} {
			w.start(n)
			w.must(w.leader().addNonvoter(ctx, serverID(crm.NodeID(n)), raftAddress(n)))
			w.must(w.leader().addVoter(ctx, serverID(crm.NodeID(n)), raftAddress(n)))
		}
		w.check(1, 2, 3, 4, 5)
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
		w := newRaftGroup(t, 3, nil)
		c := firstWriter()
		w.mustCreateTerritories(c, 50, "a")
		w.converge(1, 2, 3)
		dir := t.TempDir()
		link := &flakyLink{group: w, breakAfter: 5000}
		if err := link.seederAt(dir, 1).tryPeers(t.Context(), true); err == nil {
			t.Fatal("the first transfer was not interrupted")
		}
		w.kill(w.nodes[1])
		delete(w.nodes, 1)
		w.mustCreateTerritories(c, 1, "b")
		w.converge(2, 3)
		link.breakAfter = 0
		if err := link.seederAt(dir, 1, 2).run(t.Context()); err != nil {
			t.Fatal(err)
		}
		at, err := readAppliedFromFile(filepath.Join(dir, "master.db"))
		if err != nil || at != w.nodes[2].fsm.published().at {
			t.Errorf("seeded database is at %v, want %v; error %v", at, w.nodes[2].fsm.published().at, err)
		}
		if marker, err := readInstallMarker(dir); err != nil || marker != at {
			t.Errorf("install marker = %v, error %v", marker, err)
		}
	})
}

// A copy that is corrupted in transit is not installed.
func TestSeed_RejectsCorruptTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 1, nil)
		w.mustCreateTerritories(firstWriter(), 20, "a")
		w.converge(1)
		dir := t.TempDir()
		link := &flakyLink{group: w, corruptAt: 9000}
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
		w := newRaftGroup(t, 1, nil)
		link := &flakyLink{group: w}
		if err := link.seederAt(t.TempDir()).run(t.Context()); crm.CodeOf(err) != crm.CodeUnavailable {
			t.Errorf("without a master: %v", err)
		}
		w.kill(w.nodes[1])
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if err := link.seederAt(t.TempDir(), 1).run(ctx); err == nil {
			t.Error("seeding from a dead master succeeded")
		}
	})
}

// Seed works in a real join. A voter that lost its files is refused, because it would vote without the
// entries that it had acknowledged.
func TestSeed_AMasterJoins(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, r *testCluster) {
		_, cert, err := r.join(r.token("hq", auth.RoleMaster), auth.RoleMaster, func(j *syncproto.Join) {
			j.Sync, j.Raft = syncAddress(3), raftAddress(3)
		})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		peers, err := r.leader().ListPeers(t.Context())
		if err != nil || len(peers) != 2 {
			t.Errorf("a master that is not running is in the Raft configuration: %v, %v", peers, err)
		}
		m := &testMaster{cert: cert, dir: t.TempDir()}
		cfg := Config{Dir: m.dir, Node: cert, CA: r.ca, Dial: r.net.Host(masterCities[0], "m3").Dial}
		if err := Seed(t.Context(), cfg, []string{raftAddress(1), raftAddress(2)}); err != nil {
			t.Fatal(err)
		}
		before := r.leader().raftNode.head()
		r.start(m, 3)
		if got := m.raftNode.head(); got < before-2 {
			t.Errorf("it starts at rev %d, the leader is at %d", got, before)
		}
		r.waitFor("the new master to become a voter", func() bool {
			peers, err := r.leader().ListPeers(t.Context())
			return err == nil && len(peers) == 3 && peers[2].Suffrage == "voter"
		})
		r.commit(m, createAccount(newID(), "Fjord AS", "north"))

		r.kill(m)
		cfg.Dir, cfg.Dial = t.TempDir(), m.host.Revive().Dial
		if err := Seed(t.Context(), cfg, []string{raftAddress(1)}); crm.CodeOf(err) != CodeQuarantined {
			t.Errorf("Seed for a voter without files: got %v, want a quarantine error", err)
		}
	})
}

// A removed master's certificate can no longer fetch the database.
func TestSeed_RefusesARemovedMaster(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		_, cert, err := r.join(r.token("hq", auth.RoleMaster), auth.RoleMaster, func(j *syncproto.Join) {
			j.Sync, j.Raft = syncAddress(2), raftAddress(2)
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := r.leader().RemoveNode(t.Context(), "admin", 2); err != nil {
			t.Fatal(err)
		}
		cfg := Config{Dir: t.TempDir(), Node: cert, CA: r.ca, Dial: r.net.Host(masterCities[0], "m2").Dial}
		wantCode(t, Seed(t.Context(), cfg, []string{raftAddress(1)}), CodeQuarantined)
		if files, err := os.ReadDir(cfg.Dir); err != nil || len(files) > 0 {
			t.Errorf("directory contains %v (error %v), want empty", files, err)
		}
	})
}

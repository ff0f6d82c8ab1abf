package master

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// rejectionCount returns how many rejections a master has counted for a reason.
func (m *testMaster) rejectionCount(reason crm.Code) int {
	return counterValue(m.cfg.Metrics.refused.WithLabelValues(string(reason)))
}

// counterValue reads a counter.
func counterValue(c prometheus.Counter) int {
	reg := prometheus.NewRegistry()
	reg.MustRegister(c)
	families, err := reg.Gather()
	if err != nil || len(families) != 1 {
		return -1
	}
	return int(families[0].GetMetric()[0].GetCounter().GetValue())
}

// sendSlowly sends one byte per second until the peer closes the connection, and returns how long that
// took.
func sendSlowly(c net.Conn, b []byte) time.Duration {
	start := time.Now()
	disconnected := make(chan struct{})
	go func() {
		defer close(disconnected)
		_, _ = io.Copy(io.Discard, c)
	}()
	for i := 0; ; i++ {
		select {
		case <-disconnected:
			return time.Since(start)
		case <-time.After(time.Second):
			_, _ = c.Write(b[i%len(b):][:1])
		}
	}
}

// slowHello is the start of a TLS ClientHello that never completes.
var slowHello = []byte{0x16, 3, 1, 0x3f, 0xff, 1, 0, 0x3f, 0xfb, 3, 3}

// More slow clients connect than there are handshake slots. All are disconnected in time and counted, and
// a branch that connects meanwhile is served as soon as a slot is free.
func TestListener_DisconnectsSlowClients(t *testing.T) {
	const slowClients = 300 // the listener allows 256 concurrent handshakes
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b, m := r.branch("warsaw", "Warsaw"), r.leader()
		failed := m.cfg.Metrics.handshakes.WithLabelValues("failed")
		before := counterValue(failed)
		host := r.net.Host("Madrid", "attacker")
		took := make(chan time.Duration, slowClients)
		var wg sync.WaitGroup
		for range slowClients {
			c, err := host.Dial(t.Context(), m.cfg.SyncAddress)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			wg.Go(func() { took <- sendSlowly(c, slowHello) })
		}
		start := time.Now()
		b.connect(m)
		waited := time.Since(start)
		wg.Wait()
		close(took)
		longest := time.Duration(0)
		for d := range took {
			longest = max(longest, d)
		}
		disconnected := counterValue(failed) - before
		t.Logf("a branch was served after %v, the last of %d slow clients was disconnected after %v", waited, slowClients, longest)
		if waited > 15*time.Second || longest > 30*time.Second {
			t.Errorf("a branch was served after %v, the last slow client was disconnected after %v", waited, longest)
		}
		if disconnected != slowClients {
			t.Errorf("%d failed handshakes are counted, want %d", disconnected, slowClients)
		}
	})
}

// A node with a valid certificate sends its Hello very slowly. It is disconnected in time and counted.
func TestListener_TimesOutSlowHello(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b, m := r.branch("warsaw", "Warsaw"), r.leader()
		raw, err := b.host.Dial(t.Context(), m.cfg.SyncAddress)
		if err != nil {
			t.Fatal(err)
		}
		c := tls.Client(raw, auth.ClientTLS(b.cert, r.ca.Cert, time.Now, auth.ExpectMaster, auth.ALPNSync))
		defer c.Close()
		if err := c.HandshakeContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		hello := helloBytes(t, b.hello())
		if took := sendSlowly(c, hello[:len(hello)-1]); took > 15*time.Second {
			t.Errorf("it took %v to hang up", took)
		}
		if got := m.rejectionCount(crm.CodeTimeout); got != 1 {
			t.Errorf("unexpected rejection count %d", got)
		}
		b.connect(m)
	})
}

// A node with a valid certificate sends malformed frames, both in place of its Hello and during a session.
// It is disconnected and counted, and another branch is still served.
func TestFrames_MalformedAreRejected(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b, honest, m := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid"), r.leader()
		r.waitFor("the cluster version upgrade, which ends sessions", func() bool {
			s, err := m.nodeStatus(m.node)
			return err == nil && s.ClusterVersion == m.cfg.Protocol
		})
		honest.connect(m)
		hello := helloBytes(t, b.hello())
		flipped := slices.Clone(hello)
		flipped[len(flipped)-1] ^= 1
		for _, tt := range []struct {
			name      string
			bytes     []byte
			wantCount int
		}{
			{"oversized", slices.Repeat([]byte{0xff}, 64), 1},
			{"a flipped bit", flipped, 1},
			{"truncated", hello[:len(hello)/2], 0}, // looks like any broken connection
		} {
			for _, inSession := range []bool{false, true} {
				raw, err := b.host.Dial(t.Context(), m.cfg.SyncAddress)
				if err != nil {
					t.Fatal(err)
				}
				c := tls.Client(raw, auth.ClientTLS(b.cert, r.ca.Cert, time.Now, auth.ExpectMaster, auth.ALPNSync))
				if inSession {
					conn := syncproto.NewConn(c)
					if err := conn.Send(b.hello()); err != nil {
						t.Fatal(err)
					}
					f, err := conn.Receive()
					if w, ok := f.(*syncproto.Welcome); ok {
						b.incarnation, b.timeline = w.Incarnation, w.Timeline
					} else {
						t.Fatalf("answered with %v, %v", f, err)
					}
				}
				before := m.rejectionCount(syncproto.CodeFrame)
				if _, err := c.Write(tt.bytes); err != nil {
					t.Fatal(err)
				}
				if err := c.CloseWrite(); err != nil {
					t.Fatal(err)
				}
				_, _ = io.Copy(io.Discard, c) // until the master disconnects
				c.Close()
				time.Sleep(time.Second)
				want := tt.wantCount
				if inSession {
					want = 1 // even half a Hello counts, because its preamble is not a valid frame
				}
				if n := m.rejectionCount(syncproto.CodeFrame) - before; n != want {
					t.Errorf("%s, in session %t: counted %d times, want %d", tt.name, inSession, n, want)
				}
				wantServed(t, r, m, honest)
			}
		}
	})
}

// helloBytes returns the bytes that a Conn sends for a Hello.
func helloBytes(t *testing.T, h *syncproto.Hello) []byte {
	t.Helper()
	local, remote := net.Pipe()
	defer local.Close()
	sent := make(chan error, 1)
	go func() { sent <- syncproto.NewConn(local).Send(h) }()
	b := make([]byte, 4096)
	n, err := remote.Read(b)
	if err == nil {
		err = <-sent
	}
	if err != nil {
		t.Fatal(err)
	}
	return b[:n]
}

// A node that sends too many Hellos is rate limited and counted, and may connect again later.
func TestFlood_OfHellos(t *testing.T) {
	const tries, allowed = 100, 16
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b, honest, m := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid"), r.leader()
		r.waitFor("the cluster version upgrade, which ends sessions", func() bool {
			s, err := m.nodeStatus(m.node)
			return err == nil && s.ClusterVersion == m.cfg.Protocol
		})
		honest.connect(m)
		index, welcomed := m.raftNode.FSM().Applied(), 0
		start := time.Now()
		for range tries {
			f, err := b.dial(m, b.hello())
			if err != nil {
				t.Fatal(err)
			}
			switch f := f.(type) {
			case *syncproto.Welcome:
				welcomed++
				b.incarnation, b.timeline = f.Incarnation, f.Timeline
			case *syncproto.Busy:
			default:
				t.Fatalf("answered with %s", f.Kind())
			}
		}
		limit := allowed + 1 + int(time.Since(start)/time.Second)
		if welcomed > limit || m.rejectionCount(crm.CodeUnavailable) != tries-welcomed {
			t.Errorf("%d of %d Hellos were accepted, want at most %d; %d rejections were counted",
				welcomed, tries, limit, m.rejectionCount(crm.CodeUnavailable))
		}
		if logged := m.raftNode.FSM().Applied() - index; logged > 8 {
			t.Errorf("the flood added %d log entries, want at most 8", logged)
		}
		wantServed(t, r, m, honest)
		time.Sleep(30 * time.Second)
		b.connect(m)
	})
}

// A node that sends thousands of heartbeats and requests per second, and never reads the responses, delays
// only itself.
func TestFlood_InSession(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b, honest, m := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid"), r.leader()
		r.waitFor("the cluster version upgrade, which ends sessions", func() bool {
			s, err := m.nodeStatus(m.node)
			return err == nil && s.ClusterVersion == m.cfg.Protocol
		})
		honest.connect(m)
		f, err := b.dial(m, b.hello())
		if err != nil || f.Kind() != syncproto.KindWelcome {
			t.Fatalf("answered with %v, %v", f, err)
		}
		conn := b.conn
		var flood sync.WaitGroup
		flood.Go(func() {
			for id := uint64(1); ; id++ {
				beat := &syncproto.Heartbeat{T1: time.Now().UnixMilli()}
				if err := conn.Send(beat, beat, beat, beat, beat, beat, beat, beat, &syncproto.Ask{ID: id, What: syncproto.AskLeader}); err != nil {
					return
				}
				time.Sleep(2 * time.Millisecond)
			}
		})
		time.Sleep(5 * time.Second)
		wantServed(t, r, m, honest)
		if m.rejectionCount(crm.CodeUnavailable) == 0 {
			t.Error("no dropped heartbeat was counted")
		}
		b.disconnect()
		flood.Wait()
	})
}

// wantServed checks that a well-behaved branch's edit is committed and returned promptly.
func wantServed(t *testing.T, r *testCluster, m *testMaster, honest *branch) {
	t.Helper()
	start := time.Now()
	raw := honest.mutation(createAccount(newID(), "acme", "south"))
	honest.push(honest.nextSeq-1, raw)
	for honest.decidedSeq < honest.nextSeq-1 {
		f := honest.frame()
		if f == nil {
			t.Fatal("the honest branch's session ended")
		}
		if batch, ok := f.(*syncproto.Batch); ok {
			honest.apply(batch)
		}
	}
	if took := time.Since(start); took > 2*time.Second {
		t.Errorf("the honest branch's edit took %v", took)
	}
}

// One certificate opens many links, like a relay that keeps reconnecting. The newest link is served, and
// the others are closed and counted.
func TestFlood_OfLinks(t *testing.T) {
	const tries = 50
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b, m := r.branch("warsaw", "Warsaw"), r.leader()
		var links []*syncproto.Conn
		for i := range tries {
			raw, err := b.host.Dial(t.Context(), m.cfg.SyncAddress)
			if err != nil {
				t.Fatal(err)
			}
			conn := syncproto.NewConn(tls.Client(raw, auth.ClientTLS(b.cert, r.ca.Cert, time.Now, auth.ExpectMaster, auth.ALPNLink)))
			defer conn.Close()
			if err := conn.Send(&syncproto.Ask{ID: uint64(i), What: syncproto.AskLeader}); err != nil {
				t.Fatal(err)
			}
			if f, err := conn.Receive(); err != nil || f.Kind() != syncproto.KindAnswer {
				t.Fatalf("link %d is answered with %v, %v", i, f, err)
			}
			links = append(links, conn)
		}
		closed := make([]atomic.Bool, tries)
		for i, conn := range links {
			go func() {
				_, err := conn.Receive()
				closed[i].Store(err != nil)
			}()
		}
		time.Sleep(time.Minute)
		for i := range closed {
			if newest := i == tries-1; closed[i].Load() == newest {
				t.Errorf("link %d: closed = %t, want only the newest link open", i, newest)
			}
		}
		if got := m.rejectionCount(crm.CodeUnavailable); got != tries-1 {
			t.Errorf("unexpected rejection count %d", got)
		}
	})
}

// Each value stores who set it, so 60 KB user names could produce records too large for a frame. Such
// edits are rejected individually, and later edits are applied.
func TestPush_RejectsOversizedActorNames(t *testing.T) {
	const oversizedEdits = 3
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b, m, id := r.branch("warsaw", "Warsaw"), r.leader(), newID()
		b.connect(m)
		b.push(1, b.mutation(createAccount(id, "Fjord AS", "north")))
		for i := range oversizedEdits {
			longActor := strings.Repeat(string(rune('a'+i)), 60<<10)
			setPhone := edittest.PatchOp(entityAccount, id, accountPhone, crm.PhoneValue(fmt.Sprint("+351 21 000 00", i)))
			b.push(crm.Seq(i+2), b.mutationOf(longActor, setPhone))
		}
		b.push(oversizedEdits+2, b.mutation(edittest.PatchOp(entityAccount, id, accountName, crm.TextValue("Fjord ASA"))))
		for b.decidedSeq < oversizedEdits+2 {
			if batch, ok := b.frame().(*syncproto.Batch); ok {
				b.apply(batch)
			}
		}
		if len(b.outcomes) != oversizedEdits {
			t.Errorf("outcomes %+v", b.outcomes)
		}
		for _, o := range b.outcomes {
			if o.Kind != crm.Rejected || o.Code != crm.CodeTooLarge {
				t.Errorf("outcome %+v", o)
			}
		}
		for _, rec := range b.base {
			if size := len(crm.AppendRecord(nil, rec)); size > 4<<10 {
				t.Errorf("%s takes %d bytes", describeRecord(rec), size)
			}
		}
		if got := b.base[store.RecordKey{Entity: entityAccount, ID: id}].Value(accountName).Str(); got != "Fjord ASA" {
			t.Errorf("the account is called %q", got)
		}
	})
}

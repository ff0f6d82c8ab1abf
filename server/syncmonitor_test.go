package server_test

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// A branchLink controls the connections that the replica of a pair opens.
type branchLink struct {
	mu      sync.Mutex
	conns   []net.Conn
	dials   int
	refused bool
	limit   atomic.Int64 // bytes that a connection may receive; 0: unlimited
}

// A limitedConn hangs and then fails once it has received its limit.
type limitedConn struct {
	net.Conn
	left int
}

func (c *limitedConn) Read(p []byte) (int, error) {
	if c.left == 0 {
		time.Sleep(15 * time.Second) // virtual time
		return 0, errors.Join(net.ErrClosed, c.Close())
	}
	n, err := c.Conn.Read(p[:min(len(p), c.left)])
	c.left -= n
	return n, err
}

// newLinkedPair must be called in virtual time.
func newLinkedPair(t *testing.T) (hq, branch *servertest.Node, l *branchLink) {
	l = &branchLink{}
	env := servertest.Env()
	dial := env.Dial
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.dials++; l.refused {
			return nil, errors.Join(errors.New("refused by the test"), c.Close())
		}
		if limit := l.limit.Load(); limit > 0 {
			c = &limitedConn{c, int(limit)}
		}
		l.conns = append(l.conns, c)
		return c, nil
	}
	hq, branch = newPair(t, servertest.WithEnv(env), withIdleQueue)
	return hq, branch, l
}

func (l *branchLink) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		c.Close()
	}
}

// refuse sets whether new connections fail, and returns the number of dials since the last call.
func (l *branchLink) refuse(refused bool) (dials int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	dials, l.dials, l.refused = l.dials, 0, refused
	return dials
}

func branchAt(t *testing.T, hq *servertest.Node) api.Node {
	t.Helper()
	nodes, err := hq.Client.Nodes().List(t.Context())
	must(t, err)
	return nodes[1]
}

func TestTraffic_ReconnectOpensOneConnection(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, _, link := newLinkedPair(t)
		time.Sleep(10 * time.Minute) // virtual time, for the exchanges that follow a start
		link.refuse(false)
		for range 8 {
			link.reset()
			time.Sleep(30 * time.Second) // virtual time
		}
		if dials := link.refuse(true); dials != 8 {
			t.Errorf("8 resets caused %d connections", dials)
		}
		must(t, hq.Keys().AddRoot())
		time.Sleep(5 * time.Minute) // virtual time
		if dials := link.refuse(false); dials == 0 || dials > 16 {
			t.Errorf("%d failed attempts to fetch keys and report health in five minutes, want 1 to 16", dials)
		}
	})
}

func TestTraffic_SurvivesRestarts(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		time.Sleep(time.Minute) // virtual time
		branch.Stop()
		own, reported := branch.TrafficDays()[0], branchAt(t, hq).Report.Traffic
		if len(reported) != 1 || reported[0].Received == 0 || reported[0].Received > own.Received {
			t.Fatalf("the branch counted %+v and reported %+v", own, reported)
		}
		hq.Stop()
		hq = servertest.Start(t, hq.Settings)
		time.Sleep(time.Minute) // virtual time
		if n := branchAt(t, hq); !slices.Equal(n.Report.Traffic, reported) || n.SyncStatus.State != api.SyncOffline {
			t.Errorf("the restarted master has %+v and %+v", n.Report.Traffic, n.SyncStatus)
		}
		if got := servertest.Start(t, branch.Settings).TrafficDays()[0]; got.Received < reported[0].Received {
			t.Errorf("the restarted branch has %+v, and had %+v", got, own)
		}
	})
}

func TestSync_LastSyncSurvivesOfflineRestart(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		time.Sleep(3 * time.Minute) // virtual time
		synced := branch.Replica().Status().AsOf
		time.Sleep(2 * time.Second) // virtual time
		if got := branch.SavedAsOf(); got.Before(synced) {
			t.Errorf("a crash while online would leave %v, want at least %v", got, synced)
		}
		hq.Stop()
		time.Sleep(time.Minute) // virtual time
		want := branch.Replica().Status().AsOf
		if got := branch.SavedAsOf(); !got.Equal(want) {
			t.Errorf("a crash while offline would leave %v, want %v", got, want)
		}
		branch.Stop()
		if s, err := servertest.Start(t, branch.Settings).Status(t.Context()); err != nil || !s.AsOf.Equal(want) {
			t.Errorf("last synced at %v, want %v; error %v", s.AsOf, want, err)
		}
	})
}

// Each connection carries the handshake, but never a whole record.
func TestSync_StallIsShownAndRaisesAlerts(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch, link := newLinkedPair(t)
		want := func(state api.SyncState, alerts int) {
			t.Helper()
			for _, n := range []*servertest.Node{hq, branch} {
				if got := branchAt(t, n).SyncStatus; got == nil || got.State != state {
					t.Fatalf("%s shows %+v, want %s", n.Identity().Site, got, state)
				}
				if got := syncStateMetric(t, n); got != string(state) {
					t.Errorf("the metric at %s is %q, want %s", n.Identity().Site, got, state)
				}
			}
			if got := countStallAlerts(t, hq); got != alerts {
				t.Errorf("%s: got %d alerts, want %d", state, got, alerts)
			}
		}
		link.limit.Store(3500)
		link.reset()
		text := make([]byte, 4000)
		rand.Read(text)
		_, err := hq.Client.Records().Create(t.Context(), "account", api.Fields{
			"name": "Large", "territory": "iberia", "description": hex.EncodeToString(text),
		}, 0)
		must(t, err)
		time.Sleep(4 * time.Minute) // virtual time
		for range 12 {
			want(api.SyncStalled, 0)
			time.Sleep(7 * time.Second) // virtual time
		}
		time.Sleep(10 * time.Minute) // virtual time
		link.limit.Store(0)
		time.Sleep(2 * time.Minute) // virtual time
		want(api.SyncUpToDate, 2)   // one by each node
	})
}

// The sync session stays open, but no other connection gets through.
func TestSync_FilesStallAlone(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch, link := newLinkedPair(t)
		account, err := branch.Client.Records().Create(t.Context(), "account", api.Fields{"name": "Gull"}, 0)
		must(t, err)
		link.refuse(true)
		attachRandom(t, branch, "account", account.Item.ID, 50_000)
		time.Sleep(8 * time.Minute) // virtual time
		got := branch.SyncStatus()
		if !slices.Equal(got.Stalled, []string{"uploads"}) || got.Uploads != (api.FileBacklog{Files: 1, Bytes: 50_000}) {
			t.Errorf("got %+v, want one stalled upload", got)
		}
		if got := countStallAlerts(t, hq); got != 1 {
			t.Errorf("head office has %d alerts, want 1", got)
		}
		link.refuse(false)
		time.Sleep(2 * time.Minute) // virtual time
		if got := branch.SyncStatus(); got.State != api.SyncUpToDate {
			t.Errorf("after the link recovered: %+v", got)
		}
	})
}

func syncStateMetric(t *testing.T, n *servertest.Node) (state string) {
	families, err := n.Registry().Gather()
	must(t, err)
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == "tradepost_sync_state" && m.Gauge.GetValue() == 1 {
				state += m.Label[2].GetValue()
			}
		}
	}
	return state
}

func countStallAlerts(t *testing.T, n *servertest.Node) (count int) {
	_, err := n.Backend().Read(t.Context(), crm.Consistency{}, func(rd *store.Reader) error {
		return server.EachRecord(rd, crm.EntityReview, func(rec *crm.Record) {
			if rec.Value(crm.ReviewCode).Str() == string(health.CodeSyncStalled) {
				count++
			}
		})
	})
	must(t, err)
	return count
}

package master

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

func TestCommitter_InvalidEditIsNotLogged(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		r.awaitHead(m)
		before := m.raftNode.Stats()["last_log_index"]
		_, err := m.Commit(t.Context(), crm.Request{Actor: "boss", Intent: "account.create", Ops: []crm.Op{createAccount(newID(), "", "north")}})
		wantCode(t, err, crm.CodeRequired)
		_, err = m.Commit(t.Context(), crm.Request{Actor: "boss", Ops: []crm.Op{createNote(newID(), newID(), "of nobody")}})
		wantCode(t, err, crm.CodeNotFound)
		if after := m.raftNode.Stats()["last_log_index"]; after != before {
			t.Errorf("the log went from %s to %s", before, after)
		}
	})
}

func TestCommitter_EditMayDependOnPreviousEdit(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		for range 20 {
			id := newID()
			r.commit(m, createAccount(id, "Fjord AS", "north"))
			r.commit(m, createNote(newID(), id, "not in bbolt yet"))
		}
	})
}

func TestCommitter_RejectsOversizedEdit(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		var ops []crm.Op
		id := newID()
		r.commit(m, createAccount(id, "Fjord AS", "north"))
		for range 3 {
			ops = append(ops, createNote(newID(), id, strings.Repeat("x", 30<<10)))
		}
		_, err := m.Commit(t.Context(), crm.Request{Actor: "boss", Ops: ops})
		wantCode(t, err, crm.CodeTooLarge)
		r.commit(m, ops[0], ops[1])
	})
}

func TestCommitter_CanceledCallerGetsError(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		_, err := m.Commit(ctx, crm.Request{Actor: "boss", Ops: []crm.Op{createAccount(newID(), "x", "north")}})
		if code := crm.CodeOf(err); code != crm.CodeUnavailable && code != crm.CodeTimeout {
			t.Errorf("got code %s (%v), want unavailable or timeout", code, err)
		}
		m.stop()
		_, err = m.committer.commit(t.Context(), crm.Request{Actor: "boss"})
		wantCode(t, err, crm.CodeUnavailable)
	})
}

// numberedOrders defines an entity with a number series and returns a function that builds create ops for
// it.
func numberedOrders(r *testCluster, m *testMaster) func(number, code string) crm.Op {
	order := &crm.Entity{
		ID: 18, Name: "order", Label: "Order", Plural: "Orders", Home: crm.HomeHeadOffice, Title: []string{"number"},
		Fields: []*crm.Field{
			{ID: 16, Name: "number", Label: "Number", Kind: crm.Text, Series: "ORD", Unique: true},
			{ID: 17, Name: "code", Label: "Code", Kind: crm.Text, Unique: true},
		},
	}
	r.commit(m, crm.MetadataOps(order)...)
	return func(number, code string) crm.Op {
		cells := []crm.Input{{Field: 16, Value: crm.TextValue(number)}, {Field: 17, Value: crm.TextValue(code)}}
		return crm.Op{Kind: crm.OpCreate, Entity: 18, Record: newID(), Cells: cells}
	}
}

// The masters share one series. It continues after imported numbers, skips manually entered ones, has no
// gap after a rejection and does not reuse a deleted record's number.
func TestCommitter_NumbersDocuments(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		leader, follower := r.leader(), r.follower()
		order := numberedOrders(r, leader)
		var got []string
		create := func(m *testMaster, ops ...crm.Op) {
			r.awaitRev(m, leader.raftNode.Evaluated())
			r.commit(m, ops...)
			r.read(m, func(tx *store.Tx) error {
				for _, op := range ops {
					rec, err := tx.Record(18, op.Record)
					if err != nil {
						return err
					}
					got = append(got, strings.TrimPrefix(rec.Value(16).Str(), "ORD-0000"))
				}
				return nil
			})
		}
		create(leader, order("ORD-000040", "taken"))
		create(follower, order("", ""))
		create(leader, order("ORD-000042", ""))
		create(leader, order("", ""), order("", ""), order("ORD-000044", ""))
		rejected, err := leader.committer.commit(t.Context(), crm.Request{Actor: "boss", Ops: []crm.Op{order("", "taken")}})
		if err != nil || rejected.Outcome.Code != crm.CodeDuplicateKey {
			t.Fatalf("outcome %+v, error %v; want a logged rejection", rejected.Outcome, err)
		}
		last := order("", "")
		create(follower, last)
		r.commit(follower, crm.Op{Kind: crm.OpDelete, Entity: 18, Record: last.Record, BaseVersion: versionAtHead(r, follower, last)})
		create(leader, order("", ""))
		if got, want := strings.Join(got, " "), "40 41 42 43 45 44 46 47"; got != want {
			t.Errorf("numbers %s, want %s", got, want)
		}
	})
}

func versionAtHead(r *testCluster, m *testMaster, op crm.Op) (version crm.Version) {
	r.read(m, func(tx *store.Tx) error {
		rec, err := tx.Record(op.Entity, op.Record)
		if err == nil {
			version, err = tx.Version(rec)
		}
		return err
	})
	return version
}

// Disk I/O takes no virtual time, so any elapsed time comes from a timer.
func TestCommitter_ReadableWithoutDelay(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		start := time.Now()
		for range 5 {
			if rev := r.commit(m, createAccount(newID(), "Fjord AS", "north")); m.raftNode.Head() < rev {
				t.Errorf("rev %d was acknowledged while readers see %d", rev, m.raftNode.Head())
			}
		}
		if took := time.Since(start); took != 0 {
			t.Errorf("five writes waited for %v", took)
		}
	})
}

// Concurrent callers share Raft entries. The test uses real time and real disks.
func TestCommitter_ManyCallers(t *testing.T) {
	if testing.Short() {
		t.Skip("slow throughput test")
	}
	m := realMaster(t)
	const callers, editsPerCaller = 64, 50
	var running sync.WaitGroup
	var failed atomic.Int64
	first := m.raftNode.Stats()["last_log_index"]
	start := time.Now()
	for range callers {
		running.Go(func() {
			for range editsPerCaller {
				got, err := m.Commit(t.Context(), crm.Request{Actor: "clerk", Ops: []crm.Op{createAccount(newID(), "busy", "north")}})
				if err != nil || got.Outcome.Kind != crm.Accepted {
					failed.Add(1)
				}
			}
		})
	}
	running.Wait()
	took := time.Since(start)
	lastIndex := m.raftNode.Stats()["last_log_index"]
	t.Logf("%d edits of %d callers in %v, %.0f/s; log from %s to %s",
		callers*editsPerCaller, callers, took, callers*editsPerCaller/took.Seconds(), first, lastIndex)
	if n := failed.Load(); n != 0 {
		t.Errorf("%d commits failed", n)
	}
	o, err := m.Await(t.Context(), callers*editsPerCaller)
	if err != nil || o.Kind != crm.Accepted {
		t.Errorf("last outcome %+v, %v", o, err)
	}
}

// realMaster runs one master outside a synctest bubble, on the loopback interface.
func realMaster(t *testing.T) *Master {
	t.Helper()
	ca, err := auth.NewCA("c1", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	r := &testCluster{t: t, ca: ca}
	ports := map[string]net.Listener{}
	for _, kind := range []string{ListenSync, ListenRaft} {
		if ports[kind], err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
	}
	d := &net.Dialer{}
	m, err := Open(Config{Business: rule.Business{},
		Dir: t.TempDir(), Node: r.sign(auth.Identity{Cluster: "c1", Role: auth.RoleMaster, Site: "hq", Node: 1}), CA: ca,
		Listen:      func(kind string) (net.Listener, error) { return ports[kind], nil },
		Dial:        func(ctx context.Context, a string) (net.Conn, error) { return d.DialContext(ctx, "tcp", a) },
		SyncAddress: ports[ListenSync].Addr().String(), RaftAddress: ports[ListenRaft].Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	rm := &testMaster{Master: m}
	r.run(rm)
	err = m.Bootstrap(t.Context(), Initial{Catalog: testCatalog(), Territories: []InitialTerritory{{"north", "North"}}})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestOpen_RejectsInvalidConfig(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, err := auth.NewCA("c1", time.Now(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		r := &testCluster{t: t, ca: ca}
		good := Config{Business: rule.Business{},
			Dir: t.TempDir(), Node: r.sign(auth.Identity{Cluster: "c1", Role: auth.RoleMaster, Site: "hq", Node: 1}), CA: ca,
			Listen:      func(string) (net.Listener, error) { return nil, errors.New("no port") },
			Dial:        func(context.Context, string) (net.Conn, error) { return nil, errors.New("no route") },
			SyncAddress: "m1:1", RaftAddress: "m1:2"}
		for name, edit := range map[string]func(*Config){
			"Dir": func(c *Config) { c.Dir = "" }, "CA": func(c *Config) { c.CA = nil }, "Listen": func(c *Config) { c.Listen = nil },
			"SyncAddress": func(c *Config) { c.SyncAddress = "" }, "no port": func(*Config) {},
			"replica": func(c *Config) {
				c.Node = r.sign(auth.Identity{Cluster: "c1", Role: auth.RoleReplica, Site: "hq", Node: 1})
			},
		} {
			c := good
			edit(&c)
			if _, err := Open(c); err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

func TestMetrics_AreWellNamed(t *testing.T) {
	reg := prometheus.NewPedanticRegistry()
	m := NewMetrics(reg)
	m.conflicts.WithLabelValues("account", "conflict").Inc()
	m.ackDuration.WithLabelValues("cluster").Observe(0.1)
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "tradepost_") || f.GetHelp() == "" {
			t.Errorf("metric %q lacks its prefix or help", f.GetName())
		}
	}
}

func TestPush_AFullSubmissionFitsAnEntry(t *testing.T) {
	for _, size := range []int{39, 1000, crm.MaxMutation} {
		var mutations [][]byte
		for room := syncserver.MaxSubmissionBytes; room >= size+syncserver.MutationOverhead; room -= size + syncserver.MutationOverhead {
			mutations = append(mutations, make([]byte, size))
		}
		e := fsm.PushOf(syncserver.Submission{Node: 1<<32 - 1, Incarnation: 1<<32 - 1, OffsetMillis: -fsm.MaxMillis, Mutations: mutations}, fsm.MaxMillis)
		if _, err := fsm.EncodeEntry(e); err != nil {
			t.Errorf("%d mutations of %d bytes: %v", len(mutations), size, err)
		}
	}
}

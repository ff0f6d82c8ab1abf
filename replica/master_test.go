package replica

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// A scriptedMaster is a master for tests. It exchanges real frames over net.Pipe, runs decide.Decide on a
// real base file, and can be configured to misbehave.
type scriptedMaster struct {
	tb         testing.TB
	db         *store.DB
	timeline   uint64
	masterNode crm.NodeID // author of the edits made at the master

	mu              sync.Mutex // protects the fields below
	down            bool
	conns           []net.Conn
	hellos          []*syncproto.Hello
	appliedCursors  []crm.Rev
	pushes          int     // number of Push frames received
	seq             crm.Seq // last Seq of masterNode
	states          map[crm.NodeID]*store.NodeState
	site            map[crm.NodeID]string
	changed         chan struct{}
	partItems       int // items per non-final batch; 0 sends a single batch
	stopAfterParts  int // stop the feed after this many parts; 0 means never
	holdFeed        bool
	busyReplies     int             // number of further pushes to answer with Busy
	gapReplies      int             // number of further pushes to answer with a spurious Gap
	helloReply      syncproto.Frame // sent instead of Welcome
	corruptBatch    func(*syncproto.Batch)
	mute            bool // send nothing after Welcome
	backupRev       crm.Rev
	now             func() time.Time
	clockCorrection int64 // milliseconds that the masters add to a branch's timestamps
}

const (
	lisbon      = "lisbon"
	replicaNode = crm.NodeID(7)
)

// newScriptedMaster is like newCatalogMaster, but with -short it has only accounts, contacts and the entities that they
// link to: syncing and checking the rest of the catalog would take most of the time.
func newScriptedMaster(tb testing.TB) *scriptedMaster {
	tb.Helper()
	if !testing.Short() {
		return newCatalogMaster(tb)
	}
	return smallMaster.open(tb)
}

// newCatalogMaster returns a master with the built-in catalog, the territories north and south, and the
// site lisbon, which is granted both.
func newCatalogMaster(tb testing.TB) *scriptedMaster {
	tb.Helper()
	return catalogMaster.open(tb)
}

// An initialMaster is a state that scripted masters start from. Building it costs more than most tests.
type initialMaster struct {
	setup []crm.Request
	once  sync.Once
	file  []byte
	seq   crm.Seq
}

var (
	catalogMaster = initialMaster{setup: append(catalog.Requests("setup"), catalog.PipelineRequest("setup"))}
	smallMaster   = initialMaster{setup: []crm.Request{edittest.DefineEntities(catalog.Entities(), "account", "contact")}}
)

func (s *initialMaster) open(tb testing.TB) *scriptedMaster {
	tb.Helper()
	s.once.Do(func() { s.file, s.seq = s.build(tb) })
	path := filepath.Join(tb.TempDir(), "master.db")
	if err := os.WriteFile(path, s.file, 0o600); err != nil {
		tb.Fatal(err)
	}
	m := openScriptedMaster(tb, path)
	m.seq = s.seq
	return m
}

func (s *initialMaster) build(tb testing.TB) (file []byte, seq crm.Seq) {
	tb.Helper()
	m := openScriptedMaster(tb, filepath.Join(tb.TempDir(), "master.db"))
	m.now = func() time.Time { return time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) } // when a synctest bubble starts
	if err := m.db.Update(func(tx *store.Tx) error { return tx.SetTimeline(m.timeline) }); err != nil {
		tb.Fatal(err)
	}
	for _, req := range s.setup {
		m.edit(req.Ops...)
	}
	m.edit(create(crm.EntityTerritory, "territory north", text(crm.TerritoryCode, "north"), text(crm.TerritoryName, "North")))
	m.edit(create(crm.EntityTerritory, "territory south", text(crm.TerritoryCode, "south"), text(crm.TerritoryName, "South")))
	m.edit(create(crm.EntitySite, "site lisbon", crm.Input{Field: crm.SiteName, Value: crm.TextValue(lisbon)},
		crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue("north", "south")}, crm.Input{Field: crm.SiteHome, Value: crm.TextValue("north")}))
	file, err := os.ReadFile(m.db.Path())
	if err != nil {
		tb.Fatal(err)
	}
	return file, m.seq
}

// growBytes is the step by which the files of tests grow. With the default, copying or searching a file would mostly
// read zeros.
const growBytes = 128 << 10

func openScriptedMaster(tb testing.TB, path string) *scriptedMaster {
	tb.Helper()
	db, err := store.Open(path, store.Options{NoSync: true, GrowBytes: growBytes})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = db.Close() })
	return &scriptedMaster{
		tb:         tb,
		db:         db,
		timeline:   1,
		masterNode: 1,
		states:     map[crm.NodeID]*store.NodeState{},
		site:       map[crm.NodeID]string{replicaNode: lisbon},
		changed:    make(chan struct{}),
		now:        time.Now,
	}
}

func (m *scriptedMaster) head() (rev crm.Rev) {
	m.view(func(tx *store.Tx) { rev, _ = tx.Rev() })
	return rev
}

func (m *scriptedMaster) view(fn func(*store.Tx)) {
	m.tb.Helper()
	if err := m.db.View(func(tx *store.Tx) error { fn(tx); return nil }); err != nil {
		m.tb.Fatal(err)
	}
}

// edit makes an edit at the master and fails the test if it is rejected.
func (m *scriptedMaster) edit(ops ...crm.Op) crm.Rev {
	m.tb.Helper()
	o := m.editAt(m.now().UnixMilli(), ops...)
	if o.Kind == crm.Rejected {
		m.tb.Fatalf("edit at the master was rejected: %s", o.Message)
	}
	return o.Rev
}

func (m *scriptedMaster) editAt(at int64, ops ...crm.Op) crm.Outcome {
	m.tb.Helper()
	return m.commitAt(at, crm.Request{Actor: "ana", Intent: "test", Ops: ops})
}

func (m *scriptedMaster) commitAt(at int64, req crm.Request) crm.Outcome {
	m.tb.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seq++
	var lineage crm.Lineage
	m.view(func(tx *store.Tx) { lineage, _ = tx.Lineage() })
	mut := req.Mutation(m.masterNode, lineage)
	mut.Seq, mut.HLC = m.seq, crm.NewHLC(at)
	return m.decide(mut, crm.AppendMutation(nil, mut), true)
}

// decide decides one mutation in its own transaction. The caller must hold m.mu.
func (m *scriptedMaster) decide(mut *crm.Mutation, raw []byte, atMaster bool) (o crm.Outcome) {
	m.tb.Helper()
	err := m.db.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		env := decide.Env{Rev: rev + 1, HLC: mut.HLC, Home: crm.HeadOffice, AtMaster: atMaster, Business: rule.Business{}}
		if env.Lineage, err = tx.Lineage(); err != nil {
			return err
		}
		if !atMaster {
			a, err := grantsOf(tx, m.site[mut.Node])
			if err != nil {
				return err
			}
			env.Home, env.Writable, env.HLC = a.home, a.writable, crm.NewHLC(mut.HLC.Millis()+m.clockCorrection)
		}
		dec, after, err := decidePushed(tx, mut, raw, env)
		if err != nil {
			return err
		}
		for _, r := range dec.Writes {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		for _, r := range dec.Refused {
			if err := tx.SetRefused(r.Record, r.ReviewItem); err != nil {
				return err
			}
		}
		o = dec.Outcome
		if o.Kind != crm.Accepted {
			if err := tx.PutOutcome(o); err != nil {
				return err
			}
		}
		if s := m.states[mut.Node]; s != nil {
			s.LastSeq, s.LastHash = mut.Seq, after
		}
		return tx.SetRev(rev + 1)
	})
	if err != nil {
		m.tb.Error(err)
	}
	close(m.changed)
	m.changed = make(chan struct{})
	return o
}

// readPushed decodes a mutation. For a redacted one it returns only the node, Seq and previous hash.
func readPushed(raw []byte) (*crm.Mutation, error) {
	if !crm.IsRedacted(raw) {
		return crm.DecodeMutation(raw)
	}
	w, err := crm.DecodeRedacted(raw)
	return &crm.Mutation{Node: w.Node, Seq: w.Seq, Prev: w.Prev}, err
}

// decidePushed decides a mutation and returns the chain hash after it.
func decidePushed(tx *store.Tx, mut *crm.Mutation, raw []byte, env decide.Env) (crm.Decision, crm.ChainHash, error) {
	if !crm.IsRedacted(raw) {
		dec, err := decide.Decide(tx, mut, env)
		return dec, crm.Chain(mut.Prev, raw), err
	}
	w, err := crm.DecodeRedacted(raw)
	if err != nil {
		return crm.Decision{}, crm.ChainHash{}, err
	}
	dec, err := decide.DecideRedacted(tx, w, env)
	return dec, w.After, err
}

// dial is the replica's Config.Dial.
func (m *scriptedMaster) dial(context.Context, string) (net.Conn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down {
		return nil, errors.New("network is unreachable")
	}
	client, server := net.Pipe()
	m.conns = append(m.conns, server)
	go m.serve(server)
	return client, nil
}

// disconnect ends all sessions and refuses new ones until heal is called.
func (m *scriptedMaster) disconnect() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.down = true
	for _, c := range m.conns {
		_ = c.Close()
	}
	m.conns = nil
}

func (m *scriptedMaster) set(edit func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	edit()
	close(m.changed)
	m.changed = make(chan struct{})
}

func (m *scriptedMaster) heal() { m.set(func() { m.down = false }) }

func (m *scriptedMaster) lastHello() *syncproto.Hello {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.hellos) == 0 {
		return nil
	}
	return m.hellos[len(m.hellos)-1]
}

// serve runs one session until the pipe is closed.
func (m *scriptedMaster) serve(c net.Conn) {
	conn := syncproto.NewConn(c)
	defer conn.Close()
	f, err := conn.Receive()
	if err != nil {
		return
	}
	h := f.(*syncproto.Hello)
	m.mu.Lock()
	m.hellos = append(m.hellos, h)
	first, mute := m.helloReply, m.mute
	if first == nil {
		first = m.welcome(h)
	}
	m.mu.Unlock()
	if err := conn.Send(first); err != nil {
		return
	}
	if _, ok := first.(*syncproto.Welcome); !ok {
		return
	}
	done := make(chan struct{})
	out, repairs := make(chan syncproto.Frame, 1024), make(chan *syncproto.Repair, 1024)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer close(done)
	defer c.Close()
	if !mute {
		wg.Go(func() { m.feed(conn, h, repairs, done) })
	}
	wg.Go(func() {
		for {
			select {
			case f := <-out:
				if conn.Send(f) != nil {
					return
				}
			case <-done:
				return
			}
		}
	})
	for {
		f, err := conn.Receive()
		if err != nil {
			return
		}
		if repair, ok := f.(*syncproto.Repair); ok {
			repairs <- repair
		}
		if reply := m.handleFrame(h.Node, f); reply != nil && !mute {
			out <- reply
		}
	}
}

// welcome admits a node. The caller must hold m.mu.
func (m *scriptedMaster) welcome(h *syncproto.Hello) *syncproto.Welcome {
	s := m.states[h.Node]
	if s == nil {
		s = &store.NodeState{Node: h.Node}
		m.states[h.Node] = s
	}
	if h.Incarnation == 0 {
		s.Incarnation++
	}
	now := m.now().UnixMilli()
	w := &syncproto.Welcome{
		Proto:       syncproto.MaxVersion,
		Timeline:    m.timeline,
		Incarnation: s.Incarnation,
		LastSeq:     s.LastSeq,
		LastHash:    s.LastHash,
		Head:        m.head(),
		BackupRev:   m.backupRev,
		HelloSent:   h.Sent,
		Received:    now,
		Sent:        now,
		IsLeader:    true,
		Masters:     []string{"master:1"},
	}
	var l crm.Lineage
	m.view(func(tx *store.Tx) { l, _ = tx.Lineage() })
	for _, f := range l.Forks {
		w.Lineage = append(w.Lineage, syncproto.Fork(f))
	}
	return w
}

func (m *scriptedMaster) handleFrame(node crm.NodeID, f syncproto.Frame) syncproto.Frame {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch f := f.(type) {
	case *syncproto.Push:
		return m.push(node, f)
	case *syncproto.Applied:
		m.appliedCursors = append(m.appliedCursors, f.Cursor)
	case *syncproto.Heartbeat:
		if !f.Reply {
			f.Reply, f.T2, f.T3, f.Head = true, m.now().UnixMilli(), m.now().UnixMilli(), m.head()
			return f
		}
	case *syncproto.Ask:
		return &syncproto.Answer{ID: f.ID, Rev: m.head()}
	}
	return nil
}

func (m *scriptedMaster) push(node crm.NodeID, f *syncproto.Push) syncproto.Frame {
	m.pushes++
	s := m.states[node]
	switch {
	case m.busyReplies > 0:
		m.busyReplies--
		return &syncproto.Busy{RetryAfterMillis: 200, Reason: "test"}
	case m.gapReplies > 0:
		m.gapReplies--
		return &syncproto.Gap{Expected: s.LastSeq + 1}
	case f.First > s.LastSeq+1:
		return &syncproto.Gap{Expected: s.LastSeq + 1}
	}
	for _, raw := range f.Mutations {
		mut, err := readPushed(raw)
		switch {
		case err != nil:
			m.tb.Errorf("push: %v", err)
			return nil
		case mut.Seq <= s.LastSeq:
			continue
		case mut.Prev != s.LastHash || mut.Node != node:
			return &syncproto.Frozen{Reason: "fork"}
		}
		m.decide(mut, raw, false)
	}
	return &syncproto.Pushed{Seq: s.LastSeq}
}

// feed sends batches until the session ends.
func (m *scriptedMaster) feed(conn *syncproto.Conn, h *syncproto.Hello, repairs <-chan *syncproto.Repair, done <-chan struct{}) {
	f := &scriptedFeed{m: m, node: h.Node, cursor: h.Cursor, sentRev: max(h.Cursor, h.Staged.Upto.Rev),
		resend: h.Resend, bootstrap: h.Staged.IsZero() && h.Cursor == 0}
	for {
		m.mu.Lock()
		changed, hold := m.changed, m.holdFeed
		m.mu.Unlock()
		var b *syncproto.Batch
		if !hold {
			b = f.next()
		}
		if b != nil {
			if conn.Send(b) != nil {
				return
			}
			if !b.Final {
				f.parts++
				m.mu.Lock()
				stop := m.stopAfterParts > 0 && f.parts >= m.stopAfterParts
				m.mu.Unlock()
				if stop {
					return
				}
				continue
			}
		}
		select {
		case <-changed:
		case r := <-repairs: // answered by resending whole territories
			f = &scriptedFeed{m: m, node: h.Node, cursor: r.Cursor, sentRev: r.Cursor, repairNumber: r.Number}
			for _, w := range r.Territories {
				f.resend = append(f.resend, w.Territory)
			}
		case <-done:
			return
		}
	}
}

// A scriptedFeed is a simple, unoptimized feed. A batch lists all changes and is split only between
// revisions. It is not split if it resends a full territory to a bootstrapped base.
type scriptedFeed struct {
	m            *scriptedMaster
	node         crm.NodeID
	cursor       crm.Rev
	sentRev      crm.Rev // highest revision sent so far
	resend       []crm.TerritoryID
	repairNumber uint32 // Number of the last Repair
	bootstrap    bool
	parts        int
	started      bool
}

type itemAtRev struct {
	rev crm.Rev
	it  syncproto.Item
}

func (f *scriptedFeed) next() (b *syncproto.Batch) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	f.m.view(func(tx *store.Tx) { b = f.read(tx) })
	return b
}

func (f *scriptedFeed) read(tx *store.Tx) *syncproto.Batch {
	head, _ := tx.Rev()
	if head == f.cursor && f.started {
		return nil
	}
	granted, full := f.grants(tx)
	b := &syncproto.Batch{Timeline: f.m.timeline, From: f.cursor, To: head, Final: true, FullTerritories: full, Repair: f.repairNumber}
	b.DecidedSeq, b.Upto = f.m.states[f.node].LastSeq, syncproto.EndOfRev(head)
	part, corruptBatch := f.m.partItems, f.m.corruptBatch
	var list []itemAtRev
	for _, t := range granted {
		since := f.sentRev
		if slices.Contains(full, t) && !(f.cursor == 0 && f.sentRev > 0) {
			since = 0
		}
		list = append(list, f.items(tx, t, since, granted, slices.Contains(full, t))...)
	}
	slices.SortStableFunc(list, func(a, b itemAtRev) int { return int(a.rev) - int(b.rev) })
	for i, p := range list {
		if part > 0 && (len(full) == 0 || b.From == 0) && len(b.Items) >= part && p.rev != list[i-1].rev {
			b.Final, b.Upto = false, syncproto.EndOfRev(p.rev-1)
			break
		}
		b.Items = append(b.Items, p.it)
	}
	if !b.Final {
		b.DecidedSeq = 0
		f.sentRev = b.Upto.Rev
		return b
	}
	for o, err := range tx.Outcomes(f.node, 0) {
		if err == nil && o.Rev > f.cursor {
			b.Outcomes = append(b.Outcomes, o)
		}
	}
	for _, t := range granted {
		d, _ := tx.Digest(t)
		td := syncproto.TerritoryDigest{Territory: t}
		copy(td.Sum[:], d[:])
		b.Digests = append(b.Digests, td)
	}
	f.cursor, f.sentRev, f.resend, f.bootstrap, f.started = head, head, nil, false, true
	if corruptBatch != nil {
		corruptBatch(b)
	}
	return b
}

func (f *scriptedFeed) grants(tx *store.Tx) (granted, full []crm.TerritoryID) {
	a, _ := grantsOf(tx, f.m.site[f.node])
	e := tx.Schema().EntityByID(crm.EntitySite)
	id, _, _ := tx.Lookup(e, e.FieldByID(crm.SiteName), crm.TextValue(f.m.site[f.node]))
	rec, _ := tx.Record(crm.EntitySite, id)
	since := map[crm.TerritoryID]crm.Rev{}
	if rec == nil || rec.Deleted {
		return a.territories, nil
	}
	if c := rec.Cell(crm.SiteTerritories); c != nil {
		for i, code := range c.Value.Set() {
			t, _, _ := tx.TerritoryByCode(code)
			since[t] = c.Elems[i].Rev
		}
	}
	for _, t := range a.territories {
		granted = append(granted, t)
		if f.cursor == 0 || since[t] > f.cursor || slices.Contains(f.resend, t) {
			full = append(full, t)
		}
	}
	return granted, full
}

func (f *scriptedFeed) items(tx *store.Tx, t crm.TerritoryID, since crm.Rev, granted []crm.TerritoryID, sendInFull bool) (out []itemAtRev) {
	for e, err := range tx.Feed(t, since) {
		if err != nil {
			f.m.tb.Error(err)
			return nil
		}
		rec, _ := tx.Record(e.Entity, e.ID)
		it := syncproto.Item{Kind: syncproto.ItemRecord, Entity: e.Entity, ID: e.ID}
		switch {
		case e.MovedOut && (f.bootstrap || rec != nil && slices.Contains(granted, rec.Territory)):
			continue
		case e.MovedOut:
			it.Kind, it.Rev = syncproto.ItemLeft, e.Rev
		case rec.Deleted && f.bootstrap:
			continue
		case rec.Deleted:
			it.Kind = syncproto.ItemDeleted
		}
		if it.Kind != syncproto.ItemLeft {
			part, partial := rec, false
			if !sendInFull {
				part, partial = syncproto.Delta(rec, f.cursor)
			}
			it.Partial, it.Body = partial, crm.AppendRecord(nil, part)
		}
		out = append(out, itemAtRev{e.Rev, it})
	}
	return out
}

// idsMu protects ids, which maps names to record IDs so that tests can refer to records by name.
var idsMu sync.Mutex
var ids = map[string]crm.RecordID{}
var idStart = time.UnixMilli(1_700_000_000_000)

type deterministicReader struct{ n byte }

func (z *deterministicReader) Read(p []byte) (int, error) {
	for i := range p {
		z.n = z.n*37 + 11
		p[i] = z.n
	}
	return len(p), nil
}

var idSource io.Reader = &deterministicReader{}

func id(name string) crm.RecordID {
	idsMu.Lock()
	defer idsMu.Unlock()
	if _, ok := ids[name]; !ok {
		idStart = idStart.Add(time.Millisecond)
		ids[name] = crm.NewRecordID(idStart, idSource)
	}
	return ids[name]
}

func create(e crm.EntityID, name string, cells ...crm.Input) crm.Op {
	return crm.Op{Kind: crm.OpCreate, Entity: e, Record: id(name), Cells: cells}
}

// Field IDs of an account in the built-in catalog.
const (
	accName        = crm.FieldID(18)
	accLegal       = crm.FieldID(20)
	accEmployees   = crm.FieldID(24)
	accDescription = crm.FieldID(33)
	accTags        = crm.FieldID(34)
	accTerritory   = crm.FieldID(35)
)

func account(name string, cells ...crm.Input) crm.Op {
	return create(catalog.Account, name, append([]crm.Input{{Field: accName, Value: crm.TextValue(name)}}, cells...)...)
}

func text(f crm.FieldID, s string) crm.Input { return crm.Input{Field: f, Value: crm.TextValue(s)} }

func patch(e crm.EntityID, name string, seen crm.Version, cells ...crm.Input) crm.Op {
	return crm.Op{Kind: crm.OpPatch, Entity: e, Record: id(name), BaseVersion: seen, Cells: cells}
}

package syncserver_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A tree is one master with relays and replicas whose session state machines run on the test's goroutine.
type tree struct {
	t     *testing.T
	clock time.Time
	rand  *rand.ChaCha8
	fsm   *fsm.FSM
	srv   *syncserver.Server
	index uint64
	seq   crm.Seq // sequence number of the master's last edit
	chain crm.ChainHash
	peers map[string]*peer
	sites map[string]crm.RecordID
}

// A peer is a replica that may serve others. Its upstream is nil if it connects to the master.
type peer struct {
	w              *tree
	id             auth.Identity
	dir            string
	relay          bool
	r              *replica.Replica
	upstream       *peer
	replicaSession *replica.SessionState // nil: not connected
	serverSession  *syncserver.SessionMachine
	paused         bool // its feed is paused
	breakAfter     int  // batches until its connection breaks; 0 means never
}

var errBroken = errors.New("connection lost")

// The nodes of the test tree, and the territories that their sites hold. All but the leaves are relays.
var treeNodes = []struct {
	name  string
	relay bool
	holds []string
}{
	{"region", true, []string{"north", "south", "west"}},
	{"porto", true, []string{"north", "south"}},
	{"lisbon", false, []string{"north"}},
	{"faro", false, []string{"north", "south"}},
	{"oslo", false, []string{"east", "north"}},
}

func newTree(t *testing.T, seed byte) *tree {
	t.Helper()
	w := &tree{
		t:     t,
		clock: time.UnixMilli(1_700_000_000_000).UTC(),
		rand:  rand.NewChaCha8([32]byte{seed}),
		peers: map[string]*peer{},
		sites: map[string]crm.RecordID{},
	}
	path := filepath.Join(t.TempDir(), "master.db")
	var err error
	w.fsm, err = fsm.Open(fsm.Config{Business: rule.Business{}, Path: path, Store: storeOptions, Now: w.now})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.fsm.Close() })
	w.startServer()
	w.apply(fsm.TimelineEntry{Timeline: 7, Cluster: "c1", Node: 1, ReceivedMillis: w.clock.UnixMilli(), Site: "hq", Sync: "m1:7400"})
	for _, req := range testCatalog() {
		w.commitAtMaster(req.Ops...)
	}
	for _, code := range []string{"north", "south", "west", "east"} {
		w.commitAtMaster(w.create(crm.EntityTerritory, crm.TerritoryCode, crm.TextValue(code), crm.TerritoryName, crm.TextValue(code)))
	}
	for i, n := range treeNodes {
		site := w.create(crm.EntitySite, crm.SiteName, crm.TextValue(n.name),
			crm.SiteTerritories, crm.ChoicesValue(n.holds...), crm.SiteHome, crm.TextValue(n.holds[0]))
		w.sites[n.name] = site.Record
		w.commitAtMaster(site)
		sync := ""
		if n.relay {
			sync = n.name + ":7400"
		}
		node := w.create(crm.EntityNode, crm.NodeSite, crm.TextValue(n.name), crm.NodeRole, crm.ChoiceValue("replica"),
			crm.NodeStatus, crm.ChoiceValue("active"), crm.NodeSyncAddr, crm.TextValue(sync))
		w.commitAtMaster(node)
		p := &peer{w: w, relay: n.relay, dir: t.TempDir(), id: auth.Identity{Cluster: "c1", Role: auth.RoleReplica, Site: n.name, Node: uint32(i + 2)}}
		w.peers[n.name] = p
		p.open()
		t.Cleanup(func() { _ = p.r.Close() })
	}
	return w
}

func (p *peer) open() {
	p.w.t.Helper()
	c := replica.Config{
		Business:  rule.Business{},
		Dir:       p.dir,
		ID:        replica.ID{Cluster: "c1", Site: p.id.Site, Node: crm.NodeID(p.id.Node)},
		Store:     storeOptions,
		Now:       p.w.now,
		Rand:      p.w.rand,
		PartItems: 5,
		Masters:   func() []string { return nil },
		Dial:      func(context.Context, string) (net.Conn, error) { return nil, errors.New("offline") },
	}
	if p.relay {
		listen := func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }
		c.Relay = &replica.Relay{Listen: listen, Address: p.id.Site + ":7400", TLS: &tls.Config{}, Link: &tls.Config{}}
	}
	var err error
	if p.r, err = replica.Open(c); err != nil {
		p.w.t.Fatal(err)
	}
}

// startServer starts a new Server on the master's store.
func (w *tree) startServer() {
	w.srv = syncserver.New(syncserver.Config{Cluster: "c1", DB: w.fsm.DB(), Head: w.fsm.Head, Changed: w.fsm.Changed,
		Leader: func() (crm.NodeID, bool) { return 1, true }, OnProgress: func(crm.NodeID, crm.Rev, crm.Rev, int64) {},
		Now: w.now, Jitter: func(bound time.Duration) time.Duration { return bound / 2 }})
}

func (w *tree) now() time.Time { return w.clock }

func (w *tree) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *tree) create(e crm.EntityID, pairs ...any) crm.Op {
	op := crm.Op{Kind: crm.OpCreate, Entity: e, Record: crm.NewRecordID(w.clock, w.rand)}
	for i := 0; i < len(pairs); i += 2 {
		if v := pairs[i+1].(crm.Value); !v.IsNull() {
			op.Cells = append(op.Cells, crm.Input{Field: pairs[i].(crm.FieldID), Value: v})
		}
	}
	return op
}

func (w *tree) apply(e fsm.Entry) fsm.ApplyResult {
	w.t.Helper()
	raw, err := fsm.EncodeEntry(e)
	w.must(err)
	w.index++
	v := w.fsm.Apply(w.index, 1, raw)
	w.must(w.fsm.Flush())
	return v
}

// commitAtMaster submits an edit at the master and returns its outcome.
func (w *tree) commitAtMaster(ops ...crm.Op) crm.Outcome {
	w.t.Helper()
	w.seq++
	raw := crm.AppendMutation(nil, &crm.Mutation{
		Node: 1, Incarnation: 1, Seq: w.seq, Prev: w.chain,
		HLC: crm.NewHLC(w.clock.UnixMilli()), Actor: "ana", Intent: "test", Ops: ops,
	})
	w.chain = crm.Chain(w.chain, raw)
	v := w.apply(fsm.PushEntry{Node: 1, Incarnation: 1, ReceivedMillis: w.clock.UnixMilli(), Mutations: [][]byte{raw}})
	w.must(v.Err)
	return v.Results[0].Outcome
}

func (w *tree) account(name, territory string) crm.Op {
	return w.create(catalog.Account, accName, crm.TextValue(name), accTerritory, crm.TextValue(territory))
}

// patch returns an op based on the latest revision.
func (w *tree) patch(kind crm.OpKind, id crm.RecordID, f crm.FieldID, v crm.Value) crm.Op {
	op := crm.Op{Kind: kind, Entity: catalog.Account, Record: id, BaseVersion: crm.Version{Rev: w.fsm.Head()}}
	if f != 0 {
		op.Cells = []crm.Input{{Field: f, Value: v}}
	}
	return op
}

func (w *tree) grant(site string, territories ...string) {
	w.t.Helper()
	w.commitAtMaster(crm.Op{Kind: crm.OpPatch, Entity: crm.EntitySite, Record: w.sites[site], BaseVersion: crm.Version{Rev: w.fsm.Head()},
		Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue(territories...)}}})
}

// server returns the Server for the peer's downstream nodes.
func (p *peer) server() *syncserver.Server { return p.r.Server() }

// evaluateHello forwards a Hello through the relays and evaluates it at the master.
func (w *tree) evaluateHello(via *peer, h *syncproto.Hello) (syncproto.Frame, error) {
	w.t.Helper()
	if via != nil {
		if via.replicaSession == nil {
			return nil, syncserver.NoLeaderError("connect")
		}
		return w.evaluateHello(via.upstream, h)
	}
	s, err := w.srv.NodeStatus(h.Node)
	w.must(err)
	result := s.Evaluate(h)
	if result.FreezeReason != "" {
		w.apply(fsm.FreezeEntry{Node: h.Node, Reason: result.FreezeReason})
	}
	if result.AdmitReason != "" {
		e := fsm.AdmitEntry{Node: h.Node, Reason: result.AdmitReason}
		_, _ = w.rand.Read(e.Nonce[:])
		w.apply(e)
		s, err = w.srv.NodeStatus(h.Node)
		w.must(err)
		result.Answer = s.Welcome()
	}
	return result.Answer, nil
}

// handshake answers a Hello as syncserver.Server does.
func (w *tree) handshake(upstream *peer, h *syncproto.Hello, id auth.Identity) syncproto.Frame {
	w.t.Helper()
	srv, head := w.srv, w.fsm.Head()
	if upstream != nil {
		srv, head = upstream.server(), upstream.r.Status().Cursor
	}
	if f := srv.Precheck(h, id); f != nil {
		return f
	}
	f, err := w.evaluateHello(upstream, h)
	if err != nil {
		if f, err = srv.EvaluateLocally(h); err != nil {
			return srv.Busy(err)
		}
	}
	welcome, ok := f.(*syncproto.Welcome)
	if !ok {
		return f
	}
	if head < srv.RequiredRev(h, welcome) {
		return srv.Busy(errors.New("behind"))
	}
	return srv.CompleteWelcome(h, welcome, id, w.clock)
}

// connect connects the peer to upstream, or to the master if upstream is nil.
func (p *peer) connect(upstream *peer) error {
	p.w.t.Helper()
	err := p.tryConnect(upstream)
	if replica.NeedsNewHello(err) {
		err = p.tryConnect(upstream)
	}
	return err
}

func (p *peer) tryConnect(upstream *peer) error {
	p.w.t.Helper()
	p.disconnect()
	h, err := p.r.Hello()
	if err != nil {
		return err
	}
	f := p.w.handshake(upstream, roundTrip(p.w.t, h), p.id)
	if p.replicaSession, err = p.r.StartSession(h, roundTrip(p.w.t, f), p.w.clock); err != nil {
		return err
	}
	srv := p.w.srv
	if upstream != nil {
		srv = upstream.server()
	}
	p.upstream, p.serverSession = upstream, srv.NewSessionMachine(h, f.(*syncproto.Welcome), p.id)
	return nil
}

func (p *peer) disconnect() {
	if p.replicaSession != nil {
		p.replicaSession.End()
		if p.serverSession != nil {
			p.serverSession.End()
		}
		p.replicaSession, p.serverSession = nil, nil
	}
}

// submit forwards mutations through the relays and commits them at the master.
func (w *tree) submit(via *peer, s syncserver.Submission) (syncserver.Reply, error) {
	w.t.Helper()
	if via != nil {
		if via.replicaSession == nil {
			return syncserver.Reply{}, syncserver.NoLeaderError("submit")
		}
		return w.submit(via.upstream, via.r.PrepareForwardedSubmission(s))
	}
	v := w.apply(fsm.PushOf(s, w.clock.UnixMilli()))
	return fsm.ReplyOf(s, w.index, v.Results), v.Err
}

// pump delivers the peer's frames until nothing is due. If either side ends the session, it disconnects
// and returns the error.
func (p *peer) pump() (moved bool, err error) {
	for p.replicaSession != nil {
		out, err := p.replicaSession.Poll()
		n := len(out)
		for _, f := range out {
			act, err := p.serverSession.Receive(roundTrip(p.w.t, f))
			if err := p.do(act, err); err != nil {
				p.disconnect()
				return true, err
			}
		}
		if err == nil && !p.paused {
			var act syncserver.Action
			act, err = p.serverSession.Poll()
			n += len(act.Send)
			err = p.do(act, err)
		}
		if err != nil {
			p.disconnect()
			return true, err
		}
		if n == 0 {
			return moved, nil
		}
		moved = true
	}
	return moved, nil
}

// do performs an Action of the server's SessionMachine.
func (p *peer) do(act syncserver.Action, sessionErr error) error {
	p.w.t.Helper()
	for _, f := range act.Send {
		if err := p.replicaSession.Receive(roundTrip(p.w.t, f)); err != nil {
			return err
		}
		if _, ok := f.(*syncproto.Batch); ok && p.breakAfter > 0 {
			if p.breakAfter--; p.breakAfter == 0 {
				return errBroken
			}
		}
	}
	if sessionErr != nil || act.Submit == nil {
		return sessionErr
	}
	return p.do(p.serverSession.HandleReply(p.w.submit(p.upstream, *act.Submit)))
}

// converge advances time until no frames are due. A session error fails the test unless a relay ended the
// session. After a stale error, the peer reconnects.
func (w *tree) converge() {
	w.t.Helper()
	for range 200 {
		moved := false
		for _, n := range treeNodes {
			m, err := w.peers[n.name].pump()
			moved = moved || m
			if err != nil && crm.CodeOf(err) != crm.CodeStale && crm.CodeOf(err) != syncserver.CodeNotServed {
				w.t.Fatalf("%s: %v", n.name, err)
			}
			if crm.CodeOf(err) == crm.CodeStale {
				_ = w.peers[n.name].connect(w.peers[n.name].upstream) // the relay may not be ready
			}
		}
		w.clock = w.clock.Add(100 * time.Millisecond)
		if !moved && w.clock.UnixMilli()%1000 == 0 {
			return
		}
	}
}

// checkConverged verifies that every peer matches the master, with an empty outbox and consistent files.
func (w *tree) checkConverged() {
	w.t.Helper()
	for _, n := range treeNodes {
		p := w.peers[n.name]
		s := p.r.Status()
		if s.Cursor != w.fsm.Head() || s.VerifiedRev == 0 || len(s.Diverged) > 0 || s.Outbox.Entries != 0 || s.CommittedSeq != s.Seq {
			w.t.Errorf("the master is at %d, %s is %+v", w.fsm.Head(), n.name, s)
		}
		found, err := p.r.Check(w.t.Context())
		if err != nil || len(found) > 0 {
			w.t.Errorf("check of %s: %+v %v", n.name, found, err)
		}
		w.checkSameRecords(p)
	}
}

// checkSameRecords verifies that a peer's records match the master's.
func (w *tree) checkSameRecords(p *peer) {
	w.t.Helper()
	read := func(scan func(func(*crm.Record))) map[crm.TerritoryID]map[crm.RecordID]string {
		out := map[crm.TerritoryID]map[crm.RecordID]string{}
		scan(func(r *crm.Record) {
			if out[r.Territory] == nil {
				out[r.Territory] = map[crm.RecordID]string{}
			}
			out[r.Territory][r.ID] = string(crm.AppendRecord(nil, r))
		})
		return out
	}
	var all []*crm.Entity
	want := read(func(keep func(*crm.Record)) {
		w.must(w.fsm.DB().View(func(tx *store.Tx) error {
			all = tx.Schema().Entities
			for _, e := range all {
				for r, err := range tx.Scan(e.ID) {
					if err != nil {
						return err
					}
					keep(r)
				}
			}
			return nil
		}))
	})
	got := read(func(keep func(*crm.Record)) {
		_, err := p.r.Read(w.t.Context(), crm.Consistency{}, func(r *store.Reader) error {
			for _, e := range all {
				for rec, err := range r.Scan(e) {
					if err != nil {
						return err
					}
					keep(rec)
				}
			}
			return nil
		})
		w.must(err)
	})
	for t, records := range got {
		if len(records) != len(want[t]) {
			w.t.Errorf("%s holds %d records of territory %d, the master %d", p.id.Site, len(records), t, len(want[t]))
		}
		for id, body := range records {
			if body != want[t][id] {
				w.t.Errorf("%s: record %s of territory %d is not the master's", p.id.Site, id, t)
			}
		}
	}
}

func (p *peer) commit(ops ...crm.Op) crm.Seq {
	p.w.t.Helper()
	r, err := p.r.Commit(p.w.t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: ops})
	p.w.must(err)
	return r.Seq
}

// connectTree connects region to the master, porto to region, lisbon and faro to
// porto, and oslo, which no relay may serve, to the master.
func (w *tree) connectTree() {
	w.t.Helper()
	upstream := map[string]*peer{"porto": w.peers["region"], "lisbon": w.peers["porto"], "faro": w.peers["porto"]}
	for _, p := range w.peers {
		p.disconnect()
	}
	for _, n := range treeNodes {
		w.must(w.peers[n.name].connect(upstream[n.name]))
		w.converge()
	}
}

func TestTree_ThreeDeep(t *testing.T) {
	w := newTree(t, 1)
	w.connectTree()
	w.checkConverged()
	lisbon, faro := w.peers["lisbon"], w.peers["faro"]
	account := w.account("made in lisbon", "north")
	seq := lisbon.commit(account)
	w.converge()
	w.checkConverged()
	if o, ok, err := lisbon.r.Outcome(seq); err != nil || !ok || o.Kind != crm.Accepted {
		t.Errorf("lisbon's edit: %+v %v %v", o, ok, err)
	}

	// A rejection comes back to its author through the relays.
	w.commitAtMaster(w.patch(crm.OpDelete, account.Record, 0, crm.Value{}))
	cells := []crm.Input{{Field: accName, Value: crm.TextValue("too late")}}
	rejectedSeq := faro.commit(crm.Op{Kind: crm.OpPatch, Entity: catalog.Account, Record: account.Record, Cells: cells})
	w.converge()
	w.checkConverged()
	if o, ok, err := faro.r.Outcome(rejectedSeq); err != nil || !ok || o.Kind == crm.Accepted {
		t.Errorf("faro's edit of a deleted record: %+v %v %v", o, ok, err)
	}
}

// A replica's edits are committed, but its relay has not received the decisions yet. The Welcome reports
// them as logged, the feed later reports them as decided, and none is applied twice.
func TestTree_LoggedEditStaysPendingUntilDecided(t *testing.T) {
	w := newTree(t, 1)
	w.connectTree()
	region, lisbon := w.peers["region"], w.peers["lisbon"]
	account := w.account("a", "north")
	w.commitAtMaster(account)
	w.converge()
	region.paused = true
	first := lisbon.commit(w.patch(crm.OpSetAdd, account.Record, accTags, crm.ChoicesValue("vip")))
	w.converge()
	w.must(lisbon.connect(w.peers["porto"]))
	w.converge()
	if s := lisbon.r.Status(); s.CommittedSeq >= first || s.Outbox.Entries != 1 {
		t.Errorf("before the relay has the decision: %+v", s)
	}
	before := w.fsm.Head()
	last := lisbon.commit(w.patch(crm.OpPatch, account.Record, accName, crm.TextValue("b")))
	w.converge()
	if w.fsm.Head() != before+1 {
		t.Errorf("the head went from %d to %d for one edit", before, w.fsm.Head())
	}
	region.paused = false
	w.converge()
	w.checkConverged()
	for seq := first; seq <= last; seq++ {
		if o, ok, err := lisbon.r.Outcome(seq); err != nil || !ok || o.Kind != crm.Accepted {
			t.Errorf("edit %d: %+v %v %v", seq, o, ok, err)
		}
	}
}

// A relay rejects the nodes that it cannot serve, with the expected codes.
func TestTree_RelayRejectsUnservableNodes(t *testing.T) {
	w := newTree(t, 1)
	w.connectTree()
	region, porto, lisbon, faro, oslo := w.peers["region"], w.peers["porto"], w.peers["lisbon"], w.peers["faro"], w.peers["oslo"]

	if err := oslo.connect(porto); crm.CodeOf(err) != syncserver.CodeNotServed {
		t.Errorf("a site with a territory that the relay lacks: %v", err)
	}
	if err := region.connect(porto); crm.CodeOf(err) != syncserver.CodeNotServed {
		t.Errorf("relay connecting to its own downstream relay: got %v, want code not_served", err)
	}
	w.must(region.connect(nil))
	w.must(oslo.connect(nil))

	porto.paused = true
	w.must(faro.connect(nil))
	w.commitAtMaster(w.account("x", "south"))
	w.converge()
	ahead := faro.r.Status().Cursor
	if err := faro.connect(porto); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("a relay behind the branch: %v", err)
	}
	if s := faro.r.Status(); s.Cursor != ahead {
		t.Errorf("the branch went back from %d to %d", ahead, s.Cursor)
	}
	porto.paused = false
	w.converge()
	w.must(faro.connect(porto))

	// Granting a territory that the relay lacks ends the session promptly.
	w.grant("lisbon", "north", "east")
	w.converge()
	if lisbon.replicaSession != nil {
		t.Error("the relay serves a site of which it lacks a territory")
	}
	w.must(lisbon.connect(nil))
	w.converge()
	w.checkConverged()
}

// A bootstrapping relay reports that it is unavailable, because partial data cannot show which nodes it
// may serve.
func TestTree_BootstrappingRelayIsUnavailable(t *testing.T) {
	w := newTree(t, 1)
	region, lisbon := w.peers["region"], w.peers["lisbon"]
	region.paused = true
	w.must(region.connect(nil))
	w.converge()
	if s := region.r.Status(); !s.Connected || s.Relay.LastError == "" {
		t.Errorf("a relay without data: %+v", s.Relay)
	}
	if err := lisbon.connect(region); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("connect to a bootstrapping relay: got %v, want code unavailable", err)
	}
	region.paused = false
	w.converge()
	if s := region.r.Status(); s.Relay.LastError != "" {
		t.Errorf("after the bootstrap: %+v", s.Relay)
	}
	w.must(lisbon.connect(region))
}

// EndAll immediately ends the existing session machines, and does not affect later ones.
func TestTree_EndAllEndsExistingSessions(t *testing.T) {
	w := newTree(t, 1)
	w.connectTree()
	faro, reason := w.peers["faro"], errors.New("the base is being rebuilt")
	before := faro.serverSession
	if next := before.Next(); !next.After(w.clock) {
		t.Errorf("before EndAll: next work is due in %v, want a positive delay", next.Sub(w.clock))
	}
	w.peers["porto"].server().EndAll(reason)
	if next := before.Next(); next.After(w.clock) {
		t.Errorf("after EndAll: next work is due in %v, want now", next.Sub(w.clock))
	}
	if act, err := before.Poll(); !errors.Is(err, reason) || len(act.Send) > 0 {
		t.Errorf("ended session: %v, with %d frames to send", err, len(act.Send))
	}
	w.must(faro.connect(w.peers["porto"]))
	if _, err := faro.serverSession.Poll(); err != nil {
		t.Errorf("a session started afterward: %v", err)
	}
}

// A replica whose cursor predates a relay's bootstrap still learns of every deletion and move since.
func TestTree_RelayLacksEarlierTombstones(t *testing.T) {
	w := newTree(t, 1)
	w.must(w.peers["lisbon"].connect(nil))
	w.must(w.peers["faro"].connect(nil))
	deleted, moved, stays := w.account("deleted", "north"), w.account("moves", "north"), w.account("stays", "north")
	for _, op := range []crm.Op{deleted, moved, stays} {
		w.commitAtMaster(op)
	}
	w.converge()
	for _, name := range []string{"lisbon", "faro"} {
		w.peers[name].disconnect()
	}
	w.commitAtMaster(w.patch(crm.OpDelete, deleted.Record, 0, crm.Value{}))
	w.commitAtMaster(w.patch(crm.OpPatch, moved.Record, accTerritory, crm.TextValue("south")))
	w.connectTree()
	w.checkConverged()
}

// A record that entered and left a territory while the relay lagged was never on the relay, but a
// downstream replica may have it.
func TestTree_ARelayMissedARecord(t *testing.T) {
	w := newTree(t, 1)
	w.connectTree()
	porto, lisbon := w.peers["porto"], w.peers["lisbon"]
	w.must(lisbon.connect(nil))
	porto.paused = true
	moves := w.account("moves", "north")
	w.commitAtMaster(moves)
	w.converge()
	lisbon.disconnect()
	w.commitAtMaster(w.patch(crm.OpPatch, moves.Record, accTerritory, crm.TextValue("south")))
	porto.paused = false
	w.converge()
	w.must(lisbon.connect(porto))
	w.must(w.peers["faro"].connect(porto))
	w.converge()
	w.checkConverged()
}

// A recently bootstrapped relay sends a territory in full. Wherever that is interrupted, a master can
// resume it incrementally, and no repair is needed.
func TestTree_MasterResumesRelayCatchUp(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for breakAfter := 1; ; breakAfter++ {
		w, lisbon := newTreeWithLateRelay(t)
		w.must(lisbon.connect(w.peers["porto"]))
		lisbon.breakAfter = breakAfter
		if _, err := lisbon.pump(); err == nil {
			if breakAfter < 6 {
				t.Errorf("catch-up completed with breakAfter = %d, want at least 6", breakAfter)
			}
			return
		}
		staged := lisbon.r.Status().StagedRev
		w.must(lisbon.connect(nil))
		if n := lisbon.r.Status().StagedRev; n != staged {
			t.Errorf("staged up to %d at the master, want %d as at the relay", n, staged)
		}
		w.converge()
		w.checkConverged()
		if n := lisbon.r.Status().RepairedTerritories; n > 0 {
			t.Errorf("%d repairs after %d parts", n, breakAfter)
		}
	}
}

// A catch-up completes despite repeated disconnects, even though the relay sends a territory in full.
func TestTree_RelayResumesOwnCatchUp(t *testing.T) {
	w, lisbon := newTreeWithLateRelay(t)
	lisbon.catchUpInShortSessions(w.peers["porto"], 4)
	w.converge()
	w.checkConverged()
	if n := lisbon.r.Status().RepairedTerritories; n > 0 {
		t.Errorf("%d repairs", n)
	}
}

// A master's catch-up is interrupted, and a relay that bootstrapped since resumes it. The relay sends the
// territory in full, because it has no record of earlier deletions and moves.
func TestTree_RelayResumesMasterCatchUp(t *testing.T) {
	w := newTree(t, 1)
	lisbon := w.peers["lisbon"]
	w.must(lisbon.connect(nil))
	w.converge()
	lisbon.disconnect()
	deleted, moved := w.account("deleted", "north"), w.account("moves", "north")
	w.commitAtMaster(deleted)
	w.commitAtMaster(moved)
	w.interruptCatchUp(lisbon, "north")
	w.commitAtMaster(w.patch(crm.OpDelete, deleted.Record, 0, crm.Value{}))
	w.commitAtMaster(w.patch(crm.OpPatch, moved.Record, accTerritory, crm.TextValue("south")))
	w.resumeFromRelay(lisbon)
}

// A relay resumes a catch-up in which the master was also sending the territory in full, because it is
// newly granted.
func TestTree_RelayRestartsMasterFullCopy(t *testing.T) {
	w := newTree(t, 1)
	lisbon := w.peers["lisbon"]
	w.must(lisbon.connect(nil))
	w.converge()
	lisbon.disconnect()
	deleted, moved := w.account("deleted", "south"), w.account("moves", "south")
	w.commitAtMaster(deleted)
	w.commitAtMaster(moved)
	w.grant("lisbon", "north", "south")
	w.interruptCatchUp(lisbon, "south")
	w.commitAtMaster(w.patch(crm.OpDelete, deleted.Record, 0, crm.Value{}))
	w.commitAtMaster(w.patch(crm.OpPatch, moved.Record, accTerritory, crm.TextValue("west")))
	w.resumeFromRelay(lisbon)
}

// A relay resumes a replica's bootstrap that a master started.
func TestTree_RelayResumesBootstrap(t *testing.T) {
	w := newTree(t, 1)
	lisbon := w.peers["lisbon"]
	deleted := w.account("deleted", "north")
	w.commitAtMaster(deleted)
	w.interruptCatchUp(lisbon, "north")
	w.commitAtMaster(w.patch(crm.OpDelete, deleted.Record, 0, crm.Value{}))
	w.bootstrapOthers()
	w.must(lisbon.connect(w.peers["porto"]))
	w.converge()
	w.checkConverged()
}

// catchUpInShortSessions catches up in sessions that break after the given number of parts. Each must get further
// than the one before.
func (p *peer) catchUpInShortSessions(upstream *peer, parts int) {
	defer func() { p.breakAfter = 0 }()
	for reached := (syncproto.Position{}); ; {
		p.w.must(p.connect(upstream))
		p.breakAfter = parts
		if _, err := p.pump(); err == nil {
			return
		}
		h, err := p.r.Hello()
		p.w.must(err)
		if h.Cursor == p.w.fsm.Head() { // the session broke after the final batch
			p.w.must(p.connect(upstream))
			return
		}
		if h.Staged.Upto.Compare(reached) <= 0 {
			p.w.t.Fatalf("a session started at %v and ended at %v", reached, h.Staged.Upto)
		}
		reached = h.Staged.Upto
	}
}

// interruptCatchUp creates 30 accounts in the territory and disconnects the replica after the first part
// of the master's catch-up.
func (w *tree) interruptCatchUp(p *peer, territory string) {
	w.t.Helper()
	for range 30 {
		a := w.account("a", territory)
		w.commitAtMaster(a)
		w.commitAtMaster(w.patch(crm.OpPatch, a.Record, accDescription, largeText))
	}
	w.must(p.connect(nil))
	p.breakAfter = 1
	if _, err := p.pump(); p.r.Status().StagedRev == 0 {
		w.t.Fatalf("nothing is staged: %v", err)
	}
}

// resumeFromRelay bootstraps porto, resumes the replica's catch-up from it, and verifies that no repair is
// needed.
func (w *tree) resumeFromRelay(p *peer) {
	w.t.Helper()
	w.bootstrapOthers()
	w.must(p.connect(w.peers["porto"]))
	w.converge()
	w.checkConverged()
	if n := p.r.Status().RepairedTerritories; n > 0 {
		w.t.Errorf("%d repairs", n)
	}
}

// A bootstrap completes despite repeated disconnects, even though the masters have trimmed old tombstones.
func TestTree_BootstrapResumesAfterTrim(t *testing.T) {
	w := newTree(t, 1)
	lisbon := w.peers["lisbon"]
	for range 60 {
		a := w.account("a", "north")
		w.commitAtMaster(a)
		w.commitAtMaster(w.patch(crm.OpPatch, a.Record, accDescription, largeText))
	}
	w.apply(fsm.TrimEntry{Rev: w.fsm.Head()})
	lisbon.catchUpInShortSessions(nil, 2)
	if got := lisbon.r.Status().Cursor; got != w.fsm.Head() {
		t.Errorf("the branch is at %d, the masters at %d", got, w.fsm.Head())
	}
}

// newTreeWithLateRelay returns a tree and its replica lisbon, which was offline while the relay porto
// bootstrapped. Accounts in lisbon's territory changed both before and after that bootstrap.
func newTreeWithLateRelay(t *testing.T) (*tree, *peer) {
	w := newTree(t, 1)
	lisbon := w.peers["lisbon"]
	var accounts []crm.RecordID
	change := func(f crm.FieldID, v crm.Value, ids []crm.RecordID) {
		for _, id := range ids {
			w.commitAtMaster(w.patch(crm.OpPatch, id, f, v))
		}
	}
	for range 100 {
		a := w.account("a", "north")
		w.commitAtMaster(a)
		accounts = append(accounts, a.Record)
	}
	change(accDescription, largeText, accounts[:40])
	w.must(lisbon.connect(nil))
	w.converge()
	lisbon.disconnect()
	change(accName, crm.TextValue("b"), accounts[:5])
	w.bootstrapOthers()
	change(accDescription, largeText, accounts[40:])
	change(accName, crm.TextValue("c"), accounts[60:70])
	w.converge()
	return w, lisbon
}

// bootstrapOthers connects all nodes except lisbon. The relays connect for the first time.
func (w *tree) bootstrapOthers() {
	w.t.Helper()
	for _, name := range []string{"region", "porto", "faro", "oslo"} {
		upstream := map[string]*peer{"porto": w.peers["region"]}[name]
		w.must(w.peers[name].connect(upstream))
		w.converge()
	}
}

// A relay that becomes eligible to serve a node receives all of that node's outcomes, including earlier
// ones.
func TestTree_RelayReceivesEarlierOutcomes(t *testing.T) {
	w := newTree(t, 1)
	w.connectTree()
	region, oslo := w.peers["region"], w.peers["oslo"]
	account := w.account("a", "east")
	w.commitAtMaster(account)
	w.converge()
	oslo.paused = true
	w.commitAtMaster(w.patch(crm.OpDelete, account.Record, 0, crm.Value{}))
	cells := []crm.Input{{Field: accName, Value: crm.TextValue("too late")}}
	rejectedSeq := oslo.commit(crm.Op{Kind: crm.OpPatch, Entity: catalog.Account, Record: account.Record, Cells: cells})
	w.converge()
	oslo.disconnect()
	oslo.paused = false
	w.commitAtMaster(w.account("later", "north"))
	w.converge()
	region.disconnect()
	w.grant("region", "north", "south", "west", "east")
	w.must(region.connect(nil))
	w.converge()
	w.must(oslo.connect(region))
	w.converge()
	w.checkConverged()
	if o, ok, err := oslo.r.Outcome(rejectedSeq); err != nil || !ok || o.Kind == crm.Accepted {
		t.Errorf("oslo's edit of a deleted record: %+v %v %v", o, ok, err)
	}
}

// A replica that becomes a relay lacks the state of its downstream nodes. It bootstraps again before it
// serves any.
func TestTree_PromotedRelayBootstrapsAgain(t *testing.T) {
	w := newTree(t, 1)
	w.connectTree()
	porto, lisbon := w.peers["porto"], w.peers["lisbon"]
	w.must(porto.r.Close())
	porto.disconnect()
	lisbon.disconnect()
	porto.relay = false
	porto.open()
	w.must(lisbon.connect(nil))
	lisbon.commit(w.account("x", "north"))
	w.must(porto.connect(nil))
	w.converge()
	w.must(porto.r.Close())
	porto.disconnect()
	porto.relay = true
	porto.open()
	w.must(porto.connect(nil))
	if err := lisbon.connect(porto); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("connect to a relay without the node's state: got %v, want code unavailable", err)
	}
	w.commitAtMaster(w.account("y", "north"))
	if _, err := porto.pump(); err == nil {
		t.Fatal("the relay continued without the state of its downstream nodes")
	}
	w.must(porto.connect(nil))
	w.converge()
	w.must(lisbon.connect(porto))
	w.must(w.peers["faro"].connect(porto))
	w.converge()
	w.checkConverged()
}

// Many outcomes come in parts, and none is lost.
func TestTree_ManyOutcomes(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	w := newTree(t, 1)
	faro := w.peers["faro"]
	w.must(faro.connect(nil))
	a := w.account("a", "north")
	w.commitAtMaster(a)
	w.converge()
	faro.disconnect()
	w.commitAtMaster(w.patch(crm.OpDelete, a.Record, 0, crm.Value{}))
	const edits = 3000
	var first crm.Seq
	for i := range edits {
		cells := []crm.Input{{Field: accName, Value: crm.TextValue(fmt.Sprint("too late ", i))}}
		seq := faro.commit(crm.Op{Kind: crm.OpPatch, Entity: catalog.Account, Record: a.Record, Cells: cells})
		if first == 0 {
			first = seq
		}
	}
	w.must(faro.connect(nil))
	faro.paused = true
	w.converge()
	faro.disconnect()
	faro.paused = false
	w.connectTree()
	w.checkConverged()
	for seq := first; seq < first+edits; seq++ {
		if o, ok, err := faro.r.Outcome(seq); err != nil || !ok || o.Kind == crm.Accepted {
			t.Fatalf("edit %d: %+v %v %v", seq, o, ok, err)
		}
	}
}

// A relay that loses a territory erases every outcome message that mentions one of its records, including
// those of other nodes' edits.
func TestTree_RelayPurgesOutcomeMessages(t *testing.T) {
	w := newTree(t, 1)
	w.connectTree()
	porto, faro := w.peers["porto"], w.peers["faro"]
	for _, a := range []crm.Op{w.account("CANARY ltd", "south"), w.account("plain ltd", "north")} {
		w.commitAtMaster(a)
		w.converge()
		faro.commit(crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: a.Record}) // without a base version
	}
	w.converge()
	firstWords := func() (out []string) {
		_, base := porto.r.Files()
		w.must(base.View(func(tx *store.Tx) error {
			for o, err := range tx.Outcomes(crm.NodeID(faro.id.Node), 0) {
				w.must(err)
				name, _, _ := strings.Cut(o.Message, " ")
				out = append(out, name)
			}
			return nil
		}))
		return out
	}
	if got := firstWords(); !slices.Equal(got, []string{"CANARY", "plain"}) {
		t.Fatalf("the relay has outcome messages for %q", got)
	}
	w.grant("porto", "north")
	w.converge()
	_, err := porto.r.Maintain(t.Context())
	w.must(err)
	if got := firstWords(); !slices.Equal(got, []string{"", "plain"}) {
		t.Errorf("after the purge, the relay has outcome messages for %q", got)
	}
	raw, err := os.ReadFile(filepath.Join(porto.dir, "base.db"))
	w.must(err)
	if bytes.Contains(raw, []byte("CANARY")) {
		t.Error("the name of a purged record is still in the relay's base")
	}
}

// trim drops the tombstones that no node needs, as the leader would.
func (w *tree) trim() {
	w.t.Helper()
	low := w.fsm.Head()
	for _, p := range w.peers {
		h, err := p.r.Hello()
		w.must(err)
		if low = min(low, h.Cursor); h.MinPendingSeenRev > 0 {
			low = min(low, h.MinPendingSeenRev)
		}
	}
	if low > 0 {
		w.apply(fsm.TrimEntry{Rev: low})
	}
}

// Tombstones are trimmed on every tier, and a relay can still bootstrap a new disk.
func TestTree_TrimsOnEveryLevel(t *testing.T) {
	w := newTree(t, 1)
	w.connectTree()
	deleted := w.account("gone", "north")
	w.commitAtMaster(deleted)
	w.commitAtMaster(w.patch(crm.OpDelete, deleted.Record, 0, crm.Value{}))
	w.converge()
	tombstone := func(p *peer) (found bool) {
		_, err := p.r.Read(t.Context(), crm.Consistency{}, func(r *store.Reader) error {
			rec, err := r.Record(catalog.Account, deleted.Record)
			found = rec != nil
			return err
		})
		w.must(err)
		return found
	}
	for _, want := range []bool{true, false} {
		for _, n := range treeNodes {
			if got := tombstone(w.peers[n.name]); got != want {
				t.Errorf("%s has the tombstone: %v, want %v", n.name, got, want)
			}
		}
		w.trim()
		w.commitAtMaster(w.account("after", "north"))
		w.converge()
	}
	w.checkConverged()
	lisbon := w.peers["lisbon"]
	w.must(lisbon.r.Close())
	lisbon.disconnect()
	lisbon.dir = t.TempDir() // a new disk
	lisbon.open()
	w.must(lisbon.connect(w.peers["porto"]))
	w.converge()
	w.checkConverged()
}

// Under random edits, moves, deletions, grants, trims and topology changes, all digests match and all
// nodes converge.
func TestTree_AnyOrder(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range byte(6) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) { runRandomScenario(t, seed) })
	}
}

func runRandomScenario(t *testing.T, seed byte) {
	w := newTree(t, 100+seed)
	rng := rand.New(w.rand)
	territories := []string{"north", "south", "west", "east"}
	var ids []crm.RecordID
	names := make([]string, len(treeNodes))
	for i, n := range treeNodes {
		names[i] = n.name
	}
	randomPeer := func() *peer { return w.peers[names[rng.IntN(len(names))]] }
	for step := range 400 {
		w.clock = w.clock.Add(time.Duration(rng.IntN(50)) * time.Millisecond)
		switch k := rng.IntN(20); {
		case k < 3:
			op := w.account(fmt.Sprint("account ", step), territories[rng.IntN(4)])
			ids = append(ids, op.Record)
			w.commitAtMaster(op)
		case k < 8 && len(ids) > 0:
			id := ids[rng.IntN(len(ids))]
			choices := []crm.Op{
				w.patch(crm.OpPatch, id, accTerritory, crm.TextValue(territories[rng.IntN(4)])),
				w.patch(crm.OpPatch, id, accName, crm.TextValue(fmt.Sprint("name ", step))),
				w.patch(crm.OpDelete, id, 0, crm.Value{}),
				w.patch(crm.OpRestore, id, 0, crm.Value{}),
			}
			w.commitAtMaster(choices[rng.IntN(4)])
		case k < 10 && len(ids) > 0:
			author := randomPeer()
			cells := []crm.Input{{Field: accName, Value: crm.TextValue(fmt.Sprint("branch ", step))}}
			rename := crm.Op{Kind: crm.OpPatch, Entity: catalog.Account, Record: ids[rng.IntN(len(ids))], Cells: cells}
			// The edit fails if the replica does not hold the record.
			_, _ = author.r.Commit(t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: []crm.Op{rename}})
		case k < 11:
			p := randomPeer()
			granted := slices.Clone(territories[:1+rng.IntN(3)])
			if p.id.Site != "region" {
				w.grant(p.id.Site, granted...)
			}
		case k < 12:
			w.trim()
		case k < 14:
			randomPeer().disconnect()
		case k < 17:
			upstream := []*peer{nil, w.peers["region"], w.peers["porto"]}[rng.IntN(3)]
			p := randomPeer()
			if upstream == p {
				break
			}
			switch err := p.connect(upstream); crm.CodeOf(err) {
			case "", syncserver.CodeNotServed, crm.CodeUnavailable:
			default:
				t.Fatalf("%s to %v: %v", p.id.Site, upstream, err)
			}
		default:
			p := randomPeer()
			if _, err := p.pump(); err != nil && crm.CodeOf(err) != crm.CodeStale && crm.CodeOf(err) != syncserver.CodeNotServed {
				t.Fatalf("step %d, %s: %v", step, p.id.Site, err)
			}
		}
	}
	for _, n := range treeNodes {
		w.grant(n.name, n.holds...)
	}
	w.connectTree()
	w.converge()
	for round := 0; round < 20; round++ { // purge receipts are edits, which must sync too
		for _, p := range w.peers {
			_, err := p.r.Maintain(t.Context())
			w.must(err)
		}
		w.clock = w.clock.Add(time.Minute)
		w.connectTree()
		w.converge()
	}
	w.checkConverged()
}

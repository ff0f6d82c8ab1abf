package syncserver_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"math/rand/v2"
	"net"
	"path/filepath"
	"sync"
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
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// A fixture is one master and one replica whose session state machines run on the test's goroutine. Its
// clock advances only when the test advances it.
type fixture struct {
	t     testing.TB
	clock time.Time
	rand  *rand.ChaCha8
	fsm   *fsm.FSM
	srv   *syncserver.Server
	index uint64
	seq   crm.Seq // sequence number of the master's last edit
	chain crm.ChainHash
	site  crm.RecordID
	id    auth.Identity // the replica's identity

	dir            string // the replica's data directory
	config         replica.Config
	branch         *replica.Replica
	replicaSession *replica.SessionState
	serverSession  *syncserver.SessionMachine
	unknownReplies int                                               // number of submissions to commit but answer with ErrOutcomeUnknown
	intercept      func(syncproto.Frame) (instead []syncproto.Frame) // rewrites the master's frames; nil passes them through
	refused        map[crm.Code]int                                  // rejections that the master counted
	repairs        map[string]int                                    // repair events that the master counted
	trace          hash.Hash
	log            []string // frames by kind and direction
}

const (
	branchNode   = crm.NodeID(2)
	accName      = crm.FieldID(18)
	accTags      = crm.FieldID(34)
	accTerritory = crm.FieldID(35)
)

var branchID = auth.Identity{Cluster: "c1", Role: auth.RoleReplica, Site: "lisbon", Node: uint32(branchNode)}

// storeOptions makes files grow in small steps. With the default, copying a file would mostly copy zeros.
var storeOptions = store.Options{NoSync: true, GrowBytes: 128 << 10}

// testCatalog returns the requests that define the built-in entities. With -short, these are only the entities that
// the tests edit and those that they link to: installing, syncing and checking the rest would take most of the time.
var testCatalog = sync.OnceValue(func() []crm.Request {
	if !testing.Short() {
		return catalog.Requests("setup")
	}
	return []crm.Request{edittest.DefineEntities(catalog.Entities(), "account", "contact")}
})

func newFixture(t testing.TB) *fixture { return newFixtureOn(t, nil) }

// newFixtureOn returns a fixture with the master's store on the given disk.
func newFixtureOn(t testing.TB, disk *store.Disk) *fixture {
	t.Helper()
	w := &fixture{
		t:       t,
		clock:   time.UnixMilli(1_700_000_000_000).UTC(),
		rand:    rand.NewChaCha8([32]byte{1}),
		id:      branchID,
		trace:   sha256.New(),
		refused: map[crm.Code]int{},
		repairs: map[string]int{},
	}
	path := filepath.Join(t.TempDir(), "master.db")
	var err error
	w.fsm, err = fsm.Open(fsm.Config{Business: rule.Business{},
		Path: path, Store: store.Options{NoSync: true, GrowBytes: storeOptions.GrowBytes, Disk: disk}, Now: w.now})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.fsm.Close() })
	w.startServer()
	w.apply(fsm.TimelineEntry{Timeline: 7, Cluster: "c1", Node: 1, ReceivedMillis: w.clock.UnixMilli(), Site: "hq", Sync: "m1:7300"})
	for _, req := range testCatalog() {
		w.commitAtMaster(req.Ops...)
	}
	w.commitAtMaster(w.create(crm.EntityTerritory, crm.TerritoryCode, crm.TextValue("north"), crm.TerritoryName, crm.TextValue("North")))
	w.commitAtMaster(w.create(crm.EntityTerritory, crm.TerritoryCode, crm.TextValue("south"), crm.TerritoryName, crm.TextValue("South")))
	site := w.create(crm.EntitySite, crm.SiteName, crm.TextValue("lisbon"),
		crm.SiteTerritories, crm.ChoicesValue("north"), crm.SiteHome, crm.TextValue("north"))
	w.site = site.Record
	w.commitAtMaster(site)
	w.commitAtMaster(w.create(crm.EntityNode, crm.NodeSite, crm.TextValue("lisbon"),
		crm.NodeRole, crm.ChoiceValue("replica"), crm.NodeStatus, crm.ChoiceValue("active")))
	w.dir = t.TempDir()
	w.config = replica.Config{
		Business: rule.Business{},
		Dir:      w.dir,
		ID:       replica.ID{Cluster: "c1", Site: "lisbon", Node: branchNode},
		Store:    storeOptions,
		Now:      w.now,
		Rand:     w.rand,
		Masters:  func() []string { return nil },
		Dial:     func(context.Context, string) (net.Conn, error) { return nil, errors.New("offline") },
	}
	if w.branch, err = replica.Open(w.config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.branch.Close() })
	return w
}

// startServer starts a new Server on the master's store.
func (w *fixture) startServer() {
	w.srv = syncserver.New(syncserver.Config{Cluster: "c1", DB: w.fsm.DB(), Head: w.fsm.Head, Changed: w.fsm.Changed,
		Leader: func() (crm.NodeID, bool) { return 1, true }, OnProgress: func(crm.NodeID, crm.Rev, crm.Rev, int64) {},
		Now: w.now, Jitter: func(bound time.Duration) time.Duration { return bound / 2 },
		Observe: syncserver.Observer{Refused: func(c crm.Code) { w.refused[c]++ }, Repair: func(what string) { w.repairs[what]++ }}})
}

func (w *fixture) now() time.Time { return w.clock }

// create returns a create op. pairs holds alternating field IDs and values.
func (w *fixture) create(e crm.EntityID, pairs ...any) crm.Op {
	op := crm.Op{Kind: crm.OpCreate, Entity: e, Record: crm.NewRecordID(w.clock, w.rand)}
	for i := 0; i < len(pairs); i += 2 {
		op.Cells = append(op.Cells, crm.Input{Field: pairs[i].(crm.FieldID), Value: pairs[i+1].(crm.Value)})
	}
	return op
}

func (w *fixture) account(name string) crm.Op {
	return w.create(catalog.Account, accName, crm.TextValue(name))
}

// apply applies a Raft log entry to the master's state machine and flushes the result.
func (w *fixture) apply(e fsm.Entry) fsm.ApplyResult {
	w.t.Helper()
	raw, err := fsm.EncodeEntry(e)
	if err != nil {
		w.t.Fatal(err)
	}
	w.index++
	v := w.fsm.Apply(w.index, 1, raw)
	if err := w.fsm.Flush(); err != nil {
		w.t.Fatal(err)
	}
	return v
}

// commitAtMaster commits an edit at the master and requires it to be accepted.
func (w *fixture) commitAtMaster(ops ...crm.Op) {
	w.t.Helper()
	w.seq++
	raw := crm.AppendMutation(nil, &crm.Mutation{
		Node: 1, Incarnation: 1, Seq: w.seq, Prev: w.chain,
		HLC: crm.NewHLC(w.clock.UnixMilli()), Actor: "ana", Intent: "test", Ops: ops,
	})
	w.chain = crm.Chain(w.chain, raw)
	v := w.apply(fsm.PushEntry{Node: 1, Incarnation: 1, ReceivedMillis: w.clock.UnixMilli(), Mutations: [][]byte{raw}})
	if v.Err != nil || v.Results[0].Kind != crm.Accepted {
		w.t.Fatalf("commit at the master: %+v", v)
	}
}

func (w *fixture) commit(ops ...crm.Op) crm.Seq {
	w.t.Helper()
	r, err := w.branch.Commit(w.t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: ops})
	if err != nil {
		w.t.Fatal(err)
	}
	return r.Seq
}

// connect performs the handshake, and repeats it once if the replica requests that.
func (w *fixture) connect() error {
	w.t.Helper()
	err := w.handshake()
	if replica.NeedsNewHello(err) {
		err = w.handshake()
	}
	return err
}

func (w *fixture) handshake() error {
	w.t.Helper()
	w.disconnect()
	h, err := w.branch.Hello()
	if err != nil {
		return err
	}
	f := w.evaluateHello(roundTrip(w.t, h))
	replicaSession, err := w.branch.StartSession(h, roundTrip(w.t, f), w.clock)
	if err != nil {
		return err
	}
	w.replicaSession, w.serverSession = replicaSession, w.srv.NewSessionMachine(h, f.(*syncproto.Welcome), w.id)
	return nil
}

// evaluateHello returns the leader's reply to a Hello.
func (w *fixture) evaluateHello(h *syncproto.Hello) syncproto.Frame {
	w.t.Helper()
	if err := w.srv.CheckHello(h, w.id); err != nil {
		return syncserver.Refusal(err)
	}
	_, result, err := w.srv.Evaluate(h)
	if err != nil {
		return w.srv.Busy(err)
	}
	if result.FreezeReason != "" {
		w.apply(fsm.FreezeEntry{Node: h.Node, Reason: result.FreezeReason})
	}
	if result.AdmitReason != "" {
		w.admit(h.Node, result.AdmitReason, result.Admission)
		s, err := w.srv.NodeStatusFor(h)
		if err != nil {
			w.t.Fatal(err)
		}
		result.Answer = s.Welcome()
	}
	if welcome, ok := result.Answer.(*syncproto.Welcome); ok {
		return w.srv.CompleteWelcome(h, welcome, w.id, w.clock)
	}
	return result.Answer
}

// admit gives a node's disk the next incarnation.
func (w *fixture) admit(n crm.NodeID, reason string, nonce syncserver.Admission) {
	w.t.Helper()
	e := fsm.AdmitEntry{Node: n, Nonce: nonce, Reason: reason}
	if nonce == (syncserver.Admission{}) {
		_, _ = w.rand.Read(e.Nonce[:])
	}
	w.apply(e)
}

// decide returns the leader's reply to a Submission.
func (w *fixture) decide(s syncserver.Submission) (syncserver.Reply, error) {
	w.t.Helper()
	v := w.apply(fsm.PushOf(s, w.clock.UnixMilli()))
	return fsm.ReplyOf(s, w.index, v.Results), v.Err
}

func (w *fixture) disconnect() {
	if w.replicaSession != nil {
		w.replicaSession.End()
		w.serverSession.End()
		w.replicaSession, w.serverSession = nil, nil
	}
}

// roundTrip encodes a frame and decodes it again, as a connection would.
func roundTrip[F syncproto.Frame](t testing.TB, f F) F {
	t.Helper()
	raw, err := syncproto.AppendFrame(nil, f)
	if err != nil {
		t.Fatal(err)
	}
	out, err := syncproto.DecodeFrame(raw)
	if err != nil {
		t.Fatal(err)
	}
	return out.(F)
}

func (w *fixture) recordFrame(direction string, f syncproto.Frame) {
	raw, err := syncproto.AppendFrame(nil, f)
	if err != nil {
		w.t.Fatal(err)
	}
	fmt.Fprintf(w.trace, "%d %s %d\n", w.clock.UnixMilli(), direction, len(raw))
	w.trace.Write(raw)
	w.log = append(w.log, direction+f.Kind().String())
}

// pump delivers frames until nothing is due at the current time. It returns the error with which either
// side ended the session.
func (w *fixture) pump() error {
	w.t.Helper()
	for moved := true; moved; {
		out, err := w.replicaSession.Poll()
		moved = len(out) > 0
		for _, f := range out {
			if err := w.sendToMaster(f); err != nil {
				return err
			}
		}
		if err != nil {
			return err
		}
		act, err := w.serverSession.Poll()
		moved = moved || len(act.Send) > 0 || act.Submit != nil
		if err := w.do(act, err); err != nil {
			return err
		}
	}
	return nil
}

// sendToMaster delivers a frame from the replica.
func (w *fixture) sendToMaster(f syncproto.Frame) error {
	w.recordFrame("↑", f)
	act, err := w.serverSession.Receive(roundTrip(w.t, f))
	return w.do(act, err)
}

// do performs an Action of the server's SessionMachine.
func (w *fixture) do(act syncserver.Action, sessionErr error) error {
	w.t.Helper()
	for _, f := range act.Send {
		if err := w.sendToReplica(f); err != nil {
			return err
		}
	}
	if act.Ask != nil {
		if err := w.sendToReplica(w.serverSession.HandleAnswer(act.Ask, &syncproto.Answer{Rev: w.fsm.Head()}, nil)); err != nil {
			return err
		}
	}
	if sessionErr != nil || act.Submit == nil {
		return sessionErr
	}
	reply, err := w.decide(*act.Submit)
	if w.unknownReplies > 0 {
		w.unknownReplies--
		reply, err = syncserver.Reply{}, syncserver.ErrOutcomeUnknown
	}
	return w.do(w.serverSession.HandleReply(reply, err))
}

// sendToReplica delivers a frame from the master.
func (w *fixture) sendToReplica(f syncproto.Frame) error {
	frames := []syncproto.Frame{roundTrip(w.t, f)}
	if w.intercept != nil {
		frames = w.intercept(frames[0])
	}
	for _, f := range frames {
		w.recordFrame("↓", f)
		if err := w.replicaSession.Receive(f); err != nil {
			return err
		}
	}
	return nil
}

// advance advances the clock by d, running everything that becomes due.
func (w *fixture) advance(d time.Duration) error {
	w.t.Helper()
	end := w.clock.Add(d)
	for {
		if err := w.pump(); err != nil {
			return err
		}
		next := w.replicaSession.NextDueAt()
		if at := w.serverSession.Next(); at.Before(next) {
			next = at
		}
		if !next.After(w.clock) {
			w.t.Fatalf("due at %v although everything due was done", next)
		}
		if next.After(end) {
			w.clock = end
			return nil
		}
		w.clock = next
	}
}

func (w *fixture) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// checkConverged verifies that the replica matches the master by digest, with an empty outbox and
// consistent files.
func (w *fixture) checkConverged() {
	w.t.Helper()
	s := w.branch.Status()
	if s.Cursor != w.fsm.Head() || s.VerifiedRev == 0 || len(s.Diverged) > 0 || s.Outbox.Entries != 0 || s.CommittedSeq != s.Seq {
		w.t.Errorf("the master is at %d, the branch is %+v", w.fsm.Head(), s)
	}
	found, err := w.branch.Check(w.t.Context())
	if err != nil || len(found) > 0 {
		w.t.Errorf("check: %+v %v", found, err)
	}
}

func (w *fixture) count(what string) (n int) {
	for _, s := range w.log {
		if s == what {
			n++
		}
	}
	return n
}

func TestSessionMachine_Converges(t *testing.T) {
	w := newFixture(t)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.checkConverged()
	_, _ = w.branch.Maintain(t.Context())

	w.disconnect()
	seq := w.commit(w.account("made offline"))
	w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("made at head office"), accTerritory, crm.TextValue("north")))
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.checkConverged()
	if o, ok, err := w.branch.Outcome(seq); err != nil || !ok || o.Kind != crm.Accepted {
		t.Errorf("outcome %+v %v %v", o, ok, err)
	}
	accounts := 0
	_, err := w.branch.Read(t.Context(), crm.Consistency{}, func(r *store.Reader) (err error) {
		accounts, err = r.Count(catalog.Account)
		return err
	})
	if err != nil || accounts != 2 {
		t.Errorf("%d accounts, %v", accounts, err)
	}

	rev := crm.Rev(0)
	w.replicaSession.Ask(syncproto.AskLeader, func(a *syncproto.Answer) { rev = a.Rev })
	w.must(w.pump())
	if rev != w.fsm.Head() {
		t.Errorf("got leader revision %d", rev)
	}
}

// The same input produces the same frames at the same times.
func TestSessionMachine_IsDeterministic(t *testing.T) {
	run := func() string {
		w := newFixture(t)
		w.must(w.connect())
		w.must(w.pump())
		for i := range 5 {
			w.commit(w.account(fmt.Sprint("branch ", i)), w.account("twin"))
			w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("office"),
				accTerritory, crm.TextValue("north"), accTags, crm.ChoicesValue("b", "a")))
			w.unknownReplies = i % 2
			w.must(w.advance(37 * time.Second))
		}
		w.checkConverged()
		sum, err := w.fsm.StateHash()
		w.must(err)
		return fmt.Sprintf("%x %x", w.trace.Sum(nil), sum)
	}
	if a, b := run(), run(); a != b {
		t.Errorf("two runs differ:\n%s\n%s", a, b)
	}
}

// Whatever the master replies to a push, each edit is eventually decided once.
func TestSessionMachine_Pushes(t *testing.T) {
	drop := func(kind syncproto.Kind, times int) func(syncproto.Frame) []syncproto.Frame {
		return func(f syncproto.Frame) []syncproto.Frame {
			if f.Kind() == kind && times > 0 {
				times--
				return nil
			}
			return []syncproto.Frame{f}
		}
	}
	instead := func(replacement syncproto.Frame) func(syncproto.Frame) []syncproto.Frame {
		done := false
		return func(f syncproto.Frame) []syncproto.Frame {
			if f.Kind() == syncproto.KindPushed && !done {
				done = true
				return []syncproto.Frame{replacement}
			}
			return []syncproto.Frame{f}
		}
	}
	for _, tt := range []struct {
		name           string
		intercept      func(syncproto.Frame) []syncproto.Frame
		unknownReplies int
		pushes         int // frames that the branch sends
		within         time.Duration
	}{
		{"acknowledged immediately", nil, 0, 1, 0},
		{"the outcome is unknown twice", nil, 2, 1, time.Second},
		{"the acknowledgment is lost but the feed arrives", drop(syncproto.KindPushed, 1), 0, 1, time.Minute},
		{"duplicate acknowledgment", func(f syncproto.Frame) []syncproto.Frame {
			if f.Kind() == syncproto.KindPushed {
				return []syncproto.Frame{f, f}
			}
			return []syncproto.Frame{f}
		}, 0, 1, 0},
		{"a spurious gap", instead(&syncproto.Gap{Expected: 1}), 0, 2, 0},
		{"a busy master", instead(&syncproto.Busy{RetryAfterMillis: 400, Reason: "test"}), 0, 2, time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newFixture(t)
			w.must(w.connect())
			w.must(w.advance(time.Second))
			w.intercept, w.unknownReplies = tt.intercept, tt.unknownReplies
			before := w.fsm.Head()
			seq := w.commit(w.account("one"))
			w.must(w.advance(tt.within))
			if n := w.count("↑push"); n != tt.pushes {
				t.Errorf("%d pushes, want %d: %v", n, tt.pushes, w.log)
			}
			if w.fsm.Head() != before+1 {
				t.Errorf("the head went from %d to %d", before, w.fsm.Head())
			}
			if _, ok, err := w.branch.Outcome(seq); !ok || err != nil {
				t.Errorf("not decided: %v", err)
			}
			w.checkConverged()
		})
	}
}

// Invalid frames and rejections end the session with the expected code.
func TestSessionMachine_EndsOnError(t *testing.T) {
	batch := func(edit func(*syncproto.Batch)) func(syncproto.Frame) []syncproto.Frame {
		return func(f syncproto.Frame) []syncproto.Frame {
			if b, ok := f.(*syncproto.Batch); ok {
				edit(b)
			}
			return []syncproto.Frame{f}
		}
	}
	for _, tt := range []struct {
		name      string
		intercept func(syncproto.Frame) []syncproto.Frame
		code      crm.Code
	}{
		{"a batch from another rev", batch(func(b *syncproto.Batch) { b.From-- }), syncproto.CodeFrame},
		{"a batch of another timeline", batch(func(b *syncproto.Batch) { b.Timeline++ }), syncproto.CodeFrame},
		{"an unexpected frame", func(syncproto.Frame) []syncproto.Frame { return []syncproto.Frame{&syncproto.Applied{}} }, syncproto.CodeFrame},
		{"removed", func(syncproto.Frame) []syncproto.Frame {
			return []syncproto.Frame{&syncproto.Refused{Code: crm.CodeRemoved, Message: "x"}}
		}, crm.CodeRemoved},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newFixture(t)
			w.must(w.connect())
			w.must(w.advance(time.Second))
			cursor := w.branch.Status().Cursor
			w.intercept = tt.intercept
			w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("x"), accTerritory, crm.TextValue("north")))
			if err := w.pump(); crm.CodeOf(err) != tt.code {
				t.Fatalf("ended with %v, want %s", err, tt.code)
			}
			if s := w.branch.Status(); s.Cursor != cursor {
				t.Errorf("cursor advanced to %d, want it unchanged", s.Cursor)
			}
			removed := crm.CodeOf(w.branch.Ready()) == crm.CodeRemoved
			if removed != (tt.code == crm.CodeRemoved) {
				t.Errorf("ready: %v", w.branch.Ready())
			}
		})
	}
}

// The replica discards a batch whose digest differs and requests a repair.
func TestSessionMachine_DiscardsBatchOnDigestMismatch(t *testing.T) {
	w := newFixture(t)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.intercept = func(f syncproto.Frame) []syncproto.Frame {
		if b, ok := f.(*syncproto.Batch); ok && len(b.Digests) > 0 {
			b.Digests[0].Sum[0] ^= 1
		}
		return []syncproto.Frame{f}
	}
	w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("x"), accTerritory, crm.TextValue("north")))
	if err := w.pump(); err == nil {
		t.Fatal("the batch was accepted")
	}
	if s := w.branch.Status(); len(s.Diverged) == 0 || s.Cursor == w.fsm.Head() || w.count("↑repair") == 0 {
		t.Errorf("got diverged territories %v, cursor %d (head %d) and %d repairs, want a pending repair",
			s.Diverged, s.Cursor, w.fsm.Head(), w.count("↑repair"))
	}
	w.intercept = nil
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.checkConverged()
}

// The server rejects pushes that violate the protocol.
func TestSessionMachine_RejectsInvalidPushes(t *testing.T) {
	edit := func(w *fixture, node crm.NodeID, seq crm.Seq, prev crm.ChainHash) []byte {
		ops := []crm.Op{w.account("x")}
		m := &crm.Mutation{Node: node, Incarnation: 1, Seq: seq, Prev: prev, HLC: 1, Actor: "x", Intent: "x", Ops: ops}
		return crm.AppendMutation(nil, m)
	}
	for _, tt := range []struct {
		name    string
		push    func(w *fixture) *syncproto.Push
		want    syncproto.Kind
		wantEnd bool
	}{
		{"after a gap", func(w *fixture) *syncproto.Push {
			return &syncproto.Push{First: 5, Mutations: [][]byte{edit(w, branchNode, 5, crm.ChainHash{4})}}
		}, syncproto.KindGap, false},
		{"wrong node ID", func(w *fixture) *syncproto.Push {
			return &syncproto.Push{First: 1, Mutations: [][]byte{edit(w, 1, 1, crm.ChainHash{})}}
		}, syncproto.KindRefused, true},
		{"wrong chain hash", func(w *fixture) *syncproto.Push {
			return &syncproto.Push{First: 1, Mutations: [][]byte{edit(w, branchNode, 1, crm.ChainHash{9})}}
		}, syncproto.KindFrozen, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newFixture(t)
			w.must(w.connect())
			w.must(w.advance(time.Second))
			var got syncproto.Frame
			w.intercept = func(f syncproto.Frame) []syncproto.Frame { got = f; return nil }
			err := w.sendToMaster(tt.push(w))
			if got == nil || got.Kind() != tt.want || (err != nil) != tt.wantEnd {
				t.Errorf("answered with %+v, %v", got, err)
			}
		})
	}
}

// Revisions that do not affect the replica are reported late, in one batch.
func TestSessionMachine_DelaysEmptyBatches(t *testing.T) {
	w := newFixture(t)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	before := w.count("↓batch")
	for range 10 {
		w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("elsewhere"), accTerritory, crm.TextValue("south")))
		w.must(w.advance(10 * time.Millisecond))
	}
	if n := w.count("↓batch") - before; n != 0 {
		t.Errorf("got %d immediate batches, want 0", n)
	}
	w.must(w.advance(110 * time.Millisecond))
	if n := w.count("↓batch") - before; n != 1 {
		t.Errorf("%d batches, want 1", n)
	}
	if s := w.branch.Status(); s.Cursor != w.fsm.Head() {
		t.Errorf("the branch is at %d, the master at %d", s.Cursor, w.fsm.Head())
	}
}

// A revoked territory is purged, and the master records the purge receipt.
func TestSessionMachine_PurgesRevokedTerritory(t *testing.T) {
	w := newFixture(t)
	w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("x"), accTerritory, crm.TextValue("north")))
	w.must(w.connect())
	w.must(w.pump())
	for retryAfter := time.Duration(0); retryAfter == 0; {
		var err error
		retryAfter, err = w.branch.Maintain(t.Context())
		w.must(err)
	}
	w.commitAtMaster(crm.Op{Kind: crm.OpPatch, Entity: crm.EntitySite, Record: w.site, BaseVersion: crm.Version{Rev: w.fsm.Head()},
		Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
	w.must(w.advance(time.Second))
	retryAfter, err := w.branch.Maintain(t.Context())
	if retryAfter != 0 || err != nil {
		t.Fatalf("Maintain = %v, %v, want 0, nil", retryAfter, err)
	}
	if retryAfter, err = w.branch.Maintain(t.Context()); retryAfter >= 0 || err != nil {
		t.Errorf("Maintain with no work = %v, %v, want a negative delay", retryAfter, err)
	}
	w.must(w.advance(time.Second))
	w.checkConverged()
	receipts := 0
	w.must(w.fsm.DB().View(func(tx *store.Tx) error {
		for _, err := range tx.Scan(crm.EntityPurge) {
			if err != nil {
				return err
			}
			receipts++
		}
		return nil
	}))
	if receipts != 1 {
		t.Errorf("got %d purge receipts at the master, want 1", receipts)
	}
}

// Each side sends and answers heartbeats, and times out a silent peer.
func TestSessionMachine_Heartbeats(t *testing.T) {
	w := newFixture(t)
	w.must(w.connect())
	w.must(w.advance(65 * time.Second))
	if replicaSession, serverSession := w.count("↑heartbeat"), w.count("↓heartbeat"); replicaSession != 6+2 || serverSession != 6+2 {
		t.Errorf("%d heartbeats up and %d down; want six requests from the replica, two from the master, and their replies", replicaSession, serverSession)
	}
	if s := w.branch.Status(); s.AsOf.Before(w.clock.Add(-11 * time.Second)) {
		t.Errorf("as of %v, now %v", s.AsOf, w.clock)
	}
	w.intercept = func(syncproto.Frame) []syncproto.Frame { return nil }
	start := w.clock
	if err := w.advance(time.Minute); err == nil || w.clock.Sub(start) > 31*time.Second {
		t.Errorf("after %v: %v", w.clock.Sub(start), err)
	}
	for at := start; ; at = w.serverSession.Next() {
		w.clock = at
		act, err := w.serverSession.Poll()
		if err != nil {
			if at.Sub(start) < 80*time.Second || len(act.Send) > 0 {
				t.Errorf("the master ended the session after %v, %v", at.Sub(start), err)
			}
			return
		}
		if at.Sub(start) > 5*time.Minute {
			t.Fatal("the master did not time out the session")
		}
	}
}

package syncserver_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

var attackerID = auth.Identity{Cluster: "c1", Role: auth.RoleReplica, Site: "madrid", Node: 3}

// An attacker is a replica with a valid certificate that violates the protocol. It is granted the
// territory south.
type attacker struct {
	*fixture
	down     *syncserver.SessionMachine
	received []syncproto.Frame
}

// newAttacker adds an attacker to a cluster in which an honest replica is connected.
func newAttacker(t *testing.T) *attacker {
	t.Helper()
	w := newFixture(t)
	w.commitAtMaster(w.create(crm.EntitySite, crm.SiteName, crm.TextValue("madrid"),
		crm.SiteTerritories, crm.ChoicesValue("south"), crm.SiteHome, crm.TextValue("south")))
	w.commitAtMaster(w.create(crm.EntityNode, crm.NodeSite, crm.TextValue("madrid"),
		crm.NodeRole, crm.ChoiceValue("replica"), crm.NodeStatus, crm.ChoiceValue("active")))
	w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("NORTHERN"), accTerritory, crm.TextValue("north")))
	w.must(w.connect())
	w.must(w.advance(time.Second))
	return &attacker{fixture: w}
}

func (f *attacker) hello() *syncproto.Hello {
	return &syncproto.Hello{ProtoMin: syncproto.MinVersion, ProtoMax: syncproto.MaxVersion, Cluster: "c1", Node: 3, NextSeq: 1, Sent: f.clock.UnixMilli()}
}

// sendHello returns the leader's reply to the attacker's Hello.
func (f *attacker) sendHello(h *syncproto.Hello) syncproto.Frame {
	f.t.Helper()
	if err := f.srv.CheckHello(h, attackerID); err != nil {
		return syncserver.Refusal(err)
	}
	s, err := f.srv.NodeStatus(h.Node)
	f.must(err)
	result := s.Evaluate(h)
	if result.AdmitReason != "" {
		f.admit(h.Node, result.AdmitReason, result.Admission)
		s, err = f.srv.NodeStatus(h.Node)
		f.must(err)
		result.Answer = s.Welcome()
	}
	w, ok := result.Answer.(*syncproto.Welcome)
	if !ok {
		return result.Answer
	}
	if syncserver.RequiredRev(h, w) > f.fsm.Head() {
		return f.srv.Busy(syncserver.NoLeaderError("wait"))
	}
	return f.srv.CompleteWelcome(h, w, attackerID, f.clock)
}

// open starts a session with a modified Hello, which must be accepted.
func (f *attacker) open(edit func(*syncproto.Hello)) {
	f.t.Helper()
	h := f.hello()
	if edit != nil {
		edit(h)
	}
	a := f.sendHello(h)
	w, ok := a.(*syncproto.Welcome)
	if !ok {
		f.t.Fatalf("answered with %s %+v", a.Kind(), a)
	}
	f.down = f.srv.NewSessionMachine(h, w, attackerID)
}

// send sends frames and performs the resulting actions. It returns the error that ended the session, if
// any.
func (f *attacker) send(frames ...syncproto.Frame) error {
	f.t.Helper()
	for _, frame := range frames {
		act, err := f.down.Receive(roundTrip(f.t, frame))
		if err = f.perform(act, err); err != nil {
			return err
		}
	}
	for {
		act, err := f.down.Poll()
		if len(act.Send) == 0 && act.Submit == nil && act.Ask == nil {
			return err
		}
		if err := f.perform(act, err); err != nil {
			return err
		}
	}
}

func (f *attacker) perform(act syncserver.Action, sessionErr error) error {
	f.t.Helper()
	f.received = append(f.received, act.Send...)
	if act.Ask != nil {
		f.received = append(f.received, f.down.HandleAnswer(act.Ask, &syncproto.Answer{Rev: f.fsm.Head()}, nil))
	}
	if sessionErr != nil || act.Submit == nil {
		return sessionErr
	}
	return f.perform(f.down.HandleReply(f.decide(*act.Submit)))
}

// edit returns an encoded mutation by the attacker.
func (f *attacker) edit(seq crm.Seq, prev crm.ChainHash, change func(*crm.Mutation)) []byte {
	m := &crm.Mutation{Node: 3, Incarnation: 1, Seq: seq, Prev: prev, HLC: crm.NewHLC(f.clock.UnixMilli()), Actor: "eve", Intent: "test",
		Ops: []crm.Op{f.create(catalog.Account, accName, crm.TextValue("theirs"), accTerritory, crm.TextValue("south"))}}
	if change != nil {
		change(m)
	}
	return crm.AppendMutation(nil, m)
}

func push(first crm.Seq, raw ...[]byte) *syncproto.Push {
	return &syncproto.Push{First: first, Mutations: raw}
}

// receivedNorthRecord reports whether the attacker received a record of the territory north.
func (f *attacker) receivedNorthRecord() bool {
	return slices.ContainsFunc(f.received, func(h syncproto.Frame) bool {
		b, ok := h.(*syncproto.Batch)
		return ok && slices.ContainsFunc(b.Items, func(it syncproto.Item) bool {
			rec, err := crm.DecodeRecord(it.Entity, it.ID, it.Body)
			return err == nil && rec.Territory == f.north()
		})
	})
}

// north returns the ID of the territory that the attacker is not granted.
func (f *attacker) north() (id crm.TerritoryID) {
	f.t.Helper()
	f.must(f.fsm.DB().View(func(tx *store.Tx) (err error) {
		id, _, err = tx.TerritoryByCode("north")
		return err
	}))
	return id
}

// countAccounts counts the master's accounts in a territory.
func (f *attacker) countAccounts(in crm.TerritoryID) (n int) {
	f.t.Helper()
	f.must(f.fsm.DB().View(func(tx *store.Tx) error {
		for rec, err := range tx.Scan(catalog.Account) {
			if err != nil {
				return err
			}
			if rec.Territory == in {
				n++
			}
		}
		return nil
	}))
	return n
}

func (f *attacker) got(k syncproto.Kind) bool {
	return slices.ContainsFunc(f.received, func(h syncproto.Frame) bool { return h.Kind() == k })
}

// For each invalid input from a replica with a valid certificate, the test checks the reply and the
// metrics. The attacker never receives data outside its grants, and the honest replica is unaffected.
func TestAdversary_Replica(t *testing.T) {
	open := func(edit func(*syncproto.Hello)) func(*attacker) error {
		return func(f *attacker) error { f.open(edit); return f.send() }
	}
	sends := func(frames func(*attacker) []syncproto.Frame) func(*attacker) error {
		return func(f *attacker) error { f.open(nil); return f.send(frames(f)...) }
	}
	sendsOne := func(frame func(*attacker) syncproto.Frame) func(*attacker) error {
		return sends(func(f *attacker) []syncproto.Frame { return []syncproto.Frame{frame(f)} })
	}
	sendsHello := func(edit func(*attacker, *syncproto.Hello)) func(*attacker) error {
		return func(f *attacker) error {
			h := f.hello()
			edit(f, h)
			f.received = append(f.received, f.sendHello(h))
			return nil
		}
	}
	for _, tt := range []struct {
		name       string
		act        func(*attacker) error
		want       syncproto.Kind // expected among the replies; 0 means any
		wantCode   crm.Code       // ends the session and is counted; "" if the session continues
		violations int            // protocol violations that do not end the session
	}{
		{"a Hello in another node's name", sendsHello(func(f *attacker, h *syncproto.Hello) { h.Node = branchNode }), syncproto.KindRefused, "", 0},
		{"a Hello of another cluster", sendsHello(func(f *attacker, h *syncproto.Hello) { h.Cluster = "c2" }), syncproto.KindRefused, "", 0},
		{"a Hello with unsupported versions", sendsHello(func(f *attacker, h *syncproto.Hello) {
			h.ProtoMin, h.ProtoMax = 999, 1000
		}), syncproto.KindRefused, "", 0},
		{"a stale incarnation", sendsHello(func(f *attacker, h *syncproto.Hello) {
			f.admit(3, "one", syncserver.Admission{})
			f.admit(3, "two", syncserver.Admission{})
			h.Incarnation = 1
		}), syncproto.KindFenced, "", 0},
		{"a future incarnation", sendsHello(func(f *attacker, h *syncproto.Hello) { h.Incarnation = 1 << 30 }), syncproto.KindWelcome, "", 0},
		{"a Cursor above the head", sendsHello(func(f *attacker, h *syncproto.Hello) { h.Timeline, h.Cursor = 7, crm.Pending-1 }), syncproto.KindBusy, "", 0},
		{"a staged revision above the head",
			sendsHello(func(f *attacker, h *syncproto.Hello) { h.Timeline, h.Cursor, h.Staged.AsOf = 7, 1, crm.Pending-1 }), syncproto.KindBusy, "", 0},
		{"a Cursor of a foreign timeline", open(func(h *syncproto.Hello) {
			h.Timeline, h.Cursor, h.Staged.AsOf = 99, crm.Pending-1, crm.Pending-1
		}), syncproto.KindBatch, "", 0},
		{"resend of a territory that is not granted", open(func(h *syncproto.Hello) {
			h.Timeline, h.Resend = 7, []crm.TerritoryID{0, 1, 2, 3, 4, 1 << 31}
		}), syncproto.KindBatch, "", 0},
		{"the maximum sequence number", open(func(h *syncproto.Hello) { h.NextSeq = ^crm.Seq(0) }), syncproto.KindBatch, "", 0},

		{"an edit of another node", sendsOne(func(f *attacker) syncproto.Frame {
			return push(1, f.edit(1, crm.ChainHash{}, func(m *crm.Mutation) { m.Node = branchNode }))
		}), syncproto.KindRefused, crm.CodeForbidden, 0},
		{"a sequence number that does not match the push", sendsOne(func(f *attacker) syncproto.Frame {
			return push(1, f.edit(2, crm.ChainHash{}, nil))
		}), syncproto.KindRefused, crm.CodeForbidden, 0},
		{"a gap", sendsOne(func(f *attacker) syncproto.Frame { return push(9, f.edit(9, crm.ChainHash{8}, nil)) }), syncproto.KindGap, "", 1},
		{"a fork", sends(func(f *attacker) []syncproto.Frame {
			original := push(1, f.edit(1, crm.ChainHash{}, nil))
			forked := push(1, f.edit(1, crm.ChainHash{}, func(m *crm.Mutation) { m.Actor = "mallory" }))
			return []syncproto.Frame{original, forked}
		}), syncproto.KindFrozen, crm.CodeFrozen, 1},
		{"a wrong chain hash", sendsOne(func(f *attacker) syncproto.Frame {
			return push(1, f.edit(1, crm.ChainHash{7}, nil))
		}), syncproto.KindFrozen, crm.CodeFrozen, 0},
		{"a malformed edit", sendsOne(func(f *attacker) syncproto.Frame { return push(1, make([]byte, 64)) }), syncproto.KindRefused, syncproto.CodeFrame, 0},
		{"a replay", sends(func(f *attacker) []syncproto.Frame {
			p := push(1, f.edit(1, crm.ChainHash{}, nil))
			return slices.Repeat([]syncproto.Frame{p}, 50)
		}), syncproto.KindPushed, "", 49},
		{"an edit of a record that is not granted", sendsOne(func(f *attacker) syncproto.Frame {
			return push(1, f.edit(1, crm.ChainHash{}, func(m *crm.Mutation) {
				m.Ops[0].Cells[1].Value = crm.TextValue("north")
			}))
		}), syncproto.KindPushed, "", 0},
		{"a base version that is not committed", sendsOne(func(f *attacker) syncproto.Frame {
			return push(1, f.edit(1, crm.ChainHash{}, func(m *crm.Mutation) { m.Ops[0].BaseVersion = crm.Version{Rev: crm.Pending, Seq: 1 << 60} }))
		}), syncproto.KindPushed, "", 0},
		{"an edit with the maximum timestamp", sendsOne(func(f *attacker) syncproto.Frame {
			return push(1, f.edit(1, crm.ChainHash{}, func(m *crm.Mutation) { m.HLC = ^crm.HLC(0) }))
		}), syncproto.KindPushed, "", 0},

		{"a second Hello", sendsOne(func(f *attacker) syncproto.Frame { return f.hello() }), syncproto.KindRefused, syncproto.CodeFrame, 0},
		{"a Batch", sendsOne(func(*attacker) syncproto.Frame { return &syncproto.Batch{To: 1, Final: true} }), syncproto.KindRefused, syncproto.CodeFrame, 0},
		{"reports of other nodes", sendsOne(func(*attacker) syncproto.Frame {
			return &syncproto.Reports{Reports: []syncproto.Report{{Node: branchNode, Cursor: 1 << 50}}}
		}), syncproto.KindRefused, syncproto.CodeFrame, 0},
		{"forwarded edits of another node", sendsOne(func(f *attacker) syncproto.Frame {
			return &syncproto.Forward{Node: branchNode, Incarnation: 1, Mutations: [][]byte{f.edit(1, crm.ChainHash{}, nil)}}
		}), syncproto.KindRefused, syncproto.CodeFrame, 0},
		{"a Join", sendsOne(func(*attacker) syncproto.Frame {
			return &syncproto.Join{TokenID: "x", CSR: []byte{1}, Role: "master"}
		}), syncproto.KindRefused, syncproto.CodeFrame, 0},
		{"a repair of a territory that is not granted", sendsOne(func(f *attacker) syncproto.Frame {
			north := syncproto.TerritoryRepair{Territory: f.north(), Buckets: syncproto.AllBuckets()}
			return &syncproto.Repair{Number: 1, Territories: []syncproto.TerritoryRepair{north, {Territory: 1 << 31}}}
		}), syncproto.KindBatch, "", 0},
		{"a repair from a future cursor", sendsOne(func(*attacker) syncproto.Frame {
			return &syncproto.Repair{Number: 1, Cursor: crm.Pending - 1, Territories: []syncproto.TerritoryRepair{{Territory: 1}}}
		}), syncproto.KindRefused, syncproto.CodeFrame, 0},
		{"a flood of repairs", sends(func(*attacker) []syncproto.Frame {
			return slices.Repeat([]syncproto.Frame{&syncproto.Repair{Number: 1, Territories: []syncproto.TerritoryRepair{{Territory: 1}}}}, 1000)
		}), syncproto.KindBatch, "", 0},
		{"an applied cursor beyond what was sent", sendsOne(func(*attacker) syncproto.Frame {
			return &syncproto.Applied{Cursor: crm.Pending - 1, MinPendingSeenRev: crm.Pending - 1}
		}), 0, "", 1},
		{"a flood of heartbeats", sends(func(*attacker) []syncproto.Frame {
			return slices.Repeat([]syncproto.Frame{&syncproto.Heartbeat{T1: 1}}, 10_000)
		}), syncproto.KindHeartbeat, "", 0},
		{"unsolicited heartbeat replies", sends(func(*attacker) []syncproto.Frame {
			return slices.Repeat([]syncproto.Frame{&syncproto.Heartbeat{Reply: true, ID: 99, T1: 1 << 47, T2: 0, T3: 1 << 47}}, 100)
		}), 0, "", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newAttacker(t)
			err := tt.act(f)
			if (err != nil) != (tt.wantCode != "") {
				t.Errorf("ended with %v", err)
			}
			if tt.want != 0 && !f.got(tt.want) {
				t.Errorf("got %v, want %s", kinds(f.received), tt.want)
			}
			want := map[crm.Code]int{}
			if tt.violations > 0 {
				want[syncproto.CodeFrame] = tt.violations
			}
			if tt.wantCode != "" {
				want[tt.wantCode]++
			}
			delete(f.refused, crm.CodeUnavailable) // queue overflows
			if !maps.Equal(f.refused, want) {
				t.Errorf("counted %v, want %v", f.refused, want)
			}
			foreign := strings.Contains(tt.name, "not granted") && tt.wantCode == "" && tt.want == syncproto.KindBatch
			if foreign != (f.repairs[syncserver.RepairRefused] > 0) {
				t.Errorf("unexpected repair counts %v", f.repairs)
			}
			if n := len(f.received); n > 300 {
				t.Errorf("got %d frames, want at most 300", n)
			}
			if f.receivedNorthRecord() {
				t.Error("an account leaked from north to the attacker")
			}
			if f.down != nil {
				f.down.End()
			}
			f.commit(f.account("the honest branch goes on"))
			f.must(f.advance(time.Second))
			f.checkConverged()
			if s, err := f.srv.NodeStatus(branchNode); err != nil || s.State.FrozenReason != "" || s.State.Incarnation != 1 || s.State.LastSeq != 1 {
				t.Errorf("the honest replica's state is %+v, %v", s.State, err)
			}
			if n := f.countAccounts(f.north()); n != 2 {
				t.Errorf("territory north has %d accounts, want 2", n)
			}
		})
	}
}

// The number of pushes queued behind one in flight is limited.
func TestAdversary_QueuedPushesAreBounded(t *testing.T) {
	f := newAttacker(t)
	f.open(nil)
	busy := 0
	for seq := range crm.Seq(100) {
		act, err := f.down.Receive(push(seq+1, f.edit(seq+1, crm.ChainHash{}, nil)))
		f.must(err)
		for _, a := range act.Send {
			if a.Kind() == syncproto.KindBusy {
				busy++
			}
		}
	}
	if busy != 95 {
		t.Errorf("%d of 100 pushes were rejected, want all but the one in flight and the four queued", busy)
	}
}

func kinds(frames []syncproto.Frame) (out []string) {
	for _, f := range frames {
		out = append(out, f.Kind().String())
	}
	return out
}

package syncserver_test

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// encodeFrames encodes frames as fuzz input: each has a uvarint length prefix, as on a connection but
// uncompressed.
func encodeFrames(tb testing.TB, frames ...syncproto.Frame) []byte {
	tb.Helper()
	var out []byte
	for _, f := range frames {
		raw, err := syncproto.AppendFrame(nil, f)
		if err != nil {
			tb.Fatal(err)
		}
		out = append(binary.AppendUvarint(out, uint64(len(raw))), raw...)
	}
	return out
}

// nextFrame decodes the next frame of a fuzz input. It returns nil at the end or on malformed input.
func nextFrame(b []byte) (syncproto.Frame, []byte) {
	n, width := binary.Uvarint(b)
	if width <= 0 || n > uint64(len(b)-width) {
		return nil, nil
	}
	f, err := syncproto.DecodeFrame(b[width:][:n])
	if err != nil {
		return nil, nil
	}
	return f, b[width+int(n):]
}

// For any input from a replica, the SessionMachine sends a bounded number of valid frames, submits only
// that node's mutations, and terminates each push.
func FuzzServingTalk(f *testing.F) {
	w := newFixture(f)
	w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("northern"), accTerritory, crm.TextValue("north")))
	h := &syncproto.Hello{ProtoMin: syncproto.MinVersion, ProtoMax: syncproto.MaxVersion, Cluster: "c1", Node: branchNode, NextSeq: 1}
	welcome, ok := w.evaluateHello(h).(*syncproto.Welcome)
	if !ok {
		f.Fatal("the reply to the Hello is not a Welcome")
	}
	edit := func(seq crm.Seq) []byte {
		m := &crm.Mutation{Node: branchNode, Incarnation: 1, Seq: seq, HLC: 1, Actor: "x", Intent: "x"}
		m.Ops = []crm.Op{w.account("x")}
		return crm.AppendMutation(nil, m)
	}
	all := []syncproto.Frame{
		push(1, edit(1)),
		&syncproto.Applied{Cursor: 5},
		&syncproto.Heartbeat{T1: 1},
		&syncproto.Heartbeat{Reply: true, T1: 1, T2: 2, T3: 3},
		push(2, edit(2), edit(3)),
		&syncproto.Ask{ID: 1, What: syncproto.AskLeader},
		&syncproto.Repair{Number: 1, Cursor: 1, Territories: []syncproto.TerritoryRepair{{Territory: 2}}},
		&syncproto.Reports{},
		h,
	}
	f.Add(uint8(0), encodeFrames(f, all...))
	for i, frame := range all {
		f.Add(uint8(i), encodeFrames(f, frame, frame))
	}
	f.Fuzz(func(t *testing.T, replies uint8, input []byte) {
		machine := w.srv.NewSessionMachine(h, welcome, branchID)
		defer machine.End()
		for n := 0; n < 64; n++ {
			frame, rest := nextFrame(input)
			if frame == nil {
				return
			}
			input = rest
			act, err := machine.Receive(frame)
			for rounds := 0; ; rounds++ {
				checkAction(t, act)
				if err != nil {
					return
				}
				if act.Submit == nil {
					break
				}
				if rounds > 300 {
					t.Fatal("push did not finish within 300 submissions")
				}
				act, err = machine.HandleReply(scriptedReply(replies+uint8(n+rounds), act.Submit))
			}
			act, err = machine.Poll()
			checkAction(t, act)
			if err != nil {
				return
			}
			if machine.Next().After(w.clock.Add(24 * time.Hour)) {
				t.Fatalf("nothing is due before %v", machine.Next())
			}
		}
	})
}

// checkAction verifies that an Action is valid and small.
func checkAction(t *testing.T, act syncserver.Action) {
	t.Helper()
	if len(act.Send) > 8 {
		t.Fatalf("%d frames at once", len(act.Send))
	}
	for _, f := range act.Send {
		if _, err := syncproto.AppendFrame(nil, f); err != nil {
			t.Fatalf("sent a frame that cannot be encoded: %v", err)
		}
	}
	if s := act.Submit; s != nil {
		for i, raw := range s.Mutations {
			m, err := crm.DecodeMutation(raw)
			if err != nil || m.Node != branchNode || m.Seq != s.FirstSeq+crm.Seq(i) {
				t.Fatalf("submitted edit %d of node %d as %d of node %d, %v", m.Seq, m.Node, s.FirstSeq+crm.Seq(i), branchNode, err)
			}
		}
	}
}

// scriptedReply returns one of the possible replies to a Submission.
func scriptedReply(selector uint8, s *syncserver.Submission) (syncserver.Reply, error) {
	switch selector % 7 {
	case 0:
		return syncserver.Reply{ExpectedSeq: s.FirstSeq + 9}, nil
	case 1:
		return syncserver.Reply{Frozen: true}, nil
	case 2:
		return syncserver.Reply{Fenced: 9}, nil
	case 3:
		return syncserver.Reply{}, syncserver.NoLeaderError("test")
	case 4:
		return syncserver.Reply{}, errors.New("a bug")
	}
	return syncserver.Reply{LastSeq: s.FirstSeq + crm.Seq(len(s.Mutations)) - 1}, nil
}

// For any input from a master, the replica's cursor never moves backward, its edits are kept until they
// are decided, and its files stay consistent.
func FuzzBranchTalk(f *testing.F) {
	w := newFixture(f)
	account := w.create(catalog.Account, accName, crm.TextValue("northern"), accTerritory, crm.TextValue("north"))
	w.commitAtMaster(account)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.commit(w.account("decided"))
	w.must(w.advance(time.Second))
	h, welcome, batches := recordSession(w, account.Record)
	w.disconnect()
	w.commit(w.account("pending"))
	w.must(w.branch.Close())

	for _, withDigests := range []bool{true, false} {
		f.Add(withDigests, encodeFrames(f, batches...))
	}
	for _, b := range batches {
		f.Add(false, encodeFrames(f, b, b))
	}
	f.Add(true, encodeFrames(f, &syncproto.Pushed{Seq: 9}, &syncproto.Gap{Expected: 9}, &syncproto.Busy{RetryAfterMillis: 9}, &syncproto.Heartbeat{T1: 1},
		&syncproto.Heartbeat{Reply: true}, &syncproto.Answer{ID: 1}, &syncproto.Fenced{Incarnation: 9}))
	f.Add(true, encodeFrames(f, &syncproto.Refused{Code: crm.CodeRemoved, Message: "x"}))
	f.Fuzz(func(t *testing.T, withDigests bool, input []byte) {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(w.dir)); err != nil {
			t.Fatal(err)
		}
		b, err := replica.Open(replica.Config{
			Business: rule.Business{},
			Dir:      dir,
			ID:       replica.ID{Cluster: "c1", Site: "lisbon", Node: branchNode},
			Store:    storeOptions,
			Now:      w.now,
			Rand:     rand.NewChaCha8([32]byte{2}),
			Masters:  func() []string { return nil },
			Dial:     func(context.Context, string) (net.Conn, error) { return nil, errors.New("offline") },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		machine, err := b.StartSession(h, welcome, w.clock)
		if err != nil {
			t.Fatal(err)
		}
		defer machine.End()
		for n := 0; n < 32; n++ {
			frame, rest := nextFrame(input)
			if frame == nil {
				break
			}
			input = rest
			if batch, ok := frame.(*syncproto.Batch); ok && !withDigests {
				batch.Digests = nil // otherwise a digest mismatch rejects the batch early
			}
			before := b.Status()
			if err := machine.Receive(frame); err != nil {
				break
			}
			if now := b.Status(); now.Cursor < before.Cursor || now.CommittedSeq < before.CommittedSeq || now.CommittedSeq > now.Seq || now.Seq != 2 {
				t.Fatalf("%s: from %+v to %+v", frame.Kind(), before, now)
			}
			if out, err := machine.Poll(); err != nil || len(out) > 128 {
				t.Fatalf("%d frames are due, %v", len(out), err)
			}
		}
		if s := b.Status(); s.CommittedSeq < 2 && s.Outbox.Entries != 1 {
			t.Fatalf("an edit is neither decided nor in the outbox: %+v", s)
		}
		if found, err := b.Check(t.Context()); err != nil || len(found) > 0 {
			t.Fatalf("check: %+v %v", found, err)
		}
	})
}

// recordSession returns a handshake and the frames that the master then sent for an update, a deletion, a
// move out of the territory, and grant changes.
func recordSession(w *fixture, account crm.RecordID) (h *syncproto.Hello, welcome *syncproto.Welcome, batches []syncproto.Frame) {
	w.t.Helper()
	w.disconnect()
	h, err := w.branch.Hello()
	w.must(err)
	welcome = w.evaluateHello(h).(*syncproto.Welcome)
	down := w.srv.NewSessionMachine(h, welcome, branchID)
	defer down.End()
	patch := func(e crm.EntityID, id crm.RecordID, f crm.FieldID, v crm.Value) crm.Op {
		head := crm.Version{Timeline: 7, Rev: w.fsm.Head()}
		return crm.Op{Kind: crm.OpPatch, Entity: e, Record: id, BaseVersion: head, Cells: []crm.Input{{Field: f, Value: v}}}
	}
	second := w.create(catalog.Account, accName, crm.TextValue("second"), accTerritory, crm.TextValue("north"))
	for _, op := range []func() crm.Op{
		func() crm.Op { return patch(catalog.Account, account, accName, crm.TextValue("renamed")) },
		func() crm.Op { return second },
		func() crm.Op { return patch(catalog.Account, second.Record, accTerritory, crm.TextValue("south")) },
		func() crm.Op {
			return crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: account, BaseVersion: crm.Version{Timeline: 7, Rev: w.fsm.Head()}}
		},
		func() crm.Op {
			return patch(crm.EntitySite, w.site, crm.SiteTerritories, crm.ChoicesValue("north", "south"))
		},
		func() crm.Op { return patch(crm.EntitySite, w.site, crm.SiteTerritories, crm.ChoicesValue("south")) },
	} {
		w.commitAtMaster(op())
		act, err := down.Poll()
		w.must(err)
		batches = append(batches, act.Send...)
	}
	return h, welcome, batches
}

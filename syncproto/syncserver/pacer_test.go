package syncserver_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Each final batch can make a replica decide its pending edits again. A fast upload needs none until its end.
func TestSessionMachine_PacesBatchesDuringAnUpload(t *testing.T) {
	for name, c := range map[string]struct {
		edits, ops int
		reconnect  bool
	}{
		"many small edits":  {600, 1, true},
		"a few large edits": {12, 120, true},
		"within a session":  {600, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t)
			w.must(w.connect())
			w.must(w.pump())
			var last crm.Seq
			for i := range c.edits {
				var ops []crm.Op
				for k := range c.ops {
					ops = append(ops, inTerritory(w.account(fmt.Sprint("account ", i, k)), "north"))
				}
				last = w.commit(ops...)
			}
			if c.reconnect {
				w.must(w.connect())
				w.must(w.do(w.serverSession.Poll()))
			}
			leftPending := 0
			w.intercept = func(f syncproto.Frame) []syncproto.Frame {
				if b, ok := f.(*syncproto.Batch); ok && b.Final {
					leftPending += int(last - min(last, b.DecidedSeq))
				}
				return []syncproto.Frame{f}
			}
			w.pumpWithSlowPushes(time.Duration(c.ops) * 900 * time.Microsecond)
			w.checkConverged() // the end of the upload ends the pause
			if leftPending*c.ops > 200 {
				t.Errorf("the batches left a total of %d edits pending, want at most 200 ops", leftPending)
			}
		})
	}
}

// pumpWithSlowPushes is like pump, but delivers a push only when no other frame is due.
func (w *fixture) pumpWithSlowPushes(timePerEdit time.Duration) {
	var pushes []syncproto.Frame
	for {
		frames, err := w.replicaSession.Poll()
		w.must(err)
		for _, f := range frames {
			if f.Kind() == syncproto.KindPush {
				pushes = append(pushes, f)
			} else {
				w.must(w.sendToMaster(f))
			}
		}
		act, err := w.serverSession.Poll()
		w.must(w.do(act, err))
		if len(frames)+len(act.Send) > 0 || act.Submit != nil {
			continue
		}
		if len(pushes) == 0 {
			return
		}
		w.clock = w.clock.Add(time.Duration(len(pushes[0].(*syncproto.Push).Mutations)) * timePerEdit)
		w.must(w.sendToMaster(pushes[0]))
		pushes = pushes[1:]
	}
}

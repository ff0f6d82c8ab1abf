package syncserver_test

import (
	"fmt"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Each final batch can make a replica decide its pending edits again. Their total must stay below the backlog's size.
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
			w.pumpWithSlowPushes()
			w.checkConverged() // no time has passed, so the end of the upload has ended the pause
			if leftPending >= c.edits {
				t.Errorf("the batches left a total of %d edits pending, want fewer than %d", leftPending, c.edits)
			}
		})
	}
}

// pumpWithSlowPushes is like pump, but delivers a push only when no other frame is due.
func (w *fixture) pumpWithSlowPushes() {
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
		w.must(w.sendToMaster(pushes[0]))
		pushes = pushes[1:]
	}
}

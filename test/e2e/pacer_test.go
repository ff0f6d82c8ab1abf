package e2e

import (
	"sync"
	"sync/atomic"
	"testing"
)

// TestPacer checks that the requested numbers of edits and kills happen, that no kill precedes its edits,
// and that edits never run too far ahead of kills.
func TestPacer(t *testing.T) {
	for _, c := range []struct{ kills, edits, want int }{{1, 1, 1}, {3, 100, 102}, {40, 1000, 1000}, {100, 5000, 5000}} {
		p := NewPacer(c.kills, c.edits)
		var kills, killed, edits atomic.Int64
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				for p.TakeEdit(t.Context()) {
					if n, limit := int(edits.Add(1)), (int(killed.Load())+maxKillsAhead)*p.editsPerKill; n > limit {
						t.Errorf("edit %d started, want at most %d", n, limit)
					}
					p.RecordAck()
				}
			})
		}
		for range 4 {
			wg.Go(func() {
				for p.TakeKill(t.Context()) {
					if n, acked := int(kills.Add(1)), p.AckedEdits(); acked < n*p.editsPerKill {
						t.Errorf("kill %d came after %d edits, want at least %d", n, acked, n*p.editsPerKill)
					}
					killed.Add(1)
					p.RecordKill()
				}
			})
		}
		wg.Wait()
		if int(kills.Load()) != c.kills || int(edits.Load()) != c.want || p.AckedEdits() != c.want {
			t.Errorf("%d kills and %d edits, %d acknowledged, want %d and %d", kills.Load(), edits.Load(), p.AckedEdits(), c.kills, c.want)
		}
	}
}

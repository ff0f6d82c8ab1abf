package secondcopy

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/internal/blob"
)

func TestBudget_Omit(t *testing.T) {
	older, newer := blob.ID{Size: 30}, blob.ID{Size: 31}
	synced := map[blob.ID]time.Time{older: time.Unix(1, 0), newer: time.Unix(2, 0)}
	for _, test := range []struct {
		unsent                         int64
		onDisk, omitsOlder, omitsNewer bool
	}{
		{unsent: 1},
		{unsent: 24, onDisk: true},
		{unsent: 24, omitsOlder: true},
		{unsent: 25, onDisk: true, omitsOlder: true},
		{unsent: 90, onDisk: true, omitsOlder: true, omitsNewer: true},
		{unsent: 101, onDisk: true},
	} {
		b := budget{capacity: 100, headroom: 10, logs: 5}
		got := b.omit([]blob.ID{{Size: test.unsent}}, synced, func(blob.ID) bool { return test.onDisk })
		if got[older] != test.omitsOlder || got[newer] != test.omitsNewer {
			t.Errorf("%+v: got %t and %t", test, got[older], got[newer])
		}
	}
}

func TestSpaceMeter_RemembersAQuota(t *testing.T) {
	m := spaceMeter{folder: location{t.TempDir(), "."}, refused: new(atomic.Bool)}
	m.refused.Store(true)
	for _, used := range []int64{500, 100} {
		if b, err := m.measure(used); err != nil || b.capacity != 500 {
			t.Errorf("with %d bytes: got %+v, %v, want a capacity of 500", used, b, err)
		}
	}
}

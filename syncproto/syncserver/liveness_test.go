package syncserver_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

func TestLiveness_Reachable(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	contacts := map[crm.NodeID]time.Time{1: now.Add(-24 * time.Second), 2: now.Add(-25 * time.Second)}
	running, started, stale := syncserver.Liveness{now, time.Hour, contacts},
		syncserver.Liveness{now, time.Second, contacts}, syncserver.Liveness{LastContact: contacts}
	for _, tt := range []struct {
		name             string
		view             syncserver.Liveness
		node             crm.NodeID
		reachable, known bool
	}{
		{"recent contact", running, 1, true, true},
		{"silent", running, 2, false, true},
		{"never heard from", running, 3, false, true},
		{"recent contact after a start", started, 1, true, true},
		{"silent after a start", started, 2, false, false},
		{"no master could be asked", stale, 1, false, false},
	} {
		if reachable, known := tt.view.Reachable(tt.node); reachable != tt.reachable || known != tt.known {
			t.Errorf("%s: reachable, known = %v, %v; want %v, %v", tt.name, reachable, known, tt.reachable, tt.known)
		}
	}
}

// A contact does not become newer while two masters pass it back and forth.
func TestContacts_EchoKeepsAge(t *testing.T) {
	lastContact := time.Unix(1_800_000_000, 0)
	var masters [2]syncserver.Contacts
	masters[0].Record(7, lastContact)
	now := lastContact
	for i := range 100 {
		askedAt := now
		now = now.Add(900 * time.Microsecond)
		masters[(i+1)%2].Merge(syncserver.LivenessOf(syncserver.Liveness{At: now, LastContact: masters[i%2].All()}.Answer(), askedAt))
		masters[(i+1)%2].Merge(syncserver.LivenessOf(syncserver.Liveness{At: now, LastContact: masters[i%2].All()}.Answer(), now))
	}
	for i := range masters {
		if early := lastContact.Sub(masters[i].All()[7]); early < 0 || early > 2*time.Millisecond {
			t.Errorf("master %d has the contact %v early, want 0 to 2ms", i, early)
		}
	}
}

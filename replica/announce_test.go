package replica

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/tradepost-crm/tradepost/crm"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

func TestAnnouncement_RetriesUntilSuccess(t *testing.T) {
	first, second := new(SessionState), new(SessionState)
	var a announcement
	for i, c := range []struct {
		session     *SessionState
		tried, done bool
		err         error
	}{
		{session: nil},
		{session: first, tried: true},
		{session: first, tried: true, err: syscall.EIO},
		{session: first, tried: true, done: true, err: syscall.ENOSPC},
		{session: first, tried: true, done: true},
		{session: first},
		{session: second, tried: true},
	} {
		tried := false
		a.edit = func(context.Context) (bool, error) { tried = true; return c.done, c.err }
		if err := a.publish(t.Context(), c.session); tried != c.tried || !errors.Is(err, c.err) {
			t.Fatalf("step %d: got tried %v, %v; want %v, %v", i, tried, err, c.tried, c.err)
		}
	}
}

// The app shows users their own pending edits, so the status must tell announcements apart from them.
func TestStatus_CountsPendingAnnouncements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		for n := range replicaNode { // the masters number the nodes in order
			role := crm.Input{Field: crm.NodeRole, Value: crm.ChoiceValue("replica")}
			m.edit(create(crm.EntityNode, fmt.Sprint("node ", n+1), text(crm.NodeSite, lisbon), role))
		}
		b := start(t, m, t.TempDir())
		b.stop()
		self := serving.NodeInfo{Record: id(fmt.Sprint("node ", replicaNode))}
		if err := b.announcer.commitAnnouncement(t.Context(), self, crm.NodeSyncAddr, crm.TextValue("lisbon:7400")); err != nil {
			t.Fatal(err)
		}
		b.commit(account("first"))
		if got := b.Status().Outbox; got.Entries != 2 || got.Internal != 1 {
			t.Errorf("offline: got %+v, want 2 entries, 1 of them internal", got)
		}
		b.run(m)
		b.stop()
		b.commit(account("second"))
		if got := b.Status().Outbox; got.Entries != 1 || got.Internal != 0 {
			t.Errorf("after the announcement was committed: got %+v, want 1 entry, not internal", got)
		}
	})
}

package replica

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

func (b *branch) commitKeyed(name string) error {
	ops := []crm.Op{account(name, text(accTerritory, "north"))}
	key := &crm.RequestKey{ID: crm.KeyID{1}}
	_, err := b.Commit(b.t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: ops, Key: key})
	return err
}

// recalledSeq returns the Seq of the edit that holds the key of commitKeyed, or 0 if none does.
func (b *branch) recalledSeq() crm.Seq {
	b.t.Helper()
	k, err := b.Recall(b.t.Context(), crm.KeyID{1}, false)
	if err != nil {
		b.t.Fatal(err)
	}
	if k == nil {
		return 0
	}
	return k.Seq
}

func TestKey_LastsADay(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		b.want(b.commitKeyed("first"), nil)
		first := b.Status().Seq
		dir := b.cfg.Dir
		b.stop()
		b.want(b.Close(), nil)
		time.Sleep(crm.IdempotencyKeyTTL - time.Minute) // virtual time
		b = start(t, m, dir)
		b.want(b.recalledSeq(), first)
		b.want(crm.CodeOf(b.commitKeyed("second")), crm.CodeKeyInUse)
		time.Sleep(time.Minute)
		b.want(b.recalledSeq(), crm.Seq(0))
		b.want(b.commitKeyed("second"), nil)
		b.wantConsistent()
	})
}

// A retry must not acknowledge an edit that a crash could still lose.
func TestKey_IsNotReplayedBeforeItIsDurable(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		disk := &faultyDisk{file: "journal.db"}
		b := start(t, m, t.TempDir(), disk.install)
		last := b.Status().Seq
		disk.failing.Store(true)
		b.want(crm.CodeOf(b.commitKeyed("doubtful")), crm.CodeUnsynced)
		_, err := b.Recall(t.Context(), crm.KeyID{1}, false)
		b.want(crm.CodeOf(err), crm.CodeUnsynced)
		disk.failing.Store(false)
		b.want(b.recalledSeq(), last+1)
	})
}

func TestKey_FollowsARenumberedEdit(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		old := rolledBackDir(t, m)
		m.disconnect()
		b := open(t, m, old)
		b.want(b.commitKeyed("new"), nil)
		b.want(b.recalledSeq(), crm.Seq(2))
		m.heal()
		b.run(m)
		b.want(b.recalledSeq(), crm.Seq(5))
	})
}

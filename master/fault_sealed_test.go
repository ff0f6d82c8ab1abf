package master

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// TestSealedLog_FindsEveryFlippedBit flips each bit of an entry on raft-wal: what
// is read is the entry or an error.
func TestSealedLog_FindsEveryFlippedBit(t *testing.T) {
	want := &raft.Log{Index: 1, Term: 3, Type: raft.LogCommand, Data: mustEncode(t, TrimEntry{7}), Extensions: []byte("sum")}
	found := 0
	for n := range uint64(400) {
		disk := newFaultDisk()
		base, err := disk.open("", nil)
		if err != nil {
			t.Fatal(err)
		}
		log := &raftlog.Sealed{Store: base}
		if err := log.StoreLog(want); err != nil {
			t.Fatal(err)
		}
		disk.flip(rand.New(rand.NewPCG(n, 1)))
		var got raft.Log
		err = log.GetLog(1, &got)
		got.AppendedAt = want.AppendedAt // of no consequence: neither sealed nor acted upon
		switch {
		case errors.Is(err, raftlog.ErrDamaged):
			found++
		case err != nil:
			t.Errorf("flip %d: %v", n, err)
		case !cmp.Equal(*want, got):
			t.Errorf("flip %d was read as %+v", n, got)
		}
		if err := log.Close(); err != nil {
			t.Error(err)
		}
	}
	if found < 100 {
		t.Errorf("%d of 400 flips were found", found)
	}
}

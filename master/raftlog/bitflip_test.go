package raftlog_test

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/test/raftfault"
)

// After a random bit flip in raft-wal, a read returns either the original entry or an error.
func TestChecksummed_DetectsBitFlips(t *testing.T) {
	want := &raft.Log{Index: 1, Term: 3, Type: raft.LogCommand, Data: []byte("command"), Extensions: []byte("sum")}
	found := 0
	for n := range uint64(400) {
		disk := raftfault.NewDisk()
		base, err := disk.Open(nil)
		if err != nil {
			t.Fatal(err)
		}
		log := &raftlog.Checksummed{Store: base}
		if err := log.StoreLog(want); err != nil {
			t.Fatal(err)
		}
		disk.FlipRandomBit(rand.New(rand.NewPCG(n, 1)))
		var got raft.Log
		err = log.GetLog(1, &got)
		got.AppendedAt = want.AppendedAt // not checksummed, and Raft does not act on it
		switch {
		case errors.Is(err, raftlog.ErrCorrupt):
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

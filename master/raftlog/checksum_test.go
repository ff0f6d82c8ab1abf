package raftlog

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
)

// Entries round-trip through Checksummed on every kind of log.
func TestChecksummed_RoundTrips(t *testing.T) {
	eachLog(t, func(t *testing.T, log Store, _ func() Store) {
		s := &Checksummed{Store: log}
		want := []*raft.Log{
			{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: []byte("servers")},
			{Index: 2, Term: 1, Type: raft.LogNoop},
			{Index: 3, Term: 2, Type: raft.LogCommand, Data: []byte("command"), Extensions: []byte("sum")},
		}
		if err := s.StoreLogs(want); err != nil {
			t.Fatal(err)
		}
		for _, w := range want {
			var got raft.Log
			if err := s.GetLog(w.Index, &got); err != nil {
				t.Fatal(err)
			}
			if len(got.Data) == 0 {
				got.Data = nil
			}
			if d := cmp.Diff(*w, got); d != "" {
				t.Errorf("entry %d (-want +got):\n%s", w.Index, d)
			}
		}
		var none raft.Log
		if err := s.GetLog(4, &none); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("an entry that is not there: %v", err)
		}
	})
}

func TestChecksummed_RejectsEntriesWithoutChecksum(t *testing.T) {
	log := MemoryStore{InmemStore: raft.NewInmemStore()}
	if err := log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop}); err != nil {
		t.Fatal(err)
	}
	if err := (&Checksummed{Store: log}).GetLog(1, new(raft.Log)); !errors.Is(err, ErrCorrupt) {
		t.Errorf("an entry without a checksum: %v", err)
	}
}

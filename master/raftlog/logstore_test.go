package raftlog

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// eachLog runs a conformance test on every kind of log. reopen closes and reopens the log.
func eachLog(t *testing.T, test func(t *testing.T, log Store, reopen func() Store)) {
	for _, kind := range []string{"wal", "memory"} {
		t.Run(kind, func(t *testing.T) {
			dir := t.TempDir()
			var log Store = MemoryStore{InmemStore: raft.NewInmemStore()}
			open := func() Store {
				if kind == "memory" {
					return log
				}
				var err error
				if log, err = Open(dir, 1<<20, hclog.NewNullLogger()); err != nil {
					t.Fatal(err)
				}
				return log
			}
			open()
			test(t, log, func() Store {
				if err := log.Close(); err != nil {
					t.Fatal(err)
				}
				return open()
			})
			if err := log.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

func makeLogs(from, to uint64) (logs []*raft.Log) {
	for i := from; i <= to; i++ {
		logs = append(logs, &raft.Log{Index: i, Term: i / 3, Type: raft.LogType(i % 2 * 5), Data: fmt.Appendf(nil, "entry %d", i),
			AppendedAt: time.Unix(0, int64(i)*1000).UTC()})
	}
	return logs
}

func wantEntries(t *testing.T, log Store, first, last uint64) {
	t.Helper()
	gotFirst, err1 := log.FirstIndex()
	gotLast, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil || gotFirst != first || gotLast != last {
		t.Fatalf("the log is %d..%d, want %d..%d, error %v", gotFirst, gotLast, first, last, err)
	}
	if first == 0 {
		return
	}
	for _, want := range makeLogs(first, last) {
		var got raft.Log
		if err := log.GetLog(want.Index, &got); err != nil {
			t.Fatalf("entry %d: %v", want.Index, err)
		}
		got.AppendedAt = got.AppendedAt.UTC()
		if d := cmp.Diff(*want, got); d != "" {
			t.Fatalf("entry %d (-want +got):\n%s", want.Index, d)
		}
	}
	var none raft.Log
	if err := log.GetLog(last+1, &none); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("entry %d, which is not there: %v", last+1, err)
	}
}

func TestLogStore_KeepsALog(t *testing.T) {
	eachLog(t, func(t *testing.T, log Store, reopen func() Store) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		wantEntries(t, log, 0, 0)
		if !log.IsMonotonic() {
			t.Error("IsMonotonic() = false, want true")
		}
		must(log.StoreLogs(makeLogs(1, 10)))
		must(log.StoreLog(makeLogs(11, 11)[0]))
		wantEntries(t, log, 1, 11)
		log = reopen()
		wantEntries(t, log, 1, 11)
		must(log.DeleteRange(1, 4)) // as after taking a snapshot
		wantEntries(t, log, 5, 11)
		must(log.DeleteRange(9, 11)) // as when the tail conflicts with the leader's log
		wantEntries(t, log, 5, 8)
		must(log.StoreLogs(makeLogs(9, 12)))
		log = reopen()
		wantEntries(t, log, 5, 12)
		must(log.DeleteRange(5, 12)) // as after installing a snapshot from the leader
		wantEntries(t, log, 0, 0)
		must(log.StoreLogs(makeLogs(100, 102)))
		log = reopen()
		wantEntries(t, log, 100, 102)
	})
}

func TestLogStore_KeepsVariables(t *testing.T) {
	eachLog(t, func(t *testing.T, log Store, reopen func() Store) {
		if n, err := log.GetUint64([]byte("CurrentTerm")); n != 0 || err != nil && err.Error() != "not found" {
			t.Errorf("unset variable = %d, %v; want 0", n, err)
		}
		if err := errors.Join(log.SetUint64([]byte("CurrentTerm"), 9), log.Set([]byte("x"), []byte("y"))); err != nil {
			t.Fatal(err)
		}
		log = reopen()
		n, err1 := log.GetUint64([]byte("CurrentTerm"))
		v, err2 := log.Get([]byte("x"))
		if err := errors.Join(err1, err2); n != 9 || string(v) != "y" || err != nil {
			t.Errorf("after reopening: %d, %q, %v", n, v, err)
		}
	})
}

func TestLogStore_RefusesAGap(t *testing.T) {
	log, err := Open(t.TempDir(), 1<<20, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if err := log.StoreLogs(makeLogs(1, 3)); err != nil {
		t.Fatal(err)
	}
	for _, from := range []uint64{2, 5} {
		if err := log.StoreLogs(makeLogs(from, from)); err == nil {
			t.Errorf("entry %d was accepted after 3", from)
		}
	}
	wantEntries(t, log, 1, 3)
}

// A crash between Raft's two writes of a vote keeps the previous vote.
func TestVoteStore_WritesVoteAtomically(t *testing.T) {
	eachLog(t, func(t *testing.T, log Store, reopen func() Store) {
		read := func() (uint64, string) {
			s := &VoteStore{StableStore: log}
			term, err1 := s.GetUint64([]byte(keyVoteTerm))
			candidate, err2 := s.Get([]byte(keyVoteCandidate))
			for _, err := range []error{err1, err2} {
				if err != nil && err.Error() != "not found" {
					t.Fatal(err)
				}
			}
			return term, string(candidate)
		}
		if term, candidate := read(); term != 0 || candidate != "" {
			t.Errorf("before any vote: got term %d, candidate %q; want none", term, candidate)
		}
		s := &VoteStore{StableStore: log, Watch: func(string) func() { return func() {} }}
		if err := errors.Join(s.SetUint64([]byte(keyVoteTerm), 4), s.Set([]byte(keyVoteCandidate), []byte("m2:7400"))); err != nil {
			t.Fatal(err)
		}
		if err := s.SetUint64([]byte(keyVoteTerm), 5); err != nil {
			t.Fatal(err)
		}
		log = reopen()
		if term, candidate := read(); term != 4 || candidate != "m2:7400" {
			t.Errorf("after a crash during the vote in term 5: got term %d, candidate %q; want the vote from term 4", term, candidate)
		}
	})
}

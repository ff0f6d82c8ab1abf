package raftnode

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/test/edittest"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
)

// openSnapshots returns the snapshot store of a master whose files are in dir.
func openSnapshots(t *testing.T, dir string) *snapshots {
	t.Helper()
	cfg := Config{Dir: dir, Business: rule.Business{}, Volatile: true}.withDefaults()
	fatal := func(err error) { t.Log(err) }
	f, err := openRaftFSM(cfg, &watchdog{timeout: time.Minute, fatal: fatal}, fatal)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() }) // the test may have closed it
	return &snapshots{fsm: f, dir: dir}
}

// snapshotsOf returns the snapshot store of a master with the given database.
func snapshotsOf(t *testing.T, database []byte) *snapshots {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "master.db"), database, 0o600); err != nil {
		t.Fatal(err)
	}
	return openSnapshots(t, dir)
}

// mustAccept applies an op as the next entry.
func mustAccept(t *testing.T, f *raftFSM, c *edittest.Writer, op crm.Op) {
	t.Helper()
	entry := &raft.Log{Index: f.Applied() + 1, Term: 1, Data: fsmtest.Encode(t, fsmtest.Push(c, c.Mutation(op)))}
	if r := f.Apply(entry).(fsm.ApplyResult); r.Err != nil || r.Results[0].Kind != crm.Accepted {
		t.Fatalf("not accepted: %+v", r)
	}
}

func stateHashOf(t *testing.T, f *raftFSM) fsm.StateHash {
	t.Helper()
	sum, err := f.StateHash()
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

// mustRead returns the local snapshot's metadata and bytes, as a leader would send them.
func mustRead(t *testing.T, s *snapshots) (*raft.SnapshotMeta, []byte) {
	t.Helper()
	meta, r, err := s.Open(localSnapshotID)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	sent, err := io.ReadAll(r)
	if err != nil || int64(len(sent)) != meta.Size {
		t.Fatalf("read %d bytes, want %d; error %v", len(sent), meta.Size, err)
	}
	return meta, sent
}

// receive writes a snapshot as Raft does.
func receive(s *snapshots, meta *raft.SnapshotMeta, sent []byte) (raft.SnapshotSink, error) {
	sink, err := s.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return nil, err
	}
	if _, err := io.Copy(sink, bytes.NewReader(sent)); err != nil {
		return nil, err
	}
	return sink, sink.Close()
}

func TestSnapshots_CarryTheState(t *testing.T) {
	sender, s := snapshotsOf(t, fsmtest.Database(t, 1)), snapshotsOf(t, fsmtest.Database(t, 1))
	from, to := sender.fsm, s.fsm
	c := edittest.FirstWriter()
	mustAccept(t, from, c, edittest.TerritoryOp("a"))
	meta, sent := mustRead(t, sender)
	sink, err := receive(s, meta, sent)
	if err != nil {
		t.Fatal(err)
	}
	_, r, err := s.Open(sink.ID())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := to.Restore(r); err != nil {
		t.Fatal(err)
	}
	if stateHashOf(t, to) != stateHashOf(t, from) || to.Committed().Applied != from.Committed().Applied || to.Evaluated() != 2 {
		t.Errorf("installed state = %+v, want %+v", to.Committed(), from.Committed())
	}
	mustAccept(t, to, c, edittest.TerritoryOp("b"))
}

func TestSnapshots_RefuseABadFile(t *testing.T) {
	sender, s := snapshotsOf(t, fsmtest.Database(t, 1)), snapshotsOf(t, fsmtest.Database(t, 1))
	from, to := sender.fsm, s.fsm
	mustAccept(t, from, edittest.FirstWriter(), edittest.TerritoryOp("a"))
	meta, sent := mustRead(t, sender)
	before := stateHashOf(t, to)
	other := *meta
	other.Index++
	for name, x := range map[string]struct {
		meta *raft.SnapshotMeta
		sent []byte
	}{
		"truncated":      {meta, sent[:len(sent)/2]},
		"not a database": {meta, bytes.Repeat([]byte("no bbolt"), 4096)},
		"wrong index":    {&other, sent},
	} {
		if _, err := receive(s, x.meta, x.sent); err == nil {
			t.Errorf("%s: the snapshot was accepted", name)
		}
		if _, err := os.Stat(s.incomingPath()); !os.IsNotExist(err) {
			t.Errorf("%s: the file is left behind, %v", name, err)
		}
	}
	if stateHashOf(t, to) != before {
		t.Error("the state has changed")
	}
}

func TestSnapshots_CancelLeavesNothing(t *testing.T) {
	s := snapshotsOf(t, fsmtest.Database(t, 1))
	sink, err := s.Create(1, 9, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write([]byte("half")); err != nil {
		t.Fatal(err)
	}
	if err := sink.Cancel(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(s.incomingPath()); !os.IsNotExist(err) {
		t.Errorf("the file is left behind, %v", err)
	}
}

// A snapshot may end with an entry that the FSM never sees, and a restart must not look for it in the log.
func TestSnapshots_CoverRaftInternalEntries(t *testing.T) {
	s := snapshotsOf(t, fsmtest.Database(t, 1))
	conf := raft.Configuration{Servers: []raft.Server{{ID: "node-1", Address: "m1:7400"}}}
	sink, err := s.Create(1, 5, 2, conf, 4, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	if err := s.fsm.Abandon(); err != nil {
		t.Fatal(err)
	}
	list, err := openSnapshots(t, s.dir).List()
	if err != nil || len(list) != 1 || list[0].Index != 5 || list[0].Term != 2 || list[0].ConfigurationIndex != 4 || len(list[0].Configuration.Servers) != 1 {
		t.Errorf("after a restart: %+v, %v", list, err)
	}
}

func TestSnapshots_NewFileHasNone(t *testing.T) {
	if list, err := openSnapshots(t, t.TempDir()).List(); err != nil || len(list) != 0 {
		t.Errorf("List() = %v, %v; want no snapshots", list, err)
	}
}

// A follower that disconnects must not leave a read transaction open.
func TestSnapshots_CloseStopsTheCopy(t *testing.T) {
	s := snapshotsOf(t, fsmtest.Database(t, 1))
	_, r, err := s.Open(localSnapshotID)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(r, make([]byte, 100)); err != nil {
		t.Fatal(err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if n := s.fsm.DB().Stats().OpenReads; n != 0 {
		t.Errorf("%d read transactions are open", n)
	}
}

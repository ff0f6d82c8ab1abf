package syncserver_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Byte offsets of the fields of a journal entry.
const (
	entryAt       = 4
	entryChain    = 4 + 8
	entryRev      = 4 + 8 + 16
	entryMutation = 4 + 8 + 16 + 8 + 16
)

// corruptJournal closes the replica, flips one bit at the given offset of each entry, and reopens it.
func (m *repairFixture) corruptJournal(bucket string, offsets map[crm.Seq]int) {
	m.t.Helper()
	m.disconnect()
	m.must(m.branch.Close())
	m.flipBits(filepath.Join(m.dir, "journal.db"), bucket, offsets)
	m.resetRecording()
	m.open()
}

// flipBits flips one bit at the given offset of each entry in a closed journal. A negative offset counts
// from the end of the entry.
func (m *repairFixture) flipBits(path, bucket string, offsets map[crm.Seq]int) {
	m.t.Helper()
	db, err := bolt.Open(path, 0o600, nil)
	m.must(err)
	m.must(db.Update(func(tx *bolt.Tx) error {
		for seq, at := range offsets {
			key := binary.BigEndian.AppendUint64(nil, uint64(seq))
			v := bytes.Clone(tx.Bucket([]byte(bucket)).Get(key))
			v[(at+len(v))%len(v)] ^= 1
			if err := tx.Bucket([]byte(bucket)).Put(key, v); err != nil {
				return err
			}
		}
		return nil
	}))
	m.must(db.Close())
}

// scrubJournal scrubs the entire journal.
func (m *repairFixture) scrubJournal() (findings int) {
	m.t.Helper()
	for at, first := []byte(nil), true; first || at != nil; first = false {
		next, n, err := m.branch.ScrubJournal(m.t.Context(), at, 100)
		m.must(err)
		at, findings = next, findings+n
	}
	return findings
}

// Some of three offline edits are corrupt. Those that can be verified are sent. The others are abandoned
// and logged, and do not block later edits.
func TestSalvage_CorruptOutbox(t *testing.T) {
	const nameOffset = -2 // a character of the account name, counted from the end of the entry, so that only the checksums detect the change
	for name, tt := range map[string]struct {
		offsets   map[crm.Seq]int
		abandoned []crm.Seq
	}{
		"the first":                   {map[crm.Seq]int{1: nameOffset}, []crm.Seq{1}},
		"the middle one":              {map[crm.Seq]int{2: nameOffset}, []crm.Seq{2}},
		"the last":                    {map[crm.Seq]int{3: nameOffset}, []crm.Seq{3}},
		"all":                         {map[crm.Seq]int{1: nameOffset, 2: nameOffset, 3: nameOffset}, []crm.Seq{1, 2, 3}},
		"the beginning of one":        {map[crm.Seq]int{2: entryMutation}, []crm.Seq{2}},
		"the timestamp of one":        {map[crm.Seq]int{2: entryAt}, nil},
		"the hash after one":          {map[crm.Seq]int{2: entryChain}, nil},
		"the hash after the last":     {map[crm.Seq]int{3: entryChain + 15}, nil},
		"checksum, revision and body": {map[crm.Seq]int{1: 0, 2: entryRev, 3: nameOffset}, []crm.Seq{3}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newRepairFixture(t, 5)
			m.disconnect()
			for _, name := range []string{"first", "second", "third"} {
				m.commit(m.account(name))
			}
			m.corruptJournal("outbox", tt.offsets)
			if n := m.scrubJournal(); n != len(tt.offsets) {
				t.Errorf("the scrub returned %d findings", n)
			}
			_, err := m.branch.Commit(t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: []crm.Op{m.account("fourth")}})
			if crm.CodeOf(err) != crm.CodeCorrupt || !strings.Contains(err.Error(), "does not accept edits") {
				t.Errorf("commit to a corrupt journal: %v", err)
			}
			m.maintain()
			m.commit(m.account("fifth"))
			m.must(m.connect())
			m.must(m.advance(time.Second))
			m.checkConverged()
			for seq := crm.Seq(1); seq <= 4; seq++ {
				want := crm.Code("")
				for _, s := range tt.abandoned {
					if s == seq {
						want = crm.CodeRedacted
					}
				}
				if o, ok, err := m.branch.Outcome(seq); err != nil || !ok || o.Code != want {
					t.Errorf("edit %d: %+v %v %v, want code %q", seq, o, ok, err, want)
				}
			}
			s, wantRewritten := m.branch.Status(), len(tt.offsets)-len(tt.abandoned)
			if s.AbandonedEdits != len(tt.abandoned) || s.DiscardedCorruptRecords != wantRewritten || s.Corruption != "" {
				t.Errorf("%d edits abandoned, %d rewritten, damage %q", s.AbandonedEdits, s.DiscardedCorruptRecords, s.Corruption)
			}
			log := m.log.String()
			describesEdit := strings.Contains(log, "Actor:bea") && strings.Contains(log, "Fields:[name]")
			if n := strings.Count(log, "an edit is damaged"); n != len(tt.abandoned) || n > 0 && !describesEdit {
				t.Errorf("%d edits were logged as corrupt:\n%s", n, log)
			}
		})
	}
}

// An abandoned edit still confirms the chain hash of the edit before it, in case that one is corrupted later.
func TestSalvage_EditBeforeAnAbandonedOne(t *testing.T) {
	m := newRepairFixture(t, 5)
	m.disconnect()
	m.commit(m.account("first"))
	m.commit(m.account("second"))
	for _, seq := range []crm.Seq{2, 1} {
		m.corruptJournal("outbox", map[crm.Seq]int{seq: -2})
		m.scrubJournal()
		m.maintain()
	}
	third := m.commit(m.account("third"))
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	if o, ok, err := m.branch.Outcome(third); err != nil || !ok || o.Kind != crm.Accepted {
		t.Errorf("the next edit: %+v %v %v", o, ok, err)
	}
}

// An abandoned edit's bytes are erased immediately. Its record may exist nowhere else, so no later purge
// would remove them.
func TestSalvage_ErasesAbandonedEdit(t *testing.T) {
	m := newRepairFixture(t, 5)
	m.disconnect()
	m.commit(m.account("CANARY"))
	m.corruptJournal("outbox", map[crm.Seq]int{1: -2})
	m.scrubJournal()
	m.maintain()
	if s := m.branch.Status(); s.AbandonedEdits != 1 {
		t.Errorf("%d edits abandoned", s.AbandonedEdits)
	}
	files, err := filepath.Glob(filepath.Join(m.dir, "journal.db*"))
	m.must(err)
	for _, path := range files {
		raw, err := os.ReadFile(path)
		m.must(err)
		if bytes.Contains(raw, []byte("CANARY")) {
			t.Errorf("the edit is still in %s", path)
		}
	}
}

// maintain runs maintenance to completion, as the node's background loop does.
func (m *repairFixture) maintain() {
	m.t.Helper()
	for retryAfter := time.Duration(0); retryAfter == 0; {
		var err error
		retryAfter, err = m.branch.Maintain(m.t.Context())
		m.must(err)
	}
}

// An edit is corrupted after the masters committed it, but before the replica learned of that. The replica
// continues without abandoning it.
func TestSalvage_AlreadyCommittedEdit(t *testing.T) {
	for name, tt := range map[string]struct {
		offsets map[crm.Seq]int
	}{
		"committed edit only":        {map[crm.Seq]int{2: -2}},
		"committed and pending edit": {map[crm.Seq]int{2: -2, 3: entryAt}},
	} {
		t.Run(name, func(t *testing.T) {
			m := &repairFixture{fixture: newFixture(t), dir: t.TempDir()}
			m.must(m.branch.Close())
			m.open()
			m.must(m.connect())
			m.must(m.advance(time.Second))
			m.intercept = func(f syncproto.Frame) []syncproto.Frame {
				if _, ok := f.(*syncproto.Batch); ok {
					return nil // the connection drops before the batch arrives
				}
				return []syncproto.Frame{f}
			}
			m.commit(m.account("first"))
			m.commit(m.account("second"))
			m.must(m.advance(time.Second))
			m.disconnect()
			m.recordFrames()
			third := m.commit(m.account("third"))
			m.corruptJournal("outbox", tt.offsets)
			if n := m.scrubJournal(); n != len(tt.offsets) {
				t.Errorf("the scrub returned %d findings", n)
			}
			m.must(m.connect())
			m.must(m.advance(time.Second))
			m.maintain()
			m.must(m.advance(time.Minute))
			m.checkConverged()
			if o, ok, err := m.branch.Outcome(third); err != nil || !ok || o.Kind != crm.Accepted {
				t.Errorf("the next edit: %+v %v %v", o, ok, err)
			}
			if s := m.branch.Status(); s.AbandonedEdits != 0 || s.Corruption != "" {
				t.Errorf("%d edits abandoned, damage %q", s.AbandonedEdits, s.Corruption)
			}
		})
	}
}

// A corrupt overlay is rebuilt from the outbox.
func TestSalvage_CorruptOverlay(t *testing.T) {
	m := newRepairFixture(t, 5)
	m.disconnect()
	a := m.account("mine")
	m.commit(a)
	m.disconnect()
	m.must(m.branch.Close())
	db, err := bolt.Open(filepath.Join(m.dir, "journal.db"), 0o600, nil)
	m.must(err)
	m.must(db.Update(func(tx *bolt.Tx) error {
		key := append(binary.BigEndian.AppendUint16(nil, uint16(a.Entity)), a.Record[:]...)
		v := bytes.Clone(tx.Bucket([]byte("overlay")).Get(key))
		v[len(v)-1] ^= 1
		return tx.Bucket([]byte("overlay")).Put(key, v)
	}))
	m.must(db.Close())
	m.open() // rebases all pending edits
	if _, err := m.branch.Read(t.Context(), crm.Consistency{}, func(r *store.Reader) error { _, err := r.Record(a.Entity, a.Record); return err }); err != nil {
		t.Errorf("read: %v", err)
	}
	if m.alertCount() != 1 || m.scrubJournal() != 0 {
		t.Errorf("%d alarms:\n%s", m.alertCount(), m.log.String())
	}
}

// The bytes of a decided edit are needed only if the masters are restored. Corruption in them is reported
// and changes nothing else.
func TestSalvage_CorruptTail(t *testing.T) {
	m := newRepairFixture(t, 5)
	first, second := m.commit(m.account("first")), m.commit(m.account("second"))
	m.must(m.advance(time.Second))
	m.corruptJournal("tail", map[crm.Seq]int{first: -1, second: entryRev})
	if m.scrubJournal() != 2 {
		t.Error("want 2 scrub findings")
	}
	m.maintain()
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	journal, _ := m.branch.Files()
	m.must(journal.View(func(j *store.JournalTx) error {
		for seq, redacted := range map[crm.Seq]bool{first: true, second: false} {
			if e, where, err := j.Entry(seq); err != nil || where != store.InTail || e.Redacted != redacted {
				t.Errorf("edit %d: %+v %v %v", seq, e, where, err)
			}
		}
		return nil
	}))
	if s := m.branch.Status(); s.AbandonedEdits != 0 || s.Corruption != "" || m.alertCount() != 1 {
		t.Errorf("%+v, %d alarms", s, m.alertCount())
	}
}

// A rolled-back disk renumbers its edits, including an abandoned one. Its author learns that it was lost,
// and it does not block other edits.
func TestSalvage_RolledBackDisk(t *testing.T) {
	for abandoned := range crm.Seq(3) {
		t.Run(fmt.Sprint(abandoned), func(t *testing.T) {
			m := newRepairFixture(t, 5)
			old := m.copyDir(m.dir)
			for range 5 {
				m.commit(m.account("shipped"))
			}
			m.must(m.advance(time.Second))
			m.disconnect()
			m.must(m.branch.Close())
			m.dir = old
			m.open()
			for _, name := range []string{"first", "second", "third"} {
				m.commit(m.account(name))
			}
			m.corruptJournal("outbox", map[crm.Seq]int{abandoned + 1: -2})
			m.scrubJournal()
			m.maintain()
			m.must(m.connect())
			m.must(m.advance(time.Second))
			m.checkConverged()
			for seq := range crm.Seq(3) {
				want := crm.Code("")
				if seq == abandoned {
					want = crm.CodeRedacted
				}
				if o, ok, err := m.branch.Outcome(seq + 1); err != nil || !ok || o.Code != want {
					t.Errorf("edit %d: %+v %v %v, want code %q", seq+1, o, ok, err, want)
				}
			}
			m.disconnect()
			m.must(m.branch.Close())
			m.open() // reads the decided position from the base
			m.commit(m.account("after"))
			m.must(m.connect())
			m.must(m.advance(time.Second))
			m.checkConverged()
		})
	}
}

// Renumbering also works when sequence numbers are skipped because the disk is ahead of the masters. The
// abandoned edit may be the first, the last or all of them.
func TestSalvage_ThawedDisk(t *testing.T) {
	for name, abandoned := range map[string]map[crm.Seq]int{"the first": {1: -2}, "the last": {3: -2}, "all": {1: -2, 2: -2, 3: -2}} {
		t.Run(name, func(t *testing.T) {
			m := newRepairFixture(t, 5)
			old := m.copyDir(m.dir)
			m.commit(m.account("shipped"))
			m.must(m.advance(time.Second))
			m.disconnect()
			m.must(m.branch.Close())
			m.dir = old
			m.open()
			for _, name := range []string{"first", "second", "third"} {
				m.commit(m.account(name))
			}
			m.corruptJournal("outbox", abandoned)
			m.scrubJournal()
			m.maintain()
			if err := m.connect(); crm.CodeOf(err) != crm.CodeFrozen {
				t.Fatalf("connect: got %v, want code frozen", err)
			}
			m.apply(fsm.ThawEntry{Node: branchNode, AtMillis: m.clock.UnixMilli()})
			m.must(m.connect())
			m.must(m.advance(time.Second))
			m.checkConverged()
			for seq := crm.Seq(1); seq <= 3; seq++ {
				want := crm.Code("")
				if abandoned[seq] != 0 {
					want = crm.CodeRedacted
				}
				if o, ok, err := m.branch.Outcome(seq); err != nil || !ok || o.Code != want {
					t.Errorf("edit %d: %+v %v %v, want code %q", seq, o, ok, err, want)
				}
			}
		})
	}
}

// A crash between the base and journal commits left decided edits in the outbox, and they are so corrupt
// that even their chain hashes are unknown. They are no longer needed, so the node continues and does not
// ask anyone to redo them.
func TestSalvage_DecidedEditsInOutbox(t *testing.T) {
	const entryPrev = entryMutation + 14 // offset of the previous chain hash
	m := newRepairFixture(t, 5)
	m.disconnect()
	for _, name := range []string{"first", "second", "third"} {
		m.commit(m.account(name))
	}
	journal := filepath.Join(m.copyDir(m.dir), "journal.db")
	closed, err := store.OpenJournal(journal, storeOptions) // moves the write-ahead log into the file
	m.must(err)
	m.must(closed.Close())
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.disconnect()
	m.must(m.branch.Close())
	m.flipBits(journal, "outbox", map[crm.Seq]int{1: -2, 2: entryPrev})
	m.must(os.Rename(journal, filepath.Join(m.dir, "journal.db")))
	m.resetRecording()
	m.open()
	m.maintain()
	m.commit(m.account("fourth"))
	m.must(m.connect())
	m.must(m.advance(time.Second))
	m.checkConverged()
	if s := m.branch.Status(); s.AbandonedEdits != 0 || s.Corruption != "" || strings.Contains(m.log.String(), "an edit is damaged") {
		t.Errorf("%d edits abandoned, damage %q:\n%s", s.AbandonedEdits, s.Corruption, m.log.String())
	}
}

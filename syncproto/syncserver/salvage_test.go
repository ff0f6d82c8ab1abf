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
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Where an entry of the journal has what, in bytes.
const (
	entryAt       = 4
	entryChain    = 4 + 8
	entryRev      = 4 + 8 + 16
	entryMutation = 4 + 8 + 16 + 8
)

// rotten changes a bit of the journal's entries, each where it says, while the
// branch is closed.
func (m *mender) rotten(bucket string, bits map[crm.Seq]int) {
	m.t.Helper()
	m.hangUp()
	m.must(m.branch.Close())
	m.flip(filepath.Join(m.dir, "journal.db"), bucket, bits)
	m.forget()
	m.open()
}

// flip does it to a closed journal.
func (m *mender) flip(path, bucket string, bits map[crm.Seq]int) {
	m.t.Helper()
	db, err := bolt.Open(path, 0o600, nil)
	m.must(err)
	m.must(db.Update(func(tx *bolt.Tx) error {
		for seq, at := range bits {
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

// scrubJournal does a whole round.
func (m *mender) scrubJournal() (findings int) {
	m.t.Helper()
	for at, first := []byte(nil), true; first || at != nil; first = false {
		next, n, err := m.branch.ScrubJournal(m.t.Context(), at, 100)
		m.must(err)
		at, findings = next, findings+n
	}
	return findings
}

// Of three edits made offline the bytes of some are damaged. What can be proven to
// be whole is sent; what cannot is given up by name, and holds up no other.
func TestSalvage_OfTheOutbox(t *testing.T) {
	const last = -2 // a letter of the name: all but the checksums looks right
	for name, tt := range map[string]struct {
		bits map[crm.Seq]int
		lost []crm.Seq
	}{
		"the first":                  {map[crm.Seq]int{1: last}, []crm.Seq{1}},
		"one between":                {map[crm.Seq]int{2: last}, []crm.Seq{2}},
		"the last":                   {map[crm.Seq]int{3: last}, []crm.Seq{3}},
		"all":                        {map[crm.Seq]int{1: last, 2: last, 3: last}, []crm.Seq{1, 2, 3}},
		"the beginning of one":       {map[crm.Seq]int{2: entryMutation}, []crm.Seq{2}},
		"when one was made":          {map[crm.Seq]int{2: entryAt}, nil},
		"the hash after one":         {map[crm.Seq]int{2: entryChain}, nil},
		"the hash after the last":    {map[crm.Seq]int{3: entryChain + 15}, nil},
		"the checksum, and the rest": {map[crm.Seq]int{1: 0, 2: entryRev, 3: last}, []crm.Seq{3}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMender(t, 5)
			m.hangUp()
			for _, name := range []string{"first", "second", "third"} {
				m.commit(m.account(name))
			}
			m.rotten("outbox", tt.bits)
			if n := m.scrubJournal(); n != len(tt.bits) {
				t.Errorf("the scrub finds %d things", n)
			}
			_, err := m.branch.Commit(t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: []crm.Op{m.account("fourth")}})
			if crm.CodeOf(err) != crm.CodeCorrupt || !strings.Contains(err.Error(), "no more edits") {
				t.Errorf("commit to a damaged journal: %v", err)
			}
			m.tidy()
			m.commit(m.account("fifth"))
			m.must(m.connect())
			m.must(m.pass(time.Second))
			m.equal()
			for seq := crm.Seq(1); seq <= 4; seq++ {
				want := crm.Code("")
				for _, s := range tt.lost {
					if s == seq {
						want = crm.CodeWithheld
					}
				}
				if o, ok, err := m.branch.Outcome(seq); err != nil || !ok || o.Code != want {
					t.Errorf("edit %d: %+v %v %v, want code %q", seq, o, ok, err, want)
				}
			}
			if s := m.branch.Status(); s.GivenUp != len(tt.lost) || s.Damage != "" {
				t.Errorf("%d given up, damage %q", s.GivenUp, s.Damage)
			}
			log := m.log.String()
			if n := strings.Count(log, "the bytes of an edit are damaged"); n != len(tt.lost) || n > 0 && !(strings.Contains(log, "Actor:bea") && strings.Contains(log, "Fields:[name]")) {
				t.Errorf("%d edits are told of:\n%s", n, log)
			}
		})
	}
}

// The record of an edit that is given up may never have been anywhere else, so that
// nothing leaves by which its bytes would be purged later.
func TestSalvage_LeavesNoBytesOfWhatIsGivenUp(t *testing.T) {
	m := newMender(t, 5)
	m.hangUp()
	m.commit(m.account("CANARY"))
	m.rotten("outbox", map[crm.Seq]int{1: -2})
	m.scrubJournal()
	m.tidy()
	if s := m.branch.Status(); s.GivenUp != 1 {
		t.Errorf("%d given up", s.GivenUp)
	}
	raw, err := os.ReadFile(filepath.Join(m.dir, "journal.db"))
	m.must(err)
	if bytes.Contains(raw, []byte("CANARY")) {
		t.Error("the edit is still in the file")
	}
}

// tidy does what there is to be tidied, as the node's own loop does.
func (m *mender) tidy() {
	m.t.Helper()
	for again := time.Duration(0); again == 0; {
		var err error
		again, err = m.branch.Tidy(m.t.Context())
		m.must(err)
	}
}

// The masters have an edit whose bytes were damaged before the branch heard that it was
// decided. The branch goes on from there.
func TestSalvage_OfAnEditThatTheMastersHave(t *testing.T) {
	for name, tt := range map[string]struct {
		bits map[crm.Seq]int
	}{
		"alone":              {map[crm.Seq]int{2: -2}},
		"and the one behind": {map[crm.Seq]int{2: -2, 3: entryAt}},
	} {
		t.Run(name, func(t *testing.T) {
			m := &mender{world: newWorld(t), dir: t.TempDir()}
			m.must(m.branch.Close())
			m.open()
			m.must(m.connect())
			m.must(m.pass(time.Second))
			m.mangle = func(f syncproto.Frame) []syncproto.Frame {
				if _, ok := f.(*syncproto.Batch); ok {
					return nil // and the line is lost before it comes
				}
				return []syncproto.Frame{f}
			}
			m.commit(m.account("first"))
			m.commit(m.account("second"))
			m.must(m.pass(time.Second))
			m.hangUp()
			m.watch()
			third := m.commit(m.account("third"))
			m.rotten("outbox", tt.bits)
			if n := m.scrubJournal(); n != len(tt.bits) {
				t.Errorf("the scrub finds %d things", n)
			}
			m.must(m.connect())
			m.must(m.pass(time.Second))
			m.tidy()
			m.must(m.pass(time.Minute))
			m.equal()
			if o, ok, err := m.branch.Outcome(third); err != nil || !ok || o.Kind != crm.Accepted {
				t.Errorf("the edit behind: %+v %v %v", o, ok, err)
			}
			if s := m.branch.Status(); s.GivenUp != 0 || s.Damage != "" {
				t.Errorf("%d given up, damage %q", s.GivenUp, s.Damage)
			}
		})
	}
}

// The overlay is made anew from the outbox, whatever is damaged in it.
func TestSalvage_OfTheOverlay(t *testing.T) {
	m := newMender(t, 5)
	m.hangUp()
	a := m.account("mine")
	m.commit(a)
	m.hangUp()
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
	m.open() // which folds all anew
	if _, err := m.branch.Read(t.Context(), crm.Demand{}, func(r *store.Reader) error { _, err := r.Record(a.Entity, a.Record); return err }); err != nil {
		t.Errorf("read: %v", err)
	}
	if m.alarms() != 1 || m.scrubJournal() != 0 {
		t.Errorf("%d alarms:\n%s", m.alarms(), m.log.String())
	}
}

// Of a decided edit only restored masters would ask for the bytes; that they are
// damaged is told, and nothing else changes.
func TestSalvage_OfTheTail(t *testing.T) {
	m := newMender(t, 5)
	first, second := m.commit(m.account("first")), m.commit(m.account("second"))
	m.must(m.pass(time.Second))
	m.rotten("tail", map[crm.Seq]int{first: -1, second: entryRev})
	if m.scrubJournal() != 2 {
		t.Error("the scrub finds something else")
	}
	m.tidy()
	m.must(m.connect())
	m.must(m.pass(time.Second))
	m.equal()
	journal, _ := m.branch.Files()
	m.must(journal.View(func(j *store.JTx) error {
		for seq, withheld := range map[crm.Seq]bool{first: true, second: false} {
			if e, where, err := j.Entry(seq); err != nil || where != store.InTail || e.Withheld != withheld {
				t.Errorf("edit %d: %+v %v %v", seq, e, where, err)
			}
		}
		return nil
	}))
	if s := m.branch.Status(); s.GivenUp != 0 || s.Damage != "" || m.alarms() != 1 {
		t.Errorf("%+v, %d alarms", s, m.alarms())
	}
}

// A disk that was put back gives its edits new numbers, also one that was given up:
// its author learns that it is lost, and it holds up no other.
func TestSalvage_OfADiskThatWasPutBack(t *testing.T) {
	for lost := range crm.Seq(3) {
		t.Run(fmt.Sprint(lost), func(t *testing.T) {
			m := newMender(t, 5)
			old := m.copyOf(m.dir)
			for range 5 {
				m.commit(m.account("shipped"))
			}
			m.must(m.pass(time.Second))
			m.hangUp()
			m.must(m.branch.Close())
			m.dir = old
			m.open()
			for _, name := range []string{"first", "second", "third"} {
				m.commit(m.account(name))
			}
			m.rotten("outbox", map[crm.Seq]int{lost + 1: -2})
			m.scrubJournal()
			m.tidy()
			m.must(m.connect())
			m.must(m.pass(time.Second))
			m.equal()
			for seq := range crm.Seq(3) {
				want := crm.Code("")
				if seq == lost {
					want = crm.CodeWithheld
				}
				if o, ok, err := m.branch.Outcome(seq + 1); err != nil || !ok || o.Code != want {
					t.Errorf("edit %d: %+v %v %v, want code %q", seq+1, o, ok, err, want)
				}
			}
			m.hangUp()
			m.must(m.branch.Close())
			m.open() // which asks the base what is decided
			m.commit(m.account("after"))
			m.must(m.connect())
			m.must(m.pass(time.Second))
			m.equal()
		})
	}
}

// The same where numbers are left out, because the disk has gone further than the
// masters: what was given up may be the first that follows, or all.
func TestSalvage_OfAThawedDisk(t *testing.T) {
	for name, lost := range map[string]map[crm.Seq]int{"the first": {1: -2}, "the last": {3: -2}, "all": {1: -2, 2: -2, 3: -2}} {
		t.Run(name, func(t *testing.T) {
			m := newMender(t, 5)
			old := m.copyOf(m.dir)
			m.commit(m.account("shipped"))
			m.must(m.pass(time.Second))
			m.hangUp()
			m.must(m.branch.Close())
			m.dir = old
			m.open()
			for _, name := range []string{"first", "second", "third"} {
				m.commit(m.account(name))
			}
			m.rotten("outbox", lost)
			m.scrubJournal()
			m.tidy()
			if err := m.connect(); crm.CodeOf(err) != crm.CodeFrozen {
				t.Fatalf("the disk got %v", err)
			}
			m.apply(master.ThawEntry{Node: branchNode, AtMillis: m.clock.UnixMilli()})
			m.must(m.connect())
			m.must(m.pass(time.Second))
			m.equal()
			for seq := crm.Seq(1); seq <= 3; seq++ {
				want := crm.Code("")
				if lost[seq] != 0 {
					want = crm.CodeWithheld
				}
				if o, ok, err := m.branch.Outcome(seq); err != nil || !ok || o.Code != want {
					t.Errorf("edit %d: %+v %v %v, want code %q", seq, o, ok, err, want)
				}
			}
		})
	}
}

// A process that ended between the files left decided edits in the outbox, and they
// are damaged so that not even the hashes after them are known. Nobody asks for them
// any more, so the node goes on, and nobody is told to make them anew.
func TestSalvage_OfDecidedEditsInTheOutbox(t *testing.T) {
	const before = entryMutation + 14 // the hash before it
	m := newMender(t, 5)
	m.hangUp()
	for _, name := range []string{"first", "second", "third"} {
		m.commit(m.account(name))
	}
	journal := filepath.Join(m.copyOf(m.dir), "journal.db")
	m.must(m.connect())
	m.must(m.pass(time.Second))
	m.hangUp()
	m.must(m.branch.Close())
	m.flip(journal, "outbox", map[crm.Seq]int{1: -2, 2: before})
	m.must(os.Rename(journal, filepath.Join(m.dir, "journal.db")))
	m.forget()
	m.open()
	m.tidy()
	m.commit(m.account("fourth"))
	m.must(m.connect())
	m.must(m.pass(time.Second))
	m.equal()
	if s := m.branch.Status(); s.GivenUp != 0 || s.Damage != "" || strings.Contains(m.log.String(), "the bytes of an edit") {
		t.Errorf("%d given up, damage %q:\n%s", s.GivenUp, s.Damage, m.log.String())
	}
}

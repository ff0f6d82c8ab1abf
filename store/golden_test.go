package store

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/boltfile"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

var updateGolden = flag.Bool("update", false, "rewrite testdata; raise formatVersion if the format has changed")

// golden compares got with a file in testdata. With -update, it rewrites the file first.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *updateGolden {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(got), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", name, diff)
	}
}

// TestKeys checks the bucket layout table shown in docs/internals/storage-format.md.
func TestKeys(t *testing.T) {
	var b strings.Builder
	for _, k := range []fileKind{baseFile, journalFile} {
		fmt.Fprintf(&b, "%s file, format %d\n\n", k, formatVersion)
		for _, l := range bucketsByFileKind[k] {
			fmt.Fprintf(&b, "%-24s %s\n%-24s = %s\n", l.name, l.key, "", l.value)
		}
		fmt.Fprintln(&b)
	}
	golden(t, "keys.golden", b.String())
}

// TestLayoutNamesEachBucketOnce checks that top-level bucket names are valid and unique.
func TestLayoutNamesEachBucketOnce(t *testing.T) {
	for k, buckets := range bucketsByFileKind {
		seen := map[string]bool{}
		for _, b := range buckets {
			if top := string(b.topLevelName()); seen[top] || top == "" || strings.Contains(top, "/") {
				t.Errorf("%s file: bucket %q", k, b.name)
			} else {
				seen[top] = true
			}
		}
	}
}

// goldenBase fills a base file with one entry of each kind.
func goldenBase(tx *Tx) error {
	a := account(1, 16, 2, "Häusler & Söhne")
	setCell(a, accountTags, crm.ChoicesValue("vip", "new"))
	setCell(a, accountPhone, crm.PhoneValue("+49 30 5550100"))
	b := account(2, 17, 3, "Łódź Steel")
	dead := deal(4, a, 5, "Lost", -150)
	dead.Deleted = true
	moved := account(3, 17, 6, "Zebra")
	var puts []*crm.Record
	puts = append(puts, metadataRecords(1, accountEntity())...)
	puts = append(puts, metadataRecords(1, dealEntity())...)
	puts = append(puts, a, b, account(3, 16, 4, "Zebra"), moved, dead, deal(5, a, 7, "First", 12345))
	for _, r := range puts {
		if err := tx.Put(r); err != nil {
			return err
		}
	}
	node := NodeState{
		Node: 3, Incarnation: 1, LastSeq: 9, LastHash: crm.ChainHash{1}, LastHLC: crm.NewHLC(1_700_000_000_000),
		Cursor: 6, MinPendingSeenRev: 5, LastContactMillis: 1_700_000_000_000, FrozenReason: "forked",
	}
	outcome := crm.Outcome{Node: 3, Seq: 8, Rev: 6, Kind: crm.Parked, Code: crm.CodeTransition, Message: "a person decides"}
	event := &Event{
		EventPosition: EventPosition{6, 1}, Kind: EventUpdated, Record: moved.Ref(), At: 9, Actor: "ana",
		From: Ownership{Territory: 16}, To: Ownership{17, recordID(7), recordID(8)}, Fields: []crm.FieldID{accountName},
	}
	return errors.Join(
		tx.SetRev(7),
		tx.SetTimeline(1),
		tx.SetMeta("applied", []byte{1, 2, 3}),
		tx.SetRefused(crm.RecordRef{Entity: entityAccount, ID: recordID(8)}, recordID(9)),
		tx.SetNode(node),
		tx.PutOutcome(outcome),
		tx.AppendEvent(event),
		tx.Stage([]byte{1, 2}, []byte("staged")),
		stageForLoad(tx),
	)
}

// stageForLoad stages one record of an entity that has no others.
func stageForLoad(tx *Tx) error {
	l := tx.NewLoader()
	return errors.Join(l.Add(RecordKey{entityDeal + 1, recordID(1)}, crm.AppendRecord(nil, account(1, 16, 2, "Loaded"))), l.Flush())
}

// goldenJournal fills a journal file with one entry of each kind.
func goldenJournal(s *crm.Schema) func(tx *JournalTx) error {
	return func(tx *JournalTx) error {
		k := RecordKey{entityAccount, recordID(1)}
		edited := account(1, 16, crm.Pending, "Häusler GmbH")
		deleted := deal(5, edited, crm.Pending, "First", 1)
		deleted.Deleted = true
		_, err := tx.NextInSeries("INV")
		err = errors.Join(err, tx.Append(entry(1)), tx.Append(entry(2)), tx.PutOverlay(s, edited), tx.PutOverlay(s, deleted), tx.Touch(2, keySet(k)),
			tx.SetMeta("name", []byte("blob")),
			tx.SetIdentity(Identity{Cluster: "acme", Site: "lisbon", Node: 3, Incarnation: 1, NextSeq: 3, Chain: crm.ChainHash{2}, HLC: 7, Timeline: 1}))
		if err != nil {
			return err
		}
		_, err = tx.Confirm(1, 6)
		return err
	}
}

// TestFormat writes one entry of each kind and compares each key and value with testdata, so that the
// format cannot change by accident.
func TestFormat(t *testing.T) {
	db, j := openBase(t), openJournal(t)
	update(t, db, goldenBase)
	var s *crm.Schema
	view(t, db, func(tx *Tx) error { s = tx.Schema(); return nil })
	updateJournal(t, j, goldenJournal(s))
	checkBase(t, db)
	checkJournal(t, db, j)
	baseText, journalText := rawDump(t, db.file), rawDump(t, j.file)
	golden(t, "format/base.txt", baseText)
	golden(t, "format/journal.txt", journalText)
}

// rawDump returns the keys and values of the file in hex, except for the history and the row layout.
func rawDump(t *testing.T, f *file) string {
	t.Helper()
	var b strings.Builder
	checkpoint(t, f)
	tx, err := f.begin(false)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback()
	var walk func(name string, at *kv.Table) error
	walk = func(name string, at *kv.Table) error {
		fmt.Fprintln(&b, name)
		err := at.ForEach(func(k, v []byte) error {
			// The layout changes with the built-in entities, and the log has a random salt.
			if at.Bucket(k) == nil && string(k) != "layout" && string(k) != "log" && string(k) != "history" {
				fmt.Fprintf(&b, "  %x = %x\n", k, v)
			}
			return nil
		})
		walkNested := func(k []byte) error { return walk(fmt.Sprintf("%s/%x", name, k), at.Bucket(k)) }
		return errors.Join(err, at.ForEachBucket(walkNested))
	}
	err = tx.kv.Walk(boltfile.Visitor{Visit: func(path [][]byte, k, v []byte) error {
		if isPacked(string(path[0])) { // where blocks end depends on the sequence of writes, so only their rows are dumped
			return kv.CheckBlock(k, v, nil)
		}
		return nil
	}})
	for _, name := range slices.Sorted(slices.Values(append(f.kind.format().Buckets, kv.FormatBucket))) {
		if name != bucketHistory.name { // depends on the sequence of writes, not just the final state
			err = errors.Join(err, walk(name, tx.kv.Table(name)))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

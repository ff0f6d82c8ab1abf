package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/crm"
)

// loadInParts writes the same records in several transactions, with a Loader or with Put. Later parts replace
// records of earlier ones, and one changes the schema.
func loadInParts(t *testing.T, db *DB, useLoader bool) {
	t.Helper()
	for part := range 5 {
		update(t, db, func(tx *Tx) (err error) {
			rev := crm.Rev(2 + part)
			var records []*crm.Record
			if part == 2 {
				e := accountEntity()
				e.Fields[3].Indexed = true
				records = metadataRecords(rev, e)
			}
			for n := 80 * part; n < 80*part+100; n++ {
				a := account(n, crm.TerritoryID(16+n%3), rev, fmt.Sprintf("Account %d of part %d", n*7919%500, part))
				setCell(a, accountTags, crm.ChoicesValue("new", "New", fmt.Sprint("tag", n%3)))
				setCell(a, accountCity, crm.TextValue(fmt.Sprint("City ", n%7)))
				d := deal(1000+n, a, rev, "Deal of an account", int64(n%50))
				d.Deleted = n%9 == 0 // so the deals of later parts cannot be loaded
				records = append(records, a, d)
			}
			slices.SortFunc(records, func(a, b *crm.Record) int { return compareRecordKeys(RecordKey(a.Ref()), RecordKey(b.Ref())) })
			loader := tx.NewLoader()
			for _, r := range records {
				k, encoded := RecordKey(r.Ref()), crm.AppendRecord(nil, r)
				if useLoader && loader.Accepts(k, encoded) && (r.Entity == entityAccount || part > 0) {
					err = errors.Join(err, loader.Add(k, encoded))
					continue
				}
				err = errors.Join(err, tx.Put(r))
			}
			return errors.Join(err, loader.Flush())
		})
	}
}

// wantSameRecords compares two files, except for the history: a load keeps none of the records that it replaces.
func wantSameRecords(t *testing.T, want, got *DB) {
	t.Helper()
	checkBase(t, got)
	for _, db := range []*DB{want, got} {
		update(t, db, func(tx *Tx) error {
			return errors.Join(tx.clearBucket(bucketHistory), tx.delete(bucketState, []byte("history")))
		})
	}
	if diff := cmp.Diff(rawDump(t, want.file), rawDump(t, got.file)); diff != "" {
		t.Errorf("-put +loaded\n%s", diff)
	}
}

func acceptAll(*crm.Record) error { return nil }

// smallRuns makes a build use a temporary file and many runs.
const smallRuns = 16 << 10

func TestLoad_EqualsPut(t *testing.T) {
	for _, runBytes := range []int{smallRuns, defaultRunBytes} {
		want, got := openBaseWithSchema(t), openBaseWithSchema(t)
		loadInParts(t, want, false)
		loadInParts(t, got, true)
		checkBase(t, got)
		view(t, got, func(tx *Tx) error {
			n, err := tx.Count(entityAccount)
			if n != 0 {
				t.Errorf("%d accounts before the load, want none", n)
			}
			return err
		})
		if err := got.rebuild(rebuildOptions{load: acceptAll, runBytes: runBytes}); err != nil {
			t.Fatal(err)
		}
		wantSameRecords(t, want, got)
		if files, err := os.ReadDir(filepath.Dir(got.Path())); len(files) != 1 {
			t.Errorf("files after the load: %v, %v; want only the base", files, err)
		}
		disk := &Disk{Before: func(op DiskOp, _ string) error { return fmt.Errorf("unexpected %s", op) }}
		got = reopen(t, got, Options{NoSync: true, Disk: disk})
		if err := got.Load(acceptAll); err != nil {
			t.Errorf("a second load: %v", err)
		}
	}
}

// A master's file has commits that are only in its write-ahead log.
func TestLoad_IncludesTheLog(t *testing.T) {
	want, empty := openBaseWithSchema(t), openBaseWithSchema(t)
	loadInParts(t, want, false)
	if err := empty.Close(); err != nil {
		t.Fatal(err)
	}
	got, err := Open(empty.Path(), Options{NoSync: true, WriteAheadLog: true})
	if err != nil {
		t.Fatal(err)
	}
	defer got.Close()
	loadInParts(t, got, true)
	if err := got.Load(acceptAll); err != nil {
		t.Fatal(err)
	}
	for _, db := range []*DB{want, got} {
		put(t, db, account(1, 16, 9, "Changed after the load"))
	}
	wantSameRecords(t, want, got)
}

// A load that fails leaves the file as it was, and can be repeated.
func TestLoad_FailureChangesNothing(t *testing.T) {
	want := openBaseWithSchema(t)
	loadInParts(t, want, false)
	failNewFile := func(path string) error {
		if filepath.Ext(path) == ".compact" {
			return syscall.ENOSPC
		}
		return nil
	}
	for name, o := range map[string]Options{
		"write": {NoSync: true, MaxSize: 64 << 10},
		"sync":  {Disk: &Disk{Sync: failNewFile}},
	} {
		db := openBaseWithSchema(t)
		loadInParts(t, db, true)
		before := rawDump(t, db.file)
		db = reopen(t, db, o)
		if err := db.rebuild(rebuildOptions{load: acceptAll, runBytes: smallRuns}); crm.CodeOf(err) != crm.CodeDiskFull {
			t.Errorf("failed %s: %v, want code disk_full", name, err)
		}
		if files, err := os.ReadDir(filepath.Dir(db.Path())); len(files) != 1 || !cmp.Equal(before, rawDump(t, db.file)) {
			t.Errorf("failed %s: files %v, %v; want only the unchanged base", name, files, err)
		}
		if err := errors.Join(db.Close(), os.WriteFile(db.Path()+".compact", []byte("left by a crash"), 0o600)); err != nil {
			t.Fatal(err)
		}
		db = openBaseAt(t, db.Path())
		if err := db.Load(acceptAll); err != nil {
			t.Fatal(err)
		}
		wantSameRecords(t, want, db)
	}
}

func TestLoad_RefusesBadInput(t *testing.T) {
	for name, damage := range map[string]func(*Tx) error{
		"damaged block": func(tx *Tx) error {
			block := bytes.Replace(tx.get(bucketLoad, loadKey(1, 0)), []byte("Account"), []byte("Amount!"), 1)
			return tx.put(bucketLoad, loadKey(1, 0), block)
		},
		"entity with records": func(tx *Tx) error { return tx.Put(account(9000, 16, 9, "Put meanwhile")) },
		"unreadable record": func(tx *Tx) error {
			l := tx.NewLoader()
			return errors.Join(l.Add(RecordKey{Entity: entityAccount}, []byte("not a record")), l.Flush())
		},
	} {
		db := openBaseWithSchema(t)
		loadInParts(t, db, true)
		update(t, db, damage)
		before := rawDump(t, db.file)
		if err := db.Load(acceptAll); crm.CodeOf(err) != crm.CodeCorrupt || !cmp.Equal(before, rawDump(t, db.file)) {
			t.Errorf("%s: %v, want code corrupt and an unchanged file", name, err)
		}
		update(t, db, (*Tx).ClearStaged)
		if err := db.Load(acceptAll); err != nil {
			t.Errorf("%s: after ClearStaged: %v", name, err)
		}
	}
}

// Rows leave in key order, which is what lets a build write each page once. There are more distinct keys than a
// runBuilder remembers, so many groups are split.
func TestRunSet_MergesInKeyOrderAndDetectsCorruption(t *testing.T) {
	const rowsPerChunk, distinctKeys = 50_000, 40_000
	runs, roots := &runSet{path: filepath.Join(t.TempDir(), "runs")}, rowBucket{space: spaceRoots}
	defer runs.close()
	var b runBuilder
	for _, chunk := range []int{2, 0, 1} {
		for id := chunk * rowsPerChunk; id < (chunk+1)*rowsPerChunk; id++ {
			b.add(entityAccount, row{space: spaceRoots, key: fmt.Appendf(nil, "%05d%016d", id*7919%distinctKeys, id)})
		}
		if err := runs.add(chunk, b.finish()); err != nil {
			t.Fatal(err)
		}
	}
	previous, n := "", 0
	for g, err := range runs.merge(roots) {
		if err != nil {
			t.Fatal(err)
		}
		for member := range slices.Chunk(g.members, idSize+1) {
			key := string(g.key) + string(member[:idSize])
			if key <= previous {
				t.Fatalf("row %s follows %s", key, previous)
			}
			previous, n = key, n+1
		}
	}
	if n != 3*rowsPerChunk {
		t.Errorf("merged %d rows, want %d", n, 3*rowsPerChunk)
	}
	for _, at := range []int64{0, groupHeaderSize} { // a size, and a key
		b.add(entityAccount, row{space: spaceRoots, key: make([]byte, 34)})
		run := b.finish()
		run.data[at] ^= 1
		damaged := &runSet{memoryLeft: len(run.data)}
		err := damaged.add(0, run)
		for _, err = range damaged.merge(roots) {
		}
		if !errors.Is(err, errRunCorrupt) {
			t.Errorf("byte %d changed: %v, want errRunCorrupt", at, err)
		}
	}
}

// A load leaves no free pages, and allocates less than once for each of a record's rows.
func TestLoad_Cost(t *testing.T) {
	const records = 5000
	db := openBaseWithSchema(t)
	update(t, db, func(tx *Tx) (err error) {
		l := tx.NewLoader()
		for n := range records {
			a := account(n, 16, 2, fmt.Sprint("One of many accounts with the number ", n*7919%records))
			err = errors.Join(err, l.Add(RecordKey(a.Ref()), crm.AppendRecord(nil, a)))
		}
		return errors.Join(err, l.Flush())
	})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if err := db.Load(acceptAll); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if n := (after.Mallocs - before.Mallocs) / records; n > 16 {
		t.Errorf("%d allocations per record, want at most 16", n)
	}
	if s := db.Stats(); s.FreeBytes > 0 || s.Bytes/records > 850 {
		t.Errorf("%d bytes per record and %d free bytes, want at most 850 and none", s.Bytes/records, s.FreeBytes)
	}
}

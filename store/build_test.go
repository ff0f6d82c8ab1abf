package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/crm"
)

// loadInParts writes the same records in several transactions, with or without deferring their rows. Later
// parts replace and delete records of earlier ones, and one changes the schema.
func loadInParts(t *testing.T, db *DB, deferRows bool) {
	t.Helper()
	for part := range 5 {
		update(t, db, func(tx *Tx) (err error) {
			if deferRows {
				err = tx.DeferRows()
			}
			rev := crm.Rev(2 + part)
			var records []*crm.Record
			if part == 2 {
				e := accountEntity()
				e.Fields[3].Indexed = true
				records = metadataRecords(rev, e)
			}
			for n := 80 * part; n < 80*part+100; n++ {
				a := account(n, 16, rev, fmt.Sprintf("Account %d of part %d", n*7919%500, part))
				setCell(a, accountTags, crm.ChoicesValue("new", "New", fmt.Sprint("tag", n%3)))
				setCell(a, accountCity, crm.TextValue(fmt.Sprint("City ", n%7)))
				d := deal(1000+n, a, rev, "Deal of an account", int64(n%50))
				d.Deleted = (n+part)%9 == 0
				records = append(records, a, d)
			}
			for _, r := range records {
				err = errors.Join(err, tx.Put(r))
			}
			return err
		})
	}
}

// smallRuns makes a build use a temporary file and many runs.
const smallRuns = 16 << 10

func TestBuildRows_EqualsIncrementalRows(t *testing.T) {
	want, got := openBaseWithSchema(t), openBaseWithSchema(t)
	loadInParts(t, want, false)
	loadInParts(t, got, true)
	checkBase(t, got)
	if err := got.buildRows(smallRuns); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(rawDump(t, want.file), rawDump(t, got.file)); diff != "" {
		t.Errorf("-incremental +built\n%s", diff)
	}
	if files, err := os.ReadDir(filepath.Dir(got.Path())); len(files) != 1 {
		t.Errorf("files after the build: %v, %v; want only the base", files, err)
	}
	got.opts.Disk = &Disk{Before: func(op DiskOp, _ string) error { return fmt.Errorf("unexpected %s", op) }}
	if err := got.BuildRows(); err != nil {
		t.Errorf("a second build: %v", err)
	}
}

// A master's file has commits that are only in its write-ahead log.
func TestBuildRows_IncludesTheLog(t *testing.T) {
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
	if err := got.BuildRows(); err != nil {
		t.Fatal(err)
	}
	for _, db := range []*DB{want, got} {
		put(t, db, account(1, 16, 9, "Changed after the build"))
	}
	checkBase(t, got)
	if diff := cmp.Diff(rawDump(t, want.file), rawDump(t, got.file)); diff != "" {
		t.Errorf("-incremental +built\n%s", diff)
	}
}

// A build that fails leaves the file as it was, and the next open builds the rows.
func TestBuildRows_FailedBuildRestartsOnOpen(t *testing.T) {
	want := openBaseWithSchema(t)
	loadInParts(t, want, false)
	for name, inject := range map[string]func(*Options){
		"write": func(o *Options) { o.MaxSize = 64 << 10 },
		"sync": func(o *Options) {
			o.NoSync, o.Disk = false, &Disk{Sync: func(string) error { return syscall.ENOSPC }}
		},
	} {
		db := openBaseWithSchema(t)
		loadInParts(t, db, true)
		before := rawDump(t, db.file)
		inject(&db.opts)
		if err := db.buildRows(smallRuns); crm.CodeOf(err) != crm.CodeDiskFull {
			t.Errorf("failed %s: %v, want code disk_full", name, err)
		}
		if files, err := os.ReadDir(filepath.Dir(db.Path())); len(files) != 1 || !cmp.Equal(before, rawDump(t, db.file)) {
			t.Errorf("failed %s: files %v, %v; want only the unchanged base", name, files, err)
		}
		if err := errors.Join(db.Close(), os.WriteFile(db.Path()+".compact", []byte("left by a crash"), 0o600)); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(rawDump(t, want.file), rawDump(t, openBaseAt(t, db.Path()).file)); diff != "" {
			t.Errorf("failed %s: -incremental +reopened\n%s", name, diff)
		}
	}
}

// Rows arrive in key order, which is what lets a build write each page once.
func TestRunSet_MergesInKeyOrderAndDetectsCorruption(t *testing.T) {
	db := openBaseWithSchema(t)
	loadInParts(t, db, true)
	runs := &runSet{path: db.Path() + ".runs"}
	defer runs.close()
	view(t, db, func(tx *Tx) error {
		return errors.Join(tx.sortRows(share{2, 3}, runs, 4<<10), tx.sortRows(share{0, 3}, runs, 64<<10), tx.sortRows(share{1, 3}, runs, 4<<10))
	})
	previous := ""
	for g, err := range runs.merge() {
		if err != nil {
			t.Fatal(err)
		}
		key := string(g.key) + string(g.members[:idSize])
		if key <= previous {
			t.Fatalf("row %x follows %x", key, previous)
		}
		previous = key
	}
	for _, at := range []int64{0, groupHeaderSize + groupBucketSize} { // a size, and a key
		var b runBuilder
		b.add(entityAccount, row{space: spaceRoots, key: make([]byte, 34)})
		run := b.finish()
		run[at] ^= 1
		damaged := &runSet{memoryLeft: len(run)}
		err := damaged.add(0, run)
		for _, err = range damaged.merge() {
		}
		if !errors.Is(err, errRunCorrupt) {
			t.Errorf("byte %d changed: %v, want errRunCorrupt", at, err)
		}
	}
}

// A build leaves no free pages, and allocates less than once for each of a record's rows.
func TestBuildRows_Cost(t *testing.T) {
	const records = 5000
	db := openBaseWithSchema(t)
	update(t, db, func(tx *Tx) error {
		err := tx.DeferRows()
		for n := range records {
			err = errors.Join(err, tx.Put(account(n, 16, 2, fmt.Sprint("One of many accounts with the number ", n*7919%records))))
		}
		return err
	})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if err := db.BuildRows(); err != nil {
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

package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/crm"
)

// A diskRecorder records the calls to a Disk and can make them fail.
type diskRecorder struct {
	calls  []string
	onCall func(call string) error // returns the result of each call; if nil, all calls succeed
}

func (recorder *diskRecorder) call(call string) error {
	recorder.calls = append(recorder.calls, call)
	if recorder.onCall == nil {
		return nil
	}
	return recorder.onCall(call)
}

func (recorder *diskRecorder) disk() *Disk {
	return &Disk{
		Before: func(op DiskOp, path string) error {
			return recorder.call(fmt.Sprintf("before %s %s", op, filepath.Base(path)))
		},
		Sync:  func(path string) error { return recorder.call("sync " + filepath.Base(path)) },
		After: func(op DiskOp, path string) { _ = recorder.call(fmt.Sprintf("after %s %s", op, filepath.Base(path))) },
	}
}

// take returns the recorded calls and clears the list.
func (recorder *diskRecorder) take() []string {
	out := recorder.calls
	recorder.calls = nil
	return out
}

// makeDiskDir creates a temporary directory named "d".
func makeDiskDir(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "d")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

func openWithDisk(t *testing.T, path string, d *Disk) *DB {
	t.Helper()
	return openBaseWith(t, path, Options{Disk: d})
}

// TestDiskSeesEachStep checks the Disk calls of each operation.
func TestDiskSeesEachStep(t *testing.T) {
	var recorder diskRecorder
	path := filepath.Join(makeDiskDir(t), "b")
	db := openWithDisk(t, path, recorder.disk())
	want := func(label string, calls ...string) {
		t.Helper()
		if diff := cmp.Diff(calls, recorder.take()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", label, diff)
		}
	}
	commit := []string{"before commit b", "sync b", "after commit b"}
	want("Open of no file", append([]string{"before create b", "sync b.new", "sync d", "after create b"}, commit...)...)
	put(t, db, account(1, 16, 1, "A"))
	want("Update", commit...)
	if err := db.Compact(); err != nil {
		t.Fatal(err)
	}
	want("Compact", "before compact b", "sync b.compact", "sync d", "after compact b")
	copyFile(t, path, path+"2")
	if err := db.Replace(path + "2"); err != nil {
		t.Fatal(err)
	}
	want("Replace", "sync b2", "sync d", "before replace b", "sync b2", "sync d", "after replace b")
	view(t, db, func(*Tx) error { return nil })
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	want("View and Close")
	openWithDisk(t, path, recorder.disk()).Close()
	want("Open", "sync b", "sync d")

	j, err := OpenJournal(filepath.Join(filepath.Dir(path), "j"), Options{Disk: recorder.disk(), NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	if err := errors.Join(j.Update(func(tx *JournalTx) error { return tx.SetMeta("a", []byte("b")) }), j.Compact()); err != nil {
		t.Fatal(err)
	}
	want("a journal with NoSync", "before create j", "after create j", "before checkpoint j", "after checkpoint j", "before commit j", "after commit j",
		"before checkpoint j", "after checkpoint j", "before compact j", "after compact j")
}

// TestDiskErrors fails each operation before it takes effect and checks that the file is unchanged and
// still usable.
func TestDiskErrors(t *testing.T) {
	var recorder diskRecorder
	path := filepath.Join(makeDiskDir(t), "b")
	fail := func(call string, err error) {
		recorder.onCall = func(c string) error {
			if c == call {
				return err
			}
			return nil
		}
	}
	errDiskFull := &os.PathError{Op: "write", Path: path, Err: syscall.ENOSPC}
	errIO := &os.PathError{Op: "write", Path: path, Err: syscall.EIO}
	fail("before create b", errDiskFull)
	if db, err := Open(path, Options{Disk: recorder.disk()}); crm.CodeOf(err) != crm.CodeDiskFull || db != nil {
		t.Fatalf("Open: %v", err)
	}
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Stat after a failed create = %v, want ErrNotExist", err)
	}
	recorder.onCall = nil
	db := openWithDisk(t, path, recorder.disk())
	put(t, db, account(1, 16, 1, "A"))
	before, err := dump(db)
	if err != nil {
		t.Fatal(err)
	}
	copyFile(t, path, path+"2")
	write := func() error { return db.Update(func(tx *Tx) error { return tx.Put(account(2, 16, 2, "B")) }) }
	writeWithBegin := func() error {
		tx, err := db.Begin(true)
		if err != nil {
			return err
		}
		return errors.Join(tx.Put(account(2, 16, 2, "B")), tx.Commit())
	}
	for _, c := range []struct {
		call string
		run  func() error
		err  error
		code crm.Code
	}{
		{"before commit b", write, errDiskFull, crm.CodeDiskFull},
		{"before commit b", write, errIO, crm.CodeInternal},
		{"before commit b", writeWithBegin, errIO, crm.CodeInternal},
		{"before compact b", db.Compact, errDiskFull, crm.CodeDiskFull},
		{"sync b.compact", db.Compact, errIO, crm.CodeInternal},
		{"before replace b", func() error { return db.Replace(path + "2") }, errIO, crm.CodeInternal},
		{"sync b2", func() error { return db.Replace(path + "2") }, errIO, crm.CodeInternal},
	} {
		fail(c.call, c.err)
		if err := c.run(); crm.CodeOf(err) != c.code || !errors.Is(err, c.err) || !strings.Contains(err.Error(), path) {
			t.Errorf("%s failed with %v: got wrong code %q or wrong error: %v", c.call, c.err, crm.CodeOf(err), err)
		}
		recorder.onCall = nil
		if after, err := dump(db); err != nil || after != before {
			t.Errorf("%s failed and left %v\n%s\nwant\n%s", c.call, err, after, before)
		}
		checkBase(t, db)
		update(t, db, func(tx *Tx) error { return tx.SetMeta("still", []byte("writable")) })
	}
	if err := errors.Join(write(), db.Compact(), db.Replace(path+"2")); err != nil {
		t.Fatal(err)
	}
}

// TestUnsyncedWrite fails the last sync of each operation. The file must stay readable but reject writes
// until a later sync succeeds.
func TestUnsyncedWrite(t *testing.T) {
	cause := &os.PathError{Op: "sync", Path: "disk", Err: syscall.EIO}
	for _, c := range []struct {
		start, call string // call is the Disk call that fails, but only after the call named by start
		run         func(db *DB) error
	}{
		{"before commit b", "sync b", func(db *DB) error { return db.Update(func(tx *Tx) error { return tx.Put(account(2, 16, 2, "B")) }) }},
		{"before compact b", "sync d", func(db *DB) error { return db.Compact() }},
		{"before replace b", "sync d", func(db *DB) error { return db.Replace(db.Path() + "2") }},
	} {
		var recorder diskRecorder
		path := filepath.Join(makeDiskDir(t), "b")
		var reported []error
		onSyncFailure := func(err error) { reported = append(reported, err) }
		db := openBaseWith(t, path, Options{Disk: recorder.disk(), OnSyncFailure: onSyncFailure})
		put(t, db, account(1, 16, 1, "A"))
		copyFile(t, path, path+"2")
		recorder.take()
		recorder.onCall = func(call string) error {
			if call == c.call && slices.Contains(recorder.calls, c.start) {
				return cause
			}
			return nil
		}
		if err := c.run(db); crm.CodeOf(err) != crm.CodeUnsynced || !errors.Is(err, cause) {
			t.Errorf("%s failed: got %v, want code unsynced", c.call, err)
		}
		visibleAccounts := accountNames(t, db)
		copyFile(t, path, path+"2")
		for label, err := range map[string]error{
			"Update":      db.Update(func(tx *Tx) error { return tx.Put(account(3, 16, 3, "C")) }),
			"Compact":     db.Compact(),
			"Replace":     db.kv.Replace(path + "2"),
			"RecoverSync": db.RecoverSync(),
		} {
			if crm.CodeOf(err) != crm.CodeUnavailable || !errors.Is(err, cause) {
				t.Errorf("%s after a failed %s: %v", label, c.call, err)
			}
		}
		if got := accountNames(t, db); got != visibleAccounts {
			t.Errorf("after a failed %s, the accounts changed from %q to %q", c.call, visibleAccounts, got)
		}
		recorder.take()
		recorder.onCall = nil
		if err := errors.Join(db.RecoverSync(), db.RecoverSync()); err != nil {
			t.Errorf("RecoverSync once %s succeeds: %v", c.call, err)
		}
		if diff := cmp.Diff([]string{"sync b", "sync d"}, recorder.take()); diff != "" {
			t.Errorf("RecoverSync (-want +got):\n%s", diff)
		}
		if len(reported) != 2 || !errors.Is(reported[0], cause) || reported[1] != nil {
			t.Errorf("OnSyncFailure got %v, want the cause and then nil", reported)
		}
		put(t, db, account(4, 16, 4, "D"))
		checkBase(t, db)
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
		if got := accountNames(t, openWithDisk(t, path, recorder.disk())); got != visibleAccounts+" D" {
			t.Errorf("after a failed %s: %q, want the previously visible accounts and D", c.call, got)
		}
	}
}

// TestUnsyncedWrite_NextWriterRecovers checks that the next writer recovers automatically, after waiting
// for readers of the previous state.
func TestUnsyncedWrite_NextWriterRecovers(t *testing.T) {
	var recorder diskRecorder
	path := filepath.Join(makeDiskDir(t), "b")
	db := openWithDisk(t, path, recorder.disk())
	put(t, db, account(1, 16, 1, "A"))
	old, err := db.Begin(false)
	if err != nil {
		t.Fatal(err)
	}
	recorder.onCall = func(call string) error {
		if call == "sync b" {
			return syscall.EIO
		}
		return nil
	}
	if err := db.Update(func(tx *Tx) error { return tx.Put(account(2, 16, 2, "B")) }); crm.CodeOf(err) != crm.CodeUnsynced {
		t.Fatal(err)
	}
	recorder.onCall = nil
	written := make(chan error, 1)
	go func() { written <- db.Update(func(tx *Tx) error { return tx.Put(account(3, 16, 3, "C")) }) }()
	if rec, err := old.Record(1, account(2, 16, 2, "B").ID); rec != nil || err != nil {
		t.Errorf("the older snapshot got %v, %v; want no record", rec, err)
	}
	if err := errors.Join(old.Rollback(), <-written); err != nil {
		t.Fatal(err)
	}
	if got := accountNames(t, db); got != "A B C" {
		t.Errorf("got accounts %q, want A B C", got)
	}
	checkBase(t, db)
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if err := db.Update(func(*Tx) error { return nil }); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("Update of a closed file = %v, want code unavailable", err)
	}
}

// TestDiskPanics panics at each Disk call in turn and checks that the panic propagates and leaves nothing
// locked.
func TestDiskPanics(t *testing.T) {
	for n := 0; ; n++ {
		path := filepath.Join(makeDiskDir(t), "b")
		var recorder diskRecorder
		recorder.onCall = func(call string) error {
			if len(recorder.calls) == n+1 {
				panic(crash(call))
			}
			return nil
		}
		at := runUntilCrash(t, path, recorder.disk())
		if at == "" {
			if n < 20 {
				t.Errorf("got %d Disk calls, want at least 20", n)
			}
			return
		}
		db := openWithDisk(t, path, nil)
		checkBase(t, db)
		if r := accountNames(t, db); !slices.Contains([]string{"", "A", "A B", "A B C"}, r) {
			t.Errorf("after a panic at %s the file holds %q", at, r)
		}
		put(t, db, account(9, 16, 9, "Z"))
		db.Close()
	}
}

type crash string

// runUntilCrash runs all operations until one panics, and returns the call that did.
func runUntilCrash(t *testing.T, path string, d *Disk) (at crash) {
	t.Helper()
	var db *DB
	defer func() {
		if r := recover(); r != nil {
			at = r.(crash)
		}
		if db != nil {
			db.Close()
		}
	}()
	db, err := Open(path, Options{InitialMmap: 1 << 20, Disk: d})
	if err == nil {
		err = db.Update(func(tx *Tx) error { return tx.Put(account(1, 16, 1, "A")) })
	}
	if err != nil {
		t.Fatal(err)
	}
	tx, err := db.Begin(true)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(tx.Put(account(2, 16, 2, "B")), tx.Commit(), db.Compact()); err != nil {
		t.Fatal(err)
	}
	copyFile(t, path, path+"2")
	err = errors.Join(db.Replace(path+"2"), db.Update(func(tx *Tx) error { return tx.Put(account(3, 16, 3, "C")) }), db.Close())
	if err != nil {
		t.Fatal(err)
	}
	if db, err = Open(path, Options{InitialMmap: 1 << 20, Disk: d}); err != nil {
		t.Fatal(err)
	}
	return ""
}

// accountNames returns the names of all accounts in ID order.
func accountNames(t *testing.T, db *DB) string {
	t.Helper()
	var out []string
	view(t, db, func(tx *Tx) error {
		for r, err := range tx.Scan(entityAccount) {
			if err != nil {
				return err
			}
			out = append(out, r.Value(accountName).Str())
		}
		return nil
	})
	return strings.Join(out, " ")
}

// TestPowerLoss opens crash images of each commit, built as documented on Disk. Each must hold the state
// before or after the commit, and the state after it once Sync has returned. Images that no crash can
// produce must be detected.
func TestPowerLoss(t *testing.T) {
	path := filepath.Join(makeDiskDir(t), "b")
	rnd := rand.New(rand.NewPCG(1, 6))
	var durable, written []byte // file contents at the previous sync and at the current one
	d := &Disk{Sync: func(path string) (err error) {
		if info, err := os.Stat(path); err != nil || info.IsDir() {
			return err
		}
		durable = written
		written, err = os.ReadFile(path)
		return err
	}}
	db := openWithDisk(t, path, d)
	put(t, db, append(metadataRecords(1, accountEntity()), metadataRecords(1, dealEntity())...)...)
	commits, detected, torn := 0, 0, 0
	before, err := dump(db)
	if err != nil {
		t.Fatal(err)
	}
	for rev := crm.Rev(2); commits < rounds(28); rev++ {
		a := account(int(rev)%7, 16, rev, fmt.Sprintf("Account %d", rev))
		update(t, db, func(tx *Tx) error {
			for i := range rnd.IntN(40) {
				if err := tx.Put(deal(50+rnd.IntN(300), a, rev, strings.Repeat("D", i), 5)); err != nil {
					return err
				}
			}
			return errors.Join(tx.Put(a), tx.SetRev(rev))
		})
		after, err := dump(db)
		if err != nil {
			t.Fatal(err)
		}
		loss := powerLoss{rnd: rnd, old: durable, new: written}
		image := path + ".image"
		for range 2 {
			loss.write(t, image, loss.withoutMetaPage())
			checkFileState(t, image, before)
			loss.write(t, image, loss.withPartOfMetaPage())
			if got := contents(t, image); got != before && got != after {
				t.Fatalf("a torn meta page left\n%s\nwant\n%s\nor\n%s", got, before, after)
			} else if got == before {
				torn++
			}
		}
		loss.write(t, image, loss.new)
		checkFileState(t, image, after)
		loss.write(t, image, loss.withoutAPage())
		if got, ok := tryContents(t, image); !ok || got != after {
			detected++
		}
		commits++
		before = after
	}
	if detected != commits || torn == 0 {
		t.Errorf("%d of %d images with a lost page were noticed; %d meta pages were torn", detected, commits, torn)
	}
}

// A powerLoss computes images of a file between two syncs.
type powerLoss struct {
	rnd      *rand.Rand
	old, new []byte
}

const sector, page = 512, 4096

// changed returns the offsets of the changed pages, excluding meta pages.
func (l powerLoss) changed() []int {
	var out []int
	for at := 2 * page; at < len(l.new); at += page {
		if at+page > len(l.old) || !bytes.Equal(l.old[at:at+page], l.new[at:at+page]) {
			out = append(out, at)
		}
	}
	return out
}

// tear simulates a torn write: it copies random sectors of the page at offset at from l.new into image.
func (l powerLoss) tear(image []byte, at int) []byte {
	for s := at; s < at+page; s += sector {
		if l.rnd.IntN(2) == 0 {
			if grow := s + sector - len(image); grow > 0 {
				image = append(image, make([]byte, grow)...)
			}
			copy(image[s:s+sector], l.new[s:])
		}
	}
	return image
}

func (l powerLoss) withoutMetaPage() []byte {
	image := bytes.Clone(l.old)
	for _, at := range l.changed() {
		image = l.tear(image, at)
	}
	return image
}

func (l powerLoss) withPartOfMetaPage() []byte {
	image := bytes.Clone(l.new)
	copy(image[:2*page], l.old)
	return l.tear(l.tear(image, 0), page)
}

// withoutAPage returns an image that no crash can produce: the new meta page with one data page missing.
func (l powerLoss) withoutAPage() []byte {
	image := bytes.Clone(l.new)
	changed := l.changed()
	at := changed[l.rnd.IntN(len(changed))]
	clear(image[at : at+page])
	copy(image[at:at+page], l.old[min(at, len(l.old)):])
	return image
}

func (l powerLoss) write(t *testing.T, path string, image []byte) {
	t.Helper()
	if err := os.WriteFile(path, image, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestOpenSyncsVisibleCommit kills a process between writing and syncing a commit. The next Open sees that
// commit, so it must also make it durable.
func TestOpenSyncsVisibleCommit(t *testing.T) {
	path := filepath.Join(makeDiskDir(t), "b")
	kill := false
	d := &Disk{Sync: func(string) error {
		if kill {
			panic(crash("killed"))
		}
		return nil
	}}
	db := openWithDisk(t, path, d)
	kill = true
	func() {
		defer func() { _ = recover() }()
		_ = db.Update(func(tx *Tx) error { return tx.Put(account(1, 16, 1, "A")) })
	}()
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	var durable []byte
	db = openWithDisk(t, path, &Disk{Sync: func(synced string) (err error) {
		if synced == path {
			durable, err = os.ReadFile(path)
		}
		return err
	}})
	if got := accountNames(t, db); got != "A" {
		t.Fatalf("got accounts %q after the kill, want A", got)
	}
	image := path + ".image"
	if err := os.WriteFile(image, durable, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := accountNames(t, openWithDisk(t, image, nil)); got != "A" {
		t.Errorf("got accounts %q after a power loss, want A", got)
	}
}

// TestPowerLossDuringRename simulates a power loss before the directory sync of a created or replaced
// file. Either the old file or the new one must be intact.
func TestPowerLossDuringRename(t *testing.T) {
	dir := makeDiskDir(t)
	path := filepath.Join(dir, "b")
	var old map[string][]byte // the directory before the operation
	want := ""
	d := &Disk{
		Before: func(op DiskOp, _ string) error { old = readDirFiles(t, dir); return nil },
		Sync: func(synced string) error {
			if synced != dir {
				return nil
			}
			for label, image := range map[string]map[string][]byte{"old": old, "new": readDirFiles(t, dir)} {
				crashed := makeDiskDir(t)
				for name, b := range image {
					if err := os.WriteFile(filepath.Join(crashed, name), b, 0o600); err != nil {
						t.Fatal(err)
					}
				}
				db := openWithDisk(t, filepath.Join(crashed, "b"), nil)
				checkBase(t, db)
				if got := accountNames(t, db); got != want {
					t.Errorf("%s directory image: got accounts %q, want %q", label, got, want)
				}
				db.Close()
			}
			return nil
		},
	}
	db := openWithDisk(t, path, d)
	want = "A"
	put(t, db, account(1, 16, 1, "A"))
	if err := db.Compact(); err != nil {
		t.Fatal(err)
	}
	copyFile(t, path, path+"2")
	if err := db.Replace(path + "2"); err != nil {
		t.Fatal(err)
	}
}

func readDirFiles(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	out := map[string][]byte{}
	for _, e := range entries {
		b, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		out[e.Name()] = b
	}
	return out
}

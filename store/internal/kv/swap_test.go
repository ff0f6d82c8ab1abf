package kv

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/store/boltfile"
)

// If the file cannot be reopened after compaction because another process has it open, it recovers once
// that process closes it.
func TestCompact_RecoversFromFailedReopen(t *testing.T) {
	for name, recoverOp := range map[string]func(*File) error{
		"a write": func(f *File) error {
			return appendEntry(f, 1)
		},
		"RecoverSync": func(f *File) error { return f.RecoverSync() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // each waits for lockTimeout
			dir := t.TempDir()
			path := filepath.Join(dir, "test.db")
			armed := false
			var otherHandle *bolt.DB
			f, err := Open(path, testFormat, Options{WriteAheadLog: true, Disk: &Disk{Sync: func(synced string) (err error) {
				if synced == dir && armed {
					armed = false
					otherHandle, err = bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true})
				}
				return err
			}}})
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			armed = true
			if err := f.Compact(); err == nil || otherHandle == nil {
				t.Fatalf("Compact = %v, want an error while the file is open elsewhere", err)
			}
			if err := errors.Join(otherHandle.Close(), recoverOp(f)); err != nil {
				t.Error(err)
			}
			if err := view(f, func(*Tx) error { return nil }); err != nil {
				t.Error(err)
			}
			if err := appendEntry(f, 2); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestReplace_WithAnEarlierCopy(t *testing.T) {
	withAndWithoutLog(t, func(t *testing.T, o Options) {
		swaps := 0
		o.OnSwap = func() { swaps++ }
		f := openAt(t, tempPath(t), o)
		appendEntries(t, f, 1, 2)
		tx, err := f.BeginCopy()
		must(t, err)
		defer tx.Rollback()
		appendEntries(t, f, 3, 3)
		var image bytes.Buffer
		_, err = tx.WriteTo(&image)
		path := tempPath(t)
		must(t, errors.Join(err, tx.Rollback(), os.WriteFile(path, image.Bytes(), 0o600), f.Replace(path)))
		wantEntries(t, f, 2)
		if swaps != 1 {
			t.Errorf("OnSwap was called %d times, want 1", swaps)
		}
	})
}

func TestRewrite_IsAllOrNothing(t *testing.T) {
	withAndWithoutLog(t, func(t *testing.T, o Options) {
		f := openAt(t, tempPath(t), o)
		appendEntries(t, f, 1, 3)
		build := func(w *boltfile.Writer) error {
			tree := w.NewTree()
			blocks := NewBlockWriter(tree)
			for i := range 500 {
				blocks.Put(entryKey(i), []byte("new"))
			}
			blocks.Flush()
			buckets := map[string]boltfile.BucketRef{packed: tree.Finish()}
			return view(f, func(tx *Tx) error {
				for _, name := range []string{FormatBucket, plain, queue} {
					buckets[name] = tx.Table(name).CopyTo(w)
				}
				return w.Finish(buckets)
			})
		}
		for _, result := range []error{syscall.EIO, nil} {
			err := f.Rewrite("test", func(w *boltfile.Writer) error { return errors.Join(build(w), result) })
			if !errors.Is(err, result) {
				t.Errorf("Rewrite = %v, want %v", err, result)
			}
			wantEntries(t, f, 3)
			must(t, view(f, func(tx *Tx) error {
				if got := tx.Table(packed).Has(entryKey(499)); got != (result == nil) {
					t.Errorf("after the result %v, the file has the new rows: %v", result, got)
				}
				return tx.CheckPages()
			}))
		}
	})
}

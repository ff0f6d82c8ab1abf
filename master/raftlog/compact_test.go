package raftlog

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	wal "github.com/hashicorp/raft-wal"
)

// Compaction removes dropped entries from the files and leaves the log usable, whether it has one segment
// or several.
func TestLogStore_Compact(t *testing.T) {
	compact := func(t *testing.T, log Store, reopen func() Store) {
		first, err1 := log.FirstIndex()
		last, err2 := log.LastIndex()
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second time there is nothing to do
			log, ok := log.(*compactableLog)
			if !ok {
				t.Skip("an in-memory log has no files")
			}
			if err := log.compact(); err != nil {
				t.Fatal(err)
			}
			wantEntries(t, log, first, last)
		}
		last++
		if err := log.StoreLogs(makeLogs(last, last)); err != nil {
			t.Fatal(err)
		}
		wantEntries(t, reopen(), first, last)
	}
	eachLog(t, func(t *testing.T, log Store, reopen func() Store) {
		if err := errors.Join(log.StoreLogs(makeLogs(1001, 1010)), log.DeleteRange(1001, 1004)); err != nil {
			t.Fatal(err)
		}
		compact(t, log, reopen)
	})
	t.Run("encrypted", func(t *testing.T) {
		dir := t.TempDir()
		small, err := wal.Open(dir, wal.WithSegmentSize(4<<10))
		if err != nil {
			t.Fatal(err)
		}
		for i := uint64(1001); i <= 1200 && err == nil; i++ {
			err = small.StoreLogs(makeLogs(i, i))
		}
		if err := errors.Join(err, small.DeleteRange(1001, 1004), small.Close()); err != nil {
			t.Fatal(err)
		}
		open := func() Store {
			log, err := Open(dir, 0, hclog.NewNullLogger())
			if err != nil {
				t.Fatal(err)
			}
			return log
		}
		log := open()
		compact(t, log, func() Store {
			if err := log.Close(); err != nil {
				t.Fatal(err)
			}
			log = open()
			return log
		})
		if found := filesWith(t, dir, "entry 1004"); found != nil {
			t.Errorf("a dropped entry is in %v", found)
		}
		if found := filesWith(t, dir, "entry 1005"); found == nil {
			t.Error("the first retained entry is missing")
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

// filesWith returns the files under dir that contain text.
func filesWith(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		raw, err := os.ReadFile(path)
		if bytes.Contains(raw, []byte(text)) {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

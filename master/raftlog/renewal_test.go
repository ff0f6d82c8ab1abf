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

// TestLogStore_Renew: the files are without the entries that were dropped, and the log goes on,
// whether its first segment is the last one or not.
func TestLogStore_Renew(t *testing.T) {
	renew := func(t *testing.T, log Store, reopen func() Store) {
		first, err1 := log.FirstIndex()
		last, err2 := log.LastIndex()
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second time there is nothing to do
			log, ok := log.(*renewableLog)
			if !ok {
				t.Skip("it has no files")
			}
			if err := log.renew(); err != nil {
				t.Fatal(err)
			}
			mustHold(t, log, first, last)
		}
		last++
		if err := log.StoreLogs(someLogs(last, last)); err != nil {
			t.Fatal(err)
		}
		mustHold(t, reopen(), first, last)
	}
	eachLog(t, func(t *testing.T, log Store, reopen func() Store) {
		if err := errors.Join(log.StoreLogs(someLogs(1001, 1010)), log.DeleteRange(1001, 1004)); err != nil {
			t.Fatal(err)
		}
		renew(t, log, reopen)
	})
	t.Run("sealed", func(t *testing.T) {
		dir := t.TempDir()
		small, err := wal.Open(dir, wal.WithSegmentSize(4<<10))
		if err != nil {
			t.Fatal(err)
		}
		for i := uint64(1001); i <= 1200 && err == nil; i++ {
			err = small.StoreLogs(someLogs(i, i))
		}
		if err := errors.Join(err, small.DeleteRange(1001, 1004), small.Close()); err != nil {
			t.Fatal(err)
		}
		open := func() Store {
			log, err := Open(WAL, dir, hclog.NewNullLogger())
			if err != nil {
				t.Fatal(err)
			}
			return log
		}
		log := open()
		renew(t, log, func() Store {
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
			t.Error("the next entry is nowhere")
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

// filesWith returns the files below dir that have the text.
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

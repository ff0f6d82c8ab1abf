package server_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// SaveBackup leaves no file behind if the backup is incomplete, and never overwrites an existing file.
func TestSaveBackup_LeavesNoPartialFile(t *testing.T) {
	servertest.InVirtualTime(t, testSaveBackupLeavesNoPartialFile)
}

func testSaveBackupLeavesNoPartialFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "b.db")
	for name, c := range map[string]struct {
		write func(io.Writer) error
		want  crm.Code
	}{
		"interrupted": {func(w io.Writer) error {
			_, err := w.Write(make([]byte, 1<<16))
			return errors.Join(err, &crm.Error{Code: crm.CodeUnavailable, Message: "cut"})
		}, crm.CodeUnavailable},
		"disk full":        {func(io.Writer) error { return &os.PathError{Op: "write", Path: path, Err: syscall.ENOSPC} }, crm.CodeDiskFull},
		"not a backup":     {func(w io.Writer) error { _, err := w.Write(make([]byte, 1<<16)); return err }, crm.CodeCorrupt},
		"nothing was sent": {func(io.Writer) error { return nil }, crm.CodeCorrupt},
	} {
		if _, err := server.SaveBackup(t.Context(), path, c.write); crm.CodeOf(err) != c.want {
			t.Errorf("%s: %v, want code %s", name, err, c.want)
		}
		if leftovers, err := os.ReadDir(dir); err != nil || len(leftovers) != 0 {
			t.Errorf("%s: left files %v, %v", name, leftovers, err)
		}
	}
	if err := os.WriteFile(path, []byte("the last good one"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := server.SaveBackup(t.Context(), path, func(io.Writer) error { return nil }); crm.CodeOf(err) != crm.CodeExists {
		t.Errorf("existing file: got %v, want already_exists", err)
	}
	if b, err := os.ReadFile(path); err != nil || string(b) != "the last good one" {
		t.Errorf("existing file: got content %q, %v, want it unchanged", b, err)
	}
	if _, err := server.SaveBackup(t.Context(), filepath.Join(dir, "none", "b.db"), func(io.Writer) error { return nil }); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("missing directory: got %v, want invalid", err)
	}
}

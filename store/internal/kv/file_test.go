package kv

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestOpen_RefusesAnotherFormat(t *testing.T) {
	f := openAt(t, tempPath(t), Options{NoSync: true})
	must(t, f.Close())
	for want, format := range map[string]Format{
		`a "test" file, not a second file`: {Kind: "second", Version: 1},
		"export the data":                  {Kind: "test", Version: 2},
		"upgrade tradepost":                {Kind: "test"},
		"the file is corrupt; replace it":  {Kind: "test", Version: 1, Buckets: []string{"other"}, Remedy: "replace it"},
	} {
		if _, err := Open(f.Path(), format, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Open as %+v: %v, want %q", format, err, want)
		}
	}
}

func TestDisk_SyncReplacesThatOfBolt(t *testing.T) {
	for disk, want := range map[*Disk]bool{nil: false, {Sync: func(string) error { return nil }}: true} {
		f := openAt(t, tempPath(t), Options{Disk: disk})
		appendEntries(t, f, 1, 1)
		if f.bolt.NoSync != want || f.bolt.NoGrowSync != want {
			t.Errorf("NoSync = %v and NoGrowSync = %v, want %v", f.bolt.NoSync, f.bolt.NoGrowSync, want)
		}
	}
}

func TestFailedSync_RejectsWritesUntilASyncSucceeds(t *testing.T) {
	withAndWithoutLog(t, func(t *testing.T, o Options) {
		var syncErr error
		o.NoSync, o.Disk = false, &Disk{Sync: func(string) error { return syncErr }}
		f := openAt(t, tempPath(t), o)
		appendEntries(t, f, 1, 1)
		syncErr = syscall.EIO
		for i, want := range []crm.Code{crm.CodeUnsynced, crm.CodeUnavailable} {
			if err := appendEntry(f, 2+i); crm.CodeOf(err) != want {
				t.Errorf("got %v, want code %s", err, want)
			}
			wantEntries(t, f, 2)
		}
		syncErr = nil
		appendEntries(t, f, 3, 3)
		must(t, f.Close())
		wantEntries(t, openAt(t, f.Path(), o), 3)
	})
}

func TestCorruptPages_ResultInErrors(t *testing.T) {
	f := openAt(t, tempPath(t), Options{NoSync: true})
	appendEntries(t, f, 1, 3)
	raw, err := os.ReadFile(f.Path())
	must(t, err)
	clear(raw[2*f.pageSize:])
	must(t, os.WriteFile(f.Path(), raw, 0o600))
	_, readErr := countEntries(f)
	for _, err := range []error{readErr, view(f, (*Tx).CheckPages), f.Compact()} {
		if crm.CodeOf(err) != crm.CodeCorrupt {
			t.Errorf("got %v, want code corrupt", err)
		}
	}
}

func TestPackage_UsesOnlyTheErrorsOfCRM(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	must(t, err)
	uses := regexp.MustCompile(`\bcrm\.(\w+)`)
	for _, path := range paths {
		source, err := os.ReadFile(path)
		must(t, err)
		for _, use := range uses.FindAllStringSubmatch(string(source), -1) {
			if name := use[1]; name != "Error" && !strings.HasPrefix(name, "Code") {
				t.Errorf("%s uses %s; move that code to package store", path, use[0])
			}
		}
	}
}

package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/store"
)

// TestLostEditsAreDetected removes acknowledged edits from a stopped node's journal, and checks that both
// the workers and the final verification detect the loss. This shows that the crash tests can fail.
func TestLostEditsAreDetected(t *testing.T) {
	ctx := t.Context()
	c := startCluster(ctx, t, t.TempDir(), 1, map[string][]string{"lisbon": {"iberia"}})
	r := NewCrashRun(c, t.Logf)
	master, branch := r.Masters[0], r.Replicas[0]
	must(t, r.AddWorkers(ctx, branch, 2, "iberia"))
	journal := filepath.Join(branch.Dir, "journal.db")
	edit := func(c *Worker, n int) {
		t.Helper()
		for range n {
			must(t, c.makeNextEdit(ctx))
		}
		if len(c.violations) > 0 {
			t.Fatal(c.violations)
		}
	}
	// restart kills the branch, changes its files, restarts it and has the worker verify it.
	restart := func(c *Worker, change func()) {
		t.Helper()
		must(t, branch.Kill())
		change()
		must(t, branch.Start())
		_, err := branch.AwaitReady(ctx)
		must(t, err)
		must(t, c.resync(ctx, false))
	}
	first, second := r.workers[0], r.workers[1]
	edit(first, 30)
	edit(second, 20)
	must(t, Await(ctx, "the edits to be committed", func() (bool, error) {
		out, err := first.client.Diagnostics().Outbox(ctx)
		return err == nil && len(out) == 0, err
	}))
	must(t, master.Kill())

	restart(first, func() {})
	edit(first, 3)
	restart(first, func() { dropLastCommit(t, journal) })
	wantViolations(t, first.violations, "edit 33 is lost")

	oldJournal := t.TempDir()
	restart(second, func() { copyDatabase(t, "journal.db", branch.Dir, oldJournal) })
	edit(second, 2)
	restart(second, func() { copyDatabase(t, "journal.db", oldJournal, branch.Dir) })
	wantViolations(t, second.violations, "edit 21 is lost", "edit 22 is lost")

	must(t, master.Start())
	_, err := master.AwaitReady(ctx)
	must(t, err)
	v, err := r.Verify(ctx)
	must(t, err)
	wantViolations(t, v.Violations[len(first.violations)+len(second.violations):], "its workers made 55 edits, but it assigned 52 sequence numbers",
		"m1: r-lisbon-0: contact 0", "m1: r-lisbon-1: contact 4", "m1: r-lisbon-1: contact 5",
		"r-lisbon: r-lisbon-0: contact 0", "r-lisbon: r-lisbon-1: contact 4", "r-lisbon: r-lisbon-1: contact 5")
}

// wantViolations checks that each violation contains the corresponding text in want.
func wantViolations(t *testing.T, got []string, want ...string) {
	t.Helper()
	for i, text := range want {
		if len(got) != len(want) || !strings.Contains(got[i], text) {
			t.Fatalf("got %d findings\n%s\nwant %d with\n%s", len(got), strings.Join(got, "\n"), len(want), strings.Join(want, "\n"))
		}
	}
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return b
}

// dropLastCommit destroys the last record in the write-ahead log of a journal that has not filled its first
// segment. Every record begins with the same 8 bytes.
func dropLastCommit(t *testing.T, journal string) {
	t.Helper()
	path := store.LogPaths(journal)[0]
	b := readFile(t, path)
	b[bytes.LastIndex(b, b[:8])] ^= 0xff
	must(t, os.WriteFile(path, b, 0o600))
}

// copyDatabase copies a database file and its write-ahead log, as far as they exist.
func copyDatabase(t *testing.T, file, fromDir, toDir string) {
	t.Helper()
	log := store.LogPaths(file)
	for _, name := range append(log[:], file) {
		copyFile(t, filepath.Join(fromDir, name), filepath.Join(toDir, name))
	}
}

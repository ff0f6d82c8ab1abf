package server_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// corruptAccount flips a bit in the first account in a stopped node's database.
func corruptAccount(t *testing.T, path string) {
	t.Helper()
	db, err := bolt.Open(path, 0o600, nil)
	must(t, err)
	must(t, db.Update(func(tx *bolt.Tx) error {
		accounts := tx.Bucket([]byte("live")).Bucket(binary.BigEndian.AppendUint16(nil, uint16(catalog.Account)))
		k, v := accounts.Cursor().First()
		k, v = bytes.Clone(k), bytes.Clone(v)
		v[len(v)-1] ^= 1
		return accounts.Put(k, v)
	}))
	must(t, db.Close())
}

// scrubAll runs a full scrub round and returns the number of findings.
func scrubAll(t *testing.T, step func(context.Context, []byte, int) ([]byte, int, error)) (findings int) {
	t.Helper()
	for position, first := []byte(nil), true; first || position != nil; first = false {
		next, n, err := step(t.Context(), position, 100)
		must(t, err)
		position, findings = next, findings+n
	}
	return findings
}

// A running replica repairs a corrupt record over its sync connection. A master with a corrupt record
// stops and refuses to start on the same files.
func TestPair_Corruption(t *testing.T) { servertest.InVirtualTime(t, testPairCorruption) }

func testPairCorruption(t *testing.T) {
	master, replica := newPair(t)
	replica.Stop()
	corruptAccount(t, filepath.Join(replica.Settings.Dir, "base.db"))
	replica = servertest.Start(t, replica.Settings)
	if n := scrubAll(t, replica.Replica().ScrubBase); n == 0 {
		t.Fatal("the scrub found nothing")
	}
	servertest.Eventually(t, func() error {
		var s api.Status
		if err := replica.Client.Diagnostics().Status(t.Context(), &s); err != nil || s.Repaired == 0 || s.RepairedRecords != 1 || len(s.Diverged) > 0 {
			return errors.Join(err, fmt.Errorf("not repaired: %d repairs of %d records, diverged %v", s.Repaired, s.RepairedRecords, s.Diverged))
		}
		return nil
	})
	if n := scrubAll(t, replica.Replica().ScrubBase) + scrubAll(t, replica.Replica().ScrubJournal); n > 0 {
		t.Errorf("got %d findings after the repair, want 0", n)
	}
	if findings, err := replica.Client.Diagnostics().Check(t.Context()); err != nil || len(findings) > 0 {
		t.Errorf("Check after the repair: got %v, %v, want no findings", findings, err)
	}
	if n := scrubAll(t, master.Master().Scrub); n > 0 {
		t.Errorf("got %d findings on a healthy master, want 0", n)
	}
	replica.Stop()
	master.Stop()

	corruptAccount(t, filepath.Join(master.Settings.Dir, "master.db"))
	fatal := make(chan error, 1)
	env := servertest.Env()
	env.Fatal = func(err error) { fatal <- err }
	n, err := server.Open(master.Settings, env)
	must(t, err)
	if n := scrubAll(t, n.Master().Scrub); n == 0 {
		t.Fatal("the scrub of the master found nothing")
	}
	if err := <-fatal; crm.CodeOf(err) != crm.CodeCorrupt {
		t.Errorf("the master stopped with %v, want corrupt", err)
	}
	must(t, n.Close())
	n, err = server.Open(master.Settings, env)
	if err == nil {
		must(t, n.Close())
	}
	if crm.CodeOf(err) != "quarantined" {
		t.Errorf("restart on the corrupt files: got %v, want quarantined", err)
	}
}

// A killed replica leaves its latest edits in the journal's write-ahead log.
func TestCheckDir_AfterACrash(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		_, replica := newPair(t)
		replica.Stop()
		j, err := store.OpenJournal(filepath.Join(replica.Settings.Dir, "journal.db"), store.Options{})
		must(t, err)
		must(t, j.Update(func(tx *store.JournalTx) error { return tx.SetMeta("test", []byte("only in the log")) }))
		dir := cloneDir(t, replica.Settings.Dir)
		must(t, j.Close())
		if findings, err := integrity.CheckDir(t.Context(), dir, t.TempDir()); err != nil || len(findings) > 0 {
			t.Errorf("CheckDir = %v, %v, want no findings", findings, err)
		}
		must(t, os.Remove(filepath.Join(dir, "journal.db.wal1")))
		_, err = integrity.CheckDir(t.Context(), dir, t.TempDir())
		if e, ok := errors.AsType[*crm.Error](err); !ok || e.Code != crm.CodeCorrupt || !strings.HasPrefix(e.Message, "journal.db.wal1 is missing") {
			t.Errorf("without a segment of the log: got %v, want a message that names it", err)
		}
	})
}

// Findings identify the affected digest bucket.
func TestCheckDir_NamesTheBucket(t *testing.T) {
	servertest.InVirtualTime(t, testCheckDirNamesTheBucket)
}

func testCheckDirNamesTheBucket(t *testing.T) {
	_, replica := newPair(t)
	replica.Stop()
	dir := cloneDir(t, replica.Settings.Dir)
	corruptAccount(t, filepath.Join(dir, "base.db"))
	findings, err := integrity.CheckDir(t.Context(), dir, t.TempDir())
	must(t, err)
	kinds := map[string]bool{}
	for _, f := range findings {
		if f.Territory != 0 && f.Bucket != nil {
			kinds[f.Kind] = true
		}
	}
	if !kinds["base/live"] || !kinds["base/digest"] {
		t.Errorf("got findings %+v, want base/live and base/digest with a bucket", []api.Finding(findings))
	}
}

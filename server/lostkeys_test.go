package server_test

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// enterNationalID creates a contact with a national ID as soon as the node has keys, and returns its ID.
func enterNationalID(t *testing.T, r *servertest.Node, number string) string {
	t.Helper()
	servertest.Eventually(t, r.Keys().CheckCanEncrypt)
	created, err := r.Client.Records().Create(t.Context(), "contact", api.Fields{"last_name": "Silva", "national_id": number}, client.Wait(10*time.Second))
	must(t, err)
	return created.Item.ID
}

func awaitNationalID(t *testing.T, r *servertest.Node, contact, want string) {
	t.Helper()
	servertest.Eventually(t, func() error {
		if got, err := r.Client.Records().Reveal(t.Context(), "contact", contact, "national_id", "audit"); got != want {
			return errors.Join(err, fmt.Errorf("the %s reveals %q, want %q", r.Identity().Role, got, want))
		}
		return nil
	})
}

// awaitKeyHealth waits until the node's status has the given counts, and requires check to agree.
func awaitKeyHealth(t *testing.T, r *servertest.Node, unreadable, orphaned int) {
	t.Helper()
	servertest.Eventually(t, func() error {
		s, err := r.Status(t.Context())
		if err == nil && (s.UnreadableValues != unreadable || s.OrphanedValues != orphaned) {
			err = fmt.Errorf("the %s has %d unreadable and %d orphaned values, want %d and %d",
				r.Identity().Role, s.UnreadableValues, s.OrphanedValues, unreadable, orphaned)
		}
		return err
	})
	if findings, err := r.Client.Diagnostics().Check(t.Context()); err != nil || (len(findings) == 0) != (unreadable+orphaned == 0) {
		t.Fatalf("check of the %s with %d unreadable and %d orphaned values: got %v, %v", r.Identity().Role, unreadable, orphaned, findings, err)
	}
}

// stopAndLoseKeys stops a master and deletes its keys.
func stopAndLoseKeys(t *testing.T, r *servertest.Node) {
	t.Helper()
	r.Stop()
	must(t, os.Remove(r.Settings.Path(datadir.KeyringFile)))
}

// The backup has no encrypted value, but the branch does. The restored master must wait for its keys.
func TestLostKeys_BackupOlderThanFirstValue(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		ctx, s, backup := t.Context(), hq.Settings, hq.SaveSnapshot(t)
		contact := enterNationalID(t, branch, "A-1")
		exported := hq.Keys().Ring()
		stopAndLoseKeys(t, hq)
		if err := recovery.CheckKeys(ctx, s, backup, nil); crm.CodeOf(err) != recovery.CodeBackupKeysMissing {
			t.Errorf("CheckKeys without keys: got %v, want backup_keys_missing", err)
		}
		must(t, recovery.CheckKeys(ctx, s, backup, exported))
		_, err := recovery.Restore(ctx, s, backup, servertest.Env())
		must(t, err)

		hq = servertest.Start(t, s)
		awaitKeyHealth(t, hq, 1, 0)
		awaitKeyHealth(t, branch, 0, 1)
		awaitNationalID(t, branch, contact, "A-1")
		if _, err := hq.Client.Keys().Rotate(ctx, 0); crm.CodeOf(err) != fieldcrypt.CodeNoKeys || !hq.Keys().Ring().Empty() {
			t.Errorf("rotate without keys: got %v and %d keys, want keys_missing and none", err, len(hq.Keys().Ring().Roots()))
		}
		if _, err := branch.Client.Records().Patch(ctx, "contact", contact, "", api.Fields{"national_id": "A-2"}, 0); crm.CodeOf(err) != fieldcrypt.CodeNoKeys {
			t.Errorf("encrypt with a key that the masters lack: got %v, want keys_missing", err)
		}
		hq.Stop()
		if findings, err := integrity.CheckDir(ctx, s.Dir, ""); err != nil || len(findings) != 1 || findings[0].Kind != "encryption" {
			t.Errorf("CheckDir = %v, %v, want an encryption finding", findings, err)
		}

		must(t, recovery.ImportKeys(s.Dir, exported))
		hq = servertest.Start(t, s)
		awaitNationalID(t, hq, contact, "A-1")
		awaitKeyHealth(t, hq, 0, 0)
		awaitKeyHealth(t, branch, 0, 0)
		awaitNationalID(t, hq, enterNationalID(t, branch, "A-3"), "A-3")
	})
}

// The backup and the saved keys both predate a rotation, so only the branch has the newer key.
func TestLostKeys_SavedKeysOlderThanRotation(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		ctx, s := t.Context(), hq.Settings
		older := enterNationalID(t, branch, "B-1")
		backup, exported := hq.SaveSnapshot(t), hq.Keys().Ring()
		must(t, hq.Keys().Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
			return r.AddRoot(servertest.Env().Rand, time.Now())
		}))
		must(t, branch.FetchKeys(ctx, branch.UpstreamAddr()))
		newer := enterNationalID(t, branch, "B-2")
		laterBackup := hq.SaveSnapshot(t)
		stopAndLoseKeys(t, hq)
		if err := recovery.CheckKeys(ctx, s, laterBackup, exported); crm.CodeOf(err) != recovery.CodeBackupKeysMissing {
			t.Errorf("CheckKeys with keys that are too old: got %v, want backup_keys_missing", err)
		}
		_, err := recovery.Restore(ctx, s, backup, servertest.Env())
		must(t, errors.Join(err, recovery.ImportKeys(s.Dir, exported)))

		hq = servertest.Start(t, s)
		awaitKeyHealth(t, hq, 1, 0)
		awaitKeyHealth(t, branch, 0, 1)
		awaitNationalID(t, branch, newer, "B-2")
		// Entering the value again at the branch encrypts it with a key that the masters have.
		_, err = branch.Client.Records().Patch(ctx, "contact", newer, "", api.Fields{"national_id": "B-2"}, 0)
		must(t, err)
		for _, n := range []*servertest.Node{hq, branch} {
			awaitNationalID(t, n, older, "B-1")
			awaitNationalID(t, n, newer, "B-2")
			awaitKeyHealth(t, n, 0, 0)
		}
	})
}

// A master that was never restored loses its keyring. It creates new keys only on request.
func TestLostKeys_ReplacedOnRequest(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		contact := enterNationalID(t, branch, "C-1")
		stopAndLoseKeys(t, hq)
		hq = servertest.Start(t, hq.Settings)
		awaitKeyHealth(t, branch, 0, 1)
		time.Sleep(server.KeyFetchInterval) // virtual time, in which the leader would create keys
		if !hq.Keys().Ring().Empty() {
			t.Fatal("the master created keys although it has encrypted values")
		}
		_, err := hq.Client.Keys().ReplaceLost(t.Context())
		must(t, err)
		awaitNationalID(t, hq, enterNationalID(t, branch, "C-2"), "C-2")
		awaitNationalID(t, branch, contact, "C-1")
		awaitKeyHealth(t, hq, 1, 0)
	})
}

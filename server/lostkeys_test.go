package server

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

func (r *testNode) exportKeys(t *testing.T) *fieldcrypt.Ring {
	t.Helper()
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	export, err := r.api.Keys().Export(t.Context(), identity.Recipient().String())
	must(t, err)
	ring, err := keyring.ReadEscrow(strings.NewReader(export.Keys), strings.NewReader(identity.String()))
	must(t, err)
	return ring
}

func (r *testNode) saveSnapshot(t *testing.T) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "backup.db")
	_, err := SaveBackup(t.Context(), path, func(w io.Writer) error { return r.WriteSnapshot(t.Context(), w) })
	must(t, err)
	return path
}

// enterNationalID creates a contact with a national ID as soon as the node has keys, and returns its ID.
func (r *testNode) enterNationalID(t *testing.T, number string) string {
	t.Helper()
	eventually(t, r.keys.CheckCanEncrypt)
	created, err := r.api.Records().Create(t.Context(), "contact", api.Fields{"last_name": "Silva", "national_id": number}, client.Wait(10*time.Second))
	must(t, err)
	return created.Item.ID
}

func (r *testNode) awaitNationalID(t *testing.T, contact, want string) {
	t.Helper()
	eventually(t, func() error {
		if got, err := r.api.Records().Reveal(t.Context(), "contact", contact, "national_id", "audit"); got != want {
			return errors.Join(err, fmt.Errorf("the %s reveals %q, want %q", r.id.Role, got, want))
		}
		return nil
	})
}

// awaitKeyHealth waits until the node's status has the given counts, and requires check to agree.
func (r *testNode) awaitKeyHealth(t *testing.T, unreadable, orphaned int) {
	t.Helper()
	eventually(t, func() error {
		s, err := r.Status(t.Context())
		if err == nil && (s.UnreadableValues != unreadable || s.OrphanedValues != orphaned) {
			err = fmt.Errorf("the %s has %d unreadable and %d orphaned values, want %d and %d",
				r.id.Role, s.UnreadableValues, s.OrphanedValues, unreadable, orphaned)
		}
		return err
	})
	if findings, err := r.api.Diagnostics().Check(t.Context()); err != nil || (len(findings) == 0) != (unreadable+orphaned == 0) {
		t.Fatalf("check of the %s with %d unreadable and %d orphaned values: got %v, %v", r.id.Role, unreadable, orphaned, findings, err)
	}
}

// stopAndLoseKeys stops a master and deletes its keys.
func (r *testNode) stopAndLoseKeys(t *testing.T) {
	t.Helper()
	r.stop()
	must(t, os.Remove(r.settings.Path(datadir.KeyringFile)))
}

// The backup has no encrypted value, but the branch does. The restored master must wait for its keys.
func TestLostKeys_BackupOlderThanFirstValue(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		ctx, s, backup := t.Context(), hq.settings, hq.saveSnapshot(t)
		contact := branch.enterNationalID(t, "A-1")
		exported := hq.exportKeys(t)
		hq.stopAndLoseKeys(t)
		if err := recovery.CheckKeys(ctx, s, backup, nil); crm.CodeOf(err) != recovery.CodeBackupKeysMissing {
			t.Errorf("CheckKeys without keys: got %v, want backup_keys_missing", err)
		}
		must(t, recovery.CheckKeys(ctx, s, backup, exported))
		_, err := recovery.Restore(ctx, s, backup, testEnv)
		must(t, err)

		hq = startNode(t, s)
		hq.awaitKeyHealth(t, 1, 0)
		branch.awaitKeyHealth(t, 0, 1)
		branch.awaitNationalID(t, contact, "A-1")
		if _, err := hq.api.Keys().Rotate(ctx, 0); crm.CodeOf(err) != fieldcrypt.CodeNoKeys || !hq.keys.Ring().Empty() {
			t.Errorf("rotate without keys: got %v and %d keys, want keys_missing and none", err, len(hq.keys.Ring().Roots()))
		}
		if _, err := branch.api.Records().Patch(ctx, "contact", contact, "", api.Fields{"national_id": "A-2"}, 0); crm.CodeOf(err) != fieldcrypt.CodeNoKeys {
			t.Errorf("encrypt with a key that the masters lack: got %v, want keys_missing", err)
		}
		hq.stop()
		if findings, err := CheckDir(ctx, s.Dir, ""); err != nil || len(findings) != 1 || findings[0].Kind != "encryption" {
			t.Errorf("CheckDir = %v, %v, want an encryption finding", findings, err)
		}

		must(t, ImportKeys(s.Dir, exported))
		hq = startNode(t, s)
		hq.awaitNationalID(t, contact, "A-1")
		hq.awaitKeyHealth(t, 0, 0)
		branch.awaitKeyHealth(t, 0, 0)
		hq.awaitNationalID(t, branch.enterNationalID(t, "A-3"), "A-3")
	})
}

// The backup and the export both predate a rotation, so only the branch has the newer key.
func TestLostKeys_ExportOlderThanRotation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		ctx, s := t.Context(), hq.settings
		wantUnexported := func(want int) {
			t.Helper()
			if status, err := hq.Status(ctx); err != nil || status.UnexportedKeys != want {
				t.Errorf("got %d unexported keys, %v, want %d", status.UnexportedKeys, err, want)
			}
		}
		older := branch.enterNationalID(t, "B-1")
		wantUnexported(1)
		backup, exported := hq.saveSnapshot(t), hq.exportKeys(t)
		wantUnexported(0)
		must(t, hq.keys.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
			return r.AddRoot(testEnv.WithDefaults().Rand, time.Now())
		}))
		wantUnexported(1)
		must(t, branch.keySync.fetch(ctx, branch.upstreamAddr()))
		newer := branch.enterNationalID(t, "B-2")
		laterBackup := hq.saveSnapshot(t)
		hq.stopAndLoseKeys(t)
		if err := recovery.CheckKeys(ctx, s, laterBackup, exported); crm.CodeOf(err) != recovery.CodeBackupKeysMissing {
			t.Errorf("CheckKeys with an export that is too old: got %v, want backup_keys_missing", err)
		}
		_, err := recovery.Restore(ctx, s, backup, testEnv)
		must(t, errors.Join(err, ImportKeys(s.Dir, exported)))

		hq = startNode(t, s)
		wantUnexported(0)
		hq.awaitKeyHealth(t, 1, 0)
		branch.awaitKeyHealth(t, 0, 1)
		branch.awaitNationalID(t, newer, "B-2")
		// Entering the value again at the branch encrypts it with a key that the masters have.
		_, err = branch.api.Records().Patch(ctx, "contact", newer, "", api.Fields{"national_id": "B-2"}, 0)
		must(t, err)
		for _, n := range []*testNode{hq, branch} {
			n.awaitNationalID(t, older, "B-1")
			n.awaitNationalID(t, newer, "B-2")
			n.awaitKeyHealth(t, 0, 0)
		}
	})
}

// A master that was never restored loses its keyring. It creates new keys only on request.
func TestLostKeys_ReplacedOnRequest(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		contact := branch.enterNationalID(t, "C-1")
		hq.stopAndLoseKeys(t)
		hq = startNode(t, hq.settings)
		branch.awaitKeyHealth(t, 0, 1)
		time.Sleep(keyFetchInterval) // virtual time, in which the leader would create keys
		if !hq.keys.Ring().Empty() {
			t.Fatal("the master created keys although it has encrypted values")
		}
		_, err := hq.api.Keys().ReplaceLost(t.Context())
		must(t, err)
		hq.awaitNationalID(t, branch.enterNationalID(t, "C-2"), "C-2")
		branch.awaitNationalID(t, contact, "C-1")
		hq.awaitKeyHealth(t, 1, 0)
	})
}

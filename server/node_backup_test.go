package server_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// The master's entire disk is lost. Only the backup target, the private key and a replica remain.
func TestBackup_RestoresLostMaster(t *testing.T) {
	servertest.InVirtualTime(t, testBackupRestoresLostMaster)
}

func testBackupRestoresLostMaster(t *testing.T) {
	ctx := t.Context()
	hq, branch := newPair(t)
	key, err := age.GenerateX25519Identity()
	must(t, err)
	s := hq.Settings
	s.Backup.Target, s.Backup.Recipients = t.TempDir(), []string{key.Recipient().String()}
	scheduler, err := hq.NewBackupScheduler(s.Backup)
	must(t, err)
	result, err := scheduler.Backup(ctx)
	must(t, err)
	target, err := backup.Open(s.Backup, nil)
	must(t, err)

	forged := result.Manifest
	forged.Rev++
	if _, err := recovery.Unpack(ctx, target, forged, []byte(key.String()), t.TempDir(), servertest.Env()); crm.CodeOf(err) != crm.CodeCorrupt {
		t.Errorf("manifest with a later revision than the snapshot: got %v, want corrupt", err)
	}
	futureEnv := config.Env{Now: func() time.Time { return time.Now().AddDate(2, 0, 0) }}
	expiredBackup, err := recovery.Unpack(ctx, target, result.Manifest, []byte(key.String()), t.TempDir(), futureEnv)
	must(t, err)
	_, renewed, err := datadir.LoadCredentials(config.Settings{Dir: expiredBackup.Dir}, hq.Identity(), futureEnv)
	if err != nil || !renewed.ValidAt(futureEnv.Now()) {
		t.Errorf("backup with an expired certificate: %v", err)
	}
	unpacked, err := recovery.Unpack(ctx, target, result.Manifest, []byte(key.String()), t.TempDir(), servertest.Env())
	must(t, err)
	if datadir.PathExists(filepath.Join(unpacked.Dir, "seal.key")) || datadir.PathExists(filepath.Join(unpacked.Dir, "keyring")) {
		t.Error("the backup contains the key files, which would be unpacked in plaintext")
	}

	_, err = branch.Client.Records().Create(ctx, "account", api.Fields{"name": "Zenith after the backup"}, 0)
	must(t, err)
	hasZenith := func() error {
		_, err := hq.Master().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
			hits, err := r.Search("zenith", []*crm.Entity{r.Schema().Entity("account")}, 1)
			if err == nil && len(hits) == 0 {
				return &crm.Error{Code: crm.CodeNotFound, Message: "the master lacks the branch's account"}
			}
			return err
		})
		return err
	}
	servertest.Eventually(t, hasZenith)
	_, err = hq.Master().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		_, err := recovery.CompareSnapshot(unpacked.Snapshot, r)
		return err
	})
	if crm.CodeOf(err) != crm.CodeCorrupt || !strings.Contains(err.Error(), "territory") {
		t.Errorf("CompareSnapshot missed a new record: %v", err)
	}

	hq.Stop()
	must(t, os.RemoveAll(s.Dir))
	must(t, os.Mkdir(s.Dir, 0o700))
	user := cmp.Or(os.Geteuid(), 65532) // root restores on behalf of the service user
	if err := os.Chown(s.Dir, user, -1); err != nil {
		user = os.Geteuid()
	}
	must(t, unpacked.InstallIdentity(s.Dir))
	for _, name := range []string{"node.json", "ca.key"} {
		if info, err := os.Stat(s.Path(name)); err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != user {
			t.Errorf("%s does not belong to the directory's owner: %v", name, err)
		}
	}
	leftoverDir, err := os.MkdirTemp(s.Dir, recovery.UnpackPattern)
	must(t, err)
	_, err = unpacked.Restore(ctx, s, servertest.Env())
	must(t, err)
	hq = servertest.Start(t, s)
	if datadir.PathExists(leftoverDir) {
		t.Error("the files unpacked by a killed restore were not removed")
	}
	servertest.Eventually(t, hasZenith)
}

func TestBackup_StoresOptOutsWithinSecondsAndAtShutdown(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts a master and takes a backup")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, _ := newPair(t)
		key, err := age.GenerateX25519Identity()
		must(t, err)
		hq.Stop()
		s := hq.Settings
		s.Backup.Target, s.Backup.Recipients = t.TempDir(), []string{key.Recipient().String()}
		hq = servertest.Start(t, s)
		servertest.Eventually(t, hq.Master().Ready)
		_, err = hq.Client.Backups().Run(t.Context())
		must(t, err)
		countStored := func() (n int) {
			paths, err := filepath.Glob(filepath.Join(s.Backup.Target, "*.keys.age"))
			must(t, err)
			for _, path := range paths {
				f, err := os.Open(path)
				must(t, err)
				r, err := age.Decrypt(f, key)
				must(t, err)
				var saved recovery.SavedKeys
				must(t, cmp.Or(json.NewDecoder(r).Decode(&saved), f.Close()))
				n = max(n, len(saved.Revocations))
			}
			return n
		}
		wait := func() { servertest.PassTime(5 * time.Second) }
		for i, then := range []func(){wait, wait, func() { hq.Stop() }} {
			before := countStored()
			hq.Create(t, "suppression", api.Fields{"email": fmt.Sprintf("out%d@example.org", i), "reason": "bounced"})
			if then(); countStored() <= before {
				t.Errorf("opt-out %d is not in the backup target", i+1)
			}
		}
	})
}

func TestBackup_IsScheduledAtAFollower(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		trio := servertest.NewTrio(t)
		leader, i := trio.Nodes[trio.Leader()], (trio.Leader()+1)%3
		key, err := age.GenerateX25519Identity()
		must(t, err)
		trio.Nodes[i].Stop()
		trio.Settings[i].Backup.Target, trio.Settings[i].Backup.Recipients = t.TempDir(), []string{key.Recipient().String()}
		trio.Start(i)
		servertest.Eventually(t, func() error {
			if s, err := leader.Status(t.Context()); err != nil || !s.IsLeader || !s.NoBackupTarget || s.BackupAt.IsZero() {
				return fmt.Errorf("got %+v, %v, want a leader that has no target and knows of a backup", s.MasterStatus, err)
			}
			return nil
		})
	})
}

func TestBackup_IsStaleWithoutQuorum(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx, trio := t.Context(), servertest.NewTrio(t)
		i := (trio.Leader() + 1) % 3
		key, err := age.GenerateX25519Identity()
		must(t, err)
		trio.Nodes[i].Stop()
		trio.Settings[i].Backup.Target, trio.Settings[i].Backup.Recipients = t.TempDir(), []string{key.Recipient().String()}
		trio.Start(i)
		servertest.Eventually(t, trio.Nodes[i].Master().Ready)
		backups := trio.Nodes[i].Client.Backups()
		check := func(wantStale bool) {
			start := time.Now()
			result, err := backups.Run(ctx)
			must(t, err)
			download := func(w io.Writer) error { return backups.Download(ctx, w) }
			file, err := server.SaveBackup(ctx, filepath.Join(t.TempDir(), "b.db"), download)
			must(t, err)
			if took := time.Since(start); result.Stale != wantStale || file.Stale != wantStale || took > 30*time.Second {
				t.Errorf("got %+v and %+v after %v, want stale = %v within 30s", result, file, took, wantStale)
			}
		}
		check(false)
		trio.Isolate(i)
		check(true)
	})
}

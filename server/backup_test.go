package server

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/store"
)

func TestRoomForBackup(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("free space is known on Linux only")
	}
	if err := roomForBackup(t.TempDir(), 1<<61); crm.CodeOf(err) != crm.CodeDiskFull {
		t.Errorf("a backup that is larger than the disk: %v", err)
	}
}

// The master's disk is lost whole. What is left is the target, the private key, and a branch.
func TestBackup_BringsBackALostMaster(t *testing.T) {
	inVirtualTime(t, testBackupBringsBackALostMaster)
}

func testBackupBringsBackALostMaster(t *testing.T) {
	ctx := t.Context()
	hq, branch := newPair(t)
	key, err := age.GenerateX25519Identity()
	must(t, err)
	s := hq.set
	s.Backup.Target, s.Backup.Recipients = t.TempDir(), []string{key.Recipient().String()}
	scheduler, err := backup.NewScheduler(hq.backupConfig(s.Backup, backup.NewMetrics(prometheus.NewRegistry())))
	must(t, err)
	made, err := scheduler.Backup(ctx)
	must(t, err)
	target, err := backup.Open(s.Backup, nil)
	must(t, err)

	forged := made.Manifest
	forged.Rev++
	if _, err := recovery.Unpack(ctx, target, forged, []byte(key.String()), t.TempDir(), quiet); crm.CodeOf(err) != crm.CodeCorrupt {
		t.Errorf("a manifest that claims more than the snapshot holds: %v", err)
	}
	later := config.Env{Now: func() time.Time { return time.Now().AddDate(2, 0, 0) }}
	old, err := recovery.Unpack(ctx, target, made.Manifest, []byte(key.String()), t.TempDir(), later)
	must(t, err)
	if _, _, err := datadir.LoadCredentials(config.Settings{Dir: old.Dir}, hq.id, later); err != nil {
		t.Errorf("a backup that has outlived its certificate: %v", err)
	}
	u, err := recovery.Unpack(ctx, target, made.Manifest, []byte(key.String()), t.TempDir(), quiet)
	must(t, err)
	if datadir.PathExists(filepath.Join(u.Dir, "seal.key")) || datadir.PathExists(filepath.Join(u.Dir, "keyring")) {
		t.Error("the backup holds keys of sealed fields")
	}

	_, err = branch.api.Create(ctx, "account", api.Fields{"name": "Zenith after the backup"}, 0)
	must(t, err)
	hasZenith := func() error {
		_, err := hq.master.Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
			hits, err := r.Search("zenith", []*crm.Entity{r.Schema().Entity("account")}, 1)
			if err == nil && len(hits) == 0 {
				return &crm.Error{Code: crm.CodeNotFound, Message: "the master lacks the branch's account"}
			}
			return err
		})
		return err
	}
	eventually(t, hasZenith)
	_, err = hq.master.Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		_, err := recovery.CompareSnapshot(u.Snapshot, r)
		return err
	})
	if crm.CodeOf(err) != crm.CodeCorrupt || !strings.Contains(err.Error(), "territory") {
		t.Errorf("the comparison of a drill overlooks a record: %v", err)
	}

	hq.stop()
	must(t, os.RemoveAll(s.Dir))
	must(t, os.Mkdir(s.Dir, 0o700))
	user := cmp.Or(os.Geteuid(), 65532) // root restores for the user of the unit
	if err := os.Chown(s.Dir, user, -1); err != nil {
		user = os.Geteuid()
	}
	must(t, u.GiveIdentity(s.Dir))
	for _, name := range []string{"node.json", "ca.key"} {
		if info, err := os.Stat(s.Path(name)); err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != user {
			t.Errorf("%s is not of the directory's owner: %v", name, err)
		}
	}
	stray, err := os.MkdirTemp(s.Dir, recovery.UnpackPattern)
	must(t, err)
	_, err = recovery.Restore(ctx, s, u.Snapshot, quiet)
	must(t, err)
	hq = run(t, s)
	if datadir.PathExists(stray) {
		t.Error("what a killed restore had unpacked is still there")
	}
	eventually(t, hasZenith)
}

package server_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// newStoppedMaster returns the settings of a cluster's first master, which is stopped, and the path of its backup.
func newStoppedMaster(t *testing.T) (s config.Settings, backup string) {
	t.Helper()
	m := servertest.NewMaster(t)
	defer m.Stop()
	return m.Settings, m.SaveSnapshot(t)
}

func readLineage(t *testing.T, path string) (l crm.Lineage) {
	t.Helper()
	db, err := store.Open(path, store.Options{ReadOnly: true})
	must(t, err)
	err = db.View(func(tx *store.Tx) (err error) {
		l, err = tx.Lineage()
		return err
	})
	must(t, errors.Join(err, db.Close()))
	return l
}

// A restore or promotion can be interrupted after any step. Repeating the command finishes it and returns
// the original result. Starting the master also finishes it.
func TestSwap_ResumesAfterAnyStep(t *testing.T) {
	t.Parallel()
	s, backup := newStoppedMaster(t)
	original := readLineage(t, s.Path("master.db"))
	info, err := master.VerifyBackup(t.Context(), backup)
	must(t, err)
	must(t, os.WriteFile(s.Path("incoming.db"), []byte("half a copy"), 0o600))
	restoration := master.Restoration{From: backup, Size: info.Size, BackupTakenAt: info.CreatedAt}
	swap, err := recovery.StageFiles(t.Context(), s, mustIdentity(t, s.Dir), restoration, nil, servertest.Env())
	must(t, err)
	for name, resume := range map[string]func(config.Settings) (datadir.Restored, error){
		"promote": func(s config.Settings) (datadir.Restored, error) {
			return recovery.Promote(t.Context(), s, servertest.Env())
		},
		"restore": func(s config.Settings) (datadir.Restored, error) {
			return recovery.Restore(t.Context(), s, backup, servertest.Env())
		},
		"serve": func(s config.Settings) (datadir.Restored, error) {
			_, release, err := datadir.Acquire(s, servertest.Env())
			if err == nil {
				release()
			}
			return swap.Restored, err
		},
	} {
		if swap.BackupSHA256 = info.SHA256; name == "promote" {
			swap.BackupSHA256 = ""
		}
		for completed, stepCount := 0, 1; completed < stepCount; completed++ {
			t.Run(fmt.Sprint(name, " after ", completed), func(t *testing.T) {
				s := s
				s.Dir = cloneDir(t, s.Dir)
				swap := *swap
				must(t, swap.Apply(s, servertest.Env()))
				steps := swap.Steps(s)
				stepCount = len(steps) - 1 // the last step only cleans up
				for _, step := range steps[:completed] {
					must(t, step())
				}
				result, err := resume(s)
				must(t, err)
				if result.Timeline != swap.Timeline || result.Parent != original.Timeline || result.Rev != swap.Rev {
					t.Errorf("got %+v, want %+v", result, swap.Restored)
				}
				if current := readLineage(t, s.Path("master.db")); current.Timeline != swap.Timeline {
					t.Errorf("got lineage %+v, want timeline %d", current, swap.Timeline)
				}
				previousDir := s.Path(swap.PreviousDir)
				if previous := readLineage(t, filepath.Join(previousDir, "master.db")); previous.Timeline != original.Timeline {
					t.Errorf("the previous database has lineage %+v", previous)
				}
				want := []string{s.Path("raft"), filepath.Join(previousDir, "raft"), filepath.Join(previousDir, "incoming.db")}
				for _, path := range append(want, s.Path(datadir.StagingDir), s.Path(datadir.CommittedDir), s.Path("incoming.db")) {
					if datadir.PathExists(path) != slices.Contains(want, path) {
						t.Errorf("PathExists(%s) = %v, want %v", path, datadir.PathExists(path), slices.Contains(want, path))
					}
				}
			})
		}
	}
}

// Until the swap is committed, the master starts on the old files and discards the staged ones.
func TestSwap_InterruptedBeforeCommit(t *testing.T) {
	servertest.InVirtualTime(t, testSwapInterruptedBeforeCommit)
}

func testSwapInterruptedBeforeCommit(t *testing.T) {
	s, backup := newStoppedMaster(t)
	original := readLineage(t, s.Path("master.db"))
	info, err := master.VerifyBackup(t.Context(), backup)
	must(t, err)
	restoration := master.Restoration{From: backup, Size: info.Size, BackupTakenAt: info.CreatedAt}
	_, err = recovery.StageFiles(t.Context(), s, mustIdentity(t, s.Dir), restoration, nil, servertest.Env())
	must(t, err)
	m := servertest.Start(t, s)
	servertest.Eventually(t, func() error {
		_, err := m.Client.Territories().Add(t.Context(), "north", "North", 0)
		return err
	})
	m.Stop()
	if current := readLineage(t, s.Path("master.db")); current.Timeline != original.Timeline || datadir.PathExists(s.Path(datadir.StagingDir)) {
		t.Errorf("got lineage %+v, want %+v and no staging directory", current, original)
	}
}

// A master cannot be started during a restore, or restored during startup.
func TestSwap_ExcludesServe(t *testing.T) { servertest.InVirtualTime(t, testSwapExcludesServe) }

func testSwapExcludesServe(t *testing.T) {
	s, backup := newStoppedMaster(t)
	release, err := datadir.Lock("test", s.Dir)
	must(t, err)
	if _, err := server.Open(s, servertest.Env()); crm.CodeOf(err) != crm.CodeLocked {
		t.Errorf("Open while locked: got %v, want locked", err)
	}
	if _, err := recovery.Restore(t.Context(), s, backup, servertest.Env()); crm.CodeOf(err) != crm.CodeLocked {
		t.Errorf("Restore while locked: got %v, want locked", err)
	}
	release()
	if _, err := recovery.Restore(t.Context(), s, backup, servertest.Env()); err != nil {
		t.Errorf("Restore after unlocking: %v", err)
	}
}

// When root restores a master that runs as another user, all files still belong to that user.
func TestSwap_PreservesFileOwner(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: needs root")
	}
	if os.Geteuid() != 0 {
		t.Skip("only root can change file owners")
	}
	const owner = 4711
	s, backup := newStoppedMaster(t)
	walkOwners := func(visit func(path string, uid uint32) error) {
		must(t, filepath.Walk(s.Dir, func(path string, info os.FileInfo, err error) error {
			if err != nil {
				return err
			}
			return visit(path, info.Sys().(*syscall.Stat_t).Uid)
		}))
	}
	walkOwners(func(path string, _ uint32) error { return os.Lchown(path, owner, owner) })
	id := mustIdentity(t, s.Dir)
	id.Bootstrap = true // as in an identity saved before the master's first run
	must(t, datadir.WriteIdentity(s.Dir, id))
	_, err := recovery.Restore(t.Context(), s, backup, servertest.Env())
	must(t, err)
	walkOwners(func(path string, uid uint32) error {
		if uid != owner {
			t.Errorf("%s belongs to user %d", path, uid)
		}
		return nil
	})
}

// The latest commits of a master that crashed are only in its write-ahead log.
func TestPromote_KeepsTheWriteAheadLog(t *testing.T) {
	t.Parallel()
	s, _ := newStoppedMaster(t)
	db, err := store.Open(s.Path("master.db"), store.Options{WriteAheadLog: true})
	must(t, err)
	must(t, db.Update(func(tx *store.Tx) error { return tx.SetMeta("last commit", []byte("kept")) }))
	s.Dir = cloneDir(t, s.Dir)
	must(t, db.Close())

	_, err = recovery.Promote(t.Context(), s, servertest.Env())
	must(t, err)
	db, err = store.Open(s.Path("master.db"), store.Options{ReadOnly: true})
	must(t, err)
	defer db.Close()
	must(t, db.View(func(tx *store.Tx) error {
		got, err := tx.Meta("last commit")
		if string(got) != "kept" {
			t.Errorf("the promoted master has %q", got)
		}
		return err
	}))
}

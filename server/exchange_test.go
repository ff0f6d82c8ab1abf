package server

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/store"
)

// newStopped returns a cluster's first master, stopped, and a backup of it.
func newStopped(t *testing.T) (s config.Settings, backup string) {
	t.Helper()
	s = settings(t, filepath.Join(t.TempDir(), "hq"))
	s.RaftLog = "bbolt" // its files are smaller
	_, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, quiet)
	must(t, err)
	m := run(t, s)
	eventually(t, func() error {
		if mustIdentity(t, s.Dir).Bootstrap {
			return errors.New("the cluster has not begun")
		}
		return nil
	})
	backup = filepath.Join(t.TempDir(), "backup.db")
	_, err = SaveBackup(t.Context(), backup, func(w io.Writer) error { return m.writeBackup(t.Context(), w) })
	must(t, err)
	m.stop()
	return s, backup
}

func lineageIn(t *testing.T, path string) (l crm.Lineage) {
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

// A restore or promotion ends after any of its steps. The same command finishes it
// and says what it would have said; whoever starts the master finishes it too.
func TestExchange_EndsAfterAnyStep(t *testing.T) {
	t.Parallel()
	s, backup := newStopped(t)
	old := lineageIn(t, s.Path("master.db"))
	info, err := master.VerifyBackup(t.Context(), backup)
	must(t, err)
	must(t, os.WriteFile(s.Path("incoming.db"), []byte("half a copy"), 0o600))
	x, err := recovery.MakeFiles(t.Context(), s, mustIdentity(t, s.Dir), master.Restoration{From: backup, Size: info.Size, Taken: info.Taken}, quiet.WithDefaults())
	must(t, err)
	for name, again := range map[string]func(config.Settings) (datadir.Restored, error){
		"promote": func(s config.Settings) (datadir.Restored, error) { return recovery.Promote(t.Context(), s, quiet) },
		"restore": func(s config.Settings) (datadir.Restored, error) {
			return recovery.Restore(t.Context(), s, backup, quiet)
		},
		"serve": func(s config.Settings) (datadir.Restored, error) {
			_, release, err := datadir.Enter(s, quiet.WithDefaults())
			if err == nil {
				release()
			}
			return x.Restored, err
		},
	} {
		if x.Backup = info.SHA256; name == "promote" {
			x.Backup = ""
		}
		for done, all := 0, 1; done < all; done++ {
			t.Run(fmt.Sprint(name, " after ", done), func(t *testing.T) {
				s := s
				s.Dir = clone(t, s.Dir)
				x := *x
				must(t, x.Decide(s, quiet.WithDefaults()))
				steps := x.Steps(s)
				all = len(steps) - 1 // the last one only tidies up
				for _, step := range steps[:done] {
					must(t, step())
				}
				told, err := again(s)
				must(t, err)
				if told.Timeline != x.Timeline || told.Parent != old.Timeline || told.Rev != x.Rev {
					t.Errorf("it says %+v, and %+v was decided", told, x.Restored)
				}
				if now := lineageIn(t, s.Path("master.db")); now.Timeline != x.Timeline {
					t.Errorf("the master is of %+v, not of timeline %d", now, x.Timeline)
				}
				aside := s.Path(x.Aside)
				if was := lineageIn(t, filepath.Join(aside, "master.db")); was.Timeline != old.Timeline {
					t.Errorf("the old file is of %+v", was)
				}
				want := []string{s.Path("raft"), filepath.Join(aside, "raft"), filepath.Join(aside, "incoming.db")}
				for _, path := range append(want, s.Path(datadir.MakingDir), s.Path(datadir.MadeDir), s.Path("incoming.db")) {
					if datadir.PathExists(path) != slices.Contains(want, path) {
						t.Errorf("%s: %v", path, datadir.PathExists(path))
					}
				}
			})
		}
	}
}

// Until the new files are whole the old ones serve, and nothing of the new ones is
// left when they do.
func TestExchange_InterruptedBeforeItIsDecided(t *testing.T) {
	inVirtualTime(t, testExchangeInterruptedBeforeItIsDecided)
}

func testExchangeInterruptedBeforeItIsDecided(t *testing.T) {
	s, backup := newStopped(t)
	old := lineageIn(t, s.Path("master.db"))
	info, err := master.VerifyBackup(t.Context(), backup)
	must(t, err)
	_, err = recovery.MakeFiles(t.Context(), s, mustIdentity(t, s.Dir), master.Restoration{From: backup, Size: info.Size, Taken: info.Taken}, quiet.WithDefaults())
	must(t, err)
	m := run(t, s)
	eventually(t, func() error {
		_, err := m.api.Create(t.Context(), "territory", api.Fields{"code": "north", "name": "North"}, 0)
		return err
	})
	m.stop()
	if now := lineageIn(t, s.Path("master.db")); now.Timeline != old.Timeline || datadir.PathExists(s.Path(datadir.MakingDir)) {
		t.Errorf("%+v became %+v", old, now)
	}
}

// While a master is restored nobody starts it, and while it is started nobody
// restores it.
func TestExchange_ExcludesServe(t *testing.T) { inVirtualTime(t, testExchangeExcludesServe) }

func testExchangeExcludesServe(t *testing.T) {
	s, backup := newStopped(t)
	release, err := datadir.Lock("test", s.Dir)
	must(t, err)
	if _, err := Open(s, quiet); crm.CodeOf(err) != crm.CodeLocked {
		t.Errorf("opened: %v", err)
	}
	if _, err := recovery.Restore(t.Context(), s, backup, quiet); crm.CodeOf(err) != crm.CodeLocked {
		t.Errorf("restored: %v", err)
	}
	release()
	if _, err := recovery.Restore(t.Context(), s, backup, quiet); err != nil {
		t.Errorf("restored afterwards: %v", err)
	}
}

// Root restores a master that another user runs: all files stay that user's.
func TestExchange_LeavesFilesToTheirOwner(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: needs root")
	}
	if os.Geteuid() != 0 {
		t.Skip("only root can give files to others")
	}
	const owner = 4711
	s, backup := newStopped(t)
	own := func(visit func(path string, uid uint32) error) {
		must(t, filepath.Walk(s.Dir, func(path string, info os.FileInfo, err error) error {
			if err != nil {
				return err
			}
			return visit(path, info.Sys().(*syscall.Stat_t).Uid)
		}))
	}
	own(func(path string, _ uint32) error { return os.Lchown(path, owner, owner) })
	id := mustIdentity(t, s.Dir)
	id.Bootstrap = true // as it is saved before the master has run
	must(t, datadir.WriteIdentity(s.Dir, id))
	_, err := recovery.Restore(t.Context(), s, backup, quiet)
	must(t, err)
	own(func(path string, uid uint32) error {
		if uid != owner {
			t.Errorf("%s belongs to user %d", path, uid)
		}
		return nil
	})
}

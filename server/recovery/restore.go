package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Restore replaces the data of the master in s.Dir with the backup at backupPath. The master must be
// stopped, and becomes the cluster's only master. It keeps its certificates, ports and address. The
// previous files are moved to a subdirectory. File content goes to the store that s configures.
//
// If Restore is interrupted, either nothing has changed or the next process to open the node finishes the
// restore. Repeating the call also finishes it, and returns the original result.
//
// Document numbers skip ahead, except in the series of lastNumbers; see [fsm.Fork].
//
// Errors: locked if the master is running, wrong_cluster for a backup of another cluster, and the errors
// of [master.VerifyBackup] and of the store.
func Restore(ctx context.Context, s config.Settings, backupPath string, env config.Env, lastNumbers ...string) (datadir.Restored, error) {
	return restore(ctx, s, backupPath, nil, env, lastNumbers)
}

// restore restores the backup u, or only a snapshot if u is nil.
func restore(
	ctx context.Context, s config.Settings, backupPath string, u *UnpackedBackup, env config.Env, lastNumbers []string,
) (datadir.Restored, error) {
	env = env.WithDefaults()
	id, release, err := lockForRestore("restore", s, env)
	if err != nil {
		return datadir.Restored{}, err
	}
	defer release()
	b, err := master.VerifyBackup(ctx, backupPath)
	if err != nil {
		return datadir.Restored{}, err
	}
	if b.Cluster != id.Cluster {
		return datadir.Restored{}, &crm.Error{Code: syncserver.CodeWrongCluster, Op: "restore", Item: backupPath,
			Message: fmt.Sprintf("the backup belongs to cluster %s, but this master belongs to %s: "+
				"check the backup file and the data directory", b.Cluster, id.Cluster)}
	}
	if swap, err := datadir.FinishSwap(s); err != nil || swap != nil && swap.BackupSHA256 == b.SHA256 {
		return swap.Result(), err
	}
	var open backup.OpenFunc
	if u != nil {
		open = u.openFile
		if err := errors.Join(datadir.AddErased(s, u.erased), datadir.ChownExisting(s.Dir, datadir.ErasedFile)); err != nil {
			return datadir.Restored{}, err
		}
	} else {
		files, err := master.OpenBackupFiles(backupPath, b)
		if err != nil {
			return datadir.Restored{}, err
		}
		defer files.Close()
		open = files.Open
	}
	restoration := master.Restoration{From: backupPath, Size: b.Size, BackupTakenAt: b.CreatedAt, LastNumbers: lastNumbers}
	if restoration.Replaced, err = readCounters(s.Path("master.db"), id.Node); err != nil {
		// A damaged database is a reason for a restore, so it must not prevent one.
		env.Logger.Warn("cannot read which numbers the previous database issued; estimating them from the clock", "error", err)
	}
	swap, err := StageFiles(ctx, s, id, restoration, u, env)
	if err != nil {
		return datadir.Restored{}, err
	}
	// These steps only add to the node's files, so they precede the swap, and an interruption cannot skip them.
	if err = restoreFiles(ctx, s, id, open, swap); err == nil && u != nil {
		if auditErr := u.restoreAudit(s, id.Node); auditErr != nil { // a damaged log must not prevent the restore
			swap.AuditError = auditErr.Error()
		}
		err = errors.Join(importKeys(s.Dir, s.Path(datadir.StagingDir, "master.db"), u.Keys), u.restorePortalPasswords(s))
	}
	if err != nil {
		return datadir.Restored{}, errors.Join(err, os.RemoveAll(s.Path(datadir.StagingDir)))
	}
	swap.BackupSHA256 = b.SHA256
	return commitSwap(s, swap, env)
}

// readCounters is [fsm.ReadCounters] for the database at path, which may be missing.
func readCounters(path string, node crm.NodeID) (c fsm.Counters, err error) {
	if datadir.Missing(path) {
		return c, nil
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return c, err
	}
	c, err = fsm.ReadCounters(db, node)
	return c, errors.Join(err, db.Close())
}

// Promote makes the master in s.Dir the cluster's only master, using the data that it already has. It is
// meant for a nonvoter after all voters are permanently lost. Voters that are still running keep
// committing to the old timeline, and this master never receives those edits. Numbers, interruptions and errors are
// handled as in [Restore].
func Promote(ctx context.Context, s config.Settings, env config.Env, lastNumbers ...string) (datadir.Restored, error) {
	env = env.WithDefaults()
	id, release, err := lockForRestore("promote", s, env)
	if err != nil {
		return datadir.Restored{}, err
	}
	defer release()
	if swap, err := datadir.FinishSwap(s); err != nil || swap != nil && swap.BackupSHA256 == "" {
		return swap.Result(), err
	}
	path := s.Path("master.db")
	if err := checkPromotable(path); err != nil {
		return datadir.Restored{}, err
	}
	if err := absorbLog(path); err != nil {
		return datadir.Restored{}, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return datadir.Restored{}, datadir.Errorf("promote", path, "%v", err)
	}
	swap, err := StageFiles(ctx, s, id, master.Restoration{From: path, Size: info.Size(), LastNumbers: lastNumbers}, nil, env)
	if err != nil {
		return datadir.Restored{}, err
	}
	return commitSwap(s, swap, env)
}

// absorbLog moves the write-ahead log of a master that crashed into its database file, which can then be copied.
func absorbLog(path string) error {
	if datadir.Missing(store.LogPaths(path)[0]) {
		return nil
	}
	db, err := store.Open(path, store.Options{})
	if err != nil {
		return err
	}
	return db.Close()
}

// checkPromotable returns an error unless the database at path exists and contains data.
func checkPromotable(path string) error {
	if datadir.Missing(path) {
		return &crm.Error{Code: crm.CodeNotFound, Op: "promote", Item: path, Message: "this master has no data: restore a backup instead"}
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	err = db.View(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err == nil && rev == 0 {
			err = &crm.Error{Code: crm.CodeNotFound, Op: "promote", Item: path, Message: "this master has no data: restore a backup instead"}
		}
		return err
	})
	return errors.Join(err, db.Close())
}

// lockForRestore checks that s.Dir belongs to a stopped master and returns its identity. The directory
// stays locked until release is called.
func lockForRestore(op string, s config.Settings, env config.Env) (id datadir.Identity, release func(), err error) {
	if err := s.Validate(); err != nil {
		return id, nil, err
	}
	if id, err = datadir.ReadIdentity(s.Dir); err != nil {
		return id, nil, err
	}
	if id.Role != auth.RoleMaster {
		return id, nil, datadir.Errorf(op, s.Dir, "the directory belongs to a replica, "+
			"which gets its data from the masters; run this command on a master's directory")
	}
	if _, _, err := datadir.LoadCredentials(s, id, env); err != nil {
		return id, nil, err
	}
	if release, err = datadir.Lock(op, s.Dir); err != nil {
		return id, nil, err
	}
	if err := checkStopped(op, s.Path("master.db")); err != nil {
		release()
		return id, nil, err
	}
	return id, release, nil
}

// checkStopped returns an error with code locked if a process has the file open. It ignores other problems
// with the file, which is about to be moved aside.
func checkStopped(op, path string) error {
	if datadir.Missing(path) {
		return nil
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	switch {
	case err == nil:
		return db.Close()
	case crm.CodeOf(err) == crm.CodeLocked:
		return &crm.Error{Code: crm.CodeLocked, Op: op, Item: path, Message: "the master is running: stop it and all other masters first"}
	}
	return nil
}

// commitSwap replaces the master's files with the staged ones.
func commitSwap(s config.Settings, swap *datadir.Swap, env config.Env) (datadir.Restored, error) {
	if err := os.RemoveAll(s.Path(datadir.ClockFile)); err != nil { // the new timeline starts at the system's time
		return datadir.Restored{}, datadir.Errorf("restore", s.Dir, "%v", err)
	}
	if err := swap.Apply(s, env); err != nil {
		return datadir.Restored{}, fmt.Errorf("restore: %w; repeat the command", err)
	}
	swap, err := datadir.FinishSwap(s)
	return swap.Result(), err
}

// StageFiles builds the new files in [datadir.StagingDir]. It discards anything left there by an earlier
// attempt. u is nil unless they come from a backup.
func StageFiles(
	ctx context.Context, s config.Settings, id datadir.Identity, restoration master.Restoration, u *UnpackedBackup, env config.Env,
) (*datadir.Swap, error) {
	u = cmp.Or(u, &UnpackedBackup{})
	dir := s.Path(datadir.StagingDir)
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return nil, datadir.Errorf("restore", dir, "%v", err)
	}
	restoration.Dir, restoration.Node = dir, id.Node
	restoration.RaftAddress = s.Advertised().Raft
	restoration.Now, restoration.Rand = env.Now(), env.Rand
	restored, err := restoration.Run(ctx)
	if err == nil {
		err = reapplyRevocations(ctx, s, id, restored, u.revocations, env)
	}
	erased := 0
	if err == nil {
		erased, err = reapplyErasures(ctx, s, id, u, env)
	}
	if err != nil {
		return nil, errors.Join(datadir.WrapDiskFull("restore", dir, err), os.RemoveAll(dir))
	}
	return &datadir.Swap{Restored: datadir.Restored{Restored: restored, CreatedAt: restoration.BackupTakenAt, ErasedAgain: erased}}, nil
}

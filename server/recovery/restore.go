package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Restore puts the backup at from in place of what the master in s.Dir had. The
// master must be stopped and is the cluster's only one from then on; its
// certificates, ports and address stay. What was there is moved to a directory
// beside it. If Restore is interrupted either nothing has changed, or the next to
// open the node finishes it; so does the same Restore, which then returns what the
// first would have.
//
// Errors: locked if the master runs, wrong_cluster for a backup of another
// cluster, those of [master.VerifyBackup], and those of the store.
func Restore(ctx context.Context, s config.Settings, from string, env config.Env) (datadir.Restored, error) {
	env = env.WithDefaults()
	id, release, err := restorable("restore", s, env)
	if err != nil {
		return datadir.Restored{}, err
	}
	defer release()
	b, err := master.VerifyBackup(ctx, from)
	if err != nil {
		return datadir.Restored{}, err
	}
	if b.Cluster != id.Cluster {
		return datadir.Restored{}, &crm.Error{Code: syncserver.CodeWrongCluster, Op: "restore", Item: from, Message: fmt.Sprintf("the backup is of cluster %s, this master of %s: take the right file, or the right directory", b.Cluster, id.Cluster)}
	}
	if x, err := datadir.FinishExchange(s); err != nil || x != nil && x.Backup == b.SHA256 {
		return x.Result(), err
	}
	return beginAnew(ctx, s, id, master.Restoration{From: from, Size: b.Size, Taken: b.Taken}, b.SHA256, env)
}

// Promote makes the master in s.Dir the only one of its cluster, with the data
// that it has: for a master that does not vote when those that do are lost for
// good. While they live they go on deciding in the timeline that is left, and
// what they decide is lost to this one. It may be interrupted as Restore may, and
// errors are those of Restore.
func Promote(ctx context.Context, s config.Settings, env config.Env) (datadir.Restored, error) {
	env = env.WithDefaults()
	id, release, err := restorable("promote", s, env)
	if err != nil {
		return datadir.Restored{}, err
	}
	defer release()
	if x, err := datadir.FinishExchange(s); err != nil || x != nil && x.Backup == "" {
		return x.Result(), err
	}
	path := s.Path("master.db")
	if err := promotable(path); err != nil {
		return datadir.Restored{}, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return datadir.Restored{}, datadir.Errorf("promote", path, "%v", err)
	}
	return beginAnew(ctx, s, id, master.Restoration{From: path, Size: info.Size()}, "", env)
}

// promotable checks that a master's own file can be promoted.
func promotable(path string) error {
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

// restorable returns whose directory it is, if a master may begin anew there. Until
// release is called nobody else opens it.
func restorable(op string, s config.Settings, env config.Env) (id datadir.Identity, release func(), err error) {
	if err := s.Validate(); err != nil {
		return id, nil, err
	}
	if id, err = datadir.ReadIdentity(s.Dir); err != nil {
		return id, nil, err
	}
	if id.Role != auth.RoleMaster {
		return id, nil, datadir.Errorf(op, s.Dir, "the directory is of a replica, which gets its data from the masters; run this where a master was")
	}
	if _, _, err := datadir.LoadCredentials(s, id, env); err != nil {
		return id, nil, err
	}
	if release, err = datadir.Lock(op, s.Dir); err != nil {
		return id, nil, err
	}
	if err := stopped(op, s.Path("master.db")); err != nil {
		release()
		return id, nil, err
	}
	return id, release, nil
}

// stopped returns an error of code locked if a process has the file open.
// Whatever else is wrong with it, it is moved aside.
func stopped(op, path string) error {
	if datadir.Missing(path) {
		return nil
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	switch {
	case err == nil:
		return db.Close()
	case crm.CodeOf(err) == crm.CodeLocked:
		return &crm.Error{Code: crm.CodeLocked, Op: op, Item: path, Message: "the master runs: stop it first, and the other masters too"}
	}
	return nil
}

// beginAnew makes the new files and exchanges the old ones for them.
func beginAnew(ctx context.Context, s config.Settings, id datadir.Identity, o master.Restoration, backup string, env config.Env) (datadir.Restored, error) {
	x, err := MakeFiles(ctx, s, id, o, env)
	if err != nil {
		return datadir.Restored{}, err
	}
	x.Backup = backup
	if err := x.Decide(s, env); err != nil {
		return datadir.Restored{}, fmt.Errorf("restore: %w; do the same again", err)
	}
	x, err = datadir.FinishExchange(s)
	return x.Result(), err
}

// MakeFiles makes the new files in [datadir.MakingDir]. What an earlier attempt has left
// there is thrown away.
func MakeFiles(ctx context.Context, s config.Settings, id datadir.Identity, o master.Restoration, env config.Env) (*datadir.Exchange, error) {
	dir := s.Path(datadir.MakingDir)
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return nil, datadir.Errorf("restore", dir, "%v", err)
	}
	o.Dir, o.Node, o.Raft, o.LogStore = dir, id.Node, config.Advertised(s.Advertise.Raft, s.Listen.Raft), s.RaftLog
	o.Now, o.Rand = env.Now(), env.Rand
	made, err := o.Run(ctx)
	again := 0
	if err == nil {
		again, err = eraseAgain(ctx, s, id, dir, env)
	}
	if err != nil {
		return nil, errors.Join(datadir.NoRoom("restore", dir, err), os.RemoveAll(dir))
	}
	return &datadir.Exchange{Restored: datadir.Restored{Restored: made, Taken: o.Taken, Again: again}}, nil
}

package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A Restored says what a restore or a promotion made of a master's directory.
type Restored struct {
	master.Restored
	Taken time.Time `json:"taken,omitzero"`  // when the backup was; zero: there was none, as in a promotion
	Again int       `json:"erased_again"`    // persons whom the backup had still
	Aside string    `json:"aside,omitempty"` // where the files that were there before are now; "": there were none
}

// Restore puts the backup at from in place of what the master in s.Dir had. The
// master must be stopped and is the cluster's only one from then on; its
// certificates, ports and address stay. What was there is moved to a directory
// beside it. If Restore is interrupted either nothing has changed, or the next to
// open the node finishes it; so does the same Restore, which then returns what the
// first would have.
//
// Errors: locked if the master runs, wrong_cluster for a backup of another
// cluster, those of [master.VerifyBackup], and those of the store.
func Restore(ctx context.Context, s Settings, from string, env Env) (Restored, error) {
	env = env.real()
	id, release, err := restorable("restore", s, env)
	if err != nil {
		return Restored{}, err
	}
	defer release()
	b, err := master.VerifyBackup(ctx, from)
	if err != nil {
		return Restored{}, err
	}
	if b.Cluster != id.Cluster {
		return Restored{}, &crm.Error{Code: syncserver.CodeWrongCluster, Op: "restore", Item: from, Message: fmt.Sprintf("the backup is of cluster %s, this master of %s: take the right file, or the right directory", b.Cluster, id.Cluster)}
	}
	if x, err := finish(s); err != nil || x != nil && x.Backup == b.SHA256 {
		return x.told(), err
	}
	return beginAnew(ctx, s, id, master.Restoration{From: from, Size: b.Size, Taken: b.Taken}, b.SHA256, env)
}

// Promote makes the master in s.Dir the only one of its cluster, with the data
// that it has: for a master that does not vote when those that do are lost for
// good. While they live they go on deciding in the timeline that is left, and
// what they decide is lost to this one. It may be interrupted as Restore may, and
// errors are those of Restore.
func Promote(ctx context.Context, s Settings, env Env) (Restored, error) {
	env = env.real()
	id, release, err := restorable("promote", s, env)
	if err != nil {
		return Restored{}, err
	}
	defer release()
	if x, err := finish(s); err != nil || x != nil && x.Backup == "" {
		return x.told(), err
	}
	path := s.path("master.db")
	if err := promotable(path); err != nil {
		return Restored{}, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return Restored{}, dirError("promote", path, "%v", err)
	}
	return beginAnew(ctx, s, id, master.Restoration{From: path, Size: info.Size()}, "", env)
}

// promotable checks that a master's own file can be promoted.
func promotable(path string) error {
	if missing(path) {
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
func restorable(op string, s Settings, env Env) (id Identity, release func(), err error) {
	if err := s.Validate(); err != nil {
		return id, nil, err
	}
	if id, err = ReadIdentity(s.Dir); err != nil {
		return id, nil, err
	}
	if id.Role != auth.RoleMaster {
		return id, nil, dirError(op, s.Dir, "the directory is of a replica, which gets its data from the masters; run this where a master was")
	}
	if _, _, err := credentials(s, id, env); err != nil {
		return id, nil, err
	}
	if release, err = claim(op, s.Dir); err != nil {
		return id, nil, err
	}
	if err := stopped(op, s.path("master.db")); err != nil {
		release()
		return id, nil, err
	}
	return id, release, nil
}

// credentials returns the CA and the certificate of the master in s.Dir.
func credentials(s Settings, id Identity, env Env) (*auth.CA, *auth.Node, error) {
	ca, err := auth.LoadCA(s.Dir)
	if err != nil {
		return nil, nil, err
	}
	cert, err := auth.LoadNode(s.Dir, ca.Cert, env.Now())
	if err != nil {
		return nil, nil, err
	}
	return ca, cert, id.bears(cert.Identity)
}

// stopped returns an error of code locked if a process has the file open.
// Whatever else is wrong with it, it is moved aside.
func stopped(op, path string) error {
	if missing(path) {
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
func beginAnew(ctx context.Context, s Settings, id Identity, o master.Restoration, backup string, env Env) (Restored, error) {
	x, err := makeFiles(ctx, s, id, o, env)
	if err != nil {
		return Restored{}, err
	}
	x.Backup = backup
	if err := x.decide(s, env); err != nil {
		return Restored{}, fmt.Errorf("restore: %w; do the same again", err)
	}
	x, err = finish(s)
	return x.told(), err
}

// makeFiles makes the new files in makingDir. What an earlier attempt has left
// there is thrown away.
func makeFiles(ctx context.Context, s Settings, id Identity, o master.Restoration, env Env) (*exchange, error) {
	dir := s.path(makingDir)
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return nil, dirError("restore", dir, "%v", err)
	}
	o.Dir, o.Node, o.Raft, o.LogStore = dir, id.Node, advertised(s.Advertise.Raft, s.Listen.Raft), s.RaftLog
	o.Now, o.Rand = env.Now(), env.Rand
	made, err := o.Run(ctx)
	again := 0
	if err == nil {
		again, err = eraseAgain(ctx, s, id, dir, env)
	}
	if err != nil {
		return nil, errors.Join(noRoom("restore", dir, err), os.RemoveAll(dir))
	}
	return &exchange{Restored: Restored{Restored: made, Taken: o.Taken, Again: again}}, nil
}

package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// A master's files are exchanged for others whole or not at all, whenever the
// process or the machine ends.
//
// Simple version: the new files are made in the directory restoring, which is
// renamed to restored when they are whole. Before that moment the old files
// serve; after it whoever opens the node puts the new ones in place first. What
// complicates it is that the old files are kept, so there are many steps. Which
// are left to do is read off the directory, so that they can end after any.
const (
	makingDir = "restoring"
	madeDir   = "restored"
	noteName  = "exchange.json" // in madeDir: an exchange
)

// An exchange is one that has been decided on.
type exchange struct {
	Restored        // Aside is only the name in the node's directory, until all is done
	Backup   string `json:"backup,omitempty"` // SHA-256 of the database of the backup; "": a promotion
}

// told is what to tell of an exchange, nothing if there was none.
func (x *exchange) told() Restored {
	if x == nil {
		return Restored{}
	}
	return x.Restored
}

// decide makes the files in makingDir those that the node has from now on.
func (x *exchange) decide(s Settings, env Env) error {
	x.Aside = "before-" + env.Now().UTC().Format("20060102-150405")
	for exists(s.path(x.Aside)) {
		x.Aside += "+"
	}
	note, err := json.Marshal(x)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(s.path(makingDir, noteName), note, 0o600); err != nil {
		return err
	}
	if err := errors.Join(belong(s, makingDir), atomicfile.SyncDir(s.path(makingDir, "raft"))); err != nil {
		return err
	}
	return errors.Join(os.Rename(s.path(makingDir), s.path(madeDir)), atomicfile.SyncDir(s.Dir))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// steps are what is left to do of the exchange that was decided on in s.Dir, in
// order. They may end after any: then steps returns the rest. The files of the
// node's identity stay.
func (x *exchange) steps(s Settings) (steps []func() error) {
	step := func(do func() error) { steps = append(steps, do) }
	put := func(from, to string) { step(func() error { return os.Rename(from, to) }) }
	step(func() error { return errors.Join(os.MkdirAll(s.path(x.Aside), 0o700), belong(s, x.Aside)) })
	for _, name := range []string{"distrusted", "incoming.db"} { // there are no new ones
		if exists(s.path(name)) {
			put(s.path(name), s.path(x.Aside, name))
		}
	}
	for _, name := range []string{"raft", "master.db"} {
		if !exists(s.path(madeDir, name)) {
			continue // it is in place
		}
		if exists(s.path(name)) {
			put(s.path(name), s.path(x.Aside, name))
		}
		put(s.path(madeDir, name), s.path(name))
	}
	step(func() error { return errors.Join(atomicfile.SyncDir(s.path(x.Aside)), atomicfile.SyncDir(s.Dir)) })
	step(func() error { return begun(s) })
	step(func() error { return os.Rename(s.path(madeDir), s.path(makingDir)) })
	step(func() error { return errors.Join(os.RemoveAll(s.path(makingDir)), atomicfile.SyncDir(s.Dir)) })
	return steps
}

// begun notes that the node has a cluster to go on with.
func begun(s Settings) error {
	id, err := ReadIdentity(s.Dir)
	if err != nil || !id.Bootstrap {
		return err
	}
	id.Bootstrap = false
	return errors.Join(writeIdentity(s.Dir, id), belong(s, "node.json"))
}

// belong gives what is under the name in s.Dir to whom the directory belongs: root
// may restore what another user runs.
func belong(s Settings, name string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	dir, err := os.Stat(s.Dir)
	if err != nil {
		return err
	}
	owner := dir.Sys().(*syscall.Stat_t)
	return filepath.WalkDir(s.path(name), func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}

// belongIfThere is belong for those of the files that exist.
func belongIfThere(dir string, names ...string) (err error) {
	for _, name := range names {
		if s := (Settings{Dir: dir}); exists(s.path(name)) {
			err = errors.Join(err, belong(s, name))
		}
	}
	return err
}

// finish puts the files in place that a restore or promotion has decided on. It
// returns nil if there are none.
func finish(s Settings) (*exchange, error) {
	if !exists(s.path(madeDir)) {
		return nil, nil
	}
	x := new(exchange)
	note, err := os.ReadFile(s.path(madeDir, noteName))
	if err == nil {
		err = json.Unmarshal(note, x)
	}
	if err != nil {
		return nil, fmt.Errorf("read what %s holds: %w", s.path(madeDir), err)
	}
	for _, step := range x.steps(s) {
		if err := step(); err != nil {
			return nil, fmt.Errorf("put the restored files of %s in place: %w; do the same again to go on", s.Dir, err)
		}
	}
	if x.Aside = s.path(x.Aside); os.Remove(x.Aside) == nil { // it is empty: there was nothing before
		x.Aside = ""
	}
	return x, nil
}

// enter returns whose directory it is, once what a restore or promotion that was
// interrupted has left of a master there is seen to. Until release is called nobody
// else opens the master.
func enter(s Settings, env Env) (id Identity, release func(), err error) {
	if id, err = ReadIdentity(s.Dir); err != nil || id.Role != auth.RoleMaster {
		return id, func() {}, err
	}
	if release, err = claim("open node", s.Dir); err != nil {
		return id, nil, err
	}
	x, err := finish(s)
	if err == nil {
		err = os.RemoveAll(s.path(makingDir))
	}
	if err != nil {
		release()
		return id, nil, err
	}
	if x != nil {
		id.Bootstrap = false
		env.Logger.Warn("a restore or promotion that was interrupted is finished: this master is the only one", "timeline", x.Timeline, "left", x.Parent, "rev", x.Rev, "removed", x.Removed, "old_files", x.Aside)
	}
	return id, release, nil
}

// claim keeps others from opening the node, restoring or promoting it until
// release is called. The error is of code locked if one of them is at work.
func claim(op, dir string) (release func(), err error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, dirError(op, dir, "%v", err)
	}
	if err := syscall.Flock(int(d.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(&crm.Error{Code: crm.CodeLocked, Op: op, Item: dir, Message: "the node is being started, restored or promoted by another process; wait until that has ended", Err: err}, d.Close())
	}
	return func() { d.Close() }, nil
}

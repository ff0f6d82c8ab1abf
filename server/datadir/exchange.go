package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
)

// A master's files are replaced atomically, even if the process or the machine stops.
//
// The new files are built in MakingDir, which is renamed to MadeDir when they are complete. Until
// then the old files are valid. Afterwards, whoever opens the node first puts the new files in place.
// That takes several steps because the old files are kept; the state of the directory shows which remain.
const (
	MakingDir = "restoring"
	MadeDir   = "restored"
	noteName  = "exchange.json" // in MadeDir: an exchange
)

// An Exchange is one that has been decided on.
type Exchange struct {
	Restored        // Aside is only the name in the node's directory, until all is done
	Backup   string `json:"backup,omitempty"` // SHA-256 of the database of the backup; "": a promotion
}

// Result is what to tell of an exchange, nothing if there was none.
func (x *Exchange) Result() Restored {
	if x == nil {
		return Restored{}
	}
	return x.Restored
}

// Decide makes the files in MakingDir those that the node has from now on.
func (x *Exchange) Decide(s config.Settings, env config.Env) error {
	x.Aside = "before-" + env.Now().UTC().Format("20060102-150405")
	for PathExists(s.Path(x.Aside)) {
		x.Aside += "+"
	}
	note, err := json.Marshal(x)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(s.Path(MakingDir, noteName), note, 0o600); err != nil {
		return err
	}
	if err := errors.Join(Chown(s, MakingDir), atomicfile.SyncDir(s.Path(MakingDir, "raft"))); err != nil {
		return err
	}
	return errors.Join(os.Rename(s.Path(MakingDir), s.Path(MadeDir)), atomicfile.SyncDir(s.Dir))
}

// Steps are what is left to do of the exchange that was decided on in s.Dir, in
// order. They may end after any: then steps returns the rest. The files of the
// node's identity stay.
func (x *Exchange) Steps(s config.Settings) (steps []func() error) {
	step := func(do func() error) { steps = append(steps, do) }
	put := func(from, to string) { step(func() error { return os.Rename(from, to) }) }
	step(func() error { return errors.Join(os.MkdirAll(s.Path(x.Aside), 0o700), Chown(s, x.Aside)) })
	for _, name := range []string{"distrusted", "incoming.db"} { // there are no new ones
		if PathExists(s.Path(name)) {
			put(s.Path(name), s.Path(x.Aside, name))
		}
	}
	for _, name := range []string{"raft", "master.db"} {
		if !PathExists(s.Path(MadeDir, name)) {
			continue // it is in place
		}
		if PathExists(s.Path(name)) {
			put(s.Path(name), s.Path(x.Aside, name))
		}
		put(s.Path(MadeDir, name), s.Path(name))
	}
	step(func() error { return errors.Join(atomicfile.SyncDir(s.Path(x.Aside)), atomicfile.SyncDir(s.Dir)) })
	step(func() error { return begun(s) })
	step(func() error { return os.Rename(s.Path(MadeDir), s.Path(MakingDir)) })
	step(func() error { return errors.Join(os.RemoveAll(s.Path(MakingDir)), atomicfile.SyncDir(s.Dir)) })
	return steps
}

// begun notes that the node has a cluster to go on with.
func begun(s config.Settings) error {
	id, err := ReadIdentity(s.Dir)
	if err != nil || !id.Bootstrap {
		return err
	}
	id.Bootstrap = false
	return errors.Join(WriteIdentity(s.Dir, id), Chown(s, "node.json"))
}

// FinishExchange puts the files in place that a restore or promotion has decided on. It
// returns nil if there are none.
func FinishExchange(s config.Settings) (*Exchange, error) {
	if !PathExists(s.Path(MadeDir)) {
		return nil, nil
	}
	x := new(Exchange)
	note, err := os.ReadFile(s.Path(MadeDir, noteName))
	if err == nil {
		err = json.Unmarshal(note, x)
	}
	if err != nil {
		return nil, fmt.Errorf("read what %s holds: %w", s.Path(MadeDir), err)
	}
	for _, step := range x.Steps(s) {
		if err := step(); err != nil {
			return nil, fmt.Errorf("put the restored files of %s in place: %w; do the same again to go on", s.Dir, err)
		}
	}
	if x.Aside = s.Path(x.Aside); os.Remove(x.Aside) == nil { // it is empty: there was nothing before
		x.Aside = ""
	}
	return x, nil
}

// Enter returns whose directory it is, once what a restore or promotion that was
// interrupted has left of a master there is seen to. Until release is called nobody
// else opens the master.
func Enter(s config.Settings, env config.Env) (id Identity, release func(), err error) {
	if id, err = ReadIdentity(s.Dir); err != nil || id.Role != auth.RoleMaster {
		return id, func() {}, err
	}
	if release, err = Lock("open node", s.Dir); err != nil {
		return id, nil, err
	}
	x, err := FinishExchange(s)
	if err == nil {
		err = os.RemoveAll(s.Path(MakingDir))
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

// A Restored says what a restore or a promotion made of a master's directory.
type Restored struct {
	master.Restored
	Taken time.Time `json:"taken,omitzero"`  // when the backup was; zero: there was none, as in a promotion
	Again int       `json:"erased_again"`    // persons whom the backup had still
	Aside string    `json:"aside,omitempty"` // where the files that were there before are now; "": there were none
}

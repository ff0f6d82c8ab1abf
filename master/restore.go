package master

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
)

// A Restoration describes a disaster recovery. It creates the files of a single master from a backup or
// from a stopped master's database.
type Restoration struct {
	From          string // path of a backup, or of a stopped master's master.db
	Size          int64  // size in bytes of the database at the start of From
	Dir           string // where master.db and raft/ are created; must be empty
	Node          crm.NodeID
	RaftAddress   string       // host:port at which other masters reach the node
	BackupTakenAt time.Time    // when the backup was taken; zero if From is not a backup
	Replaced      fsm.Counters // of the database that the new one replaces; zero if it is lost
	LastNumbers   []string     // see fsm.Fork
	Now           time.Time
	Rand          io.Reader
}

// Run creates the files. They start a new timeline with the node as its only master. The first revision
// removes the other masters, whose files belong to the abandoned timeline. It also invalidates every open
// join token, because any use of a token after the backup is no longer on record. If Run fails, discard
// the directory.
func (r Restoration) Run(ctx context.Context) (fsm.Restored, error) {
	path := filepath.Join(r.Dir, "master.db")
	if err := r.copyDatabase(ctx, path); err != nil {
		return fsm.Restored{}, fmt.Errorf("restore: copy the database: %w", err)
	}
	db, err := store.Open(path, store.Options{})
	if err != nil {
		return fsm.Restored{}, err
	}
	voter := raft.Server{Suffrage: raft.Voter, ID: raftnode.ServerID(r.Node), Address: raft.ServerAddress(r.RaftAddress)}
	fork := fsm.Fork{Node: r.Node, Voter: voter, BackupTakenAt: r.BackupTakenAt, Replaced: r.Replaced,
		LastNumbers: r.LastNumbers, Now: r.Now, Rand: r.Rand}
	var result fsm.Restored
	var at fsm.Position
	err = db.Update(func(tx *store.Tx) (err error) {
		if result, err = fork.Apply(tx); err != nil {
			return err
		}
		at, err = fsm.ReadApplied(tx)
		return err
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return result, fmt.Errorf("restore: start a new timeline: %w", err)
	}
	if err := raftnode.CreateLog(r.Dir, at.Term); err != nil {
		return result, fmt.Errorf("restore: create the raft log: %w", err)
	}
	return result, nil
}

func (r Restoration) copyDatabase(ctx context.Context, path string) error {
	in, err := os.Open(r.From)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyN(&ctxWriter{ctx: ctx, w: out}, in, r.Size)
	return errors.Join(err, out.Sync(), out.Close())
}

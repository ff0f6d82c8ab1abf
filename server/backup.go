package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

// backupWork is where a master assembles a backup, in its directory.
const backupWork = "backing-up"

// openBackups makes the scheduler of a master whose settings name a target.
func (n *Node) openBackups() (err error) {
	metrics := backup.NewMetrics(n.registry)
	if err := removeStraySnapshots(n.set); err != nil { // root's, perhaps: no reason to stay down
		n.log().Warn("a snapshot in clear is left in the node's directory; remove it", "error", err)
	}
	if n.set.Backup.Target == "" {
		return nil
	}
	n.backups, err = backup.NewScheduler(n.backupConfig(n.set.Backup, metrics))
	return err
}

// removeStraySnapshots removes what a backup or restore has left that was killed: no erasure would reach it.
func removeStraySnapshots(s config.Settings) error {
	stray, err := fs.Glob(os.DirFS(s.Dir), recovery.UnpackPattern)
	for _, name := range append(stray, backupWork) {
		err = errors.Join(err, os.RemoveAll(s.Path(name)))
	}
	return err
}

func (n *Node) backupConfig(s backup.Settings, metrics *backup.Metrics) backup.Config {
	return backup.Config{
		Settings: s, Allowed: config.Prefixes(n.set.EgressAllow), Cluster: n.id.Cluster, Node: n.id.Node, Work: n.set.Path(backupWork),
		Ready: n.master.Ready, Take: n.takeBackup, Now: n.env.Now, Logger: n.log(), Metrics: metrics,
		Timeline: func() uint64 { return n.master.Status().Timeline },
	}
}

func (n *Node) takeBackup(ctx context.Context, dir string) (backup.Snapshot, error) {
	if err := roomForBackup(n.set.Dir, n.master.Status().Store.Bytes); err != nil {
		return backup.Snapshot{}, err
	}
	if err := datadir.CopyIdentity(n.set.Dir, dir); err != nil {
		return backup.Snapshot{}, datadir.NoRoom("back up", dir, err)
	}
	b, err := SaveBackup(ctx, filepath.Join(dir, recovery.SnapshotFile), func(w io.Writer) error { return n.writeBackup(ctx, w) })
	return backup.Snapshot{
		Position: backupset.Position{Cluster: b.Cluster, Timeline: b.Timeline, Rev: b.Rev, RaftIndex: b.RaftIndex, Taken: b.Taken, State: b.State},
		Announce: func(ctx context.Context) error { return n.master.Announce(ctx, b) },
	}, err
}

// roomForBackup refuses a backup of a database of so many bytes that could fill the disk under Raft's log.
// Masters have disks alike, and each would try after the other: all would stop.
func roomForBackup(dir string, database int64) error {
	const spare = 128 << 20 // for what is decided meanwhile
	need := 2*database + spare
	if free, err := jobs.FreeBytes(dir); err != nil || free >= need {
		return err
	}
	return &crm.Error{Code: crm.CodeDiskFull, Op: "back up", Item: dir,
		Message: fmt.Sprintf("it takes %d MiB free on the master's disk; make room, and meanwhile run `tradepost snapshot save` on another machine", need>>20)}
}

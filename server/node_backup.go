package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/revocation"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// backupWorkDir is the subdirectory of the data directory in which a master assembles a backup.
const backupWorkDir = "backing-up"

// openBackups creates the backup scheduler if the master's settings specify a target.
func (n *Node) openBackups() (err error) {
	registry := n.registry
	if n.env.Hosted { // these metrics name the provider's target, so the host reports the age of backups instead
		registry = prometheus.NewRegistry()
	}
	metrics := backup.NewMetrics(registry)
	if err := removeLeftoverSnapshots(n.settings); err != nil { // the files may belong to root, which should not prevent startup
		n.log().Warn("failed to remove an unencrypted snapshot from the data directory; remove it manually", "error", err)
	}
	if n.settings.Backup.Target == "" {
		return nil
	}
	n.backups, err = backup.NewScheduler(n.backupConfig(n.settings.Backup, metrics))
	if err == nil && !n.env.Hosted { // only the provider can repair its target
		n.problems.add(n.backupProblem)
	}
	return err
}

func (n *Node) backupProblem() *api.NodeProblem {
	if !n.backups.KeysOverdue() {
		return nil
	}
	return &api.NodeProblem{Code: backup.CodeTarget,
		Message: "Recent revocations, erasures or keys cannot be stored in the backup target, so a restore could lose them",
		Remedy:  "Run `tradepost backup list` to see the cause. The master retries every few seconds."}
}

// runBackups takes the scheduled backups. A hosted node is often opened just for that, so it must not miss the first
// attempt by not being ready.
func (n *Node) runBackups(ctx context.Context) error {
	if h := (Hosted{n}); n.env.Hosted && !n.id.Bootstrap && h.Masters() == 1 {
		_ = h.AwaitReady(ctx) // the scheduler checks again
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wg.Go(func() { n.backupWatch.run(ctx, n.master, n.log()) })
	return n.backups.Run(ctx)
}

// removeLeftoverSnapshots removes the unencrypted snapshots left behind by a killed backup or restore.
// They would otherwise keep the data of persons who are erased later.
func removeLeftoverSnapshots(s config.Settings) error {
	leftoverNames, err := fs.Glob(os.DirFS(s.Dir), recovery.UnpackPattern)
	for _, name := range append(leftoverNames, backupWorkDir) {
		err = errors.Join(err, os.RemoveAll(s.Path(name)))
	}
	return err
}

func (n *Node) backupConfig(s backup.Settings, metrics *backup.Metrics) backup.Config {
	return backup.Config{
		Settings: s, AllowedNetworks: n.configuredNetworks(), Cluster: n.id.Cluster, Node: n.id.Node, WorkDir: n.settings.Path(backupWorkDir),
		Keys: backupKeys{n}, CheckReady: backupKeys{n}.checkReady, TakeSnapshot: n.takeBackup, Now: n.env.Now, Logger: n.log(), Metrics: metrics,
		Timeline:     func() uint64 { return n.master.Status().Timeline },
		RequiredRev:  func() crm.Rev { return n.backupWatch.requiredRev(n.master.Leading(), n.env.Now()) },
		OpenFile:     n.blobs.OpenForBackup,
		CreateTarget: n.env.Hosted && filepath.Ext(filepath.Base(s.Target)) == "."+n.id.Cluster, // NAME.CLUSTER in the host's target
	}
}

// backupKeys implements [backup.KeySource].
type backupKeys struct{ node *Node }

func (k backupKeys) RecoveryKey() string { return k.node.keys.Ring().RecoveryKey().Public }

func (k backupKeys) Version() uint64 {
	if k.node.keys.Ring().Empty() {
		return 0
	}
	return k.node.keys.Fingerprint() + k.node.keySync.erasures.Load() + k.node.backupWatch.savedRev.Load()
}

func (k backupKeys) Encode() ([]byte, error) {
	ring := k.node.keys.Ring()
	erased, err := datadir.ReadErased(k.node.settings)
	if err != nil {
		return nil, err
	}
	saved := recovery.SavedKeys{Keyring: ring.Encode(), Erased: erased}
	_, err = k.node.master.Read(context.Background(), app.Local, func(r *store.Reader) (err error) {
		if saved.Searches, err = privacy.OpenSearches(r); err != nil {
			return err
		}
		saved.Revocations, err = revocation.StatementsAfter(r.Scan(r.Schema().EntityByID(crm.EntityRevocation)), 0)
		return err
	})
	if err != nil {
		return nil, err
	}
	return json.Marshal(saved)
}

// flush stores the pending changes after the node's background tasks have ended, and with them all writes.
func (k backupKeys) flush(ctx context.Context) {
	n, ctx := k.node, context.WithoutCancel(ctx)
	_, err := n.master.Read(ctx, app.Local, n.backupWatch.readSaved) // the watch ends before the last requests do
	if err = errors.Join(err, n.backups.FlushKeys(ctx)); err != nil {
		n.log().Warn("failed to store recent revocations, erasures or keys in the backup target; will retry at the next start",
			"error", err)
	}
}

// checkReady gives a new master time to get the keys. One that has lost them must still back up its records.
func (k backupKeys) checkReady() error {
	if n := k.node; n.keys.Ring().Empty() && n.env.Now().Sub(n.keySync.openedAt).Abs() < time.Minute {
		return n.keys.CheckCanEncrypt()
	}
	return k.node.master.Ready()
}

func backUpAudit(log *audit.Log, path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return datadir.WrapDiskFull("back up", path, errors.Join(log.Backup(f), f.Close()))
}

func (n *Node) takeBackup(ctx context.Context, dir string) (backup.Snapshot, error) {
	size := n.master.Status().Store.Bytes
	if n.audit != nil {
		size += n.audit.Bytes() + n.auditArchive.Bytes()
	}
	if err := checkBackupSpace(n.settings.Dir, size); err != nil {
		return backup.Snapshot{}, err
	}
	if err := datadir.CopyIdentity(n.settings.Dir, dir); err != nil {
		return backup.Snapshot{}, datadir.WrapDiskFull("back up", dir, err)
	}
	if err := recovery.SavePortalPasswords(n.settings, dir, n.log()); err != nil {
		return backup.Snapshot{}, err
	}
	if err := recovery.SaveSchedule(n.settings.Backup, dir); err != nil {
		return backup.Snapshot{}, err
	}
	var files []blob.ID
	var lineage crm.Lineage
	content := master.BackupContent{
		List: func(tx *store.Tx) (_ []blob.ID, err error) {
			if lineage, err = tx.Lineage(); err != nil {
				return nil, err
			}
			files, err = holdFiles(ctx, n.blobs, tx)
			return files, err
		},
		// The target stores each file once, outside the archives.
		Open: func(context.Context, blob.ID) (io.ReadCloser, error) { return nil, fs.ErrNotExist },
	}
	b, err := SaveBackup(ctx, filepath.Join(dir, recovery.SnapshotFile), func(w io.Writer) error {
		_, err := n.master.Backup(ctx, w, content)
		return err
	})
	if err == nil && n.audit != nil {
		err = backUpAudit(n.audit, filepath.Join(dir, recovery.AuditFile))
	}
	return backup.Snapshot{
		Files: files,
		Forks: lineage.Forks,
		Position: backupset.Position{
			Cluster:   b.Cluster,
			Timeline:  b.Timeline,
			Rev:       b.Rev,
			RaftIndex: b.RaftIndex,
			CreatedAt: b.CreatedAt,
			Stale:     b.Stale,
			StateHash: b.StateHash,
		},
		Announce: func(ctx context.Context) error { return n.master.AnnounceBackup(ctx, b) },
	}, err
}

// checkBackupSpace rejects a backup that could fill the disk that holds the Raft log. Masters have similar
// disks and attempt a backup one after another, so without this check every master could run out of space.
func checkBackupSpace(dir string, databaseBytes int64) error {
	const headroom = 128 << 20 // for edits committed during the backup
	requiredBytes := 2*databaseBytes + headroom
	if free, err := platform.FreeBytes(dir); err != nil || free >= requiredBytes {
		return err
	}
	message := fmt.Sprintf("a backup needs %d MiB of free space on the master's disk; "+
		"free up space, and until then run `tradepost backup run FILE` on another machine",
		requiredBytes>>20)
	return &crm.Error{Code: crm.CodeDiskFull, Op: "back up", Item: dir, Message: message}
}

// WriteSnapshot writes a master's database and file content to w; see [master.Master.Backup].
func (n *Node) WriteSnapshot(ctx context.Context, w io.Writer) error {
	ctx, release := context.WithCancel(ctx)
	defer release()
	list := func(tx *store.Tx) ([]blob.ID, error) { return holdFiles(ctx, n.blobs, tx) }
	_, err := n.master.Backup(ctx, w, master.BackupContent{List: list, Open: n.blobs.OpenForBackup})
	return err
}

// holdFiles returns the content that a database needs, and keeps it from being collected until ctx ends.
func holdFiles(ctx context.Context, blobs *blobsync.Replicator, tx *store.Tx) ([]blob.ID, error) {
	files, err := recovery.NeededFiles(tx)
	owners := make([]crm.RecordID, len(files))
	for i, id := range files {
		owners[i] = id.Owner
	}
	context.AfterFunc(ctx, blobs.Hold(owners...))
	return files, err
}

func (n *Node) announceBackup(ctx context.Context, info api.BackupInfo) error {
	return n.master.AnnounceBackup(ctx, master.BackupInfo(info))
}

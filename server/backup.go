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
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/master"
)

const (
	snapshotName = "snapshot.db" // in a backup
	backupWork   = "backing-up"  // in a master's directory
	unpackedDir  = "tradepost-unpacked-*"
)

// identityFiles, with node.json, make a directory that of a master whom the branches trust. The keys
// of sealed fields are not among them: an erasure destroys keys, and could not in old backups.
var identityFiles = []string{"ca.crt", "ca.key", "node.crt", "node.key", "gossip.key", "tokens.json", "admin.token", erasedName}

func (s *Settings) validateBackup() error {
	if err := s.Backup.Validate(); err != nil {
		return badSetting("backup", "%v", err)
	}
	return nil
}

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
func removeStraySnapshots(s Settings) error {
	stray, err := fs.Glob(os.DirFS(s.Dir), unpackedDir)
	for _, name := range append(stray, backupWork) {
		err = errors.Join(err, os.RemoveAll(s.path(name)))
	}
	return err
}

func (n *Node) backupConfig(s backup.Settings, metrics *backup.Metrics) backup.Config {
	return backup.Config{
		Settings: s, Allowed: ranges(n.set.EgressAllow), Cluster: n.id.Cluster, Node: n.id.Node, Work: n.set.path(backupWork),
		Ready: n.master.Ready, Take: n.takeBackup, Now: n.env.Now, Logger: n.log(), Metrics: metrics,
		Timeline: func() uint64 { return n.master.Status().Timeline },
	}
}

func (n *Node) takeBackup(ctx context.Context, dir string) (backup.Snapshot, error) {
	if err := roomForBackup(n.set.Dir, n.master.Status().Store.Bytes); err != nil {
		return backup.Snapshot{}, err
	}
	if err := copyIdentity(n.set.Dir, dir); err != nil {
		return backup.Snapshot{}, noRoom("back up", dir, err)
	}
	b, err := SaveBackup(ctx, filepath.Join(dir, snapshotName), func(w io.Writer) error { return n.writeBackup(ctx, w) })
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

// copyIdentity keeps a list of erased persons that is there already: it is the newer one.
func copyIdentity(from, to string) error {
	id, err := ReadIdentity(from)
	if err != nil {
		return err
	}
	for _, name := range identityFiles {
		b, err := os.ReadFile(filepath.Join(from, name))
		if errors.Is(err, fs.ErrNotExist) || name == erasedName && exists(filepath.Join(to, name)) {
			continue
		}
		if err == nil {
			err = atomicfile.Write(filepath.Join(to, name), b, 0o600)
		}
		if err != nil {
			return err
		}
	}
	id.Bootstrap = false // else the copy would begin an empty cluster
	return writeIdentity(to, id)
}

// An Unpacked is a backup that was fetched, decrypted and checked whole. It lies in clear in a
// temporary directory until Close.
type Unpacked struct {
	Dir      string // holds the identity of the master that made it
	Snapshot string // path of the file for [Restore]
}

// Unpack fetches a backup into a new directory below parent; "" means the system's temporary one.
// Errors are those of [backup.Target.Fetch] and [master.VerifyBackup], and leave nothing behind.
func Unpack(ctx context.Context, from *backup.Target, m backupset.Manifest, identities []byte, parent string, env Env) (*Unpacked, error) {
	const op = "unpack backup"
	if parent == "" {
		parent = os.TempDir()
	}
	if err := makeDir(parent); err != nil {
		return nil, dirError(op, parent, "%v", err)
	}
	dir, err := os.MkdirTemp(parent, unpackedDir)
	if err != nil {
		return nil, dirError(op, parent, "%v", err)
	}
	u := &Unpacked{Dir: dir, Snapshot: filepath.Join(dir, snapshotName)}
	if err = from.Fetch(ctx, m, identities, dir); err == nil {
		err = u.check(ctx, m, env.real())
	}
	if err != nil {
		return nil, errors.Join(noRoom(op, parent, err), u.Close())
	}
	return u, nil
}

func (u *Unpacked) check(ctx context.Context, m backupset.Manifest, env Env) error {
	b, err := master.VerifyBackup(ctx, u.Snapshot)
	if err != nil {
		return err
	}
	if b.Cluster != m.Cluster || b.Rev != m.Rev || b.State != m.State {
		return &crm.Error{Code: crm.CodeCorrupt, Op: "read backup", Item: m.Name, Message: "it holds another snapshot than its manifest says; take another backup, and find out who writes to the target"}
	}
	return u.renew(b, env)
}

// renew signs the master's certificate anew if the backup has outlived it.
func (u *Unpacked) renew(b master.BackupInfo, env Env) error {
	ca, err := auth.LoadCA(u.Dir)
	if err != nil {
		return err
	}
	if _, err := auth.LoadNode(u.Dir, ca.Cert, env.Now()); auth.CodeOf(err) != auth.CodeCertExpired {
		return err
	}
	cert, err := auth.LoadNode(u.Dir, ca.Cert, b.Taken)
	if err != nil {
		return err
	}
	csr, err := auth.NewRequest(cert.Key)
	if err != nil {
		return err
	}
	der, err := ca.Sign(csr, cert.Identity, env.Now(), auth.NodeCertTTL)
	if err != nil {
		return err
	}
	if cert, err = auth.NewNode(der, cert.Key); err != nil {
		return err
	}
	return auth.WriteNode(u.Dir, cert)
}

// GiveIdentity makes dir, which holds no node, that of the master that made the backup.
func (u *Unpacked) GiveIdentity(dir string) error {
	if err := prepareDir("restore", dir); err != nil {
		return err
	}
	if err := copyIdentity(u.Dir, dir); err != nil {
		return err
	}
	return belongIfThere(dir, append([]string{"node.json"}, identityFiles...)...)
}

// Close removes the files.
func (u *Unpacked) Close() error { return os.RemoveAll(u.Dir) }

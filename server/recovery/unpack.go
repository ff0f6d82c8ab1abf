package recovery

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// Names of files.
const (
	SnapshotFile  = "snapshot.db"          // in a backup
	UnpackPattern = "tradepost-unpacked-*" // the temporary directories of [Unpack]
)

// An Unpacked is a backup that was fetched, decrypted and checked whole. It lies in clear in a
// temporary directory until Close.
type Unpacked struct {
	Dir      string // holds the identity of the master that made it
	Snapshot string // path of the file for [Restore]
}

// Unpack fetches a backup into a new directory below parent; "" means the system's temporary one.
// Errors are those of [backup.Target.Fetch] and [master.VerifyBackup], and leave nothing behind.
func Unpack(ctx context.Context, from *backup.Target, m backupset.Manifest, identities []byte, parent string, env config.Env) (*Unpacked, error) {
	const op = "unpack backup"
	if parent == "" {
		parent = os.TempDir()
	}
	if err := datadir.MakeDir(parent); err != nil {
		return nil, datadir.Errorf(op, parent, "%v", err)
	}
	dir, err := os.MkdirTemp(parent, UnpackPattern)
	if err != nil {
		return nil, datadir.Errorf(op, parent, "%v", err)
	}
	u := &Unpacked{Dir: dir, Snapshot: filepath.Join(dir, SnapshotFile)}
	if err = from.Fetch(ctx, m, identities, dir); err == nil {
		err = u.check(ctx, m, env.WithDefaults())
	}
	if err != nil {
		return nil, errors.Join(datadir.NoRoom(op, parent, err), u.Close())
	}
	return u, nil
}

func (u *Unpacked) check(ctx context.Context, m backupset.Manifest, env config.Env) error {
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
func (u *Unpacked) renew(b master.BackupInfo, env config.Env) error {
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
	if err := datadir.Prepare("restore", dir); err != nil {
		return err
	}
	if err := datadir.CopyIdentity(u.Dir, dir); err != nil {
		return err
	}
	return datadir.ChownExisting(dir, append([]string{"node.json"}, datadir.IdentityFiles...)...)
}

// Close removes the files.
func (u *Unpacked) Close() error { return os.RemoveAll(u.Dir) }

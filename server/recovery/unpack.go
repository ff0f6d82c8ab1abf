package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// File names.
const (
	SnapshotFile  = "snapshot.db"          // the database file in a backup
	AuditFile     = "audit.zip"            // the audit logs in a backup
	UnpackPattern = "tradepost-unpacked-*" // name pattern of the temporary directories that [Unpack] creates
)

// An UnpackedBackup is a backup whose archive has been fetched, decrypted and verified. That stays unencrypted in a
// temporary directory until Close is called. File content is read from the target when it is needed.
type UnpackedBackup struct {
	Dir      string // contains the identity of the master that created the backup
	Snapshot string // path of the database

	Keys           *fieldcrypt.Ring // those in the backup, and the later ones in the target
	UnreadableKeys []string         // objects with later keys, erasures and revocations that could not be decrypted

	cluster      string
	erased       []string // like Keys
	searches     []privacy.OpenSearch
	revocations  [][]string // those of each version of the keys, newest version first
	openFile     backup.OpenFunc
	missingFiles int // according to the manifest
}

// Unpack fetches a backup into a new directory under parent, or under the system's temporary directory if
// parent is "". It returns the errors of [backup.Target.Fetch] and [master.VerifyBackup], and leaves no
// files behind on error.
func Unpack(ctx context.Context, from *backup.Target, m backupset.Manifest, decryptionKeys []byte, parent string, env config.Env) (*UnpackedBackup, error) {
	const op = "unpack backup"
	if err := backup.CheckKey(m, decryptionKeys); err != nil {
		return nil, err
	}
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
	u := &UnpackedBackup{Dir: dir, Snapshot: filepath.Join(dir, SnapshotFile), cluster: m.Cluster, missingFiles: m.MissingFiles}
	if err = from.Fetch(ctx, m, decryptionKeys, dir); err == nil {
		err = u.verify(ctx, m, env.WithDefaults())
	}
	if err == nil {
		u.UnreadableKeys, err = from.Keys(ctx, m, decryptionKeys, dir, u.addKeys)
	}
	if err == nil {
		u.openFile, err = from.Files(ctx, m, decryptionKeys)
	}
	if err != nil {
		return nil, errors.Join(datadir.WrapDiskFull(op, parent, err), u.Close())
	}
	return u, nil
}

func (u *UnpackedBackup) verify(ctx context.Context, m backupset.Manifest, env config.Env) error {
	b, err := master.VerifyBackup(ctx, u.Snapshot)
	if err != nil {
		return err
	}
	if b.Cluster != m.Cluster || b.Rev != m.Rev || b.StateHash != m.StateHash {
		return &crm.Error{Code: crm.CodeCorrupt, Op: "read backup", Item: m.Name,
			Message: "the snapshot does not match its manifest; " +
				"use another backup, and check who has write access to the target"}
	}
	id, err := datadir.ReadIdentity(u.Dir)
	if err == nil {
		_, _, err = datadir.LoadCredentials(config.Settings{Dir: u.Dir}, id, env)
	}
	return err
}

func (u *UnpackedBackup) addKeys(encoded []byte) error {
	var saved SavedKeys
	if err := json.Unmarshal(encoded, &saved); err != nil {
		return err
	}
	ring, err := fieldcrypt.Decode(saved.Keyring)
	if err == nil {
		u.Keys, u.erased = u.Keys.Import(ring), append(u.erased, saved.Erased...)
		u.searches = append(u.searches, saved.Searches...)
		u.revocations = slices.Insert(u.revocations, max(0, len(u.revocations)-1), saved.Revocations) // the archive's stay last
	}
	return err
}

// RestoreKeys is [ImportKeys] with the backup's keys. The error has code invalid for a master of another cluster.
func (u *UnpackedBackup) RestoreKeys(dir string) error {
	if id, err := datadir.ReadIdentity(dir); err == nil && id.Cluster != u.cluster {
		return datadir.Errorf("restore keys", dir, "the backup belongs to cluster %s; use one of cluster %s", u.cluster, id.Cluster)
	}
	return ImportKeys(dir, u.Keys)
}

// restoreAudit adds the backup's audit entries to those of the node in s.Dir.
func (u *UnpackedBackup) restoreAudit(s config.Settings, node crm.NodeID) error {
	file := filepath.Join(u.Dir, AuditFile)
	if datadir.Missing(file) { // a master without HTTP has no log
		return nil
	}
	err := audit.Restore(file, audit.Source{Node: node, Dir: s.DataPath("audit")})
	return errors.Join(err, datadir.ChownExisting(s.Dir, "audit-archive"))
}

// VerifyFiles decrypts the content of every file and compares it with its record. The error has code corrupt if
// content differs or has gone from the target.
func (u *UnpackedBackup) VerifyFiles(ctx context.Context) error {
	return verifyFiles(ctx, u.Snapshot, u.openFile, u.missingFiles)
}

// Restore is like the function [Restore], with the backup's database, files, keys, portal passwords and audit entries.
func (u *UnpackedBackup) Restore(ctx context.Context, s config.Settings, env config.Env, lastNumbers ...string) (datadir.Restored, error) {
	return restore(ctx, s, u.Snapshot, u, env, lastNumbers)
}

// InstallIdentity copies the identity of the master that created the backup to dir, which must not contain
// a node.
func (u *UnpackedBackup) InstallIdentity(dir string) error {
	if err := datadir.Prepare("restore", dir); err != nil {
		return err
	}
	if err := datadir.CopyIdentity(u.Dir, dir); err != nil {
		return err
	}
	return datadir.ChownExisting(dir, append([]string{"node.json"}, datadir.IdentityFiles...)...)
}

// Close removes the files.
func (u *UnpackedBackup) Close() error { return os.RemoveAll(u.Dir) }

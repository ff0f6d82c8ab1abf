package diskcrypt

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// encryptedPatterns matches the files that belong in the encrypted directory. Only the node's identity,
// the files that it needs to connect to the masters and the admin token stay unencrypted.
var encryptedPatterns = []string{"journal.db*", "base.db*", datadir.BlobsDir, replica.CopiesFile + "*", "lost-*",
	"*.scrub", "audit", "audit.damaged-*", "jobs", "lease.json", "plugins.json", "sessions.json", "tokens.json",
	"uses.json", "*.json.damaged*"}

// Enable creates the encrypted directory of the replica in s.Dir and moves any existing
// customer data into it. The replica must be stopped, and a master must be reachable. It is safe to
// interrupt: the old files stay in use until the encrypted directory is complete, and calling it again
// finishes the work.
func Enable(ctx context.Context, s config.Settings, env config.Env) (err error) {
	const op = "enable disk encryption"
	env = env.WithDefaults()
	id, err := datadir.ReadIdentity(s.Dir)
	if err != nil {
		return err
	}
	if id.Role == auth.RoleMaster {
		return datadir.Errorf(op, s.Dir, "disk encryption is for replicas only, because the masters hold the keys; "+
			"use full-disk encryption on a master's machine")
	}
	if err := fscrypt.CheckOwner(s.Dir); err != nil {
		return err
	}
	release, err := lockReplicaFiles(op, s.Dir)
	if err != nil {
		return err
	}
	defer release()
	encDir, err := fscrypt.Find(s.Dir, replaceFile)
	if err != nil {
		return err
	}
	unencrypted, err := PlaintextFiles(s.Dir)
	if err != nil {
		return err
	}
	if encDir == nil {
		if encDir, err = createEncryptedDir(ctx, s, id, unencrypted, env); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, encDir.Lock()) }()
	} else if len(unencrypted) == 0 {
		return datadir.Errorf(op, s.Dir, "disk encryption is already enabled on this node")
	}
	for _, name := range unencrypted {
		if err := wipe(filepath.Join(s.Dir, name)); err != nil {
			return fmt.Errorf("disk encryption is enabled, but the unencrypted %s could not be removed; repeat the command: %w", name, err)
		}
	}
	return atomicfile.SyncDir(s.Dir)
}

// createEncryptedDir creates the encrypted directory and copies the named files into it.
func createEncryptedDir(ctx context.Context, s config.Settings, id datadir.Identity, names []string, env config.Env) (*fscrypt.Dir, error) {
	var keyID fscrypt.KeyID
	var key fscrypt.Key
	err := WithKeysFromMasters(ctx, s, id, env, func(ring *fieldcrypt.Ring) (err error) {
		keyID, key, err = newDiskKey(ring, id.Node, 1, env.Now())
		return err
	})
	if err != nil {
		return nil, err
	}
	staging, err := fscrypt.Create(s.Dir, replaceFile)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := datadir.CopyTree(filepath.Join(s.Dir, name), filepath.Join(staging.Path, name)); err != nil {
			return nil, errors.Join(fmt.Errorf("failed to enable disk encryption; the node is unchanged: %w", err), staging.Discard())
		}
	}
	if err := atomicfile.SyncDir(staging.Path); err != nil {
		return nil, errors.Join(err, staging.Discard())
	}
	encDir, err := staging.Activate(keyID, key)
	if err != nil {
		return nil, errors.Join(err, staging.Discard())
	}
	return encDir, nil
}

// PlaintextFiles returns the names of the unencrypted files in dir that belong in the encrypted directory.
func PlaintextFiles(dir string) (names []string, err error) {
	for _, pattern := range encryptedPatterns {
		matches, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			return nil, err
		}
		for _, path := range matches {
			names = append(names, filepath.Base(path))
		}
	}
	return names, nil
}

// wipe overwrites a file, or every file in a directory, with zeros and then removes it.
func wipe(name string) error {
	err := filepath.WalkDir(name, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return err
		}
		zeros := make([]byte, 1<<20)
		for remaining := info.Size(); remaining > 0 && err == nil; remaining -= int64(len(zeros)) {
			_, err = f.Write(zeros[:min(remaining, int64(len(zeros)))])
		}
		return errors.Join(err, f.Sync())
	})
	return errors.Join(err, os.RemoveAll(name))
}

// WarnOfPlaintext logs the files that an interrupted [Enable] left outside the encrypted directory in dir.
func WarnOfPlaintext(dir string, env config.Env) {
	if unencrypted, err := PlaintextFiles(dir); err == nil && len(unencrypted) > 0 {
		env.Logger.Warn("found unencrypted customer data; stop the node and run tradepost node encryption enable again to remove it", "files", unencrypted)
	}
}

package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// Outside of a vault stay who the node is, its way to the masters and the operator's token; all
// else goes into it. These are the patterns of that.
var private = []string{"journal.db*", "base.db*", "lost-*", "*.scrub", "audit", "audit.damaged-*", "jobs", "lease.json", "sessions.json", "tokens.json", "uses.json"}

// MakeVault encrypts what the replica in s.Dir, which must be stopped, has of customers, if there
// is anything yet. A master has to answer. Nothing is lost and nothing is lacking whenever it ends:
// the old files serve until the vault is whole, and doing it again finishes it.
func MakeVault(ctx context.Context, s config.Settings, env config.Env) (err error) {
	const op = "make vault"
	env = env.WithDefaults()
	id, err := datadir.ReadIdentity(s.Dir)
	if err != nil {
		return err
	}
	if id.Role == auth.RoleMaster {
		return datadir.Errorf(op, s.Dir, "a master has the keys of all vaults, so it has none itself: encrypt the whole disk of its machine")
	}
	if err := fscrypt.MustOwn(s.Dir); err != nil {
		return err
	}
	release, err := claimFiles(op, s.Dir)
	if err != nil {
		return err
	}
	defer release()
	v, err := fscrypt.Find(s.Dir, replaceFile)
	if err != nil {
		return err
	}
	left, err := plain(s.Dir)
	if err != nil {
		return err
	}
	if v == nil {
		if v, err = fillVault(ctx, s, id, left, env); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, v.Shut()) }()
	} else if len(left) == 0 {
		return datadir.Errorf(op, s.Dir, "the node has a vault already")
	}
	for _, name := range left {
		if err := wipe(filepath.Join(s.Dir, name)); err != nil {
			return fmt.Errorf("the vault is made, but %s is still outside of it; do the same again: %w", name, err)
		}
	}
	return atomicfile.SyncDir(s.Dir)
}

// fillVault makes a vault with copies of the files.
func fillVault(ctx context.Context, s config.Settings, id datadir.Identity, names []string, env config.Env) (*fscrypt.Vault, error) {
	var lock fscrypt.Lock
	var key fscrypt.Key
	err := mastersKeys(ctx, s, id, env, func(ring *fieldcrypt.Ring) (err error) {
		lock, key, err = newLock(ring, id.Node, 1, env.Now())
		return err
	})
	if err != nil {
		return nil, err
	}
	m, err := fscrypt.Make(s.Dir, replaceFile)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := duplicate(filepath.Join(s.Dir, name), filepath.Join(m.Path, name)); err != nil {
			return nil, errors.Join(fmt.Errorf("the vault was not made, and the node is as it was: %w", err), m.Drop())
		}
	}
	if err := atomicfile.SyncDir(m.Path); err != nil {
		return nil, errors.Join(err, m.Drop())
	}
	v, err := m.Lock(lock, key)
	if err != nil {
		return nil, errors.Join(err, m.Drop())
	}
	return v, nil
}

// plain returns the names in dir of what belongs into its vault.
func plain(dir string) (names []string, err error) {
	for _, pattern := range private {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			return nil, err
		}
		for _, path := range found {
			names = append(names, filepath.Base(path))
		}
	}
	return names, nil
}

// duplicate copies a file, or a directory with what is in it, durably.
func duplicate(from, to string) error {
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		below, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, below)
		if d.IsDir() {
			return errors.Join(os.Mkdir(target, 0o700), atomicfile.SyncDir(filepath.Dir(target)))
		}
		in, err := os.Open(path)
		if err != nil {
			return err
		}
		defer in.Close()
		out, err := os.OpenFile(target, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		_, err = io.Copy(out, in)
		return errors.Join(err, out.Sync(), out.Close(), atomicfile.SyncDir(filepath.Dir(target)))
	})
}

// wipe writes zeros over a file, or all files of a directory, and removes it.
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
		for left := info.Size(); left > 0 && err == nil; left -= int64(len(zeros)) {
			_, err = f.Write(zeros[:min(left, int64(len(zeros)))])
		}
		return errors.Join(err, f.Sync())
	})
	return errors.Join(err, os.RemoveAll(name))
}

// Package diskcrypt manages the encrypted directory of a replica: it creates, unlocks and locks the directory, and
// rotates its key. The key comes from a master or from an operator. Package fscrypt makes the system calls.
package diskcrypt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/nodecert"
)

const (
	// unlockRetryInterval is the interval between attempts to unlock the encrypted directory.
	unlockRetryInterval = 2 * time.Second
	// unlockWarnInterval is the interval between warnings that the directory is still locked.
	unlockWarnInterval = time.Minute
)

func replaceFile(path string, b []byte) error { return atomicfile.Write(path, b, 0o600) }

// newDiskKey returns the ID and value of the node's disk key for the given generation.
//
// It ignores root keys that cover only some territories. Such root keys are created after a node is stolen. A
// stolen node does not have the disk keys of other nodes, so those keys need no rotation, and an earlier key
// export can still unlock those nodes.
func newDiskKey(ring *fieldcrypt.Ring, n crm.NodeID, generation uint32, now time.Time) (fscrypt.KeyID, fscrypt.Key, error) {
	if root := ring.ActiveGlobalRoot(ring.SelectionTime(now)); root != nil {
		if key, ok := ring.DiskKey(n, root.ID, generation); ok {
			return fscrypt.KeyID{Root: uint32(root.ID), Generation: generation}, key, nil
		}
	}
	return fscrypt.KeyID{}, fscrypt.Key{}, &crm.Error{
		Code: fieldcrypt.CodeNoKeys,
		Op:   "derive disk key",
		Message: "the masters have no disk encryption keys yet: " +
			"upgrade them, and check `tradepost operator key status` on a master",
	}
}

// WithKeysFromMasters fetches the disk keys of the node in s.Dir through each configured master or relay in turn and calls
// use with them, until use returns nil. A master that has been offline may not have the newest keys yet.
func WithKeysFromMasters(ctx context.Context, s config.Settings, id datadir.Identity, env config.Env, use func(*fieldcrypt.Ring) error) error {
	ca, err := auth.LoadCACert(s.Dir)
	if err != nil {
		return err
	}
	cert, err := auth.LoadNodeCert(s.Dir, ca)
	if err != nil {
		return err
	}
	var failures []string
	env.Dial = id.Dialer(s, env.Dial).Dial
	for _, addr := range id.Upstreams(s) {
		ring, err := nodecert.FetchDiskKeys(ctx, env, addr, cert, ca)
		if err == nil && len(ring.Roots()) > 0 {
			if err = use(ring); err == nil {
				return nil
			}
		}
		switch {
		case err == nil:
			err = errors.New("the master has no keys; they are created when the cluster first starts, and after a restore they must be imported")
		case crm.CodeOf(err) == crm.CodeRemoved:
			err = errors.New("this node was removed, so its data stays locked")
		}
		failures = append(failures, fmt.Sprintf("%s: %v", addr, err))
	}
	return &crm.Error{Code: crm.CodeUnavailable, Op: "fetch disk key", Item: s.Dir, Message: "no master provided the key: " + strings.Join(failures, "; ")}
}

// lockReplicaFiles prevents the replica in dir from running until release is called.
func lockReplicaFiles(op, dir string) (release func(), err error) {
	release, err = datadir.Lock(op, dir)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(filepath.Join(fscrypt.DataPath(dir), "journal.db"))
	if err != nil { // the node has never run or its disk is locked; either way it is not running
		return release, nil
	}
	if err := platform.TryLock(f); err != nil {
		release()
		return nil, errors.Join(&crm.Error{Code: crm.CodeLocked, Op: op, Item: dir, Message: "the node is running; stop it first", Err: err}, f.Close())
	}
	releaseDir := release
	return func() { f.Close(); releaseDir() }, nil
}

// AwaitUnlock blocks until the data of the node in s.Dir is readable. It returns immediately if disk
// encryption is disabled. Otherwise it waits until a master provides the key or an operator enters a
// unlock key with [UnlockWithKey].
func AwaitUnlock(ctx context.Context, s config.Settings, env config.Env) error {
	env = env.WithDefaults()
	var warnedAt time.Time
	for {
		err := Unlock(ctx, s, env)
		if err == nil || crm.CodeOf(err) != crm.CodeUnavailable {
			return err
		}
		if env.Now().Sub(warnedAt) >= unlockWarnInterval {
			warnedAt = env.Now()
			env.Logger.Warn("the node's data is locked until a master provides the key; "+
				"if the node is offline, a site manager can unlock it in the browser",
				"dir", s.Dir, "error", err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(unlockRetryInterval):
		}
	}
}

// Unlock unlocks the encrypted directory of the node in s.Dir with a key from a master. It does
// nothing if there is no such directory or it is already unlocked. The error has code unavailable if no
// master provides the key.
func Unlock(ctx context.Context, s config.Settings, env config.Env) error {
	env = env.WithDefaults()
	encDir, err := fscrypt.Find(s.Dir, replaceFile)
	if encDir == nil || err != nil {
		return err
	}
	if unlocked, err := encDir.IsUnlocked(); unlocked || err != nil {
		return err
	}
	if err := fscrypt.CheckOwner(s.Dir); err != nil {
		return err
	}
	id, err := datadir.ReadIdentity(s.Dir)
	if err != nil {
		return err
	}
	var key fscrypt.Key
	err = WithKeysFromMasters(ctx, s, id, env, func(ring *fieldcrypt.Ring) error {
		k, ok := ring.DiskKey(id.Node, fieldcrypt.RootID(encDir.KeyID().Root), encDir.KeyID().Generation)
		if key = k; !ok {
			return fmt.Errorf("the master does not have disk key %s; "+
				"if no master has it, restore the keys with tradepost backup restore --keys-only",
				encDir.KeyID())
		}
		return nil
	})
	if err != nil {
		return err
	}
	return encDir.Unlock(key)
}

// UnlockWithKey unlocks the encrypted directory of the node in dir with an unlock key.
func UnlockWithKey(dir string, key fscrypt.Key) error {
	encDir, err := findEncryptedDir("unlock disk", dir)
	if err != nil {
		return err
	}
	return encDir.Unlock(key)
}

// UnlockKeyID returns the node ID and the key ID for which to request an unlock key for dir. It marks
// that key as disclosed, so the node rotates it as soon as it can. The error has code forbidden if the
// current user cannot unlock the directory; see [fscrypt.CheckOwner].
func UnlockKeyID(dir string) (crm.NodeID, fscrypt.KeyID, error) {
	id, err := datadir.ReadIdentity(dir)
	if err != nil {
		return 0, fscrypt.KeyID{}, err
	}
	if err := fscrypt.CheckOwner(dir); err != nil {
		return 0, fscrypt.KeyID{}, err
	}
	encDir, err := findEncryptedDir("unlock disk", dir)
	if err != nil {
		return 0, fscrypt.KeyID{}, err
	}
	return id.Node, encDir.KeyID(), encDir.MarkDisclosed()
}

// Lock removes the key of the encrypted directory in dir from the kernel. The node must be stopped.
func Lock(dir string) error {
	const op = "lock disk"
	encDir, err := findEncryptedDir(op, dir)
	if err != nil {
		return err
	}
	release, err := lockReplicaFiles(op, dir)
	if err != nil {
		return err
	}
	release()
	return encDir.Lock()
}

// LockOnClose is [Lock] for the node itself, once it has closed its files. It does nothing if disk encryption is
// disabled.
func LockOnClose(dir string) error {
	encDir, err := fscrypt.Find(dir, replaceFile)
	if encDir != nil && err == nil {
		err = encDir.Lock()
	}
	return err
}

func findEncryptedDir(op, dir string) (*fscrypt.Dir, error) {
	encDir, err := fscrypt.Find(dir, replaceFile)
	if encDir == nil && err == nil {
		const message = "disk encryption is not enabled on this node; enable it with `tradepost node encryption enable`"
		err = &crm.Error{Code: crm.CodeNotFound, Op: op, Item: dir, Message: message}
	}
	return encDir, err
}

// RotateKey replaces the disk key if it may have been disclosed as an unlock key, or is derived from
// an old root key. It logs a failure, which the next call retries.
func RotateKey(dir string, node crm.NodeID, ring *fieldcrypt.Ring, env config.Env) {
	encDir, err := fscrypt.Find(dir, replaceFile)
	if encDir == nil && err == nil {
		return
	}
	var previousID fscrypt.KeyID
	if err == nil {
		previousID = encDir.KeyID()
		previousKey, ok := ring.DiskKey(node, fieldcrypt.RootID(previousID.Root), previousID.Generation)
		root := ring.ActiveGlobalRoot(ring.SelectionTime(env.Now()))
		if !ok || root == nil || uint32(root.ID) == previousID.Root && !encDir.KeyDisclosed() {
			return // no rotation is needed, or the disk keys have not arrived yet
		}
		var nextID fscrypt.KeyID
		var key fscrypt.Key
		if nextID, key, err = newDiskKey(ring, node, previousID.Generation+1, env.Now()); err == nil {
			err = encDir.Rekey(previousKey, nextID, key)
		}
	}
	if err != nil {
		env.Logger.Warn("failed to rotate the disk key", "key_id", previousID, "error", err)
		return
	}
	env.Logger.Info("rotated the disk key; earlier unlock keys are no longer valid",
		"previous_key_id", previousID, "key_id", encDir.KeyID())
}

package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

const (
	// vaultAsk bounds how long one master is asked for the key of a vault.
	vaultAsk = 5 * time.Second
	// vaultEvery is the time between two looks whether a vault can be opened.
	vaultEvery = 2 * time.Second
	// vaultTell is the time between two complaints that it cannot.
	vaultTell = time.Minute
)

func replaceFile(path string, b []byte) error { return atomicfile.Write(path, b, 0o600) }

// newLock returns the lock of that turn that a node's vault gets now, and its key. Keys for some
// territories come when a node was stolen, which has no key of other vaults: those keep their locks, so
// that exported keys go on opening them.
func newLock(ring *fieldcrypt.Ring, n crm.NodeID, turn uint32, now time.Time) (fscrypt.Lock, fscrypt.Key, error) {
	if root := ring.CurrentOfAll(now); root != nil {
		if key, ok := ring.VaultKey(n, root.ID, turn); ok {
			return fscrypt.Lock{Root: uint32(root.ID), Turn: turn}, key, nil
		}
	}
	return fscrypt.Lock{}, fscrypt.Key{}, &crm.Error{Code: fieldcrypt.CodeNoKeys, Op: "lock vault", Message: "the masters have no keys of vaults yet: upgrade them, and look at `tradepost key status` there"}
}

// mastersKeys calls use with the keys that masters give to the node in s.Dir, one after the other until
// it returns nil: a master that was away may not have the newest yet.
func mastersKeys(ctx context.Context, s config.Settings, id datadir.Identity, env config.Env, use func(*fieldcrypt.Ring) error) error {
	ca, err := auth.LoadCACert(s.Dir)
	if err != nil {
		return err
	}
	cert, err := auth.LoadNode(s.Dir, ca, env.Now())
	if err != nil {
		return err
	}
	var missed []string
	for _, addr := range slices.Compact(slices.Concat(s.Masters, id.Masters)) {
		keys, err := keyring.Open(keyring.Config{Now: env.Now})
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, vaultAsk)
		err = takeKeys(ctx, addr, auth.ClientTLS(cert, ca, env.Now, auth.ExpectMaster, auth.ALPNKeys), env, keys)
		cancel()
		if err == nil && keys.Ring() != nil {
			if err = use(keys.Ring()); err == nil {
				return nil
			}
		}
		switch {
		case err == nil:
			err = errors.New("it has no keys yet; they are made when the cluster begins")
		case errors.Is(err, io.EOF):
			err = errors.New("it answers, but gives this node no keys; if the node was removed, its data stay shut")
		}
		missed = append(missed, fmt.Sprintf("%s: %v", addr, err))
	}
	return &crm.Error{Code: crm.CodeUnavailable, Op: "ask for the key of the vault", Item: s.Dir, Message: "no master gives it: " + strings.Join(missed, "; ")}
}

// claimFiles keeps the replica in dir from being run until release is called.
func claimFiles(op, dir string) (release func(), err error) {
	release, err = datadir.Lock(op, dir)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(filepath.Join(fscrypt.Within(dir), "journal.db"))
	if err != nil { // it has never run, or the vault is shut, so that it does not run
		return release, nil
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		release()
		return nil, errors.Join(&crm.Error{Code: crm.CodeLocked, Op: op, Item: dir, Message: "the node runs; stop it first", Err: err}, f.Close())
	}
	claimed := release
	return func() { f.Close(); claimed() }, nil
}

// OpenVault returns when the data of the node in s.Dir can be read: at once if it has no vault,
// else as soon as a master gives the key, or somebody enters a recovery key by [RecoverVault].
func OpenVault(ctx context.Context, s config.Settings, env config.Env) error {
	env = env.WithDefaults()
	if left, err := plain(s.Dir); err == nil && len(left) > 0 && fscrypt.Within(s.Dir) != s.Dir {
		env.Logger.Warn("data of customers lie outside of the vault; stop the node and run tradepost vault make again, which removes them", "files", left)
	}
	var told time.Time
	for {
		err := AskVault(ctx, s, env)
		if err == nil || crm.CodeOf(err) != crm.CodeUnavailable {
			return err
		}
		if env.Now().Sub(told) >= vaultTell {
			told = env.Now()
			env.Logger.Warn("this node's data are shut until a master gives their key; if the line is down, run tradepost vault open on this machine", "dir", s.Dir, "error", err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(vaultEvery):
		}
	}
}

// AskVault opens the vault of the node in s.Dir, if it has one that is shut, with the key that a
// master gives. The error is of code unavailable if none does.
func AskVault(ctx context.Context, s config.Settings, env config.Env) error {
	env = env.WithDefaults()
	v, err := fscrypt.Find(s.Dir, replaceFile)
	if v == nil || err != nil {
		return err
	}
	if open, err := v.IsOpen(); open || err != nil {
		return err
	}
	if err := fscrypt.MustOwn(s.Dir); err != nil {
		return err
	}
	id, err := datadir.ReadIdentity(s.Dir)
	if err != nil {
		return err
	}
	var key fscrypt.Key
	err = mastersKeys(ctx, s, id, env, func(ring *fieldcrypt.Ring) error {
		k, ok := ring.VaultKey(id.Node, fieldcrypt.RootID(v.Lock().Root), v.Lock().Turn)
		if key = k; !ok {
			return fmt.Errorf("it has not got the key of lock %s; if no master has, bring their exported keys back with tradepost key import", v.Lock())
		}
		return nil
	})
	if err != nil {
		return err
	}
	return v.Open(key)
}

// RecoverVault opens the vault of the node in dir with a key that somebody has entered.
func RecoverVault(dir string, key fscrypt.Key) error {
	v, err := vaultOf("open vault", dir)
	if err != nil {
		return err
	}
	return v.Open(key)
}

// VaultLock returns whose vault it is in dir, and for which lock a recovery key has to be. That key
// counts as heard from then on, so the node changes the lock as soon as it can. The error is of code
// forbidden for who cannot open it: see [fscrypt.MustOwn].
func VaultLock(dir string) (crm.NodeID, fscrypt.Lock, error) {
	id, err := datadir.ReadIdentity(dir)
	if err != nil {
		return 0, fscrypt.Lock{}, err
	}
	if err := fscrypt.MustOwn(dir); err != nil {
		return 0, fscrypt.Lock{}, err
	}
	v, err := vaultOf("open vault", dir)
	if err != nil {
		return 0, fscrypt.Lock{}, err
	}
	return id.Node, v.Lock(), v.Hear()
}

// ShutVault takes the key of the vault in dir from the kernel. The node must be stopped.
func ShutVault(dir string) error {
	const op = "shut vault"
	v, err := vaultOf(op, dir)
	if err != nil {
		return err
	}
	release, err := claimFiles(op, dir)
	if err != nil {
		return err
	}
	release()
	return v.Shut()
}

func vaultOf(op, dir string) (*fscrypt.Vault, error) {
	v, err := fscrypt.Find(dir, replaceFile)
	if v == nil && err == nil {
		err = &crm.Error{Code: crm.CodeNotFound, Op: op, Item: dir, Message: "the node has no vault; `tradepost vault make` makes one"}
	}
	return v, err
}

// shutVault takes the key from the kernel when the node has closed its files, unless it restarts:
// only masters give that key, and a branch behind a relay may reach none.
func (n *Node) shutVault() {
	if n.orders.restarts {
		return
	}
	v, err := fscrypt.Find(n.set.Dir, replaceFile)
	if v != nil && err == nil {
		err = v.Shut()
	}
	if err != nil {
		n.log().Warn("the vault is not shut", "error", err)
	}
}

// changeLock gives the vault another lock if the key of this one may have been read over the telephone,
// or follows from an old root.
func (n *Node) changeLock() {
	v, err := fscrypt.Find(n.set.Dir, replaceFile)
	if v == nil && err == nil {
		return
	}
	ring := n.keys.Ring()
	var was fscrypt.Lock
	if err == nil {
		was = v.Lock()
		old, ok := ring.VaultKey(n.id.Node, fieldcrypt.RootID(was.Root), was.Turn)
		root := ring.CurrentOfAll(n.env.Now())
		if !ok || root == nil || uint32(root.ID) == was.Root && !v.Heard() {
			return // a relay has no keys of vaults
		}
		var next fscrypt.Lock
		var key fscrypt.Key
		if next, key, err = newLock(ring, n.id.Node, was.Turn+1, n.env.Now()); err == nil {
			err = v.Change(old, next, key)
		}
	}
	if err != nil {
		n.log().Warn("the vault keeps its lock", "lock", was, "error", err)
		return
	}
	n.log().Info("the vault has another lock: recovery keys from before do not open it", "was", was, "lock", v.Lock())
}

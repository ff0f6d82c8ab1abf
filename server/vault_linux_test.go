package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server/config"
)

// A disk is a file system of its own, whose bytes a thief can read.
type disk struct {
	image, root string
}

// newDisk mounts a file system that can encrypt.
func newDisk(t *testing.T) disk {
	t.Helper()
	if testing.Short() {
		t.Skip("end-to-end: mounts a file system")
	}
	if os.Geteuid() != 0 {
		t.Skip("only root mounts a file system of its own")
	}
	d := disk{filepath.Join(t.TempDir(), "image"), t.TempDir()}
	for _, command := range [][]string{{"truncate", "-s", "128M", d.image}, {"mkfs.ext4", "-q", "-O", "encrypt", d.image}, {"mount", "-o", "loop", d.image, d.root}} {
		if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Skipf("there is no disk to encrypt: %s: %v %s", strings.Join(command, " "), err, out)
		}
	}
	t.Cleanup(func() { must(t, unix.Unmount(d.root, 0)) })
	return d
}

// shows returns which of the texts are anywhere on the disk, in a file or in what is left of one.
func (d disk) shows(t *testing.T, texts ...string) []string {
	t.Helper()
	f, err := os.Open(d.root)
	must(t, err)
	must(t, errors.Join(unix.Syncfs(int(f.Fd())), f.Close()))
	b, err := os.ReadFile(d.image)
	must(t, err)
	return slices.DeleteFunc(texts, func(text string) bool { return !bytes.Contains(b, []byte(text)) })
}

// backAgain is a port of a master that was away for long: its keys are older than all that are in use.
func backAgain(t *testing.T, of *running) (addr string) {
	t.Helper()
	keys, err := keyring.Open(keyring.Config{})
	must(t, errors.Join(err, keys.Grow()))
	l, err := tls.Listen("tcp", "127.0.0.1:0", auth.ServerTLS(of.cert, of.ca, of.env.Now, auth.ALPNKeys))
	must(t, err)
	var running sync.WaitGroup
	running.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			if err := errors.Join(keys.Give(c, func(r *fieldcrypt.Ring) *fieldcrypt.Ring { return r.Restrict(2, nil) }), c.Close()); err != nil {
				t.Error(err)
			}
		}
	})
	t.Cleanup(func() { must(t, l.Close()); running.Wait() })
	return l.Addr().String()
}

// runUntilRestart runs a branch that the master has told to restart.
func runUntilRestart(t *testing.T, master *running, s config.Settings) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	env := quiet
	env.Restartable = func(context.Context) error { return nil }
	n, err := Open(s, env)
	must(t, err)
	_, err = master.api.Restart(ctx, n.id.Node, true)
	if err := errors.Join(err, n.Run(ctx), n.Close()); !errors.Is(err, ErrRestart) {
		t.Fatalf("the branch has ended with %v", err)
	}
}

// TestVault tells the story of a branch whose machine is stolen in the end. Its data are encrypted
// when they are there already, it starts with a master and, by a recovery key, without; and the
// thief reads nothing.
func TestVault(t *testing.T) {
	d := newDisk(t)
	master, branch := newPair(t)
	ctx := t.Context()
	eventually(t, func() error {
		if master.keys.Ring().Empty() {
			return errors.New("the master has no keys yet")
		}
		return nil
	})
	_, err := branch.api.Create(ctx, "account", api.Fields{"name": "Zanzibar Winery"}, 0)
	must(t, err)
	if err := MakeVault(ctx, branch.set, quiet); crm.CodeOf(err) != crm.CodeLocked {
		t.Errorf("the vault of a node that runs: %v", err)
	}
	branch.stop()
	s := branch.set
	s.Dir = filepath.Join(d.root, "lisbon")
	must(t, duplicate(branch.set.Dir, s.Dir))
	if len(d.shows(t, "Zanzibar Winery")) == 0 {
		t.Fatal("without a vault the disk has to show the customer")
	}

	must(t, os.MkdirAll(filepath.Join(s.Dir, "vault.new", "base.db"), 0o700)) // as one that was interrupted has left it
	must(t, MakeVault(ctx, s, quiet))
	if left, err := plain(s.Dir); err != nil || len(left) > 0 {
		t.Errorf("outside of the vault lie %s, %v", left, err)
	}
	must(t, os.WriteFile(filepath.Join(s.Dir, "journal.db"), []byte("Timbuktu Books"), 0o600)) // as one that was interrupted later
	must(t, MakeVault(ctx, s, quiet))
	if err := MakeVault(ctx, s, quiet); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("a second vault: %v", err)
	}
	stolen := func(when string) {
		t.Helper()
		if names := d.shows(t, "Zanzibar Winery", "Marrakesh Carpets", "Timbuktu Books"); len(names) > 0 {
			t.Errorf("%s the disk shows %s", when, names)
		}
		files, err := os.ReadDir(filepath.Join(s.Dir, "vault"))
		if err != nil || len(files) == 0 {
			t.Fatal("the vault is empty", err)
		}
		for _, f := range files {
			if f.Name() == "base.db" || f.Name() == "audit" {
				t.Errorf("%s the vault shows the name %s", when, f.Name())
			}
			if _, err := os.ReadFile(filepath.Join(s.Dir, "vault", f.Name())); !f.IsDir() && !errors.Is(err, unix.ENOKEY) {
				t.Errorf("%s %s opens: %v", when, f.Name(), err)
			}
		}
		if _, err := Open(s, quiet); crm.CodeOf(err) != fscrypt.CodeShut {
			t.Errorf("%s the node opens: %v", when, err)
		}
	}
	stolen("made,")

	_, shown, err := VaultLock(s.Dir) // for a recovery key, which nobody enters because the line is back
	must(t, err)
	behind := s
	behind.Masters = []string{backAgain(t, master)}
	must(t, OpenVault(ctx, behind, quiet))
	runUntilRestart(t, master, s)
	branch = run(t, s) // without asking for the key again
	changes := func(lock fscrypt.Lock) {
		t.Helper()
		eventually(t, func() error {
			if _, now, err := VaultLock(s.Dir); err != nil || now == lock {
				return errors.Join(err, errors.New("the vault has the lock whose key was read over the telephone"))
			}
			return nil
		})
	}
	changes(shown)
	var status api.Status
	if err := branch.api.Status(ctx, &status); err != nil || status.Vault == "" {
		t.Errorf("the status tells of no vault, %v", err)
	}
	_, err = branch.api.Create(ctx, "account", api.Fields{"name": "Marrakesh Carpets"}, 0)
	must(t, err)
	branch.stop()
	stolen("stopped,")

	number, lock, err := VaultLock(s.Dir)
	must(t, err)
	nodes, _, err := master.api.Page(ctx, "node", client.Query{Filter: `role == "replica"`})
	must(t, err)
	given, err := master.api.RecoveryKey(ctx, nodes.Items[0].ID, lock.String(), "Ana rings from Lisbon")
	must(t, err)
	if given.Node != number {
		t.Errorf("a key for node %d, want %d", given.Node, number)
	}
	key, err := fscrypt.ParseKey(given.Key)
	must(t, err)
	master.stop()
	if err := AskVault(ctx, s, quiet); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("without a master: %v", err)
	}
	if err := RecoverVault(s.Dir, fscrypt.Key{1}); crm.CodeOf(err) != fscrypt.CodeKey {
		t.Errorf("another key: %v", err)
	}
	must(t, RecoverVault(s.Dir, key))
	if found, err := CheckDir(ctx, s.Dir, ""); err != nil || len(found) > 0 {
		t.Errorf("a check of the open vault finds %v, %v", found, err)
	}
	must(t, OpenVault(ctx, s, quiet))
	branch = run(t, s)
	found, _, err := branch.api.Page(ctx, "account", client.Query{Filter: `name in ["Zanzibar Winery", "Marrakesh Carpets"]`})
	if err != nil || len(found.Items) != 2 {
		t.Errorf("cut off, the branch has %d of 2 customers, %v", len(found.Items), err)
	}
	_, err = branch.api.Create(ctx, "account", api.Fields{"name": "Timbuktu Books"}, 0)
	must(t, err)
	branch.stop()

	master = run(t, master.set)
	must(t, OpenVault(ctx, s, quiet))
	branch = run(t, s)
	changes(lock)
	branch.stop()
	if err := RecoverVault(s.Dir, key); crm.CodeOf(err) != fscrypt.CodeKey {
		t.Errorf("the recovery key opens for ever: %v", err)
	}

	_, err = master.api.Patch(ctx, "node", nodes.Items[0].ID, "", api.Fields{"status": "removed"}, client.Wait(api.MaxWait))
	must(t, err)
	if err := AskVault(ctx, s, quiet); crm.CodeOf(err) != crm.CodeUnavailable || !strings.Contains(err.Error(), "removed") {
		t.Errorf("a node that was removed: %v", err)
	}
	_, lock, err = VaultLock(s.Dir)
	must(t, err)
	if _, err := master.api.RecoveryKey(ctx, nodes.Items[0].ID, lock.String(), "the thief rings"); crm.CodeOf(err) != crm.CodeRemoved {
		t.Errorf("a recovery key for a node that was removed: %v", err)
	}
	stolen("removed,")
}

package server_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/server/nodecert"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A disk is a loop-mounted file system. The test reads its raw image, as a thief could.
type disk struct {
	image, root string
}

// newDisk mounts a file system that supports encryption.
func newDisk(t *testing.T) disk {
	t.Helper()
	if testing.Short() {
		t.Skip("end-to-end: mounts a file system")
	}
	if os.Geteuid() != 0 {
		t.Skip("only root can mount a file system")
	}
	d := disk{filepath.Join(t.TempDir(), "image"), t.TempDir()}
	for _, command := range [][]string{
		{"truncate", "-s", "128M", d.image},
		{"mkfs.ext4", "-q", "-O", "encrypt", d.image},
		{"mount", "-o", "loop", d.image, d.root},
	} {
		if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Skipf("cannot create an encryptable file system: %s: %v %s", strings.Join(command, " "), err, out)
		}
	}
	t.Cleanup(func() { must(t, unix.Unmount(d.root, 0)) })
	return d
}

// find returns the texts that appear anywhere on the disk, including in deleted files.
func (d disk) find(t *testing.T, texts ...string) []string {
	t.Helper()
	f, err := os.Open(d.root)
	must(t, err)
	must(t, errors.Join(unix.Syncfs(int(f.Fd())), f.Close()))
	b, err := os.ReadFile(d.image)
	must(t, err)
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return !bytes.Contains(b, []byte(text)) })
}

// startStaleMaster simulates a master that has been offline for a long time: it has none of the keys that
// are in use. It returns the listener's address.
func startStaleMaster(t *testing.T, master *servertest.Node) (addr string) {
	t.Helper()
	keys, err := keyring.Open(keyring.Config{})
	must(t, errors.Join(err, keys.AddRoot()))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	diskKeys := func(auth.Identity) (*fieldcrypt.Ring, error) { return keys.Ring().DiskKeysOf(2), nil }
	issuer := nodecert.Issuer{Cert: master.Cert(), CA: master.Master().CA(), Env: master.Env, DiskKeys: diskKeys}.NewServer()
	var running sync.WaitGroup
	running.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			c := tls.Server(flow.Watch(c, 0), auth.ServerTLS(master.Cert(), master.CA(), master.Env.Now, auth.ALPNRenewTunnel))
			if err := c.HandshakeContext(t.Context()); err != nil {
				t.Error(err)
			}
			issuer.Serve(t.Context(), c)
		}
	})
	t.Cleanup(func() { must(t, l.Close()); running.Wait() })
	return l.Addr().String()
}

// runUntilRestart sends a restart command to a replica and runs the replica until it returns ErrRestart.
func runUntilRestart(t *testing.T, master *servertest.Node, s config.Settings) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	env := servertest.Env()
	env.Restartable = func(context.Context) error { return nil }
	n, err := server.Open(s, env)
	must(t, err)
	_, err = master.Client.Nodes().Restart(ctx, n.Identity().Node, true)
	if err := errors.Join(err, n.Run(ctx), n.Close()); !errors.Is(err, server.ErrRestart) {
		t.Fatalf("the replica stopped with %v, want ErrRestart", err)
	}
}

// TestDiskEncryption enables encryption on a replica with existing data. The replica is unlocked by a
// master and, while offline, with an unlock key. Finally it is removed as stolen. Whenever it is stopped,
// its disk must reveal no customer data.
func TestDiskEncryption(t *testing.T) {
	d := newDisk(t)
	master, branch := newPair(t)
	ctx := t.Context()
	servertest.Eventually(t, func() error {
		if master.Keys().Ring().Empty() {
			return errors.New("the master has no keys yet")
		}
		return nil
	})
	account := branch.Create(t, "account", api.Fields{"name": "Zanzibar Winery"})
	contract := attachRandom(t, branch, "account", account, 100)
	secrets := []string{"Zanzibar Winery", "Marrakesh Carpets", "Timbuktu Books", string(contract.content)}
	if err := diskcrypt.Enable(ctx, branch.Settings, servertest.Env()); crm.CodeOf(err) != crm.CodeLocked {
		t.Errorf("enable encryption on a running node: got %v, want locked", err)
	}
	branch.Stop()
	s := branch.Settings
	s.Dir = filepath.Join(d.root, "lisbon")
	must(t, datadir.CopyTree(branch.Settings.Dir, s.Dir))
	if len(d.find(t, "Zanzibar Winery")) == 0 {
		t.Fatal("the unencrypted disk should contain the customer's name")
	}

	must(t, os.MkdirAll(filepath.Join(s.Dir, "encrypted.new", "base.db"), 0o700)) // left by an interrupted attempt
	must(t, diskcrypt.Enable(ctx, s, servertest.Env()))
	if unencrypted, err := diskcrypt.PlaintextFiles(s.Dir); err != nil || len(unencrypted) > 0 {
		t.Errorf("unencrypted files remain: %s, %v", unencrypted, err)
	}
	must(t, os.WriteFile(filepath.Join(s.Dir, "journal.db"), []byte("Timbuktu Books"), 0o600)) // left by an attempt that was interrupted at a later stage
	must(t, diskcrypt.Enable(ctx, s, servertest.Env()))
	if err := diskcrypt.Enable(ctx, s, servertest.Env()); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("enable encryption twice: got %v, want invalid", err)
	}
	wantLocked := func(when string) {
		t.Helper()
		if names := d.find(t, secrets...); len(names) > 0 {
			t.Errorf("%s the disk contains %s", when, names)
		}
		files, err := os.ReadDir(filepath.Join(s.Dir, "encrypted"))
		if err != nil || len(files) == 0 {
			t.Fatal("the encrypted directory is empty", err)
		}
		for _, f := range files {
			if f.Name() == "base.db" || f.Name() == "audit" {
				t.Errorf("%s the encrypted directory reveals the file name %s", when, f.Name())
			}
			if _, err := os.ReadFile(filepath.Join(s.Dir, "encrypted", f.Name())); !f.IsDir() && !errors.Is(err, unix.ENOKEY) {
				t.Errorf("%s reading %s: got %v, want ENOKEY", when, f.Name(), err)
			}
		}
		if _, err := server.Open(s, servertest.Env()); crm.CodeOf(err) != fscrypt.CodeLocked {
			t.Errorf("%s Open: got %v, want disk_locked", when, err)
		}
	}
	wantLocked("after enabling encryption,")

	_, disclosedID, err := diskcrypt.UnlockKeyID(s.Dir) // start a recovery, but never enter the key because the node is back online
	must(t, err)
	withStaleMaster := s
	withStaleMaster.Masters = []string{startStaleMaster(t, master)}
	must(t, diskcrypt.AwaitUnlock(ctx, withStaleMaster, servertest.Env()))
	runUntilRestart(t, master, s)
	branch = servertest.Start(t, s) // without fetching the key again
	must(t, blob.Verify(ctx, branch.Blobs().Store(), contract.ID))
	secrets = append(secrets, string(attachRandom(t, branch, "account", account, 200).content))
	awaitRotation := func(keyID fscrypt.KeyID) {
		t.Helper()
		servertest.Eventually(t, func() error {
			if _, currentID, err := diskcrypt.UnlockKeyID(s.Dir); err != nil || currentID == keyID {
				return errors.Join(err, errors.New("the disclosed disk key has not been rotated"))
			}
			return nil
		})
	}
	awaitRotation(disclosedID)
	var status api.Status
	if err := branch.Client.Diagnostics().Status(ctx, &status); err != nil || status.DiskEncryption == "" {
		t.Errorf("the status does not report disk encryption, %v", err)
	}
	_, err = branch.Client.Records().Create(ctx, "account", api.Fields{"name": "Marrakesh Carpets"}, 0)
	must(t, err)
	branch.Stop()
	wantLocked("after stopping,")

	nodeID, keyID, err := diskcrypt.UnlockKeyID(s.Dir)
	must(t, err)
	nodes, _, err := master.Client.Records().Page(ctx, "node", client.Query{Filter: `role == "replica"`})
	must(t, err)
	unlockKey, err := master.Client.Nodes().UnlockKey(ctx, nodes.Items[0].ID, keyID.String(), "Ana called from Lisbon")
	must(t, err)
	if unlockKey.Node != nodeID {
		t.Errorf("got an unlock key for node %d, want %d", unlockKey.Node, nodeID)
	}
	key, err := fscrypt.ParseKey(unlockKey.Key)
	must(t, err)
	master.Stop()
	if err := diskcrypt.Unlock(ctx, s, servertest.Env()); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("unlock without a master: got %v, want unavailable", err)
	}
	if err := diskcrypt.UnlockWithKey(s.Dir, fscrypt.Key{1}); crm.CodeOf(err) != fscrypt.CodeInvalidKey {
		t.Errorf("unlock with the wrong key: got %v, want an invalid key error", err)
	}
	must(t, diskcrypt.UnlockWithKey(s.Dir, key))
	if found, err := integrity.CheckDir(ctx, s.Dir, ""); err != nil || len(found) > 0 {
		t.Errorf("CheckDir on the unlocked directory found %v, %v", found, err)
	}
	must(t, diskcrypt.AwaitUnlock(ctx, s, servertest.Env()))
	branch = servertest.Start(t, s)
	found, _, err := branch.Client.Records().Page(ctx, "account", client.Query{Filter: `name in ["Zanzibar Winery", "Marrakesh Carpets"]`})
	if err != nil || len(found.Items) != 2 {
		t.Errorf("the offline replica has %d of 2 customers, %v", len(found.Items), err)
	}
	_, err = branch.Client.Records().Create(ctx, "account", api.Fields{"name": "Timbuktu Books"}, 0)
	must(t, err)
	branch.Stop()

	master = servertest.Start(t, master.Settings)
	must(t, diskcrypt.AwaitUnlock(ctx, s, servertest.Env()))
	branch = servertest.Start(t, s)
	awaitRotation(keyID)
	branch.Stop()
	if err := diskcrypt.UnlockWithKey(s.Dir, key); crm.CodeOf(err) != fscrypt.CodeInvalidKey {
		t.Errorf("the unlock key is still accepted after rotation: %v", err)
	}

	number, err := strconv.Atoi(nodes.Items[0].Text("number"))
	must(t, err)
	_, err = master.Client.Nodes().Remove(ctx, crm.NodeID(number), api.NodeRemoval{Force: true})
	must(t, err)
	if err := diskcrypt.Unlock(ctx, s, servertest.Env()); crm.CodeOf(err) != crm.CodeUnavailable || !strings.Contains(err.Error(), "removed") {
		t.Errorf("unlock a removed node: got %v, want unavailable", err)
	}
	_, keyID, err = diskcrypt.UnlockKeyID(s.Dir)
	must(t, err)
	if _, err := master.Client.Nodes().UnlockKey(ctx, nodes.Items[0].ID, keyID.String(), "the thief called"); crm.CodeOf(err) != crm.CodeRemoved {
		t.Errorf("unlock key for a removed node: got %v, want removed", err)
	}
	wantLocked("after removal,")
}

func TestDiskEncryption_UnlockOffline(t *testing.T) {
	d, tpm := newDisk(t), newSoftwareTPM(t)
	hq, branch, _, _ := newSealedPair(t, tpm.use)
	branch.Stop()
	s, env := branch.Settings, servertest.Env()
	s.Dir = filepath.Join(d.root, "lisbon")
	must(t, datadir.CopyTree(branch.Settings.Dir, s.Dir))
	must(t, diskcrypt.Enable(t.Context(), s, env))

	// run starts the node, submits the forms, of which only the last is correct, and stops the node once it has its keys.
	run := func(forms ...url.Values) {
		t.Helper()
		servertest.WantCode(t, fscrypt.CheckUnlocked(s.Dir), fscrypt.CodeLocked)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		var n *server.Node
		var openErr error
		running.Go(func() { n, openErr = server.UnlockAndOpen(ctx, s, env) })
		for i, form := range forms {
			var page string
			servertest.Eventually(t, func() (err error) { page, err = submitUnlockForm(branch.Client.BaseURL, form); return err })
			if strings.Contains(page, "is unlocked") != (i == len(forms)-1) {
				t.Fatalf("form %d: got %s", i, page)
			}
		}
		running.Wait()
		must(t, openErr)
		running.Go(func() {
			if err := errors.Join(n.Run(ctx), n.Close()); err != nil {
				t.Error(err)
			}
		})
		servertest.Eventually(t, n.App().Env().Keys.CheckCanEncrypt)
	}
	run() // by the master
	env.Dial = func(context.Context, string) (net.Conn, error) { return nil, errors.New("offline") }
	run() // by the TPM
	s.TPM = config.TPMOff
	run(url.Values{"email": {keyManager}, "password": {"a guess"}}, url.Values{"email": {keyManager}, "password": {sitePassword}})
	_, lock, err := diskcrypt.UnlockKeyID(s.Dir)
	must(t, err)
	run(url.Values{"unlock_key": {fscrypt.Key{1}.String()}}, url.Values{"unlock_key": {requestUnlockKey(t, hq, lock.String())}})
	if found := d.find(t, keyManager, "4711081542"); len(found) > 0 {
		t.Errorf("the disk contains %s", found)
	}
	must(t, diskcrypt.Unlock(t.Context(), s, servertest.Env()))
	if got, want := unlockOutcomes(t, s), "unauthorized "+keyManager+" unlock_key_invalid"; !strings.Contains(got, want) {
		t.Errorf("audited %q, want %q", got, want)
	}
}

func TestDiskEncryption_LockedBranchEnrollsAgain(t *testing.T) {
	d := newDisk(t)
	hq, branch := newPair(t)
	branch.Stop()
	s := branch.Settings
	s.Dir, s.TPM = filepath.Join(d.root, "lisbon"), config.TPMOff
	must(t, datadir.CopyTree(branch.Settings.Dir, s.Dir))
	must(t, diskcrypt.Enable(t.Context(), s, branch.Env))
	branch.Settings = s
	redateCert(t, hq, branch, -18)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	opened := make(chan error, 1)
	go func() {
		n, err := server.UnlockAndOpen(ctx, s, branch.Env)
		if err == nil {
			err = n.Close()
		}
		opened <- err
	}()
	servertest.Eventually(t, func() error {
		page, err := submitUnlockForm(branch.Client.BaseURL, nil)
		_, rest, _ := strings.Cut(page, "approve the code ")
		code, _, _ := strings.Cut(rest, ".")
		return errors.Join(err, hq.Client.Nodes().Approve(ctx, branch.Identity().Node, api.NodeApproval{Code: code}))
	})
	must(t, <-opened)
}

func TestDiskEncryption_LockedBranchServesHTTPS(t *testing.T) {
	d, hq := newDisk(t), servertest.NewMaster(t)
	branch, roots := joinWithHTTPS(t, hq, "lisbon", servertest.WithHTTPS("lisbon.internal"))(), webRoots(t, hq)
	branch.Sync(t, hq)
	servertest.Eventually(t, branch.Keys().CheckCanEncrypt)
	branch.Stop()
	s := branch.Settings
	s.Dir = filepath.Join(d.root, "lisbon")
	must(t, datadir.CopyTree(branch.Settings.Dir, s.Dir))
	must(t, diskcrypt.Enable(t.Context(), s, branch.Env))
	hq.Stop()

	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if _, err := server.UnlockAndOpen(t.Context(), s, branch.Env); err == nil {
			t.Error("the node was not locked")
		}
	})
	awaitWebCert(t, branch, roots, nil)
	if !webRoots(t, branch).Equal(roots) {
		t.Error("the locked node does not serve the web CA")
	}
}

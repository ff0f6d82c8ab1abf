package fscrypt

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/tradepost-crm/tradepost/crm"
)

const (
	directory = "vault"
	making    = "vault.new"
	noteName  = "vault.json"
)

// noteFormat is the version of vault.json.
const noteFormat = 1

// A note is the content of vault.json.
type note struct {
	Format int `json:"format"`
	Lock
	Key   []byte `json:"key"`             // of the directory, under that of the lock: AES-128-GCM, the random nonce first
	ID    []byte `json:"id"`              // the kernel's name of it
	Heard bool   `json:"heard,omitempty"` // the lock's key may have been read over the telephone
}

// A Vault is that of one node's directory. It belongs to one goroutine.
type Vault struct {
	dir     string // of the node
	note    note
	replace Replace
}

// Replace replaces a file whole and durably.
type Replace func(path string, content []byte) error

// Within returns where the data of the node in dir lie: in its vault, if it has one.
func Within(dir string) string {
	if path := filepath.Join(dir, directory); exists(path) {
		return path
	}
	return dir
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// Find returns the vault of the node in dir, nil if it has none.
func Find(dir string, replace Replace) (*Vault, error) {
	if Within(dir) == dir {
		return nil, nil
	}
	v := &Vault{dir: dir, replace: replace}
	path := filepath.Join(dir, noteName)
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &v.note)
	}
	if err == nil && v.note.Format != noteFormat {
		return nil, &crm.Error{Code: crm.CodeFormat, Op: "open vault", Item: path, Message: fmt.Sprintf("format %d is not known here; upgrade this tradepost", v.note.Format)}
	}
	if err != nil || len(v.note.ID) != len(identifier{}) {
		return nil, &crm.Error{Code: crm.CodeCorrupt, Op: "open vault", Item: path, Message: "without this file nobody opens the vault: put back the saved copy, or remove the node and join a new one", Err: err}
	}
	return v, nil
}

// Make begins a vault in dir, open and empty. [Within] does not lead there before it is locked.
// The error has CodeUnsupported if the file system cannot encrypt.
func Make(dir string, replace Replace) (*Making, error) {
	m := &Making{Path: filepath.Join(dir, making), vault: &Vault{dir: dir, replace: replace}}
	rand.Read(m.key[:])
	err := os.RemoveAll(m.Path)
	if err == nil {
		err = os.Mkdir(m.Path, 0o700)
	}
	var id identifier
	if err == nil {
		id, err = add(dir, &m.key)
	}
	if err == nil {
		m.vault.note.ID = id[:]
		err = encrypt(m.Path, id)
	}
	if err == nil {
		return m, nil
	}
	err = errors.Join(err, m.Drop())
	if incapable(err) {
		return nil, &crm.Error{Code: CodeUnsupported, Op: "make vault", Item: dir, Err: err,
			Message: "the file system here cannot encrypt yet. With ext4: stop what uses it, umount it, run tune2fs -O encrypt DEVICE as root, and mount it again; findmnt -T shows which DEVICE it is"}
	}
	return nil, fmt.Errorf("make vault in %s: %w", dir, err)
}

// A Making is a vault that is being filled.
type Making struct {
	Path  string // of the directory to fill
	vault *Vault
	key   directoryKey
}

// Drop gives the vault up, with what is in it.
func (m *Making) Drop() error {
	err := os.RemoveAll(m.Path)
	if m.vault.note.ID != nil {
		err = errors.Join(err, m.vault.Shut())
	}
	return err
}

// Lock makes the vault that of the node, at once and for good. It stays open.
func (m *Making) Lock(l Lock, k Key) (*Vault, error) {
	v := m.vault
	if err := v.lock(&m.key, l, k); err != nil {
		return nil, err
	}
	if err := os.Rename(m.Path, filepath.Join(v.dir, directory)); err != nil {
		return nil, err
	}
	d, err := os.Open(v.dir)
	if err != nil {
		return nil, err
	}
	return v, errors.Join(d.Sync(), d.Close())
}

// purpose is what the encrypted key is bound to.
var purpose = []byte("tradepost vault")

func (k Key) aead() (cipher.AEAD, error) {
	b, err := aes.NewCipher(k[:])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(b)
}

func (v *Vault) lock(key *directoryKey, l Lock, k Key) error {
	a, err := k.aead()
	if err != nil {
		return err
	}
	changed := note{Format: noteFormat, Lock: l, ID: v.note.ID, Key: a.Seal(nil, nil, key[:], purpose)}
	return v.write(changed)
}

func (v *Vault) write(n note) error {
	b, err := json.MarshalIndent(n, "", "  ")
	if err != nil {
		return err
	}
	if err := v.replace(filepath.Join(v.dir, noteName), append(b, '\n')); err != nil {
		return fmt.Errorf("write %s: %w", noteName, err)
	}
	v.note = n
	return nil
}

// Lock returns which key opens the vault.
func (v *Vault) Lock() Lock { return v.note.Lock }

// Heard reports whether that key may have been read over the telephone.
func (v *Vault) Heard() bool { return v.note.Heard }

// Hear notes that somebody is about to read it, whether it is entered then or not.
func (v *Vault) Hear() error {
	if v.note.Heard {
		return nil
	}
	n := v.note
	n.Heard = true
	return v.write(n)
}

func (v *Vault) unlock(k Key) (key directoryKey, err error) {
	a, err := k.aead()
	if err != nil {
		return key, err
	}
	plain, err := a.Open(nil, nil, v.note.Key, purpose)
	if err != nil || len(plain) != len(key) {
		return key, &crm.Error{Code: CodeKey, Op: "open vault", Item: v.note.Lock.String(),
			Message: "the key is another one's: two groups may be exchanged, or it is for another node or lock. Have it read to you again"}
	}
	return directoryKey(plain), nil
}

// IsOpen reports whether the kernel has the vault's key.
func (v *Vault) IsOpen() (bool, error) {
	open, err := present(v.dir, identifier(v.note.ID))
	if err != nil {
		err = fmt.Errorf("ask for the key of the vault in %s: %w", v.dir, err)
	}
	return open, err
}

// MustOwn returns nil if this process is of the user to whom the node's directory belongs. Others could
// not read a vault of his, and if they opened it he could not shut it.
func MustOwn(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return fmt.Errorf("look whose node it is: %w", err)
	}
	if uid := int(info.Sys().(*syscall.Stat_t).Uid); uid != os.Geteuid() {
		return &crm.Error{Code: crm.CodeForbidden, Item: dir, Message: fmt.Sprintf("run this as the user of the node, with sudo -u '#%d'", uid)}
	}
	return nil
}

// Open gives the kernel the vault's key. See [MustOwn].
func (v *Vault) Open(k Key) error {
	key, err := v.unlock(k)
	if err != nil {
		return err
	}
	id, err := add(v.dir, &key)
	if err == nil && id != identifier(v.note.ID) {
		err = errors.New("the kernel knows it by another name than " + noteName)
	}
	if err != nil {
		return fmt.Errorf("give the kernel the key of the vault in %s: %w", v.dir, err)
	}
	return nil
}

// Change gives the vault another lock: what has opened it before does not any more.
func (v *Vault) Change(old Key, l Lock, k Key) error {
	key, err := v.unlock(old)
	if err != nil {
		return err
	}
	return v.lock(&key, l, k)
}

// ErrBusy is returned by Shut if files of the vault are open: they can be read until they are closed.
var ErrBusy = errors.New("files of the vault are still open")

// Shut takes the vault's key from the kernel.
func (v *Vault) Shut() error {
	busy, err := remove(v.dir, identifier(v.note.ID))
	if err == nil && busy {
		err = ErrBusy
	}
	if err != nil {
		return fmt.Errorf("shut vault in %s: %w", v.dir, err)
	}
	return nil
}

// MustBeOpen returns nil if the data of the node in dir can be read; an error of CodeShut if they
// lie in a vault that is shut.
func MustBeOpen(dir string) error {
	v, err := Find(dir, nil)
	if v == nil || err != nil {
		return err
	}
	if open, err := v.IsOpen(); open || err != nil {
		return err
	}
	return &crm.Error{Code: CodeShut, Op: "open node", Item: dir, Message: "the node's vault is shut; run `tradepost vault open --dir DIR`, which asks the masters for its key"}
}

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

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

const (
	dataDirName  = "encrypted"
	stagingName  = "encrypted.new"
	metadataName = "encryption.json"
	keyName      = "directory.key" // inside the encrypted directory
)

// metadataFormat is the version of encryption.json.
const metadataFormat = 1

// metadata is the content of encryption.json.
type metadata struct {
	Format int `json:"format"`
	KeyID
	WrappedKey   []byte `json:"key"`                     // the directory key, wrapped with AES-128-GCM and prefixed with the random nonce
	KernelKeyID  []byte `json:"id"`                      // the kernel's identifier for the directory key
	KeyDisclosed bool   `json:"key_disclosed,omitempty"` // the wrapping key may have been read over the phone
}

// A Dir is a node's encrypted data directory. It is not safe for concurrent use.
type Dir struct {
	nodeDir         string // the node's directory
	metadata        metadata
	writeFileAtomic AtomicWriteFunc
}

// An AtomicWriteFunc replaces a file atomically and durably.
type AtomicWriteFunc func(path string, content []byte) error

// DataPath returns the path of the data of the node in dir: its encrypted directory if it has one,
// otherwise dir.
func DataPath(dir string) string {
	if path := filepath.Join(dir, dataDirName); exists(path) {
		return path
	}
	return dir
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// Find returns the encrypted directory of the node in dir, or nil if it has none.
func Find(dir string, writeFileAtomic AtomicWriteFunc) (*Dir, error) {
	if DataPath(dir) == dir {
		return nil, nil
	}
	d := &Dir{nodeDir: dir, writeFileAtomic: writeFileAtomic}
	path := filepath.Join(dir, metadataName)
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &d.metadata)
	}
	if err == nil && d.metadata.Format != metadataFormat {
		message := fmt.Sprintf("unsupported format %d; upgrade tradepost on this node", d.metadata.Format)
		return nil, &crm.Error{Code: crm.CodeFormat, Op: "unlock encrypted directory", Item: path, Message: message}
	}
	if err != nil || len(d.metadata.KernelKeyID) != len(identifier{}) {
		const message = "the data cannot be decrypted without this file: " +
			"restore your saved copy; otherwise " + crm.ReplaceNodeAdvice
		return nil, &crm.Error{Code: crm.CodeCorrupt, Op: "unlock encrypted directory", Item: path, Message: message, Err: err}
	}
	return d, nil
}

// Create creates an empty, unlocked encrypted directory in dir. [DataPath] does not return it until
// [Staging.Activate]. The error has code CodeUnsupported if the file system does not support encryption.
func Create(dir string, writeFileAtomic AtomicWriteFunc) (*Staging, error) {
	staging := &Staging{Path: filepath.Join(dir, stagingName), target: &Dir{nodeDir: dir, writeFileAtomic: writeFileAtomic}}
	rand.Read(staging.key[:])
	err := os.RemoveAll(staging.Path)
	if err == nil {
		err = os.Mkdir(staging.Path, 0o700)
	}
	var id identifier
	if err == nil {
		id, err = addKey(dir, &staging.key)
	}
	if err == nil {
		staging.target.metadata.KernelKeyID = id[:]
		err = setPolicy(staging.Path, id)
	}
	if err == nil {
		return staging, nil
	}
	err = errors.Join(err, staging.Discard())
	if isUnsupported(err) {
		return nil, &crm.Error{Code: CodeUnsupported, Op: "create encrypted directory", Item: dir, Err: err,
			Message: "encryption is not enabled on this file system. For ext4: stop all processes that use it, " +
				"unmount it, run tune2fs -O encrypt DEVICE as root, and mount it again; findmnt -T shows the DEVICE"}
	}
	return nil, fmt.Errorf("create encrypted directory in %s: %w", dir, err)
}

// A Staging is a new encrypted directory that is being populated.
type Staging struct {
	Path   string // the directory to populate
	target *Dir
	key    directoryKey
}

// Discard deletes the directory and its contents.
func (staging *Staging) Discard() error {
	err := os.RemoveAll(staging.Path)
	if staging.target.metadata.KernelKeyID != nil {
		err = errors.Join(err, staging.target.Lock())
	}
	return err
}

// Activate atomically and permanently makes the directory the node's data directory, protected by k. It
// stays unlocked.
func (staging *Staging) Activate(keyID KeyID, k Key) (*Dir, error) {
	d := staging.target
	if err := d.writeFileAtomic(filepath.Join(staging.Path, keyName), staging.key[:]); err != nil {
		return nil, err
	}
	if err := d.wrapKey(&staging.key, keyID, k); err != nil {
		return nil, err
	}
	if err := os.Rename(staging.Path, filepath.Join(d.nodeDir, dataDirName)); err != nil {
		return nil, err
	}
	return d, atomicfile.SyncDir(d.nodeDir)
}

// associatedData binds the wrapped key to its purpose.
var associatedData = []byte("tradepost node encryption")

func (k Key) aead() (cipher.AEAD, error) {
	b, err := aes.NewCipher(k[:])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(b)
}

func (d *Dir) wrapKey(key *directoryKey, keyID KeyID, k Key) error {
	a, err := k.aead()
	if err != nil {
		return err
	}
	changed := metadata{Format: metadataFormat, KeyID: keyID, KernelKeyID: d.metadata.KernelKeyID, WrappedKey: a.Seal(nil, nil, key[:], associatedData)}
	return d.writeMetadata(changed)
}

func (d *Dir) writeMetadata(meta metadata) error {
	b, err := json.MarshalIndent(meta, "", "  ")
	if err != nil {
		return err
	}
	if err := d.writeFileAtomic(filepath.Join(d.nodeDir, metadataName), append(b, '\n')); err != nil {
		return fmt.Errorf("write %s: %w", metadataName, err)
	}
	d.metadata = meta
	return nil
}

// KeyID returns the ID of the key that unlocks the directory.
func (d *Dir) KeyID() KeyID { return d.metadata.KeyID }

// KeyDisclosed reports whether the key that unlocks the directory may have been read over the phone.
func (d *Dir) KeyDisclosed() bool { return d.metadata.KeyDisclosed }

// MarkDisclosed records that the key is about to be read over the phone. The key counts as disclosed even
// if it is never entered.
func (d *Dir) MarkDisclosed() error {
	if d.metadata.KeyDisclosed {
		return nil
	}
	meta := d.metadata
	meta.KeyDisclosed = true
	return d.writeMetadata(meta)
}

func (d *Dir) unwrapKey(k Key) (key directoryKey, err error) {
	a, err := k.aead()
	if err != nil {
		return key, err
	}
	plaintext, err := a.Open(nil, nil, d.metadata.WrappedKey, associatedData)
	if err != nil || len(plaintext) != len(key) {
		return key, &crm.Error{Code: CodeInvalidKey, Op: "unlock encrypted directory", Item: d.metadata.KeyID.String(),
			Message: "wrong unlock key: two groups may be swapped, or it is for another node or key ID. Check it and try again"}
	}
	return directoryKey(plaintext), nil
}

// IsUnlocked reports whether the kernel has the directory key.
func (d *Dir) IsUnlocked() (bool, error) {
	unlocked, err := isKeyPresent(d.nodeDir, identifier(d.metadata.KernelKeyID))
	if err != nil {
		err = fmt.Errorf("get disk encryption key status for %s: %w", d.nodeDir, err)
	}
	return unlocked, err
}

// CheckOwner returns nil if this process runs as the owner of the node's directory. Other users could not
// read the owner's encrypted directory, and if they unlocked it, the owner could not lock it again.
func CheckOwner(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return fmt.Errorf("check owner of node directory: %w", err)
	}
	if uid, _ := platform.Owner(info); uid != os.Geteuid() {
		message := fmt.Sprintf("run this as the user that owns the node's directory, with sudo -u '#%d'", uid)
		return &crm.Error{Code: crm.CodeForbidden, Item: dir, Message: message}
	}
	return nil
}

// Unlock unwraps the directory key with k and adds it to the kernel. The process should run as the
// directory's owner; see [CheckOwner].
func (d *Dir) Unlock(k Key) error {
	key, err := d.unwrapKey(k)
	if err != nil {
		return err
	}
	return d.UnlockWithDirectoryKey(key[:])
}

// DirectoryKey returns the key of an unlocked directory. The kernel never returns it, so the directory has a copy.
func (d *Dir) DirectoryKey() ([]byte, error) {
	return os.ReadFile(filepath.Join(d.nodeDir, dataDirName, keyName))
}

// UnlockWithDirectoryKey is like Unlock, with the result of [Dir.DirectoryKey].
func (d *Dir) UnlockWithDirectoryKey(key []byte) error {
	if len(key) != len(directoryKey{}) {
		const message = "the node has not run since its disk was encrypted; connect it to a master, or use an unlock key"
		return &crm.Error{Code: CodeLocked, Op: "unlock encrypted directory", Item: d.nodeDir, Message: message}
	}
	if err := CheckOwner(d.nodeDir); err != nil {
		return err
	}
	id, err := addKey(d.nodeDir, (*directoryKey)(key))
	if err == nil && id != identifier(d.metadata.KernelKeyID) {
		err = errors.New("the kernel's key identifier does not match " + metadataName)
	}
	if err != nil {
		return fmt.Errorf("add disk encryption key for %s to the kernel: %w", d.nodeDir, err)
	}
	return nil
}

// Rekey wraps the directory key with a new key. The old key no longer unlocks the directory.
func (d *Dir) Rekey(old Key, keyID KeyID, k Key) error {
	key, err := d.unwrapKey(old)
	if err != nil {
		return err
	}
	return d.wrapKey(&key, keyID, k)
}

// ErrBusy is returned by [Dir.Lock] if files in the directory are open. They remain readable until closed.
var ErrBusy = errors.New("files in the encrypted directory are still open")

// Lock removes the directory key from the kernel.
func (d *Dir) Lock() error {
	busy, err := removeKey(d.nodeDir, identifier(d.metadata.KernelKeyID))
	if err == nil && busy {
		err = ErrBusy
	}
	if err != nil {
		return fmt.Errorf("lock encrypted directory in %s: %w", d.nodeDir, err)
	}
	return nil
}

// CheckUnlocked returns nil if the data of the node in dir is readable, or an error with code CodeLocked
// if its encrypted directory is locked.
func CheckUnlocked(dir string) error {
	d, err := Find(dir, nil)
	if d == nil || err != nil {
		return err
	}
	if unlocked, err := d.IsUnlocked(); unlocked || err != nil {
		return err
	}
	const message = "the node's encrypted data directory is locked; " +
		"run `tradepost node encryption unlock --dir DIR` to fetch its key from the masters"
	return &crm.Error{Code: CodeLocked, Op: "open node", Item: dir, Message: message}
}

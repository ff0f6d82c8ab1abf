package keyring

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// Config configures where a keyring is stored.
type Config struct {
	Path    string  // keyring file; "" keeps the keyring in memory only
	Wrapper Wrapper // encrypts the file
	// WriteFileAtomic replaces a file atomically and durably.
	WriteFileAtomic func(path string, content []byte) error
	Now             func() time.Time
	// KeepOrphans makes an in-memory keyring keep the roots that its upstream node does not have; see
	// [fieldcrypt.Ring.Adopt].
	KeepOrphans bool
}

// A Keeper holds a node's keyring. It is safe for concurrent use. The zero Keeper has no keyring and is
// never given one.
type Keeper struct {
	cfg  Config
	ring atomic.Pointer[fieldcrypt.Ring]
	mu   sync.Mutex // serializes changes to the ring

	fingerprint atomic.Uint64 // of ring

	upstreamDigest [sha256.Size]byte // of the last ring that an in-memory keyring received; guarded by mu

	temporaryID  uint32 // 0 until FileKey makes temporaryKey; guarded by mu
	temporaryKey [32]byte
}

// Open returns a Keeper, loading the keyring from cfg.Path if that file exists.
func Open(cfg Config) (*Keeper, error) {
	k := &Keeper{cfg: cfg}
	if cfg.Path == "" {
		return k, nil
	}
	wrapped, err := os.ReadFile(cfg.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	var plaintext []byte
	if err == nil {
		plaintext, err = cfg.Wrapper.Unwrap(wrapped)
	}
	var ring *fieldcrypt.Ring
	if err == nil {
		ring, err = fieldcrypt.Decode(plaintext)
	}
	if err != nil {
		const message = "cannot read the field encryption keys; restore the saved " + KeyFile +
			", or move this file away so that the keys are fetched from another master"
		code := cmp.Or(codeOf(err), crm.CodeCorrupt)
		return nil, &crm.Error{Code: code, Op: "open keyring", Item: cfg.Path, Message: message, Err: err}
	}
	k.setRing(ring)
	return k, nil
}

func codeOf(err error) crm.Code {
	if e, ok := errors.AsType[*crm.Error](err); ok {
		return e.Code
	}
	return ""
}

// Ring returns the current keyring, or nil if there is none.
func (k *Keeper) Ring() *fieldcrypt.Ring { return k.ring.Load() }

// Now returns the time that selects the active root; see [fieldcrypt.Ring.SelectionTime].
func (k *Keeper) Now() time.Time {
	now := time.Now()
	if k.cfg.Now != nil {
		now = k.cfg.Now()
	}
	return k.Ring().SelectionTime(now)
}

// Update replaces the ring with the result of fn. If the keyring has a file, the new ring is durable
// before it is used.
func (k *Keeper) Update(fn func(*fieldcrypt.Ring) (*fieldcrypt.Ring, error)) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	previous := k.ring.Load()
	ring, err := fn(previous)
	if err != nil || ring == previous {
		return err
	}
	if k.cfg.Path != "" {
		wrapped, err := k.cfg.Wrapper.Wrap(ring.Encode())
		if err != nil {
			return err
		}
		if err := k.cfg.WriteFileAtomic(k.cfg.Path, wrapped); err != nil {
			return &crm.Error{Code: crm.CodeUnavailable, Op: "save keyring", Item: k.cfg.Path, Message: "the keys were not changed", Err: err}
		}
	}
	k.setRing(ring)
	return nil
}

// setRing stores the ring before its fingerprint, so that a node that sees the new fingerprint fetches the new
// ring.
func (k *Keeper) setRing(ring *fieldcrypt.Ring) {
	var sum [sha256.Size]byte
	if ring != nil {
		sum = sha256.Sum256(ring.Encode())
	}
	k.ring.Store(ring)
	k.fingerprint.Store(binary.BigEndian.Uint64(sum[:]))
}

// Fingerprint returns the first 8 bytes of the SHA-256 of the current keyring, or 0 if there is none.
func (k *Keeper) Fingerprint() uint64 { return k.fingerprint.Load() }

// activationDelay is how long a new root waits before it becomes active. By then the other masters have
// it, so losing one master's disk cannot make values unreadable.
const activationDelay = 2 * time.Minute

// AddRoot adds a root for the given territories, or for all if none are given. The first root is active
// immediately.
func (k *Keeper) AddRoot(only ...crm.TerritoryID) error {
	return k.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		from := k.Now()
		if !r.Empty() {
			from = from.Add(activationDelay)
		}
		return r.AddRoot(rand.Reader, from, only...)
	})
}

// FileKey returns the key with the given ID for this node's files, or the newest key if id is 0, along
// with its ID. While the node has no keyring, it returns a random temporary key, which is only in memory.
func (k *Keeper) FileKey(id uint32) (uint32, [32]byte, error) {
	if root, key, ok := k.Ring().FileKey(fieldcrypt.RootID(id), k.Now()); ok {
		return uint32(root), key, nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if id == 0 && k.temporaryID == 0 {
		var b [4 + 32]byte
		rand.Read(b[:])
		k.temporaryID, k.temporaryKey = max(1, binary.BigEndian.Uint32(b[:])), [32]byte(b[4:])
	}
	if id == 0 || id == k.temporaryID {
		return k.temporaryID, k.temporaryKey, nil
	}
	const message = "this node does not have the file's key: wait until the node is unlocked or online, or upload the file again"
	return 0, [32]byte{}, &crm.Error{Code: fieldcrypt.CodeNoKeys, Op: "open job file", Message: message}
}

// TemporaryKey returns the temporary key that [Keeper.FileKey] has made. The ID is 0 if there is none.
func (k *Keeper) TemporaryKey() (uint32, [32]byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.temporaryID, k.temporaryKey
}

// CheckCanEncrypt returns an error with code keys_missing if there is no active root.
func (k *Keeper) CheckCanEncrypt() error {
	if k.Ring().ActiveRoot(k.Now()) == nil {
		return &crm.Error{Code: fieldcrypt.CodeNoKeys, Op: "encrypt", Message: "this node has no field encryption keys"}
	}
	return nil
}

// Encryptor returns an encryptor for user input on this node, which belongs to site.
func (k *Keeper) Encryptor(v crm.View, site string) fieldcrypt.Encryptor {
	return fieldcrypt.Encryptor{Ring: k.Ring(), Rand: rand.Reader, Now: k.Now(), Site: site, View: v}
}

// DestroyRecordKeys destroys the keys of the given records, so that their encrypted fields can no longer
// be decrypted.
func (k *Keeper) DestroyRecordKeys(records []crm.RecordRef) error {
	return k.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) { return r.Puncture(records...), nil })
}

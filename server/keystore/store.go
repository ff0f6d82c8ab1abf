// Package keystore keeps a replica's keys on its disk, sealed, so that it can restart while offline. The machine's TPM,
// the password of a site manager or an admin, or an unlock key from the masters unlocks them. See design note 0075.
package keystore

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/tpm"
	"github.com/tradepost-crm/tradepost/server/config"
)

// A Store holds a replica's keyrings and their sealed copy. It is safe for concurrent use.
type Store struct {
	Fields, Gossip *keyring.Keeper
	// Refresh calls Save with the current holders. Unlock calls it before each attempt that is within the rate
	// limit, to refuse a manager who was just dismissed, and after a success, to replace the unlock key.
	Refresh func(context.Context)

	dir, path string
	tpm       tpm.Device // "" if it is turned off
	env       config.Env
	throttle  auth.Throttle

	// These change only under mu. Readers do not take it, because a TPM can be slow.
	file      atomic.Pointer[file] // as on disk; nil if there is none
	locked    atomic.Bool          // the file has keys that are not in memory
	tpmFailed atomic.Bool          // the last use of a TPM failed

	mu        sync.Mutex
	saved     version // of the file, if this process wrote it
	holders   []identity.KeyHolder
	audit     func(audit.Entry) error // nil until SetAudit
	unaudited []audit.Entry
}

// A version changes with the keys that are sealed.
type version struct {
	fields, gossip uint64
	diskKey        fscrypt.KeyID
}

// Open reads the sealed keys of the replica in settings.Dir, and unlocks them if the TPM can. It ignores an unreadable
// file, because the masters have the keys too.
func Open(settings config.Settings, env config.Env) (s *Store, err error) {
	s = &Store{dir: settings.Dir, path: settings.Path(File), env: env, throttle: auth.Throttle{Burst: 5, Every: 15 * time.Second}}
	s.Refresh = func(context.Context) {}
	if settings.TPM != config.TPMOff {
		s.tpm = tpm.Device(settings.TPM)
	}
	now := func() time.Time { return s.env.Now() }
	if s.Fields, err = keyring.Open(keyring.Config{Now: now, KeepOrphans: true}); err != nil {
		return nil, err
	}
	if s.Gossip, err = keyring.Open(keyring.Config{Now: now}); err != nil {
		return nil, err
	}
	f, err := readFile(s.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		env.Logger.Warn("failed to read the sealed keys; waiting for keys from upstream", "path", s.path, "error", err)
	}
	s.file.Store(f)
	s.locked.Store(f != nil)
	s.unlockWithTPM()
	return s, nil
}

// SetClock gives the store the clock of a node that opens after it. It must not run concurrently with other methods.
func (s *Store) SetClock(now func() time.Time) { s.env.Now = now }

// Locked reports whether the file has keys that the node has neither unlocked nor fetched again.
func (s *Store) Locked() bool { return s.locked.Load() }

// Status describes the lock and the ways to open it.
func (s *Store) Status() api.SealedKeys {
	status := api.SealedKeys{Locked: s.Locked(), TPMFailed: s.tpmFailed.Load()}
	if f := s.file.Load(); f != nil {
		status.TPM, status.Passwords = f.TPM != nil, len(f.Passwords)
		if f.UnlockKey != nil {
			status.LockID = f.UnlockKey.ID.String()
		}
	}
	if dir := s.lockedDir(); dir != nil {
		status.Locked, status.LockID = true, dir.KeyID().String()
	}
	return status
}

func writePrivate(path string, b []byte) error { return atomicfile.Write(path, b, 0o600) }

// lockedDir returns the encrypted directory if it is locked. Opening the node reports a damaged one.
func (s *Store) lockedDir() *fscrypt.Dir {
	if dir, err := fscrypt.Find(s.dir, writePrivate); dir != nil && err == nil {
		if unlocked, err := dir.IsUnlocked(); !unlocked && err == nil {
			return dir
		}
	}
	return nil
}

// Save seals the current keys for the holders, unless neither has changed. While the store is locked, it only removes
// the slots of users who are no longer holders.
func (s *Store) Save(holders []identity.KeyHolder) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	current := version{fields: s.Fields.Fingerprint(), gossip: s.Gossip.Fingerprint()}
	ring, old := s.Fields.Ring(), s.file.Load()
	if s.Locked() {
		// A root that the masters have lost may exist only in the file. Keep it while someone can unlock it.
		isMissing := func(id fieldcrypt.RootID) bool { return ring.Root(id) == nil }
		if ring.Empty() || len(old.Passwords) > 0 && slices.ContainsFunc(old.Roots, isMissing) {
			return s.removeFormerHolders(*old, holders)
		}
		s.locked.Store(false)
	}
	dir, err := fscrypt.Find(s.dir, nil)
	if err != nil || len(ring.Roots()) == 0 {
		return err
	}
	if dir != nil {
		current.diskKey = dir.KeyID()
	}
	if current == s.saved && slices.Equal(holders, s.holders) {
		return nil
	}
	f, err := s.seal(ring, holders, dir)
	if err == nil {
		err = s.write(f)
	}
	if err == nil {
		s.saved, s.holders = current, holders
	}
	return err
}

func (s *Store) removeFormerHolders(f file, holders []identity.KeyHolder) error {
	before := len(f.Passwords)
	f.Passwords = slices.DeleteFunc(slices.Clone(f.Passwords), func(slot passwordSlot) bool {
		return !slices.ContainsFunc(holders, func(h identity.KeyHolder) bool { return h.ID == slot.User })
	})
	if len(f.Passwords) == before {
		return nil
	}
	return s.write(&f)
}

// seal encrypts the keys under a new file key, which no slot of an earlier file opens. dir may be nil.
func (s *Store) seal(ring *fieldcrypt.Ring, holders []identity.KeyHolder, dir *fscrypt.Dir) (f *file, err error) {
	f, fileKey := &file{Format: fileFormat}, make([]byte, 32)
	if _, err := io.ReadFull(s.env.Rand, fileKey); err != nil {
		return nil, err
	}
	for _, root := range ring.Roots() {
		if !root.Dropped() {
			f.Roots = append(f.Roots, root.ID)
		}
	}
	for _, h := range holders {
		slot := passwordSlot{User: h.ID, Login: loginOf(h.ID, h.Email), Hash: h.PasswordHash}
		publicKey, err := auth.PasswordPublicKey(h.PasswordHash)
		if err == nil {
			slot.FileKey, err = wrap(publicKey, fileKey)
		}
		if err == nil { // a missing or malformed password must not keep the other holders from unlocking
			f.Passwords = append(f.Passwords, slot)
		}
	}
	if f.UnlockKey, err = s.nextUnlockKeySlot(ring, dir); f.UnlockKey != nil {
		f.UnlockKey.FileKey, err = wrap(f.UnlockKey.PublicKey, fileKey)
	}
	if err != nil {
		return nil, err
	}
	if f.JobKeys, err = s.nextJobKeys(ring); err != nil {
		return nil, err
	}
	f.TPM, err = s.tpm.Seal(fileKey)
	if s.tpmFailed.Store(err != nil && !errors.Is(err, fs.ErrNotExist)); s.tpmFailed.Load() {
		s.env.Logger.Warn("failed to use the TPM; after an offline restart, a site manager must unlock the keys", "error", err)
	}
	c := contents{Fields: ring.Encode(), Gossip: s.Gossip.Ring().Encode()}
	if dir != nil {
		if c.Directory, err = dir.DirectoryKey(); err != nil {
			return nil, err
		}
	}
	return f, f.encrypt(fileKey, c)
}

// nextUnlockKeySlot returns a slot without its file key, or nil. With an encrypted directory, one unlock key opens
// both. Otherwise each file has a new one. Until the disk keys arrive, the previous one stays.
func (s *Store) nextUnlockKeySlot(ring *fieldcrypt.Ring, dir *fscrypt.Dir) (*unlockKeySlot, error) {
	var id fscrypt.KeyID
	if dir != nil {
		id = dir.KeyID()
	} else if root := ring.ActiveGlobalRoot(s.Fields.Now()); root != nil {
		if err := binary.Read(s.env.Rand, binary.BigEndian, &id.Generation); err != nil {
			return nil, err
		}
		id = fscrypt.KeyID{Root: uint32(root.ID), Generation: 10_000_000 + id.Generation%90_000_000}
	}
	key, ok := ring.DiskKey(0, fieldcrypt.RootID(id.Root), id.Generation)
	if !ok {
		if old := s.file.Load(); old != nil && old.UnlockKey != nil {
			return new(*old.UnlockKey), nil
		}
		return nil, nil
	}
	privateKey, err := privateKeyOf(key[:])
	if err != nil {
		return nil, err
	}
	return &unlockKeySlot{ID: id, PublicKey: privateKey.PublicKey().Bytes()}, nil
}

func (s *Store) write(f *file) error {
	b, err := json.Marshal(f)
	if err == nil {
		err = writePrivate(s.path, b)
	}
	if err != nil {
		return &crm.Error{Code: CodeNotSaved, Op: "seal keys", Item: s.path, Message: "cannot write the file; check the disk", Err: err}
	}
	s.file.Store(f)
	return nil
}

// Destroy deletes the file. The keys in memory remain.
func (s *Store) Destroy() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.locked.Store(false)
	s.file.Store(nil)
	s.saved = version{}
	if err := os.Remove(s.path); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return atomicfile.SyncDir(s.dir)
}

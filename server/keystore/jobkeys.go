package keystore

import (
	"crypto/ecdh"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// jobKeys has the temporary keys of the job files that were created while the node was locked. Each is encrypted for a
// public key of a root, so a locked node can add one, and can read it again however it gets that root.
type jobKeys struct {
	Root      fieldcrypt.RootID `json:"root"`
	PublicKey []byte            `json:"public_key"` // of Root, for the next key
	Keys      []jobKey          `json:"keys,omitempty"`
}

type jobKey struct {
	ID      uint32            `json:"id"`
	Root    fieldcrypt.RootID `json:"root"`
	Wrapped []byte            `json:"wrapped"`
}

func (j jobKeys) index(id uint32) int {
	return slices.IndexFunc(j.Keys, func(k jobKey) bool { return k.ID == id })
}

// with returns j with a key added, unless id is 0, j has the key, or j has no public key.
func (j jobKeys) with(id uint32, key [32]byte) (jobKeys, error) {
	if id == 0 || j.index(id) >= 0 || j.PublicKey == nil {
		return j, nil
	}
	wrapped, err := wrap(j.PublicKey, key[:])
	j.Keys = append(slices.Clone(j.Keys), jobKey{id, j.Root, wrapped})
	return j, err
}

// open returns false if there is no such key, ring lacks its root, or it is damaged.
func (j jobKeys) open(id uint32, ring *fieldcrypt.Ring) (key [32]byte, ok bool) {
	i := j.index(id)
	if i < 0 {
		return key, false
	}
	privateKey, ok := rootPrivateKey(ring, j.Keys[i].Root)
	if !ok {
		return key, false
	}
	b, err := unwrap(privateKey, j.Keys[i].Wrapped)
	if err != nil || len(b) != len(key) {
		return key, false
	}
	return [32]byte(b), true
}

func rootPrivateKey(ring *fieldcrypt.Ring, root fieldcrypt.RootID) (*ecdh.PrivateKey, bool) {
	_, secret, ok := ring.FileKey(root, time.Time{})
	privateKey, err := privateKeyOf(secret[:])
	return privateKey, ok && err == nil
}

// FileKey is the FileKey of Fields, but saves a temporary key before it returns one, and finds those of earlier
// processes. A node that has never had keys saves it with its first ones. Errors have code keys_missing or keys_not_saved.
func (s *Store) FileKey(id uint32) (uint32, [32]byte, error) {
	if f := s.file.Load(); f != nil {
		if key, ok := f.JobKeys.open(id, s.Fields.Ring()); ok {
			return id, key, nil
		}
	}
	id, key, err := s.Fields.FileKey(id)
	if temporary, _ := s.Fields.TemporaryKey(); err == nil && id == temporary {
		err = s.saveJobKey(id, key)
	}
	return id, key, err
}

func (s *Store) saveJobKey(id uint32, key [32]byte) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.file.Load()
	if old == nil || old.JobKeys.index(id) >= 0 {
		return nil
	}
	f := *old
	if f.JobKeys, err = f.JobKeys.with(id, key); err != nil {
		return err
	}
	return s.write(&f)
}

// nextJobKeys returns the job keys of a new file. Like any job file, they expire with their root.
func (s *Store) nextJobKeys(ring *fieldcrypt.Ring) (next jobKeys, _ error) {
	for _, root := range slices.Backward(ring.Roots()) {
		if key, ok := rootPrivateKey(ring, root.ID); ok {
			next.Root, next.PublicKey = root.ID, key.PublicKey().Bytes()
			break
		}
	}
	if old := s.file.Load(); old != nil {
		isExpired := func(k jobKey) bool { return ring.Root(k.Root) != nil && ring.Root(k.Root).Dropped() }
		next.Keys = slices.DeleteFunc(slices.Clone(old.JobKeys.Keys), isExpired)
	}
	return next.with(s.Fields.TemporaryKey())
}

package datadir

import (
	"os"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
)

// KeyringFile holds a master's field encryption keys.
const KeyringFile = "keyring"

// ReadKeyring returns the field encryption keys of the master in dir, or nil if it has none. It creates no
// files. It returns the errors of [keyring.LoadWrapper] and [keyring.Open].
func ReadKeyring(dir string) (*fieldcrypt.Ring, error) {
	path := filepath.Join(dir, KeyringFile)
	if Missing(path) {
		return nil, nil
	}
	wrapper, err := keyring.LoadWrapper(dir, os.Getenv("CREDENTIALS_DIRECTORY"), nil)
	if err != nil {
		return nil, err
	}
	k, err := keyring.Open(keyring.Config{Path: path, Wrapper: wrapper})
	if err != nil {
		return nil, err
	}
	return k.Ring(), nil
}

// OpenKeyring opens the named keyring of the master in dir. It creates the key that encrypts it, if there is none.
func OpenKeyring(dir, name string, now func() time.Time) (*keyring.Keeper, error) {
	writePrivate := func(path string, b []byte) error { return atomicfile.Write(path, b, 0o600) }
	c := keyring.Config{Path: filepath.Join(dir, name), Now: now, WriteFileAtomic: writePrivate}
	var err error
	if c.Wrapper, err = keyring.LoadWrapper(dir, os.Getenv("CREDENTIALS_DIRECTORY"), c.WriteFileAtomic); err != nil {
		return nil, err
	}
	return keyring.Open(c)
}

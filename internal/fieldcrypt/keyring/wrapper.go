package keyring

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// A Wrapper encrypts the keyring at rest. It can be implemented with a KMS or a PKCS #11 token, which
// keeps the key off the machine.
type Wrapper interface {
	Wrap(plaintext []byte) ([]byte, error)
	Unwrap(wrapped []byte) ([]byte, error)
}

// KeyFile is the name of the file that holds the cluster key, as 64 hexadecimal digits. It is in the
// node's directory or in the systemd credentials directory.
const KeyFile = "seal.key"

// A fileKey is a key of 32 bytes that was read from a file.
type fileKey []byte

// LoadWrapper returns a Wrapper that uses the cluster key. It reads the key from credentialsDir, the
// systemd credentials directory, if it is there. Otherwise it reads the key from dir, and generates it
// there if it is missing. If writeFileAtomic is nil, a missing key is an error with code keys_missing.
func LoadWrapper(dir, credentialsDir string, writeFileAtomic func(path string, content []byte) error) (Wrapper, error) {
	const op = "read cluster key"
	path := filepath.Join(dir, KeyFile)
	if credentialPath := filepath.Join(credentialsDir, KeyFile); credentialsDir != "" && exists(credentialPath) {
		path = credentialPath
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) && writeFileAtomic == nil {
		return nil, &crm.Error{Code: fieldcrypt.CodeNoKeys, Op: op, Item: path,
			Message: "the file is missing, so the keyring cannot be read; " +
				"set CREDENTIALS_DIRECTORY to the directory that contains it or, if it is lost, move the keyring file away"}
	}
	if errors.Is(err, fs.ErrNotExist) {
		key := make(fileKey, 32)
		rand.Read(key)
		return key, writeFileAtomic(path, []byte(hex.EncodeToString(key)+"\n"))
	}
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: op, Item: path, Message: "the file cannot be read", Err: err}
	}
	key, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil || len(key) != 32 {
		const message = "must contain 64 hexadecimal digits, as from `openssl rand -hex 32`; restore your saved copy"
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: op, Item: path, Message: message}
	}
	return fileKey(key), nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func (k fileKey) aead() (cipher.AEAD, error) {
	b, err := aes.NewCipher(k)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(b)
}

// associatedData binds the ciphertext to its purpose.
var associatedData = []byte("tradepost keyring")

func (k fileKey) Wrap(plaintext []byte) ([]byte, error) {
	a, err := k.aead()
	if err != nil {
		return nil, err
	}
	return a.Seal(nil, nil, plaintext, associatedData), nil
}

func (k fileKey) Unwrap(wrapped []byte) ([]byte, error) {
	a, err := k.aead()
	if err != nil {
		return nil, err
	}
	plaintext, err := a.Open(nil, nil, wrapped, associatedData)
	if err != nil {
		return nil, fmt.Errorf("the keyring is corrupt, or %s has changed since it was written", KeyFile)
	}
	return plaintext, nil
}

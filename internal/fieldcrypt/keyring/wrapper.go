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
)

// A Wrapper encrypts the keyring for the disk. A KMS or a PKCS #11 token fits it: then the key
// never is on the machine.
type Wrapper interface {
	Wrap(plain []byte) ([]byte, error)
	Unwrap(wrapped []byte) ([]byte, error)
}

// KeyFile is the name of the file, in a node's directory or among the credentials that systemd
// gives the process, that holds the cluster key: 64 hexadecimal digits.
const KeyFile = "seal.key"

// A fileKey is a key of 32 bytes that was read from a file.
type fileKey []byte

// LoadWrapper reads the cluster key: from the directory of systemd's credentials if that holds
// it, else from dir, where one is made if there is none.
func LoadWrapper(dir, credentials string, replace func(path string, content []byte) error) (Wrapper, error) {
	const op = "read cluster key"
	path := filepath.Join(dir, KeyFile)
	if given := filepath.Join(credentials, KeyFile); credentials != "" && exists(given) {
		path = given
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		key := make(fileKey, 32)
		rand.Read(key)
		return key, replace(path, []byte(hex.EncodeToString(key)+"\n"))
	}
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: op, Item: path, Message: "the file cannot be read", Err: err}
	}
	key, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil || len(key) != 32 {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: op, Item: path, Message: "want 64 hexadecimal digits, as `openssl rand -hex 32` writes; put back the saved file"}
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

// purpose is what the ciphertext is bound to.
var purpose = []byte("tradepost keyring")

func (k fileKey) Wrap(plain []byte) ([]byte, error) {
	a, err := k.aead()
	if err != nil {
		return nil, err
	}
	return a.Seal(nil, nil, plain, purpose), nil
}

func (k fileKey) Unwrap(wrapped []byte) ([]byte, error) {
	a, err := k.aead()
	if err != nil {
		return nil, err
	}
	plain, err := a.Open(nil, nil, wrapped, purpose)
	if err != nil {
		return nil, fmt.Errorf("it is damaged, or %s is another one than when it was written", KeyFile)
	}
	return plain, nil
}

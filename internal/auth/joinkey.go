package auth

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// JoinKey returns the key with which the node in dir joins using the token. The first call creates and saves it,
// because the masters accept a used token again only for the same key.
func JoinKey(dir string, token JoinToken) (*ecdsa.PrivateKey, error) {
	path := filepath.Join(dir, fmt.Sprintf("join-%.8x.key", token.Hash()))
	data, err := readSecret(path)
	if err == nil {
		return parseKeyPEM(data)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	if data, err = keyPEM(key); err != nil {
		return nil, err
	}
	return key, createFile(path, data, secretMode)
}

// RemoveJoinKeys removes the keys that JoinKey has saved in dir.
func RemoveJoinKeys(dir string) error {
	names, err := fs.Glob(os.DirFS(dir), "join-????????????????.key")
	for _, name := range names {
		err = errors.Join(err, os.Remove(filepath.Join(dir, name)))
	}
	return err
}

// CSRFingerprint verifies a certificate request, and returns the first 16 bytes of its key's SHA-256, in hex.
func CSRFingerprint(csrDER []byte) (string, error) {
	key, err := VerifiedCSRKey(csrDER)
	if err != nil {
		return "", err
	}
	point, err := key.Bytes()
	sum := sha256.Sum256(point)
	return hex.EncodeToString(sum[:16]), err
}

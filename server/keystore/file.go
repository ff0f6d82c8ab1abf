package keystore

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hpke"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/tpm"
)

// File is the name of the sealed keys in a replica's directory, outside its encrypted directory.
const File = "keys.sealed"

const (
	fileFormat = 1
	purpose    = "tradepost sealed keys" // for domain separation
)

// A file has the contents encrypted under a random file key, and a slot with that key for each way to unlock.
type file struct {
	Format    int                 `json:"format"`
	Roots     []fieldcrypt.RootID `json:"roots"` // the usable roots in Contents
	TPM       *tpm.Sealed         `json:"tpm,omitempty"`
	Passwords []passwordSlot      `json:"passwords,omitempty"`
	UnlockKey *unlockKeySlot      `json:"unlock_key,omitempty"`
	JobKeys   jobKeys             `json:"job_keys,omitzero"`
	Contents  []byte              `json:"contents"`
}

type passwordSlot struct {
	User    crm.RecordID `json:"user"`
	Login   string       `json:"login"` // see loginOf
	Hash    string       `json:"hash"`  // the password's salt, cost and public key
	FileKey []byte       `json:"file_key"`
}

type unlockKeySlot struct {
	ID        fscrypt.KeyID `json:"id"`
	PublicKey []byte        `json:"public_key"`
	FileKey   []byte        `json:"file_key"`
}

type contents struct {
	Fields    []byte `json:"fields"` // see [fieldcrypt.Ring.Encode]
	Gossip    []byte `json:"gossip"`
	Directory []byte `json:"directory,omitempty"` // the key of the encrypted directory, if there is one
}

func readFile(path string) (*file, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	f := new(file)
	if err := json.Unmarshal(b, f); err != nil {
		return nil, err
	}
	if f.Format != fileFormat {
		return nil, fmt.Errorf("unsupported format %d", f.Format)
	}
	return f, nil
}

// loginOf hashes an email address, so that an encrypted disk does not list its managers.
func loginOf(user crm.RecordID, email string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(user.String()+crm.FoldCase(email))))
}

func privateKeyOf(secret []byte) (*ecdh.PrivateKey, error) {
	seed := sha256.Sum256(append([]byte(purpose), secret...))
	return ecdh.X25519().NewPrivateKey(seed[:])
}

// wrap encrypts the file key for an X25519 public key with HPKE (RFC 9180).
func wrap(publicKey, fileKey []byte) ([]byte, error) {
	key, err := hpke.DHKEM(ecdh.X25519()).NewPublicKey(publicKey)
	if err != nil {
		return nil, err
	}
	return hpke.Seal(key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(purpose), fileKey)
}

func unwrap(privateKey *ecdh.PrivateKey, wrapped []byte) ([]byte, error) {
	key, err := hpke.NewDHKEMPrivateKey(privateKey)
	if err != nil {
		return nil, err
	}
	return hpke.Open(key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(purpose), wrapped)
}

func newAEAD(fileKey []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(fileKey)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

func (f *file) encrypt(fileKey []byte, c contents) error {
	aead, err := newAEAD(fileKey)
	if err != nil {
		return err
	}
	plaintext, err := json.Marshal(c)
	f.Contents = aead.Seal(nil, nil, plaintext, nil)
	return err
}

func (f *file) decrypt(fileKey []byte) (c contents, err error) {
	aead, err := newAEAD(fileKey)
	if err != nil {
		return c, err
	}
	plaintext, err := aead.Open(nil, nil, f.Contents, nil)
	if err == nil {
		err = json.Unmarshal(plaintext, &c)
	}
	return c, err
}

package keyring

import (
	"bytes"
	"io"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// ExportEscrow exports the keyring as armored text, encrypted with age to recipient ("age1…"). It allows
// recovery after all masters are lost. The keyring records which roots were exported.
func (k *Keeper) ExportEscrow(recipient string) (text string, err error) {
	err = k.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		r = r.MarkExported()
		text, err = encryptRing(r, recipient)
		return r, err
	})
	return text, err
}

func encryptRing(ring *fieldcrypt.Ring, recipient string) (string, error) {
	const op = "export keys"
	if !ring.HasAllKeys() {
		return "", &crm.Error{Code: crm.CodeUnavailable, Op: op, Message: "this node does not have all keys; run the export on a master that has them"}
	}
	ageRecipient, err := age.ParseX25519Recipient(strings.TrimSpace(recipient))
	if err != nil {
		return "", &crm.Error{Code: crm.CodeInvalid, Op: op, Item: "recipient", Message: "must be a public key from age-keygen (age1…)", Err: err}
	}
	var out bytes.Buffer
	armored := armor.NewWriter(&out)
	w, err := age.Encrypt(armored, ageRecipient)
	if err == nil {
		_, err = w.Write(ring.Encode())
	}
	if err == nil {
		err = w.Close()
	}
	if err == nil {
		err = armored.Close()
	}
	return out.String(), err
}

// ReadEscrow decrypts the output of [Keeper.ExportEscrow]. identity is the content of an age-keygen
// identity file. The error has code invalid or corrupt.
func ReadEscrow(escrow, identity io.Reader) (*fieldcrypt.Ring, error) {
	const op = "read key export"
	identities, err := age.ParseIdentities(identity)
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: op, Item: "identity", Message: "must be an identity file from age-keygen", Err: err}
	}
	plaintext, err := age.Decrypt(armor.NewReader(escrow), identities...)
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: op, Message: "the keys are for another identity, or the file is corrupt", Err: err}
	}
	b, err := io.ReadAll(plaintext)
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeCorrupt, Op: op, Message: "the file is corrupt", Err: err}
	}
	return fieldcrypt.Decode(b)
}

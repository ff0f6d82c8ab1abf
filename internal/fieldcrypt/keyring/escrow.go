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

// Escrow returns the keyring as a text that only the recipient opens, by the program age: "age1…".
// It is for the day on which all masters are lost.
func (k *Keeper) Escrow(recipient string) (string, error) {
	const op = "export keys"
	ring := k.Ring()
	if !ring.Whole() {
		return "", &crm.Error{Code: crm.CodeUnavailable, Op: op, Message: "this node has not got all keys; ask a master"}
	}
	to, err := age.ParseX25519Recipient(strings.TrimSpace(recipient))
	if err != nil {
		return "", &crm.Error{Code: crm.CodeInvalid, Op: op, Item: "recipient", Message: "want a public key that age-keygen has written, age1…", Err: err}
	}
	var out bytes.Buffer
	text := armor.NewWriter(&out)
	w, err := age.Encrypt(text, to)
	if err == nil {
		_, err = w.Write(ring.Encode())
	}
	if err == nil {
		err = w.Close()
	}
	if err == nil {
		err = text.Close()
	}
	return out.String(), err
}

// Bring adds the keys of an escrow to the keyring, without those of the records that were erased.
// identity is the text that age-keygen has written.
func (k *Keeper) Bring(escrow, identity io.Reader, erased []crm.RecordID) error {
	const op = "import keys"
	who, err := age.ParseIdentities(identity)
	if err != nil {
		return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: "identity", Message: "want the file that age-keygen has written", Err: err}
	}
	plain, err := age.Decrypt(armor.NewReader(escrow), who...)
	if err != nil {
		return &crm.Error{Code: crm.CodeInvalid, Op: op, Message: "the keys are for another identity, or the file is damaged", Err: err}
	}
	b, err := io.ReadAll(plain)
	if err != nil {
		return &crm.Error{Code: crm.CodeCorrupt, Op: op, Message: "the file is damaged", Err: err}
	}
	ring, err := fieldcrypt.Decode(b)
	if err != nil {
		return err
	}
	return k.Change(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		return r.Join(ring.Revive(r)).Puncture(erased...), nil
	})
}

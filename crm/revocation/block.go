package revocation

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// blockFields has the entities whose records block email to an address, and the fields that are needed to create such a
// record again. It has no effect while its first field is empty or false.
var blockFields = map[string][]string{
	"suppression":      {field.Email, field.Reason},
	"retained_opt_out": {field.Active},
}

// IsBlockEntity reports whether the records of e block email to an address.
func IsBlockEntity(e *crm.Entity) bool { return blockFields[e.Name] != nil }

// Block returns the revocation that creates r again, without its Timeline, Rev and Branch. It returns none if r, a
// record of e, blocks nothing. The result is the same at every master.
func (k Key) Block(e *crm.Entity, r *crm.Record) ([]Revocation, error) {
	names, row := blockFields[e.Name], e.Row(r)
	if names == nil || r.Deleted || r.Erased() || !row.Has(names[0]) || row.Value(names[0]).Equal(crm.BoolValue(false)) {
		return nil, nil
	}
	values := map[string]json.RawMessage{}
	for _, name := range names {
		values[name] = encode(row.Value(name))
	}
	plain, err := json.Marshal(values)
	if err != nil {
		return nil, err
	}
	aead, err := k.cipher()
	if err != nil {
		return nil, err
	}
	nonce := k.derive(fmt.Sprintf("nonce %s %s", r.ID, plain))[:aead.NonceSize():aead.NonceSize()] // decisions have no randomness
	return []Revocation{{Term: Term{Entity: e.ID, Record: r.ID}, OptOut: true, Block: aead.Seal(nonce, nonce, plain, nil)}}, nil
}

// BlockCells returns the values in v.Block. e is the entity of v.
func (k Key) BlockCells(e *crm.Entity, v Revocation) (cells []crm.Input, _ error) {
	aead, err := k.cipher()
	if err != nil {
		return nil, err
	}
	if len(v.Block) < aead.NonceSize() {
		return nil, errors.New("the revocation has no values")
	}
	plain, err := aead.Open(nil, v.Block[:aead.NonceSize()], v.Block[aead.NonceSize():], nil)
	if err != nil {
		return nil, fmt.Errorf("decrypt revocation %s: %w", v.ID(), err)
	}
	var values map[string]json.RawMessage
	if err := json.Unmarshal(plain, &values); err != nil {
		return nil, err
	}
	for _, f := range e.Fields {
		if raw, ok := values[f.Name]; ok {
			if value, err := f.ParseJSON(raw); err == nil { // the backup may lack a choice
				cells = append(cells, crm.Input{Field: f.ID, Value: value})
			}
		}
	}
	return cells, nil
}

// derive returns 32 secret bytes. They differ from every signature, because a signed body is JSON.
func (k Key) derive(label string) []byte {
	mac := hmac.New(sha256.New, k)
	mac.Write([]byte("block " + label))
	return mac.Sum(nil)
}

func (k Key) cipher() (cipher.AEAD, error) {
	block, err := aes.NewCipher(k.derive("key"))
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

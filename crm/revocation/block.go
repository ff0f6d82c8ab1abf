package revocation

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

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

// BlockSubject returns the ID that stands for a blocking record in its revocations. The record's own ID can be a plain
// hash of an address, with which every branch could test who has unsubscribed, even after an erasure.
func (k Key) BlockSubject(id crm.RecordID) crm.RecordID {
	return crm.HashID([sha256.Size]byte(k.derive("subject " + id.String())))
}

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
	encoded, err := json.Marshal(values)
	if err != nil {
		return nil, err
	}
	aead, err := k.cipher()
	if err != nil {
		return nil, err
	}
	plain := slices.Concat(r.ID[:], encoded)
	nonce := slices.Clip(k.derive("nonce " + string(plain))[:aead.NonceSize()]) // decisions have no randomness
	term := Term{Entity: e.ID, Record: k.BlockSubject(r.ID)}
	return []Revocation{{Term: term, OptOut: true, Block: aead.Seal(nonce, nonce, plain, nil)}}, nil
}

// OpenBlock returns the record's ID and values in v.Block. e is the entity of v.
func (k Key) OpenBlock(e *crm.Entity, v Revocation) (id crm.RecordID, cells []crm.Input, _ error) {
	aead, err := k.cipher()
	if err != nil {
		return id, nil, err
	}
	if len(v.Block) < aead.NonceSize() {
		return id, nil, errors.New("the revocation has no values")
	}
	plain, err := aead.Open(nil, v.Block[:aead.NonceSize()], v.Block[aead.NonceSize():], nil)
	if err != nil {
		return id, nil, fmt.Errorf("decrypt revocation %s: %w", v.ID(), err)
	}
	encoded := plain[copy(id[:], plain):]
	var values map[string]json.RawMessage
	if err := json.Unmarshal(encoded, &values); err != nil {
		return id, nil, err
	}
	for _, f := range e.Fields {
		if raw, ok := values[f.Name]; ok {
			if value, err := f.ParseJSON(raw); err == nil { // the backup may lack a choice
				cells = append(cells, crm.Input{Field: f.ID, Value: value})
			}
		}
	}
	return id, cells, nil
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

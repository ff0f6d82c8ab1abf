package store

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

const expiryKeySize = 8 + len(crm.KeyID{})

// maxExpired bounds the keys that one call of ExpireKeys drops. It is above the number of edits
// in a batch, so expiry keeps up with any load.
const maxExpired = 8192

func expiryKey(k *crm.KeyRecord) []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(k.Expires)), k.ID[:]...)
}

// KeyRecord returns the record of an idempotency key, or nil if there is none or it has expired
// at the given time in Unix milliseconds.
func (t *transaction) KeyRecord(id crm.KeyID, nowMillis int64) (*crm.KeyRecord, error) {
	v, err := t.sealed(bucketKeys, id[:])
	if v == nil || err != nil {
		return nil, err
	}
	k, err := crm.DecodeKeyRecord(v)
	if err != nil {
		return nil, t.f.corrupt(fmt.Sprintf("%s %x", bucketKeys.name, id), err)
	}
	if k.Expires <= nowMillis {
		return nil, nil
	}
	return k, nil
}

// PutKeyRecord stores the record of an idempotency key, replacing one with the same id.
func (t *transaction) PutKeyRecord(k *crm.KeyRecord) error {
	old, err := t.KeyRecord(k.ID, 0)
	if old != nil {
		err = t.delete(bucketExpiry, expiryKey(old))
	}
	if err != nil {
		return err
	}
	if err := t.put(bucketExpiry, expiryKey(k), []byte{}); err != nil {
		return err
	}
	return t.putSealed(bucketKeys, k.ID[:], crm.AppendKeyRecord(nil, k))
}

// ExpireKeys drops up to 8,192 idempotency keys that have expired at the given time in Unix
// milliseconds, oldest first. If none has, it reads one row and writes nothing.
func (t *transaction) ExpireKeys(nowMillis int64) error {
	var rows [][]byte
	c := t.top(bucketExpiry).Cursor()
	for k, _ := c.First(); len(k) == expiryKeySize && int64(binary.BigEndian.Uint64(k)) <= nowMillis && len(rows) < maxExpired; k, _ = c.Next() {
		rows = append(rows, bytes.Clone(k))
	}
	for _, row := range rows {
		if err := t.delete(bucketKeys, row[8:]); err != nil {
			return err
		}
		if err := t.delete(bucketExpiry, row); err != nil {
			return err
		}
	}
	return nil
}

// DropDamagedKeys drops the idempotency keys that cannot be read and returns how many.
func (tx *JTx) DropDamagedKeys() (int, error) {
	var damaged [][]byte
	rule, c := ruleOf(journalFile, bucketKeys.top()), tx.top(bucketKeys).Cursor()
	for k, v := c.First(); k != nil; k, v = c.Next() {
		if rule.check(k, v) != nil {
			damaged = append(damaged, bytes.Clone(k))
		}
	}
	for _, k := range damaged {
		if err := tx.delete(bucketKeys, k); err != nil {
			return 0, err
		}
	}
	return len(damaged), nil
}

func aKeyRecord(_, v []byte) error {
	_, err := crm.DecodeKeyRecord(v)
	return err
}

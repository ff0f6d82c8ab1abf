package store

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

const expiryKeySize = 8 + len(crm.KeyID{})

// maxExpiredPerCall limits the keys that one call of ExpireKeys drops. It exceeds the number of edits in a
// batch, so keys can be dropped faster than they are added.
const maxExpiredPerCall = 8192

func expiryKey(k *crm.IdempotencyEntry) []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(k.Expires)), k.ID[:]...)
}

// IdempotencyEntry returns the entry for an idempotency key, or nil if there is none or it has expired
// at the given time in Unix milliseconds.
func (t *transaction) IdempotencyEntry(id crm.KeyID, nowMillis int64) (*crm.IdempotencyEntry, error) {
	v, err := t.getChecksummed(bucketIdempotency, id[:])
	if v == nil || err != nil {
		return nil, err
	}
	k, err := crm.DecodeIdempotencyEntry(v)
	if err != nil {
		return nil, t.f.kv.CorruptError(fmt.Sprintf("%s %x", bucketIdempotency.name, id), err)
	}
	if k.Expires <= nowMillis {
		return nil, nil
	}
	return k, nil
}

// PutIdempotencyEntry stores the entry for an idempotency key, replacing one with the same id.
func (t *transaction) PutIdempotencyEntry(k *crm.IdempotencyEntry) error {
	old, err := t.IdempotencyEntry(k.ID, 0)
	if old != nil {
		err = t.delete(bucketExpiry, expiryKey(old))
	}
	if err != nil {
		return err
	}
	if err := t.put(bucketExpiry, expiryKey(k), []byte{}); err != nil {
		return err
	}
	return t.putChecksummed(bucketIdempotency, k.ID[:], crm.AppendIdempotencyEntry(nil, k))
}

// ExpireKeys drops up to 8,192 idempotency keys that have expired by nowMillis (Unix milliseconds), oldest
// first. If no key has expired, it reads one row and writes nothing.
func (t *transaction) ExpireKeys(nowMillis int64) error {
	var rows [][]byte
	c := t.topBucket(bucketExpiry).Cursor()
	for k, _ := c.First(); len(k) == expiryKeySize && int64(binary.BigEndian.Uint64(k)) <= nowMillis && len(rows) < maxExpiredPerCall; k, _ = c.Next() {
		rows = append(rows, bytes.Clone(k))
	}
	for _, row := range rows {
		if err := t.delete(bucketIdempotency, row[8:]); err != nil {
			return err
		}
		if err := t.delete(bucketExpiry, row); err != nil {
			return err
		}
	}
	return nil
}

// DropCorruptIdempotencyKeys deletes the idempotency keys that cannot be read and returns their number.
func (tx *JournalTx) DropCorruptIdempotencyKeys() (int, error) {
	var corruptKeys [][]byte
	rule, c := bucketRuleOf(journalFile, bucketIdempotency.topLevelName()), tx.topBucket(bucketIdempotency).Cursor()
	for k, v := c.First(); k != nil; k, v = c.Next() {
		if rule.check(k, v) != nil {
			corruptKeys = append(corruptKeys, bytes.Clone(k))
		}
	}
	for _, k := range corruptKeys {
		if err := tx.delete(bucketIdempotency, k); err != nil {
			return 0, err
		}
	}
	return len(corruptKeys), nil
}

func checkIdempotencyEntry(_, v []byte) error {
	_, err := crm.DecodeIdempotencyEntry(v)
	return err
}

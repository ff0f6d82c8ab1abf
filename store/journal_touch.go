package store

import (
	"encoding/binary"
	"iter"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Touch sets the records that the pending mutation seq affects to exactly keys. It writes only the
// difference, because a rebased mutation usually affects the same records.
func (tx *JournalTx) Touch(seq crm.Seq, keys map[RecordKey]bool) error {
	old, err := tx.Touched(seq)
	if err != nil {
		return err
	}
	return tx.replaceTouches(seq, old, keys)
}

// TouchNew is like Touch for a mutation that affects no records yet.
func (tx *JournalTx) TouchNew(seq crm.Seq, keys map[RecordKey]bool) error {
	return tx.replaceTouches(seq, nil, keys)
}

func (tx *JournalTx) replaceTouches(seq crm.Seq, old []RecordKey, keys map[RecordKey]bool) error {
	for _, k := range old {
		if keys[k] {
			continue
		}
		if err := tx.delete(bucketTouch, touchKey(k, seq)); err != nil {
			return err
		}
	}
	sorted := slices.AppendSeq(make([]RecordKey, 0, len(keys)), maps.Keys(keys))
	slices.SortFunc(sorted, compareRecordKeys)
	list := make([]byte, 0, len(sorted)*recordKeySize)
	for _, k := range sorted {
		list = appendRecordKey(list, k)
		if key := touchKey(k, seq); len(old) == 0 || !tx.topBucket(bucketTouch).Has(key) {
			if err := tx.put(bucketTouch, key, nil); err != nil {
				return err
			}
		}
	}
	switch {
	case slices.Equal(old, sorted):
		return nil
	case len(sorted) == 0:
		return tx.delete(bucketTouched, seqKey(seq))
	}
	return tx.put(bucketTouched, seqKey(seq), list)
}

func touchKey(k RecordKey, seq crm.Seq) []byte {
	return binary.BigEndian.AppendUint64(appendRecordKey(make([]byte, 0, recordKeySize+8), k), uint64(seq))
}

// PendingFor yields the pending mutations after since that affect the record, in Seq order. Do not write
// to the transaction while iterating.
func (tx *JournalTx) PendingFor(k RecordKey, since crm.Seq) iter.Seq2[crm.Seq, error] {
	return func(yield func(crm.Seq, error) bool) {
		key := k.bytes()
		rng := keyRange{lo: append(key, seqKey(since+1)...), hi: prefixEnd(key)}
		for c := newRowCursor(rowSource{bucket: tx.topBucket(bucketTouch)}, rng, false); c.key != nil; c.next() {
			if len(c.key) != recordKeySize+8 {
				yield(0, tx.f.kv.CorruptError("touch", errWrongLength))
				return
			}
			if !yield(crm.Seq(binary.BigEndian.Uint64(c.key[recordKeySize:])), nil) {
				return
			}
		}
	}
}

// Touched returns the records that the pending mutation seq affects, in key order.
func (tx *JournalTx) Touched(seq crm.Seq) ([]RecordKey, error) {
	list := tx.get(bucketTouched, seqKey(seq))
	if err := checkKeyList(nil, list); err != nil {
		return nil, tx.f.kv.CorruptError("touched", err)
	}
	return decodeKeyList(list), nil
}

func checkKeyList(_, list []byte) error {
	if len(list)%recordKeySize != 0 {
		return errWrongLength
	}
	return nil
}

// decodeKeyList ignores an incomplete key at the end of the list.
func decodeKeyList(list []byte) []RecordKey {
	out := make([]RecordKey, len(list)/recordKeySize)
	for i := range out {
		out[i] = recordKeyAt(list[:(i+1)*recordKeySize])
	}
	return out
}

// Untouch reverses Touch for the mutation seq and returns the records that the mutation affected.
func (tx *JournalTx) Untouch(seq crm.Seq) ([]RecordKey, error) {
	keys, err := tx.Touched(seq)
	if err != nil {
		return nil, err
	}
	return keys, tx.replaceTouches(seq, keys, nil)
}

// UntouchAll reverses Touch for all mutations, without reading them.
func (tx *JournalTx) UntouchAll() error {
	if err := tx.clearBucket(bucketTouch); err != nil {
		return err
	}
	return tx.clearBucket(bucketTouched)
}

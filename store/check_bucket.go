package store

import (
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// A bucketRule validates the individual entries of a bucket.
type bucketRule struct {
	bucket      bucket
	keySize     int  // key size, including the names of nested buckets; 0 for any size
	checksummed bool // the value carries a checksum
	checkBody   func(k, body []byte) error
}

// bucketRules lists the rules for each kind of file. Index buckets have none, because they can be checked
// only against the records.
var bucketRules = map[fileKind][]bucketRule{
	baseFile: {
		{bucketState, 0, true, requireSize(8)},
		{bucketMeta, 0, true, acceptAnyBody},
		{bucketLive, recordKeySize, true, requireDeletedFlag(false)},
		{bucketDead, recordKeySize, true, requireDeletedFlag(true)},
		{bucketFeed, feedKeySize, false, requireEmptyBody},
		{bucketTombstoneFeed, feedKeySize, false, requireEmptyBody},
		{bucketMovedOut, feedKeySize, false, requireEmptyBody},
		{bucketRoots, idSize + recordKeySize, false, requireEmptyBody},
		{bucketTombstoneLinks, idSize + 2 + recordKeySize, false, requireEmptyBody},
		{bucketWords, 0, false, requireSize(1)},
		{bucketDigest, 5, false, requireSize(bucketSize)},
		{bucketCount, 2, false, requireSize(8)},
		{bucketRefused, recordKeySize, true, requireSize(idSize)},
		{bucketNode, 4, true, func(_, v []byte) error { _, err := decodeNodeState(0, v); return err }},
		{bucketOutcome, 12, true, func(_, v []byte) error { _, err := decodeOutcome(v); return err }},
		{bucketStage, 0, true, acceptAnyBody},
		{bucketLoad, loadKeySize, true, acceptAnyBody},
		{bucketHistory, historyKeySize, true, checkRecordBody},
		{bucketEvents, eventKeySize, true, func(k, v []byte) error { _, err := decodeEvent(k, v); return err }},
		{bucketIdempotency, len(crm.KeyID{}), true, checkIdempotencyEntry},
		{bucketExpiry, expiryKeySize, false, requireEmptyBody},
	},
	journalFile: {
		{bucketJournalState, 0, true, acceptAnyBody},
		{bucketMeta, 0, true, acceptAnyBody},
		{bucketOutbox, 8, true, checkOutboxEntry},
		{bucketTail, 8, true, func(_, v []byte) error { _, err := decodeEntry(0, v); return err }},
		{bucketOverlay, recordKeySize, true, checkRecordBody},
		{bucketRoots, idSize + recordKeySize, false, requireEmptyBody},
		{bucketTombstoneLinks, idSize + 2 + recordKeySize, false, requireEmptyBody},
		{bucketWords, 0, false, requireSize(1)},
		{bucketTouch, recordKeySize + 8, false, requireEmptyBody},
		{bucketTouched, 8, false, checkKeyList},
		{bucketSeries, 0, true, requireSize(8)},
		{bucketIdempotency, len(crm.KeyID{}), true, checkIdempotencyEntry},
		{bucketExpiry, expiryKeySize, false, requireEmptyBody},
	},
}

// bucketRuleOf returns the rule for a top-level bucket, or nil if there is none.
func bucketRuleOf(k fileKind, top []byte) *bucketRule {
	for i, r := range bucketRules[k] {
		if string(r.bucket.topLevelName()) == string(top) {
			return &bucketRules[k][i]
		}
	}
	return nil
}

// check validates an entry. k must be prefixed with the names of its enclosing nested buckets.
func (r *bucketRule) check(k, v []byte) error {
	if r.keySize != 0 && len(k) != r.keySize {
		return fmt.Errorf("the key has %d bytes, not %d", len(k), r.keySize)
	}
	if r.checksummed {
		body, err := checksum.Verify(k, v)
		if err != nil {
			return err
		}
		v = body
	}
	return r.checkBody(k, v)
}

// checkBlock validates a block of a packed bucket, and its rows unless r is nil.
func (r *bucketRule) checkBlock(key, block []byte) error {
	if r == nil {
		return kv.CheckBlock(key, block, nil)
	}
	return kv.CheckBlock(key, block, r.check)
}

func checkOutboxEntry(_, v []byte) error {
	e, err := decodeEntry(0, v)
	if err == nil && e.Redacted && e.Rev == 0 {
		err = errors.New("the mutation is missing, and no other node has a copy")
	}
	return err
}

func checkRecordBody(k, v []byte) error {
	at := recordKeyAt(k)
	_, err := crm.DecodeRecord(at.Entity, at.ID, v)
	return err
}

func acceptAnyBody(_, _ []byte) error { return nil }

func requireSize(n int) func(k, v []byte) error {
	return func(_, v []byte) error {
		if len(v) != n {
			return errWrongLength
		}
		return nil
	}
}

var requireEmptyBody = requireSize(0)

func requireDeletedFlag(deleted bool) func(k, v []byte) error {
	return func(_, v []byte) error {
		if crm.IsEncodedTombstone(v) != deleted {
			return fmt.Errorf("unexpected deleted flag %v", !deleted)
		}
		return nil
	}
}

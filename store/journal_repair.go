package store

import (
	"encoding/binary"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// An Unreadable is a journal entry with a bad checksum, decoded as far as possible. Only Seq is
// reliable, because it comes from the key.
type Unreadable struct {
	Entry
	Location EntryLocation
}

// UnreadableEntries returns the unreadable entries of the outbox and then of the tail, each in Seq order.
func (tx *JournalTx) UnreadableEntries() ([]Unreadable, error) {
	var out []Unreadable
	for _, location := range []EntryLocation{InOutbox, InTail} {
		c := tx.topBucket(location.bucket()).Cursor()
		for k, v := c.First(); k != nil; k, v = c.Next() {
			if len(k) != 8 {
				return nil, tx.f.kv.CorruptError(location.bucket().name, errWrongLength)
			}
			if _, err := checksum.Verify(k, v); err == nil {
				continue
			}
			seq := crm.Seq(binary.BigEndian.Uint64(k))
			e, err := decodeEntry(seq, v[min(checksum.Size, len(v)):])
			if err != nil {
				e = Entry{Seq: seq}
			}
			out = append(out, Unreadable{e, location})
		}
	}
	return out, nil
}

// ReplaceUnreadable replaces the unreadable entry u with e.
func (tx *JournalTx) ReplaceUnreadable(u Unreadable, e Entry) error {
	if err := tx.putChecksummed(u.Location.bucket(), seqKey(u.Seq), e.encode()); err != nil || u.Location != InOutbox {
		return err
	}
	return tx.addDepth(0, len(e.Bytes)-len(u.Bytes))
}

// DiscardUnreadable deletes the unreadable entry u.
func (tx *JournalTx) DiscardUnreadable(u Unreadable) error {
	if err := tx.delete(u.Location.bucket(), seqKey(u.Seq)); err != nil || u.Location != InOutbox {
		return err
	}
	return tx.addDepth(-1, -len(u.Bytes))
}

package store

import (
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// An Entry is one of this node's mutations in the journal.
//
// The journal is a queue in two parts, the outbox and the tail. Reading removes nothing.
//
//   - Append adds an entry to the end of the outbox. It is durable once the transaction commits.
//   - Confirm moves entries to the tail once the masters have committed them. It is idempotent.
//   - MoveBackToOutbox moves entries back to the outbox if the masters lost that commit.
//   - Redact removes the mutation from a tail entry but keeps its position in the hash chain.
//   - TrimTail deletes tail entries that are covered by a backup of the masters.
//
// The highest Seq ever appended survives all of these, and no Seq is appended twice.
type Entry struct {
	Seq           crm.Seq
	SavedAtMillis int64         // when the edit was acknowledged as saved locally, in Unix milliseconds
	Chain         crm.ChainHash // chain hash after this mutation
	Prev          crm.ChainHash // redacted entries only: chain hash before this mutation, or zero if unknown
	Original      crm.Original  // redacted entries only: zero unless the mutation is known to have been renumbered
	Rev           crm.Rev       // the masters committed the mutation at or before this revision; 0 in the outbox, unless the entry is redacted
	Bytes         []byte        // the encoded crm.Mutation, never empty; nil if redacted
	Redacted      bool          // the mutation was removed because it was corrupt or this node is no longer allowed to hold it
}

// An EntryLocation identifies the part of the journal that holds an entry.
type EntryLocation uint8

// The parts of the journal.
const (
	Nowhere  EntryLocation = iota // never appended, or dropped
	InOutbox                      // not known to be committed
	InTail                        // committed by the masters
)

func (location EntryLocation) bucket() bucket {
	if location == InTail {
		return bucketTail
	}
	return bucketOutbox
}

const entryFixedSize = 8 + 16 + 8 + 16

// entryOriginalSize is the size of an Original in place of the mutation. It starts with 0, which no mutation does.
const entryOriginalSize = 1 + 8 + 16

func (e Entry) encode() []byte {
	b := make([]byte, 0, entryFixedSize+len(e.Bytes))
	b = binary.BigEndian.AppendUint64(b, uint64(e.SavedAtMillis))
	b = append(b, e.Chain[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(e.Rev))
	b = append(b, e.Prev[:]...)
	if e.Redacted && e.Original.Seq != 0 {
		b = binary.BigEndian.AppendUint64(append(b, 0), uint64(e.Original.Seq))
		return append(b, e.Original.Chain[:]...)
	}
	return append(b, e.Bytes...)
}

func decodeEntry(seq crm.Seq, b []byte) (Entry, error) {
	if len(b) < entryFixedSize {
		return Entry{}, errWrongLength
	}
	e := Entry{
		Seq: seq, SavedAtMillis: int64(binary.BigEndian.Uint64(b)), Chain: crm.ChainHash(b[8:24]),
		Rev: crm.Rev(binary.BigEndian.Uint64(b[24:])), Prev: crm.ChainHash(b[32:48]),
	}
	if rest := b[entryFixedSize:]; len(rest) == entryOriginalSize && rest[0] == 0 {
		e.Original = crm.Original{Seq: crm.Seq(binary.BigEndian.Uint64(rest[1:])), Chain: crm.ChainHash(rest[9:])}
	} else {
		e.Bytes = append([]byte(nil), rest...)
	}
	e.Redacted = len(e.Bytes) == 0
	return e, nil
}

func (tx *JournalTx) decodeEntry(k, v []byte) (Entry, error) {
	body, err := checksum.Verify(k, v)
	var e Entry
	if err == nil && len(k) != 8 {
		err = errWrongLength
	}
	if err == nil {
		e, err = decodeEntry(crm.Seq(binary.BigEndian.Uint64(k)), body)
	}
	if err != nil {
		return e, tx.f.kv.CorruptError(fmt.Sprintf("mutation %x", k), err)
	}
	return e, nil
}

// HighestSeq returns the highest Seq ever appended, 0 before the first.
func (tx *JournalTx) HighestSeq() (crm.Seq, error) {
	n, err := tx.number(bucketJournalState, "highest")
	return crm.Seq(n), err
}

// Append adds e to the end of the outbox. e.Seq must exceed HighestSeq. A redacted entry must have no
// Bytes and a nonzero Rev. Any other entry must have Bytes, and its Rev is stored as 0.
func (tx *JournalTx) Append(e Entry) error {
	if (len(e.Bytes) == 0) != e.Redacted || e.Redacted && e.Rev == 0 {
		return fmt.Errorf("append mutation %d: the mutation is empty", e.Seq)
	}
	highest, err := tx.HighestSeq()
	if err != nil {
		return err
	}
	if e.Seq <= highest {
		return fmt.Errorf("append mutation %d: sequence numbers up to %d are already used", e.Seq, highest)
	}
	if !e.Redacted {
		e.Rev = 0
	}
	if err := tx.putChecksummed(bucketOutbox, seqKey(e.Seq), e.encode()); err != nil {
		return err
	}
	if err := tx.setNumber(bucketJournalState, "highest", uint64(e.Seq)); err != nil {
		return err
	}
	return tx.addDepth(1, len(e.Bytes))
}

// Backdate subtracts stepMillis from SavedAtMillis of the outbox entries that were saved after nowMillis, or more if one
// would remain in the future. It returns their number.
func (tx *JournalTx) Backdate(nowMillis, stepMillis int64) (int, error) {
	var future []Entry
	for e, err := range tx.Outbox(0) {
		if err != nil {
			return 0, err
		}
		if e.SavedAtMillis > nowMillis {
			future, stepMillis = append(future, e), max(stepMillis, e.SavedAtMillis-nowMillis)
		}
	}
	for _, e := range future {
		e.SavedAtMillis -= stepMillis
		if err := tx.putChecksummed(bucketOutbox, seqKey(e.Seq), e.encode()); err != nil {
			return 0, err
		}
	}
	return len(future), nil
}

// A Depth describes the size of the outbox.
type Depth struct {
	Entries             int
	Bytes               int   // total size of the encoded mutations
	OldestSavedAtMillis int64 // SavedAtMillis of the oldest entry, or 0 if the outbox is empty
}

// Depth returns the size of the outbox without scanning it.
func (tx *JournalTx) Depth() (Depth, error) {
	d, err := tx.DepthCounters()
	if err != nil || d.Entries == 0 {
		return d, err
	}
	for e, err := range tx.Outbox(0) {
		d.OldestSavedAtMillis = e.SavedAtMillis
		return d, err
	}
	return d, nil
}

// Pending returns the number of entries in the outbox.
func (tx *JournalTx) Pending() (int, error) {
	d, err := tx.memos.depth.get(&tx.transaction, tx.DepthCounters)
	return d.Entries, err
}

// DepthCounters is like Depth but leaves OldestSavedAtMillis unset, so it reads no entry.
func (tx *JournalTx) DepthCounters() (Depth, error) {
	v, err := tx.getChecksummed(bucketJournalState, []byte("depth"))
	if err != nil || v == nil {
		return Depth{}, err
	}
	if len(v) != 16 {
		return Depth{}, tx.f.kv.CorruptError("depth", errWrongLength)
	}
	return Depth{Entries: int(binary.BigEndian.Uint64(v)), Bytes: int(binary.BigEndian.Uint64(v[8:]))}, nil
}

func (tx *JournalTx) addDepth(entries, size int) error {
	d, err := tx.DepthCounters()
	if err != nil {
		return err
	}
	v := binary.BigEndian.AppendUint64(nil, uint64(d.Entries+entries))
	return tx.putChecksummed(bucketJournalState, []byte("depth"), binary.BigEndian.AppendUint64(v, uint64(d.Bytes+size)))
}

// Outbox yields the outbox entries after since, in Seq order. Do not write to the transaction while
// iterating.
func (tx *JournalTx) Outbox(since crm.Seq) iter.Seq2[Entry, error] {
	return tx.entries(bucketOutbox, since)
}

// Tail yields the tail entries after since, in Seq order. Do not write to the transaction while iterating.
func (tx *JournalTx) Tail(since crm.Seq) iter.Seq2[Entry, error] {
	return tx.entries(bucketTail, since)
}

func (tx *JournalTx) entries(b bucket, since crm.Seq) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		c := tx.topBucket(b).Cursor()
		for k, v := c.Seek(seqKey(since + 1)); k != nil; k, v = c.Next() {
			e, err := tx.decodeEntry(k, v)
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// Entry returns the entry for seq and its location, or the zero Entry and Nowhere if the journal does not
// have it.
func (tx *JournalTx) Entry(seq crm.Seq) (Entry, EntryLocation, error) {
	k := seqKey(seq)
	for _, location := range []EntryLocation{InOutbox, InTail} {
		if v := tx.get(location.bucket(), k); v != nil {
			e, err := tx.decodeEntry(k, v)
			return e, location, err
		}
	}
	return Entry{}, Nowhere, nil
}

// Confirm moves all entries up to seq from the outbox to the tail, marks them as committed at or before
// rev, and returns their number.
func (tx *JournalTx) Confirm(seq crm.Seq, rev crm.Rev) (int, error) {
	return tx.ConfirmAfter(0, seq, rev)
}

// ConfirmAfter is like Confirm for a caller that has already confirmed the entries up to since. Until the next
// checkpoint, a read from the start of the outbox must step over all of those.
func (tx *JournalTx) ConfirmAfter(since, seq crm.Seq, rev crm.Rev) (int, error) {
	var entries []Entry
	size := 0
	for e, err := range tx.Outbox(since) {
		if err != nil {
			return 0, err
		}
		if e.Seq > seq {
			break
		}
		entries, size = append(entries, e), size+len(e.Bytes)
	}
	for _, e := range entries {
		if err := tx.moveToTail(e, rev); err != nil {
			return 0, err
		}
	}
	if len(entries) == 0 {
		return 0, nil
	}
	return len(entries), tx.addDepth(-len(entries), -size)
}

func (tx *JournalTx) moveToTail(e Entry, rev crm.Rev) error {
	if err := tx.delete(bucketOutbox, seqKey(e.Seq)); err != nil {
		return err
	}
	return tx.putTail(e, rev)
}

func (tx *JournalTx) putTail(e Entry, rev crm.Rev) error {
	e.Rev = rev
	return tx.putChecksummed(bucketTail, seqKey(e.Seq), e.encode())
}

// Redact removes the mutation from a tail entry because this node is no longer allowed to hold it. Seq,
// SavedAtMillis, Rev, Original and both hashes stay, so that the hash chain can still be verified. It reports whether the
// entry is in the tail, and is idempotent. Call [Journal.Compact] afterward to remove the bytes from the
// file.
func (tx *JournalTx) Redact(seq crm.Seq) (bool, error) {
	e, where, err := tx.Entry(seq)
	if err != nil || where != InTail {
		return false, err
	}
	if m, err := crm.DecodeMutation(e.Bytes); err == nil {
		e.Prev, e.Original = m.Prev, m.Original
	}
	e.Bytes, e.Redacted = nil, true
	return true, tx.putChecksummed(bucketTail, seqKey(seq), e.encode())
}

// MoveBackToOutbox moves all tail entries after seq, including redacted ones, back to the outbox because
// they turned out not to be committed. It returns their number.
func (tx *JournalTx) MoveBackToOutbox(seq crm.Seq) (int, error) {
	var entries []Entry
	size := 0
	for e, err := range tx.Tail(seq) {
		if err != nil {
			return 0, err
		}
		entries, size = append(entries, e), size+len(e.Bytes)
	}
	for _, e := range entries {
		if err := tx.DropTail(e.Seq); err != nil {
			return 0, err
		}
		if !e.Redacted { // a redacted entry keeps its Rev, to show that it was once committed and is not lost
			e.Rev = 0
		}
		if err := tx.putChecksummed(bucketOutbox, seqKey(e.Seq), e.encode()); err != nil {
			return 0, err
		}
	}
	if len(entries) == 0 {
		return 0, nil
	}
	return len(entries), tx.addDepth(len(entries), size)
}

// ResetTailRevs sets Rev to newRev in all tail entries whose Rev exceeds threshold, and returns the number
// changed.
func (tx *JournalTx) ResetTailRevs(threshold, newRev crm.Rev) (int, error) {
	var entries []Entry
	for e, err := range tx.Tail(0) {
		if err != nil {
			return 0, err
		}
		if e.Rev > threshold && e.Rev != newRev {
			entries = append(entries, e)
		}
	}
	for _, e := range entries {
		if err := tx.putTail(e, newRev); err != nil {
			return 0, err
		}
	}
	return len(entries), nil
}

// TrimTail deletes the tail entries whose Seq is at most lastSeq and whose Rev is at most maxRev, and
// returns their number.
func (tx *JournalTx) TrimTail(lastSeq crm.Seq, maxRev crm.Rev) (int, error) {
	var covered []crm.Seq
	for e, err := range tx.Tail(0) {
		if err != nil {
			return 0, err
		}
		if e.Seq > lastSeq {
			break
		}
		if e.Rev <= maxRev {
			covered = append(covered, e.Seq)
		}
	}
	for i, seq := range covered {
		if err := tx.DropTail(seq); err != nil {
			return i, err
		}
	}
	return len(covered), nil
}

// DropTail drops one entry of the tail, if it is there.
func (tx *JournalTx) DropTail(seq crm.Seq) error { return tx.delete(bucketTail, seqKey(seq)) }

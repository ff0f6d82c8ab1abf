package crm

import (
	"crypto/sha256"
	"encoding/binary"
)

// FieldMergedInto is what an edit of a record sets to merge it: the link to the record
// that stays. No record ever has the field.
const FieldMergedInto FieldID = 6

// MergeOp returns the op that merges the record gone into another of its entity. It must
// be the last of its Mutation; those before it may say which values shall stand.
func MergeOp(e EntityID, gone, into RecordID, seen Token) Op {
	return Op{Kind: OpPatch, Entity: e, Record: gone, Seen: seen, Cells: []Input{{FieldMergedInto, LinkValue(into)}}}
}

// Merges returns the record that the op merges its own into, zero if it merges nothing.
func (op *Op) Merges() RecordID {
	if op.Kind != OpPatch || len(op.Cells) != 1 || op.Cells[0].Field != FieldMergedInto {
		return RecordID{}
	}
	return op.Cells[0].Value.Link()
}

// MergeID returns the id of the merge record of a record that is or was merged.
func MergeID(e EntityID, gone RecordID) RecordID {
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint16([]byte("tradepost merge v1"), uint16(e)), gone[:]...))
	return HashID(sum)
}

// HashID shapes a hash into a record id (UUIDv8, RFC 9562 §5.8).
func HashID(sum [sha256.Size]byte) RecordID {
	id := RecordID(sum[:16])
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return id
}

// Merged reports whether r is the tombstone of a merged record. It has no values: the
// survivor and the merge record have them.
func (r *Record) Merged() bool { return r.Deleted && len(r.Cells) == 0 }

// maxMerges bounds how many merges one id is followed over.
const maxMerges = 100

// Survivor returns the record that stands for one that was merged, or its tombstone if
// that was deleted since; nil if the record was not merged, or if look does not know.
// Look returns a record, its tombstone or nil, as [View] does.
func Survivor(look func(EntityID, RecordID) (*Record, error), e EntityID, id RecordID) (*Record, error) {
	var found *Record
	for range maxMerges {
		m, err := look(EntityMerge, MergeID(e, id))
		if err != nil || m == nil || m.Value(MergeStatus).Str() != StatusMerged {
			return found, err
		}
		if id, err = ParseRecordID(m.Value(MergeInto).Str()); err != nil {
			return found, nil
		}
		r, err := look(e, id)
		if err != nil || r != nil && !r.Deleted {
			return r, err
		}
		found = r
	}
	return found, nil
}

// MergeUndone returns the Rev at which the merge that r records was undone. It returns 0
// if the merge stands or r is not a merge record.
func (r *Record) MergeUndone() Rev {
	if r.Entity != EntityMerge || r.Value(MergeStatus).Str() != StatusUndone {
		return 0
	}
	return r.Cell(MergeStatus).Stamp.Rev
}

// MaxMerged bounds the records that lead to one that is merged, or are under a lead that is
// converted: everybody waits for the decision.
const MaxMerged = 10_000

// Offsets of the field numbers in a merge record.
//
// A merge record holds what the two records were, in cells whose numbers stand above the
// field's: of the one that is gone all of them, of the one that stays those that differ.
// So a merge can be undone however long ago it was, at any node that has the record.
const (
	GoneCells  FieldID = 1 << 15
	PriorCells FieldID = 3 << 14
	CellsEnd   FieldID = 1 << 14 // fields of a higher number do not fit
)

// Statuses of a merge record.
const (
	StatusMerged = "merged"
	StatusUndone = "undone"
)

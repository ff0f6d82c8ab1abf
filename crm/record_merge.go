package crm

import (
	"crypto/sha256"
	"encoding/binary"
)

// FieldMergedInto is the pseudo-field that an op sets to merge a record. Its value links to the surviving
// record. It is never stored.
const FieldMergedInto FieldID = 6

// MergeOp returns the op that merges the record mergedID into survivorID, a record of the same entity. It
// must be the last op of its mutation. Earlier ops may choose the surviving values.
func MergeOp(e EntityID, mergedID, survivorID RecordID, version Version) Op {
	return Op{Kind: OpPatch, Entity: e, Record: mergedID, BaseVersion: version, Cells: []Input{{FieldMergedInto, LinkValue(survivorID)}}}
}

// MergeSurvivorID returns the id of the surviving record if the op is a merge, and zero otherwise.
func (op *Op) MergeSurvivorID() RecordID {
	if op.Kind != OpPatch || len(op.Cells) != 1 || op.Cells[0].Field != FieldMergedInto {
		return RecordID{}
	}
	return op.Cells[0].Value.Link()
}

// MergeID returns the id of the EntityMerge record that describes the merge of mergedID, whether or not
// that merge was undone.
func MergeID(e EntityID, mergedID RecordID) RecordID {
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint16([]byte("tradepost merge v1"), uint16(e)), mergedID[:]...))
	return HashID(sum)
}

// HashID converts a hash to a record id (UUIDv8, RFC 9562 §5.8).
func HashID(sum [sha256.Size]byte) RecordID {
	id := RecordID(sum[:16])
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return id
}

// Merged reports whether r is the tombstone of a merged record. It has no values: the
// survivor and the merge record have them.
func (r *Record) Merged() bool { return r.Deleted && len(r.Cells) == 0 }

// maxMergeChain is the longest chain of merges that Survivor follows.
const maxMergeChain = 100

// Survivor follows the merges of a record and returns the final surviving record, or that record's
// tombstone if it has since been deleted. It returns nil if the record was not merged or lookup cannot
// find the survivor. Like [View.Record], lookup returns a record, its tombstone or nil.
func Survivor(lookup func(EntityID, RecordID) (*Record, error), e EntityID, id RecordID) (*Record, error) {
	var found *Record
	for range maxMergeChain {
		m, err := lookup(EntityMerge, MergeID(e, id))
		if err != nil || m == nil || m.Value(MergeStatus).Str() != StatusMerged {
			return found, err
		}
		if id, err = ParseRecordID(m.Value(MergeInto).Str()); err != nil {
			return found, nil
		}
		r, err := lookup(e, id)
		if err != nil || r != nil && !r.Deleted {
			return r, err
		}
		found = r
	}
	return found, nil
}

// MergeUndoneRev returns the revision at which the merge described by r was undone. It returns 0 if the
// merge is still in effect or r is not a merge record.
func (r *Record) MergeUndoneRev() Rev {
	if r.Entity != EntityMerge || r.Value(MergeStatus).Str() != StatusUndone {
		return 0
	}
	return r.Cell(MergeStatus).Stamp.Rev
}

// MaxMovedRecords limits how many records may link to a merged record or belong to a converted lead. They
// are all reparented in a single decision, and all other writes wait for it.
const MaxMovedRecords = 10_000

// Offsets of the field numbers in a merge record.
//
// A merge record stores the earlier state of both records in cells whose field numbers are shifted by
// these offsets: all cells of the merged record, and the changed cells of the survivor. A merge can
// therefore be undone at any time, at any node that has the merge record.
const (
	MergedCellsOffset FieldID = 1 << 15
	PriorCellsOffset  FieldID = 3 << 14
	MergeFieldIDLimit FieldID = 1 << 14 // field numbers must be below this
)

// Statuses of a merge record.
const (
	StatusMerged = "merged"
	StatusUndone = "undone"
)

// MergedKey returns the element of a merge record's MergeKeys that stands for the value v of the unique
// field f. It is a hash, so that it discloses no hidden value and is not changed by the folding of index
// keys.
func MergedKey(e *Entity, f *Field, v Value) string { return KeyedID(e, f, v).String() }

// SurvivorByKey returns the survivor of the merge in which a record lost the value v of its unique field f.
// Like [Survivor], it follows later merges and may return a tombstone. It returns nil if there is no such
// merge or it was undone. If the value was reused and merged again, the latest merge counts.
func SurvivorByKey(view View, e *Entity, f *Field, v Value) (*Record, error) {
	merges := view.Schema().EntityByID(EntityMerge)
	var latest *Record
	for m, err := range view.Having(merges, merges.FieldByID(MergeKeys), ChoicesValue(MergedKey(e, f, v))) {
		if err != nil {
			return nil, err
		}
		if m.Value(MergeStatus).Str() == StatusMerged && (latest == nil || m.Cell(MergeKeys).Stamp.Rev > latest.Cell(MergeKeys).Stamp.Rev) {
			latest = m
		}
	}
	if latest == nil {
		return nil, nil
	}
	id, err := ParseRecordID(latest.Value(MergeRecord).Str())
	if err != nil {
		return nil, nil
	}
	return Survivor(view.Record, e.ID, id)
}

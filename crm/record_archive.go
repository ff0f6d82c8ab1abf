package crm

import (
	"fmt"
	"hash/fnv"
	"math"
	"strings"
)

// IntentLoad is the intent of the edits that store the records of a complete archive as they are, without rules or
// derived values. Only an administrator's import at a master can make them, and each op is a [LoadOp]. See
// docs/internals/design/0065-complete-archive.md.
const IntentLoad = "complete-archive" + IntentImportSuffix

// FieldArchive is the system cell that identifies the archive from which a record was last loaded.
const FieldArchive FieldID = 15

// LoadingSuffix ends the value of [FieldArchive] until a record has the last of its versions in the archive.
const LoadingSuffix = "+"

// Loading reports whether r is an earlier version, stored only for the history. Background work must not act on it.
func (r *Record) Loading() bool { return strings.HasSuffix(r.Value(FieldArchive).Str(), LoadingSuffix) }

// FormerBranch is the node of the loaded edits that were made at a branch. No node has this number, so the deferred
// work that they define does not gain the authority of a master.
const FormerBranch NodeID = math.MaxInt32

// firstLoadedSeq is above every sequence number. Twice its value is still exact in JavaScript.
const firstLoadedSeq = 1 << 52

// LoadedStamp returns the stamp, without a revision, for an edit that was made in another cluster. The values of one
// edit get the same Seq, whichever mutations load them. node is 0 for a derived value.
func LoadedStamp(at HLC, actor string, node NodeID) Stamp {
	h := fnv.New64a()
	fmt.Fprint(h, uint64(at), actor)
	return Stamp{HLC: at, Node: node, Seq: firstLoadedSeq | Seq(h.Sum64()%firstLoadedSeq), Actor: actor}
}

// Loaded reports whether s comes from [LoadedStamp], and so names no mutation of this cluster.
func (s Stamp) Loaded() bool { return s.Seq/firstLoadedSeq == 1 }

// LoadOp returns the op that replaces stored, which is nil for a new record, with r. It is rejected if the record has
// changed since. The cells of r whose stamp has a revision stand for the stored ones, and are sent without their values.
func LoadOp(stored, r *Record) Op {
	sent := r.Clone()
	if sent.Stamp.Rev = 0; stored != nil {
		sent.Stamp.Rev = stored.Stamp.Rev
	}
	for i, c := range sent.Cells {
		if c.Stamp.Rev != 0 {
			sent.Cells[i] = Cell{Field: c.Field, Stamp: Stamp{Rev: 1}}
		}
	}
	encoded := FileValue(AppendRecord(nil, sent))
	return Op{Kind: OpPatch, Entity: r.Entity, Record: r.ID, Cells: []Input{{FieldArchive, encoded}}}
}

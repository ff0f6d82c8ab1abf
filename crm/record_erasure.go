package crm

import (
	"slices"
	"strconv"
)

// FieldErasureStatus marks a record with earlier values that every node must drop. If its value is StatusErased, that
// is all of them, and the record accepts no more edits. If it is StatusCleaned, see FieldCleaned.
const FieldErasureStatus FieldID = 7

// FieldCleaned is the system cell that lists the IDs of the fields from which mentions of a person were removed. The
// stamp of each element says up to which revision that field's history is erased.
const FieldCleaned FieldID = 11

// IntentErase is the intent of the edits that the masters make for an erasure. Validation rules do not apply to them.
const IntentErase = "person.erase"

// IntentRedact is the intent of the edits with which the masters remove mentions of an erased person. Their values are
// stored as they are, whatever the record's state and rules.
const IntentRedact = "person.clean"

// Values of [FieldErasureStatus].
const (
	StatusErased  = "erased"
	StatusCleaned = "cleaned"
)

// ErasedText is the placeholder for an erased text.
const ErasedText = "(erased)"

// Erased reports whether the record was erased. An erased record holds no personal data, except a name and
// address that sales documents still need.
func (r *Record) Erased() bool { return r.Value(FieldErasureStatus).Str() == StatusErased }

// ErasureRev returns the revision at which the record's earlier values were erased, or 0 if they never
// were.
func (r *Record) ErasureRev() Rev {
	if c := r.Cell(FieldErasureStatus); c != nil {
		return c.Stamp.Rev
	}
	return 0
}

// CleanedRev returns the revision at which the history of one field was last erased, or 0 if it never was.
func (r *Record) CleanedRev(f FieldID) Rev {
	if c := r.Cell(FieldCleaned); c != nil {
		if i := slices.Index(c.Value.Set(), strconv.Itoa(int(f))); i >= 0 {
			return c.Elems[i].Rev
		}
	}
	return 0
}

// MarkCleaned records that the edit with the stamp erases the history of a field.
func (r *Record) MarkCleaned(f FieldID, s Stamp) {
	name := strconv.Itoa(int(f))
	v := ChoicesValue(slices.Concat(r.Value(FieldCleaned).Set(), []string{name})...)
	c := r.Cell(FieldCleaned).WithValue(v, s)
	c.Field, c.Stamp, c.Elems[slices.Index(v.Set(), name)] = FieldCleaned, s, s
	r.SetCell(c)
}

// WithValue returns a copy of c, which may be nil, with another value and the same stamps. Elements that are new to a set
// get the stamp added.
func (c *Cell) WithValue(v Value, added Stamp) Cell {
	out := Cell{Value: v, Elems: ElemStamps(v, added)}
	if c == nil {
		return out
	}
	out.Field, out.Stamp = c.Field, c.Stamp
	for i, elem := range v.Set() {
		if j := slices.Index(c.Value.Set(), elem); j >= 0 {
			out.Elems[i] = c.Elems[j]
		}
	}
	return out
}

// DeletedWith reports whether one edit deleted the tombstones r and other. It ignores the revision, which a redaction raises.
func (r *Record) DeletedWith(other *Record) bool {
	s := r.Stamp
	s.Rev = other.Stamp.Rev
	return s == other.Stamp
}

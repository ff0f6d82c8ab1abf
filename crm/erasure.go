package crm

// FieldErasureStatus marks a record whose earlier values every node must drop. If its value is
// StatusErased, the record also accepts no more edits. If it is StatusCleaned, only the record's history
// was erased.
const FieldErasureStatus FieldID = 7

// Values of [FieldErasureStatus].
const (
	StatusErased  = "erased"
	StatusCleaned = "cleaned"
)

// ErasedText is the placeholder for an erased text in a required field.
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

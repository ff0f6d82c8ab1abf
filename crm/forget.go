package crm

// FieldForgotten says of a record that nobody keeps what it was before this was set, and
// whether it was erased: then it takes no edits either.
const FieldForgotten FieldID = 7

// Values of [FieldForgotten].
const (
	StatusErased  = "erased"
	StatusCleaned = "cleaned"
)

// ErasedText stands where a text that a record must have was erased.
const ErasedText = "(erased)"

// Erased reports whether the record was erased. What is left of it is about nobody, but for
// the name and address that papers still need.
func (r *Record) Erased() bool { return r.Value(FieldForgotten).Str() == StatusErased }

// Forgotten returns the Rev from which on nothing is to be known of what the record was
// before; 0 if there is none.
func (r *Record) Forgotten() Rev {
	if c := r.Cell(FieldForgotten); c != nil {
		return c.Stamp.Rev
	}
	return 0
}

package crm

import (
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm/field"
)

// Formats of a Choices field.
const (
	FormatEmail = "email" // its elements are email addresses; parsing converts them to lowercase
	FormatPhone = "phone" // its elements are phone numbers
)

// ElementKind returns Email or Phone for a set with that format, and the field's own kind otherwise.
func (f *Field) ElementKind() Kind {
	switch {
	case f.Kind == Choices && f.Format == FormatEmail:
		return Email
	case f.Kind == Choices && f.Format == FormatPhone:
		return Phone
	}
	return f.Kind
}

// Elements yields each element of a set that has a format, as a value of the [Field.ElementKind]. For any other field
// it yields v, unless that is Null.
func (f *Field) Elements(v Value) iter.Seq[Value] {
	return func(yield func(Value) bool) {
		kind := f.ElementKind()
		if kind == f.Kind {
			if !v.IsNull() {
				yield(v)
			}
			return
		}
		for _, s := range v.set {
			if !yield(stringValue(kind, s)) {
				return
			}
		}
	}
}

// Element returns the form in which the set f stores s.
func (f *Field) Element(s string) string {
	if f.Format == FormatEmail {
		return FoldCase(s)
	}
	return f.canonicalOption(s)
}

// HasDetail reports whether any field of the record has the email address or phone number v, however it is written.
func (r Row) HasDetail(v Value) bool {
	key := (&Field{Kind: v.kind}).EqualityKey
	for _, f := range r.Entity.Fields {
		if f.ElementKind() != v.kind || !f.Search { // such as a fax number, by which nobody is found
			continue
		}
		for have := range f.Elements(r.Record.Value(f.ID)) {
			if key(have) == key(v) {
				return true
			}
		}
	}
	return false
}

// Emails returns the primary email address of a record, if it has one, followed by its other addresses.
func (r Row) Emails() (addresses []string) {
	if primary := r.Text(field.Email); primary != "" {
		addresses = append(addresses, primary)
	}
	return append(addresses, r.Value(field.OtherEmails).Set()...)
}

// HasEmail reports whether the address is among [Row.Emails], ignoring case.
func (r Row) HasEmail(address string) bool {
	_, ok := r.EmailStamp(address)
	return ok
}

// EmailStamp returns the stamp of the edit that gave the record one of its [Row.Emails].
func (r Row) EmailStamp(address string) (_ Stamp, ok bool) {
	matches := func(s string) bool { return s != "" && FoldCase(s) == FoldCase(address) }
	if matches(r.Text(field.Email)) {
		return r.Cell(field.Email).Stamp, true
	}
	if i := slices.IndexFunc(r.Value(field.OtherEmails).Set(), matches); i >= 0 {
		return r.Cell(field.OtherEmails).Elems[i], true
	}
	return Stamp{}, false
}

// A ValueIndex finds records by the value of an indexed field, as [View.Having] does.
type ValueIndex interface {
	Having(*Entity, *Field, Value) iter.Seq2[*Record, error]
}

// WithEmail returns the live records of e that have the address among their [Row.Emails]. Those whose primary address it
// is come first. e may be nil.
func WithEmail(index ValueIndex, e *Entity, address string) (found []*Record, _ error) {
	if e == nil || address == "" {
		return nil, nil
	}
	seen := map[RecordID]bool{}
	for _, name := range []string{field.Email, field.OtherEmails} {
		f := e.Field(name)
		if f == nil || !f.Indexed && !f.Unique {
			continue
		}
		for r, err := range index.Having(e, f, f.Holding(EmailValue(address))) {
			if err != nil {
				return nil, err
			}
			if !seen[r.ID] && e.Row(r).HasEmail(address) { // the index of a set also ignores accents
				found, seen[r.ID] = append(found, r), true
			}
		}
	}
	return found, nil
}

// Holding returns the value of f whose only element is v. It reverses [Field.Elements].
func (f *Field) Holding(v Value) Value {
	if f.ElementKind() == f.Kind {
		return v
	}
	return ChoicesValue(f.Element(v.str))
}

package crm

import (
	"strings"
	"unicode"
)

// FoldCase returns s in lower case. Unlike [FoldText], it keeps accents and spaces, so it is safe for
// identifiers such as email addresses. Texts with equal results also have equal results of FoldText.
func FoldCase(s string) string {
	return strings.Map(func(r rune) rune {
		if r == 'ς' { // the form of σ at the end of a word
			return 'σ'
		}
		if lower := unicode.ToLower(r); unicode.ToUpper(lower) == r { // false for look-alikes such as the Kelvin sign
			return lower
		}
		return r
	}, s)
}

// IgnoresCase reports whether the field is an identifier whose values are equal if they differ only in case.
func (f *Field) IgnoresCase() bool { return f.IgnoreCase || f.Kind == Email }

// IsIdentifier reports whether the field's values identify something, so that accents and spaces are
// significant. Case is too, unless the field ignores it.
func (f *Field) IsIdentifier() bool { return f.Unique || f.IgnoresCase() }

// EqualityText returns the form in which the field's texts are tested for equality. An identifier is
// compared exactly, or without case if the field ignores case. Any other text is compared as in a search.
func (f *Field) EqualityText(s string) string {
	switch {
	case f.IgnoresCase():
		return FoldCase(s)
	case f.Unique:
		return s
	}
	return FoldText(s)
}

// EqualityKey returns a string that two values of the field share if and only if they are equal. Equal
// values have the same index key ([AppendKey]), but different values may have it too.
func (f *Field) EqualityKey(v Value) string {
	switch v.kind {
	case Text, Choice, Email, URL:
		return f.EqualityText(v.str)
	}
	return string(AppendKey(nil, v))
}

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

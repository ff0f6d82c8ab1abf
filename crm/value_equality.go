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

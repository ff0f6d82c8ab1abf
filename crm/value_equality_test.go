package crm

import (
	"testing"
	"unicode"
)

func TestField_EqualityKey(t *testing.T) {
	unique, ignoring := &Field{Kind: Text, Unique: true}, &Field{Kind: Text, Unique: true, IgnoreCase: true}
	email, plain := &Field{Kind: Email}, &Field{Kind: Text}
	for _, c := range []struct {
		field *Field
		a, b  string
		equal bool
	}{
		{unique, "0016g00000XyZaa", "0016g00000XyZaA", false},
		{unique, "A 1", "A  1", false},
		{unique, "Bär", "Bär", true},
		{ignoring, "Bär", "BÄR", true},
		{ignoring, "Bär", "Bar", false},
		{ignoring, "Maße", "Masse", false},
		{ignoring, "οδος", "ΟΔΟΣ", true},
		{email, "Ana@Example.com", "ana@example.com", true},
		{email, "josé@example.com", "jose@example.com", false},
		{email, "\u212aim@example.com", "kim@example.com", false},
		{plain, "Bär", "BAR", true},
	} {
		if got := c.field.EqualityKey(TextValue(c.a)) == c.field.EqualityKey(TextValue(c.b)); got != c.equal {
			t.Errorf("%+v: %q equals %q is %t, want %t", *c.field, c.a, c.b, got, c.equal)
		}
	}
}

// A lookup reads the index by folded text, so it would miss a value for which this does not hold.
func TestFoldCase_KeepsTheIndexKey(t *testing.T) {
	for r := range unicode.MaxRune {
		if s := string(r); FoldCase(s) != s && FoldText(FoldCase(s)) != FoldText(s) {
			t.Errorf("%U: FoldText gives %q, but %q after FoldCase", r, FoldText(s), FoldText(FoldCase(s)))
		}
	}
}

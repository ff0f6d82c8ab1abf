package crm_test

import (
	"testing"
	"unicode"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestField_EqualityKey(t *testing.T) {
	unique, ignoring := &crm.Field{Kind: crm.Text, Unique: true}, &crm.Field{Kind: crm.Text, Unique: true, IgnoreCase: true}
	email, plain := &crm.Field{Kind: crm.Email}, &crm.Field{Kind: crm.Text}
	for _, c := range []struct {
		field *crm.Field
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
		if got := c.field.EqualityKey(crm.TextValue(c.a)) == c.field.EqualityKey(crm.TextValue(c.b)); got != c.equal {
			t.Errorf("%+v: %q equals %q is %t, want %t", *c.field, c.a, c.b, got, c.equal)
		}
	}
}

// A lookup reads the index by folded text, so it would miss a value for which this does not hold.
func TestFoldCase_KeepsTheIndexKey(t *testing.T) {
	for r := range unicode.MaxRune {
		if s := string(r); crm.FoldCase(s) != s && crm.FoldText(crm.FoldCase(s)) != crm.FoldText(s) {
			t.Errorf("%U: FoldText gives %q, but %q after FoldCase", r, crm.FoldText(s), crm.FoldText(crm.FoldCase(s)))
		}
	}
}

package app

import (
	"bytes"
	"encoding/json"
	"testing"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
)

func FuzzAppendString(f *testing.F) {
	f.Add("Häusler <b>\u2028\x00\x7f\xff\"\\\ufffd")
	f.Fuzz(func(t *testing.T, s string) {
		got := AppendString(nil, s)
		want, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		if utf8.ValidString(s) && !bytes.Equal(got, want) {
			t.Fatalf("AppendString(%q) = %s, want %s", s, got, want)
		}
		if !json.Valid(got) {
			t.Fatalf("AppendString(%q) = %s, want valid JSON", s, got)
		}
	})
}

// The hand-written encoder must produce the same JSON as package crm.
func TestAppendValue(t *testing.T) {
	values := []crm.Value{
		{}, crm.TextValue("a<b"),
		crm.IntegerValue(-7), crm.DecimalValue(-5, 2, ""), crm.DecimalValue(1250, 2, "EUR"), crm.BoolValue(true),
		crm.DateDays(20000), crm.InstantMillis(1_700_000_000_123),
		crm.ChoiceValue("x"), crm.ChoicesValue("b", "a"), crm.LinkValue(crm.RecordID{1, 2, 255}),
		crm.EmailValue("a@b.c"), crm.PhoneValue("+1 2"), crm.URLValue("https://x.y/?a=1&b=2"),
		crm.AddressValue(crm.PostalAddress{Street: "1 \"A\"", Country: "PT"}),
		crm.AddressValue(crm.PostalAddress{City: "x"}),
	}
	for _, v := range values {
		want, err := v.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		if got := AppendValue(nil, v); string(got) != string(want) {
			t.Errorf("AppendValue(%s) = %s, want %s", v.Kind(), got, want)
		}
	}
}

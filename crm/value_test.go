package crm_test

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
)

func genValue(k crm.Kind) *rapid.Generator[crm.Value] {
	text := rapid.StringMatching(`[a-zA-ZäöüÅéŁß0-9 ]{1,12}`)
	return rapid.Custom(func(t *rapid.T) crm.Value {
		switch k {
		case crm.Integer:
			return crm.IntegerValue(rapid.Int64().Draw(t, "n"))
		case crm.Decimal:
			n := rapid.Int64().Draw(t, "n")
			scale := rapid.Uint8Range(0, crm.MaxScale).Draw(t, "scale")
			currency := rapid.SampledFrom([]string{"", "EUR", "USD"}).Draw(t, "currency")
			return crm.DecimalValue(n, scale, currency)
		case crm.Bool:
			return crm.BoolValue(rapid.Bool().Draw(t, "b"))
		case crm.Date:
			return crm.DateDays(rapid.Int64Range(-300000, 300000).Draw(t, "days"))
		case crm.Instant:
			return crm.InstantMillis(rapid.Int64Range(-1<<45, 1<<45).Draw(t, "ms"))
		case crm.Choices:
			return crm.ChoicesValue(rapid.SliceOfN(text, 1, 5).Draw(t, "set")...)
		case crm.Link:
			id := crm.RecordID(rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "id"))
			return crm.LinkValue(id)
		case crm.Address:
			return crm.AddressValue(crm.PostalAddress{Street: text.Draw(t, "street"), City: text.Draw(t, "city")})
		}
		ofText := map[crm.Kind]func(string) crm.Value{
			crm.Text: crm.TextValue, crm.Choice: crm.ChoiceValue, crm.Email: crm.EmailValue, crm.Phone: crm.PhoneValue, crm.URL: crm.URLValue,
		}
		return ofText[k](text.Draw(t, "s"))
	})
}

func TestValue_CodecRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := genValue(crm.Kind(rapid.IntRange(1, 13).Draw(t, "kind"))).Draw(t, "v")
		got, rest, err := crm.DecodeValue(append(crm.AppendValue(nil, v), "tail"...))
		if err != nil || string(rest) != "tail" || !got.Equal(v) || got.Scale() != v.Scale() {
			t.Fatalf("%v round-trips as %v, %q, %v", v, got, rest, err)
		}
	})
}

func TestKey_OrdersLikeCompare(t *testing.T) {
	for k := crm.Integer; k <= crm.Address; k++ {
		if k == crm.Choices || k == crm.Phone {
			continue
		}
		t.Run(k.String(), func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				v, w := genValue(k).Draw(t, "v"), genValue(k).Draw(t, "w")
				if got, want := crm.KeyLen(crm.AppendKey(crm.AppendKey(nil, v), w)), len(crm.AppendKey(nil, v)); got != want {
					t.Errorf("KeyLen of %v followed by %v = %d, want %d", v, w, got, want)
				}
				got, want := bytes.Compare(crm.AppendKey(nil, v), crm.AppendKey(nil, w)), crm.Compare(v, w)
				if got == 0 && crm.FoldText(v.String()) == crm.FoldText(w.String()) {
					return
				}
				if got != want {
					t.Fatalf("comparing the keys of %v and %v: got %d, want %d", v, w, got, want)
				}
			})
		})
	}
}

func TestKey_NullFirstAndDecimalsByNumber(t *testing.T) {
	vals := []crm.Value{
		{}, crm.DecimalValue(-1500, 3, ""), crm.DecimalValue(-1, 0, ""), crm.DecimalValue(0, 2, ""),
		crm.DecimalValue(15, 1, ""), crm.DecimalValue(1501, 3, ""), crm.DecimalValue(1<<62, 0, ""),
	}
	for i := range vals[1:] {
		if bytes.Compare(crm.AppendKey(nil, vals[i]), crm.AppendKey(nil, vals[i+1])) >= 0 {
			t.Errorf("key of %v is not below that of %v", vals[i], vals[i+1])
		}
	}
	if !bytes.Equal(crm.AppendKey(nil, crm.DecimalValue(15, 1, "")), crm.AppendKey(nil, crm.DecimalValue(150, 2, ""))) {
		t.Error("1.5 and 1.50 have different keys")
	}
}

func TestFoldText(t *testing.T) {
	for in, want := range map[string]string{
		"Häusler": "hausler", "ŁÓDŹ": "lodz", "Straße": "strasse", "  Two   words ": "two words", "Ærø": "aero", "plain": "plain",
		"Αθήνα": "αθηνα", "Чайковский": "чаиковскии", "東京": "東京", "e\u0301te\u0301": "ete", "İstanbul": "istanbul", "": "", "a\x00b": "a b",
	} {
		if got := crm.FoldText(in); got != want {
			t.Errorf("FoldText(%q) = %q, want %q", in, got, want)
		}
		if got := crm.FoldText(crm.FoldText(in)); got != want {
			t.Errorf("folding %q twice gives %q", in, got)
		}
	}
	if got := crm.Words("Müller & Söhne, Müller GmbH"); !slices.Equal(got, []string{"muller", "sohne", "gmbh"}) {
		t.Errorf("Words: %q", got)
	}
}

func TestField_ParseText(t *testing.T) {
	money := &crm.Field{Name: "amount", Kind: crm.Decimal, Money: true}
	for _, c := range []struct {
		f        *crm.Field
		in, want string
		code     crm.Code
	}{
		{money, "1265.50", "1265.50", ""}, {money, "1,265.50", "1265.50", ""},
		{money, "$ 12.5", "12.5 USD", ""}, {money, "12.50 €", "12.50 EUR", ""}, {money, "EUR 3", "3 EUR", ""},
		{money, "-0.05 GBP", "-0.05 GBP", ""}, {money, "1,265", "", crm.CodeInvalid},
		{money, "12.", "", crm.CodeInvalid}, {money, "1.0000000001", "", crm.CodeInvalid},
		{money, "1e3", "", crm.CodeInvalid}, {money, "abc", "", crm.CodeInvalid},
		{money, "99999999999999999999", "", crm.CodeInvalid}, {money, "1,26,500", "", crm.CodeInvalid},
		{&crm.Field{Name: "rate", Kind: crm.Decimal}, "5 EUR", "", crm.CodeInvalid},
		{&crm.Field{Name: "n", Kind: crm.Integer}, "-7", "-7", ""}, {&crm.Field{Name: "n", Kind: crm.Integer}, "7.0", "", crm.CodeInvalid},
		{&crm.Field{Name: "d", Kind: crm.Date}, "1996-07-04 00:00:00.000", "1996-07-04", ""},
		{&crm.Field{Name: "d", Kind: crm.Date}, "04/07/1996", "", crm.CodeInvalid},
		{&crm.Field{Name: "at", Kind: crm.Instant}, "2026-11-21T09:30:00+01:00", "2026-11-21T08:30:00.000Z", ""},
		{&crm.Field{Name: "b", Kind: crm.Bool}, "Yes", "true", ""}, {&crm.Field{Name: "b", Kind: crm.Bool}, "maybe", "", crm.CodeInvalid},
		{&crm.Field{Name: "e", Kind: crm.Email}, "a@b.example", "a@b.example", ""}, {&crm.Field{Name: "e", Kind: crm.Email}, "a b@c", "", crm.CodeInvalid},
		{&crm.Field{Name: "u", Kind: crm.URL}, "example.com", "https://example.com", ""},
		{&crm.Field{Name: "u", Kind: crm.URL}, "javascript://x", "", crm.CodeInvalid},
		{&crm.Field{Name: "c", Kind: crm.Choice, Options: []crm.Option{{Value: "won", Label: "Closed Won"}}}, "closed won", "won", ""},
		{&crm.Field{Name: "c", Kind: crm.Choice, Options: []crm.Option{{Value: "won"}}}, "win", "", crm.CodeInvalid},
		{&crm.Field{Name: "t", Kind: crm.Text}, "nul\x00", "", crm.CodeInvalid}, {&crm.Field{Name: "t", Kind: crm.Text}, "\xff", "", crm.CodeInvalid},
		{&crm.Field{Name: "t", Kind: crm.Text, Max: 3}, "long", "", crm.CodeTooLarge}, {&crm.Field{Name: "s", Kind: crm.Choices}, "b; a;b", "a;b", ""},
		{&crm.Field{Name: "l", Kind: crm.Link}, "nonsense", "", crm.CodeInvalid}, {money, "", "", ""},
	} {
		v, err := c.f.ParseText(c.in)
		if crm.CodeOf(err) != c.code || v.String() != c.want {
			t.Errorf("%s %q: got %q, %v; want %q, code %q", c.f.Kind, c.in, v, err, c.want, c.code)
		}
	}
}

func TestValue_JSONRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		k := crm.Kind(rapid.SampledFrom([]int{1, 2, 3, 4, 5, 6, 7, 9, 13}).Draw(t, "kind"))
		v := genValue(k).Draw(t, "v")
		if v.Kind() == crm.Text && strings.TrimSpace(v.Str()) != v.Str() || k == crm.Choice && strings.TrimSpace(v.Str()) != v.Str() {
			t.Skip("parsing trims")
		}
		if k == crm.Date && (v.Time().Year() < 1000 || v.Time().Year() > 9999) || k == crm.Instant && v.Time().Year() < 1000 {
			t.Skip("year out of range")
		}
		raw, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		f := &crm.Field{Name: "f", Kind: k, Money: true}
		got, err := f.ParseJSON(raw)
		if err != nil || !got.Equal(v) && k != crm.Address {
			t.Fatalf("%s round-trips as %v, %v", raw, got, err)
		}
	})
}

func TestPhone_E164(t *testing.T) {
	for in, want := range map[string]string{"+351 21 000 0000": "+351210000000", "0049 (30) 12345": "+493012345", "030 12345": "", "+1": ""} {
		if got := crm.PhoneValue(in).E164(); got != want {
			t.Errorf("E164(%q) = %q, want %q", in, got, want)
		}
	}
}

func TestRecordID(t *testing.T) {
	at := time.UnixMilli(0x0123456789ab)
	id := crm.NewRecordID(at, bytes.NewReader(bytes.Repeat([]byte{0xff}, 10)))
	if got, want := id.String(), "01234567-89ab-7fff-bfff-ffffffffffff"; got != want {
		t.Fatalf("id %s, want %s", got, want)
	}
	parsed, err := crm.ParseRecordID(strings.ToUpper(id.String()))
	if err != nil || parsed != id {
		t.Fatalf("ParseRecordID: got %v, %v, want %v", parsed, err, id)
	}
	for _, bad := range []string{"", "x", id.String()[:35] + "g", strings.ReplaceAll(id.String(), "-", "_")} {
		if _, err := crm.ParseRecordID(bad); err == nil {
			t.Errorf("%q: parsed, want an error", bad)
		}
	}
}

func FuzzDecodeRecord(f *testing.F) {
	f.Add(crm.AppendRecord(nil, sampleRecord()))
	f.Fuzz(func(t *testing.T, in []byte) {
		r, err := crm.DecodeRecord(16, rid(1), in)
		if err != nil {
			return
		}
		decoded, err := crm.DecodeRecord(16, rid(1), crm.AppendRecord(nil, r))
		if err != nil || !bytes.Equal(crm.AppendRecord(nil, decoded), crm.AppendRecord(nil, r)) {
			t.Fatalf("re-encoding changed the record: %v", err)
		}
	})
}

func FuzzDecodeMutation(f *testing.F) {
	f.Add(crm.AppendMutation(nil, sampleMutation(0)))
	f.Add(crm.AppendMutation(nil, sampleMutation(sampleTimeline)))
	f.Add(crm.AppendMutation(nil,
		&crm.Mutation{Node: 3, Incarnation: 1, Seq: 7, Actor: "ann", Intent: "x", Ops: []crm.Op{patchOp(16, rid(1), 4, textInput(16, "a"))},
			Guards: []crm.Guard{{Kind: crm.GuardExists, Entity: 16, Record: rid(1)}}}))
	f.Fuzz(func(t *testing.T, in []byte) {
		m, err := crm.DecodeMutation(in)
		if err == nil && !bytes.Equal(crm.AppendMutation(nil, m), in) {
			t.Fatal("two encodings of one mutation: the chain hash would differ")
		}
	})
}

func TestField_ParsesChoiceByValueOrLabel(t *testing.T) {
	f := &crm.Field{Name: "status", Kind: crm.Choice, Options: []crm.Option{{Value: "closed_lost", Label: "Lost"}}}
	for _, text := range []string{"closed_lost", "lost", "Closed Lost"} {
		if v, err := f.ParseText(text); err != nil || v.Str() != "closed_lost" {
			t.Errorf("ParseText(%q) = %v, %v; want closed_lost", text, v, err)
		}
	}
}

func TestDecimal_SaysWhyItIsRefused(t *testing.T) {
	f := &crm.Field{Name: "price", Kind: crm.Decimal, Money: true}
	for text, want := range map[string]string{
		`"99999999999999999999.99"`:                              "is too large",
		`{"amount":"-99999999999999999999.99","currency":"EUR"}`: "is too large",
		`"0.12345678901234567890123"`:                            "at most 9 decimals",
		`"much"`:                                                 "is not a number",
	} {
		if _, err := f.ParseJSON([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseJSON(%s) = %v, want an error with %q", text, err, want)
		}
	}
}

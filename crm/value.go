package crm

import (
	"cmp"
	"math"
	"math/big"
	"slices"
	"strings"
	"time"
)

// Kind is the type of a value. Numbers are stored and sent: never renumber.
type Kind uint8

// The closed set of kinds.
const (
	Null      Kind = 0 // no value
	Text      Kind = 1 // UTF-8, no control characters but tab and newline
	Integer   Kind = 2 // 64-bit signed
	Decimal   Kind = 3 // exact: unscaled int64 × 10^-scale, scale 0..9, optional ISO 4217 currency
	Bool      Kind = 4
	Date      Kind = 5 // days since 1970-01-01
	Instant   Kind = 6 // Unix milliseconds, UTC
	Choice    Kind = 7 // one of the field's choices
	Choices   Kind = 8 // a set of choices
	Link      Kind = 9 // the id of a record of the field's target entity
	Email     Kind = 10
	Phone     Kind = 11 // a phone number, international if its country is known; see SplitPhone
	URL       Kind = 12 // http or https
	Address   Kind = 13 // street, city, state, postal code, country
	Encrypted Kind = 14 // a text that package fieldcrypt has encrypted
	File      Kind = 15 // bytes of a file, of any content
)

var kindNames = [...]string{
	"null", "text", "integer", "decimal", "bool", "date", "instant", "choice", "choices", "link",
	"email", "phone", "url", "address", "encrypted", "file",
}

// String returns the kind's name as the schema and the API spell it.
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return "kind(?)"
}

// Opaque reports whether values of the kind are raw bytes that cannot be sorted, searched or summed.
func (k Kind) Opaque() bool { return k == Encrypted || k == File }

// ParseKind returns the kind that String names.
func ParseKind(name string) (Kind, bool) {
	i := slices.Index(kindNames[:], name)
	return Kind(max(i, 0)), i > 0
}

// Limits on a text, in bytes.
const (
	MaxText     = 32 << 10  // unless its field has another limit
	MaxLongText = 224 << 10 // in any field; a mutation holds one such text, and a review item holds two
)

// MaxScale is the largest number of digits after the decimal point.
const MaxScale = 9

// A Value is one immutable datum of a kind; the zero Value is Null. Values are
// comparable with [Value.Equal], not with ==.
type Value struct {
	kind  Kind
	scale uint8
	num   int64
	str   string // text; currency of a decimal; 16 bytes of a link; address parts joined by addressSep
	set   []string
}

const addressSep = "\x1f"

// PostalAddress is the content of an Address value.
type PostalAddress struct {
	Street     string `json:"street,omitempty"`
	City       string `json:"city,omitempty"`
	State      string `json:"state,omitempty"`
	PostalCode string `json:"postal_code,omitempty"`
	Country    string `json:"country,omitempty"`
}

// Constructors. They do not validate their argument; use [Field.ParseText] and [Field.Check] for external
// input.

func TextValue(s string) Value       { return stringValue(Text, s) }
func ChoiceValue(s string) Value     { return stringValue(Choice, s) }
func EmailValue(s string) Value      { return stringValue(Email, s) }
func PhoneValue(s string) Value      { return stringValue(Phone, s) }
func URLValue(s string) Value        { return stringValue(URL, s) }
func IntegerValue(n int64) Value     { return Value{kind: Integer, num: n} }
func InstantValue(t time.Time) Value { return Value{kind: Instant, num: t.UnixMilli()} }
func InstantMillis(ms int64) Value   { return Value{kind: Instant, num: ms} }
func LinkValue(id RecordID) Value {
	if id.IsZero() {
		return Value{}
	}
	return Value{kind: Link, str: string(id[:])}
}

// EncryptedValue returns a value that holds a ciphertext from package fieldcrypt.
func EncryptedValue(encrypted []byte) Value { return stringValue(Encrypted, string(encrypted)) }

// FileValue returns a value that holds file content.
func FileValue(b []byte) Value { return stringValue(File, string(b)) }

// BoolValue returns a Bool.
func BoolValue(b bool) Value {
	if b {
		return Value{kind: Bool, num: 1}
	}
	return Value{kind: Bool}
}

// DateValue returns the calendar date of t in t's location.
func DateValue(t time.Time) Value {
	y, m, d := t.Date()
	return DateDays(time.Date(y, m, d, 0, 0, 0, 0, time.UTC).Unix() / 86400)
}

// DateDays returns the date that many days after 1970-01-01.
func DateDays(days int64) Value { return Value{kind: Date, num: days} }

// DecimalValue returns unscaled × 10^-scale, plain (currency "") or money.
func DecimalValue(unscaled int64, scale uint8, currency string) Value {
	return Value{kind: Decimal, num: unscaled, scale: scale, str: currency}
}

// ChoicesValue returns a set; order and repeats of its argument do not matter.
func ChoicesValue(elems ...string) Value {
	s := slices.Clone(elems)
	slices.Sort(s)
	return Value{kind: Choices, set: slices.Compact(s)}
}

// AddressValue returns an Address.
func AddressValue(a PostalAddress) Value {
	if a == (PostalAddress{}) {
		return Value{}
	}
	return Value{kind: Address, str: strings.Join([]string{a.Street, a.City, a.State, a.PostalCode, a.Country}, addressSep)}
}

func stringValue(k Kind, s string) Value {
	if s == "" {
		return Value{}
	}
	return Value{kind: k, str: s}
}

// Kind returns the value's kind.
func (v Value) Kind() Kind { return v.kind }

// IsNull reports whether there is no value. An empty set is null.
func (v Value) IsNull() bool { return v.kind == Null || v.kind == Choices && len(v.set) == 0 }

// Str returns the text of a Text, Choice, Email, Phone or URL, else "".
func (v Value) Str() string {
	switch v.kind {
	case Text, Choice, Email, Phone, URL:
		return v.str
	}
	return ""
}

// Len returns the size in bytes of the text, file, ciphertext, link, address or currency in v.
// The elements of a set are not counted.
func (v Value) Len() int { return len(v.str) }

// Encrypted returns a copy of the ciphertext of an encrypted value, or nil for other kinds.
func (v Value) Encrypted() []byte {
	if v.kind != Encrypted {
		return nil
	}
	return []byte(v.str)
}

// File returns the content of a File value, or "" for other kinds.
func (v Value) File() string {
	if v.kind != File {
		return ""
	}
	return v.str
}

// Int returns an Integer's number, a Date's days, an Instant's milliseconds, a
// Bool's 0 or 1 and a Decimal's unscaled number.
func (v Value) Int() int64 { return v.num }

// Bool reports whether the value is a true Bool.
func (v Value) Bool() bool { return v.kind == Bool && v.num != 0 }

// Scale returns the number of decimal places of a Decimal.
func (v Value) Scale() uint8 { return v.scale }

// Currency returns the ISO 4217 code of a money Decimal, else "".
func (v Value) Currency() string {
	if v.kind == Decimal {
		return v.str
	}
	return ""
}

// Link returns a Link's target, else the zero id.
func (v Value) Link() RecordID {
	var id RecordID
	if v.kind == Link {
		copy(id[:], v.str)
	}
	return id
}

// Set returns the sorted elements of a Choices value. The caller must not modify the slice.
func (v Value) Set() []string { return v.set }

// Time returns the time of an Instant, or midnight of a Date, in UTC.
func (v Value) Time() time.Time {
	if v.kind == Date {
		return time.Unix(v.num*86400, 0).UTC()
	}
	return time.UnixMilli(v.num).UTC()
}

// Address returns an Address's parts.
func (v Value) Address() PostalAddress {
	p := strings.Split(v.str, addressSep)
	if v.kind != Address || len(p) != 5 {
		return PostalAddress{}
	}
	return PostalAddress{Street: p[0], City: p[1], State: p[2], PostalCode: p[3], Country: p[4]}
}

// E164 returns the number of a Phone in the form of ITU-T E.164, or "" if it is not international.
func (v Value) E164() string {
	if v.kind != Phone {
		return ""
	}
	return SplitPhone(v.str).E164()
}

// Equal reports whether the two are the same datum. Decimals are equal if
// their numbers and currencies are (1.50 equals 1.5); nulls of all kinds are
// equal.
func (v Value) Equal(w Value) bool {
	if v.IsNull() || w.IsNull() {
		return v.IsNull() && w.IsNull()
	}
	return v.kind == w.kind && Compare(v, w) == 0 && v.str == w.str
}

// Compare orders values of one kind: numbers and times by size, money by
// currency first, text by its folded form and then by its bytes, null before
// everything. Values of different kinds are ordered by kind.
func Compare(v, w Value) int {
	switch {
	case v.IsNull() || w.IsNull():
		return cmp.Compare(boolToInt(!v.IsNull()), boolToInt(!w.IsNull()))
	case v.kind != w.kind:
		return cmp.Compare(v.kind, w.kind)
	}
	switch v.kind {
	case Integer, Bool, Date, Instant:
		return cmp.Compare(v.num, w.num)
	case Decimal:
		return cmp.Or(cmp.Compare(v.str, w.str), compareDecimal(v, w))
	case Choices:
		return slices.Compare(v.set, w.set)
	case Link, Encrypted, File:
		return cmp.Compare(v.str, w.str)
	}
	return cmp.Or(cmp.Compare(FoldText(v.str), FoldText(w.str)), cmp.Compare(v.str, w.str))
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

func compareDecimal(v, w Value) int {
	if v.scale == w.scale {
		return cmp.Compare(v.num, w.num)
	}
	return v.Rat().Cmp(w.Rat())
}

// Rat returns an Integer's or Decimal's exact number, nil for other kinds.
func (v Value) Rat() *big.Rat {
	switch v.kind {
	case Integer:
		return new(big.Rat).SetInt64(v.num)
	case Decimal:
		return new(big.Rat).SetFrac(big.NewInt(v.num), big.NewInt(pow10[v.scale]))
	}
	return nil
}

var pow10 = [...]int64{1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9}

// Comparable reports whether v and w are not null, of one kind and, if they are amounts, of one
// currency, so that [Compare] orders them by magnitude. Texts are comparable only if they are equal.
func Comparable(v, w Value) bool { return v.kind == w.kind && v.str == w.str && !v.IsNull() }

// ElemStamps returns the [Cell.Elems] for a value set by a single edit: s for each element of a set, and
// nil for any other value.
func ElemStamps(v Value, s Stamp) []Stamp {
	if v.kind != Choices || len(v.set) == 0 {
		return nil
	}
	return slices.Repeat([]Stamp{s}, len(v.set))
}

// Add returns v + w for integers, and for decimals of one currency. A Null
// counts as zero. It reports false if the kinds or currencies differ or the sum
// does not fit.
func Add(v, w Value) (Value, bool) {
	if v.IsNull() {
		return w, true
	}
	if v.kind != w.kind || v.str != w.str || v.kind != Integer && v.kind != Decimal {
		return Value{}, false
	}
	scale := max(v.scale, w.scale)
	a, okA := checkedMul(v.num, pow10[scale-v.scale])
	b, okB := checkedMul(w.num, pow10[scale-w.scale])
	sum := a + b
	if !okA || !okB || b > 0 && sum < a || b < 0 && sum > a {
		return Value{}, false
	}
	return Value{kind: v.kind, num: sum, scale: scale, str: v.str}, true
}

// Negate returns -v for an Integer or a Decimal.
func (v Value) Negate() Value {
	v.num = -v.num
	return v
}

func checkedMul(a, b int64) (int64, bool) {
	p := a * b
	if a != 0 && (p/a != b || a == -1 && b == math.MinInt64) {
		return 0, false
	}
	return p, true
}

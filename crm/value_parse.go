package crm

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// invalid returns a CodeInvalid error for a value of this field.
func (f *Field) invalid(format string, args ...any) error {
	return &Error{Code: CodeInvalid, Item: f.Name, Message: fmt.Sprintf(format, args...)}
}

// ParseText parses user input or a CSV cell. Empty text is Null. For an encrypted field it returns a Text,
// which must be encrypted before it can be committed.
//
// Besides the format of [Value.String], it accepts unambiguous thousands separators, a currency before or
// after an amount, yes/no, several year-first date formats, and choice labels. A link must be a record id;
// the caller resolves any other form.
func (f *Field) ParseText(s string) (Value, error) {
	s = strings.TrimSpace(s)
	if s == "" {
		return Value{}, nil
	}
	v, err := f.parseText(s)
	if err != nil {
		return Value{}, err
	}
	if err := f.CheckInput(v); err != nil {
		return Value{}, err
	}
	return v, nil
}

// CheckInput validates user input like Check, but also accepts plaintext for an encrypted field.
func (f *Field) CheckInput(v Value) error {
	if f.Kind != Encrypted || v.kind != Text {
		return f.Check(v)
	}
	textField := *f
	textField.Kind, textField.Max = Text, f.MaxPlaintext()
	if err := textField.Check(v); err != nil {
		return err
	}
	if f.Format == FormatIBAN && !validIBAN(v.str) {
		return f.invalid("invalid bank account number (IBAN): the check digits do not match; check it for typos")
	}
	return nil
}

// MaxPlaintext returns the maximum plaintext length in bytes of an encrypted field.
func (f *Field) MaxPlaintext() int {
	if f.Max == 0 {
		return 255
	}
	return min(f.Max, 4096)
}

// FormatIBAN is the format of an encrypted field that holds bank account numbers.
const FormatIBAN = "iban"

// validIBAN checks the length and check digits of an IBAN (ISO 13616, ISO 7064 MOD 97-10). Spaces are
// ignored.
func validIBAN(s string) bool {
	s = strings.ToUpper(strings.Join(strings.Fields(s), ""))
	if len(s) < 15 || len(s) > 34 {
		return false
	}
	rest := 0
	for _, c := range []byte(s[4:] + s[:4]) {
		switch {
		case c >= '0' && c <= '9':
			rest = (rest*10 + int(c-'0')) % 97
		case c >= 'A' && c <= 'Z':
			rest = (rest*100 + int(c-'A') + 10) % 97
		default:
			return false
		}
	}
	return rest == 1
}

func (f *Field) parseText(s string) (Value, error) {
	switch f.Kind {
	case Encrypted:
		return TextValue(s), nil
	case Integer:
		n, err := strconv.ParseInt(strings.ReplaceAll(s, "_", ""), 10, 64)
		if err != nil {
			return Value{}, f.invalid("%q is not a whole number", Clip(s))
		}
		return IntegerValue(n), nil
	case Decimal:
		return f.parseDecimal(s)
	case Bool:
		return f.parseBool(s)
	case Date:
		return f.parseDate(s)
	case Instant:
		return f.parseInstant(s)
	case Choice:
		if f.Settings != nil {
			return f.parseSetting(s), nil
		}
		return ChoiceValue(f.canonicalOption(s)), nil
	case Choices:
		isSeparator := func(r rune) bool { return r == ';' || r == '|' || r == ',' && f.Format == FormatEmail }
		return f.parseSet(strings.FieldsFunc(s, isSeparator)), nil
	case Link:
		id, err := ParseRecordID(s)
		if err != nil {
			return Value{}, f.invalid("%v", err)
		}
		return LinkValue(id), nil
	case Address:
		return AddressValue(PostalAddress{Street: s}), nil
	case File:
		b, err := base64.StdEncoding.DecodeString(s)
		if err != nil {
			return Value{}, f.invalid("file content must be base64: %v", err)
		}
		return FileValue(b), nil
	case URL:
		if !strings.Contains(s, "://") {
			s = "https://" + s
		}
		return URLValue(s), nil
	}
	return stringValue(f.Kind, s), nil
}

func (f *Field) parseSet(elems []string) Value {
	out := make([]string, 0, len(elems))
	for _, e := range elems {
		if e = strings.TrimSpace(e); e != "" {
			out = append(out, f.Element(e))
		}
	}
	return ChoicesValue(out...)
}

// canonicalOption returns the value of the option whose value or label matches s, ignoring case, or s if
// there is none.
func (f *Field) canonicalOption(s string) string {
	folded := FoldText(s)
	for _, o := range f.Options {
		if FoldText(o.Value) == folded || o.Label != "" && FoldText(o.Label) == folded {
			return o.Value
		}
	}
	// Other systems export the value closed_lost as "Closed Lost", whatever its label is here.
	for _, o := range f.Options {
		if FoldText(strings.ReplaceAll(o.Value, "_", " ")) == folded {
			return o.Value
		}
	}
	return s
}

func (f *Field) parseBool(s string) (Value, error) {
	switch FoldText(s) {
	case "true", "yes", "y", "1", "on":
		return BoolValue(true), nil
	case "false", "no", "n", "0", "off":
		return BoolValue(false), nil
	}
	return Value{}, f.invalid("%q is not yes or no", Clip(s))
}

var dateLayouts = []string{"2006-01-02", "2006/01/02", "20060102", "2006-01-02 15:04:05", "2006-01-02T15:04:05", "2006-01-02 15:04:05.000", time.RFC3339}

func (f *Field) parseDate(s string) (Value, error) {
	for _, layout := range dateLayouts {
		if t, err := time.Parse(layout, s); err == nil && yearInRange(t) {
			return DateValue(t), nil
		}
	}
	return Value{}, f.invalid("%q is not a date; write it as 2026-11-21", Clip(s))
}

func (f *Field) parseInstant(s string) (Value, error) {
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02 15:04:05.000", "2006-01-02"} {
		if t, err := time.Parse(layout, s); err == nil && yearInRange(t) {
			return InstantValue(t), nil
		}
	}
	return Value{}, f.invalid("%q is not a date and time; write it as 2026-11-21T09:30:00Z", Clip(s))
}

func yearInRange(t time.Time) bool { return t.Year() >= 1000 && t.Year() <= 9999 }

// parseDecimal reads "1265.5", "1,265.50", "1265.5 EUR", "EUR 1265.5", "$12.50" and "12.50 €". A number
// with one comma and no point is refused, because the comma could be a decimal or a thousands separator.
func (f *Field) parseDecimal(s string) (Value, error) {
	num, currency := splitCurrency(s)
	if f.Percent {
		num = strings.TrimSpace(strings.TrimSuffix(num, "%"))
	}
	if strings.Contains(num, ",") {
		i := strings.LastIndex(num, ".")
		intPart := num
		if i >= 0 {
			intPart = num[:i]
		}
		groups := strings.Split(strings.TrimLeft(intPart, "+-"), ",")
		mayBeDecimalComma := i < 0 && len(groups) == 2 || i >= 0 && strings.Contains(num[i:], ",")
		if mayBeDecimalComma || slices.ContainsFunc(groups[1:], func(g string) bool { return len(g) != 3 }) {
			return Value{}, f.invalid("%q: write the number with a decimal point and without thousands separators, as 1265.50", Clip(s))
		}
		num = strings.ReplaceAll(num, ",", "")
	}
	v, ok := parseDecimal(num, currency)
	if !ok {
		return Value{}, f.invalid("%q %s", Clip(s), DecimalProblem(num))
	}
	return v, nil
}

func splitCurrency(s string) (num, currency string) {
	for sign, code := range map[string]string{"$": "USD", "€": "EUR", "£": "GBP", "¥": "JPY"} {
		if rest := strings.TrimSuffix(strings.TrimPrefix(s, sign), sign); rest != s {
			return strings.TrimSpace(rest), code
		}
	}
	if isCurrency(s[max(0, len(s)-3):]) {
		return strings.TrimSpace(s[:len(s)-3]), s[len(s)-3:]
	}
	if isCurrency(s[:min(3, len(s))]) {
		return strings.TrimSpace(s[3:]), s[:3]
	}
	return s, ""
}

func isCurrency(s string) bool {
	return len(s) == 3 && strings.IndexFunc(s, func(r rune) bool { return r < 'A' || r > 'Z' }) < 0
}

// ParseDecimal reads digits with an optional sign and point, at most MaxScale
// decimals, and nothing else.
func ParseDecimal(s string) (Value, bool) { return parseDecimal(s, "") }

// DecimalProblem says why [ParseDecimal] refuses s, in words that follow the number in an error message.
func DecimalProblem(s string) string {
	intPart, frac, _ := strings.Cut(s, ".")
	_, err := strconv.ParseInt(intPart+frac, 10, 64)
	if errors.Is(err, strconv.ErrRange) && len(frac) <= MaxScale {
		return "is too large; use at most 18 digits"
	}
	return fmt.Sprintf("is not a number with at most %d decimals", MaxScale)
}

func parseDecimal(s, currency string) (Value, bool) {
	intPart, frac, hasPoint := strings.Cut(s, ".")
	if hasPoint && frac == "" || len(frac) > MaxScale || strings.ContainsAny(frac, "+-_") {
		return Value{}, false
	}
	if strings.HasPrefix(s, ".") || intPart == "-" || intPart == "+" {
		return Value{}, false
	}
	n, err := strconv.ParseInt(intPart+frac, 10, 64)
	if err != nil {
		return Value{}, false
	}
	return DecimalValue(n, uint8(len(frac)), currency), true
}

// ParseJSON parses a value in its API form; null clears the field. A decimal given as a JSON number is
// refused only if it would lose digits. Send decimals as strings.
func (f *Field) ParseJSON(raw json.RawMessage) (Value, error) {
	raw = bytes.TrimSpace(raw)
	if len(raw) == 0 || string(raw) == "null" {
		return Value{}, nil
	}
	v, err := f.parseJSON(raw)
	if err != nil {
		return Value{}, err
	}
	if err := f.CheckInput(v); err != nil {
		return Value{}, err
	}
	return v, nil
}

func (f *Field) parseJSON(raw json.RawMessage) (Value, error) {
	switch {
	case raw[0] == '"':
		var s string
		if err := json.Unmarshal(raw, &s); err != nil {
			return Value{}, f.invalid("%v", err)
		}
		return f.ParseText(s)
	case raw[0] == '{' && f.Kind == Decimal:
		var m moneyJSON
		if err := decodeStrictJSON(raw, &m); err != nil {
			return Value{}, f.invalid("expected {\"amount\":\"12.50\",\"currency\":\"EUR\"}: %v", err)
		}
		v, ok := parseDecimal(m.Amount, m.Currency)
		if !ok {
			return Value{}, f.invalid("%q %s", Clip(m.Amount), DecimalProblem(m.Amount))
		}
		return v, nil
	case raw[0] == '{' && f.Kind == Encrypted:
		var s encryptedJSON
		if err := decodeStrictJSON(raw, &s); err != nil || len(s.Encrypted) == 0 {
			return Value{}, f.invalid("expected a string; omit the field to keep its value")
		}
		return EncryptedValue(s.Encrypted), nil
	case f.Kind == Encrypted:
		return Value{}, f.invalid("expected a quoted string") // do not echo the value
	case raw[0] == '{' && f.Kind == Address:
		var a PostalAddress
		if err := decodeStrictJSON(raw, &a); err != nil {
			return Value{}, f.invalid("expected an address object: %v", err)
		}
		return AddressValue(a), nil
	case raw[0] == '[' && f.Kind == Choices:
		var elems []string
		if err := json.Unmarshal(raw, &elems); err != nil {
			return Value{}, f.invalid("expected an array of strings: %v", err)
		}
		return f.parseSet(elems), nil
	case (raw[0] == 't' || raw[0] == 'f') && f.Kind == Bool, f.Kind == Integer || f.Kind == Decimal:
		return f.parseText(string(raw))
	}
	return Value{}, f.invalid("%s is not valid for a field of kind %s", Clip(string(raw)), f.Kind)
}

func decodeStrictJSON(raw []byte, dst any) error {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.DisallowUnknownFields()
	return d.Decode(dst)
}

// Check validates v for the field: kind, length, choice, currency and format. It does not check Required.
func (f *Field) Check(v Value) error {
	if v.IsNull() {
		return nil
	}
	if f.Kind == Encrypted && v.kind == Text {
		return f.invalid("the value must be encrypted before it is saved")
	}
	if v.kind != f.Kind {
		return f.invalid("a value of kind %s is not valid for a field of kind %s", v.kind, f.Kind)
	}
	limit := f.Max
	if limit == 0 {
		limit = MaxText
	}
	if f.Kind == Encrypted {
		limit = 2*f.MaxPlaintext() + 256 // allow for encryption overhead
	}
	if len(v.str) > limit && v.kind != Decimal {
		return &Error{Code: CodeTooLarge, Item: f.Name, Message: fmt.Sprintf("%d bytes exceed the limit of %d", len(v.str), limit)}
	}
	if err := f.checkText(v); err != nil {
		return err
	}
	return f.checkFormat(v)
}

func (f *Field) checkText(v Value) error {
	if v.kind == Link || v.kind == Decimal || v.kind.Opaque() {
		return nil
	}
	for _, s := range append([]string{strings.ReplaceAll(v.str, addressSep, "")}, v.set...) {
		if !utf8.ValidString(s) {
			return f.invalid("the text is not UTF-8; save the file as UTF-8")
		}
		for i := range len(s) {
			if c := s[i]; c < ' ' && c != '\n' && c != '\t' && c != '\r' || c == 0x7f {
				return f.invalid("control character %#x at byte %d", c, i)
			}
		}
	}
	return nil
}

func (f *Field) checkFormat(v Value) error {
	switch v.kind {
	case Choice:
		return f.CheckOption(v.str)
	case Choices:
		if len(v.set) > 256 {
			return &Error{Code: CodeTooLarge, Item: f.Name, Message: "a set holds at most 256 elements"}
		}
		for _, e := range v.set {
			if err := f.checkElement(e); err != nil {
				return err
			}
		}
	case Decimal:
		if v.scale > MaxScale || v.str != "" && !isCurrency(v.str) {
			return f.invalid("currency %q is not an ISO 4217 code such as EUR", Clip(v.str))
		}
		if v.str != "" && !f.Money {
			return f.invalid("the field takes a plain number, without %s", v.str)
		}
		if f.Percent && (v.num < 0 || Compare(v, DecimalValue(100, 0, "")) > 0) {
			return f.invalid("%v is not a percentage from 0 to 100; enter 15 for 15%%", v)
		}
	case Email:
		return f.checkEmail(v.str)
	case URL:
		u, err := url.Parse(v.str)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return f.invalid("%q is not a web address such as https://example.com", Clip(v.str))
		}
	case Phone:
		if countDigits(v.str) < 3 {
			return f.invalid("%q is not a phone number", Clip(v.str))
		}
	}
	return nil
}

func (f *Field) checkElement(s string) error {
	if kind := f.ElementKind(); kind != f.Kind {
		return (&Field{Name: f.Name, Kind: kind}).Check(Value{kind: kind, str: s})
	}
	return f.CheckOption(s)
}

func (f *Field) CheckOption(s string) error {
	if f.Settings != nil {
		return f.checkSetting(s)
	}
	if len(f.Options) == 0 || slices.ContainsFunc(f.Options, func(o Option) bool { return o.Value == s }) {
		return nil
	}
	return f.invalid("%q is not one of: %s", Clip(s), listOptions(f.Options))
}

func listOptions(options []Option) string {
	names := make([]string, len(options))
	for i, o := range options {
		names[i] = o.Value
	}
	return strings.Join(names, ", ")
}

// checkEmail checks the basic syntax of an email address (RFC 5321 §4.1.2, without quoted local parts):
// one @ with text on both sides, and no spaces.
func (f *Field) checkEmail(s string) error {
	local, domain, ok := strings.Cut(s, "@")
	if !ok || local == "" || domain == "" || strings.ContainsAny(s, " \t\r\n<>,;\"") || strings.Contains(domain, "@") ||
		strings.HasPrefix(domain, ".") || strings.HasSuffix(domain, ".") || len(local) > 64 {
		return f.invalid("%q is not an email address", Clip(s))
	}
	return nil
}

// Clip shortens a string for quoting in a message.
func Clip(s string) string {
	if len(s) > 60 {
		return Truncate(s, 57) + "…"
	}
	return s
}

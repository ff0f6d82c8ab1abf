package app

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// JSON is a result of type T that is already encoded. Use cases that return many records write
// their JSON directly, which is several times faster than encoding/json.
type JSON[T any] []byte

// Encoded returns the bytes.
func (j JSON[T]) Encoded() []byte { return j }

// Type returns the reflect.Type of T, from which the OpenAPI document describes the result.
func (JSON[T]) Type() reflect.Type { return reflect.TypeFor[T]() }

// PreviewBytes is how much of a long text field a summary shows.
const PreviewBytes = 16 << 10

// An Encoder encodes records in the JSON form of [api.Record], and adds them to the call's audit entry.
// Set Reader before use, and check Err afterward.
type Encoder struct {
	Reader    *Reader
	Fields    []*crm.Field // fields to encode; nil means all fields that have a value
	Expand    []*crm.Field // link fields to encode with the title of the linked record
	ExpandAll bool
	Truncate  int   // if positive, long text fields are cut to this many bytes and an ellipsis
	Err       error // the first failure to read a title

	LongTextBytes int // encoded size of the long text fields so far

	titles      map[crm.RecordRef]string
	hasSubjects bool // the records were read with FieldsToRead
}

// Record appends a record as a flat object.
func (v *Encoder) Record(dst []byte, e *crm.Entity, r *crm.Record) []byte {
	v.disclose(e, r)
	dst = append(dst, `{"id":"`...)
	dst = appendID(dst, r.ID)
	dst = append(dst, `","`...)
	dst = append(dst, EntityKey(e)...)
	dst = append(dst, `":"`...)
	dst = append(dst, e.Name...)
	dst = append(dst, `","`...)
	dst = append(dst, ETagKey(e)...)
	dst = append(dst, `":"`...)
	dst = v.Reader.Version(r).AppendTo(dst)
	dst = append(dst, '"')
	if v.Fields == nil {
		dst = appendAllFields(dst, e, r, v)
	}
	for _, f := range v.Fields {
		if f.ID != crm.FieldIDField {
			dst = appendField(dst, f, r.Value(f.ID), v)
		}
	}
	return append(dst, '}')
}

// appendAllFields appends every field that has a value and is not retired, in order of field ID, followed
// by updated_at and updated_by.
func appendAllFields(dst []byte, e *crm.Entity, r *crm.Record, v *Encoder) []byte {
	for i := range r.Cells {
		if f := e.FieldByID(r.Cells[i].Field); f != nil && !f.Retired && !r.Cells[i].Value.IsNull() {
			dst = appendField(dst, f, r.Cells[i].Value, v)
		}
	}
	dst = append(dst, `,"updated_at":"`...)
	dst = appendInstant(dst, r.Stamp.HLC.Millis())
	dst = append(dst, '"')
	if e.FieldByID(crm.FieldUpdatedBy) == nil {
		return dst
	}
	dst = append(dst, `,"updated_by":`...)
	return AppendString(dst, r.Stamp.Actor)
}

func appendField(dst []byte, f *crm.Field, value crm.Value, v *Encoder) []byte {
	dst = append(dst, ',', '"')
	dst = append(dst, f.Name...)
	dst = append(dst, '"', ':')
	start := len(dst)
	if dst = v.Value(dst, f, value); f.IsLongText() {
		v.LongTextBytes += len(dst) - start
	}
	return dst
}

// Value appends a value of f. An expanded link becomes an object with its id and title.
func (v *Encoder) Value(dst []byte, f *crm.Field, value crm.Value) []byte {
	if v.Truncate > 0 && f.IsLongText() && value.Len() > v.Truncate {
		return AppendString(dst, crm.Truncate(value.Str(), v.Truncate)+"…")
	}
	if f.Kind != crm.Link || value.IsNull() || !v.ExpandAll && !slices.Contains(v.Expand, f) {
		return AppendValue(dst, f.Display(value))
	}
	dst = appendID(append(dst, `{"id":"`...), value.Link())
	dst = AppendString(append(dst, `","title":`...), v.Title(f, value.Link()))
	return append(dst, '}')
}

// Title returns the title of the record that f links to, or "" if the caller cannot see it.
func (v *Encoder) Title(f *crm.Field, id crm.RecordID) string {
	v.Reader.disclose(f.Target, id)
	e := v.Reader.Schema().Entity(f.Target)
	if e == nil {
		return ""
	}
	if title, known := v.titles[e.Ref(id)]; known {
		return title
	}
	title, err := v.Reader.Title(e.ID, id)
	v.Err = cmp.Or(v.Err, err)
	if v.titles == nil {
		v.titles = map[crm.RecordRef]string{}
	}
	v.titles[e.Ref(id)] = title
	return title
}

// EntityKey returns the JSON key that holds a record's entity: "entity", or "_entity" if a field has that
// name.
func EntityKey(e *crm.Entity) string {
	if e.Field(field.Entity) != nil {
		return "_entity"
	}
	return "entity"
}

// ETagKey is like EntityKey, for the JSON key that holds the record's version.
func ETagKey(e *crm.Entity) string {
	if e.Field("etag") != nil {
		return "_etag"
	}
	return "etag"
}

// AppendValue appends v in the same form as crm.Value.MarshalJSON, except that an encrypted value is
// replaced by a placeholder that shows only that it is set.
func AppendValue(dst []byte, v crm.Value) []byte {
	if v.IsNull() {
		return append(dst, "null"...)
	}
	switch v.Kind() {
	case crm.Integer:
		return strconv.AppendInt(dst, v.Int(), 10)
	case crm.Bool:
		return strconv.AppendBool(dst, v.Bool())
	case crm.Decimal:
		return appendDecimal(dst, v)
	case crm.Instant:
		dst = append(dst, '"')
		return append(appendInstant(dst, v.Int()), '"')
	case crm.Date:
		dst = append(dst, '"')
		return append(v.Time().AppendFormat(dst, time.DateOnly), '"')
	case crm.Link:
		dst = append(dst, '"')
		return append(appendID(dst, v.Link()), '"')
	case crm.Choices:
		return AppendStrings(dst, v.Set())
	case crm.Address:
		return appendAddress(dst, v.Address())
	case crm.File:
		return AppendString(dst, v.String())
	case crm.Encrypted:
		return append(dst, `{"encrypted":true}`...)
	}
	return AppendString(dst, v.Str())
}

func appendDecimal(dst []byte, v crm.Value) []byte {
	if v.Currency() == "" {
		dst = append(dst, '"')
		return append(append(dst, v.Number()...), '"')
	}
	dst = append(dst, `{"amount":"`...)
	dst = append(dst, v.Number()...)
	dst = append(dst, `","currency":"`...)
	dst = append(dst, v.Currency()...)
	return append(dst, '"', '}')
}

// AppendStrings appends a JSON array of strings.
func AppendStrings(dst []byte, list []string) []byte {
	dst = append(dst, '[')
	for i, s := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = AppendString(dst, s)
	}
	return append(dst, ']')
}

func appendAddress(dst []byte, a crm.PostalAddress) []byte {
	dst = append(dst, '{')
	start := len(dst)
	for _, part := range [...]struct{ name, text string }{
		{"street", a.Street}, {"city", a.City}, {"state", a.State}, {"postal_code", a.PostalCode}, {"country", a.Country}} {
		if part.text == "" {
			continue
		}
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst = append(dst, '"')
		dst = append(dst, part.name...)
		dst = append(dst, '"', ':')
		dst = AppendString(dst, part.text)
	}
	return append(dst, '}')
}

func appendID(dst []byte, id crm.RecordID) []byte {
	const digits = "0123456789abcdef"
	for i, b := range id {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			dst = append(dst, '-')
		}
		dst = append(dst, digits[b>>4], digits[b&15])
	}
	return dst
}

// appendInstant appends a time such as 2026-03-02T15:04:05.000Z. It adds the milliseconds itself, because
// package time formats RFC3339 several times faster than any other layout.
func appendInstant(dst []byte, ms int64) []byte {
	t := time.UnixMilli(ms).UTC()
	dst = t.AppendFormat(dst, time.RFC3339)
	n := t.Nanosecond() / 1e6
	return append(dst[:len(dst)-len("Z")], '.', byte('0'+n/100), byte('0'+n/10%10), byte('0'+n%10), 'Z')
}

// safeBytes marks the bytes that need no escaping in a JSON string. In addition to what JSON requires, <,
// > and & are escaped so that a response is safe to embed in HTML.
var safeBytes = func() (t [256]bool) {
	for c := 0x20; c < utf8.RuneSelf; c++ {
		t[c] = c != '"' && c != '\\' && c != '<' && c != '>' && c != '&'
	}
	return t
}()

// AppendString appends s as a JSON string, in the form of encoding/json.
func AppendString(dst []byte, s string) []byte {
	dst = append(dst, '"')
	start := 0
	for i := 0; i < len(s); {
		if safeBytes[s[i]] {
			i++
			continue
		}
		size := 1
		if s[i] >= utf8.RuneSelf {
			var r rune
			if r, size = utf8.DecodeRuneInString(s[i:]); r != utf8.RuneError && r != '\u2028' && r != '\u2029' {
				i += size
				continue
			}
		}
		dst = append(dst, s[start:i]...)
		dst = appendEscape(dst, s[i:i+size])
		i += size
		start = i
	}
	dst = append(dst, s[start:]...)
	return append(dst, '"')
}

func appendEscape(dst []byte, char string) []byte {
	b, err := json.Marshal(char)
	if err != nil {
		panic("app: encode string: " + err.Error())
	}
	return append(dst, b[1:len(b)-1]...)
}

// RedactOps replaces the encrypted values in ops with a placeholder.
func RedactOps(ops []crm.OpJSON) {
	for _, op := range ops {
		for name, value := range op.Fields {
			op.Fields[name] = Redact(value)
		}
	}
}

// Redact returns a placeholder for an encrypted value, and any other value unchanged.
func Redact(value json.RawMessage) json.RawMessage {
	if bytes.HasPrefix(value, []byte(`{"encrypted":`)) {
		return json.RawMessage(`{"encrypted":true}`)
	}
	return value
}

package httpapi

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A binder fills the input of a use case from a request. The input is a struct with these fields:
//
//   - parameters, tagged path, query or header, and described by huma's tags doc, required, enum,
//     minimum and maximum;
//   - Body, which is decoded from JSON unless it is an io.Reader.
//
// If the struct has fields but neither parameters nor Body, the JSON body is decoded into the struct itself.
type binder struct {
	params     []param
	queryNames []string     // names of the query parameters
	bodyType   reflect.Type // nil if the route takes no body
	bodyField  reflect.StructField
}

type param struct {
	in, name string
	field    reflect.StructField // field.Index is relative to the input struct
	required bool
	enum     []string
	min, max int64 // bounds of an integer parameter
}

var readerType = reflect.TypeFor[io.Reader]()

// binders holds a *binder for each input type. The servers in one process share them.
var binders sync.Map

func binderFor(t reflect.Type) *binder {
	if b, ok := binders.Load(t); ok {
		return b.(*binder)
	}
	b := new(binder)
	b.addFields(t, nil)
	if b.params == nil && b.bodyType == nil && t.NumField() > 0 {
		b.bodyType = t
	}
	binders.Store(t, b)
	return b
}

func (b *binder) addFields(t reflect.Type, index []int) {
	for f := range t.Fields() {
		f.Index = slices.Concat(index, f.Index)
		if f.Anonymous {
			b.addFields(f.Type, f.Index)
		}
		if f.Name == "Body" {
			b.bodyType, b.bodyField = f.Type, f
		}
		for _, in := range []string{"path", "query", "header"} {
			name := f.Tag.Get(in)
			if name == "" {
				continue
			}
			p := param{
				in:       in,
				name:     name,
				field:    f,
				required: in == "path" || f.Tag.Get("required") == "true",
				min:      intTag(f, "minimum", 0),
				max:      intTag(f, "maximum", math.MaxInt64),
			}
			if enum := f.Tag.Get("enum"); enum != "" {
				p.enum = strings.Split(enum, ",")
			}
			if b.params = append(b.params, p); in == "query" {
				b.queryNames = append(b.queryNames, name)
			}
		}
	}
}

func intTag(f reflect.StructField, tag string, fallback int64) int64 {
	if n, err := strconv.ParseInt(f.Tag.Get(tag), 10, 64); err == nil {
		return n
	}
	return fallback
}

func (b *binder) bind(x *exchange, dst reflect.Value) error {
	query, err := b.readQuery(x)
	if err != nil {
		return err
	}
	for i := range b.params {
		p := &b.params[i]
		var text string
		switch p.in {
		case "path":
			text = x.r.PathValue(p.name)
		case "query":
			text = query.Get(p.name)
		default:
			text = x.r.Header.Get(p.name)
		}
		if text == "" && p.required {
			return app.Invalid(p.name, "this parameter is required")
		}
		if text == "" {
			continue
		}
		if err := p.set(dst.FieldByIndex(p.field.Index), text); err != nil {
			return err
		}
	}
	switch b.bodyType {
	case nil:
		return nil
	case readerType:
		dst.FieldByIndex(b.bodyField.Index).Set(reflect.ValueOf(x.r.Body))
		return nil
	}
	members, err := readObject(x, x.r)
	if err != nil {
		return err
	}
	return decodeObject(members, dst.FieldByIndex(b.bodyField.Index))
}

// readQuery parses the query string and sets how long an edit waits for its outcome. It rejects unknown
// parameters, so that a misspelled one is not silently ignored.
func (b *binder) readQuery(x *exchange) (url.Values, error) {
	if x.r.URL.RawQuery == "" {
		return nil, nil
	}
	values, err := url.ParseQuery(x.r.URL.RawQuery)
	if err != nil {
		return nil, app.Invalid("query", "%v", err)
	}
	known := b.queryNames
	if x.route.has(supportsWait) {
		known = append(slices.Clip(known), "wait", "timeout")
		if x.call.Wait, err = parseWait(values.Get("wait"), values.Get("timeout")); err != nil {
			return nil, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !slices.Contains(known, name) {
			return nil, app.Invalid(app.Truncate(name), "unknown parameter%s", query.Suggest(name, known))
		}
		if len(values[name]) > 1 {
			return nil, app.Invalid(name, "this parameter must not be repeated")
		}
	}
	return values, nil
}

func (p *param) set(v reflect.Value, text string) (err error) {
	invalid := func(want string) error { return app.Invalid(p.name, "%q is not %s", app.Truncate(text), want) }
	switch dst := v.Addr().Interface().(type) {
	case *string:
		if *dst = text; p.enum != nil && !slices.Contains(p.enum, text) {
			return invalid("one of " + strings.Join(p.enum, ", "))
		}
	case *crm.RecordID:
		*dst, err = app.ParseID(p.name, text)
	case **crm.Version:
		*dst, err = parseIfMatch(text)
	case *bool:
		if *dst, err = strconv.ParseBool(text); err != nil {
			return invalid("true or false")
		}
	case encoding.TextUnmarshaler:
		if dst.UnmarshalText([]byte(text)) != nil {
			return invalid(describeType(v.Type()))
		}
	default:
		n, err := strconv.ParseInt(text, 10, 64)
		switch {
		case (err != nil || n < p.min) && p.max == math.MaxInt64:
			return invalid(fmt.Sprintf("an integer of at least %d", p.min))
		case err != nil || n < p.min || n > p.max:
			return invalid(fmt.Sprintf("an integer from %d to %d", p.min, p.max))
		case v.CanInt():
			v.SetInt(n)
		case v.OverflowUint(uint64(n)):
			return invalid("in the allowed range")
		default:
			v.SetUint(uint64(n))
		}
	}
	return err
}

// defaultWait is how long an edit waits for the masters if the request has no timeout parameter.
const defaultWait = 5 * time.Second

// parseWait returns how long an edit waits for its outcome, or 0 if it does not wait.
func parseWait(wait, timeout string) (time.Duration, error) {
	switch {
	case wait == "" && timeout == "":
		return 0, nil
	case wait != "committed":
		return 0, app.Invalid("wait", "unknown value %q; use wait=committed to wait for the masters", app.Truncate(wait))
	case timeout == "":
		return defaultWait, nil
	}
	d, err := time.ParseDuration(timeout)
	if err != nil || d <= 0 || d > api.MaxWait {
		return 0, app.Invalid("timeout", "%q is not a valid timeout; use a duration such as 5s, up to %s", app.Truncate(timeout), api.MaxWait)
	}
	return d, nil
}

// decodeObject decodes members into a struct or a map. Unlike encoding/json, it matches names exactly,
// rejects unknown ones, and reports the position of an error in the body. Values of type any are kept as
// raw JSON, so that no number is rounded.
func decodeObject(members []jsonMember, dst reflect.Value) error {
	t := dst.Type()
	if t.Kind() == reflect.Map {
		dst.Set(reflect.MakeMapWithSize(t, len(members)))
		for _, m := range members {
			value := reflect.New(t.Elem()).Elem()
			if err := decodeValue(m.name, m.raw, value); err != nil {
				return err
			}
			dst.SetMapIndex(reflect.ValueOf(m.name).Convert(t.Key()), value)
		}
		return nil
	}
	fields := jsonFields(t)
	for _, m := range members {
		f, ok := fields[m.name]
		if !ok {
			message := "unknown property" + query.Suggest(m.name, slices.Sorted(maps.Keys(fields)))
			return &crm.Error{Code: crm.CodeUnknownField, Item: app.Truncate(m.name), Message: message}
		}
		if digits := bytes.Trim(m.raw, `"`); strings.HasSuffix(f.Tag.Get("json"), ",string") && len(digits) > 0 {
			m.raw = digits
		}
		if err := decodeValue(m.name, m.raw, dst.FieldByIndex(f.Index)); err != nil {
			return err
		}
	}
	return nil
}

// decodeValue decodes one JSON value into dst. item names the value in error messages.
func decodeValue(item string, raw json.RawMessage, dst reflect.Value) error {
	invalid := func() error { return app.Invalid(app.Truncate(item), "must be %s", describeType(dst.Type())) }
	switch v := dst.Addr().Interface().(type) {
	case *any:
		*v = raw
		return nil
	case encoding.TextUnmarshaler:
		if raw[0] != '"' || json.Unmarshal(raw, v) != nil {
			return invalid()
		}
		return nil
	case json.Unmarshaler:
		return v.UnmarshalJSON(raw)
	}
	switch kind := dst.Kind(); {
	case raw[0] == 'n' && kind == reflect.Pointer: // only a pointer accepts null; treating null as an empty list could make a request select everything
		return nil
	case kind == reflect.Pointer:
		dst.Set(reflect.New(dst.Type().Elem()))
		return decodeValue(item, raw, dst.Elem())
	case raw[0] == '{' && (kind == reflect.Struct || kind == reflect.Map):
		members, err := (&jsonWalker{text: raw}).scanObject(1)
		if err == nil {
			err = decodeObject(members, dst)
		}
		if err != nil {
			return app.WithParam(item, err)
		}
	case raw[0] == '[' && kind == reflect.Slice:
		var list []json.RawMessage
		if err := json.Unmarshal(raw, &list); err != nil {
			return invalid()
		}
		dst.Set(reflect.MakeSlice(dst.Type(), len(list), len(list)))
		for i, raw := range list {
			if err := decodeValue(item+"["+strconv.Itoa(i)+"]", raw, dst.Index(i)); err != nil {
				return err
			}
		}
	case raw[0] == 'n' || json.Unmarshal(raw, dst.Addr().Interface()) != nil:
		return invalid()
	}
	return nil
}

func describeType(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[api.Duration]():
		return `a duration such as "10s"`
	case reflect.TypeFor[time.Time]():
		return "a timestamp such as 2026-03-02T15:04:05Z"
	}
	switch t.Kind() {
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	case reflect.Float64:
		return "a number"
	case reflect.Slice:
		return "a list"
	case reflect.Struct, reflect.Map:
		return "a JSON object"
	}
	return "an integer"
}

var fieldCache sync.Map // reflect.Type → map[string]reflect.StructField

// jsonFields returns the fields of a struct by JSON name.
func jsonFields(t reflect.Type) map[string]reflect.StructField {
	if fields, ok := fieldCache.Load(t); ok {
		return fields.(map[string]reflect.StructField)
	}
	fields := map[string]reflect.StructField{}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.IsExported() && name != "-" && (name != "" || !f.Anonymous) {
			fields[cmp.Or(name, f.Name)] = f
		}
	}
	fieldCache.Store(t, fields)
	return fields
}

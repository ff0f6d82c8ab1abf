package api

import (
	"encoding/json"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Record is a record as the API returns it.
type Record struct {
	ID     string
	Entity string
	ETag   string                     // the record version, to pass to Patch and Delete
	Fields map[string]json.RawMessage // fields without a value are omitted
}

// UnmarshalJSON decodes a flat object whose members are id, entity, etag and the fields. If a field has
// the name of a metadata member, the metadata is read from that name with the prefix "_".
func (r *Record) UnmarshalJSON(b []byte) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(b, &fields); err != nil {
		return err
	}
	*r = Record{Fields: fields}
	for name, dst := range map[string]*string{"id": &r.ID, "entity": &r.Entity, "etag": &r.ETag} {
		key := name
		if _, prefixed := fields["_"+name]; prefixed {
			key = "_" + name
		}
		if err := json.Unmarshal(fields[key], dst); err != nil {
			return err
		}
		delete(fields, key)
	}
	return nil
}

// MarshalJSON encodes the record as a flat object.
func (r Record) MarshalJSON() ([]byte, error) {
	out := map[string]any{"id": r.ID}
	for name, value := range r.Fields {
		out[name] = value
	}
	for name, value := range map[string]string{"entity": r.Entity, "etag": r.ETag} {
		if _, taken := r.Fields[name]; taken {
			name = "_" + name
		}
		out[name] = value
	}
	return json.Marshal(out)
}

// Decode stores the record in the struct that v points to, by the rules of encoding/json. Tags name the
// fields, and "id" and "etag". Use string for decimals, dates and links, [Money] for amounts, and
// [RecordRef] for expanded links. The error has crm.CodeInvalid if a value does not fit its Go type.
func (r Record) Decode(v any) error {
	b, err := r.MarshalJSON()
	if err == nil {
		err = json.Unmarshal(b, v)
	}
	if err != nil {
		const message = "the record does not fit the Go type; compare the type with the entity's fields"
		return &crm.Error{Code: crm.CodeInvalid, Op: "decode " + r.Entity, Item: r.ID, Message: message, Err: err}
	}
	return nil
}

// Text formats a field for display: strings without quotes, amounts with their currency, sets joined by
// ";", and an expanded link as its title. It returns "" if the field has no value.
func (r *Record) Text(field string) string {
	raw := r.Fields[field]
	if len(raw) == 0 {
		return ""
	}
	switch raw[0] {
	case '"':
		var s string
		if json.Unmarshal(raw, &s) == nil {
			return s
		}
	case '[':
		var list []string
		if json.Unmarshal(raw, &list) == nil {
			return strings.Join(list, ";")
		}
	case '{':
		return formatObject(raw)
	case 'n':
		return ""
	}
	return string(raw)
}

func formatObject(raw json.RawMessage) string {
	var o struct {
		Title, ID, Amount, Currency string
		Encrypted                   bool
		crm.PostalAddress
	}
	if json.Unmarshal(raw, &o) != nil {
		return string(raw)
	}
	switch {
	case o.Title != "":
		return o.Title
	case o.Encrypted:
		return EncryptedCell
	case o.ID != "":
		return o.ID
	case o.Amount != "":
		return o.Amount + " " + o.Currency
	}
	return crm.AddressValue(o.PostalAddress).String()
}

// Title returns the record's display name, provided that its title fields were fetched.
func (r Record) Title(e *crm.Entity) string { return e.TitleFrom(r.Text) }

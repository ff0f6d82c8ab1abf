package query

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Path selects one value from a record: one of its fields, an address part, or a field of a directly
// linked record.
type Path struct {
	Link   *crm.Field  // the link field to follow first; nil if Field is on the record itself
	Entity *crm.Entity // the entity that Field belongs to
	Field  *crm.Field
	Part   string // street, city, state, postal_code or country of an Address; "" for the whole field
}

// AddressParts are the names of the parts of an address.
var AddressParts = []string{"street", "city", "state", "postal_code", "country"}

// ParsePath reads "name", "billing_address.city", "account.name" or
// "account.billing_address.city", starting at e. The error is a [crm.Error]
// with code invalid or unknown_field.
func ParsePath(schema *crm.Schema, e *crm.Entity, text string) (*Path, error) {
	p, perr := resolvePath(schema, e, strings.Split(text, "."))
	if perr != nil {
		return nil, &crm.Error{Code: perr.code, Op: "parse path", Item: text, Message: perr.text}
	}
	return p, nil
}

// PathAt is like ParsePath for a path at byte offset at in the text of a report or rule. It rejects
// encrypted and file fields. The error's Item is "line:column" in that text.
func PathAt(schema *crm.Schema, e *crm.Entity, path, op, text string, at int) (*Path, error) {
	names := strings.Split(path, ".")
	p, perr := resolvePath(schema, e, names)
	if perr == nil && p.Kind() == crm.Encrypted {
		perr = &parseError{code: crm.CodeInvalid, text: p.String() + " is encrypted and cannot be used in reports or rules", segment: len(names) - 1}
	}
	if perr == nil && p.Kind() == crm.File {
		perr = &parseError{code: crm.CodeInvalid, text: p.String() + " holds file content and cannot be used in reports or rules", segment: len(names) - 1}
	}
	if perr != nil {
		validPrefix := strings.Join(names[:perr.segment], ".")
		if perr.segment > 0 {
			validPrefix += "."
		}
		return nil, perr.at(op, text, at+len(validPrefix))
	}
	return p, nil
}

// A parseError is an error whose position the caller has yet to add.
type parseError struct {
	code    crm.Code
	text    string
	segment int // index of the invalid path segment
}

func resolvePath(schema *crm.Schema, e *crm.Entity, names []string) (*Path, *parseError) {
	f, perr := fieldOf(e, names[0])
	if perr != nil {
		return nil, perr
	}
	if f.Kind != crm.Link || len(names) == 1 {
		return resolvePart(&Path{Entity: e, Field: f}, names, 1)
	}
	target := schema.Entity(f.Target)
	if target == nil {
		return nil, &parseError{crm.CodeInvalid, f.Name + " can link to any entity, so a path cannot follow it", 1}
	}
	g, perr := fieldOf(target, names[1])
	if perr != nil {
		perr.segment = 1
		return nil, perr
	}
	return resolvePart(&Path{Link: f, Entity: target, Field: g}, names, 2)
}

func resolvePart(p *Path, names []string, at int) (*Path, *parseError) {
	switch rest := names[at:]; {
	case len(rest) == 0:
		return p, nil
	case p.Field.Kind == crm.Link:
		return nil, &parseError{crm.CodeInvalid, "a path can follow only one link", at}
	case p.Field.Kind != crm.Address || len(rest) > 1:
		return nil, &parseError{crm.CodeInvalid, strings.Join(names[:at], ".") + " has no parts", at}
	case !slices.Contains(AddressParts, rest[0]):
		return nil, &parseError{crm.CodeUnknownField, "an address has no part " + rest[0] + "; valid parts are " + strings.Join(AddressParts, ", ") + Suggest(rest[0], AddressParts), at}
	default:
		p.Part = rest[0]
		return p, nil
	}
}

func fieldOf(e *crm.Entity, name string) (*crm.Field, *parseError) {
	if f := e.Field(name); f != nil {
		return f, nil
	}
	names := []string{"created_at", "created_by", "updated_at", "updated_by", "id"}
	for _, f := range e.ActiveFields() {
		names = append(names, f.Name)
	}
	return nil, &parseError{code: crm.CodeUnknownField, text: e.Name + " has no field " + quote(truncate(name)) + Suggest(name, names)}
}

// String returns the path as ParsePath reads it. Within one entity it
// identifies the path.
func (p *Path) String() string {
	s := p.Field.Name
	if p.Link != nil {
		s = p.Link.Name + "." + s
	}
	if p.Part != "" {
		s += "." + p.Part
	}
	return s
}

// Kind returns the kind of the values at the path: Text for an address part.
func (p *Path) Kind() crm.Kind {
	if p.Part != "" {
		return crm.Text
	}
	return p.Field.Kind
}

// Value returns the value of the path's field or address part in r, or Null if r is nil. r must be a
// record of p.Entity, so if the path follows a link, pass the linked record.
func (p *Path) Value(r *crm.Record) crm.Value {
	if r == nil {
		return crm.Value{}
	}
	return p.PartOf(r.Value(p.Field.ID))
}

// PartOf returns the address part of v that the path selects, or v itself if the path selects no part. v
// is a value of the path's field.
func (p *Path) PartOf(v crm.Value) crm.Value {
	if p.Part == "" {
		return v
	}
	a := v.Address()
	switch p.Part {
	case "street":
		return crm.TextValue(a.Street)
	case "city":
		return crm.TextValue(a.City)
	case "state":
		return crm.TextValue(a.State)
	case "postal_code":
		return crm.TextValue(a.PostalCode)
	}
	return crm.TextValue(a.Country)
}

// literalField returns the field whose ParseText validates literals for the path.
func (p *Path) literalField() *crm.Field {
	if p.Part != "" {
		return &crm.Field{Name: p.String(), Kind: crm.Text}
	}
	if p.Field.Percent { // a comparison may use any number
		return &crm.Field{Name: p.Field.Name, Kind: crm.Decimal}
	}
	return p.Field
}

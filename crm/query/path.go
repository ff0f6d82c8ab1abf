package query

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// MaxLinks is the number of link fields that a path can follow. It can then still join a reference table.
const MaxLinks = 2

// A Path selects one value from a record, or from a record that it links to: a field, an address part, or the
// result of a predicate.
type Path struct {
	Link   *Link       // leads to the record that has Field; nil if that is the record itself
	Entity *crm.Entity // the entity that Field belongs to
	Field  *crm.Field
	Part   string // street, city, state, postal_code or country of an Address, or currency of an amount; "" for the whole field

	// Predicate is set only in the paths of a filter. It computes the value, and Field is a Bool field that
	// Entity does not have.
	Predicate *Predicate
}

// A Link is the last step of a path from one record to another. From.Link is the step before it.
type Link struct {
	From  *Path      // a link field, or the value that is joined to Key
	Key   *crm.Field // the key of a reference table; nil for a link field
	To    *crm.Entity
	Name  string
	Label string
}

// String returns all steps up to l, such as "order.account", or "" if l is nil.
func (l *Link) String() string {
	if l == nil {
		return ""
	}
	return l.From.Link.qualify(l.Name)
}

func (l *Link) qualify(name string) string {
	if l == nil {
		return name
	}
	return l.String() + "." + name
}

// IsDirect reports whether l is a link field of the record at which the path starts.
func (l *Link) IsDirect() bool { return l.Key == nil && l.From.Link == nil }

// IsSimple reports whether p is a field of the record itself or of a directly linked record.
func (p *Path) IsSimple() bool { return p.Predicate == nil && (p.Link == nil || p.Link.IsDirect()) }

// AddressParts are the names of the parts of an address.
var AddressParts = []string{"street", "city", "state", "postal_code", "country"}

// ParsePath reads "name", "billing_address.city", "order.account.name" or
// "account.demographics.income", starting at e. The error is a [crm.Error]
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
	var link *Link
	for i := 0; ; i++ {
		last := i == len(names)-1
		if f := e.Field(names[i]); f != nil && f.Retired && e.Reference != nil { // its values are from an earlier import
			return nil, &parseError{crm.CodeUnknownField, e.Name + " no longer has the column " + f.Name, i}
		} else if f != nil && (f.Kind != crm.Link || last) {
			return resolvePart(&Path{Link: link, Entity: e, Field: f}, names, i+1)
		}
		var perr *parseError
		if link, perr = resolveLink(schema, e, link, names[i], i); perr != nil {
			return nil, perr
		}
		if e = link.To; last { // a reference table by itself stands for its key
			return &Path{Link: link, Entity: e, Field: link.Key}, nil
		}
	}
}

// resolveLink resolves the i-th name of a path as a link field or join of e, to which previous leads.
func resolveLink(schema *crm.Schema, e *crm.Entity, previous *Link, name string, i int) (*Link, *parseError) {
	f, perr := fieldOf(e, name)
	switch {
	case perr != nil:
		if l := findJoin(schema, e, name); l != nil && i <= MaxLinks {
			l.From.Link = previous
			return l, nil
		}
		perr.segment = i
		return nil, perr
	case f.Kind != crm.Link:
		return nil, &parseError{crm.CodeInvalid, name + " is not a link", i}
	case schema.Entity(f.Target) == nil:
		return nil, &parseError{crm.CodeInvalid, name + " can link to any entity, so a path cannot follow it", i + 1}
	case i >= MaxLinks:
		return nil, &parseError{crm.CodeInvalid, "a path can follow at most two links", i + 1}
	}
	return &Link{From: &Path{Link: previous, Entity: e, Field: f}, To: schema.Entity(f.Target), Name: name, Label: f.Label}, nil
}

// findJoin returns the join of e with that name. It returns nil if there is none, or if the schema hides a
// field that it compares.
func findJoin(schema *crm.Schema, e *crm.Entity, name string) *Link {
	for _, table := range schema.Entities {
		if table.Reference == nil || table.Retired {
			continue
		}
		for _, j := range table.Reference.Joins {
			if j.Entity == e.Name && j.Name == name {
				l, _ := ResolveJoin(schema, table, j)
				return l
			}
		}
	}
	return nil
}

// ResolveJoin returns the link that a join of a reference table defines, or a [crm.Error] with code invalid or
// unknown_field.
func ResolveJoin(schema *crm.Schema, table *crm.Entity, j crm.Join) (*Link, error) {
	fail := func(code crm.Code, message string) (*Link, error) {
		return nil, &crm.Error{Code: code, Message: "cannot join " + truncate(j.Entity+"."+j.Field) + ": " + message}
	}
	e, key, names := schema.Entity(j.Entity), table.Field(table.Reference.Key), strings.Split(j.Field, ".")
	if e == nil || e.System {
		return fail(crm.CodeInvalid, "no such entity"+Suggest(j.Entity, schema.EntityNames()))
	}
	if key == nil || key.Kind != crm.Text || !key.Unique {
		return fail(crm.CodeInvalid, "the key of "+table.Name+" must be a unique text field")
	}
	f, perr := fieldOf(e, names[0])
	if perr != nil {
		return fail(perr.code, perr.text)
	}
	from, perr := resolvePart(&Path{Entity: e, Field: f}, names, 1)
	if perr != nil {
		return fail(perr.code, perr.text)
	}
	if k := from.Kind(); !IsText(k) && k != crm.Integer {
		return fail(crm.CodeInvalid, "it is of kind "+k.String()+"; use text, a choice, a whole number or a part of an address")
	}
	l := &Link{From: from, Key: key, To: table, Name: j.Name, Label: table.Label}
	if j.Name != table.Name {
		l.Label = crm.LabelOf(j.Name)
	}
	return l, nil
}

func resolvePart(p *Path, names []string, at int) (*Path, *parseError) {
	switch rest := names[at:]; {
	case len(rest) == 0:
		return p, nil
	case p.Field.Money && slices.Equal(rest, []string{"currency"}):
		p.Part = rest[0]
		return p, nil
	case p.Field.Kind != crm.Address || len(rest) > 1:
		return nil, &parseError{crm.CodeInvalid, strings.Join(names[:at], ".") + " has no parts", at}
	case !slices.Contains(AddressParts, rest[0]):
		message := "an address has no part " + rest[0] + "; valid parts are " + strings.Join(AddressParts, ", ")
		return nil, &parseError{crm.CodeUnknownField, message + Suggest(rest[0], AddressParts), at}
	default:
		p.Part = rest[0]
		return p, nil
	}
}

func fieldOf(e *crm.Entity, name string) (*crm.Field, *parseError) {
	if f := e.Field(name); f != nil {
		return f, nil
	}
	names := []string{field.CreatedAt, field.CreatedBy, field.UpdatedAt, field.UpdatedBy, field.ID}
	for _, f := range e.ActiveFields() {
		names = append(names, f.Name)
	}
	return nil, &parseError{code: crm.CodeUnknownField, text: e.Name + " has no field " + quote(truncate(name)) + Suggest(name, names)}
}

// String returns the path as ParsePath reads it. Within one entity it
// identifies the path.
func (p *Path) String() string {
	s := p.Link.qualify(p.Field.Name)
	if p.Part != "" {
		s += "." + p.Part
	}
	return s
}

// Kind returns the kind of the values at the path: Text for a part.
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

// PartOf returns the part of v that the path selects, or v itself if the path selects no part. v
// is a value of the path's field.
func (p *Path) PartOf(v crm.Value) crm.Value {
	if p.Part == "" {
		return v
	}
	if p.Field.Money {
		return crm.TextValue(v.Currency())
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

package query

import "github.com/tradepost-crm/tradepost/crm"

// A RawLiteral is a literal as written, before it is converted to the kind of the field that it is
// compared with.
type RawLiteral struct {
	Kind LiteralKind
	Text string // the digits, or the content of a text, date or timestamp
	At   int    // byte offset in the whole text
}

// LiteralKind says how a RawLiteral was written.
type LiteralKind uint8

// The kinds of literal.
const (
	NullLiteral      LiteralKind = iota
	TextLiteral                  // "abc"
	NumberLiteral                // -12.50
	BoolLiteral                  // true
	DateLiteral                  // date("2026-01-31")
	TimestampLiteral             // timestamp("2026-01-31T10:00:00Z")
)

// NewCondition builds the condition "path op literals" for an expression embedded in text. In takes any
// number of literals, and every other operator takes one. at is the byte offset of the operator. Errors
// are the same as for [Parse].
func NewCondition(schema *crm.Schema, text string, path *Path, op Op, at int, literals ...RawLiteral) (*Node, error) {
	p := parser{schema: schema, src: text}
	switch op {
	case In:
		return p.oneOf(path, at, literals)
	case Elem:
		return p.element(path, literals[0])
	case Contains, Prefix, Suffix:
		return p.textMatch(path, op, literals[0])
	}
	return p.compare(path, op, at, literals[0])
}

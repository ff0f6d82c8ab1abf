package query

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// maxPredicates limits the predicates of one filter, because each may read all records of an entity.
const maxPredicates = 8

// A Predicate is a condition that depends on more than the fields of a record: exists or segment.
type Predicate struct {
	// For exists: the records that link to the record, and the filter that one of them must match.
	Related crm.Child
	Where   *Expr

	// For segment: reports whether a record is a member. It is nil for exists.
	InSegment func(crm.RecordID) bool
}

// Segments returns the membership test for the named segment of the records of e. The test must be safe for
// concurrent use.
type Segments func(e *crm.Entity, name string) (func(crm.RecordID) bool, error)

// AnySegment is the [Segments] for a filter that is only validated. Every segment exists and is empty.
func AnySegment(*crm.Entity, string) (func(crm.RecordID) bool, error) {
	return func(crm.RecordID) bool { return false }, nil
}

func isPredicate(name string) bool { return name == "exists" || name == "segment" }

// predicate parses the arguments of a predicate. parts holds the links that lead to its record, and then its name.
func (p *parser) predicate(parts []token) (o operand, err error) {
	call, path := parts[len(parts)-1], &Path{Entity: p.entity}
	if p.predicates++; p.predicates > maxPredicates {
		return o, p.errorf(call.at, "a filter can use exists and segment at most %d times", maxPredicates)
	}
	for i, t := range parts[:len(parts)-1] {
		link, perr := resolveLink(p.schema, path.Entity, path.Link, t.val, i)
		if perr != nil {
			return o, perr.at(parseFilterOp, p.src, parts[perr.segment].at)
		}
		path.Link, path.Entity = link, link.To
	}
	parse := p.exists
	if call.val == "segment" {
		parse = p.segment
	}
	p.next()
	var args string
	if path.Predicate, args, err = parse(path.Entity); err != nil {
		return o, err
	}
	path.Field = &crm.Field{Name: call.val + "(" + args + ")", Kind: crm.Bool}
	p.pathOrder = append(p.pathOrder, path)
	return operand{kind: isCondition, at: call.at, cond: &Node{Op: Eq, Path: path, Values: []crm.Value{crm.BoolValue(true)}}}, p.expect(")")
}

// segment parses the argument of segment, and also returns its canonical text.
func (p *parser) segment(e *crm.Entity) (*Predicate, string, error) {
	arg := p.next()
	switch {
	case arg.kind != text || arg.val == "":
		return nil, "", p.errorf(arg.at, "segment requires the quoted name of a segment")
	case p.segments == nil:
		return nil, "", p.errorf(arg.at, "this filter cannot use a segment; use conditions on fields")
	}
	contains, err := p.segments(e, arg.val)
	return &Predicate{InSegment: contains}, quote(arg.val), err
}

// exists parses the arguments of exists, and also returns their canonical text.
func (p *parser) exists(e *crm.Entity) (*Predicate, string, error) {
	related, err := p.related(e)
	if err != nil {
		return nil, "", err
	}
	args := related.Entity.Name + "." + related.Field.Name
	if !p.peek().is(",") {
		return &Predicate{Related: related}, args, nil
	}
	p.next()
	inner := *p
	inner.entity, inner.paths, inner.pathOrder = related.Entity, map[string]*Path{}, nil
	inner.find = nil // the permission to reveal is checked only for the listed records
	root, err := inner.or()
	if err != nil {
		return nil, "", err
	}
	p.tokens, p.predicates = inner.tokens, inner.predicates
	where := inner.exprOf(root)
	return &Predicate{Related: related, Where: where}, args + ", " + where.text, nil
}

// related parses "entity.link", where the link leads to e. "entity" is enough if it has only one such link, or if
// one is its parent or is named after e.
func (p *parser) related(e *crm.Entity) (c crm.Child, err error) {
	t := p.next()
	if t.kind != name {
		return c, p.errorf(t.at, "exists requires the entity of the related records, such as exists(order)")
	}
	if c.Entity = p.schema.Entity(t.val); c.Entity == nil || c.Entity.Secret {
		return c, p.errorf(t.at, "unknown entity %s%s", truncate(t.val), Suggest(t.val, p.schema.EntityNames()))
	}
	var links []string
	for _, f := range c.Entity.ActiveFields() {
		if f.Kind == crm.Link && f.Target == e.Name {
			links = append(links, f.Name)
		}
	}
	link := e.Name
	switch {
	case len(links) == 0:
		return c, p.errorf(t.at, "%s has no link to %s", t.val, e.Name)
	case p.peek().is("."):
		p.next()
		link = p.next().val
	case len(links) == 1:
		link = links[0]
	case slices.Contains(links, c.Entity.Parent):
		link = c.Entity.Parent
	}
	if !slices.Contains(links, link) {
		return c, p.errorf(t.at, "specify a link to %s: %s.%s", e.Name, t.val, strings.Join(links, " or "+t.val+"."))
	}
	c.Field = c.Entity.Field(link)
	return c, nil
}

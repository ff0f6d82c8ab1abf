package store

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A SegmentResolver returns the membership test for the named segment of the records of e, as rd sees them. The
// test must be safe for concurrent use and remain valid after rd ends. The resolver is called while a filter is
// parsed, so it may use [Columns].
type SegmentResolver func(ctx context.Context, rd *Reader, e *crm.Entity, name string) (func(crm.RecordID) bool, error)

// A segmentCache holds the segments that one Reader has resolved.
type segmentCache struct {
	ctx     context.Context // of the read
	resolve SegmentResolver
	known   map[segmentName]resolvedSegment
}

type segmentName struct {
	entity crm.EntityID
	name   string
}

type resolvedSegment struct {
	contains func(crm.RecordID) bool
	err      error
}

// UseSegments sets the resolver of r and of the Readers that are later derived from it.
func (r *Reader) UseSegments(ctx context.Context, resolve SegmentResolver) {
	r.segments = segmentCache{ctx: ctx, resolve: resolve}
}

// Segment implements query.Segments. It resolves each segment once. The error comes from the resolver, or has code
// invalid if there is none or the segment depends on itself.
func (r *Reader) Segment(e *crm.Entity, name string) (func(crm.RecordID) bool, error) {
	r = r.readable()
	c, key := &r.segments, segmentName{e.ID, name}
	if c.resolve == nil {
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: name, Message: "this filter cannot use a segment; use conditions on fields"}
	}
	s, ok := c.known[key]
	if !ok {
		if c.known == nil {
			c.known = map[segmentName]resolvedSegment{}
		}
		c.known[key] = resolvedSegment{err: &crm.Error{Code: crm.CodeInvalid, Item: name, Message: "the segment depends on itself; change its filter"}}
		s.contains, s.err = c.resolve(c.ctx, r, e, name)
		c.known[key] = s
	}
	return s.contains, s.err
}

// evaluatorFor returns the Evaluator for a filter. A match on an encrypted field discloses its value, so the linked
// record that has it must also allow the Reader's action.
func (r *Reader) evaluatorFor(x *query.Expr) query.Evaluator {
	if slices.ContainsFunc(x.Paths(), func(p *query.Path) bool { return p.Link != nil && p.Kind() == crm.Encrypted }) {
		return query.Evaluator{View: r, Related: r.readable()}
	}
	return query.Evaluator{View: r.readable()}
}

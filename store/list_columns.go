package store

import (
	"context"
	"errors"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// A columnSource is the cache that a Reader's lists may use.
type columnSource struct {
	ctx   context.Context // of the read
	cache *Columns        // may be nil
}

// UseColumns lets r, and the Readers that are later derived from it, serve lists from c if no index serves them well. The
// results are the same.
func (r *Reader) UseColumns(ctx context.Context, c *Columns) { r.columns = columnSource{ctx, c} }

const (
	// columnRowsPerRecordRead is the number of rows of columns that can be filtered and sorted in the time it takes to
	// read one record through an index.
	columnRowsPerRecordRead = 400
	// spareMatches is the number of matches by which a scan may fall behind lister.readsPerMatch, by chance.
	spareMatches = 4
	// scansAfterEviction is the number of lists that scan an entity before its evicted columns are loaded again. It limits
	// the cost of columns that do not fit in the cache.
	scansAfterEviction = 16
)

// errTooFewMatches ends a scan in sort order that reads more than lister.readsPerMatch records for each that it keeps.
var errTooFewMatches = errors.New("too few records match")

// collect fills l.hits. It follows the plan if that costs less than a pass over the columns, and otherwise uses those. If they
// are not loaded yet, it follows the plan anyway, and has them loaded for the next list.
func (l *lister) collect(p plan) error {
	r := l.r
	// Cached visibility describes an actor's plain read access to stored records.
	isPlainRead := !r.isWritable() && r.unsaved == nil && r.beforeAction == nil && r.limit == nil
	if r.columns.cache == nil || !isPlainRead || l.q.Entity.System || p.ordered && l.matchesAll {
		return l.collectByPlan(p)
	}
	records, err := r.base.Count(l.q.Entity.ID)
	if err != nil {
		return err
	}
	maxReads := 4*l.pageSize + records/columnRowsPerRecordRead
	if records <= maxReads {
		return l.collectByPlan(p)
	}
	if p.ordered && l.q.Offset+l.pageSize < maxReads {
		attempt := *l
		attempt.readsPerMatch = maxReads / (l.q.Offset + l.pageSize)
		if err := attempt.collectInOrder(p); !errors.Is(err, errTooFewMatches) {
			*l = attempt
			return err
		}
		l.scanned = attempt.scanned
	}
	if p.selective && l.selectsAtMost(p, maxReads) {
		return l.collectByPlan(p)
	}
	def := &report.List{Entity: l.q.Entity, Where: l.q.Where, Order: l.order.terms(), IDDesc: l.order.idDesc,
		After: l.from, Offset: l.q.Offset, Limit: l.pageSize + 1}
	c, needs := r.columns.cache, def.Needs()
	if slices.ContainsFunc(needs, isUnfitForLists) || slices.ContainsFunc(needs, l.scansForVisibility) {
		return l.collectByPlan(p)
	}
	s := c.setFor(l.q.Entity.ID)
	if s.bytes.Load() == 0 && s.scansBeforeLoad.Add(-1) >= 0 {
		return l.collectByPlan(p)
	}
	if s.canDeferLoad(needs) && l.q.Offset <= MaxOffset {
		defer c.deferLoad(s, needs)
		return l.collectByPlan(p)
	}
	l.scanned += records / columnRowsPerRecordRead
	return l.collectFromColumns(s, def)
}

// selectsAtMost reports whether the ranges of a selective plan have at most n rows in the base.
func (l *lister) selectsAtMost(p plan, n int) bool {
	rows := rowCounter{ranges: p.ranges, bucket: l.r.base.rows.bucket(spaceIndex, l.q.Entity.ID, p.index.ID)}
	for n >= 0 && rows.next() {
		n--
	}
	return n >= 0
}

// isUnfitForLists reports whether a column would be too large, or could not decide a filter.
func isUnfitForLists(n report.Need) bool {
	return n.Field != nil && (n.Field.IsLongText() || n.Field.Kind.Opaque())
}

// scansForVisibility reports whether finding the visible rows of a column would read all records of its entity.
func (l *lister) scansForVisibility(n report.Need) bool {
	return !l.r.ShowsAll(n.Entity.ID) && !l.r.scope.DecidesFromInputs(n.Entity)
}

// collectFromColumns selects the page in the columns, and reads only its records.
func (l *lister) collectFromColumns(s *columnSet, def *report.List) error {
	var ids []crm.RecordID
	err := s.use(l.r.columns.ctx, l.r, def.Needs(), func(ts *report.Tables) error {
		ids, l.total = ts.List(def)
		return nil
	})
	if err != nil {
		return err
	}
	m := newMerge(l.r, def.Entity.ID)
	l.filter, l.matchesAll = nil, l.showsAll // permissions are checked again, so that no cache can disclose a record
	for _, id := range ids {
		m.key = RecordKey{def.Entity.ID, id}
		m.inOverlay = m.hasOverlay && l.r.overlay.hasOverlay(m.key)
		h, visible, err := l.match(m)
		if err != nil {
			return err
		}
		if !visible {
			return &crm.Error{Code: crm.CodeInternal, Op: "list", Item: def.Entity.Name,
				Message: "the cached permissions are out of date; restart the node and report this error"}
		}
		h.dropLargeCopy()
		l.hits = append(l.hits, h)
	}
	return nil
}

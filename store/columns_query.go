package store

import (
	"context"
	"errors"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// A columnSource is the cache that a Reader's lists may use.
type columnSource struct {
	ctx   context.Context // of the read
	cache *Columns        // may be nil
}

// UseColumns lets r, and the Readers that are later derived from it, serve lists and counts from c if no index serves
// them well. The results are the same.
func (r *Reader) UseColumns(ctx context.Context, c *Columns) { r.columns = columnSource{ctx, c} }

const (
	// scansAfterEviction is the number of queries that scan an entity before its evicted columns are loaded again. It limits
	// the cost of columns that do not fit in the cache.
	scansAfterEviction = 16
	// The values of a long text field may take 1/longTextShare of the cache. Their folded
	// forms take as much again.
	longTextShare = 8
)

// A columnQuery is a query with two equivalent ways to answer it.
type columnQuery struct {
	needs        []report.Need // the first is of the queried entity
	waitsForLoad bool
	fromRecords  func() error
	fromColumns  func(*columnSet) error
}

// mayUseColumns reports whether the cache can describe the records of e that r shows.
func (r *Reader) mayUseColumns(e *crm.Entity) bool {
	return r.columns.cache != nil && !e.System && !r.isWritable() && r.unsaved == nil && r.limit == nil
}

// answer answers q from the columns if they are loaded. Otherwise it reads the records, and has the columns loaded for
// the next query if they suit it.
func (r *Reader) answer(q columnQuery) error {
	if !r.mayUseColumns(q.needs[0].Entity) {
		return q.fromRecords()
	}
	c := r.columns.cache
	for _, n := range q.needs {
		if ok, err := c.suits(r, n); err != nil {
			return err
		} else if !ok {
			return q.fromRecords()
		}
	}
	s := c.setFor(q.needs[0].Entity.ID)
	if s.bytes.Load() == 0 && s.scansBeforeLoad.Add(-1) >= 0 {
		return q.fromRecords()
	}
	if s.canDeferLoad(q.needs) && !q.waitsForLoad {
		defer c.deferLoad(s, q.needs)
		return q.fromRecords()
	}
	return q.fromColumns(s)
}

// summarize is like [Reader.answer] for a query that needs one column and no records.
func summarize[T any](r *Reader, n report.Need, fromColumns func(*report.Tables) T, fromRecords func() (T, error)) (out T, err error) {
	needs := []report.Need{n}
	read := func(ts *report.Tables) error { out = fromColumns(ts); return nil }
	err = r.answer(columnQuery{
		needs:       needs,
		fromRecords: func() (err error) { out, err = fromRecords(); return err },
		fromColumns: func(s *columnSet) error { return s.use(r.columns.ctx, r, needs, read) },
	})
	return out, err
}

// scansForVisibility reports whether finding the visible rows of a column would read all records of its entity.
func (r *Reader) scansForVisibility(n report.Need) bool {
	return !r.ShowsAll(n.Entity.ID) && !r.scope.DecidesFromInputs(n.Entity)
}

// suits reports whether a column would save r a scan, could decide a filter, and is not too large.
func (c *Columns) suits(r *Reader, n report.Need) (bool, error) {
	if r.scansForVisibility(n) || n.Field != nil && n.Field.Kind.Opaque() {
		return false, nil
	}
	if n.Field != nil && n.Field.IsLongText() {
		return c.textFits(r.columns.ctx, r.Unscoped(), ColumnKey{Entity: n.Entity.ID, Field: n.Field.ID})
	}
	return true, nil
}

// A textSize says whether a long text field was within longTextShare when its entity had a number of records.
type textSize struct {
	records int
	fits    bool
}

var errTextTooLarge = errors.New("the texts do not fit in the cache")

// textFits reports whether a long text field is within longTextShare. It measures the field again when the number of
// records has changed by a quarter.
func (c *Columns) textFits(ctx context.Context, all *Reader, k ColumnKey) (bool, error) {
	records, err := all.Count(k.Entity)
	if err != nil {
		return false, err
	}
	known, _ := c.textSizes.Load(k)
	if size, ok := known.(textSize); ok && max(records-size.records, size.records-records) <= size.records/4 {
		return size.fits, nil
	}
	var raw crm.Raw
	room := c.limitBytes / longTextShare
	err = all.forEachRawRecord(ctx, k.Entity, &raw, func(crm.RecordID) error {
		if room -= int64(raw.FieldBytes(k.Field)); room < 0 {
			return errTextTooLarge
		}
		return nil
	})
	if err != nil && !errors.Is(err, errTextTooLarge) {
		return false, err
	}
	c.textSizes.Store(k, textSize{records, room >= 0})
	return room >= 0, nil
}

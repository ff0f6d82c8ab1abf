package store

import (
	"bytes"
	"errors"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Page is one page of a list.
type Page struct {
	Records []*crm.Record // shared with other transactions; clone one before modifying it
	Next    string        // cursor of the next page; "" if this is the last
	Scanned int           // number of records examined, or the equivalent of other work
	Total   int           // number of records in the whole list, if it was served from columns; otherwise 0
}

// List returns one page of the records that match q. Records are ordered by the sort fields, with nulls last in both
// directions, text by the site's language, choices by position and links by title, and then by ID in the direction of
// the last. The order is total, so
// cursors are exact: a record whose sort position does not change appears exactly once. Sort keys after
// the id field are ignored.
//
// If an index serves the filter or order, the cost is proportional to the page size. Otherwise List uses the columns
// of [Reader.UseColumns], or reads all records that the best index selects.
// An offset costs about 0.1 µs per skipped record, plus reading
// the record if the index does not decide the filter. The error has code invalid if the cursor belongs to
// another list, or if the offset exceeds MaxOffset and neither an index nor columns serve the order.
func (r *Reader) List(q query.List) (Page, error) { return r.ListFunc(q, nil) }

// ErrPageFull is returned by the function given to [Reader.ListFunc] to end the page after the current record.
var ErrPageFull = errors.New("the page is full")

// ListFunc is like List, but if visit is not nil, it passes each record to visit instead of adding it to the page.
// It then holds only one large record in memory at a time. It returns the first error of visit, except [ErrPageFull].
func (r *Reader) ListFunc(q query.List, visit func(*crm.Record) error) (Page, error) {
	q.Rates = r.ratesForSort(q)
	o := orderOf(r, q)
	from, err := o.parseCursor(q.Cursor)
	if err != nil {
		return Page{}, err
	}
	raw := rawPool.Get().(*crm.Raw)
	defer rawPool.Put(raw)
	l := lister{r: r, q: q, order: o, from: from, pageSize: q.PageSize(), raw: raw, peek: raw.Peek}
	l.evaluator = r.evaluatorFor(q.Where)
	p := l.choosePlan()
	l.filter = q.Where.Residual(p.fixedFields)
	l.showsAll = r.ShowsAll(q.Entity.ID)
	l.matchesAll = l.showsAll && l.filter == nil
	if err := l.collect(p); err != nil {
		return Page{}, err
	}
	return l.page(visit)
}

// collectByPlan fills l.hits from the records that p selects.
func (l *lister) collectByPlan(p plan) error {
	if done, err := l.collectByChoice(p); done || err != nil {
		return err
	}
	if p.ordered {
		return l.collectInOrder(p)
	}
	if l.q.Offset > MaxOffset {
		return &crm.Error{Code: crm.CodeInvalid, Op: "list", Item: "offset",
			Message: "the offset is too large for this sort order; add a filter, or use the cursor"}
	}
	return l.collectAndSort(p)
}

// MaxOffset is the largest offset for an order that a scan has to sort, because the skipped records are held
// in memory while sorting.
const MaxOffset = 100_000

// A lister collects one page of a list.
type lister struct {
	r        *Reader
	q        query.List
	order    order
	from     []byte // sort key to resume after; nil on the first page
	pageSize int
	hits     []hit // in sort order; holds up to pageSize+1 hits, to detect whether there is a next page
	scanned  int
	matched  int         // records that passed a test
	total    int         // see Page.Total
	reused   *crm.Record // for a transient list; otherwise nil
	raw      *crm.Raw
	peek     func(crm.FieldID) crm.Value // raw.Peek, which would otherwise be allocated for each record

	readsPerMatch int // see errTooFewMatches; 0: no limit

	filter     *query.Expr // the conditions of q.Where that the plan's index does not decide
	evaluator  query.Evaluator
	showsAll   bool // all records of the entity are visible
	matchesAll bool // all records of the plan are visible and pass the filter
}

// A hit is a candidate record for the page. Only those on the page are decoded.
type hit struct {
	sortKey   []byte // set only by lister.collectAndSort
	key       RecordKey
	inOverlay bool        // the record is in the overlay
	cacheable bool        // the record belongs in the recordCache
	body      []byte      // valid until the transactions end; nil if the record is from the cache
	bodyCopy  string      // "" if there is none yet
	record    *crm.Record // nil: not decoded yet
}

// encoded returns a copy of the body, which the cache and the decoded record share.
func (h *hit) encoded() string {
	if h.bodyCopy == "" {
		h.bodyCopy = string(h.body)
	}
	return h.bodyCopy
}

// dropLargeCopy frees the copy of a large body. Those of a whole page could take hundreds of megabytes.
func (h *hit) dropLargeCopy() {
	if len(h.body) > maxCachedRecordBytes {
		h.bodyCopy = ""
	}
}

// collectInOrder collects the first matching records of a plan that yields them in order.
func (l *lister) collectInOrder(p plan) error {
	m := p.newMerge(l)
	if err := l.skipOffset(m); err != nil {
		return err
	}
	for len(l.hits) <= l.pageSize && m.next() {
		h, ok, err := l.match(m)
		if err != nil {
			return err
		}
		if ok {
			if l.hits == nil { // many lists are empty, and a large page is often nearly so
				l.hits = make([]hit, 0, min(l.pageSize, 64)+1)
			}
			l.hits = append(l.hits, h)
		}
	}
	return nil
}

// indexRowsPerRecordRead is the number of index rows that can be skipped in the time it takes to read one
// record.
const indexRowsPerRecordRead = 20

// skipOffset skips the records before the page, and deducts them from the offset. If all records match, it does not read them.
func (l *lister) skipOffset(m *merge) error {
	skipped := 0
	for l.q.Offset > 0 && m.next() {
		if l.matchesAll && !(m.inOverlay && m.holdsRecords) { // the overlay bucket also holds deleted records
			l.q.Offset--
			skipped++
			continue
		}
		_, ok, err := l.match(m)
		if err != nil {
			return err
		}
		if ok {
			l.q.Offset--
		}
	}
	l.scanned += skipped / indexRowsPerRecordRead
	return nil
}

// collectAndSort scans all records of a plan and keeps the matches that sort first.
func (l *lister) collectAndSort(p plan) error {
	var key, last []byte // last, if not nil, is the greatest key that can be on the page
	wanted := l.q.Offset + l.pageSize + 1
	for m := p.newMerge(l); m.next(); {
		h, ok, err := l.match(m)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		if key, err = l.appendSortKey(key[:0], &h); err != nil {
			return err
		}
		if last != nil && bytes.Compare(key, last) > 0 || bytes.Compare(key, l.from) <= 0 {
			continue
		}
		h.sortKey = bytes.Clone(key)
		if l.hits = append(l.hits, h); len(l.hits) > 4*wanted {
			if l.sortAndTrim(); len(l.hits) == wanted {
				last = l.hits[wanted-1].sortKey
			}
		}
	}
	l.sortAndTrim()
	l.hits = l.hits[min(l.q.Offset, len(l.hits)):]
	return nil
}

// appendSortKey appends the sort key of h, which must be the latest result of match.
func (l *lister) appendSortKey(dst []byte, h *hit) ([]byte, error) {
	if l.matchesAll { // otherwise match has loaded it
		if err := l.loadRaw(h); err != nil {
			return nil, err
		}
	}
	key, err := l.order.appendSortKey(dst, h.key.ID, l.peek)
	if err != nil {
		return nil, err
	}
	return key, l.wrapCorrupt(h, l.raw.Err())
}

func (l *lister) sortAndTrim() {
	slices.SortFunc(l.hits, func(a, b hit) int { return bytes.Compare(a.sortKey, b.sortKey) })
	l.hits = slices.CompactFunc(l.hits, func(a, b hit) bool { return bytes.Equal(a.sortKey, b.sortKey) })
	l.hits = slices.Delete(l.hits, min(len(l.hits), l.q.Offset+l.pageSize+1), len(l.hits))
}

// match returns the current record of m and whether it is visible and passes the filter.
func (l *lister) match(m *merge) (h hit, ok bool, err error) {
	if l.readsPerMatch > 0 && l.scanned > (l.matched+spareMatches)*l.readsPerMatch {
		return h, false, errTooFewMatches
	}
	l.scanned++
	if h, ok, err = l.load(m); !ok || l.matchesAll {
		return h, ok, err
	}
	if err := l.loadRaw(&h); err != nil {
		return h, false, err
	}
	if !l.showsAll {
		if ok, err := l.r.isVisible(h.key, l.raw); !ok || err != nil {
			return h, false, err
		}
	}
	if ok = l.evaluator.Match(l.filter, h.key.ID, l.peek); l.evaluator.Err != nil {
		return h, false, l.evaluator.Err
	}
	if ok {
		l.matched++
	}
	return h, ok, l.wrapCorrupt(&h, l.raw.Err())
}

// maxCachedPerList limits the records for which one list uses the recordCache, so that a long scan does not
// displace the records of other lists.
const maxCachedPerList = 1000

// load returns the current record of m, or false if it is deleted in the overlay.
func (l *lister) load(m *merge) (h hit, ok bool, err error) {
	h = hit{key: m.key, inOverlay: m.inOverlay, cacheable: !m.inOverlay && !m.holdsRecords && l.scanned <= maxCachedPerList}
	base := l.r.base
	if h.cacheable {
		if cached, ok := base.db.records.get(&base.transaction, h.key); ok {
			h.bodyCopy, h.record = cached.encoded, cached.decoded
			return h, true, nil
		}
	}
	if h.body, err = m.unscopedBody(); h.body == nil {
		return h, false, err
	}
	if h.cacheable = h.cacheable && len(h.body) <= maxCachedRecordBytes; h.cacheable {
		base.db.records.put(&base.transaction, h.key, cachedRecord{encoded: h.encoded()})
	}
	return h, true, nil
}

// decode returns the record of h with at least the given fields, or all if fields is nil. A whole record is cached only
// when it is listed again, because it displaces several encoded ones.
func (l *lister) decode(h *hit, fields []crm.FieldID) (*crm.Record, error) {
	if h.record != nil {
		return h.record, nil
	}
	rec, keep := l.reused, h.body == nil && fields == nil
	if rec == nil || keep {
		rec = new(crm.Record)
	}
	err := rec.DecodeFields(h.key.Entity, h.key.ID, h.encoded(), fields)
	if base := l.r.base; err == nil && keep {
		base.db.records.put(&base.transaction, h.key, cachedRecord{encoded: h.encoded(), decoded: rec})
	}
	return rec, l.wrapCorrupt(h, err)
}

// loadRaw loads the hit into l.raw.
func (l *lister) loadRaw(h *hit) error {
	if h.bodyCopy != "" {
		return l.wrapCorrupt(h, l.raw.ResetString(h.key.ID, h.bodyCopy))
	}
	return l.wrapCorrupt(h, l.raw.Reset(h.key.ID, h.body))
}

func (l *lister) wrapCorrupt(h *hit, err error) error {
	if err == nil {
		return nil
	}
	return l.r.corruptRecordError(h.key, h.inOverlay, err)
}

// page decodes the records of the page.
func (l *lister) page(visit func(*crm.Record) error) (Page, error) {
	p := Page{Scanned: l.scanned + l.evaluator.Scanned, Total: l.total}
	n := min(len(l.hits), l.pageSize)
	if n > 0 && visit == nil {
		p.Records = make([]*crm.Record, n)
	}
	if n > 0 && visit != nil && l.q.Transient {
		l.reused = new(crm.Record)
	}
	fields := l.neededFields()
	for i := range n {
		stored, err := l.decode(&l.hits[i], fields)
		if err != nil {
			return Page{}, err
		}
		rec := l.r.withoutHidden(stored)
		l.hits[i].dropLargeCopy()
		full := i == n-1
		if visit == nil {
			p.Records[i] = rec
		} else if err := visit(rec); errors.Is(err, ErrPageFull) {
			full = true
		} else if err != nil {
			return Page{}, err
		}
		if full && i+1 < len(l.hits) {
			// An export may be sorted by a link to records that the actor can read but not export.
			key, err := l.order.appendSortKey(nil, rec.ID, l.r.readable().withoutHidden(stored).Value)
			p.Next = l.order.cursor(key)
			return p, err
		}
	}
	return p, nil
}

// withoutHidden returns rec, or a copy without the fields that r hides.
func (r *Reader) withoutHidden(rec *crm.Record) *crm.Record {
	if r.scope != nil && r.scope.HidesCells(rec) {
		return r.scope.StripHidden(rec.Clone())
	}
	return rec
}

// neededFields returns the fields that the caller and the next cursor need, or nil for all.
func (l *lister) neededFields() []crm.FieldID {
	if l.q.Fields == nil {
		return nil
	}
	ids := make([]crm.FieldID, 0, len(l.q.Fields)+len(l.order.keys))
	for _, f := range l.q.Fields {
		ids = append(ids, f.ID)
	}
	for _, k := range l.order.keys {
		if !slices.Contains(ids, k.Field.ID) {
			ids = append(ids, k.Field.ID)
		}
	}
	return ids
}

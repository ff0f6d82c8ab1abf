package store

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// A report uses an index only if that selects at most 1 in indexedShare of an entity's records, and at most
// maxIndexedRecords. A record costs several times more through an index than in a scan.
const (
	indexedShare      = 8
	maxIndexedRecords = 50_000
)

// runIndexed computes a report without the cache, from the records that an index selects for its filter. ok is
// false if no index is selective enough, or if the report reads more than directly linked records.
func runIndexed(ctx context.Context, rd *Reader, def *report.Report) (result *report.Result, ok bool, err error) {
	if def.HasCohorts() || slices.ContainsFunc(def.Paths(), func(p *query.Path) bool { return !p.IsSimple() }) {
		return nil, false, nil
	}
	all := rd.Unscoped()
	ids, ok := all.reportCandidates(def)
	if !ok {
		return nil, false, nil
	}
	p := partialTables{rd: rd, tables: report.NewTables(all.Schema()), visible: report.Visibility{}}
	if err := p.load(ctx, def, ids); err != nil {
		return nil, false, err
	}
	ts := p.tables
	if len(p.visible) > 0 {
		ts = ts.VisibleOnly(p.visible)
	}
	result, err = ts.Run(def)
	return result, true, err
}

// reportCandidates returns a few records that include all those that pass the report's filter. It tries the
// conditions on the records themselves, and then those on a linked record, such as the date of a line's order.
func (r *Reader) reportCandidates(def *report.Report) (ids []crm.RecordID, ok bool) {
	e := r.Schema().EntityByID(def.Entity.ID)
	if ids, ok = r.selectByIndex(e, def.Where); ok {
		return ids, true
	}
	for _, link := range linksOf(def.Where.Paths()) {
		index := indexOn(e, link.Link.From.Field)
		if index == nil {
			continue
		}
		targets, ok := r.selectByIndex(r.Schema().EntityByID(link.Entity.ID), def.Where.OfLinked(link.Link))
		if !ok {
			continue
		}
		ranges := make([]keyRange, len(targets))
		for i, id := range targets {
			ranges[i] = prefixRange(crm.AppendKey(nil, crm.LinkValue(id)))
		}
		if ids, ok = r.indexedIDs(e.ID, index.ID, ranges, r.indexedLimit(e.ID)); ok {
			return ids, true
		}
	}
	return nil, false
}

// linksOf returns one path for each link that the paths follow.
func linksOf(paths []*query.Path) (links []*query.Path) {
	for _, p := range paths {
		if p.Link != nil && !slices.ContainsFunc(links, func(l *query.Path) bool { return l.Link.Name == p.Link.Name }) {
			links = append(links, p)
		}
	}
	return links
}

func (r *Reader) indexedLimit(e crm.EntityID) int {
	n, _ := r.base.Count(e) // a scan reports the error
	return min(n/indexedShare, maxIndexedRecords)
}

// selectByIndex returns the records that the most selective index selects for a filter, unless they are too many.
func (r *Reader) selectByIndex(e *crm.Entity, where *query.Expr) (best []crm.RecordID, ok bool) {
	l := lister{r: r, q: query.List{Entity: e, Where: where}, order: order{entity: e}}
	limit := r.indexedLimit(e.ID)
	for _, p := range l.candidatePlans(where.Bounds()) {
		if !p.selective {
			continue
		}
		if ids, fits := r.indexedIDs(e.ID, p.index.ID, p.ranges, limit); fits {
			best, ok, limit = ids, true, len(ids)
		}
	}
	return best, ok
}

// indexedIDs returns the records in ranges of an index. They are in ID order, so that consecutive lookups share
// pages. ok is false if there are more than limit.
func (r *Reader) indexedIDs(e crm.EntityID, index uint16, ranges []keyRange, limit int) (ids []crm.RecordID, ok bool) {
	for _, rng := range ranges {
		for m := r.mergeRows(spaceIndex, e, index, rng); m.next(); {
			if len(ids) == limit {
				return nil, false
			}
			ids = append(ids, m.key.ID)
		}
	}
	slices.SortFunc(ids, func(a, b crm.RecordID) int { return bytes.Compare(a[:], b[:]) })
	return ids, true
}

// partialTables holds the columns of only the records that one report needs.
type partialTables struct {
	rd      *Reader
	tables  *report.Tables
	visible report.Visibility
	raw     crm.Raw
}

// load loads the given records of the report's entity, the records that its paths lead to, and the exchange
// rates.
func (p *partialTables) load(ctx context.Context, def *report.Report, ids []crm.RecordID) error {
	for _, e := range p.tables.Extend(def.Needs()) {
		if !p.rd.ShowsAll(e.ID) {
			p.visible[e.ID] = []bool{}
		}
	}
	links, linked := linksOf(def.Paths()), map[RecordKey]bool{}
	for _, id := range ids {
		found, err := p.put(ctx, RecordKey{def.Entity.ID, id})
		if err != nil {
			return err
		}
		for _, l := range links {
			if found {
				linked[RecordKey{l.Entity.ID, p.raw.Peek(l.Link.From.Field.ID).Link()}] = true
			}
		}
	}
	if rates := def.RatesEntity(); rates != nil {
		for m := p.rd.mergeRecords(rates.ID, false, nil); m.next(); {
			linked[m.key] = true
		}
	}
	for _, k := range slices.SortedFunc(maps.Keys(linked), compareRecordKeys) {
		if _, err := p.put(ctx, k); err != nil {
			return err
		}
	}
	return nil
}

// put loads a record into the tables and p.raw, and reports whether it is live.
func (p *partialTables) put(ctx context.Context, k RecordKey) (found bool, err error) {
	m := merge{r: p.rd, key: k}
	if overlay := p.rd.overlay; overlay != nil {
		m.value = overlay.get(bucketOverlay, overlay.recordKey(k))
	}
	if m.inOverlay = m.value != nil; !m.inOverlay {
		m.value = p.rd.base.liveValue(k)
	}
	if m.value == nil {
		return false, nil
	}
	if err := m.readRaw(&p.raw); err != nil || p.raw.Deleted() {
		return false, err
	}
	p.tables.Put(k.Entity, k.ID, p.raw.Value)
	if _, limited := p.visible[k.Entity]; limited {
		visible, err := p.rd.isVisible(k, &p.raw)
		if err != nil {
			return false, err
		}
		p.tables.SetVisible(p.visible, k.Entity, k.ID, visible)
	}
	if err := p.raw.Err(); err != nil {
		return false, p.rd.corruptRecordError(k, m.inOverlay, err)
	}
	return true, ctx.Err()
}

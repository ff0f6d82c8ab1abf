package store

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// sortsBySetting reports whether k orders records by the position of their setting, which is not the order of any index.
func sortsBySetting(k query.Key) bool { return k.Field.Source != "" }

// appendSettingRank appends the position of v among the settings of k's field. Other values come last in both directions.
func appendSettingRank(dst []byte, k query.Key, v crm.Value) []byte {
	settings := k.Field.Settings
	rank := slices.IndexFunc(settings, func(s *crm.Setting) bool { return s.Key == v.Str() })
	if rank < 0 {
		rank = len(settings)
	} else if k.Desc {
		rank = len(settings) - 1 - rank
	}
	return binary.BigEndian.AppendUint32(dst, uint32(rank))
}

// collectBySetting fills the page of a list that is sorted by one setting field, by reading the field's index one
// setting at a time. It reports false, and collects nothing, if p is cheap or the settings' records do not fill the page:
// the index lacks the records without a value.
func (l *lister) collectBySetting(p plan) (bool, error) {
	if p.ids != nil || len(l.order.keys) != 1 || !sortsBySetting(l.order.keys[0]) {
		return false, nil
	}
	if p.selective {
		if _, rows := l.mostSelective([]plan{p}); rows <= maxCountedRows {
			return false, nil
		}
	}
	f := l.order.keys[0].Field
	x := slices.IndexFunc(l.q.Entity.Indexes, func(x crm.Index) bool { return slices.Equal(x.Fields, []string{f.Name}) })
	settings := slices.Clone(f.Settings)
	if x < 0 || f.AllowOther || slices.ContainsFunc(settings, func(s *crm.Setting) bool { return !f.HasExactKey(s.Value()) }) {
		return false, nil
	}
	if l.order.keys[0].Desc {
		slices.Reverse(settings)
	}
	part := *l
	part.order.keys, part.filter, part.matchesAll = nil, l.q.Where, l.showsAll && l.q.Where == nil
	for _, s := range settings {
		prefix := l.order.appendKey(nil, l.order.keys[0], s.Value())
		part.from = nil
		if id, resumes := bytes.CutPrefix(l.from, prefix); resumes && len(id) == idSize {
			part.from = id
		} else if bytes.Compare(prefix, l.from) < 0 {
			continue
		}
		bounds := []query.Bound{{Field: f, Op: query.Eq, Values: []crm.Value{s.Value()}}}
		if err := part.collectInOrder(part.indexPlan(&l.q.Entity.Indexes[x], bounds)); err != nil {
			return false, err
		}
		if l.scanned = part.scanned; len(part.hits) > l.pageSize {
			l.hits, l.evaluator = part.hits, part.evaluator
			return true, nil
		}
	}
	return false, nil
}

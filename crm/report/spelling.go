package report

import (
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// groupKey returns the same text for two values at p if the filter operator == finds them equal. Grouping
// by it makes the filter for a group select exactly the records that the group counted.
func groupKey(p *query.Path, v crm.Value) string {
	switch {
	case p.Kind() == crm.Phone:
		return string(crm.AppendKey(nil, v))
	case query.IsText(p.Kind()):
		return p.Field.EqualityText(p.Field.Display(v).Str())
	}
	return string(crm.AppendValue(nil, v))
}

// textGroups caches which entries of a column's dictionary have the same groupKey. It is filled when a
// report groups by the column, so that columns that are only filtered do not pay for it.
type textGroups struct {
	mu       sync.Mutex // guards the fields below, because reports run concurrently
	groups   []uint32   // by code: the lowest code with the same key
	byKey    map[string]uint32
	keyBytes int
}

// update adds the new entries of c's dictionary. It returns the groups, or nil if each entry is its own.
func (t *textGroups) update(c *column) []uint32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byKey == nil {
		t.groups, t.byKey = []uint32{0}, map[string]uint32{}
	}
	for code := len(t.groups); code < len(c.dict); code++ {
		key := groupKey(c.path, c.dict[code])
		group, ok := t.byKey[key]
		if !ok {
			group = uint32(code)
			t.byKey[key] = group
			t.keyBytes += len(key)
		}
		t.groups = append(t.groups, group)
	}
	if len(t.byKey) == len(c.dict)-1 {
		return nil
	}
	return t.groups
}

// bytes estimates the memory held.
func (t *textGroups) bytes() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return 4*cap(t.groups) + 48*len(t.byKey) + t.keyBytes
}

// spellings combines values such as "Berlin" and "BERLIN" into one group, for one run of a report. The
// group is shown with the spelling that is most common among the records in the report. It must not come
// from other records, which may be deleted or hidden from the user.
type spellings struct {
	col    *column
	groups []uint32 // by code; see textGroups
	counts []uint32 // by code: records in the report
	shown  []uint32 // by group: the code of its spelling; set by choose
}

// newSpellings returns nil if no value of the column has several spellings.
func newSpellings(c *column) *spellings {
	groups := c.textGroups.update(c)
	if groups == nil {
		return nil
	}
	return &spellings{col: c, groups: groups, counts: make([]uint32, len(groups))}
}

// unify replaces each code with its group.
func (s *spellings) unify(codes []uint32) {
	for i, code := range codes {
		codes[i] = s.groups[code]
	}
}

// count counts the spellings of a block of the primary table. link
// leads from there to the column's table, or is nil.
func (s *spellings) count(link *column, rows []uint32) {
	codes := s.col.codes
	if link == nil {
		for _, row := range rows {
			s.counts[codes[row]]++
		}
		return
	}
	targets := link.visibleLinks()
	for _, row := range rows {
		s.counts[codes[targets[row]]]++
	}
}

// choose selects the spelling of each group. A tie goes to the first in byte order, so that all nodes agree.
func (s *spellings) choose() {
	s.shown = make([]uint32, len(s.groups))
	for code, n := range s.counts {
		best := &s.shown[s.groups[code]]
		if *best == 0 || n > s.counts[*best] || n == s.counts[*best] && s.col.dict[code].Str() < s.col.dict[*best].Str() {
			*best = uint32(code)
		}
	}
}

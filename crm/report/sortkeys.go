package report

import (
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// maxCachedTerms limits the sort terms for which a table keeps keys. Each change of an exchange rate adds terms.
const maxCachedTerms = 32

// A sortKeyCache holds the keys of the sort terms that lists have used, because collating a text or converting an amount
// costs much more than comparing the results.
type sortKeyCache struct {
	mu    sync.Mutex  // protects terms, because lists run concurrently
	terms []*sortKeys // most recently used last
}

// sortKeys holds the key of one SortTerm for each row of a table. It has no pointers for the garbage collector to follow.
type sortKeys struct {
	name    string
	data    []byte
	spans   []uint64 // by row: the offset of its key in data << 16 | the length
	stale   []uint32 // rows that changed after their keys were computed
	changes int      // number of rows that have ever been stale
}

func (k *sortKeys) at(row uint32) []byte { return k.data[k.spans[row]>>16:][:uint16(k.spans[row])] }

// get returns the current keys of the term. They do not change until the table does.
func (c *sortKeyCache) get(t *table, term SortTerm) *sortKeys {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys := &sortKeys{name: term.Name}
	if i := slices.IndexFunc(c.terms, func(k *sortKeys) bool { return k.name == term.Name }); i >= 0 {
		keys = c.terms[i]
		c.terms = slices.Delete(c.terms, i, i+1)
	} else if len(c.terms) == maxCachedTerms {
		c.terms = slices.Delete(c.terms, 0, 1)
	}
	if len(keys.stale) > 0 || len(keys.spans) < len(t.ids) {
		keys.update(t, term)
	}
	c.terms = append(c.terms, keys)
	return keys
}

// update computes the keys of the new and the stale rows.
func (k *sortKeys) update(t *table, term SortTerm) {
	columns := make([]*column, len(term.Fields))
	for i, f := range term.Fields {
		columns[i] = t.column(f, "")
	}
	var row uint32
	value := func(id crm.FieldID) crm.Value {
		return columns[slices.IndexFunc(term.Fields, func(f *crm.Field) bool { return f.ID == id })].value(row)
	}
	compute := func() uint64 {
		start := len(k.data)
		k.data = term.Append(k.data, value)
		return uint64(start)<<16 | uint64(len(k.data)-start)
	}
	if c := columns[0]; len(columns) == 1 && c.kind == dictEncoded && k.spans == nil { // equal values share a key
		byCode, uncached := make([]uint64, len(c.dict)), compute
		compute = func() uint64 {
			if byCode[c.codes[row]] == 0 {
				byCode[c.codes[row]] = uncached()
			}
			return byCode[c.codes[row]]
		}
	}
	k.spans = slices.Grow(k.spans, len(t.ids)-len(k.spans))
	for row = uint32(len(k.spans)); int(row) < len(t.ids); row++ {
		k.spans = append(k.spans, compute())
	}
	for _, row = range k.stale {
		k.spans[row] = compute()
	}
	k.stale = nil
}

// invalidate marks the keys of a row as stale. It drops a term once replaced keys may take half of its memory. The caller
// has exclusive access to the table.
func (c *sortKeyCache) invalidate(row uint32) {
	c.terms = slices.DeleteFunc(c.terms, func(k *sortKeys) bool { return k.changes > len(k.spans) })
	for _, k := range c.terms {
		if int(row) < len(k.spans) {
			k.stale = append(k.stale, row)
			k.changes++
		}
	}
}

func (c *sortKeyCache) bytes() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range c.terms {
		n += cap(k.data) + 8*cap(k.spans) + 4*cap(k.stale)
	}
	return n
}

package store

import (
	"reflect"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// Limits of a recordCache, in bytes.
const (
	maxRecordCacheBytes  = 16 << 20
	maxCachedRecordBytes = 4 << 10 // of the encoding
)

// A recordCache holds live records that lists have reached through an index, and those of [Reader.SharedRecord] and
// [Reader.Title]. The records of a list are scattered over the file, so finding and decoding them is most of its cost,
// and users open the same lists again and again. When the cache is full, it evicts random records.
//
// A commit removes the records that it changes before it becomes visible, and transactions with an older
// snapshot can add none after that. An entry is therefore valid from the commit at which it was read onward.
// It is safe for concurrent use.
type recordCache struct {
	mu         sync.RWMutex // protects the rest
	lastChange int          // the last commit that changed records
	records    map[RecordKey]cachedRecord
	bytes      int
}

// A cachedRecord is immutable.
type cachedRecord struct {
	encoded string      // its checksum has been verified
	decoded *crm.Record // nil if no page has included the record; it is several times larger than encoded
	since   int         // the commit at which it was read; set by put
}

var (
	cachedRecordSize = int(reflect.TypeFor[RecordKey]().Size() + reflect.TypeFor[cachedRecord]().Size())
	recordSize       = int(reflect.TypeFor[crm.Record]().Size())
	cellSize         = int(reflect.TypeFor[crm.Cell]().Size())
)

// size estimates the memory that r uses, in bytes.
func (r cachedRecord) size() int {
	n := cachedRecordSize + len(r.encoded)
	if r.decoded != nil {
		n += recordSize + cap(r.decoded.Cells)*cellSize
	}
	return n
}

// get returns the record as t sees it, and whether it is cached.
func (c *recordCache) get(t *transaction, k RecordKey) (cachedRecord, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if r, ok := c.records[k]; ok && !t.Writable() && r.since <= t.kv.ID() {
		return r, true
	}
	return cachedRecord{}, false
}

// put adds or replaces a record that t has read.
func (c *recordCache) put(t *transaction, k RecordKey, r cachedRecord) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.Writable() || t.kv.ID() < c.lastChange {
		return
	}
	c.remove(k)
	if c.bytes += r.size(); c.bytes > maxRecordCacheBytes {
		c.evict()
	}
	if c.records == nil {
		c.records = map[RecordKey]cachedRecord{}
	}
	r.since = t.kv.ID()
	c.records[k] = r
}

// evict removes records until a little of the cache is free, so that it does not run for every put.
func (c *recordCache) evict() {
	for k := range c.records {
		if c.remove(k); c.bytes <= maxRecordCacheBytes-maxRecordCacheBytes/64 {
			return
		}
	}
}

func (c *recordCache) remove(k RecordKey) {
	if r, ok := c.records[k]; ok {
		c.bytes -= r.size()
		delete(c.records, k)
	}
}

// invalidate removes the records that t has changed. Call it before t commits.
func (c *recordCache) invalidate(t *transaction) {
	if len(t.changed) == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastChange = t.kv.ID()
	if len(t.changed) > maxChanges { // the list is incomplete
		c.records, c.bytes = nil, 0
		return
	}
	for _, k := range t.changed {
		c.remove(k)
	}
}

func (c *recordCache) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastChange, c.records, c.bytes = 0, nil, 0
}

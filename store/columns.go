package store

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// DefaultColumnBytes is the default memory limit of Columns.
const DefaultColumnBytes = 256 << 20

// Columns is an in-memory column cache for reports and lists. The first query reads the files, and later ones read
// only the records that changed. The cache is rebuilt after a schema change, after the base or journal
// file is replaced, and when the change log does not reach back far enough. Columns is safe for concurrent
// use.
//
// # Consistency
//
// A report reflects exactly the state that its Reader sees. Each entity that is reported on has one column
// set, which reflects one state of the base and journal. Report runs that see that state share the set. A
// run that sees any other state, older or newer, first locks the set and rereads the records that differ
// through its Reader.
//
// Users with restricted access share the same set. A [visibilityCache] tracks the records visible to each.
//
// # Memory
//
// Between runs, the total size of all sets, as estimated by [report.Tables.Bytes], is kept within the
// limit by evicting the least recently used. A set that exceeds the limit by itself is rebuilt with only
// the columns of the current report. If it is still too large, it serves that run and is dropped. A set
// may exceed the limit during a run, because its size is known only after loading.
type Columns struct {
	limitBytes    int64
	runs          atomic.Int64 // number of reports run
	clock         atomic.Int64 // logical time, for LRU eviction
	scans         atomic.Int64
	recordsReread atomic.Int64

	keysChanged chan struct{} // see KeysChanged
	textSizes   sync.Map      // textSize by ColumnKey

	mu       sync.Mutex // protects sets and deferred
	sets     map[crm.EntityID]*columnSet
	deferred map[ColumnKey]bool // see Deferred
}

// NewColumns returns an empty cache that holds up to limit bytes. A limit of 0 means DefaultColumnBytes.
func NewColumns(limit int64) *Columns {
	if limit == 0 {
		limit = DefaultColumnBytes
	}
	return &Columns{limitBytes: limit, keysChanged: make(chan struct{}, 1), sets: map[crm.EntityID]*columnSet{}, deferred: map[ColumnKey]bool{}}
}

// ColumnStats holds the statistics of a Columns cache.
type ColumnStats struct {
	Bytes         int64 // current size
	Runs          int64 // reports run, including failed ones
	Scans         int64 // full scans of an entity
	RecordsReread int64 // records reread because they changed
	AccessChecks  int64 // records checked against a user's permissions
}

// Stats returns the current cache statistics.
func (c *Columns) Stats() ColumnStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := ColumnStats{Runs: c.runs.Load(), Scans: c.scans.Load(), RecordsReread: c.recordsReread.Load()}
	for _, s := range c.sets {
		st.Bytes += s.bytes.Load()
		st.AccessChecks += s.visibility.checks.Load()
	}
	return st
}

// Run computes def over the records that rd shows. def must have been parsed with rd.Schema(). A run that
// needs uncached columns scans all records involved, and other runs for that entity wait. If an index selects
// few records for its filter, the first such run, and any run during a scan, reads only those instead; see
// [Columns.Deferred]. The error comes from ctx, the files or [report.Tables.Run].
func (c *Columns) Run(ctx context.Context, rd *Reader, def *report.Report) (result *report.Result, err error) {
	c.runs.Add(1)
	needs := def.Needs()
	run := func(ts *report.Tables) (err error) {
		result, err = ts.Run(def)
		return err
	}
	if rd.isWritable() {
		err = (&columnSet{owner: c}).refreshAndUse(ctx, rd, readerState{}, needs, run)
		return result, err
	}
	s := c.setFor(def.Entity.ID)
	if s.canDeferLoad(needs) {
		if result, ok, err := runIndexed(ctx, rd, def); ok || err != nil {
			c.deferLoad(s, needs)
			return result, err
		}
	}
	err = s.use(ctx, rd, needs, run)
	return result, err
}

// A readerState identifies the snapshot that a read-only Reader sees.
type readerState struct {
	base, overlay    fileVersion
	schemaGeneration uint64 // generation of the base's schema
}

// isWritable reports whether the Reader uses a writable transaction. Its data can then change, so no
// readerState identifies it.
func (r *Reader) isWritable() bool {
	return r.base.Writable() || r.journal != nil && r.journal.Writable()
}

func (r *Reader) readerState() readerState {
	state := readerState{base: r.base.fileVersion(), schemaGeneration: r.base.schemaGeneration}
	if r.journal != nil {
		state.overlay = r.journal.fileVersion()
	}
	return state
}

// changesBetween returns the records that may differ between two states. ok is false if they are unknown
// or the schemas differ.
func (a readerState) changesBetween(b readerState) (changes []change, ok bool) {
	base, ok := a.base.changesBetween(b.base)
	if !ok || a.schemaGeneration != b.schemaGeneration {
		return nil, false
	}
	overlay, ok := a.overlay.changesBetween(b.overlay)
	return append(base, overlay...), ok
}

// setFor returns the set for an entity, and marks it as the most recently used.
func (c *Columns) setFor(e crm.EntityID) *columnSet {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.sets[e]
	if s == nil {
		s = &columnSet{owner: c, entity: e}
		c.sets[e] = s
	}
	s.lastUsed.Store(c.clock.Add(1))
	return s
}

// shrink evicts the least recently used sets until the cache is within its limit.
func (c *Columns) shrink() {
	for s := c.nextToEvict(); s != nil; s = c.nextToEvict() {
		s.evict()
	}
}

// nextToEvict returns a set that exceeds the limit by itself, or else the least recently used. It returns nil
// if the cache is within its limit.
func (c *Columns) nextToEvict() *columnSet {
	c.mu.Lock()
	defer c.mu.Unlock()
	var oldest *columnSet
	sum := int64(0)
	for _, s := range c.sets {
		n := s.bytes.Load()
		if n > c.limitBytes {
			return s
		}
		sum += n
		if n > 0 && (oldest == nil || s.lastUsed.Load() < oldest.lastUsed.Load()) {
			oldest = s
		}
	}
	if sum <= c.limitBytes {
		return nil
	}
	return oldest
}

// A columnSet holds the columns for reports and lists of one entity, including columns of linked entities.
//
// Lock order: file.swapMu of both files (read-locked by the Reader), then columnSet.mu, then Columns.mu
// and changeLog.mu.
type columnSet struct {
	owner    *Columns
	entity   crm.EntityID
	lastUsed atomic.Int64 // value of Columns.clock when the set was last used
	bytes    atomic.Int64 // size of tables and visibility, readable without mu; 0 if tables is nil
	scanning atomic.Bool  // columns are being loaded

	scansBeforeLoad atomic.Int64 // counts down from scansAfterEviction

	mu            sync.RWMutex       // protects the fields below; runs hold the read lock
	tables        *report.Tables     // nil if not loaded
	loadedState   readerState        // the state that tables reflects
	loadedColumns map[ColumnKey]bool // the columns that tables has
	entities      map[crm.EntityID]bool
	visibility    visibilityCache
}

func (s *columnSet) keyOf(n report.Need) ColumnKey {
	k := ColumnKey{Report: s.entity, Entity: n.Entity.ID, Part: n.Part}
	if n.Field != nil {
		k.Field = n.Field.ID
	}
	return k
}

// A tablesFunc reads tables, which are valid until it returns.
type tablesFunc func(*report.Tables) error

// use calls fn with the needed columns of the records that the read-only Reader rd shows.
func (s *columnSet) use(ctx context.Context, rd *Reader, needs []report.Need, fn tablesFunc) error {
	defer s.owner.shrink()
	state := rd.readerState()
	if done, err := s.useIfCurrent(ctx, rd, state, needs, fn); done {
		return err
	}
	return s.refreshAndUse(ctx, rd, state, needs, fn)
}

// useIfCurrent calls fn under the read lock. done is false if the set must be refreshed first.
func (s *columnSet) useIfCurrent(ctx context.Context, rd *Reader, state readerState, needs []report.Need, fn tablesFunc) (done bool, err error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.tables == nil || s.loadedState != state || !s.hasColumns(needs) {
		return false, nil
	}
	return true, s.useVisible(ctx, rd, needs, fn)
}

// useVisible calls fn with the records visible to rd, which must be at the same state as the tables.
func (s *columnSet) useVisible(ctx context.Context, rd *Reader, needs []report.Need, fn tablesFunc) error {
	ts := s.tables
	if visible, err := s.visibility.visibleRecords(ctx, rd, ts, s.loadedState, needs); err != nil {
		return err
	} else if len(visible) > 0 {
		ts = ts.VisibleOnly(visible)
	}
	err := fn(ts)
	s.measure() // fn may have cached sort keys or texts
	return err
}

func (s *columnSet) hasColumns(needs []report.Need) bool {
	for _, n := range needs {
		if !s.loadedColumns[s.keyOf(n)] {
			return false
		}
	}
	return true
}

// refreshAndUse brings the set to the state of the Reader and calls fn.
func (s *columnSet) refreshAndUse(ctx context.Context, rd *Reader, state readerState, needs []report.Need, fn tablesFunc) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	wasLoaded := s.tables != nil
	if wasLoaded { // an interrupted refresh drops the columns of all users, and browsers often cancel lists
		ctx = context.WithoutCancel(ctx)
	}
	if err := s.refresh(ctx, rd.Unscoped(), state, needs); err != nil {
		return err
	}
	if wasLoaded && s.bytes.Load() > s.owner.limitBytes {
		s.releaseTables()
		if err := s.refresh(ctx, rd.Unscoped(), state, needs); err != nil {
			return err
		}
	}
	return s.useVisible(ctx, rd, needs, fn)
}

// refresh updates the tables to the Reader's state and adds the needed columns. It detaches
// the tables while it works, so that an error or a panic on a corrupt page cannot leave them partly
// updated.
func (s *columnSet) refresh(ctx context.Context, rd *Reader, state readerState, needs []report.Need) error {
	ts := s.tables
	changes, ok := s.loadedState.changesBetween(state)
	s.releaseTables()
	if ts == nil || !ok {
		ts, changes = report.NewTables(rd.Schema()), nil
		s.loadedColumns, s.entities = map[ColumnKey]bool{}, map[crm.EntityID]bool{}
		s.visibility.reset()
	}
	if err := s.reread(ctx, rd, ts, changes); err != nil {
		return err
	}
	if err := s.addColumns(ctx, rd, ts, needs); err != nil {
		return err
	}
	s.tables, s.loadedState = ts, state
	s.measure()
	return nil
}

func (s *columnSet) measure() { s.bytes.Store(int64(s.tables.Bytes()) + s.visibility.bytes.Load()) }

// releaseTables drops the tables and sets the size to 0.
func (s *columnSet) releaseTables() {
	s.tables = nil
	s.bytes.Store(0)
}

func (s *columnSet) evict() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releaseTables()
	s.scansBeforeLoad.Store(scansAfterEviction)
	s.visibility.reset()
}

// reread loads the changed records from the Reader into the tables.
func (s *columnSet) reread(ctx context.Context, rd *Reader, ts *report.Tables, changes []change) error {
	done := map[RecordKey]bool{}
	for _, ch := range changes {
		k := ch.key
		if !s.entities[k.Entity] || done[k] {
			continue
		}
		done[k] = true
		if err := ctx.Err(); err != nil {
			return err
		}
		rec, err := rd.Record(k.Entity, k.ID)
		if err != nil {
			return err
		}
		if liveCount(rec) == 0 {
			ts.Delete(k.Entity, k.ID)
			continue
		}
		ts.Put(k.Entity, k.ID, rec.Value)
	}
	s.owner.recordsReread.Add(int64(len(done)))
	return nil
}

// addColumns adds the needed columns that ts lacks and loads their values.
func (s *columnSet) addColumns(ctx context.Context, rd *Reader, ts *report.Tables, needs []report.Need) error {
	defer s.scanning.Store(false)
	for _, e := range ts.Extend(needs) {
		s.scanning.Store(true)
		s.entities[e.ID] = true
		s.owner.scans.Add(1)
		if err := rd.fillTables(ctx, ts, e); err != nil {
			return err
		}
	}
	for _, n := range needs {
		if k := s.keyOf(n); !s.loadedColumns[k] {
			s.loadedColumns[k] = true
			s.owner.notifyKeysChanged()
		}
	}
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	maps.DeleteFunc(s.owner.deferred, func(k ColumnKey, _ bool) bool { return s.loadedColumns[k] })
	return nil
}

// recordsPerRelease is the number of records that a column load reads between releases of mapped pages.
const recordsPerRelease = 1 << 14

// fillTables loads all live records of the entity into ts. The columns then stand in for the records, so a
// large load releases the pages that it mapped as it goes.
func (r *Reader) fillTables(ctx context.Context, ts *report.Tables, e *crm.Entity) error {
	records, err := r.Count(e.ID)
	if err != nil {
		return err
	}
	ts.Reserve(e.ID, records)
	var raw crm.Raw
	get, n := raw.Value, 0
	err = r.forEachRawRecord(ctx, e.ID, &raw, func(id crm.RecordID) error {
		ts.Fill(e.ID, id, get)
		if n++; n%recordsPerRelease == 0 {
			r.base.kv.ReleaseMappedPages()
		}
		return nil
	})
	if n > recordsPerRelease {
		r.base.kv.ReleaseMappedPages()
	}
	return err
}

// forEachRawRecord loads each live record of the entity into raw and calls fn with its ID.
func (r *Reader) forEachRawRecord(ctx context.Context, e crm.EntityID, raw *crm.Raw, fn func(crm.RecordID) error) error {
	m := r.mergeRecords(e, false, nil)
	for n := 0; m.next(); n++ {
		if n%1024 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if err := m.readRaw(raw); err != nil {
			return err
		}
		if raw.Deleted() {
			continue // deleted in the overlay
		}
		err := fn(m.key.ID)
		if decodeErr := raw.Err(); decodeErr != nil {
			return r.corruptRecordError(m.key, m.inOverlay, decodeErr)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

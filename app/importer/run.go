package importer

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"log/slog"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/store"
)

// A Node is the part of a replica or master that an import needs. app.Node documents the methods.
type Node interface {
	Read(ctx context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error)
	Commit(ctx context.Context, req crm.Request) (crm.Receipt, error)
	Try(ctx context.Context, req crm.Request) (crm.Decision, error)
	Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error)
}

// Limits on a run. Memory use depends on these, not on the file size.
const (
	batchRows  = 1700    // rows that are looked up and committed together; about two rounds of maxInFlight mutations
	batchBytes = 4 << 20 // total cell size, about a quarter of the memory of parsed rows; may be exceeded by one row
	maxCached  = 100_000 // entries in each of the caches runner.linkTargets and runner.lastRows

	batchChunks = 4 // the parts in which a batch is read

	// maxPending is how many pending edits a connected node may have before the next batch is committed. It is
	// limited because users' edits queue behind them.
	maxPending = 200
)

// A Run holds the dependencies and options of [Plan.Run].
type Run struct {
	Node   Node
	Actor  string
	DryRun bool  // do all lookups but change nothing
	From   int64 // offset at which to resume an interrupted run, as passed to OnBatchDone; 0 is the start

	Logger *slog.Logger // for the stack of a panic; nil means the default logger

	// FirstPendingSeq is a lower bound on the sequence number of the first mutation that an interrupted run
	// left unconfirmed, or 0 if there is none.
	FirstPendingSeq crm.Seq
	// Retry makes this run the second pass. It is nil for the first.
	Retry *Retry

	// PriorEdits holds the edits after From that an interrupted run logged. Those that were applied count
	// toward this run.
	PriorEdits []Edit
	// MayOverwrite reports whether the value with a stamp predates the import or was set by it. A row of a Retry or of
	// PriorEdits fails instead of overwriting any other value.
	MayOverwrite func(crm.Stamp) bool
	// Log durably records edits before they are applied. An edit can be logged and then not applied.
	Log func([]Edit) error
	// OnBatchDone is called with the results of each batch. By then, every row up to offset has an outcome.
	OnBatchDone func(offset int64, results Results) error
	// OnBatchFailed is called instead if the run ends within a batch, unless it is a dry run. Only Created,
	// Updated and Linked are valid: they count what the batch has stored. A resumed run counts that again.
	OnBatchFailed func(stored api.JobCounts)
}

// An Edit is the creation or update of one record.
type Edit struct {
	Entity  crm.EntityID
	Record  crm.RecordID
	Changes []Change // sorted by field; nil if the record is created
}

func (e Edit) equal(o Edit) bool {
	return e.Entity == o.Entity && e.Record == o.Record && slices.EqualFunc(e.Changes, o.Changes, func(a, b Change) bool {
		return a.Field == b.Field && a.Old.Equal(b.Old) && a.New.Equal(b.New)
	})
}

// A Change is a field that an Edit sets.
type Change struct {
	Field    crm.FieldID
	Old, New crm.Value
}

// Results holds the outcomes of consecutive rows.
type Results struct {
	api.JobCounts
	Problems  []Problem   // in the order of import
	Tentative []Tentative // the results that the masters have yet to confirm

	// Differences names what a migration left as it was, and with the code conflict, the edits that it replaced.
	Differences []api.SkippedRecord

	sums amountSums // only of a dry run, or from AddAmounts; see SumFunc
}

// A Problem is a row that failed, was skipped, or had an invalid value dropped.
type Problem struct {
	Line    int      // line of the error
	Row     int      // line at which the row starts
	Code    crm.Code // "" if the row was skipped on request
	Subject string   // the column or field; for a skipped row, the reason
	Message string
	Columns []string // headers of the invalid cells; empty if unknown
	Cells   []string // the original cells; a FailedRowFormat selects those to report
	Formats string   // the cell for the last of the ErrorColumns
}

// A runner is the state of a Run in progress.
//
// Its methods are spread over one file for each step that a batch passes through; batch.go runs them in order. The
// steps update the same items and caches in place, so none of them can own that state.
type runner struct {
	Run
	*Plan
	linkTargets map[linkKey][]candidate  // cache of resolved links
	lastRows    map[crm.RecordID]lastRow // the most recent row for each key, by the record id derived from that key
	priorEdits  map[crm.RecordID]bool    // records logged by an interrupted run; true for a create
	joinedKeys  map[crm.RecordID]string  // see checkJoinedKey
	seed        maphash.Seed
	migrates    bool // see Plan.isMigration
	summer      *summer

	dryRunTargets map[linkKey][]candidate // the records that a dry run would have stored, if other rows link to them

	onResult func(*item, *Problem) // if not nil, called with each row's outcome

	logMu      sync.Mutex            // held while Log is called; protects lastLogged
	lastLogged map[crm.RecordID]Edit // the last of the PriorEdits of each record that this run has not edited yet
	batch
}

// A lastRow summarizes the most recent row with a given key, so that an identical later row needs no
// lookup.
type lastRow struct {
	hash         uint64
	seqs         []crm.Seq // see item.seqs
	written      bool      // the run has changed the record
	sourceMillis int64     // the latest modification time of the rows; 0 if unknown
}

// Run imports the rows of the file. It returns when every row has an outcome, when ctx is done, or when
// the node fails. By then, OnBatchDone has reported the progress. A second pass returns ErrOffline if an
// outcome is unavailable.
func (p *Plan) Run(ctx context.Context, run Run) error {
	t, close, err := p.open(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = close() }()
	p.hierarchy.reorder(t)
	r := p.newRunner(run)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows := r.read(ctx, t)
	for c := range rows {
		for _, it := range c.items {
			if r.conflictsWithBatch(it) || len(r.items) == batchRows || r.cellBytes >= batchBytes {
				if err := r.flush(ctx); err != nil {
					cancel()
					for range rows { // drain the channel, so that the reader stops before the file is closed
					}
					return err
				}
			}
			r.add(it)
		}
		if c.err != nil {
			return errors.Join(r.flush(ctx), c.err)
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return r.flush(ctx)
}

func (p *Plan) newRunner(run Run) *runner {
	r := &runner{
		Run:           run,
		Plan:          p,
		linkTargets:   map[linkKey][]candidate{},
		lastRows:      map[crm.RecordID]lastRow{},
		priorEdits:    map[crm.RecordID]bool{},
		joinedKeys:    map[crm.RecordID]string{},
		seed:          maphash.MakeSeed(),
		dryRunTargets: map[linkKey][]candidate{},
	}
	r.migrates, r.summer = p.isMigration(), p.newSummer()
	r.lastLogged = map[crm.RecordID]Edit{}
	for _, e := range run.PriorEdits {
		r.lastLogged[e.Record] = e
		if !e.onlySetsSourceTime() {
			r.priorEdits[e.Record] = r.priorEdits[e.Record] || e.Changes == nil
		}
	}
	r.resetBatch()
	return r
}

// An item is a row being processed.
type item struct {
	row               fileRow
	draft             *draft          // nil if the outcome is already known
	repeatOf          *item           // an earlier row in the batch with the same key and values
	existing          *existingRecord // the existing record with its key
	outcome           string          // Created, Updated or Unchanged; "" until known
	record            crm.RecordID    // the record that it edits
	seqs              []crm.Seq       // the unconfirmed mutations that its outcome depends on
	err               *rowError       // why it failed
	skipReason        string          // why the row is skipped: a skip pattern, or a constant such as mergedSkipReason
	keptReason        string          // why the record keeps values that differ from the row; see keepNewer
	lostLines         bool            // see deleteStaleLines
	superseded        bool            // see rowStats.repeats
	level             int             // see batch.levels
	possibleDuplicate bool            // the new record may duplicate one with another key

	differences []api.SkippedRecord // see Results.Differences
}

// A chunk is a group of rows that were read, and the read error that followed them, if any.
type chunk struct {
	items []*item
	err   error
}

// read reads and parses rows in the background. The caller must receive from the channel until it is
// closed.
func (r *runner) read(ctx context.Context, t *fileTable) <-chan chunk {
	out := make(chan chunk, batchChunks-1) // with the chunk being sent, a batch is ready when the last one is done
	go func() {
		defer close(out)
		for last := false; !last; {
			var c chunk
			err := concurrency.CatchPanic(r.Logger, func() error { return r.readChunk(t, &c) })
			if last = err != nil; !errors.Is(err, io.EOF) {
				c.err = err
			}
			select {
			case out <- c:
			case <-ctx.Done():
				return
			}
		}
	}()
	return out
}

// readChunk adds rows to c until it is full. It returns io.EOF at the end of the file.
func (r *runner) readChunk(t *fileTable, c *chunk) error {
	for size := 0; len(c.items) < batchRows/batchChunks && size < batchBytes/batchChunks; {
		row, err := t.next()
		if err != nil {
			return err
		}
		if it := r.selectRow(row); it != nil {
			c.items, size = append(c.items, it), size+it.row.memoryBytes()
		}
	}
	return nil
}

// selectRow returns the item for a row, or nil if the row is not part of the run.
func (r *runner) selectRow(row fileRow) *item {
	if r.Retry != nil {
		if it := r.newItem(row); r.Retry.includes(it) && row.end > r.From {
			return it
		}
	} else if row.end > r.From {
		return r.newItem(row)
	}
	return nil
}

func (p *Plan) newItem(row fileRow) *item {
	it := &item{row: row, err: row.err}
	if it.err != nil {
		return it
	}
	if it.skipReason = p.mapping.skipPattern(row); it.skipReason != "" {
		return it
	}
	if it.draft, it.err = p.mapping.parseRow(row, p.cellOpts); it.err != nil {
		it.row, it.draft = it.draft.row, nil
	}
	return it
}

// conflictsWithBatch reports whether the batch already has a row with the same key and different values.
// The item must then wait for that row's result.
func (r *runner) conflictsWithBatch(it *item) bool {
	if it.draft == nil || r.mapping.key == nil {
		return false
	}
	first := r.itemsByID[it.draft.id]
	return first != nil && r.hash(first.row) != r.hash(it.row)
}

// levelOf returns the level above those of the batch's rows that the draft links to, such as a company's parent.
func (r *runner) levelOf(d *draft) (level int) {
	for _, l := range d.links {
		for ok := l.mapping.entity == r.mapping.entity; ok; l, ok = l.next() {
			if linked, inBatch := r.linkKeys[l.key()]; inBatch {
				level = max(level, linked+1)
			}
		}
	}
	for _, l := range r.hierarchy.links {
		if linked := r.itemsByID[d.values[l.field].Link()]; linked != nil {
			level = max(level, linked.level+1)
		}
	}
	return level
}

// add adds an item to the batch. A row that repeats the last values for its key is marked unchanged
// without a lookup.
func (r *runner) add(it *item) {
	r.items = append(r.items, it)
	r.cellBytes += it.row.memoryBytes()
	if it.draft != nil {
		it.level = r.levelOf(it.draft)
	}
	if it.level == len(r.levels) {
		r.levels = append(r.levels, nil)
	}
	r.levels[it.level] = append(r.levels[it.level], it)
	for _, lm := range r.mapping.links {
		if lm.mapping.entity == r.mapping.entity && it.draft != nil {
			for lookup := range lm.lookups() {
				f := lookup.lookupField
				k := linkKeyOf(f, lookupValue(r.mapping.entity, f, it.draft.value))
				r.linkKeys[k] = max(r.linkKeys[k], it.level)
			}
		}
	}
	if it.draft == nil || r.mapping.key == nil {
		return
	}
	if it.err = r.checkJoinedKey(it.draft); it.err != nil {
		it.draft = nil
		return
	}
	hash := r.hash(it.row)
	if previous, ok := r.lastRows[it.draft.id]; ok && previous.hash == hash && it.draft.row.dropped == nil {
		it.outcome, it.seqs, it.draft = Unchanged, previous.seqs, nil
		return
	}
	if it.repeatOf = r.itemsByID[it.draft.id]; it.repeatOf == nil {
		r.itemsByID[it.draft.id] = it
	}
	r.itemsByID[it.draft.id].superseded = r.stats.repeats[it.row.line] // the first of equal rows stands for the last
}

// hash hashes the mapped cells of a row.
func (r *runner) hash(row fileRow) uint64 {
	var h maphash.Hash
	h.SetSeed(r.seed)
	for _, i := range r.mappedColumns {
		h.WriteString(row.cells[i])
		h.WriteByte(0)
	}
	return h.Sum64()
}

// updateCaches clears the caches that have grown too large, and caches the hashes of the rows of a level. It
// is called after they are committed.
func (r *runner) updateCaches(items []*item) {
	if len(r.lastRows) > maxCached {
		clear(r.lastRows)
	}
	if len(r.linkTargets) > maxCached {
		clear(r.linkTargets)
	}
	for k := range r.linkKeys { // the rows may have added a candidate
		delete(r.linkTargets, k)
	}
	clear(r.newTargets)
	if r.DryRun {
		r.addDryRunTargets(items)
	}
	for _, it := range items {
		if it.draft == nil || r.itemsByID[it.draft.id] != it || !it.viable() {
			continue
		}
		last := r.lastRows[it.draft.id]
		r.lastRows[it.draft.id] = lastRow{hash: r.hash(it.row), seqs: it.seqs, written: last.written || it.outcome != Unchanged,
			sourceMillis: max(last.sourceMillis, it.draft.sourceTime.Int())}
	}
}

// keyName returns the name of the key field, for messages.
func (p *Plan) keyName() string {
	if p.mapping.key == nil {
		return "key"
	}
	return p.mapping.key.Name
}

func (p *Plan) notFoundError(d *draft) *rowError {
	return &rowError{d.row.line, crm.CodeNotFound, p.keyName(), fmt.Sprintf("no %s has the %s %q", p.mapping.entity.Name, p.keyName(), d.key), nil}
}

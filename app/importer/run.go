package importer

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Node is what an import needs of a replica or a master; app.Node says what
// its methods promise.
type Node interface {
	Read(ctx context.Context, d crm.Demand, fn func(*store.Reader) error) (crm.Freshness, error)
	Commit(ctx context.Context, req crm.Request) (crm.Receipt, error)
	Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error)
}

// Bounds of a run. Memory goes with them, and not with the file.
const (
	waveRows  = 2000     // rows that are looked up and committed together
	waveBytes = 16 << 20 // of their cells, or one row more
	maxKnown  = 100_000  // links, and keys, that a run remembers

	// maxPending is how many edits of a node in session the masters may have to decide yet
	// when the next wave is committed: those of its people wait behind them.
	maxPending = 200
)

// A Run is what an import needs beside its Plan.
type Run struct {
	Node  Node
	Actor string
	Dry   bool  // look everything up, and edit nothing
	From  int64 // offset in the file that an interrupted run came to; 0: the start

	// Pending is at most the number of the first Mutation that an interrupted run left unconfirmed; 0: it left none.
	Pending crm.Seq
	// Retry makes this run the second pass; nil: it is the first.
	Retry *Retry

	// Begun are the edits that an interrupted run was about to make beyond From: some
	// were made. Those are counted as of this run.
	Begun []Edit
	// Log makes edits known durably, before they are made. They need not come to be.
	Log func([]Edit) error
	// Done is called when every row up to the offset has its fate.
	Done func(offset int64, fates Fates) error
}

// An Edit is a record that a run creates, or fields that it sets.
type Edit struct {
	Entity  crm.EntityID
	Record  crm.RecordID
	Changes []Change // by field; none: the record is created
}

// A Change is a field that an Edit sets.
type Change struct {
	Field   crm.FieldID
	Was, Is crm.Value
}

// Fates are what became of some rows that follow each other.
type Fates struct {
	api.Counts
	Problems  []Problem   // by row
	Tentative []Tentative // the results that the masters have yet to confirm
}

// A Problem is a row that failed, was left out, or came in without a value that
// cannot be used.
type Problem struct {
	Line    int      // at which it stands in the file
	Row     int      // at which its row begins
	Code    crm.Code // "": the row was left out as asked
	Of      string   // the column or field; of a row that was left out, why
	Message string
	Columns []string // headers of the cells that are wrong; none: that cannot be said
	Cells   []string // as the file has them; those of Plan.Repeated are to be written down
}

// A runner is a Run under way.
type runner struct {
	Run
	*Plan
	links map[linkKey][]crm.RecordID // what links lead to, as far as it is known
	said  map[crm.RecordID]lastRow   // by key
	begun map[crm.RecordID]bool      // by an interrupted run: whether it was to create the record
	seed  maphash.Seed

	told func(*item, *Problem) // called with each row that has its fate, unless nil

	logging sync.Mutex // held while Log is called
	wave
}

// A lastRow is the most recent row with some key.
type lastRow struct {
	hash uint64
	seqs []crm.Seq // see item
}

// Run imports the rows of the file. It returns when all have their fate, when ctx
// ends, or when the node cannot take more; Done has told how far it came by then.
// A second pass returns ErrOffline if it cannot learn an outcome.
func (p *Plan) Run(ctx context.Context, run Run) error {
	t, close, err := p.open()
	if err != nil {
		return err
	}
	defer close()
	r := p.runner(run)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows := r.read(ctx, t)
	for c := range rows {
		for _, it := range c.items {
			if r.repeats(it) || r.follows(it) || len(r.items) == waveRows || r.bytes >= waveBytes {
				if err := r.flush(ctx); err != nil {
					cancel()
					for range rows { // its reader must not outlive the file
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

func (p *Plan) runner(run Run) *runner {
	r := &runner{Run: run, Plan: p, links: map[linkKey][]crm.RecordID{}, said: map[crm.RecordID]lastRow{}, begun: map[crm.RecordID]bool{}, seed: maphash.MakeSeed()}
	for _, e := range run.Begun {
		r.begun[e.Record] = r.begun[e.Record] || e.Changes == nil
	}
	r.clear()
	return r
}

// An item is a row on its way.
type item struct {
	row    fileRow
	d      *draft       // nil: it has its fate
	first  *item        // the row before it that says the same of the same key
	have   *current     // the record that has its key
	fate   string       // Created, Updated or Unchanged; "": not known
	record crm.RecordID // that it edits
	seqs   []crm.Seq    // the unconfirmed Mutations that its fate depends on
	bad    *rowError    // why it failed
	skip   string       // the pattern that leaves it out
	like   bool         // what it creates may be there under another key
}

// A chunk is some rows that were read, and why there are no more; nil if they are the last.
type chunk struct {
	items []*item
	err   error
}

// read reads the rows of the run, and makes drafts of them, ahead of those who
// range over the channel. They must do so until it is closed.
func (r *runner) read(ctx context.Context, t *fileTable) <-chan chunk {
	out := make(chan chunk, 2)
	go func() {
		defer close(out)
		for last := false; !last; {
			c, size := chunk{}, 0
			for len(c.items) < waveRows/4 && size < waveBytes/4 {
				row, err := t.next()
				last = err != nil
				if err != nil && !errors.Is(err, io.EOF) {
					c.err = err
				}
				if last {
					break
				}
				if it := r.selected(row); it != nil {
					c.items, size = append(c.items, it), size+it.row.bytes()
				}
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

// selected returns the item of a row, nil if the row is not part of the run.
func (r *runner) selected(row fileRow) *item {
	if r.Retry != nil {
		if it := r.item(row); r.Retry.includes(it) && row.end > r.From {
			return it
		}
	} else if row.end > r.From {
		return r.item(row)
	}
	return nil
}

func (p *Plan) item(row fileRow) *item {
	it := &item{row: row, bad: row.bad}
	if it.bad != nil {
		return it
	}
	if it.skip = p.m.skipped(row); it.skip != "" {
		return it
	}
	if it.d, it.bad = p.m.draft(row, p.form); it.bad != nil {
		it.row, it.d = it.d.row, nil
	}
	return it
}

// repeats reports whether the item is of a key that the wave has, and says something
// else of it: it must see what comes of the row before it.
func (r *runner) repeats(it *item) bool {
	if it.d == nil || r.m.key == nil {
		return false
	}
	first := r.byID[it.d.id]
	return first != nil && r.hash(first.row) != r.hash(it.row)
}

// follows reports whether the item links to a record that a row of the wave makes, as a
// company does to its parent.
func (r *runner) follows(it *item) bool {
	return it.d != nil && slices.ContainsFunc(it.d.links, func(l linkText) bool { return l.m.entity == r.m.entity && r.names[l.key()] })
}

// add puts an item into the wave. One that says nothing new of its key costs no more
// than this.
func (r *runner) add(it *item) {
	r.items = append(r.items, it)
	r.bytes += it.row.bytes()
	for _, b := range r.m.branches {
		if b.m.entity == r.m.entity && it.d != nil {
			r.names[linkKey{b.by, crm.FoldText(it.d.values[b.by].String())}] = true
		}
	}
	if it.d == nil || r.m.key == nil {
		return
	}
	hash := r.hash(it.row)
	if was, ok := r.said[it.d.id]; ok && was.hash == hash && it.d.row.left == nil {
		it.fate, it.seqs, it.d = Unchanged, was.seqs, nil
		return
	}
	if it.first = r.byID[it.d.id]; it.first == nil {
		r.byID[it.d.id] = it
	}
}

// hash tells apart what rows say, in the columns that go anywhere.
func (r *runner) hash(row fileRow) uint64 {
	var h maphash.Hash
	h.SetSeed(r.seed)
	for _, i := range r.columns {
		h.WriteString(row.cells[i])
		h.WriteByte(0)
	}
	return h.Sum64()
}

// remember notes what the rows of the wave have said, once it stands.
func (r *runner) remember() {
	if len(r.said) > maxKnown {
		clear(r.said)
	}
	if len(r.links) > maxKnown {
		clear(r.links)
	}
	for id, it := range r.byID {
		if it.bad == nil {
			r.said[id] = lastRow{r.hash(it.row), it.seqs}
		}
	}
}

// keyName is the field that tells rows apart, for people.
func (p *Plan) keyName() string {
	if p.m.key == nil {
		return "key"
	}
	return p.m.key.Name
}

func (p *Plan) noSuch(d *draft) *rowError {
	return &rowError{d.row.line, crm.CodeNotFound, p.keyName(), fmt.Sprintf("no %s has the %s %q", p.m.entity.Name, p.keyName(), d.key), nil}
}

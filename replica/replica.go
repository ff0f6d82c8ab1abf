package replica

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica/internal/upstream"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A Replica is a branch node. Its methods are safe for concurrent use.
type Replica struct {
	cfg         Config
	clock       *syncproto.Clock
	subscribers *store.Subscribers
	wake        wakeups

	// The parts; see the package comment.
	state      *state
	files      *files
	dialer     *dialer
	selector   *upstream.Selector
	repairer   *repairer
	outbox     *outbox
	copies     *copyStore
	committer  *committer
	purger     *purger
	announcer  *announcer
	applier    *applier
	handshaker *handshaker
	connector  *connector
	relay      *relay // nil if this node is not a relay

	lastContacts  serving.Contacts // from the masters' answers to Liveness
	scrubFindings int              // journal findings in the current scrub round; owned by ScrubJournal's caller
}

// A state is what the node knows in memory about its place in the cluster. The position and the link share a lock,
// because freshness, waiting reads and the choice of upstream depend on both at once.
type state struct {
	changed signal // fires when the position, the link or the repairer's findings change

	mu               sync.Mutex // protects the fields below
	pos              position
	link             link
	removed          bool                // the cluster has removed this node
	rolledBack       bool                // the journal is older than the base, so new edits cannot be chained
	renumberedSeqs   map[crm.Seq]crm.Seq // old Seq → new Seq of the mutations renumbered since Open
	announcementSeqs []crm.Seq           // Seqs of the latest edits of the node's own record; used only by Status
}

// view calls fn, holding st.mu. fn must not change the link.
func (st *state) view(fn func(position, *link)) {
	st.mu.Lock()
	defer st.mu.Unlock()
	fn(st.pos, &st.link)
}

// update calls edit, holding st.mu, and wakes the goroutines that wait for a change.
func (st *state) update(edit func(*position, *link)) {
	st.mu.Lock()
	edit(&st.pos, &st.link)
	st.mu.Unlock()
	st.changed.fire()
}

// currentLink returns a copy of the link. Its heads and repairs are shared, and must not be read.
func (st *state) currentLink() link {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.link
}

func (st *state) setTimeline(timeline uint64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.pos.timeline = timeline
}

func (st *state) recordRemoved(removed bool) {
	st.update(func(*position, *link) { st.removed = removed })
}

// recordAnnouncement remembers that the node itself made the edit seq, and forgets those that are decided.
func (st *state) recordAnnouncement(seq crm.Seq) {
	st.mu.Lock()
	defer st.mu.Unlock()
	decided := func(seq crm.Seq) bool { return seq <= st.pos.decidedSeq }
	st.announcementSeqs = append(slices.DeleteFunc(st.announcementSeqs, decided), seq)
}

// A position is the replication position of the journal and the base.
type position struct {
	timeline   uint64
	rev        crm.Rev   // the cursor
	decidedSeq crm.Seq   // highest decided local Seq
	lastSeq    crm.Seq   // newest local Seq
	stagedRev  crm.Rev   // revision up to which the current catch-up is staged
	targetRev  crm.Rev   // revision at which the catch-up ends; 0 if there is none
	readPoint  readPoint // what readers see during a timeline switch; zero otherwise
}

// A readPoint identifies the state that readers see.
type readPoint struct {
	timeline uint64
	rev      crm.Rev
}

// isSwitching reports whether the base is switching to another timeline.
func (p position) isSwitching() bool { return p.readPoint != (readPoint{}) }

// hasStaged reports whether parts of a catch-up are staged.
func (p position) hasStaged() bool { return p.targetRev > 0 }

// visiblePoint returns the state that readers see.
func (p position) visiblePoint() readPoint {
	if p.isSwitching() {
		return p.readPoint
	}
	return readPoint{p.timeline, p.rev}
}

// Open opens the node's files in c.Dir, creates missing ones, and recovers from a crash between their
// transactions. A corrupt base is discarded, because the masters can resend it. A corrupt journal causes
// an error that names the remedy, because its edits may exist nowhere else.
func Open(c Config) (*Replica, error) {
	if err := c.validate(); err != nil {
		return nil, fmt.Errorf("open replica: %w", err)
	}
	c = c.withDefaults()
	r := newReplica(c)
	if err := r.open(); err != nil {
		return nil, fmt.Errorf("open replica: %w", err)
	}
	if err := r.openRelay(); err != nil {
		return nil, fmt.Errorf("open replica: %w", errors.Join(err, r.Close()))
	}
	c.Metrics.protocol.Set(float64(c.Protocol))
	c.Metrics.scrape.SetCallback(func() { c.Metrics.setGauges(r.Status(), c.Now()) })
	return r, nil
}

// newReplica connects the parts, each to earlier ones. It opens nothing.
func newReplica(c Config) *Replica {
	r := &Replica{
		cfg:         c,
		clock:       &syncproto.Clock{Now: c.Now},
		subscribers: new(store.Subscribers),
		wake:        newWakeups(),
		state:       &state{renumberedSeqs: map[crm.Seq]crm.Seq{}},
	}
	cfg := &r.cfg
	r.files = &files{cfg: cfg}
	r.dialer = &dialer{cfg: cfg, files: r.files, state: r.state}
	r.selector = upstream.NewSelector(upstream.Config{
		Addresses: r.dialer.addresses,
		Dial:      c.Dial,
		Now:       c.Now,
		Jitter:    cfg.randomDelay,
	})
	r.repairer = &repairer{
		cfg:                  cfg,
		files:                r.files,
		state:                r.state,
		wake:                 r.wake,
		disconnectDownstream: r.disconnectDownstream,
		avoidUpstream:        r.selector.Avoid,
	}
	r.outbox = &outbox{cfg: cfg, files: r.files, state: r.state, repairer: r.repairer, wake: r.wake}
	r.copies = &copyStore{cfg: cfg, files: r.files}
	r.committer = &committer{
		cfg:         cfg,
		files:       r.files,
		state:       r.state,
		repairer:    r.repairer,
		outbox:      r.outbox,
		clock:       r.clock,
		subscribers: r.subscribers,
		wake:        r.wake,
		queue:       newCommitQueue(),
	}
	r.purger = &purger{cfg: cfg, files: r.files, repairer: r.repairer, committer: r.committer, copies: r.copies}
	r.announcer = &announcer{cfg: cfg, files: r.files, state: r.state, committer: r.committer}
	r.applier = &applier{
		cfg:                  cfg,
		files:                r.files,
		state:                r.state,
		repairer:             r.repairer,
		outbox:               r.outbox,
		copies:               r.copies,
		clock:                r.clock,
		subscribers:          r.subscribers,
		wake:                 r.wake,
		disconnectDownstream: r.disconnectDownstream,
	}
	r.handshaker = &handshaker{
		cfg:                  cfg,
		files:                r.files,
		state:                r.state,
		repairer:             r.repairer,
		outbox:               r.outbox,
		applier:              r.applier,
		selector:             r.selector,
		wake:                 r.wake,
		disconnectDownstream: r.disconnectDownstream,
	}
	r.connector = &connector{cfg: cfg, state: r.state, dialer: r.dialer, selector: r.selector, handshaker: r.handshaker}
	return r
}

// open opens and recovers the files. On failure, including a panic in a store.Disk hook, it closes them,
// because the caller cannot.
func (r *Replica) open() (err error) {
	done := false
	defer func() {
		if !done {
			err = errors.Join(err, r.Close())
		}
	}()
	if err := r.openFiles(); err != nil {
		return err
	}
	if err := r.recover(); err != nil {
		return err
	}
	done = true
	return nil
}

// checkJournalExists rejects a base without a journal. The journal may have held acknowledged but unsent
// edits, and starting without it would hide their loss.
func (r *Replica) checkJournalExists() error {
	journal := filepath.Join(r.cfg.Dir, "journal.db")
	_, journalErr := os.Stat(journal)
	if _, err := os.Stat(filepath.Join(r.cfg.Dir, "base.db")); err != nil || !errors.Is(journalErr, os.ErrNotExist) {
		return nil
	}
	return &crm.Error{Code: crm.CodeCorrupt, Op: "open", Item: journal,
		Message: "base.db exists but the journal is missing; restore the journal, which may hold unsent edits; " +
			"if it is permanently lost, move base.db away and restart"}
}

func (r *Replica) openFiles() (err error) {
	if err := r.checkJournalExists(); err != nil {
		return err
	}
	if r.files.journal, err = store.OpenJournal(filepath.Join(r.cfg.Dir, "journal.db"), r.repairer.storeOptions("journal")); err != nil {
		return err
	}
	o := r.repairer.storeOptions("base")
	path := filepath.Join(r.cfg.Dir, "base.db")
	r.files.base, err = store.Open(path, o)
	if crm.CodeOf(err) != crm.CodeCorrupt {
		return err
	}
	r.cfg.Logger.Error("base.db is corrupt; it will be rebuilt from the masters, and local edits are safe in the journal", "file", path, "error", err)
	r.cfg.Metrics.resync.WithLabelValues("corrupt").Inc()
	if err := os.Remove(path); err != nil {
		return err
	}
	r.files.base, err = store.Open(path, o)
	return err
}

// storeOptions returns the store options for the file db, which is "journal" or "base".
func (rp *repairer) storeOptions(db string) store.Options {
	o := rp.cfg.Store
	o.Site = rp.cfg.ID.Site
	commitTime, fsyncTime := rp.cfg.Metrics.commitTime.WithLabelValues(db), rp.cfg.Metrics.fsyncTime.WithLabelValues(db)
	o.Logger, o.OnCommit = rp.cfg.Logger, func(c store.CommitStats) {
		commitTime.Observe(c.Duration.Seconds())
		fsyncTime.Observe(c.Write.Seconds())
		rp.reportDiscardedCorruptRecords(db, slices.DeleteFunc(c.DiscardedCorrupt, func(k store.RecordKey) bool {
			return db == "base" && rp.hasPendingRepair(k) || db == "journal" && rp.journalErr() != nil
		}), "the record was unreadable")
	}
	o.OnSyncFailure = func(err error) {
		rp.cfg.Metrics.recordSync(db, err)
		notify(rp.wake.send) // send the edits that were held back
	}
	return o
}

// Files returns the node's files, for reading data that Read does not expose. A caller that needs both
// must begin the journal transaction first.
func (r *Replica) Files() (*store.Journal, *store.DB) { return r.files.journal, r.files.base }

// Close closes the files. It must be called after Run has returned.
func (r *Replica) Close() error {
	r.cfg.Metrics.scrape.SetCallback(nil)
	var errs []error
	if r.relay != nil {
		if err := r.relay.lis.Close(); !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	if r.files.journal != nil {
		errs = append(errs, r.files.journal.Close())
	}
	if r.files.base != nil {
		errs = append(errs, r.files.base.Close())
	}
	return errors.Join(errs...)
}

// Run maintains a session with a master or relay, serves downstream nodes if this node is a relay, and
// removes purged data from the files. It returns after all its goroutines have ended. The error is nil if
// it stopped because ctx ended.
func (r *Replica) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	loops := []func(context.Context) error{
		r.connector.connectLoop, r.connector.probeLoop, r.maintenanceLoop, r.announcer.run,
	}
	if r.relay != nil {
		loops = append(loops, r.relay.run)
	}
	for _, loop := range loops {
		wg.Go(func() {
			if err := loop(ctx); err != nil && ctx.Err() == nil {
				cancel(err)
			}
		})
	}
	wg.Wait()
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("run replica: %w", err)
	}
	return nil
}

// notify signals a channel of capacity 1 without blocking.
func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// position returns the current replication position.
func (st *state) position() position {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.pos
}

// updatePosition calls edit with the position, holding st.mu, and wakes the goroutines that wait for a
// change.
func (st *state) updatePosition(edit func(*position)) {
	st.update(func(p *position, l *link) {
		edit(p)
		l.advanceAsOf(p.rev)
	})
}

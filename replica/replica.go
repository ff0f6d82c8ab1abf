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
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica/internal/upstream"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A Replica is a branch node. Its methods are safe for concurrent use.
type Replica struct {
	cfg                   Config
	journal               *store.Journal
	base                  *store.DB
	barrier               readBarrier // guards reads that span both files
	clock                 *syncproto.Clock
	commits               *commitQueue
	grants                atomic.Pointer[cachedGrants]
	changes               store.Subscribers
	membership            serving.MembershipCache
	lastContacts          serving.Contacts // from the masters' answers to Liveness
	relay                 *relay           // nil if this node is not a relay
	stateChanged          signal           // fires when anything under mu changes
	sendNeeded            chan struct{}    // signaled when the session may have something to send
	selector              *upstream.Selector
	repairNeeded          chan struct{} // signaled when the session may need to request a repair
	compactionNeeded      chan struct{} // signaled when purged data may still be in the files' free pages
	scrubFindings         int           // journal findings in the current scrub round; owned by ScrubJournal's caller
	lastCompactionAttempt time.Time     // time of the last compaction attempt; owned by Maintain's caller

	repairLoadMu  sync.Mutex // serializes loads of pendingRepairs, so that the newest state wins
	copiesMu      sync.Mutex // guards CopiesFile; locked inside a base transaction
	outboxDepthMu sync.Mutex // serializes updates of outboxDepth, so that the newest value wins

	mu                     sync.Mutex // protects the fields below
	pos                    position
	removed                bool // the cluster has removed this node
	link                   link
	announcementSeqs       []crm.Seq           // Seqs of the latest edits of the node's own record; used only by Status
	pendingRepairs         []pendingRepair     // cached from the base
	baseCorruptionCause    string              // corruption that affects the whole base; empty if none
	journalCorruptionCause string              // corruption in the journal; empty if none
	renumberedSeqs         map[crm.Seq]crm.Seq // old Seq → new Seq of the mutations renumbered since Open
	outboxDepth            store.Depth
	minPendingSeenRev      crm.Rev // lower bound on the nonzero BaseVersion.Rev of pending ops; 0 if none is pending
	overlayStale           bool    // the overlay was not updated after a base change and needs a full rebase
	rolledBack             bool    // the journal is older than the base, so new edits cannot be chained
	forkSeq                crm.Seq // Seq at which the next Hello must report a fork; 0 if none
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
	r := &Replica{
		cfg:              c,
		clock:            &syncproto.Clock{Now: c.Now},
		commits:          newCommitQueue(),
		sendNeeded:       make(chan struct{}, 1),
		repairNeeded:     make(chan struct{}, 1),
		compactionNeeded: make(chan struct{}, 1),
		renumberedSeqs:   map[crm.Seq]crm.Seq{},
	}
	r.selector = upstream.NewSelector(upstream.Config{Addresses: r.Upstreams, Dial: c.Dial, Now: c.Now, Jitter: r.randomDelay})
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
	if r.journal, err = store.OpenJournal(filepath.Join(r.cfg.Dir, "journal.db"), r.storeOptions("journal")); err != nil {
		return err
	}
	o := r.storeOptions("base")
	path := filepath.Join(r.cfg.Dir, "base.db")
	r.base, err = store.Open(path, o)
	if crm.CodeOf(err) != crm.CodeCorrupt {
		return err
	}
	r.cfg.Logger.Error("base.db is corrupt; it will be rebuilt from the masters, and local edits are safe in the journal", "file", path, "error", err)
	r.cfg.Metrics.resync.WithLabelValues("corrupt").Inc()
	if err := os.Remove(path); err != nil {
		return err
	}
	r.base, err = store.Open(path, o)
	return err
}

// storeOptions returns the store options for the file db, which is "journal" or "base".
func (r *Replica) storeOptions(db string) store.Options {
	o := r.cfg.Store
	o.Site = r.cfg.ID.Site
	commitTime, fsyncTime := r.cfg.Metrics.commitTime.WithLabelValues(db), r.cfg.Metrics.fsyncTime.WithLabelValues(db)
	o.Logger, o.OnCommit = r.cfg.Logger, func(c store.CommitStats) {
		commitTime.Observe(c.Duration.Seconds())
		fsyncTime.Observe(c.Write.Seconds())
		r.reportDiscardedCorruptRecords(db, slices.DeleteFunc(c.DiscardedCorrupt, func(k store.RecordKey) bool {
			return db == "base" && r.hasPendingRepair(k) || db == "journal" && r.journalErr() != nil
		}), "the record was unreadable")
	}
	o.OnSyncFailure = func(err error) {
		r.cfg.Metrics.recordSync(db, err)
		notify(r.sendNeeded) // send the edits that were held back
	}
	return o
}

// Files returns the node's files, for reading data that Read does not expose. A caller that needs both
// must begin the journal transaction first.
func (r *Replica) Files() (*store.Journal, *store.DB) { return r.journal, r.base }

// Close closes the files. It must be called after Run has returned.
func (r *Replica) Close() error {
	r.cfg.Metrics.scrape.SetCallback(nil)
	var errs []error
	if r.relay != nil {
		if err := r.relay.lis.Close(); !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	if r.journal != nil {
		errs = append(errs, r.journal.Close())
	}
	if r.base != nil {
		errs = append(errs, r.base.Close())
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
	loops := []func(context.Context) error{r.connectLoop, r.probeLoop, r.maintenanceLoop, r.announceLoop}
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
func (r *Replica) position() position {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pos
}

// updatePosition calls edit with the position, holding r.mu, and wakes the goroutines that wait for a
// change.
func (r *Replica) updatePosition(edit func(*position)) {
	r.mu.Lock()
	edit(&r.pos)
	r.link.advanceAsOf(r.pos.rev)
	r.mu.Unlock()
	r.stateChanged.fire()
}

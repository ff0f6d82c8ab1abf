package replica

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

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

// Files returns the node's files, for reading data that Read does not expose. A caller that needs both
// must begin the journal transaction first.
func (r *Replica) Files() (*store.Journal, *store.DB) { return r.files.journal, r.files.base }

// ViewFiles calls fn with the transactions that a Read would use, for checks of the overlay. fn must not write.
func (r *Replica) ViewFiles(fn func(*store.JournalTx, *store.Tx) error) error {
	return r.files.viewBoth(fn)
}

// BackdateEdits is called after the clock was set back by step. It moves the pending edits that are now in the future back
// by as much, so that they do not win conflicts with later edits. It is idempotent.
func (r *Replica) BackdateEdits(step time.Duration) error { return r.outbox.backdate(step) }

// History returns a reader of the node's own edits.
func (r *Replica) History() History { return History{r.files, r.state} }

// FileStats returns statistics for the journal and the base.
func (r *Replica) FileStats() (journal, base store.Stats) {
	return r.files.journal.Stats(), r.files.base.Stats()
}

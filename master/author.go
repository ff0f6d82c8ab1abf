package master

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// maxWaiting is how many requests wait for the author; more callers block.
const maxWaiting = 1024

// leaderPatience is how long a request waits for a leader before it fails.
const leaderPatience = 10 * time.Second

// retryAfter is the wait before something of unknown outcome is repeated, unless
// the leader changes before.
const retryAfter = 250 * time.Millisecond

// An author makes this master's own edits into Mutations and sees them decided.
//
// One batch is under way at a time; callers that come meanwhile share the next
// one. An unknown outcome is resolved by submitting the same bytes again until
// the cluster says what became of them. Each start of the process begins a new
// incarnation, so nothing that an earlier process still has on its way can take
// a number that this one gives.
type author struct {
	m       *Master
	queue   chan *intake
	stopped chan struct{} // closed when run has returned

	// Of the goroutine that runs the author:
	admitted    bool
	incarnation crm.Incarnation
	next        crm.Seq       // number of the next Mutation
	chain       crm.ChainHash // of the one before
	held        *intake       // did not fit into the batch before
}

// An intake is a request on its way to being decided.
type intake struct {
	request crm.Request
	stage   atomic.Int32
	receipt crm.Receipt // set before stage is taken
	answer  chan authored
}

// The stages of an intake: whoever leaves waiting decides about it.
const (
	waiting   = 0
	taken     = 1 // it has a number
	abandoned = 2 // its caller went away
)

type authored struct {
	outcome crm.Outcome
	err     error
}

func newAuthor(m *Master) *author {
	return &author{m: m, queue: make(chan *intake, maxWaiting), stopped: make(chan struct{})}
}

// Commit has an edit decided. If the error is nil the edit stands, a crm.Local read
// at this master sees it, and the Receipt holds its Outcome. A document number left
// empty in a creation is assigned in the decision, from the masters' series.
//
// Errors are *crm.Error:
//   - the code of the rule that the edit breaks: nothing of it stands. If the rejection
//     was logged, the Receipt holds its Outcome.
//   - no_leader, unavailable or too_large: nothing was changed.
//   - timeout: ctx ended or the master stopped first. The edit may stand, and
//     [Master.Await] tells its outcome.
func (m *Master) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	start := m.now()
	if err := m.precheck(ctx, req); err != nil {
		return crm.Receipt{}, err
	}
	r, err := m.author.commit(ctx, req)
	if err != nil {
		return r, err
	}
	trace := m.cfg.Tracer.Saved(ctx, tracing.Edit{Node: r.Node, Seq: r.Seq}, start)
	meter.Observe(m.cfg.Metrics.ack.WithLabelValues("cluster"), m.now().Sub(start), trace)
	return r, r.Outcome.Err(req.Intent)
}

// precheck refuses what would be rejected anyway, without a round of Raft. What
// was decided a moment ago may not be committed to bbolt yet, so an edit that
// seems wrong is looked at again once it is.
func (m *Master) precheck(ctx context.Context, req crm.Request) error {
	if _, err := m.Try(ctx, req); err == nil {
		return nil
	}
	if err := m.ledger.waitRev(ctx, m.ledger.evaluated()); err != nil {
		return err
	}
	_, err := m.Try(ctx, req)
	return err
}

// Try returns what Commit would make of the edit now. Nothing is changed, and what is new has no
// document number yet. The errors are those of the rules that the edit breaks.
func (m *Master) Try(_ context.Context, req crm.Request) (dec crm.Decision, err error) {
	err = m.ledger.db().View(func(tx *store.Tx) error {
		head, err := tx.Rev()
		if err != nil {
			return err
		}
		lineage, err := tx.Lineage()
		if err != nil {
			return err
		}
		mut := req.Mutation(m.node, lineage)
		now := crm.NewHLC(m.millis())
		mut.Seq, mut.Schema, mut.HLC = crm.Seq(crm.Pending), tx.Schema().Version, now
		if mut.Ops, err = derive.Priced(tx, mut.Ops, now); err != nil {
			return err
		}
		dec, err = decide.Decide(tx, mut, decide.Env{Rev: head + 1, HLC: now, Site: m.id.Site, Home: crm.HeadOffice, Admin: true, Lineage: lineage, Business: rule.Business{}})
		if err != nil {
			return err
		}
		return dec.Outcome.Refusal(req.Intent)
	})
	return dec, err
}

// commit returns once the edit is decided and this master's readers see the decision. A
// rejection is in the Receipt, not in the error.
func (a *author) commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	in := &intake{request: req, answer: make(chan authored, 1)}
	gone := func(why error) (crm.Receipt, error) {
		return crm.Receipt{}, &crm.Error{Code: crm.CodeUnavailable, Op: req.Intent, Message: "nothing was changed", Err: why}
	}
	select {
	case a.queue <- in:
	case <-ctx.Done():
		return gone(ctx.Err())
	case <-a.stopped:
		return gone(errStopped)
	}
	var why error
	select {
	case d := <-in.answer:
		return a.finish(ctx, in, d)
	case <-ctx.Done():
		why = ctx.Err()
	case <-a.stopped:
		why = errStopped
	}
	if in.stage.CompareAndSwap(waiting, abandoned) {
		return gone(why)
	}
	select {
	case d := <-in.answer:
		return a.finish(ctx, in, d)
	default:
		return in.receipt, &crm.Error{Code: crm.CodeTimeout, Op: req.Intent, Message: "the edit is on its way and will be decided", Err: why}
	}
}

var errStopped = errors.New("this master is stopping")

// finish waits until the decision is readable. It runs in the caller's goroutine, so the
// author submits the next batch meanwhile.
func (a *author) finish(ctx context.Context, in *intake, d authored) (crm.Receipt, error) {
	if d.err != nil {
		return crm.Receipt{}, d.err
	}
	in.receipt.Outcome = &d.outcome
	if err := a.awaitReadable(ctx, d.outcome.Rev); err != nil && d.outcome.Stands() {
		return in.receipt, &crm.Error{Code: crm.CodeTimeout, Op: in.request.Intent, Message: "the edit is saved, but cannot be read at this master yet; do not repeat it", Err: err}
	}
	return in.receipt, nil
}

// awaitReadable returns once rev is committed to this master's store.
func (a *author) awaitReadable(ctx context.Context, rev crm.Rev) error {
	for {
		changed := a.m.ledger.changed()
		if a.m.ledger.head() >= rev {
			return nil
		}
		a.m.ledger.fsm.expedite()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-a.stopped:
			return errStopped
		}
	}
}

// run decides batch after batch until ctx ends.
func (a *author) run(ctx context.Context) error {
	defer close(a.stopped)
	for {
		first := a.held
		a.held = nil
		if first == nil {
			select {
			case <-ctx.Done():
				return nil
			case first = <-a.queue:
			}
		}
		if err := a.beAdmitted(ctx); err != nil {
			first.fail(err)
			continue
		}
		b, err := a.newBatch()
		if err != nil {
			first.fail(err)
			continue
		}
		a.gather(b, first)
		a.decide(ctx, b)
	}
}

func (in *intake) fail(err error) { in.answer <- authored{err: err} }

// beAdmitted gets the author an incarnation, once in the life of the process.
func (a *author) beAdmitted(ctx context.Context) error {
	if a.admitted {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaderPatience)
	defer cancel()
	h := &syncproto.Hello{ProtoMin: syncproto.MinVersion, ProtoMax: a.m.cfg.Protocol, Cluster: a.m.id.Cluster, Node: a.m.node, NextSeq: 1, Sent: a.m.millis()}
	var f syncproto.Frame
	err := a.m.retry(ctx, func() (err error) {
		f, err = upstream{a.m}.Greet(ctx, h)
		return err
	})
	if err != nil {
		return err
	}
	switch f := f.(type) {
	case *syncproto.Welcome:
		a.admitted, a.incarnation, a.next, a.chain = true, f.Incarnation, f.LastSeq+1, f.LastHash
		return a.m.ledger.waitRev(ctx, f.Head)
	case *syncproto.Frozen:
		return &crm.Error{Code: crm.CodeFrozen, Op: "edit", Message: f.Reason}
	case *syncproto.Busy:
		return &crm.Error{Code: crm.CodeNoLeader, Op: "edit", Message: f.Reason}
	case *syncproto.Refused:
		return &crm.Error{Code: f.Code, Op: "edit", Message: f.Message}
	}
	return syncserver.Unexpected(f)
}

// waiting returns a request that waits now, or nil.
func (a *author) waiting() *intake {
	select {
	case in := <-a.queue:
		return in
	default:
		return nil
	}
}

// decide submits a batch until its outcome is known and answers its callers.
func (a *author) decide(ctx context.Context, b *batch) {
	if len(b.intakes) == 0 {
		return
	}
	exposed := false // some master may hold it in its log
	patience, cancel := context.WithTimeout(ctx, leaderPatience)
	defer cancel()
	for {
		changed := a.m.ledger.leaderChanged()
		r, err := upstream{a.m}.Submit(ctx, b.sub)
		exposed = exposed || errors.Is(err, errUnknown)
		if err == nil {
			if b = a.settle(ctx, b, r, exposed); b == nil {
				return
			}
			continue
		}
		over := !syncserver.Transient(err) || patience.Err() != nil
		if ctx.Err() != nil || over && !exposed {
			a.fail(b, err, exposed)
			return
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(retryAfter):
		}
	}
}

// fail answers all callers of a batch with one error. The numbers of a batch
// that no master has seen are given again; after a refusal the leader is asked
// which it has.
func (a *author) fail(b *batch, err error, exposed bool) {
	if exposed || !syncserver.Transient(err) {
		a.admitted = false
	}
	if exposed {
		err = &crm.Error{Code: crm.CodeTimeout, Op: "edit", Message: "it may yet be decided", Err: err}
	}
	for _, in := range b.intakes {
		in.fail(err)
	}
}

// settle answers the callers of what the leader took. It returns what is left of
// the batch and may be submitted: nil if nothing is.
func (a *author) settle(ctx context.Context, b *batch, r syncserver.Reply, exposed bool) *batch {
	done, rest := b.split(r.Last, a.chain)
	a.next, a.chain = a.next+crm.Seq(len(done.intakes)), done.chain
	a.answer(ctx, done, r)
	switch {
	case len(rest.intakes) == 0:
	case r.Fork:
		a.admitted = false
		a.fail(rest, &crm.Error{Code: crm.CodeFrozen, Op: "edit", Message: syncserver.FrozenAdvice(a.m.node)}, exposed)
	case !r.Taken() || len(done.intakes) == 0:
		a.admitted = false
		a.fail(rest, &crm.Error{Code: crm.CodeFenced, Op: "edit", Message: "another process runs with this master's number"}, exposed)
	default:
		return rest
	}
	return nil
}

// answer tells the callers of a batch that was decided how.
func (a *author) answer(ctx context.Context, b *batch, r syncserver.Reply) {
	if len(b.intakes) == 0 {
		return
	}
	outcomes, err := a.outcomes(ctx, b, r)
	for i, in := range b.intakes {
		if err != nil {
			in.fail(&crm.Error{Code: crm.CodeTimeout, Op: "edit", Message: "it is decided, but this master does not know how yet", Err: err})
			continue
		}
		in.answer <- authored{outcome: outcomes[i]}
	}
}

// Await returns the outcome of this master's own Mutation once it is decided and
// readers of this master see it. A rejection is an outcome here: see [crm.Outcome.Err].
func (m *Master) Await(ctx context.Context, seq crm.Seq) (o crm.Outcome, err error) {
	err = m.waitFor(ctx, fmt.Sprintf("the outcome of edit %d", seq), func(tx *store.Tx) (bool, error) {
		st, _, err := tx.Node(m.node)
		if err != nil || st.LastSeq < seq {
			return false, err
		}
		o, err = decidedOutcome(tx, m.node, seq, nil)
		return true, err
	})
	return o, err
}

// retry calls try until it succeeds, fails for good, or ctx ends; it waits for
// another leader in between.
func (m *Master) retry(ctx context.Context, try func() error) error {
	for {
		changed := m.ledger.leaderChanged()
		err := try()
		if err == nil || !syncserver.Transient(err) || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-changed:
		case <-time.After(retryAfter):
		}
	}
}

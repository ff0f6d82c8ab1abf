package fsm

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// poisonAfterCrashes is the number of crashes during a mutation's dry run after which it is rejected as
	// poison. A single crash may be a coincidence.
	poisonAfterCrashes = 2
	// opaqueAfterCrashes is the number of crashes after which the rejection no longer lists the changes that
	// the mutation would have made.
	opaqueAfterCrashes = 2 * poisonAfterCrashes
	// dryRunTimeout limits the evaluation of one mutation, which takes seconds for the largest accounts.
	dryRunTimeout = 30 * time.Second
	// mutationsPerYield is how often the dry run of a large push lets requests use its core.
	mutationsPerYield = 64
)

// A DryRunner evaluates mutations on the leader before they are logged, to detect poison mutations.
//
// Every master evaluates each logged entry, and may replay it at startup. An edit that kills the process,
// such as by a stack overflow or by exhausting memory, would therefore take down the cluster. (Panics are
// harmless, because evaluation recovers from them.) So the leader first evaluates each mutation against
// its committed state and discards the result. If that kills the process, nothing has been logged, and the
// crash marker file identifies the mutation. After the second crash the mutation is logged as poison,
// which every master rejects without evaluating it.
//
// An evaluation that never returns would block all edits, and a goroutine cannot be killed. So an evaluation
// that exceeds timeout also ends the process.
//
// Invariant: only one mutation is evaluated at a time, so each crash is attributed to one mutation. Each
// poison mutation crashes each master at most poisonAfterCrashes times, wherever it is in a batch.
//
// Its methods are safe for concurrent use.
type DryRunner struct {
	db              *store.DB
	business        decide.MatchingBusiness
	membershipCache *syncserver.MembershipCache
	log             *slog.Logger
	decide          func(crm.View, *crm.Mutation, decide.Env) (crm.Decision, error) // decide.Decide; tests replace it to simulate crashes
	timeout         time.Duration                                                   // timeout for one decision
	fatal           func(error)                                                     // ends the process asynchronously

	mu           sync.Mutex // protects the fields below; held during a dry run
	timedOut     bool       // a decision timed out; the crash markers must not change before the process exits
	crashMarkers *crashMarkers
	membership   *syncserver.Membership // the membership that directory was built from
	directory    directory
}

// OpenDryRunner returns a DryRunner for the committed state of f. It keeps its crash markers in dir, and calls fatal
// to end the process. The caller must close it.
func OpenDryRunner(f *FSM, dir string, cache *syncserver.MembershipCache, fatal func(error)) (*DryRunner, error) {
	markers, err := openCrashMarkers(dir)
	if err != nil {
		return nil, err
	}
	for _, m := range markers.markers {
		f.cfg.Logger.Warn("this master previously crashed during the dry run of an edit",
			"node", m.node, "seq", m.seq, "times", m.crashes)
	}
	return &DryRunner{
		db:              f.data,
		business:        f.cfg.Business,
		membershipCache: cache,
		log:             f.cfg.Logger,
		decide:          decide.Decide,
		timeout:         dryRunTimeout,
		fatal:           fatal,
		crashMarkers:    markers,
	}, nil
}

// Close closes the crash marker file.
func (r *DryRunner) Close() error { return r.crashMarkers.close() }

// NextEntry dry-runs a submission and returns the part that can be logged as one entry: either all of it,
// or the mutations up to and including the first poison mutation, which is prefixed with poisonMark or
// opaqueMark. rest holds the remaining mutations, if any. The error has code unavailable, or forbidden if
// a mutation arrived with such a prefix. Nothing is changed on error.
func (r *DryRunner) NextEntry(s syncserver.Submission, receivedMillis int64) (part, rest syncserver.Submission, err error) {
	if err := checkUnmarked(s); err != nil {
		return part, rest, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.timedOut {
		return part, rest, errDryRunTimeout
	}
	run := dryRun{submission: s, receivedMillis: receivedMillis}
	safeCount, mark := len(s.Mutations), byte(0)
	err = r.db.View(func(tx *store.Tx) error {
		if err := r.prepare(tx, &run); err != nil {
			return err
		}
		for i, raw := range s.Mutations {
			if (i+1)%mutationsPerYield == 0 {
				runtime.Gosched()
			}
			if mark, err = r.dryRunMutation(&run, raw); err != nil || mark != 0 || r.timedOut {
				safeCount = i
				return err
			}
		}
		return nil
	})
	if r.timedOut {
		return part, rest, errDryRunTimeout
	}
	err = errors.Join(err, r.crashMarkers.clearInFlight())
	if err != nil {
		const message = "the dry run failed on this master; nothing was changed"
		return part, rest, &crm.Error{Code: crm.CodeUnavailable, Op: "dry-run edits", Message: message, Err: err}
	}
	part, rest = s, s
	if mark == 0 {
		rest.Mutations = nil
		return part, rest, nil
	}
	part.Mutations = append(s.Mutations[:safeCount:safeCount], append([]byte{mark}, s.Mutations[safeCount]...))
	rest.FirstSeq, rest.Mutations = s.FirstSeq+crm.Seq(safeCount)+1, s.Mutations[safeCount+1:]
	return part, rest, nil
}

var errDryRunTimeout = &crm.Error{
	Code:    crm.CodeUnavailable,
	Op:      "dry-run edits",
	Message: "this master is stopping because an edit timed out; nothing was changed",
}

// checkUnmarked rejects mutations that arrive with a poison prefix, which only the leader may add.
func checkUnmarked(s syncserver.Submission) error {
	for i, raw := range s.Mutations {
		if len(raw) > 0 && raw[0] >= opaqueMark {
			const message = "only the leader may mark an edit as poison"
			item := fmt.Sprintf("edit %d of node %d", s.FirstSeq+crm.Seq(i), s.Node)
			return &crm.Error{Code: crm.CodeForbidden, Op: "push", Item: item, Message: message}
		}
	}
	return nil
}

// A dryRun is the dry run of one submission. It is a crm.View in which lookups by record ID see the writes
// of the earlier mutations.
type dryRun struct {
	*batchView
	submission     syncserver.Submission
	receivedMillis int64
	rev            crm.Rev
	senderState    store.NodeState
	sender         *member
	written        map[crm.RecordRef]*crm.Record
}

func (run *dryRun) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	if r := run.written[crm.RecordRef{Entity: e, ID: id}]; r != nil {
		return r, nil
	}
	return run.batchView.Record(e, id)
}

// prepare loads the inputs, other than records, that the decisions depend on.
func (r *DryRunner) prepare(tx *store.Tx, run *dryRun) (err error) {
	tx.ShareRecords()
	run.batchView, run.written = newBatchView(tx), map[crm.RecordRef]*crm.Record{}
	if run.rev, err = tx.Rev(); err != nil {
		return err
	}
	if run.senderState, _, err = tx.Node(run.submission.Node); err != nil {
		return err
	}
	membership, err := r.membershipCache.At(tx)
	if err != nil {
		return err
	}
	if r.membership != membership {
		if r.directory, err = readDirectory(tx); err != nil {
			return err
		}
		r.membership = membership
	}
	run.sender = r.directory[run.submission.Node]
	return nil
}

// dryRunMutation dry-runs a mutation and returns the prefix byte to log it with: poisonMark, opaqueMark,
// or 0 for none. It skips mutations that the FSM will not evaluate, such as duplicates and undecodable
// ones.
func (r *DryRunner) dryRunMutation(run *dryRun, raw []byte) (mark byte, err error) {
	m, err := readMutation(raw)
	if err != nil || run.sender == nil || run.sender.removed && !run.submission.Imported || m.redacted != nil || m.Seq <= run.senderState.LastSeq {
		return 0, nil
	}
	run.rev++
	env, err := run.sender.env(run.Tx, r.business, run.rev, effectiveHLC(m.HLC, run.submission.OffsetMillis, run.receivedMillis, run.senderState.LastHLC))
	if err != nil {
		return 0, err
	}
	env.Received = crm.NewHLC(run.receivedMillis)
	marker := crashMarker{node: m.Node, seq: m.Seq, chainHash: m.chainHash}
	crashes := r.crashMarkers.crashes(marker)
	if crashes >= opaqueAfterCrashes {
		return opaqueMark, nil
	}
	if err := r.crashMarkers.setInFlight(marker); err != nil {
		return 0, err
	}
	if crashes >= poisonAfterCrashes {
		r.evaluate(run, m, env, decide.DecidePoison)
		return poisonMark, nil
	}
	r.evaluate(run, m, env, r.decide)
	return 0, nil
}

// evaluate runs apply on a mutation and keeps the written records in run. It ignores the outcome,
// including panics and store errors, because only the evaluation of the logged entry counts.
func (r *DryRunner) evaluate(run *dryRun, m *mutation, env decide.Env, apply func(crm.View, *crm.Mutation, decide.Env) (crm.Decision, error)) {
	timer := time.AfterFunc(r.timeout, func() {
		message := fmt.Sprintf("the edit timed out after %v and is blocking all other edits", r.timeout)
		r.fatal(&crm.Error{Code: crm.CodePoison, Op: "dry-run edits", Item: m.errorItem(), Message: message})
	})
	defer func() {
		r.timedOut = !timer.Stop()
		if panicValue := recover(); panicValue != nil {
			r.log.Warn("dry run of an edit panicked", "peer", m.Node, "seq", m.Seq, "panic", panicValue)
		}
	}()
	dec, err := apply(run, m.Mutation, env)
	if err != nil {
		return
	}
	for _, w := range dec.Writes {
		run.written[w.Ref()] = w
	}
}

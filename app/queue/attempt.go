package queue

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/client/errcode"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	MaxAttemptsKept = 20 // in a job's list of attempts
	maxErrorBytes   = 300
	maxConflicts    = 100 // failed guards after which an edit counts as refused
)

// retryDelays are the delays after consecutive temporary errors of a Handler.
var retryDelays = []time.Duration{5 * time.Second, time.Minute, 5 * time.Minute, 30 * time.Minute, 2 * time.Hour, 8 * time.Hour}

// ErrSuperseded means that the job was changed since the attempt last saved it, such as by a cancellation or by another
// master. The attempt must stop. If the job is still due, it runs again from its saved payload.
var ErrSuperseded = errors.New("the job was canceled or continued elsewhere")

// An Attempt is one run of a job on this master. It is not safe for concurrent use.
type Attempt struct {
	Job              // as last saved
	Call   *app.Call // makes the attempt's edits; a Handler may set another actor that needs no authorization
	Intent string    // of those edits

	masters    Masters
	start      time.Time
	ended      bool
	slotWanted *atomic.Bool // see Runner
}

// A Result is the state of a job at a checkpoint or after an attempt.
type Result struct {
	Payload  []byte                 // nil: unchanged
	Progress *api.QueuedJobProgress // nil: unchanged
	// Also adds ops to the edit that saves the result, so that they take effect exactly once. It may be nil.
	Also app.Builder

	Running    bool          // this is a checkpoint, and the remaining fields do not apply
	ContinueAt time.Time     // without an error: when to run the job again; zero: it is done
	Err        error         // why the attempt failed
	RetryAfter time.Duration // after an error: when to run the job again; 0: it has failed
	Postponed  bool          // the error only says why the job waits, and does not count as a failure
	Canceled   bool          // the job is no longer needed

	hold *hold // replaces all other fields
}

// End saves the result of the attempt; see [Attempt.Save].
func (a *Attempt) End(ctx context.Context, r Result) error {
	return a.Save(ctx, func(*store.Reader, *crm.Request) (Result, error) { return r, nil })
}

// Checkpoint is like End, but the attempt goes on.
func (a *Attempt) Checkpoint(ctx context.Context, r Result) error {
	r.Running = true
	return a.End(ctx, r)
}

// Ended reports whether a result other than a checkpoint has been saved.
func (a *Attempt) Ended() bool { return a.ended }

// SlotWanted reports whether the job of an urgent [Task] is due while [Runner.MaxRunning] is reached. It is true for only one of the
// attempts that ask, which should end and continue later.
func (a *Attempt) SlotWanted() bool { return a.slotWanted.Swap(false) }

// ErrorsInRow returns the number of the latest attempts that failed or were postponed, up to [MaxAttemptsKept].
func (a *Attempt) ErrorsInRow() (n int) {
	for _, attempt := range slices.Backward(a.ToAPI().Attempts) {
		if attempt.Error == "" {
			break
		}
		n++
	}
	return n
}

// Save commits the ops that build adds, and the result that it returns, in one edit. It calls build again after a failed
// guard or during a failover. The attempt keeps its slot meanwhile, so a master without a quorum does not
// repeat the job. The error is [ErrSuperseded], that of ctx or build, or the reason why the edit was refused.
func (a *Attempt) Save(ctx context.Context, build func(*store.Reader, *crm.Request) (Result, error)) error {
	for tries := 0; ctx.Err() == nil; tries++ {
		req, ends, err := a.buildEdit(ctx, build)
		if err != nil {
			return err
		}
		switch _, err = a.Call.Commit(ctx, req); {
		case err == nil:
			crashloop.Progress(ctx)
			a.Record, a.ended = a.WithMutation(&crm.Mutation{Ops: req.Ops[:1]}), ends
			return nil
		case (crm.CodeOf(err) == crm.CodeGuard || crm.CodeOf(err) == crm.CodeExists) && tries < maxConflicts:
		case !isFailover(err) && len(req.Ops) > 1:
			return err
		default:
			select {
			case <-ctx.Done():
			case <-time.After(pollInterval):
				a.Call.App.Env().Logger.Warn("failed to save a queued job; retrying", "job", a.ID, "error", err)
			}
		}
	}
	return ctx.Err()
}

// buildEdit returns an edit whose first op changes the job, so that a rejection creates no review item.
func (a *Attempt) buildEdit(ctx context.Context, build func(*store.Reader, *crm.Request) (Result, error)) (req crm.Request, ends bool, err error) {
	err = Read(ctx, a.Call, func(rd *store.Reader) error {
		current, err := rd.Record(a.Entity, a.ID)
		if current == nil || current.Deleted || !current.Value(crm.JobEdits).Equal(a.Value(crm.JobEdits)) {
			return cmp.Or(err, ErrSuperseded)
		}
		var effects crm.Request
		r, err := build(rd, &effects)
		if err == nil && r.Also != nil {
			err = r.Also(rd, &effects)
		}
		Job{current}.Update(rd, &req, a.valuesAfter(r, a.Call.App.Now()))
		req.Intent, req.Ops, req.Guards, ends = a.Intent, append(req.Ops, effects.Ops...), append(req.Guards, effects.Guards...), !r.Running
		return err
	})
	return req, ends, err
}

func (a *Attempt) valuesAfter(r Result, now time.Time) Values {
	v := Values{}
	switch {
	case r.Running:
	case r.hold != nil:
		return r.hold.values()
	case r.Canceled:
		v = InState(api.QueuedCanceled, now)
	case r.Err != nil && r.RetryAfter > 0:
		v = InState(api.QueuedWaiting, now.Add(r.RetryAfter))
	case r.Err != nil:
		v = InState(api.QueuedFailed, now)
	case !r.ContinueAt.IsZero():
		v = InState(api.QueuedWaiting, r.ContinueAt)
	default:
		v = InState(api.QueuedDone, now)
	}
	if r.Progress != nil {
		v[crm.JobProgress] = crm.TextValue(string(JSON(r.Progress)))
	}
	if r.Running {
		return v.WithPayload(r.Payload)
	}
	attempt := api.JobAttempt{At: a.start.UTC().Truncate(time.Millisecond), Node: a.Call.App.Env().Self, DurationMillis: now.Sub(a.start).Milliseconds()}
	if r.Err != nil {
		text := r.Err.Error()
		attempt.Error = strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "")
		v[crm.JobFailures] = crm.IntegerValue(int64(a.Failures() + 1))
		if r.Postponed {
			v[crm.JobFailures] = a.Value(crm.JobFailures)
		}
	}
	attempts := append(a.ToAPI().Attempts, attempt)
	v[crm.JobAttempts] = crm.TextValue(string(JSON(attempts[max(0, len(attempts)-MaxAttemptsKept):])))
	return v.WithPayload(r.Payload)
}

// Backoff returns the default delay before a retry after err, or 0 if err is permanent or no retries are left.
func (a *Attempt) Backoff(err error) time.Duration {
	return Backoff(err, a.Failures(), a.Call.App.Now())
}

// Backoff is like [Attempt.Backoff] for a job with the given number of earlier failures.
func Backoff(err error, failures int, now time.Time) time.Duration {
	if until, suspended := crashloop.SuspendedUntil(err); suspended {
		return max(until.Sub(now), pollInterval)
	}
	if !isTemporary(err) || failures >= len(retryDelays) {
		return 0
	}
	return retryDelays[failures]
}

// isTemporary reports whether err is caused by the state of a node or a server rather than by the request.
func isTemporary(err error) bool {
	status := errcode.Lookup(app.ErrorOf(err).Code).Status
	return status >= 500 && status != 502 // 502: another server refused the request
}

func isFailover(err error) bool {
	code := app.ErrorOf(err).Code
	return code == crm.CodeNoLeader || code == crm.CodeUnavailable || code == crm.CodeTimeout
}

// JSON encodes a payload. It panics if the type of v has no JSON encoding.
func JSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}

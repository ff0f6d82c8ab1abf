package rollout

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/store"
)

// waitReportDelay is how long a step must have waited for the same reason before that reason is stored in
// the rollout's progress. Most waits end sooner.
const waitReportDelay = 5 * time.Second

// Masters is the interface that a Runner needs from the master it runs on.
type Masters interface {
	Read(context.Context, crm.Consistency, func(*store.Reader) error) (crm.Freshness, error)
	Commit(context.Context, crm.Request) (crm.Receipt, error)
	TransferLeader(ctx context.Context, node string) error
	Checkpoint(context.Context)
}

// A Runner starts and stops rollouts on any master and advances them on the leader. All fields must be
// set. Only one goroutine may call Advance; the other methods are safe for concurrent use.
type Runner struct {
	Cluster string // cluster ID
	Masters Masters
	Health  func(context.Context) (Health, error)
	Matrix  func() *wan.Matrix
	Now     func() time.Time
	Rand    io.Reader
	Logger  *slog.Logger

	// The state of the current step. The times come from the local clock, so that a wrong clock on another
	// node cannot shorten the monitoring period after a traffic shift.
	position        [2]int // rollout serial and step index at the last poll
	waitReason      string
	waitReasonSince time.Time // when waitReason last changed
	stableSince     time.Time // time of the last edit or pause
}

// State returns the state of the fleet and its latest rollout, including everything committed before the
// call. Without a quorum the error has code no_leader.
func (r *Runner) State(ctx context.Context) (s *State, err error) {
	_, err = r.Masters.Read(ctx, crm.Consistency{Level: crm.Leader}, func(rd *store.Reader) (err error) {
		if s, err = Read(rd); err != nil {
			return err
		}
		return s.readTokens(rd)
	})
	return s, err
}

func (r *Runner) poll(ctx context.Context) (*State, Health, error) {
	s, err := r.State(ctx)
	if err != nil {
		return nil, Health{}, err
	}
	h, err := r.Health(ctx)
	return s, h, err
}

// PlannerCluster returns the cluster in the form that the planner needs.
func (r *Runner) PlannerCluster(ctx context.Context) (planfile.Cluster, error) {
	s, h, err := r.poll(ctx)
	if err != nil {
		return planfile.Cluster{}, err
	}
	return s.Cluster(r.Cluster, h.Leader), nil
}

// Apply starts a rollout and returns once that is committed. It does nothing if the plan is already
// running, or if the latest rollout completed this plan and the fleet still matches it. A rejection has one
// of this package's error codes and says what changed.
func (r *Runner) Apply(ctx context.Context, actor string, p *planfile.Plan, o api.RolloutOptions) error {
	if err := ValidatePlan(p); err != nil {
		return err
	}
	s, h, err := r.poll(ctx)
	if err != nil || s.Digest == p.Digest && (s.State.Active() || s.State == api.RolloutDone && len(s.Drift()) == 0) {
		return err
	}
	if err := s.checkApplicable(p, r.Cluster, h, p.Matrix.Changes(r.Matrix())); err != nil {
		return err
	}
	return r.begin(ctx, s, p, api.RolloutProgress{By: actor}, o)
}

// Rollback stops the rollout with the given serial number and starts one that returns the fleet to its
// previous layout. It returns the reverse plan. It does nothing if that rollback is already running. The
// error has code plan_stale if another rollout has started since.
func (r *Runner) Rollback(ctx context.Context, actor string, serial int, o api.RolloutOptions) (reversePlan *planfile.Plan, err error) {
	err = retryIfBusy(func() error {
		s, h, err := r.poll(ctx)
		switch {
		case err != nil:
			return err
		case s.Plan != nil && serial != cmp.Or(s.Reverses, s.Serial):
			return planError(CodeStale,
				"rollout %d was not rolled back, because the latest is rollout %d by %s; check `tradepost plan status`",
				serial, s.Serial, s.By)
		case s.Reverses != 0 && s.State.Active():
			reversePlan = s.Plan
			return nil
		case s.Plan == nil || s.Reverses != 0:
			return planError(crm.CodeNotFound, "nothing to roll back: "+
				"no plan was applied, or the last rollout was already a rollback; create a new plan instead")
		}
		if reversePlan, err = s.Plan.Reverse(s.Cluster(r.Cluster, h.Leader), r.Now()); err != nil {
			return err
		}
		if err := ValidatePlan(reversePlan); err != nil {
			return err
		}
		return r.begin(ctx, s, reversePlan, api.RolloutProgress{By: actor, Reverses: s.Serial}, o)
	})
	return reversePlan, err
}

// Abort stops the active rollout without undoing its completed steps. Another rollout can then start.
func (r *Runner) Abort(ctx context.Context, actor string) error {
	return retryIfBusy(func() error {
		s, err := r.State(ctx)
		if err != nil {
			return err
		}
		if !s.State.Active() {
			return planError(crm.CodeNotFound, "no rollout is in progress; run `tradepost plan status` to see past rollouts")
		}
		p := s.RolloutProgress
		p.State, p.Reason, p.EndedAt = api.RolloutAborted, "aborted by "+actor, r.timestamp()
		return r.storeProgress(ctx, s, actor, p)
	})
}

// retryIfBusy repeats try while it conflicts with a concurrent step. The loop ends because the steps are
// finite and try fails when its context is done.
func retryIfBusy(try func() error) error {
	for {
		if err := try(); err == nil || crm.CodeOf(err) != CodeBusy {
			return err
		}
	}
}

func (r *Runner) timestamp() time.Time { return r.Now().UTC().Truncate(time.Second) }

func (r *Runner) begin(ctx context.Context, s *State, p *planfile.Plan, next api.RolloutProgress, o api.RolloutOptions) error {
	err := CheckConsent(p.Move, s.Cluster(r.Cluster, 0), o.Consent)
	if err != nil && (!o.DryRun || crm.CodeOf(err) != CodeNeedsConsent) {
		return err
	}
	next.StartedAt, next.HoldSeconds = r.timestamp(), o.Hold.Seconds()
	req, err := s.beginRequest(p, next, func() crm.RecordID { return crm.NewRecordID(r.Now(), r.Rand) })
	if err != nil || o.DryRun || len(req.Ops) == 0 {
		return err
	}
	return r.commit(ctx, req)
}

// Advance makes as much progress as possible on the next step and reports whether it should be called
// again immediately.
func (r *Runner) Advance(ctx context.Context) (repeat bool, err error) {
	s, h, err := r.poll(ctx)
	if err != nil || !s.State.Active() {
		return false, err
	}
	if position := [2]int{s.Serial, s.Done}; position != r.position {
		r.position, r.waitReason, r.stableSince = position, "", r.Now()
	}
	step, result := s.Plan.Steps[s.Done], s.evaluateNextStep(h, r.Now().Sub(r.stableSince))
	switch {
	case len(result.ops) > 0:
		req := s.guardedRequest("cluster", "placement."+string(step.Action), result.ops...)
		req.Guards = append(req.Guards, result.guards...)
		err = r.commit(ctx, req)
		if r.stableSince = r.Now(); err == nil || crm.CodeOf(err) == CodeBusy {
			return true, nil
		}
	case result.newLeader != 0:
		err = r.Masters.TransferLeader(ctx, fmt.Sprint(result.newLeader))
	case result.compareHashes:
		r.Masters.Checkpoint(ctx)
	case result.reason == "":
		return true, r.finishStep(ctx, s)
	}
	if err != nil {
		result = pause("%v", err)
	}
	return false, r.reportWait(ctx, s, result)
}

func (r *Runner) finishStep(ctx context.Context, s *State) error {
	r.Logger.Info("rollout step completed", "serial", s.Serial, "step", s.Plan.Steps[s.Done].String())
	p := s.RolloutProgress
	if p.Done, p.State, p.Reason = p.Done+1, api.RolloutRunning, ""; p.Done == p.Steps {
		p.State, p.EndedAt = api.RolloutDone, r.timestamp()
	}
	return r.storeProgress(ctx, s, "cluster", p)
}

// reportWait stores why the step is waiting, once the reason has been unchanged for waitReportDelay.
func (r *Runner) reportWait(ctx context.Context, s *State, result stepResult) error {
	p, now := s.RolloutProgress, r.Now()
	if p.State, p.Reason = api.RolloutRunning, result.reason; result.unsafe {
		p.State, r.stableSince = api.RolloutPaused, now
	}
	if result.reason != r.waitReason {
		r.waitReason, r.waitReasonSince = result.reason, now
	}
	if p == s.RolloutProgress || now.Sub(r.waitReasonSince) < waitReportDelay {
		return nil
	}
	if result.unsafe {
		r.Logger.Warn("rollout paused", "serial", s.Serial, "reason", result.reason)
	}
	return r.storeProgress(ctx, s, "cluster", p)
}

func (r *Runner) storeProgress(ctx context.Context, s *State, actor string, p api.RolloutProgress) error {
	op, err := s.progressOp(p)
	if err != nil {
		return err
	}
	req := s.guardedRequest(actor, "placement.progress", op)
	if !p.State.Active() {
		req.Ops = append(req.Ops, s.expireTokenOps(p.EndedAt)...)
	}
	return r.commit(ctx, req)
}

// commit returns once the edit is committed and visible on this master.
func (r *Runner) commit(ctx context.Context, req crm.Request) error {
	_, err := r.Masters.Commit(ctx, req)
	if err != nil && crm.CodeOf(err) == crm.CodeGuard {
		return planError(CodeBusy, "a rollout was started or changed concurrently: see `tradepost plan status`")
	}
	return err
}

package rollout

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/store"
)

// patience is how long a step waits before the rollout says for what: most waits are over by then.
const patience = 5 * time.Second

// Masters is what a Runner needs of the master at which it runs.
type Masters interface {
	Read(context.Context, crm.Demand, func(*store.Reader) error) (crm.Freshness, error)
	Commit(context.Context, crm.Request) (crm.Receipt, error)
	TransferLeader(ctx context.Context, node string) error
	Mark(context.Context)
}

// A Runner begins and ends rollouts at any master, and advances them at the one that leads. All fields must be set.
// One goroutine calls Advance, any the rest.
type Runner struct {
	Cluster string // its id
	Masters Masters
	Health  func(context.Context) (Health, error)
	Matrix  func() *wan.Matrix
	Now     func() time.Time
	Rand    io.Reader
	Logger  *slog.Logger

	// Times are this process's own, so that a wrong clock elsewhere cuts no hold short.
	at     [2]int // serial and step of the last look
	reason string
	since  time.Time // that reason holds
	calm   time.Time // of the last edit or trouble
}

// State returns the state with all that was decided before the call. Without a quorum the error has code no_leader.
func (r *Runner) State(ctx context.Context) (s *State, err error) {
	_, err = r.Masters.Read(ctx, crm.Demand{Level: crm.Leader}, func(rd *store.Reader) (err error) {
		if s, err = Read(rd); err != nil {
			return err
		}
		return s.readTokens(rd)
	})
	return s, err
}

func (r *Runner) look(ctx context.Context) (*State, Health, error) {
	s, err := r.State(ctx)
	if err != nil {
		return nil, Health{}, err
	}
	h, err := r.Health(ctx)
	return s, h, err
}

// Fleet returns the cluster as a planner needs it.
func (r *Runner) Fleet(ctx context.Context) (planfile.Cluster, error) {
	s, h, err := r.look(ctx)
	if err != nil {
		return planfile.Cluster{}, err
	}
	return s.Cluster(r.Cluster, h.Leader), nil
}

// Apply begins a rollout, and returns once the masters have it. Of the plan that is under way or was done last it
// changes nothing. A refusal has one of this package's codes, and says what has moved.
func (r *Runner) Apply(ctx context.Context, actor string, p *planfile.Plan, o api.RolloutOptions) error {
	if err := Intact(p); err != nil {
		return err
	}
	s, h, err := r.look(ctx)
	if err != nil || s.Digest == p.Digest && (s.State.Active() || s.State == api.RolloutDone && len(s.Drift()) == 0) {
		return err
	}
	if err := s.admits(p, r.Cluster, h, p.Matrix.Moved(r.Matrix())); err != nil {
		return err
	}
	return r.begin(ctx, s, p, api.Progress{By: actor}, o)
}

// Rollback ends the newest rollout where it is, and begins one that leads back to where that began. It returns the
// plan of that; while a rollback is under way it changes nothing.
func (r *Runner) Rollback(ctx context.Context, actor string, o api.RolloutOptions) (back *planfile.Plan, err error) {
	err = insist(func() error {
		s, h, err := r.look(ctx)
		switch {
		case err != nil:
			return err
		case s.Reverses != 0 && s.State.Active():
			back = s.Plan
			return nil
		case s.Plan == nil || s.Reverses != 0:
			return refusal(crm.CodeNotFound, "none was applied, or the last rollout was a rollback itself: make a plan for where the fleet should be")
		}
		if back, err = s.Plan.Reverse(s.Cluster(r.Cluster, h.Leader), r.Now()); err != nil {
			return err
		}
		if err := Intact(back); err != nil {
			return err
		}
		return r.begin(ctx, s, back, api.Progress{By: actor, Reverses: s.Serial}, o)
	})
	return back, err
}

// Abort gives the lock up, and leaves the fleet as the last step has.
func (r *Runner) Abort(ctx context.Context, actor string) error {
	return insist(func() error {
		s, err := r.State(ctx)
		if err != nil {
			return err
		}
		if !s.State.Active() {
			return refusal(crm.CodeNotFound, "none is being applied; `tradepost placement history` shows those that were")
		}
		p := s.Progress
		p.State, p.Reason, p.Ended = api.RolloutAborted, "aborted by "+actor, r.stamp()
		return r.store(ctx, s, actor, p)
	})
}

// insist repeats what a step has overtaken. There are only so many steps, and try ends with its context.
func insist(try func() error) error {
	for {
		if err := try(); err == nil || crm.CodeOf(err) != CodeBusy {
			return err
		}
	}
}

func (r *Runner) stamp() time.Time { return r.Now().UTC().Truncate(time.Second) }

func (r *Runner) begin(ctx context.Context, s *State, p *planfile.Plan, next api.Progress, o api.RolloutOptions) error {
	next.Began, next.HoldSeconds = r.stamp(), o.Hold.Seconds()
	req, err := s.begin(p, next, func() crm.RecordID { return crm.NewRecordID(r.Now(), r.Rand) })
	if err != nil || o.DryRun {
		return err
	}
	return r.commit(ctx, req)
}

// Advance does what can be done of the step that is next, and reports whether to call it again at once.
func (r *Runner) Advance(ctx context.Context) (again bool, err error) {
	s, h, err := r.look(ctx)
	if err != nil || !s.State.Active() {
		return false, err
	}
	if at := [2]int{s.Serial, s.Done}; at != r.at {
		r.at, r.reason, r.calm = at, "", r.Now()
	}
	step, v := s.Plan.Steps[s.Done], s.next(h, r.Now().Sub(r.calm))
	switch {
	case len(v.ops) > 0:
		req := s.request("cluster", "placement."+string(step.Action), v.ops...)
		req.Guards = append(req.Guards, v.guards...)
		err = r.commit(ctx, req)
		if r.calm = r.Now(); err == nil || crm.CodeOf(err) == CodeBusy {
			return true, nil
		}
	case v.lead != 0:
		err = r.Masters.TransferLeader(ctx, fmt.Sprint(v.lead))
	case v.compare:
		r.Masters.Mark(ctx)
	case v.reason == "":
		return true, r.finishStep(ctx, s)
	}
	if err != nil {
		v = pause("%v", err)
	}
	return false, r.explain(ctx, s, v)
}

func (r *Runner) finishStep(ctx context.Context, s *State) error {
	r.Logger.Info("a step of the rollout is done", "serial", s.Serial, "step", s.Plan.Steps[s.Done].String())
	p := s.Progress
	if p.Done, p.State, p.Reason = p.Done+1, api.RolloutRunning, ""; p.Done == p.Steps {
		p.State, p.Ended = api.RolloutDone, r.stamp()
	}
	return r.store(ctx, s, "cluster", p)
}

// explain stores what the step waits for, once that has lasted.
func (r *Runner) explain(ctx context.Context, s *State, v verdict) error {
	p, now := s.Progress, r.Now()
	if p.State, p.Reason = api.RolloutRunning, v.reason; v.unsafe {
		p.State, r.calm = api.RolloutPaused, now
	}
	if v.reason != r.reason {
		r.reason, r.since = v.reason, now
	}
	if p == s.Progress || now.Sub(r.since) < patience {
		return nil
	}
	if v.unsafe {
		r.Logger.Warn("the rollout is paused", "serial", s.Serial, "reason", v.reason)
	}
	return r.store(ctx, s, "cluster", p)
}

func (r *Runner) store(ctx context.Context, s *State, actor string, p api.Progress) error {
	op, err := s.record(p)
	if err != nil {
		return err
	}
	req := s.request(actor, "placement.progress", op)
	if !p.State.Active() {
		req.Ops = append(req.Ops, s.endTokens(p.Ended)...)
	}
	return r.commit(ctx, req)
}

// commit returns once the edit is decided and can be read here.
func (r *Runner) commit(ctx context.Context, req crm.Request) error {
	_, err := r.Masters.Commit(ctx, req)
	if err != nil && crm.CodeOf(err) == crm.CodeGuard {
		return refusal(CodeBusy, "somebody else has just begun or changed a rollout: see `tradepost placement history`")
	}
	return err
}

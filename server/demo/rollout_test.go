package demo

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/server/config"
)

// cityMatrix is the path of the public data set that wan.World was copied from.
const cityMatrix = "../../../shared/data/wan-wondernetwork/planner24_rtt_ms.csv"

// A rolloutFixture runs the example of docs/apply.md in virtual time.
type move struct {
	*testing.T
	ctx      context.Context
	c        *Cluster
	desk     *Desk
	load     *Load
	stopLoad func()
}

func playMove(t *testing.T, pause time.Duration, play func(*move)) {
	if testing.Short() {
		t.Skip("slow: runs a whole cluster under load")
	}
	o := Options{Cities: []string{"Madrid"}, Accounts: 3, Virtual: true, Dir: t.TempDir()}
	if _, err := os.Stat(cityMatrix); err == nil {
		o.WAN = cityMatrix
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
		defer cancel()
		m := &move{T: t, ctx: ctx}
		var err error
		m.c, err = New(ctx, o, config.Env{Logger: slog.New(slog.DiscardHandler)})
		m.must(err)
		defer func() { m.must(errors.Join(m.c.Failure(), m.c.Close())) }()
		m.desk = m.c.Desk(m.c.Masters()[0])
		defer m.desk.Close()
		m.load, err = m.c.NewLoad(ctx, []string{"Madrid", "Tokyo", "HongKong", "NewYork", "SaoPaulo"})
		m.must(err)
		defer m.background(func(ctx context.Context) { m.c.Grow(ctx, t.Output()) })()
		m.stopLoad = m.background(func(ctx context.Context) { m.load.Run(ctx, pause) })
		defer m.stopLoad()
		play(m)
	})
}

func (m *move) background(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(m.ctx)
	var wg sync.WaitGroup
	wg.Go(func() { run(ctx) })
	return func() { cancel(); wg.Wait() }
}

func (m *move) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m *move) admin() *client.Client {
	leader, err := m.c.Leader(m.ctx)
	m.must(err)
	api, err := m.desk.To(leader)
	m.must(err)
	return api
}

func (m *move) wish() *planfile.Wish {
	f, err := os.Open("../../docs/fleet.yaml")
	m.must(err)
	defer f.Close()
	w, err := planfile.Read(f)
	m.must(err)
	fleet, err := m.admin().FleetToPlan(m.ctx)
	m.must(err)
	m.must(w.Adopt(fleet))
	return w
}

func (m *move) plan(made time.Time) *planfile.Plan {
	p, err := planfile.Make(m.ctx, m.wish(), m.c.net.Matrix(), made)
	m.must(err)
	return p
}

var briefly = api.RolloutOptions{Hold: 3 * time.Second}

func (m *move) apply(p *planfile.Plan) error {
	_, err := m.admin().ApplyPlan(m.ctx, p, briefly)
	return err
}

// race applies two plans concurrently at two masters, and requires that exactly one is accepted.
func (m *move) race(plans ...*planfile.Plan) (won, lost *planfile.Plan) {
	var errs [2]error
	var wg sync.WaitGroup
	for i, p := range plans {
		api, err := m.desk.To(m.c.Masters()[i+1])
		m.must(err)
		wg.Go(func() { _, errs[i] = api.ApplyPlan(m.ctx, p, briefly) })
	}
	wg.Wait()
	i := slices.Index(errs[:], nil)
	if i < 0 || errs[1-i] == nil || crm.CodeOf(errs[1-i]) != rollout.CodeBusy {
		m.Fatalf("concurrent plans: got %v, want one success and one busy error", errs)
	}
	return plans[i], plans[1-i]
}

func (m *move) refused(p *planfile.Plan, code crm.Code, words string) {
	m.Helper()
	if err := m.apply(p); err == nil || crm.CodeOf(err) != code || !strings.Contains(err.Error(), words) {
		m.Fatalf("apply: %v, want %s with %q", err, code, words)
	}
}

// until waits until the rollout state satisfies cond, and returns that state.
func (m *move) until(what string, is func(*rollout.State) bool) (s *rollout.State) {
	m.Helper()
	ctx, found := context.WithCancel(m.ctx)
	defer found()
	every(ctx, time.Second, func() {
		if now, err := m.c.Rollout(ctx); err == nil {
			if s = now; is(s) {
				found()
			}
		}
	})
	if m.ctx.Err() != nil {
		m.Fatalf("timed out waiting for %q: progress %+v, steps %v", what, s.Progress, s.Plan.Steps)
	}
	m.Logf("%s: rollout %d is %s after %d of %d steps %s", what, s.Serial, s.State, s.Done, s.Steps, s.Reason)
	return s
}

func isDone(s *rollout.State) bool { return s.State == api.RolloutDone }

func isPaused(words string) func(*rollout.State) bool {
	return func(s *rollout.State) bool { return s.State == api.RolloutPaused && strings.Contains(s.Reason, words) }
}

func isShifting(s *rollout.State) bool { return s.State.Active() && s.Plan.Steps[s.Done].Share == 50 }

// awaitReads waits until every client group has made enough new requests for a fresh median.
func (m *move) work() {
	for _, o := range m.load.offices {
		before, _ := o.tally()
		defer func() {
			m.must(m.c.await(m.ctx, "clients", func() error {
				if now, _ := o.tally(); now.Requests < before.Requests+2*fewReads {
					return errors.New("too few requests")
				}
				return nil
			}))
		}()
	}
}

// finish stops the clients, and checks that the fleet matches the plan and that no edit was lost.
func (m *move) finish() []Tally {
	m.work()
	m.stopLoad()
	m.must(m.c.Settle(m.ctx))
	tallies, err := m.load.Tallies(m.ctx)
	m.must(err)
	WriteTallies(m.Output(), tallies)
	if slices.ContainsFunc(tallies, func(t Tally) bool { return t.Lost > 0 || t.Edits == 0 }) {
		m.Error("a site lost edits or made none")
	}
	if report, err := m.admin().VerifyPlan(m.ctx); err != nil || !report.Holds() {
		m.Errorf("verify: %+v, %v", report, err)
	}
	return tallies
}

func TestApply_UnderLoad(t *testing.T) {
	playMove(t, 1500*time.Millisecond, func(m *move) {
		w := m.wish()
		problem, err := w.Problem(m.c.net.Matrix())
		m.must(err)
		frontier, _, err := placement.Frontier(m.ctx, problem, 6)
		m.must(err)
		for _, p := range frontier {
			m.Logf("frontier: %4.0f per month, p50 %3.0f ms, p95 %3.0f ms, %v", p.Cost, p.Wait(0).P50, p.Wait(0).P95, w.Chosen(p))
		}
		plan, rival := m.plan(time.Now()), m.plan(time.Unix(0, 0))
		m.Logf("plan: %s", strings.Trim(fmt.Sprintf("%q", plan.Steps), "[]"))
		m.work()
		plan, rival = m.race(plan, rival)
		m.refused(rival, rollout.CodeBusy, "rollout 1")
		m.must(m.apply(plan)) // applying the same plan again resumes it, as after a CLI crash
		m.until("done", isDone)
		m.refused(rival, rollout.CodeStale, "Madrid has no node instead of a replica")
		for _, t := range m.finish() {
			if len(t.Failures) > 0 || math.Abs(t.Last-t.Predicted.After) > 10 { // virtual time makes latency deterministic
				m.Errorf("%s: %d requests failed and reads take %.1f ms, want no failures and about %.1f ms", t.Site, len(t.Failures), t.Last, t.Predicted.After)
			}
		}
		if left := m.c.missing(m.soon(), []crm.RecordID{m.c.newID()}); len(left) != 1 {
			m.Error("missing did not report an account that was never created")
		}
	})
}

func (m *move) soon() context.Context {
	ctx, cancel := context.WithTimeout(m.ctx, time.Second)
	m.Cleanup(cancel)
	return ctx
}

func TestApply_LeaderKilled(t *testing.T) {
	playMove(t, 5*time.Second, func(m *move) {
		m.must(m.apply(m.plan(time.Now())))
		killed, err := m.c.KillLeader(m.ctx)
		m.must(err)
		if s := m.until("leader "+killed.Name+" killed", isPaused("is down or behind")); s.Plan.Steps[s.Done].Action != placement.Promote {
			m.Fatal("the new leader did not pause at the first promote step")
		}
		m.must(killed.Start())
		m.until(killed.Name+" is back", isShifting)
		killed, err = m.c.KillLeader(m.ctx)
		m.must(err)
		m.must(killed.Start())
		m.until("leader "+killed.Name+" killed and restarted", isDone)
		_, err = m.admin().RollBack(m.ctx, api.RolloutOptions{})
		m.must(err)
		m.until("rolled back", isDone)
		m.finish()
	})
}

var long = flag.Bool("rollout.long", false, "also run the test that disconnects a site during a rollout")

func TestApply_CutSiteIsRolledBack(t *testing.T) {
	if !*long {
		t.Skip("requires -rollout.long")
	}
	playMove(t, 5*time.Second, func(m *move) {
		plan := m.plan(time.Now())
		_, err := m.admin().ApplyPlan(m.ctx, plan, api.RolloutOptions{Hold: 10 * time.Second})
		m.must(err)
		m.until("shifting", isShifting)
		m.must(m.c.Cut("tokyo"))
		m.until("cut", isPaused("Tokyo is unreachable"))
		_, err = m.admin().RollBack(m.ctx, api.RolloutOptions{})
		m.must(err)
		m.until("rolling back", isPaused("may have unsent edits"))
		m.must(m.c.Heal(""))
		s := m.until("healed", isDone)
		if moved := s.Cluster("", 0).Fleet(plan.Move.Hosts).Differences(plan.Move.From); len(moved) > 0 || s.History[0].State != api.RolloutRolledBack {
			m.Errorf("after the rollback %v, history %+v", moved, s.History)
		}
		m.finish()
	})
}

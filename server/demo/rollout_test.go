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
	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/planner"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/server/config"
)

// cityMatrixPath is the path of an extract of the public data set, with the cities of wan.World.
const cityMatrixPath = "../../../shared/data/wan-wondernetwork/planner24_rtt_ms.csv"

// A rolloutFixture runs the example of docs/operations/placement.md in virtual time.
type rolloutFixture struct {
	*testing.T
	ctx         context.Context
	c           *Cluster
	workstation *Workstation
	load        *Load
	stopLoad    func()
}

func withRolloutFixture(t *testing.T, requestPause time.Duration, run func(*rolloutFixture)) {
	if testing.Short() {
		t.Skip("slow: runs a whole cluster under load")
	}
	o := Options{Cities: []string{"Madrid"}, Accounts: 3, Virtual: true, Dir: t.TempDir()}
	if _, err := os.Stat(cityMatrixPath); err == nil {
		o.WAN = cityMatrixPath
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
		defer cancel()
		fx := &rolloutFixture{T: t, ctx: ctx}
		var err error
		fx.c, err = New(ctx, o, config.Env{Logger: slog.New(slog.DiscardHandler)})
		fx.must(err)
		defer func() { fx.must(errors.Join(fx.c.Failure(), fx.c.Close())) }()
		fx.workstation = fx.c.NewWorkstation(fx.c.Masters()[0])
		defer fx.workstation.Close()
		fx.load, err = fx.c.NewLoad(ctx, []string{"Madrid", "Tokyo", "HongKong", "NewYork", "SaoPaulo"})
		fx.must(err)
		defer fx.background(func(ctx context.Context) { fx.c.Provision(ctx, t.Output()) })()
		fx.stopLoad = fx.background(func(ctx context.Context) { fx.load.Run(ctx, requestPause) })
		defer fx.stopLoad()
		run(fx)
	})
}

func (fx *rolloutFixture) background(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(fx.ctx)
	var wg sync.WaitGroup
	wg.Go(func() { run(ctx) })
	return func() { cancel(); wg.Wait() }
}

func (fx *rolloutFixture) must(err error) {
	fx.Helper()
	if err != nil {
		fx.Fatal(err)
	}
}

func (fx *rolloutFixture) admin() *client.Client {
	leader, err := fx.c.Leader(fx.ctx)
	fx.must(err)
	api, err := fx.workstation.Client(leader)
	fx.must(err)
	return api
}

func (fx *rolloutFixture) spec() *planner.Spec {
	f, err := os.Open("../../docs/operations/fleet.yaml")
	fx.must(err)
	defer f.Close()
	placementSpec, err := planner.Read(f)
	fx.must(err)
	fleet, err := fx.admin().Placement().PlannerInput(fx.ctx)
	fx.must(err)
	fx.must(placementSpec.Adopt(fleet))
	return placementSpec
}

func (fx *rolloutFixture) plan(createdAt time.Time) *planfile.Plan {
	p, err := planner.Make(fx.ctx, fx.spec(), fx.c.net.Matrix(), createdAt)
	fx.must(err)
	return p
}

var (
	// The example replaces Madrid's replica and puts a master in New York. Its rollback removes Tokyo's replica.
	consent   = planfile.Consent{OnlineOnly: []string{"madrid", "tokyo"}, Masters: []string{"newyork"}}
	shortHold = api.RolloutOptions{Hold: 3 * time.Second, Consent: consent}
)

func (fx *rolloutFixture) apply(p *planfile.Plan) error {
	_, err := fx.admin().Placement().Apply(fx.ctx, p, shortHold)
	return err
}

// applyConcurrently applies two plans at the same time at two masters, and requires that exactly one is
// accepted.
func (fx *rolloutFixture) applyConcurrently(plans ...*planfile.Plan) (won, lost *planfile.Plan) {
	var errs [2]error
	var wg sync.WaitGroup
	for i, p := range plans {
		api, err := fx.workstation.Client(fx.c.Masters()[i+1])
		fx.must(err)
		wg.Go(func() { _, errs[i] = api.Placement().Apply(fx.ctx, p, shortHold) })
	}
	wg.Wait()
	i := slices.Index(errs[:], nil)
	if i < 0 || errs[1-i] == nil || crm.CodeOf(errs[1-i]) != rollout.CodeBusy {
		fx.Fatalf("concurrent plans: got %v, want one success and one busy error", errs)
	}
	return plans[i], plans[1-i]
}

func (fx *rolloutFixture) wantRejected(p *planfile.Plan, code crm.Code, text string) {
	fx.Helper()
	if err := fx.apply(p); err == nil || crm.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		fx.Fatalf("apply: %v, want %s with %q", err, code, text)
	}
}

func (fx *rolloutFixture) wantConsentError(err error, text string) {
	fx.Helper()
	if err == nil || crm.CodeOf(err) != rollout.CodeNeedsConsent || !strings.Contains(err.Error(), text) {
		fx.Fatalf("got %v, want a refusal with %q", err, text)
	}
}

// awaitState waits until the rollout state satisfies cond, and returns that state.
func (fx *rolloutFixture) awaitState(description string, cond func(*rollout.State) bool) (s *rollout.State) {
	fx.Helper()
	ctx, stopPolling := context.WithCancel(fx.ctx)
	defer stopPolling()
	repeatUntilDone(ctx, time.Second, func() {
		if current, err := fx.c.Rollout(ctx); err == nil {
			if s = current; cond(s) {
				stopPolling()
			}
		}
	})
	if fx.ctx.Err() != nil {
		fx.Fatalf("timed out waiting for %q: progress %+v, steps %v", description, s.RolloutProgress, s.Plan.Steps)
	}
	fx.Logf("%s: rollout %d is %s after %d of %d steps %s", description, s.Serial, s.State, s.Done, s.Steps, s.Reason)
	return s
}

func isDone(s *rollout.State) bool { return s.State == api.RolloutDone }

func isPaused(text string) func(*rollout.State) bool {
	return func(s *rollout.State) bool { return s.State == api.RolloutPaused && strings.Contains(s.Reason, text) }
}

func isShifting(s *rollout.State) bool { return s.State.Active() && s.Plan.Steps[s.Done].Share == 50 }

// awaitReads waits until every client group has made enough new requests that its median latency reflects
// only those requests.
func (fx *rolloutFixture) awaitReads() {
	for _, o := range fx.load.groups {
		before, _ := o.stats()
		defer func() {
			fx.must(fx.c.await(fx.ctx, "clients", func() error {
				if current, _ := o.stats(); current.Requests < before.Requests+2*medianWindow {
					return errors.New("too few requests")
				}
				return nil
			}))
		}()
	}
}

// finish stops the clients, and checks that the fleet matches the plan and that no edit was lost.
func (fx *rolloutFixture) finish() []LoadStats {
	fx.awaitReads()
	fx.stopLoad()
	fx.must(fx.c.Converge(fx.ctx))
	stats, err := fx.load.Stats(fx.ctx)
	fx.must(err)
	WriteStats(fx.Output(), stats)
	if slices.ContainsFunc(stats, func(t LoadStats) bool { return t.Lost > 0 || t.Edits == 0 }) {
		fx.Error("a site lost edits or made none")
	}
	if report, err := fx.admin().Placement().Verify(fx.ctx); err != nil || !report.OK() {
		fx.Errorf("verify: %+v, %v", report, err)
	}
	return stats
}

func TestApply_UnderLoad(t *testing.T) {
	withRolloutFixture(t, 1500*time.Millisecond, func(fx *rolloutFixture) {
		placementSpec := fx.spec()
		problem, err := placementSpec.Problem(fx.c.net.Matrix())
		fx.must(err)
		frontier, _, err := placement.Frontier(fx.ctx, problem, 6)
		fx.must(err)
		for _, p := range frontier {
			fx.Logf("frontier: %4.0f per month, p50 %3.0f ms, p95 %3.0f ms, %v", p.Cost, p.Latency(0).P50, p.Latency(0).P95, placementSpec.SelectedSites(p))
		}
		plan, competing := fx.plan(time.Now()), fx.plan(time.Unix(0, 0))
		fx.Logf("plan: %s", strings.Trim(fmt.Sprintf("%q", plan.Steps), "[]"))
		fx.awaitReads()
		_, err = fx.admin().Placement().Apply(fx.ctx, plan, api.RolloutOptions{Consent: planfile.Consent{OnlineOnly: []string{"tokyo"}}})
		fx.wantConsentError(err, "--allow-online-only madrid --allow-master new") // newyork or new-york, depending on the latency table
		plan, competing = fx.applyConcurrently(plan, competing)
		fx.wantRejected(competing, rollout.CodeBusy, "rollout 1")
		fx.must(fx.apply(plan)) // applying the same plan again resumes it, as after a CLI crash
		fx.awaitState("done", isDone)
		fx.wantRejected(competing, rollout.CodeStale, "Madrid has no node instead of a replica")
		for _, t := range fx.finish() {
			if len(t.Failures) > 0 || math.Abs(t.RecentMedianMillis-t.Predicted.After) > 10 { // virtual time makes latency deterministic
				fx.Errorf("%s: %d requests failed and reads take %.1f ms, want no failures and about %.1f ms",
					t.Site, len(t.Failures), t.RecentMedianMillis, t.Predicted.After)
			}
		}
		if missingIDs := fx.c.missingAccounts(fx.shortContext(), []crm.RecordID{fx.c.newID()}); len(missingIDs) != 1 {
			fx.Error("missingAccounts did not report an account that was never created")
		}
	})
}

func (fx *rolloutFixture) shortContext() context.Context {
	ctx, cancel := context.WithTimeout(fx.ctx, time.Second)
	fx.Cleanup(cancel)
	return ctx
}

func TestApply_LeaderKilled(t *testing.T) {
	withRolloutFixture(t, 5*time.Second, func(fx *rolloutFixture) {
		fx.must(fx.apply(fx.plan(time.Now())))
		killed, err := fx.c.KillLeader(fx.ctx)
		fx.must(err)
		if s := fx.awaitState("leader "+killed.Name+" killed", isPaused("is down or behind")); s.Plan.Steps[s.Done].Action != topology.Promote {
			fx.Fatal("the new leader did not pause at the first promote step")
		}
		fx.must(killed.Start())
		fx.awaitState(killed.Name+" is back", isShifting)
		killed, err = fx.c.KillLeader(fx.ctx)
		fx.must(err)
		fx.must(killed.Start())
		done := fx.awaitState("leader "+killed.Name+" killed and restarted", isDone)
		_, err = fx.admin().Placement().RollBack(fx.ctx, done.Serial, api.RolloutOptions{})
		fx.wantConsentError(err, "tokyo could no longer save edits offline")
		_, err = fx.admin().Placement().RollBack(fx.ctx, done.Serial, api.RolloutOptions{Consent: consent})
		fx.must(err)
		fx.awaitState("rolled back", isDone)
		fx.finish()
	})
}

var runLongTests = flag.Bool("rollout.long", false, "also run the test that disconnects a site during a rollout")

func TestApply_CutSiteIsRolledBack(t *testing.T) {
	if !*runLongTests {
		t.Skip("requires -rollout.long")
	}
	withRolloutFixture(t, 5*time.Second, func(fx *rolloutFixture) {
		plan := fx.plan(time.Now())
		_, err := fx.admin().Placement().Apply(fx.ctx, plan, api.RolloutOptions{Hold: 10 * time.Second, Consent: consent})
		fx.must(err)
		fx.awaitState("shifting", isShifting)
		fx.must(fx.c.Cut("tokyo"))
		paused := fx.awaitState("cut", isPaused("Tokyo is unreachable"))
		_, err = fx.admin().Placement().RollBack(fx.ctx, paused.Serial, api.RolloutOptions{Consent: consent})
		fx.must(err)
		fx.awaitState("rolling back", isPaused("may have unsent edits"))
		fx.must(fx.c.Heal(""))
		s := fx.awaitState("healed", isDone)
		differences := s.Cluster("", 0).Fleet(plan.Move.Hosts).Differences(plan.Move.From)
		if len(differences) > 0 || s.History[0].State != api.RolloutRolledBack {
			fx.Errorf("after the rollback: got differences %v and history %+v, want no differences and a rolled-back rollout", differences, s.History)
		}
		fx.finish()
	})
}

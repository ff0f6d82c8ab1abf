package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// machineAlerts report a slow or filling disk. Whether they are right depends on the machine that runs the
// test, so the timeline shows them but does not check them.
var machineAlerts = []string{"SlowFsync", "VerySlowFsync", "SlowCommit", "DiskFilling"}

// TestAlertTimeline runs Prometheus with the shipped rules against three masters and a branch, and causes
// one failure after another. After each, exactly the expected alerts must fire or resolve, once each. Run it
// with -v to see the timeline.
func TestAlertTimeline(t *testing.T) {
	t.Parallel()
	requirePrometheus(t)
	w := newWan(t)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	config := filepath.Join(t.TempDir(), "tradepost.yaml")
	must(t, os.WriteFile(config, []byte("public_metrics: true\n"), 0o600))
	links := map[string]*Netns{}
	c := startAt(ctx, t, 3, func(name string) (Location, error) {
		links[name] = addNetns(t, w)
		loc := links[name].Location()
		loc.Prefix = append(loc.Prefix, "env", "TRADEPOST_CONFIG="+config)
		return loc, nil
	})
	d, lisbon := NewDrill(c, t.TempDir(), t.Logf), c.Replicas[0]
	edit := func(p *Process) {
		t.Helper()
		conn, err := p.Client()
		must(t, err)
		_, err = conn.Records().Create(ctx, "account", api.Fields{"name": "Acme", "territory": "iberia"}, 0)
		must(t, err)
	}
	killLeader := func() string {
		t.Helper()
		leader, _, err := d.leader(ctx)
		must(t, err)
		must(t, leader.Kill())
		return leader.Name
	}
	edit(lisbon)
	must(t, d.AwaitCommitted(ctx, d.Replicas...))
	must(t, d.SaveBackup(ctx))

	prom := startPrometheus(ctx, t, addNetns(t, w), append(slices.Clone(c.Masters), lisbon))
	tl := &timeline{prom: prom, start: time.Now()}
	defer func() { t.Logf("alert timeline; the rules run %d times faster than shipped\n%s", speedup, &tl.text) }()
	must(t, prom.awaitEvaluation(ctx))
	tl.expect(ctx, t, "healthy cluster")

	must(t, links[lisbon.Name].Cut(ctx, Both))
	edit(lisbon)
	tl.expect(ctx, t, "branch cut, also from Prometheus", "fires NodeDown r-lisbon", "fires ReplicaUnreachable lisbon")

	must(t, links[lisbon.Name].Heal(ctx, Both))
	tl.expect(ctx, t, "branch reconnected", "resolves NodeDown r-lisbon", "resolves ReplicaUnreachable lisbon")
	must(t, d.AwaitCommitted(ctx, d.Replicas...))

	first := killLeader()
	tl.expect(ctx, t, "leader killed", "fires NodeDown "+first, "fires FailureToleranceZero")

	// The branch does not get past this backup, so it receives the restore as an ordinary change.
	must(t, os.Remove(d.BackupPath))
	must(t, d.SaveBackup(ctx))

	// The nodes' clocks are not sped up. If every master refused connections, the branch would back off for up to
	// a minute, which the rules would see as 20. Attempts that time out keep its backoff short.
	must(t, links[lisbon.Name].Cut(ctx, Both, links["m1"]))
	second := killLeader()
	edit(lisbon)
	tl.expect(ctx, t, "quorum lost", "fires NoLeader", "fires NodeDown "+second)

	last := d.Masters[slices.IndexFunc(d.Masters, func(p *Target) bool { return !p.hasExited() })]
	must(t, last.Kill())
	tl.expect(ctx, t, "all masters lost", "fires NodeDown "+last.Name)

	for _, m := range c.Masters {
		must(t, os.RemoveAll(m.Dir))
	}
	must(t, d.Restore(ctx))
	must(t, links[lisbon.Name].Heal(ctx, Both))
	tl.expect(ctx, t, "m1 restored", "resolves NoLeader", "resolves NodeDown m1", "resolves FailureToleranceZero")

	must(t, d.AwaitCommitted(ctx, d.Replicas...))
	must(t, prom.awaitEvaluation(ctx))
	prom.setTargets(t, []*Process{c.Masters[0], lisbon})
	tl.expect(ctx, t, "branch caught up; m2 and m3 removed from the scrape targets", "resolves NodeDown m2", "resolves NodeDown m3")

	var shown []string
	tl.follow(ctx, t, "no alert to be pending", func() bool {
		pending, err := prom.alerts(ctx, "pending")
		if pending = slices.DeleteFunc(pending, isMachineAlert); !slices.Equal(pending, shown) {
			t.Logf("pending alerts: %q", pending)
			shown = pending
		}
		return err == nil && len(pending) == 0
	})
	tl.expect(ctx, t, "no alert is pending")
}

func isMachineAlert(alert string) bool {
	name, _, _ := strings.Cut(alert, " ")
	return slices.Contains(machineAlerts, name)
}

// A timeline follows the changes of the firing alerts.
type timeline struct {
	prom    *prometheusServer
	start   time.Time
	firing  []string
	awaited []string // changes that must happen next, such as "fires NoLeader"
	text    strings.Builder
}

func (tl *timeline) print(text string) {
	elapsed := time.Since(tl.start)
	fmt.Fprintf(&tl.text, "%4.0f s = %2.0f min  %s\n", elapsed.Seconds(), (elapsed * speedup).Minutes(), text)
}

// expect records an event and waits for the given changes, in any order.
func (tl *timeline) expect(ctx context.Context, t *testing.T, event string, changes ...string) {
	t.Helper()
	tl.print(event)
	tl.awaited = changes
	tl.follow(ctx, t, fmt.Sprint(changes), func() bool { return len(tl.awaited) == 0 })
}

// follow records changes until done returns true. A change that is not awaited fails the test.
func (tl *timeline) follow(ctx context.Context, t *testing.T, description string, done func() bool) {
	t.Helper()
	must(t, awaitEvery(ctx, pollInterval, description, func() (bool, error) {
		firing, err := tl.prom.alerts(ctx, "firing")
		if err != nil {
			return false, err
		}
		tl.record(t, "resolves", tl.firing, firing)
		tl.record(t, "fires", firing, tl.firing)
		tl.firing = firing
		return done(), nil
	}))
}

// record records a change for each of the alerts that is not in except.
func (tl *timeline) record(t *testing.T, verb string, alerts, except []string) {
	t.Helper()
	for _, alert := range alerts {
		if slices.Contains(except, alert) {
			continue
		}
		change := verb + " " + alert
		tl.print("    " + change)
		if i := slices.Index(tl.awaited, change); i >= 0 {
			tl.awaited = slices.Delete(tl.awaited, i, i+1)
		} else if !isMachineAlert(alert) {
			t.Errorf("unexpected change: %s", change)
		}
	}
}

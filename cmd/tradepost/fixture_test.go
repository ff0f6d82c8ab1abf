package main

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// noon is the initial time of a testNode's clock.
var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// A testNode is the node that commands are sent to. One that servertest did not start has only url and tokenFile.
type testNode struct {
	url       string
	tokenFile string

	*servertest.Node
	tb     testing.TB
	clock  *servertest.ManualClock // advances by a second with each edit
	edits  atomic.Int64            // attempted so far
	failAt atomic.Int64            // number of the edit that fails
}

// newTestNode starts the only master of an empty cluster.
func newTestNode(tb testing.TB, options ...servertest.Option) *testNode {
	tb.Helper()
	clock := &servertest.ManualClock{Start: noon}
	options = append(options, func(s *config.Settings, env *config.Env) {
		s.RateLimit = 0 // the clock hardly moves
		env.Now, env.QueuePollInterval = clock.Now, time.Second
	})
	return withClock(tb, servertest.NewMaster(tb, options...), clock)
}

func targetOf(n *servertest.Node) *testNode {
	return &testNode{url: n.Client.BaseURL, tokenFile: n.Settings.Path("admin.token"), Node: n}
}

func withClock(tb testing.TB, n *servertest.Node, clock *servertest.ManualClock) *testNode {
	d := targetOf(n)
	d.tb, d.clock = tb, clock
	n.Wrap(servertest.BeforeEdit(n.Backend(), func() error {
		if d.edits.Add(1) == d.failAt.Load() {
			return &crm.Error{Code: crm.CodeUnavailable, Message: "this node is stopping"}
		}
		clock.Advance(time.Second)
		return nil
	}))
	return d
}

// addBranch starts a replica at a new site, which has a territory of the same name.
func (d *testNode) addBranch(site string) *testNode {
	d.tb.Helper()
	mustRun(d.tb, d, "territory", "add", site)
	return withClock(d.tb, d.AddBranch(d.tb, site, site), d.clock)
}

// addStoppedBranch adds node 2, a replica at the new site lisbon, without starting it.
func (d *testNode) addStoppedBranch() {
	d.tb.Helper()
	mustRun(d.tb, d, "site", "add", "lisbon")
	d.AddPusher(d.tb, "lisbon")
}

// failEdit makes the nth edit from now fail as unavailable.
func (d *testNode) failEdit(n int) { d.failAt.Store(d.edits.Load() + int64(n)) }

package servertest

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A ManualClock moves only with [ManualClock.Advance]. It does not affect timers, and is safe for concurrent use.
type ManualClock struct {
	Start   time.Time
	elapsed atomic.Int64 // nanoseconds
}

// Now returns the clock's time.
func (c *ManualClock) Now() time.Time { return c.Start.Add(time.Duration(c.elapsed.Load())) }

// Advance moves the clock forward by d.
func (c *ManualClock) Advance(d time.Duration) { c.elapsed.Add(int64(d)) }

// BeforeEdit returns a wrapper for [Node.Wrap] that calls hook before each edit, except those of the cluster itself.
// If hook returns an error, the edit fails with it.
func BeforeEdit(node app.Node, hook func() error) app.Node { return hookedNode{node, hook} }

type hookedNode struct {
	app.Node
	hook func() error
}

func (n hookedNode) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	if req.Actor != app.ClusterActor {
		if err := n.hook(); err != nil {
			return crm.Receipt{}, err
		}
	}
	return n.Node.Commit(ctx, req)
}

// EditStore stops the master n, changes its database directly and restarts it. Use it only for a state that no edit
// can produce.
func (n *Node) EditStore(t testing.TB, edit func(*store.Tx) error) {
	t.Helper()
	n.Stop()
	db, err := store.Open(n.Settings.Path("master.db"), store.Options{})
	Must(t, err)
	Must(t, errors.Join(db.Update(edit), db.Close()))
	n.Restart(t)
}

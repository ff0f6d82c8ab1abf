package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/store"
)

// ErrRestart ends [Node.Run] when an admin has told the node to restart. Close the node, and run
// the program anew. Its vault stays open for that: call [ShutVault] if no program follows.
var ErrRestart = errors.New("the node was told to restart")

const (
	// ordersEvery is the time between two attempts to carry an order out.
	ordersEvery = 250 * time.Millisecond
	// ordersIdle is the longest time between two looks at the node's record: a bootstrap tells of no changes.
	ordersIdle = 5 * time.Second
	// lameDuck is the least time for which clients are sent elsewhere before the port closes, so that
	// busy ones hear it and none has a write on its way.
	lameDuck = 500 * time.Millisecond
	// restartPatience bounds how long clients are refused for a restart that cannot go on.
	restartPatience = 30 * time.Second
)

// orders makes a node do what its record says: serve roles, drain, restart. Its answers are edits
// of that record, so at a branch they reach the masters behind all that was in the outbox.
type orders struct {
	node     *Node
	obstacle atomic.Pointer[string] // what a drain waits for

	// Of the goroutine that runs it:
	changes  <-chan crm.Change // nil: not subscribed
	restarts bool              // it has ended with ErrRestart
	own      discovery.Node
	seen     crm.Token
	atStart  crm.Rev            // the restart that was in the record when this process first read it
	refusals map[crm.Rev]string // of restarts, so that clients are not sent away again while an answer cannot be saved
	answered map[crm.Rev]bool   // so that an answer that the masters reject is not given for ever
}

// follow reads the node's record, and has the server serve what it says.
func (o *orders) follow(ctx context.Context) error {
	_, err := o.node.bare().Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		e := r.Schema().EntityByID(crm.EntityNode)
		for rec, err := range r.Having(e, e.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(o.node.id.Node))) {
			if err != nil {
				return err
			}
			o.own, o.seen = discovery.NodeOf(rec).Locally(), r.Token(rec)
			if o.answered == nil {
				o.atStart, o.answered = o.own.Restart.Rev, map[crm.Rev]bool{}
			}
			return nil
		}
		return errors.New("the node's record has not arrived")
	})
	o.node.http.Serving().Follow(o.own)
	return err
}

// begin comes before anything is served or pulled: a drained node stays so over a restart, and a
// restart that is on the disk already is the one that has begun this process.
func (o *orders) begin(ctx context.Context, n *Node) {
	o.node, o.refusals = n, map[crm.Rev]string{}
	if err := o.follow(ctx); err != nil {
		n.log().Debug("the node has no record of itself yet", "error", err)
	}
}

// Run returns nil when ctx ends, or ErrRestart.
func (o *orders) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		if o.changes == nil {
			o.changes = o.node.bare().Subscribe(ctx)
		}
		switch err := o.step(ctx); {
		case errors.Is(err, ErrRestart):
			return err
		case err != nil:
			o.node.log().Debug("what the node's record says is not done yet", "error", err)
			o.pause(ctx, ordersEvery)
		default:
			o.pause(ctx, ordersIdle)
		}
	}
	return nil
}

// pause returns when the node's record may have changed, or after d.
func (o *orders) pause(ctx context.Context, d time.Duration) {
	for over := time.After(d); ; {
		select {
		case <-ctx.Done():
			return
		case <-over:
			return
		case c, open := <-o.changes:
			if !open {
				o.changes, over = nil, time.After(ordersEvery)
			} else if c.Entity == crm.EntityNode {
				return
			}
		}
	}
}

func (o *orders) step(ctx context.Context) error {
	if err := o.follow(ctx); err != nil || o.own.Removed {
		return err
	}
	switch {
	case o.due(o.own.Restart):
		return o.restart(ctx)
	case o.own.Drain.Given():
		return o.drain(ctx)
	}
	o.obstacle.Store(nil)
	return nil
}

func (o *orders) due(order discovery.Order) bool { return order.Pending() && !o.answered[order.Rev] }

// waitsFor returns what keeps the node from being drained, "" if nothing does.
func (o *orders) waitsFor() string {
	if text := o.obstacle.Load(); text != nil {
		return *text
	}
	return ""
}

// drain goes on after its answer, for a drained master may be elected.
func (o *orders) drain(ctx context.Context) error {
	err := o.jobsEnded()
	if err == nil {
		err = o.quiesce(ctx)
	}
	if err == nil {
		err = o.verified()
	}
	if err != nil {
		o.obstacle.Store(new(err.Error()))
		return err
	}
	if o.obstacle.Store(nil); !o.due(o.own.Drain) {
		return nil
	}
	return o.answer(ctx, "drained", o.own.Drain, o.own.Drained(o.seen))
}

func (o *orders) jobsEnded() error {
	for _, j := range o.node.jobs.List() {
		if j.State.Unfinished() {
			return fmt.Errorf("job %d has not ended; `tradepost job cancel %d` at the node stops it", j.ID, j.ID)
		}
	}
	return nil
}

// quiesce returns nil once the node has nothing that others lack, and does not lead.
func (o *orders) quiesce(ctx context.Context) error {
	if o.node.http.Serving().Writes() > 0 {
		return errors.New("requests of clients are under way")
	}
	if m := o.node.master; m != nil {
		if !m.Leading() {
			return nil
		}
		fleet, err := o.fleet(ctx)
		if err != nil {
			return err
		}
		return m.HandOver(ctx, fleet.Successors(o.own))
	}
	switch s := o.node.replica.Status(); {
	case !s.Connected:
		return errors.New("it is not connected to a master")
	case s.Outbox.Entries > 0:
		return errors.New("its outbox is not empty")
	}
	return nil
}

// verified returns nil if a replica's digests were the masters' when the drain was ordered, and since.
func (o *orders) verified() error {
	if o.node.replica == nil {
		return nil
	}
	if s := o.node.replica.Status(); len(s.Suspect) > 0 || s.Damage != "" || s.Verified < o.own.Drain.Rev {
		return errors.New("its digests are not shown to be the masters'")
	}
	return nil
}

func (o *orders) fleet(ctx context.Context) (fleet discovery.Fleet, err error) {
	_, err = o.node.bare().Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) (err error) {
		fleet, err = discovery.Read(r)
		return err
	})
	return fleet, err
}

// restart returns ErrRestart, or answers the order: that it is carried out, or why not.
func (o *orders) restart(ctx context.Context) error {
	told := o.own
	if rev := told.Restart.Rev; rev != o.atStart && o.refusals[rev] == "" {
		err := o.mayRestart(ctx)
		if err == nil {
			err = o.windDown(ctx)
		}
		if err == nil {
			err = o.stands(ctx, told.Restart)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			o.node.log().Info("the node restarts", "by", o.own.Restart.By)
			o.restarts = true
			return ErrRestart
		}
		o.node.http.Serving().Restarting(false)
		o.node.log().Warn("the node does not restart", "error", err)
		o.refusals[rev] = err.Error()
	}
	if err := o.node.bare().Ready(); err != nil {
		return err
	}
	return o.answer(ctx, "restarted", told.Restart, told.Restarted(o.seen, o.node.env.Version, o.refusals[told.Restart.Rev]))
}

// stands returns an error if the restart was withdrawn while the node got ready for it: another voter
// may have been given the turn.
func (o *orders) stands(ctx context.Context, restart discovery.Order) error {
	err := o.follow(ctx)
	if err == nil && o.own.Restart.Rev != restart.Rev {
		return errors.New("the order was withdrawn")
	}
	return err
}

func (o *orders) mayRestart(ctx context.Context) error {
	if o.node.env.Restartable == nil {
		return errors.New("it is no process of its own: only a node that `tradepost serve` runs can restart")
	}
	if err := o.node.env.Restartable(ctx); err != nil || o.node.master == nil || o.own.Restart.Forced {
		return err
	}
	fleet, err := o.fleet(ctx)
	if err != nil {
		return err
	}
	if err := fleet.Turn(o.own); err != nil {
		return err
	}
	return o.node.master.Spare(ctx)
}

// windDown sends clients elsewhere until the node is quiet. A branch that has lost its line
// meanwhile does not restart: it has the keys of sealed fields in memory only.
func (o *orders) windDown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, restartPatience)
	defer cancel()
	o.node.http.Serving().Restarting(true)
	err := errors.New("it was interrupted")
	for pause := lameDuck; ; pause = ordersEvery {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w; try again, or say --force", err)
		case <-time.After(pause):
		}
		if err = o.quiesce(ctx); err == nil || o.own.Restart.Forced {
			return nil
		}
	}
}

func (o *orders) answer(ctx context.Context, what string, to discovery.Order, op crm.Op) error {
	ctx, cancel := context.WithTimeout(ctx, restartPatience)
	defer cancel()
	_, err := o.node.app.Commit(ctx, app.Caller{Actor: app.ClusterActor, Channel: app.System}, crm.Request{Intent: "node." + what, Ops: []crm.Op{op}})
	o.answered[to.Rev] = err == nil
	return err
}

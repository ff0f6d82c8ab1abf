package server

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/keystore"
	"github.com/tradepost-crm/tradepost/server/reload"
)

// Reloadable is a node with HTTP as a [reload.Service]. Its successor takes over what a restart would lose: the unlocked
// keys and disk, and the setup link.
type Reloadable struct {
	*Node
	// Announce is called when the node is ready, and again if the URL or its problem changes. It may be nil.
	Announce func(StartLink)

	announced bool
	wasReady  bool // when Drain was called
}

// Limits of the steps of a reload during which new requests wait.
const (
	leaderTransferTimeout = 3 * time.Second
	reopenReadyTimeout    = 15 * time.Second
)

// inherited is the state that a node does not open itself. Each field is optional.
type inherited struct {
	keys         *keystore.Store
	keepUnlocked bool // if opening fails, because another attempt follows
}

// Run is [Node.Run].
func (r *Reloadable) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if r.Announce != nil && !r.announced {
		wg.Go(func() { r.announced = announceStart(ctx, r.Node, r.Announce) })
	}
	return r.Node.Run(ctx)
}

// Check implements [reload.Service].
func (*Reloadable) Check(config.Settings) ([]string, error) { return nil, nil }

// Retry implements [reload.Service].
func (r *Reloadable) Retry() { r.listener.Retry() }

// Drain implements [reload.Service].
func (r *Reloadable) Drain() {
	r.commands.restarting.Store(true)
	r.wasReady = r.app.Ready() == nil
	r.httpLoop.stopAndWait()
	if r.master != nil && r.master.Leading() {
		ctx, cancel := context.WithTimeout(context.Background(), leaderTransferTimeout)
		defer cancel()
		_ = r.master.TransferLeader(ctx, "") // it fails at the only voter; an election then follows
	}
}

// Reopen implements [reload.Service].
func (r *Reloadable) Reopen(s config.Settings, env config.Env) (reload.Service, error) {
	n, err := openInheriting(s, env, inherited{keys: r.sealedKeys.Store, keepUnlocked: true})
	if err != nil {
		return nil, err
	}
	if r.wasReady {
		holdRequestsUntilReady(n)
	}
	if setup := r.accounts.Setup; setup != nil {
		n.accounts.Setup.Restore(setup.Link())
	}
	return &Reloadable{Node: n, Announce: r.Announce, announced: r.announced && s.NodeURL() == r.settings.NodeURL()}, nil
}

// holdRequestsUntilReady leaves new connections in the listener's queue until n, which is not running yet, can serve them.
func holdRequestsUntilReady(n *Node) {
	serve := n.httpLoop.loop
	n.httpLoop.loop = func(ctx context.Context) error {
		waiting, cancel := context.WithTimeout(ctx, reopenReadyTimeout)
		defer cancel()
		for n.app.Ready() != nil && waiting.Err() == nil {
			concurrency.Sleep(waiting, 10*time.Millisecond)
		}
		return serve(ctx)
	}
}

// A stoppableLoop is a loop of the node that can end before the others.
type stoppableLoop struct {
	stopped context.Context
	stop    context.CancelFunc
	done    chan struct{}
	loop    func(context.Context) error
}

func newStoppableLoop(loop func(context.Context) error) *stoppableLoop {
	stopped, stop := context.WithCancel(context.Background())
	return &stoppableLoop{stopped, stop, make(chan struct{}), loop}
}

func (l *stoppableLoop) run(ctx context.Context) error {
	defer close(l.done)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.stopped, cancel)()
	return l.loop(ctx)
}

func (l *stoppableLoop) stopAndWait() {
	l.stop()
	<-l.done
}

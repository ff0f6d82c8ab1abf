package servertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Disconnect closes the connections of the branch n to other nodes, refuses new ones, and waits until n is offline.
// Clients still reach it.
func (n *Node) Disconnect(t testing.TB) {
	t.Helper()
	n.link.setDown(true)
	n.AwaitConnected(t, false)
}

// Reconnect undoes [Node.Disconnect], and waits until n is online.
func (n *Node) Reconnect(t testing.TB) {
	t.Helper()
	n.link.setDown(false)
	n.AwaitConnected(t, true)
}

// AwaitConnected waits until the branch n is online, or offline if want is false.
func (n *Node) AwaitConnected(t testing.TB, want bool) {
	t.Helper()
	Eventually(t, func() error {
		if s := n.Replica().Status(); s.Connected != want {
			return fmt.Errorf("connected is %v, want %v; last error: %s", s.Connected, want, s.LastError)
		}
		return nil
	})
}

// A link holds the connections that a node has opened.
type link struct {
	mu    sync.Mutex
	down  bool
	conns []net.Conn
}

type dialFunc = func(ctx context.Context, addr string) (net.Conn, error)

func (l *link) dialer(dial dialFunc) dialFunc {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.down {
			return nil, errors.Join(&net.OpError{Op: "dial", Net: "tcp", Err: syscall.ENETUNREACH}, c.Close())
		}
		l.conns = append(l.conns, c)
		return c, nil
	}
}

func (l *link) setDown(down bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down = down; !down {
		return
	}
	for _, c := range l.conns {
		_ = c.Close() // the node may have closed it
	}
	l.conns = nil
}

// Backend returns the master or replica below the app. Its edits skip the app's checks and any wrapper.
func (n *Node) Backend() app.Node { return n.backend.real }

// Wrap makes the app call wrapper instead of [Node.Backend], until undo is called. The wrapper embeds the backend and
// overrides the methods that should fail. It also receives the calls of the app's background tasks.
func (n *Node) Wrap(wrapper app.Node) (undo func()) {
	previous := n.backend.current.Swap(&wrapper)
	return func() { n.backend.current.Store(previous) }
}

// A backend forwards to a node that can be replaced while it is in use.
type backend struct {
	real    app.Node
	current atomic.Pointer[app.Node]
}

func (b *backend) attach(node app.Node) app.Node {
	b.real = node
	b.current.Store(&node)
	return b
}

func (b *backend) node() app.Node { return *b.current.Load() }

func (b *backend) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	return b.node().Commit(ctx, req)
}

func (b *backend) Recall(ctx context.Context, id crm.KeyID, catchUp bool) (*crm.IdempotencyEntry, error) {
	return b.node().Recall(ctx, id, catchUp)
}

func (b *backend) Try(ctx context.Context, req crm.Request) (crm.Decision, error) {
	return b.node().Try(ctx, req)
}

func (b *backend) Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error) {
	return b.node().Await(ctx, seq)
}

func (b *backend) Read(ctx context.Context, c crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	return b.node().Read(ctx, c, fn)
}

func (b *backend) Subscribe(ctx context.Context) <-chan crm.Change { return b.node().Subscribe(ctx) }

func (b *backend) Ready() error { return b.node().Ready() }

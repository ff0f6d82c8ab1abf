package syncserver_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// An exhaustedListener simulates running out of file descriptors: its first calls to Accept fail with
// EMFILE.
type exhaustedListener struct {
	fails  int
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *exhaustedListener) Accept() (net.Conn, error) {
	if l.fails > 0 {
		l.fails--
		return nil, &net.OpError{Op: "accept", Err: os.NewSyscallError("accept4", syscall.EMFILE)}
	}
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *exhaustedListener) Close() error   { l.once.Do(func() { close(l.closed) }); return nil }
func (l *exhaustedListener) Addr() net.Addr { return &net.TCPAddr{Port: 7400} }

// A temporary shortage of file descriptors must not stop the node.
func TestAcceptor_SurvivesFileDescriptorExhaustion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := net.Pipe()
		lis := &exhaustedListener{fails: 3, conns: make(chan net.Conn, 1), closed: make(chan struct{})}
		lis.conns <- server
		var mu sync.Mutex
		var failures []error
		acceptor := syncserver.Acceptor{TLS: &tls.Config{}, OnError: func(_ net.Addr, err error) {
			mu.Lock()
			defer mu.Unlock()
			failures = append(failures, err)
		}}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		start := time.Now()
		go func() { done <- acceptor.Accept(ctx, lis) }()
		_, _ = client.Write([]byte("no handshake at all")) // returns when the connection is served
		if took := time.Since(start); took != 3*100*time.Millisecond {
			t.Errorf("the connection was accepted after %v", took)
		}
		client.Close()
		cancel()
		if err := <-done; !errors.Is(err, net.ErrClosed) {
			t.Errorf("at the end: %v", err)
		}
		for i, err := range failures[:3] {
			if !errors.Is(err, syscall.EMFILE) {
				t.Errorf("failure %d: %v", i, err)
			}
		}
	})
}

type remoteAddr struct{ network, host string }

func (a remoteAddr) Network() string { return a.network }
func (a remoteAddr) String() string  { return net.JoinHostPort(a.host, "1") }

type connFrom struct {
	net.Conn
	from remoteAddr
}

func (c connFrom) RemoteAddr() net.Addr { return c.from }

func TestAcceptor_FloodDelaysOnlyItsSource(t *testing.T) {
	const oneSubscriber, manySubscribers = "2001:db8:0:%x::1", "2001:db8:%x::1"
	for _, c := range []struct {
		network, hosts string
		silent         int
		branch         remoteAddr
		delay          time.Duration
	}{
		{"tunnel", manySubscribers, 1400, remoteAddr{"tcp", "192.0.2.1"}, 0},
		{"tunnel", oneSubscriber, 1400, remoteAddr{"tunnel", "192.0.2.1"}, 0},
		{"tcp", oneSubscriber, 1400, remoteAddr{"tcp", "192.0.2.1"}, 0},
		{"tunnel", oneSubscriber, 255, remoteAddr{"tunnel", "2001:db8::2"}, 0},
		{"tunnel", oneSubscriber, 300, remoteAddr{"tunnel", "2001:db8::2"}, 10 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			lis := &exhaustedListener{conns: make(chan net.Conn), closed: make(chan struct{})}
			acceptor := syncserver.Acceptor{TLS: &tls.Config{}, OnError: func(net.Addr, error) {}}
			var wg sync.WaitGroup
			wg.Go(func() { _ = acceptor.Accept(t.Context(), lis) })
			t.Cleanup(wg.Wait)
			dial := func(from remoteAddr) net.Conn {
				server, client := net.Pipe()
				lis.conns <- connFrom{server, from}
				return client
			}
			start := time.Now()
			for i := range c.silent {
				dial(remoteAddr{c.network, fmt.Sprintf(c.hosts, i)})
			}
			if _, err := dial(c.branch).Write([]byte{22}); err != nil || time.Since(start) != c.delay {
				t.Errorf("%+v: served after %v: %v", c, time.Since(start), err)
			}
		})
	}
}

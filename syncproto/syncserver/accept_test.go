package syncserver_test

import (
	"context"
	"crypto/tls"
	"errors"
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

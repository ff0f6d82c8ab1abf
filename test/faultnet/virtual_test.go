package faultnet

import (
	"context"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A pipeListener is a listener whose dial method creates net.Pipe connections, so that a proxy between two
// of them runs in virtual time.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
}

func newPipeListener() *pipeListener { return &pipeListener{make(chan net.Conn), make(chan struct{})} }

func (p *pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	clientEnd, serverEnd := net.Pipe()
	select {
	case p.conns <- serverEnd:
		return clientEnd, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipeListener) Close() error   { close(p.closed); return nil }
func (p *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// withVirtualProxy runs a test in virtual time with a proxy between client and server.
func withVirtualProxy(t *testing.T, f Faults, test func(t *testing.T, p *Proxy, client, server net.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		front, back := newPipeListener(), newPipeListener()
		p, err := Open(Config{
			Target: "server", Faults: f, Seed: 1, Dial: back.dial,
			ListenStream: func(string, string) (net.Listener, error) { return front, nil },
		})
		must(t, err)
		client, err := front.dial(t.Context(), "", "")
		must(t, err)
		server, err := back.Accept()
		must(t, err)
		defer func() {
			must(t, p.Close())
			client.Close()
			server.Close()
		}()
		test(t, p, client, server)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, c net.Conn, text string) {
	t.Helper()
	_, err := io.WriteString(c, text)
	must(t, err)
}

func read(t *testing.T, c net.Conn, want string) {
	t.Helper()
	b := make([]byte, len(want))
	if n, err := io.ReadFull(c, b); err != nil || string(b) != want {
		t.Fatalf("read %q and %v, want %q", b[:n], err, want)
	}
}

// wantSilence asserts that c receives no data, EOF or reset for d.
func wantSilence(t *testing.T, c net.Conn, d time.Duration) {
	t.Helper()
	must(t, c.SetReadDeadline(time.Now().Add(d)))
	if n, err := c.Read(make([]byte, 1)); n != 0 || !os.IsTimeout(err) {
		t.Fatalf("read %d bytes and %v, want silence for %v", n, err, d)
	}
	must(t, c.SetReadDeadline(time.Time{}))
}

func wantElapsed(t *testing.T, start time.Time, want time.Duration) {
	t.Helper()
	if got := time.Since(start); got != want {
		t.Errorf("took %v, want %v", got, want)
	}
}

func TestProxy_Delay(t *testing.T) {
	withVirtualProxy(t, Faults{Up: Link{Delay: 80 * ms}, Down: Link{Delay: 20 * ms}}, func(t *testing.T, p *Proxy, client, server net.Conn) {
		start := time.Now()
		write(t, client, "ask")
		write(t, client, " twice")
		read(t, server, "ask twice")
		wantElapsed(t, start, 80*ms)
		write(t, server, "answer")
		read(t, client, "answer")
		wantElapsed(t, start, 100*ms)
		must(t, p.SetFaults(Faults{}))
		write(t, client, "at once")
		read(t, server, "at once")
		wantElapsed(t, start, 100*ms)
	})
}

func TestProxy_Rate(t *testing.T) {
	withVirtualProxy(t, Faults{Up: Link{Rate: 10_000, Burst: 1000}}, func(t *testing.T, p *Proxy, client, server net.Conn) {
		start := time.Now()
		text := strings.Repeat("x", 21_000)
		go func() { _, _ = client.Write([]byte(text)) }()
		read(t, server, text)
		wantElapsed(t, start, 2*time.Second)
		write(t, server, "the other way is not narrow")
		read(t, client, "the other way is not narrow")
		wantElapsed(t, start, 2*time.Second)
		synctest.Wait()
		if c := p.Counts(); c.Up.Bytes != 21_000 || c.Connections != 1 || c.Open != 1 {
			t.Errorf("got counts %+v, want 21000 bytes up and 1 open connection", c)
		}
	})
}

func TestProxy_LossStallsAStream(t *testing.T) {
	withVirtualProxy(t, Faults{Down: Link{Loss: 1, RTO: 100 * ms}}, func(t *testing.T, p *Proxy, client, server net.Conn) {
		start := time.Now()
		write(t, server, "lost and lost")
		synctest.Wait()
		must(t, p.SetFaults(Faults{}))
		write(t, server, ", not lost")
		read(t, client, "lost and lost, not lost")
		wantElapsed(t, start, 255*100*ms)
		if c := p.Counts(); c.Down.Lost != maxRetries {
			t.Errorf("counted %d lost segments, want %d", c.Down.Lost, maxRetries)
		}
	})
}

func TestProxy_CutHoldsUntilClear(t *testing.T) {
	withVirtualProxy(t, Faults{Up: Link{Delay: 40 * ms}}, func(t *testing.T, p *Proxy, client, server net.Conn) {
		write(t, client, "on its way, ")
		time.Sleep(39 * ms)
		must(t, p.SetFaults(Faults{Up: Link{Flow: Cut}}))
		write(t, client, "during the cut")
		wantSilence(t, server, time.Minute)
		write(t, server, "the other way flows")
		read(t, client, "the other way flows")
		start := time.Now()
		must(t, p.SetFaults(Faults{}))
		read(t, server, "on its way, during the cut")
		wantElapsed(t, start, 0)
	})
}

// A cut link accepts one window of data and then blocks the sender.
func TestProxy_Window(t *testing.T) {
	withVirtualProxy(t, Faults{Up: Link{Flow: Clear}}, func(t *testing.T, p *Proxy, client, server net.Conn) {
		must(t, p.SetFaults(Faults{Up: Link{Flow: Cut}}))
		must(t, client.SetWriteDeadline(time.Now().Add(time.Hour)))
		n, err := client.Write(make([]byte, 10*defaultWindow))
		if !os.IsTimeout(err) || n < defaultWindow/2 || n > defaultWindow+maxChunk {
			t.Errorf("a cut link accepted %d bytes (%v), want about %d and no more", n, err, defaultWindow)
		}
		must(t, p.SetFaults(Faults{}))
		read(t, server, strings.Repeat("\x00", n))
	})
}

func TestScript_Run(t *testing.T) {
	withVirtualProxy(t, Faults{Down: Link{Delay: ms}}, func(t *testing.T, p *Proxy, _, _ net.Conn) {
		s, err := ParseScript(`
			at 4s lisbon up loss 30%     # runs after the next line: steps are sorted by time
			at 2s lisbon cut 5s
			at 3s * down delay 80ms 10s
			at 5s lisbon jitter 7ms
			at 9s lisbon heal`)
		must(t, err)
		start := time.Now()
		done := make(chan error)
		go func() { done <- s.Run(t.Context(), map[string]*Proxy{"lisbon": p}) }()
		for _, c := range []struct {
			at   time.Duration
			want Faults
		}{
			{1, Faults{Down: Link{Delay: ms}}},
			{2, Faults{Up: Link{Flow: Cut}, Down: Link{Delay: ms, Flow: Cut}}},
			{3, Faults{Up: Link{Flow: Cut}, Down: Link{Delay: 80 * ms, Flow: Cut}}},
			{4, Faults{Up: Link{Flow: Cut, Loss: 0.3}, Down: Link{Delay: 80 * ms, Flow: Cut}}},
			{6, Faults{Up: Link{Flow: Cut, Loss: 0.3, Jitter: 7 * ms}, Down: Link{Delay: 80 * ms, Flow: Cut, Jitter: 7 * ms}}},
			{7, Faults{Up: Link{Loss: 0.3, Jitter: 7 * ms}, Down: Link{Delay: 80 * ms, Jitter: 7 * ms}}},
			{9, Faults{}},
		} {
			time.Sleep(time.Until(start.Add(c.at*time.Second + ms)))
			if got := p.Faults(); got != c.want {
				t.Errorf("after %ds: %+v, want %+v", c.at, got, c.want)
			}
		}
		must(t, <-done)
		wantElapsed(t, start, 13*time.Second)
	})
}

func TestScript_RunEndsWithContext(t *testing.T) {
	withVirtualProxy(t, Faults{}, func(t *testing.T, p *Proxy, _, _ net.Conn) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s := Script{{At: 2 * time.Second, Link: "lisbon", Fault: "cut"}}
		if err := s.Run(ctx, map[string]*Proxy{"lisbon": p}); err != context.DeadlineExceeded || p.Faults() != (Faults{}) {
			t.Errorf("got %v and faults %+v, want DeadlineExceeded and no faults", err, p.Faults())
		}
	})
}

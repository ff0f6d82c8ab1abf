package faultnet

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A connPair is a client and a server that talk through a proxy over real sockets.
type connPair struct {
	proxy          *Proxy
	listener       net.Listener
	client, server *net.TCPConn
}

func openPair(t *testing.T, f Faults) *connPair {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	p, err := Open(Config{Target: l.Addr().String(), Seed: 1})
	must(t, err)
	t.Cleanup(func() { must(t, p.Close()) })
	conns := &connPair{proxy: p, listener: l}
	conns.client, conns.server = conns.connect(t)
	must(t, p.SetFaults(f))
	return conns
}

// connect makes one more connection through the proxy.
func (p *connPair) connect(t *testing.T) (client, server *net.TCPConn) {
	t.Helper()
	c, err := net.Dial("tcp", p.proxy.Addr())
	must(t, err)
	s, err := p.listener.Accept()
	must(t, err)
	for _, conn := range []net.Conn{c, s} {
		t.Cleanup(func() { conn.Close() })
		must(t, conn.SetDeadline(time.Now().Add(20*time.Second)))
	}
	return c.(*net.TCPConn), s.(*net.TCPConn)
}

func wantReset(t *testing.T, name string, c net.Conn) {
	t.Helper()
	if _, err := io.Copy(io.Discard, c); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("%s reads %v, want a reset", name, err)
	}
}

func wantDataThenEOF(t *testing.T, c net.Conn, want string) {
	t.Helper()
	if b, err := io.ReadAll(c); err != nil || string(b) != want {
		t.Errorf("read %q and %v, want %q and EOF", b, err, want)
	}
}

func TestProxy_HalfClose(t *testing.T) {
	p := openPair(t, Faults{})
	write(t, p.client, "question")
	must(t, p.client.CloseWrite())
	wantDataThenEOF(t, p.server, "question")
	write(t, p.server, "answer")
	must(t, p.server.Close())
	wantDataThenEOF(t, p.client, "answer")
}

func TestProxy_ForwardsResets(t *testing.T) {
	p := openPair(t, Faults{})
	must(t, p.server.SetLinger(0))
	must(t, p.server.Close())
	wantReset(t, "the client", p.client)
}

func TestProxy_ResetNow(t *testing.T) {
	p := openPair(t, Faults{})
	write(t, p.client, "before")
	read(t, p.server, "before")
	if n := p.proxy.Reset(); n != 1 {
		t.Errorf("reset %d connections, want 1", n)
	}
	wantReset(t, "the client", p.client)
	wantReset(t, "the server", p.server)
	client, server := p.connect(t)
	write(t, client, "again")
	read(t, server, "again")
}

func TestProxy_ResetAfterBytes(t *testing.T) {
	p := openPair(t, Faults{})
	write(t, p.client, "does not count")
	read(t, p.server, "does not count")
	must(t, p.proxy.SetFaults(Faults{Up: Link{End: Reset, EndAfterBytes: 1000}}))
	write(t, p.client, strings.Repeat("a", 999))
	read(t, p.server, strings.Repeat("a", 999))
	write(t, p.client, "bc")
	wantReset(t, "the client", p.client)
	wantReset(t, "the server", p.server)
	eventually(t, func() bool { return p.proxy.Counts().Resets == 1 })
}

func TestProxy_Truncate(t *testing.T) {
	p := openPair(t, Faults{Down: Link{End: Truncate, EndAfterBytes: 5}})
	write(t, p.server, "truncated here")
	wantDataThenEOF(t, p.client, "trunc")
	wantDataThenEOF(t, p.server, "")
	if c := p.proxy.Counts(); c.Truncated != 1 || c.Down.Bytes != 5 || c.Down.Discarded != 9 {
		t.Errorf("got counts %+v, want 1 truncation, 5 bytes forwarded and 9 discarded", c)
	}
}

// A black hole discards bytes without EOF or reset. The connection stays dead after the link is clear
// again, but a new connection works.
func TestProxy_BlackHole(t *testing.T) {
	p := openPair(t, Faults{Up: Link{Flow: BlackHole}, Down: Link{Flow: BlackHole}})
	write(t, p.client, "vanishes")
	write(t, p.server, "this too")
	eventually(t, func() bool { c := p.proxy.Counts(); return c.Up.Discarded == 8 && c.Down.Discarded == 8 })
	wantSilence(t, p.client, 20*ms)
	wantSilence(t, p.server, 20*ms)
	must(t, p.proxy.SetFaults(Faults{}))
	write(t, p.client, "for ever")
	eventually(t, func() bool { return p.proxy.Counts().Up.Discarded == 16 })
	must(t, p.client.Close())
	wantSilence(t, p.server, 20*ms)
	client, server := p.connect(t)
	write(t, client, "alive")
	read(t, server, "alive")
}

func TestProxy_HalfOpen(t *testing.T) {
	p := openPair(t, Faults{Up: Link{Flow: BlackHole}})
	write(t, p.client, "not heard")
	write(t, p.server, "heard")
	read(t, p.client, "heard")
	wantSilence(t, p.server, 20*ms)
}

// A client that connects during a cut reaches the target when the cut ends.
func TestProxy_DialsWhenClear(t *testing.T) {
	p := openPair(t, Faults{Down: Link{Flow: Cut}})
	c, err := net.Dial("tcp", p.proxy.Addr())
	must(t, err)
	defer c.Close()
	write(t, c, "early")
	must(t, p.listener.(*net.TCPListener).SetDeadline(time.Now().Add(20*ms)))
	if _, err := p.listener.Accept(); !os.IsTimeout(err) {
		t.Fatalf("the target was dialed during a cut: %v", err)
	}
	must(t, p.listener.(*net.TCPListener).SetDeadline(time.Time{}))
	must(t, p.proxy.SetFaults(Faults{}))
	s, err := p.listener.Accept()
	must(t, err)
	defer s.Close()
	read(t, s, "early")
}

func TestProxy_RefusedByTarget(t *testing.T) {
	p := openPair(t, Faults{})
	must(t, p.listener.Close())
	switch c, err := net.Dial("tcp", p.proxy.Addr()); {
	case err == nil:
		defer c.Close()
		must(t, c.SetDeadline(time.Now().Add(20*time.Second)))
		wantReset(t, "the client", c)
	case !errors.Is(err, syscall.ECONNRESET): // the reset may arrive before Dial returns
		t.Fatal(err)
	}
	if got := p.proxy.Counts().Refused; got != 1 {
		t.Errorf("got %d refused connections, want 1", got)
	}
}

// A sender on a cut link blocks after a bounded number of bytes, and all of them arrive once the link is
// clear.
func TestProxy_BackPressure(t *testing.T) {
	p := openPair(t, Faults{Up: Link{Flow: Cut}})
	must(t, p.client.SetWriteDeadline(time.Now().Add(200*ms)))
	sent, err := io.CopyN(p.client, zeros{}, 1<<30)
	if !os.IsTimeout(err) || sent > 64<<20 {
		t.Fatalf("a cut link accepted %d bytes (%v)", sent, err)
	}
	must(t, p.proxy.SetFaults(Faults{}))
	must(t, p.client.CloseWrite())
	if got, err := io.Copy(io.Discard, p.server); err != nil || got != sent {
		t.Errorf("%d of %d bytes arrived (%v)", got, sent, err)
	}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

// Close returns even while data is blocked or delayed, and leaves no connection open.
func TestProxy_CloseEndsAll(t *testing.T) {
	p := openPair(t, Faults{Up: Link{Flow: Cut}, Down: Link{Delay: time.Hour}})
	write(t, p.client, "held")
	write(t, p.server, "late")
	must(t, p.proxy.Close())
	if c := p.proxy.Counts(); c.Open != 0 {
		t.Errorf("%d connections are open after Close", c.Open)
	}
	if _, err := p.client.Read(make([]byte, 1)); err == nil {
		t.Error("the client's connection is alive after Close")
	}
	must(t, p.proxy.Close())
}

func TestProxy_RejectsInvalidFaults(t *testing.T) {
	p := openPair(t, Faults{Up: Link{Delay: ms}})
	for want, f := range map[string]Faults{
		"Loss is 1.5":  {Up: Link{Loss: 1.5}},
		"Rate is neg":  {Down: Link{Rate: -1}},
		"flow 3 or":    {Down: Link{Flow: 3}},
		"Delay is neg": {Down: Link{Delay: -1}},
	} {
		if err := p.proxy.SetFaults(f); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", f, err, want)
		}
	}
	if got := p.proxy.Faults(); got.Up.Delay != ms {
		t.Errorf("a failed SetFaults changed the faults to %+v", got)
	}
	if _, err := Open(Config{Network: "sctp", Target: "x"}); err == nil || !strings.Contains(err.Error(), "neither tcp nor udp") {
		t.Errorf("Open with network sctp: got %v, want an unsupported network error", err)
	}
}

// eventually polls until ok returns true. Real sockets cannot use virtual time.
func eventually(t *testing.T, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(ms)
	defer tick.Stop()
	for range 20_000 {
		if ok() {
			return
		}
		<-tick.C
	}
	t.Fatal("timed out waiting for the condition")
}

package simnet

import (
	"context"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestDial_Refused(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		o, p := n.Host("oslo", "o"), n.Host("pune", "p")
		wantRefused := func() {
			t.Helper()
			start := time.Now()
			_, err := o.Dial(t.Context(), "p:7000")
			wantErr(t, err, syscall.ECONNREFUSED)
			wantElapsed(t, start, 80*ms)
		}
		wantRefused()
		l := listen(t, p)
		dial(t, o, "p:7000")
		l.Close()
		wantErr(t, l.Close(), net.ErrClosed)
		wantRefused()
		listen(t, p)
		p.Crash()
		wantRefused()
	})
}

func TestDial_BadAddress(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		o := n.Host("oslo", "o")
		for _, address := range []string{"", "o", "o:", "o:0", "o:65536", "o:http", "nobody:7000"} {
			if _, err := o.Dial(t.Context(), address); err == nil {
				t.Errorf("Dial(%q) succeeded, want an error", address)
			}
		}
	})
}

func TestDial_Canceled(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		l := listen(t, n.Host("pune", "p"))
		go func() { _, _ = l.Accept() }()
		ctx, cancel := context.WithCancel(t.Context())
		start := time.Now()
		time.AfterFunc(50*ms, cancel)
		_, err := n.Host("oslo", "o").Dial(ctx, "p:7000")
		wantErr(t, err, context.Canceled)
		wantElapsed(t, start, 50*ms)
		if len(n.circuits) != 0 {
			t.Error("a canceled Dial left a circuit")
		}
	})
}

func TestDial_SynLost(t *testing.T) {
	runInVirtualTime(t, Config{Loss: 1}, func(t *testing.T, n *Network) {
		listen(t, n.Host("pune", "p"))
		start := time.Now()
		dial(t, n.Host("oslo", "o"), "p:7000")
		wantElapsed(t, start, 480*ms)
	})
}

func TestListen_Ports(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		o := n.Host("oslo", "o")
		listen(t, o)
		_, err := o.Listen("7000")
		wantErr(t, err, syscall.EADDRINUSE)
		if _, err := o.ListenPacket("7000"); err != nil {
			t.Errorf("ListenPacket on a port used by a stream listener: %v", err)
		}
		a, err := o.Listen("0")
		if err != nil {
			t.Fatal(err)
		}
		b, err := o.Listen("")
		if err != nil || a.Addr() == b.Addr() {
			t.Errorf("free ports %v and %v, %v", a.Addr(), b.Addr(), err)
		}
		for _, port := range []string{"-1", "65536", "http"} {
			if _, err := o.Listen(port); err == nil {
				t.Errorf("Listen(%q) succeeded, want an error", port)
			}
		}
	})
}

func TestListener_CloseResetsTheUnaccepted(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		l := listen(t, n.Host("pune", "p"))
		c := dial(t, n.Host("oslo", "o"), "p:7000")
		start := time.Now()
		l.Close()
		_, err := c.Read(make([]byte, 1))
		wantErr(t, err, syscall.ECONNRESET)
		wantElapsed(t, start, 40*ms)
	})
}

func TestListener_BacklogIsBounded(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		listen(t, n.Host("pune", "p"))
		o := n.Host("oslo", "o")
		for range backlog {
			dial(t, o, "p:7000")
		}
		_, err := o.Dial(t.Context(), "p:7000")
		wantErr(t, err, syscall.ECONNREFUSED)
	})
}

func TestCrash(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		client, server := connPair(t, n)
		p := n.Host("pune", "p")
		write(t, server, "sent before")
		time.Sleep(ms)
		start := time.Now()
		p.Crash()
		_, err := server.Read(make([]byte, 1))
		wantErr(t, err, net.ErrClosed)
		_, err = p.Listen("7001")
		wantErr(t, err, syscall.ENETDOWN)
		_, err = p.Dial(t.Context(), "o:7000")
		wantErr(t, err, syscall.ENETDOWN)
		wantElapsed(t, start, 0)
		read(t, client, "sent before")
		_, err = client.Read(make([]byte, 1))
		wantErr(t, err, syscall.ECONNRESET)
		wantElapsed(t, start, 40*ms)
		_, err = client.Write([]byte("x"))
		wantErr(t, err, syscall.ECONNRESET)
	})
}

func TestCrash_BehindACut(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		client, _ := connPair(t, n)
		must(t, n.Cut("oslo", "pune"))
		n.Host("pune", "p").Crash()
		must(t, client.SetReadDeadline(time.Now().Add(time.Hour)))
		_, err := client.Read(make([]byte, 1))
		wantErr(t, err, os.ErrDeadlineExceeded)
		must(t, client.SetReadDeadline(time.Time{}))
		start := time.Now()
		must(t, n.Heal("oslo", "pune"))
		_, err = client.Read(make([]byte, 1))
		wantErr(t, err, syscall.ECONNRESET)
		wantElapsed(t, start, 40*ms)
	})
}

// A cut drops a reset that is in flight, and it is resent after the heal.
func TestCrash_ResetDelayedByCut(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		client, _ := connPair(t, n)
		start := time.Now()
		n.Host("pune", "p").Crash()
		time.Sleep(20 * ms)
		must(t, n.CutOneWay("pune", "oslo"))
		time.Sleep(time.Second)
		must(t, n.Heal("pune", "oslo"))
		_, err := client.Read(make([]byte, 1))
		wantErr(t, err, syscall.ECONNRESET)
		wantElapsed(t, start, 1060*ms)
	})
}

func TestCrash_WhileDialing(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		o, p := n.Host("oslo", "o"), n.Host("pune", "p")
		listen(t, p)
		errs := make(chan error)
		go func() { _, err := o.Dial(t.Context(), "p:7000"); errs <- err }()
		time.Sleep(50 * ms)
		o.Crash()
		wantErr(t, <-errs, syscall.ENETDOWN)

		o = o.Revive()
		go func() { _, err := o.Dial(t.Context(), "p:7000"); errs <- err }()
		time.Sleep(50 * ms)
		p.Crash()
		wantErr(t, <-errs, syscall.ECONNREFUSED)
	})
}

func TestRevive(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		p := n.Host("pune", "p")
		if p.Name() != "p" || p.Site() != n.Matrix().Sites[1] {
			t.Errorf("%v: want p at pune", p)
		}
		if p.Revive() != p {
			t.Error("Revive replaced a running host")
		}
		listen(t, p)
		p.Crash()
		q := p.Revive()
		if q == p || q != n.Host("pune", "p") {
			t.Error("Revive did not register a new host under the same name")
		}
		l := listen(t, q)
		c := dial(t, n.Host("oslo", "o"), "p:7000")
		s, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		p.Crash()
		write(t, c, "the old host's crash is over")
		read(t, s, "the old host's crash is over")
	})
}

// A crash during heavy traffic leaks no circuits.
func TestCrash_Busy(t *testing.T) {
	runInVirtualTime(t, Config{Bandwidth: 10_000_000, Loss: 0.01, Jitter: 0.1}, func(t *testing.T, n *Network) {
		p := n.Host("pune", "p")
		l := listen(t, p)
		go func() {
			for {
				c, err := l.Accept()
				if err != nil {
					return
				}
				go func() {
					defer c.Close()
					_, _ = io.Copy(c, c)
				}()
			}
		}()
		for range 10 {
			c := dial(t, n.Host("oslo", "o"), "p:7000")
			go func() {
				defer c.Close()
				go func() { _, _ = c.Write(make([]byte, 4*windowSize)) }()
				_, _ = io.Copy(io.Discard, c)
			}()
		}
		time.Sleep(time.Second)
		p.Crash()
		time.Sleep(time.Second)
		synctest.Wait()
		if len(n.circuits) != 0 {
			t.Errorf("%d circuits left", len(n.circuits))
		}
	})
}

func TestResetConnections_LeavesHostUp(t *testing.T) {
	runInVirtualTime(t, Config{}, func(t *testing.T, n *Network) {
		client, server := connPair(t, n)
		p := n.Host("pune", "p")
		p.ResetConnections()
		_, err := server.Read(make([]byte, 1))
		wantErr(t, err, net.ErrClosed)
		_, err = client.Read(make([]byte, 1))
		wantErr(t, err, syscall.ECONNRESET)
		if _, err := p.Listen("7001"); err != nil {
			t.Error(err)
		}
	})
}

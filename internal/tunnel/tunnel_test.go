package tunnel_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
)

const syncAddr, masterURL = "hq:7400", "https://hq"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func serveTLS(t *testing.T, l net.Listener, h http.Handler) *httptest.Server {
	config := &http.Server{Handler: h, ReadTimeout: time.Minute, WriteTimeout: time.Minute, ErrorLog: log.New(io.Discard, "", 0)}
	s := &httptest.Server{Listener: l, Config: config}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

// serveEcho echoes the TLS connections to both ports.
func serveEcho(t *testing.T, port, web net.Listener) {
	l := tunnel.Listen(port, nil)
	config := serveTLS(t, web, l).TLS
	var wg sync.WaitGroup
	t.Cleanup(func() { l.Close(); wg.Wait() })
	wg.Go(func() {
		for raw, err := l.Accept(); err == nil; raw, err = l.Accept() {
			wg.Go(func() {
				defer raw.Close()
				defer context.AfterFunc(t.Context(), func() { raw.Close() })()
				c := tls.Server(raw, config)
				_, _ = io.Copy(c, c)
			})
		}
	})
}

func connect(t *testing.T, d *tunnel.Dialer, addr string) (*tls.Conn, error) {
	c, err := peer.Connect(t.Context(), d.Dial, addr, &tls.Config{InsecureSkipVerify: true}, 10*time.Second)
	if err == nil {
		t.Cleanup(func() { flow.Of(c).Close() })
	}
	return c, err
}

func echo(c net.Conn) error {
	sent, got := make([]byte, 20_000), make([]byte, 20_000)
	rand.Read(sent)
	_, writeErr := c.Write(sent)
	if _, err := io.ReadFull(c, got); !bytes.Equal(got, sent) {
		return errors.Join(errors.New("wrong echo"), writeErr, err)
	}
	return nil
}

// An office reaches a master through a firewall.
type office struct {
	*tunnel.Dialer
	hq                  *simnet.Host
	firewall            peer.DialFunc // answers for the sync port, unless it is nil
	portDials, webDials atomic.Int32
}

func inOffice(t *testing.T, test func(*testing.T, *office)) {
	t.Setenv("NO_PROXY", "*")
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(simnet.Config{})
		t.Cleanup(func() { network.Close() })
		o, branch := &office{hq: network.Host("Tokyo", "hq")}, network.Host("Tokyo", "branch")
		serveEcho(t, must(o.hq.Listen("7400")), must(o.hq.Listen("443")))
		o.Dialer = tunnel.NewDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			if addr != syncAddr {
				o.webDials.Add(1)
			} else if o.portDials.Add(1); o.firewall != nil {
				return o.firewall(ctx, addr)
			}
			return branch.Dial(ctx, addr)
		}, "", map[string]string{syncAddr: masterURL})
		test(t, o)
	})
}

func refuse(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }

func lackDNS(context.Context, string) (net.Conn, error) { return nil, &net.DNSError{IsNotFound: true} }

func drop(ctx context.Context, _ string) (net.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func acceptAndReset(context.Context, string) (net.Conn, error) {
	c, far := net.Pipe()
	return c, far.Close()
}

func acceptAndIgnore(context.Context, string) (net.Conn, error) {
	c, _ := net.Pipe()
	return c, nil
}

func TestDial_FallsBackAndReturns(t *testing.T) {
	for name, c := range map[string]struct {
		firewall peer.DialFunc
		within   time.Duration
	}{
		"refused": {refuse, time.Second}, "no DNS": {lackDNS, time.Second}, "dropped": {drop, 3 * time.Second},
		"reset": {acceptAndReset, time.Second}, "ignored": {acceptAndIgnore, 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inOffice(t, func(t *testing.T, o *office) {
				o.firewall = c.firewall
				start := time.Now()
				session := must(connect(t, o.Dialer, syncAddr))
				if took := time.Since(start); took > c.within || o.TunnelURL(syncAddr) != masterURL {
					t.Fatalf("connected through %q after %v", o.TunnelURL(syncAddr), took)
				}
				if must(connect(t, o.Dialer, syncAddr)); o.portDials.Load() != 1 {
					t.Error("the next connection tried the sync port again")
				}
				<-time.After(2 * time.Minute) // also beyond the HTTP server's timeouts
				if err := echo(session); err != nil {
					t.Fatal(err)
				}
				o.firewall = nil
				if err := echo(must(connect(t, o.Dialer, syncAddr))); err != nil || o.TunnelURL(syncAddr) != "" || echo(session) == nil {
					t.Errorf("a tunnel remains although the sync port is open, or the port fails: %v", err)
				}
			})
		})
	}
}

func TestDial_OneResetCostsNoTunnel(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		for i, firewall := range []peer.DialFunc{nil, acceptAndReset, nil, acceptAndReset} {
			o.firewall = firewall
			if _, err := connect(t, o.Dialer, syncAddr); (err == nil) != (firewall == nil) || o.webDials.Load() > 0 {
				t.Fatalf("connection %d: error %v after %d dials of the web port", i, err, o.webDials.Load())
			}
		}
		if must(connect(t, o.Dialer, syncAddr)); o.TunnelURL(syncAddr) == "" {
			t.Error("no tunnel after the second reset in a row")
		}
	})
}

func TestTunnel_HasTheErrorsOfASocket(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		for want, cause := range map[error]func(net.Conn){
			flow.ErrStalled:        func(net.Conn) {},
			os.ErrDeadlineExceeded: func(c net.Conn) { flow.Of(c).SetTimeout(0); _ = c.SetDeadline(time.Now().Add(time.Second)) },
			syscall.ECONNRESET:     func(net.Conn) { o.hq.ResetConnections() },
		} {
			c := must(connect(t, o.Dialer, masterURL))
			cause(c)
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	})
}

func wantAdvice(t *testing.T, d *tunnel.Dialer, addr, want string) {
	t.Helper()
	if _, err := connect(t, d, addr); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cr") {
		t.Errorf("got %v, want %q and no password", err, want)
	}
}

func TestDial_ErrorsNameTheFix(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		l := tunnel.Listen(must(o.hq.Listen("1")), nil)
		defer l.Close()
		serveTLS(t, must(o.hq.Listen("2")), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Del("Upgrade")
			l.ServeHTTP(w, r)
		}))
		serveTLS(t, must(o.hq.Listen("3")), http.RedirectHandler("https://elsewhere", http.StatusFound))
		wantAdvice(t, o.Dialer, "https://hq:2", "pass the Upgrade and Connection headers")
		wantAdvice(t, o.Dialer, "https://hq:3", "it is not a master; check the DNS record")
		wantAdvice(t, o.Dialer, "https://hq:4", "if this network needs a proxy, set HTTPS_PROXY")
		wantAdvice(t, tunnel.NewDialer(lackDNS, "", o.URLs()), syncAddr, "check the DNS record of hq")
		wantAdvice(t, tunnel.NewDialer(refuse, "ana:s3cret@proxy:3128", o.URLs()), syncAddr, "cannot reach the proxy proxy:3128")
		for _, proxy := range []string{"http://ana:s3cr#t@proxy", "http://s3cr:1/t@proxy", "socks5://ana:s3cret@proxy"} {
			wantAdvice(t, tunnel.NewDialer(refuse, proxy, o.URLs()), syncAddr, "percent-encoded")
		}
	})
}

func TestLearn_KeepsAnEarlierURLUntilTheNewOneWorks(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		o.firewall = refuse
		must(connect(t, o.Dialer, syncAddr))
		for _, renamed := range []string{"https://typo", "https://hq:443"} {
			current := map[string]string{syncAddr: renamed}
			o.Learn(current, syncAddr)
			_, err := connect(t, o.Dialer, syncAddr)
			o.Learn(current, syncAddr)
			if got := o.URLs(); maps.Equal(got, current) != (err == nil) || (got[masterURL] == masterURL) != (renamed == "https://typo") {
				t.Errorf("after the change to %s: URLs %v, error %v", renamed, got, err)
			}
		}
	})
}

func TestDial_LeavesASilentPortEarly(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		o.firewall = acceptAndIgnore
		start := time.Now()
		c := must(peer.Dial(t.Context(), o.Dial, syncAddr, &tls.Config{InsecureSkipVerify: true}))
		defer flow.Of(c).Close()
		if took := time.Since(start); took > 13*time.Second || echo(c) != nil {
			t.Errorf("connected after %v, or the tunnel fails", took)
		}
	})
}

func TestDial_KeepsThePortOnASlowLink(t *testing.T) {
	t.Setenv("NO_PROXY", "*")
	for _, queued := range []int{0, 9000} { // bytes ahead of the ClientHello
		synctest.Test(t, func(t *testing.T) {
			network := simnet.New(simnet.Config{Bandwidth: 300})
			t.Cleanup(func() { network.Close() })
			hq, branch := network.Host("London", "hq"), network.Host("Tokyo", "branch")
			serveEcho(t, must(hq.Listen("7400")), must(hq.Listen("443")))
			defer must(hq.Listen("9")).Close()
			other, dials := must(branch.Dial(t.Context(), "hq:9")), 0
			d := tunnel.NewDialer(func(ctx context.Context, addr string) (net.Conn, error) {
				c, err := branch.Dial(ctx, addr)
				if dials++; addr == syncAddr {
					must(other.Write(make([]byte, queued)))
				}
				return c, err
			}, "", map[string]string{syncAddr: masterURL})
			c := must(peer.Dial(t.Context(), d.Dial, syncAddr, &tls.Config{InsecureSkipVerify: true}))
			defer flow.Of(c).Close()
			if d.TunnelURL(syncAddr) != "" || (dials == 1) != (queued == 0) {
				t.Errorf("behind %d bytes: %d dials, tunnel %q", queued, dials, d.TunnelURL(syncAddr))
			}
		})
	}
}

func TestAccept_TunnelHasTheAddressOfItsRequest(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		l := tunnel.Listen(must(o.hq.Listen("1")), nil)
		defer l.Close()
		serveTLS(t, must(o.hq.Listen("2")), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.RemoteAddr = "192.0.2.1:5"
			l.ServeHTTP(w, r)
		}))
		client := must(o.Dial(t.Context(), "https://hq:2"))
		defer client.Close()
		must(tunnel.Check(t.Context(), client))
		c := must(l.Accept())
		defer c.Close()
		if from := c.RemoteAddr(); from.Network() != "tunnel" || from.String() != "192.0.2.1:5" {
			t.Errorf("got %s %s", from.Network(), from)
		}
	})
}

package tunnel

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
)

// maxClientMessage fits one packet. A master sees only whole messages, and must see progress at 2.4 kbit/s.
const maxClientMessage = 1400

// outerTLS returns the configuration of the outer layer. It verifies no certificate, so that sync survives a wrong
// clock, an expired or private certificate and a proxy that inspects TLS. The layer carries nothing secret, and the
// mutual TLS inside it authenticates the master.
func outerTLS(host string, sessions tls.ClientSessionCache) *tls.Config {
	return &tls.Config{
		ServerName:                  host,
		InsecureSkipVerify:          true,
		NextProtos:                  []string{"http/1.1"},
		CurvePreferences:            []tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384}, // ML-KEM would add 2 kB
		ClientSessionCache:          sessions,                                                // saves the certificate chain
		DynamicRecordSizingDisabled: true,
	}
}

// upgrade opens a WebSocket on t, and asks for the master with the sync address addr.
func upgrade(ctx context.Context, t *transport, master *url.URL, addr string) (*conn, error) {
	defer context.AfterFunc(ctx, func() { _ = t.Close() })()
	target := url.URL{Scheme: master.Scheme, Host: master.Host, Path: Path, RawQuery: url.Values{targetParameter: {addr}}.Encode()}
	client := &http.Client{
		Transport:     upgrader{t},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	ws, resp, err := websocket.Dial(ctx, target.String(), &websocket.DialOptions{HTTPClient: client})
	if err == nil {
		return newConn(ws, t, maxClientMessage), nil
	}
	if resp != nil {
		cause, fix := upgradeAdvice(resp.StatusCode)
		return nil, withFix(fmt.Errorf("%s responded with HTTP %d: %s", master, resp.StatusCode, cause), fix)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	return nil, withFix(err, "check that "+master.String()+" leads to a master, and that the firewall allows HTTPS to it")
}

func upgradeAdvice(status int) (cause, fix string) {
	switch {
	case status == http.StatusUpgradeRequired || status == http.StatusBadRequest || status == http.StatusSwitchingProtocols:
		return "a proxy does not forward WebSockets", "make it use HTTP/1.1 and pass the Upgrade and Connection headers for " + Path
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return "access is denied",
			"make every proxy allow WebSockets to " + Path + " without a sign-in, and check that the URL opens in a browser"
	case status == http.StatusTooManyRequests || status >= http.StatusInternalServerError:
		return "the master is busy or down", "check that it is running, and that its reverse proxy can reach it"
	}
	return "it is not a master", "check the DNS record of this name, and that a reverse proxy forwards " + Path
}

// An upgrader is an [http.RoundTripper] for one request on an open connection.
type upgrader struct{ conn net.Conn }

func (u upgrader) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := roundTrip(u.conn, req)
	if err == nil && resp.StatusCode == http.StatusSwitchingProtocols {
		resp.Body = u.conn
	}
	return resp, err
}

// minIdleTime is the shortest silence after which a proxy is a likely cause of a closed connection.
const minIdleTime = time.Second

// An idleReporter adds advice to the error of a tunnel that is closed while it is idle.
type idleReporter struct {
	*conn
	activeAt atomic.Pointer[time.Time]
}

func (c *idleReporter) Write(p []byte) (int, error) {
	c.activeAt.Store(new(time.Now()))
	return c.conn.Write(p)
}

func (c *idleReporter) Read(p []byte) (int, error) {
	n, err := c.conn.Read(p)
	if last := c.activeAt.Swap(new(time.Now())); last != nil && errors.Is(err, io.EOF) && time.Since(*last) >= minIdleTime {
		const format = "the HTTPS connection was closed after %v without traffic (%w); " +
			"if this repeats, raise the idle timeout of the proxy to 60 seconds"
		err = fmt.Errorf(format, time.Since(*last).Round(time.Second), err)
	}
	return n, err
}

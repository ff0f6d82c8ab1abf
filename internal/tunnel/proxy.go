package tunnel

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/net/http/httpproxy"

	"github.com/tradepost-crm/tradepost/internal/peer"
)

// A ProxyError is a failure to get a connection from a proxy. It never contains the credentials.
type ProxyError struct{ error }

func (e ProxyError) Unwrap() error { return e.error }

// ParseProxy parses the URL of an HTTP or HTTPS proxy. The default scheme is http. The error does not quote the
// text, which may contain a password.
func ParseProxy(text string) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	// An unescaped password can end the authority early, which turns its start into the host.
	if err != nil || u.Hostname() == "" || strings.Trim(u.Path, "/")+u.RawQuery+u.Fragment != "" || defaultPorts[u.Scheme] == "" {
		return nil, errors.New("the proxy must be http://HOST:PORT or http://USER:PASSWORD@HOST:PORT, " +
			"with special characters percent-encoded, such as %40 for @")
	}
	return u, nil
}

// EnvironmentProxy returns HTTPS_PROXY, unless NO_PROXY excludes masterURL or its host is a loopback address.
func EnvironmentProxy(masterURL string) string {
	env := httpproxy.FromEnvironment()
	proxy := env.HTTPSProxy
	env.HTTPSProxy = "proxy.invalid" // httpproxy would silently ignore a malformed one
	if u, err := url.Parse(masterURL); err == nil {
		if chosen, _ := env.ProxyFunc()(u); chosen != nil { // fails only for http URLs in CGI programs
			return proxy
		}
	}
	return ""
}

var defaultPorts = map[string]string{"http": "80", "https": "443"}

func hostPort(u *url.URL) string {
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPorts[u.Scheme]))
}

// dialProxy connects to addr with CONNECT (RFC 9110, 9.3.6). The proxy resolves the name.
func (d *Dialer) dialProxy(ctx context.Context, proxyURL, addr string) (net.Conn, error) {
	proxy, err := ParseProxy(proxyURL)
	if err != nil {
		return nil, withFix(err, "correct "+d.ProxySetting)
	}
	ctx, cancel := context.WithTimeout(ctx, peer.Timeout)
	defer cancel()
	socket, err := d.dial(ctx, hostPort(proxy))
	if err != nil {
		return nil, withFix(fmt.Errorf("cannot reach the proxy %s (%w)", proxy.Host, err),
			"check that it is running, or correct its address in "+d.ProxySetting)
	}
	c := socket
	if proxy.Scheme == "https" { // this certificate is verified, because the proxy receives a password
		c = &transport{Conn: tls.Client(socket, &tls.Config{ServerName: proxy.Hostname()}), socket: socket}
	}
	req := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: addr}, Host: addr, Header: http.Header{}}
	if proxy.User != nil {
		password, _ := proxy.User.Password()
		credentials := base64.StdEncoding.EncodeToString([]byte(proxy.User.Username() + ":" + password))
		req.Header.Set("Proxy-Authorization", "Basic "+credentials)
	}
	stop := context.AfterFunc(ctx, func() { socket.Close() })
	resp, err := roundTrip(c, req)
	if !stop() {
		err = ctx.Err()
	}
	if err == nil && resp.StatusCode/100 == 2 {
		return c, nil
	}
	socket.Close()
	if err != nil {
		return nil, withFix(fmt.Errorf("the proxy %s did not respond (%w)", proxy.Host, err),
			"check that it is an HTTP proxy, and can reach "+addr)
	}
	return nil, d.proxyRefusal(resp.StatusCode, proxy, addr)
}

func (d *Dialer) proxyRefusal(status int, proxy *url.URL, addr string) error {
	cause, fix := "it cannot reach "+addr, "check the DNS record of that name, and that the master is running"
	needsLogin := status == http.StatusProxyAuthRequired || status == http.StatusUnauthorized // tinyproxy sends both
	switch {
	case needsLogin && proxy.User == nil:
		cause = "it needs a user name and password"
		fix = fmt.Sprintf("put %s://USER:PASSWORD@%s in %s", proxy.Scheme, proxy.Host, d.ProxySetting)
	case needsLogin:
		cause = "it rejected the user name or password, or does not accept Basic authentication"
		fix = "correct the user name and password in " + d.ProxySetting
	case status < http.StatusInternalServerError:
		cause, fix = "it refused the connection", "ask its administrator to allow CONNECT to "+addr
	}
	return withFix(fmt.Errorf("the proxy %s responded with HTTP %d: %s", proxy.Host, status, cause), fix)
}

// maxHeaderBytes limits a response's header.
const maxHeaderBytes = 32 << 10

// roundTrip sends a request, and returns the response without its body. It may consume bytes after the header. There
// are none after a success, because a TLS server waits for its client.
func roundTrip(c net.Conn, req *http.Request) (*http.Response, error) {
	req.Header.Set("User-Agent", "tradepost")
	if err := req.Write(c); err != nil {
		return nil, err
	}
	resp, err := http.ReadResponse(bufio.NewReader(io.LimitReader(c, maxHeaderBytes)), req)
	if err == nil {
		resp.Body = http.NoBody
	}
	return resp, err
}

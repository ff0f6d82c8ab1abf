package httpapi

import (
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

// Cookie names. cookieChallenge identifies a pending authentication step, such as a passkey challenge.
const (
	cookieSession   = "session"
	cookieChallenge = "challenge"
)

// isLocalHTTP reports whether r is a plain HTTP request to a loopback host name or address. For all other
// requests, cookies require TLS.
func isLocalHTTP(r *http.Request) bool {
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	loopback := err == nil && ip.IsLoopback() || host == "localhost" || strings.HasSuffix(host, ".localhost")
	return loopback && r.TLS == nil && r.Header.Get("X-Forwarded-Proto") != "https"
}

// cookies reads and writes the cookies of one node.
type cookies struct {
	suffix string // see Config.CookieSuffix
}

// fullName returns the name of a cookie at this node. Browsers share cookies among all ports of
// a host, so nodes that used the same name would overwrite each other's sessions.
func (cs cookies) fullName(r *http.Request, name string) string {
	name += cs.suffix
	if isLocalHTTP(r) {
		return name
	}
	return "__Host-" + name
}

// set stores secret in a cookie that lasts until the browser closes. An empty secret deletes the
// cookie.
func (cs cookies) set(w http.ResponseWriter, r *http.Request, name, secret string) {
	c := http.Cookie{Name: cs.fullName(r, name), Value: secret, Path: "/", Secure: !isLocalHTTP(r), HttpOnly: true, SameSite: http.SameSiteLaxMode}
	if secret == "" {
		c.MaxAge = -1
	}
	http.SetCookie(w, &c)
}

func (cs cookies) get(r *http.Request, name string) string {
	if len(r.Header["Cookie"]) == 0 { // saves building the name
		return ""
	}
	c, err := r.Cookie(cs.fullName(r, name))
	if err != nil {
		return ""
	}
	return c.Value
}

// clientInfo describes the browser. Its origin is the node's URL, so that passkeys and redirects do not depend on the
// Host header. Loopback is the exception: it has several names, and passkeys work only for localhost.
func clientInfo(x *exchange) identity.Client {
	origin := x.call.App.Env().URL()
	if origin == "" || nodeurl.IsLoopback(origin) {
		if origin = "https://" + x.r.Host; isLocalHTTP(x.r) {
			origin = "http://" + x.r.Host
		}
	}
	return identity.Client{Address: clientIP(x.r), UserAgent: x.r.UserAgent(), Origin: origin}
}

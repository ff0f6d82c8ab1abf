package httpapi

import (
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/tradepost-crm/tradepost/app/identity"
)

// Names of the cookies: of the session, and of what was begun, as a passkey's challenge.
const (
	cookieSession = "session"
	cookieBegun   = "begun"
)

// local reports whether a browser on this machine asks without TLS. Everywhere else cookies are
// for TLS alone.
func local(r *http.Request) bool {
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	loopback := err == nil && ip.IsLoopback() || host == "localhost" || strings.HasSuffix(host, ".localhost")
	return loopback && r.TLS == nil && r.Header.Get("X-Forwarded-Proto") != "https"
}

func cookieName(r *http.Request, name string) string {
	if local(r) {
		return name
	}
	return "__Host-" + name
}

// setCookie gives the browser a secret for as long as it runs, or takes it away if it is "".
func setCookie(w http.ResponseWriter, r *http.Request, name, secret string) {
	c := http.Cookie{Name: cookieName(r, name), Value: secret, Path: "/", Secure: !local(r), HttpOnly: true, SameSite: http.SameSiteLaxMode}
	if secret == "" {
		c.MaxAge = -1
	}
	http.SetCookie(w, &c)
}

func cookie(r *http.Request, name string) string {
	c, err := r.Cookie(cookieName(r, name))
	if err != nil {
		return ""
	}
	return c.Value
}

func visitorOf(r *http.Request) identity.Visitor {
	scheme := "https://"
	if local(r) {
		scheme = "http://"
	}
	return identity.Visitor{Address: addressOf(r), Agent: r.UserAgent(), Origin: scheme + r.Host}
}

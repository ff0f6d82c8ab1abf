package httpapi

import (
	"crypto/subtle"
	"net/http"
	"net/netip"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
)

// DemoSignInPath is the path of a demo sign-in link. The query parameter "key" holds the secret.
const DemoSignInPath = "/demo/signin"

// demoWAN is the state of the web app's switches for the branch's link. A request may omit one.
type demoWAN struct {
	Online    *bool `json:"online"`
	Satellite *bool `json:"satellite"`
}

func (s *Server) demoRoutes() []route {
	d := s.cfg.Demo
	if d == nil {
		return nil
	}
	routes := []route{webPage("GET "+DemoSignInPath, app.AuditSignIn, s.signInDemo),
		newRoute("POST /demo/call", "", staff, app.AuditAction, handleCall(s.phone.Simulate), "")}
	controls := demoControls{d}
	if d.SetOnline != nil {
		routes = append(routes,
			newRoute("GET /demo/wan", "", staff, app.AuditDenials, handle(controls.showWAN), "", whileLocked),
			newRoute("PUT /demo/wan", "", staff, app.AuditAction, handleNoResult(controls.setWAN), "", whileLocked))
	}
	if d.MailCatcher != "" {
		routes = append(routes, newRoute("GET /demo/mail", "", staff, app.AuditDenials, handleStream(controls.openMailCatcher), ""))
	}
	for i, r := range routes {
		routes[i].serve = func(x *exchange) error {
			if err := requireLoopback(x.r); err != nil {
				return err
			}
			if r.allow != anyone && !x.demo {
				const message = "this requires a demo session; open a sign-in link that tradepost dev printed"
				return &crm.Error{Code: crm.CodeForbidden, Item: r.path, Message: message}
			}
			return r.serve(x)
		}
	}
	return routes
}

// requireLoopback refuses requests from other machines, including those that a proxy forwards. It
// also checks the Host header, which defeats DNS rebinding.
func requireLoopback(r *http.Request) error {
	peer, err := netip.ParseAddr(clientIP(r))
	if err != nil || !peer.IsLoopback() || !isLocalHTTP(r) || r.Header.Get("X-Forwarded-For") != "" || r.Header.Get("Forwarded") != "" {
		const message = "the demo accepts this request only from the machine it runs on; " +
			"open the link there, exactly as printed"
		return &crm.Error{Code: crm.CodeForbidden, Item: r.URL.Path, Message: message}
	}
	return nil
}

// signInDemo signs in the user that the link belongs to, and redirects to the home page.
func (s *Server) signInDemo(x *exchange, r *http.Request) error {
	key := []byte(r.URL.Query().Get("key"))
	for secret, user := range s.cfg.Demo.Users {
		if subtle.ConstantTimeCompare(key, []byte(secret)) != 1 {
			continue
		}
		result, err := s.cfg.Accounts.Authenticator.SignInDemo(x.ctx(), clientInfo(x), user)
		if err := s.completeSignIn(x, result, err); err != nil {
			return err
		}
		return redirectToApp(x, r)
	}
	const message = "this sign-in link is not valid; " +
		"the links change each time the demo starts, so use one that the running demo printed"
	return &crm.Error{Code: crm.CodeUnauthorized, Item: "key", Message: message}
}

// isDemoSession reports whether a session with the given sign-in method came from a link of this demo.
func (s *Server) isDemoSession(method string) bool {
	return s.cfg.Demo != nil && method == identity.MethodDemo
}

// demoControls serves the switches and links that the web app shows in a demo.
type demoControls struct{ *config.Demo }

func (d demoControls) openMailCatcher(x *exchange, _ app.None) error {
	http.Redirect(x, x.r, d.MailCatcher, http.StatusFound)
	return nil
}

func (d demoControls) showWAN(*exchange, app.None) (demoWAN, error) {
	return demoWAN{Online: new(d.Online()), Satellite: new(d.Satellite())}, nil
}

func (d demoControls) setWAN(_ *exchange, in demoWAN) error {
	if in.Satellite != nil {
		if err := d.SetSatellite(*in.Satellite); err != nil || in.Online == nil {
			return err
		}
	}
	if in.Online == nil {
		return app.Invalid("online", "must be true or false")
	}
	return d.SetOnline(*in.Online)
}

package httpapi

import (
	"encoding/json"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// signInRoutes are how people sign in and look after what they do that with.
func (s *Server) signInRoutes() []route {
	return []route{
		{method: "POST", path: "/api/v1/session", open: true, handle: s.ofGate(s.signIn)},
		{method: "POST", path: "/api/v1/session/passkey", open: true, handle: s.ofGate(s.beginPasskey)},
		{method: "GET", path: "/api/v1/session", proves: true, mends: true, handle: s.showSession},
		{method: "DELETE", path: "/api/v1/session", proves: true, mends: true, handle: s.signOut},
		{method: "POST", path: "/api/v1/session/confirm", proves: true, mends: true, handle: s.confirm},
		{method: "GET", path: "/api/v1/sessions", handle: s.listSessions},
		{method: "DELETE", path: "/api/v1/sessions/{id}", handle: s.endSession},
		{method: "GET", path: "/api/v1/sign-ins", whole: true, handle: s.ofGate(s.listSignIns)},
		{method: "GET", path: "/api/v1/credentials", proves: true, handle: s.listCredentials},
		{method: "POST", path: "/api/v1/credentials", proves: true, handle: s.addCredential},
		{method: "POST", path: "/api/v1/credentials/begin", proves: true, handle: s.beginCredential},
		{method: "DELETE", path: "/api/v1/credentials/{id}", handle: s.dropCredential},
		{method: "POST", path: "/api/v1/user/{id}/password", whole: true, handle: s.ofGate(s.givePassword)},
		{method: "POST", path: "/api/v1/user/{id}/invitation", whole: true, handle: s.ofGate(s.invite)},
		{method: "POST", path: "/api/v1/user/{id}/sign-out", whole: true, handle: s.ofGate(s.signOutUser)},
	}
}

// ofGate refuses what needs a Gate where there is none.
func (s *Server) ofGate(h handler) handler {
	if s.cfg.Gate == nil {
		return func(http.ResponseWriter, *http.Request, Caller) error {
			return elsewhere("sign in", "a node where people work")
		}
	}
	return h
}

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

func sessionText(x auth.Session, current string) api.SessionText {
	t := api.SessionText{ID: x.ID, Actor: x.Actor, Way: x.Way, Address: x.Address, Agent: x.Agent, Made: x.Made, Seen: x.Seen, Current: x.ID == current}
	if !x.Confirmed.IsZero() {
		t.Confirmed = &x.Confirmed
	}
	return t
}

// readProof reads what somebody shows of himself.
func readProof(w http.ResponseWriter, r *http.Request, more shape) (identity.Proof, error) {
	p := identity.Proof{Begun: cookie(r, cookieBegun)}
	var passkey json.RawMessage
	s := shape{"email": &p.Email, "password": &p.Password, "code": &p.Code, "passkey": &passkey}
	for name, into := range more {
		s[name] = into
	}
	err := readShape(w, r, s)
	p.Passkey = passkey
	return p, err
}

// signIn answers POST /api/v1/session: e-mail address and password, and a code if the account has
// one; the answer of a passkey; or an invitation and a new password.
func (s *Server) signIn(w http.ResponseWriter, r *http.Request, _ Caller) error {
	var invitation string
	p, err := readProof(w, r, shape{"invitation": &invitation})
	if err != nil {
		return err
	}
	var in identity.Entered
	if invitation != "" {
		in, err = s.cfg.Gate.Accept(r.Context(), visitorOf(r), invitation, p.Password, p.Code)
	} else {
		in, err = s.cfg.Gate.Enter(r.Context(), visitorOf(r), p)
	}
	if err := s.entered(w, r, in, err); err != nil {
		return err
	}
	return writeJSON(w, http.StatusCreated, sessionText(in.Session, in.Session.ID))
}

// entered gives the browser its session, when it is on record who has come in. If nobody has, the
// record says whose account it was about.
func (s *Server) entered(w http.ResponseWriter, r *http.Request, in identity.Entered, err error) error {
	look := &w.(*recorder).look
	if !in.ID.IsZero() {
		look.entry.Records = append(look.entry.Records, in.ID)
	}
	if err != nil {
		return err
	}
	if err := look.recognise(in.Email); err != nil {
		_, _ = s.cfg.Gate.Leave(in.Session.ID) // nobody has its secret
		return err
	}
	if old := cookie(r, cookieSession); old != "" {
		if _, before, _, err := s.cfg.Gate.Who(r.Context(), old, false); err == nil && before.ID != in.Session.ID {
			if _, err := s.cfg.Gate.Leave(before.ID); err != nil {
				return err
			}
		}
	}
	setCookie(w, r, cookieSession, in.Secret)
	if cookie(r, cookieBegun) != "" {
		setCookie(w, r, cookieBegun, "")
	}
	return nil
}

// beginPasskey answers POST /api/v1/session/passkey with what the browser asks a passkey.
func (s *Server) beginPasskey(w http.ResponseWriter, r *http.Request, _ Caller) error {
	options, secret, err := s.cfg.Gate.BeginPasskey(visitorOf(r))
	if err != nil {
		return err
	}
	setCookie(w, r, cookieBegun, secret)
	return writeJSON(w, http.StatusOK, options)
}

// session returns the caller's session.
func (s *Server) session(c Caller) (auth.Session, crm.RecordID, error) {
	if c.Session != "" {
		for _, x := range s.cfg.Gate.Sessions(crm.RecordID{}) {
			if x.ID == c.Session {
				user, err := crm.ParseRecordID(x.User)
				return x, user, err
			}
		}
	}
	return auth.Session{}, crm.RecordID{}, &crm.Error{Code: crm.CodeForbidden, Item: "session", Message: "this is for people who are signed in: a token cannot prove who uses it"}
}

// showSession answers GET /api/v1/session.
func (s *Server) showSession(w http.ResponseWriter, r *http.Request, c Caller) error {
	x, _, err := s.session(c)
	if err != nil {
		return err
	}
	text := sessionText(x, c.Session)
	text.Owes = string(c.owes)
	if _, err := s.readAs(r.Context(), c.Actor, crm.Demand{Level: crm.Local}, func(rd *store.Reader) (err error) { text.May, err = powersOf(rd); return err }); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, text)
}

// powersOf says what of an administrator's work is for whom the Reader is.
func powersOf(rd *store.Reader) (out []string, err error) {
	if !rd.Limited() {
		out = append(out, "administer")
	}
	for _, power := range []struct {
		name string
		may  func() (bool, error)
	}{
		{"audit", func() (bool, error) { return mayAudit(rd) }},
		{"approve", func() (bool, error) {
			return rd.May(access.Edit, &crm.Record{Entity: crm.EntityEmergency, Territory: crm.HeadOffice})
		}},
		{"erase", func() (bool, error) { return mayErase(rd) }},
	} {
		ok, err := power.may()
		if err != nil {
			return nil, err
		}
		if ok {
			out = append(out, power.name)
		}
	}
	return out, nil
}

// signOut answers DELETE /api/v1/session.
func (s *Server) signOut(w http.ResponseWriter, r *http.Request, c Caller) error {
	x, _, err := s.session(c)
	if err == nil {
		_, err = s.cfg.Gate.Leave(x.ID)
	}
	if err != nil {
		return err
	}
	setCookie(w, r, cookieSession, "")
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// confirm answers POST /api/v1/session/confirm: a fresh proof of who the session's user is.
func (s *Server) confirm(w http.ResponseWriter, r *http.Request, c Caller) error {
	x, _, err := s.session(c)
	if err != nil {
		return err
	}
	p, err := readProof(w, r, nil)
	if err != nil {
		return err
	}
	in, err := s.cfg.Gate.Confirm(r.Context(), visitorOf(r), x, p)
	if err != nil {
		return err
	}
	setCookie(w, r, cookieSession, in.Secret)
	return writeJSON(w, http.StatusOK, sessionText(in.Session, in.Session.ID))
}

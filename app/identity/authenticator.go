package identity

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/nodeclock"
	"github.com/tradepost-crm/tradepost/store"
)

// Error codes in addition to those of package crm.
const (
	CodeSecondFactor    crm.Code = "second_factor_required" // the password is correct, but a TOTP code is also required
	CodeTooManyAttempts crm.Code = "too_many_attempts"      // too many failed attempts; the client must wait
)

// A Node is the part of a node that an Authenticator uses.
type Node interface {
	Read(ctx context.Context, consistency crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error)
	Commit(ctx context.Context, req crm.Request) (crm.Receipt, error)
}

// Config configures an Authenticator.
type Config struct {
	Node      Node
	Sessions  *auth.Sessions
	Branch    string          // the node's site if it is a replica; "" at a master, where every user may sign in
	Keys      *keyring.Keeper // decrypts the keys of authenticator apps
	Domain    string          // parent domain of all nodes, used as the passkey relying party ID; "": the host name of the request
	Providers []*Provider     // OpenID providers

	// Unlock receives each correct password before the second factor is checked, which needs Keys. It may be nil.
	Unlock func(ctx context.Context, user User, password string)

	Passwords *auth.Passwords      // required
	Registry  *prometheus.Registry // nil: no metrics
	Now       func() time.Time
	Clock     *nodeclock.Clock // the source of Now, which may be an estimate; may be nil
}

// An Authenticator signs users in to one node.
type Authenticator struct {
	cfg      Config
	flows    pendingFlows
	attempts *prometheus.CounterVec // by method and outcome

	addressThrottle, accountThrottle, flowStartThrottle, resetThrottle auth.Throttle

	mu sync.Mutex
	// lastCounters prevents replay. It holds the last accepted passkey signature count per
	// credential (1 for a used recovery code).
	lastCounters map[crm.RecordID]int64
	usedSteps    map[crm.RecordID][]int64 // the latest accepted TOTP time steps per credential
}

// New returns an Authenticator.
func New(cfg Config) *Authenticator {
	a := &Authenticator{cfg: cfg, lastCounters: map[crm.RecordID]int64{}, usedSteps: map[crm.RecordID][]int64{},
		attempts:          meter.Counters("sign_ins_total", "Sign-in and reauthentication attempts.", "method", "outcome"),
		addressThrottle:   auth.Throttle{Burst: 30, Every: 10 * time.Second},
		accountThrottle:   auth.Throttle{Burst: 5, Every: 15 * time.Second},
		resetThrottle:     auth.Throttle{Burst: 3, Every: 15 * time.Minute},
		flowStartThrottle: auth.Throttle{Burst: 60, Every: time.Second},
	}
	if cfg.Registry != nil {
		a.attempts.WithLabelValues("password", string(crm.CodeUnauthorized)) // export the series at zero before the first failure; see meter.InitSeries
		cfg.Registry.MustRegister(a.attempts)
	}
	return a
}

// A Client describes where a request comes from.
type Client struct {
	Address   string // IP address
	UserAgent string // the browser's user agent
	Origin    string // origin of the page, such as https://lisbon.example.com
}

// host returns the origin's host name without the port.
func (client Client) host() string {
	_, host, _ := strings.Cut(client.Origin, "://")
	if i := strings.LastIndexByte(host, ':'); i > strings.LastIndexByte(host, ']') {
		host = host[:i]
	}
	return host
}

// A Login holds the credentials presented in a sign-in attempt. Either Passkey or Password is set.
type Login struct {
	Email, Password string
	Code            string    // TOTP code or recovery code
	DeviceTime      time.Time // the time on the user's device; may be zero
	Passkey         []byte    // the browser's JSON response to the BeginPasskeySignIn challenge
	FlowSecret      string    // the secret returned by BeginPasskeySignIn
}

// A User is an active user with their credentials.
type User struct {
	ID          crm.RecordID
	Email, Name string
	Credentials []Credential

	site             string // name of the user's own site; "" if they have none
	generation       crm.Generation
	mfaRequiredSince time.Time // when the user's role began to require MFA; zero if it does not
}

// credentialsOfKind returns the user's credentials of one kind.
func (u *User) credentialsOfKind(kind string) (out []Credential) {
	for _, c := range u.Credentials {
		if c.Kind == kind {
			out = append(out, c)
		}
	}
	return out
}

// passwordHash returns the hash of the user's newest password, or "".
func (u *User) passwordHash() string {
	if stored := u.credentialsOfKind("password"); len(stored) > 0 {
		return stored[len(stored)-1].secret
	}
	return ""
}

// A SignInResult is a signed-in user with their session.
type SignInResult struct {
	User
	Secret  string // session secret for the cookie
	Session auth.Session
}

var errBadCredentials = &crm.Error{
	Code:    crm.CodeUnauthorized,
	Item:    "sign in",
	Message: "incorrect email address, password or code; if you work at another site, sign in there or at head office",
}

// SignIn verifies the credentials and creates a session. Even on failure, the result identifies the user
// if they are known.
func (a *Authenticator) SignIn(ctx context.Context, client Client, login Login) (SignInResult, error) {
	usr, method, err := a.authenticate(ctx, client, login, crm.RecordID{})
	if err != nil {
		return SignInResult{User: usr}, err
	}
	return a.startSession(ctx, client, usr, method, a.cfg.Now())
}

// startSession creates a session for an authenticated user, if they may sign in at this node.
func (a *Authenticator) startSession(ctx context.Context, client Client, usr User, method string, authenticatedAt time.Time) (result SignInResult, err error) {
	result.User = usr
	if err := a.checkSite(ctx, usr.ID); err != nil {
		return result, err
	}
	session := auth.Session{
		User:            usr.ID.String(),
		Actor:           usr.Email,
		Method:          method,
		Address:         client.Address,
		UserAgent:       strings.ToValidUTF8(client.UserAgent, ""),
		AuthenticatedAt: authenticatedAt.UTC(),
		Generation:      usr.generation.Sessions(),
	}
	result.Secret, result.Session, err = a.cfg.Sessions.Begin(session, a.cfg.Now())
	return result, err
}

// Reauthenticate verifies the credentials of a session's user again and records that in the session.
func (a *Authenticator) Reauthenticate(ctx context.Context, client Client, s auth.Session, login Login) (SignInResult, error) {
	user, err := crm.ParseRecordID(s.User)
	if err != nil {
		return SignInResult{}, err
	}
	usr, method, err := a.authenticate(ctx, client, login, user)
	if err != nil {
		return SignInResult{User: usr}, err
	}
	if slices.Contains(singleFactorMethods, method) { // do not downgrade the session to a single factor
		method = s.Method
	}
	result, err := a.MarkAuthenticated(s, method)
	result.User = usr
	return result, err
}

// authenticate verifies the credentials and returns the user and the sign-in method. If user is not zero,
// the credentials must belong to that user.
func (a *Authenticator) authenticate(ctx context.Context, client Client, login Login, user crm.RecordID) (usr User, method string, err error) {
	method = "password"
	if login.Passkey != nil {
		method = "passkey"
	}
	defer func() { a.countAttempt(method, err) }()
	if err := checkThrottle(&a.addressThrottle, Subnet(client.Address), a.cfg.Now()); err != nil {
		return usr, method, err
	}
	if login.Passkey != nil {
		if usr, err = a.verifyPasskey(ctx, client, login); err == nil && !user.IsZero() && usr.ID != user {
			err = errBadCredentials
		}
	} else {
		usr, method, err = a.verifyPassword(ctx, client, login, user)
	}
	if err == nil {
		a.addressThrottle.Refund(Subnet(client.Address), a.cfg.Now())
	}
	return usr, method, err
}

func (a *Authenticator) verifyPassword(ctx context.Context, client Client, login Login, user crm.RecordID) (usr User, method string, err error) {
	method = "password"
	found, err := a.findUser(ctx, login.Email, user)
	if err != nil {
		return usr, method, err
	}
	account := crm.FoldCase(cmp.Or(found.Email, login.Email))
	// Always throttle the pair of account and IP subnet. Throttle the account as a whole only if the user has
	// no session from this IP address, so that an attacker who guesses passwords elsewhere cannot lock the
	// user out.
	keys := []string{account + " " + Subnet(client.Address)}
	if !a.hasSessionFrom(found, client) {
		keys = append(keys, account)
	}
	for _, key := range keys {
		if err := checkThrottle(&a.accountThrottle, key, a.cfg.Now()); err != nil {
			return found, method, err
		}
	}
	ok, needsRehash, err := a.cfg.Passwords.Check(ctx, login.Password, found.passwordHash())
	if err != nil {
		return found, method, err
	}
	if !ok {
		return found, method, errBadCredentials
	}
	if a.cfg.Unlock != nil {
		a.cfg.Unlock(ctx, found, login.Password)
	}
	if len(found.credentialsOfKind("totp")) > 0 {
		method = "password+code"
		if err := a.checkSecondFactor(ctx, found, login.Code, login.DeviceTime); err != nil {
			return found, method, err
		}
	}
	for _, key := range keys {
		a.accountThrottle.Reset(key)
	}
	if needsRehash { // rehash the password; if the write fails, the next sign-in retries it
		_ = a.rehashPassword(ctx, found, login.Password)
	}
	return found, method, nil
}

// hasSessionFrom reports whether the user has a session on this node from the client's address.
func (a *Authenticator) hasSessionFrom(usr User, client Client) bool {
	for _, s := range a.cfg.Sessions.List(a.cfg.Now()) {
		if s.User == usr.ID.String() && s.Address == client.Address {
			return true
		}
	}
	return false
}

func checkThrottle(t *auth.Throttle, key string, now time.Time) error {
	if wait := t.Take(key, now); wait > 0 {
		seconds := int(wait.Seconds()) + 1
		message := fmt.Sprintf("too many failed attempts: wait %d seconds and try again, or use a passkey", seconds)
		return &crm.Error{Code: CodeTooManyAttempts, Item: "sign in", Message: message}
	}
	return nil
}

// advanceCounter reports whether counter is higher than the last value accepted for the credential, and
// stores it if so.
func (a *Authenticator) advanceCounter(id crm.RecordID, counter int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if counter <= a.lastCounters[id] {
		return false
	}
	a.lastCounters[id] = counter
	return true
}

// checkTOTP is like [auth.TOTP.Check]. While the node estimates the time, it also tries the system clock, and deviceTime if
// that is later than the estimate. A code that matches deviceTime moves a branch's estimate there. Only an admin
// moves a master's, because it decides what retention deletes.
func (a *Authenticator) checkTOTP(key auth.TOTP, code string, deviceTime time.Time) (step int64) {
	if step = key.Check(code, a.cfg.Now()); step != 0 || a.cfg.Clock == nil {
		return step
	}
	now := a.cfg.Clock.State()
	if step = key.Check(code, now.System); step != 0 || !now.Estimated() || deviceTime.Before(now.Time) {
		return step
	}
	if step = key.Check(code, deviceTime); step != 0 && a.cfg.Branch != "" {
		a.cfg.Clock.Forward(deviceTime, false)
	}
	return step
}

// useTOTPStep reports whether a time step is unused, and records it if so. A step also blocks those just before it.
// It does not block all earlier ones, because the clock may have been far ahead.
func (a *Authenticator) useTOTPStep(id crm.RecordID, step int64) bool {
	const maxBlockedSteps, maxRemembered = 10, 1000
	a.mu.Lock()
	defer a.mu.Unlock()
	used := a.usedSteps[id]
	if slices.ContainsFunc(used, func(s int64) bool { return step <= s && s-step <= maxBlockedSteps }) {
		return false
	}
	a.usedSteps[id] = append(used[max(0, len(used)-maxRemembered):], step)
	return true
}

// resetCounter forgets the last value accepted for the credential.
func (a *Authenticator) resetCounter(id crm.RecordID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.lastCounters, id)
}

func (a *Authenticator) countAttempt(method string, err error) {
	outcome := "success"
	if err != nil {
		outcome = string(crm.CodeOf(err))
	}
	a.attempts.WithLabelValues(method, outcome).Inc()
}

// LookupSession returns the user, the session and the pending MFA step for a session secret. active is
// true for user activity and false for background requests. The error explains why there is no valid
// session.
func (a *Authenticator) LookupSession(ctx context.Context, secret string, active bool) (User, auth.Session, PendingMFA, error) {
	s, err := a.cfg.Sessions.Find(secret, active, a.cfg.Now())
	if err != nil {
		return User{}, s, "", err
	}
	usr, err := a.sessionUser(ctx, s)
	if err == nil && usr.ID.IsZero() {
		_, err = a.cfg.Sessions.End(func(x auth.Session) bool { return x.ID == s.ID }, a.cfg.Now())
		const message = "you were signed out on all devices, " +
			"or your account was deactivated or moved to another site: sign in again"
		err = cmp.Or(err, error(&auth.Error{Code: auth.CodeSessionUnknown, Msg: message}))
	}
	if err != nil {
		return usr, s, "", err
	}
	pending, err := a.pendingMFA(ctx, usr, s)
	return usr, s, pending, err
}

// sessionUser returns the user of a session, or the zero User if the session has been revoked or the user
// may no longer sign in at this node.
func (a *Authenticator) sessionUser(ctx context.Context, s auth.Session) (usr User, err error) {
	user, err := crm.ParseRecordID(s.User)
	if err != nil {
		return usr, err
	}
	err = a.read(ctx, func(rd *store.Reader) error {
		ok, err := a.maySignIn(rd, user)
		if ok {
			usr, err = activeUser(rd, user)
		}
		return err
	})
	if usr.generation.Sessions() != s.Generation {
		return User{}, err
	}
	return usr, err
}

// EndSession ends the session with that ID and returns the number of sessions ended.
func (a *Authenticator) EndSession(id string) (int, error) {
	return a.cfg.Sessions.End(func(s auth.Session) bool { return s.ID == id }, a.cfg.Now())
}

// Sessions returns a user's sessions on this node, or all sessions if user is zero.
func (a *Authenticator) Sessions(user crm.RecordID) []auth.Session {
	out := []auth.Session{}
	for _, s := range a.cfg.Sessions.List(a.cfg.Now()) {
		if user.IsZero() || s.User == user.String() {
			out = append(out, s)
		}
	}
	return out
}

// LastAuthenticated returns when the user with that email address last authenticated on this node. It
// returns zero if they have not done so after since, or have not completed the MFA that their role
// requires.
func (a *Authenticator) LastAuthenticated(ctx context.Context, email string, since time.Time) (last time.Time, err error) {
	for _, s := range a.cfg.Sessions.AuthenticatedSince(email, since, a.cfg.Now()) {
		usr, err := a.sessionUser(ctx, s)
		if err != nil {
			return last, err
		}
		if !strings.EqualFold(usr.Email, email) { // the session is revoked, or the user's email address has changed
			continue
		}
		pending, err := a.pendingMFA(ctx, usr, s)
		if err != nil {
			return last, err
		}
		if pending == MFASatisfied && s.AuthenticatedAt.After(last) {
			last = s.AuthenticatedAt
		}
	}
	return last, nil
}

// TokenGeneration returns the current token generation of the user with that email address. Only tokens of that
// generation are valid. It changes with every revocation, and when the address is reassigned to another user. It
// is "" if no active user has the address. The error has code forbidden if the user may not sign in at this node, and so
// may not have a token for it either.
func (a *Authenticator) TokenGeneration(ctx context.Context, email string) (string, error) {
	var usr User
	err := a.read(ctx, func(rd *store.Reader) (err error) {
		if usr, err = userByEmail(rd, email); usr.ID.IsZero() || err != nil {
			return err
		}
		if ok, err := a.maySignIn(rd, usr.ID); ok || err != nil {
			return err
		}
		return &crm.Error{Code: crm.CodeForbidden, Item: email, Message: "this user may not sign in at " + a.cfg.Branch +
			": use the user's own site or a master, or ask head office to add this site with `tradepost user edit --signin-sites`"}
	})
	if usr.ID.IsZero() {
		return "", err
	}
	return usr.ID.String() + " " + usr.generation.Sessions(), err
}

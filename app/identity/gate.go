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
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/store"
)

// The codes this package adds to those of package crm.
const (
	CodeSecondFactor crm.Code = "second_factor_required" // the password is right, and the account asks for a code of the telephone too
	CodeTooMany      crm.Code = "too_many_attempts"      // somebody guesses; the next try has to wait
)

// A Node is what a Gate needs of the node.
type Node interface {
	Read(ctx context.Context, d crm.Demand, fn func(*store.Reader) error) (crm.Freshness, error)
	Commit(ctx context.Context, req crm.Request) (crm.Receipt, error)
}

// Config says whom a Gate lets in where.
type Config struct {
	Node      Node
	Sessions  *auth.Sessions
	Domain    string      // parent domain of all nodes, for which passkeys are made; "": that by which this one is asked
	Providers []*Provider // of OpenID

	Passwords *auth.Passwords      // nil: auth.NewPasswords()
	Registry  *prometheus.Registry // nil: nothing is counted
	Now       func() time.Time
}

// A Gate is the way into one node.
type Gate struct {
	cfg       Config
	passwords *auth.Passwords
	begun     begun
	tries     *prometheus.CounterVec // way, outcome

	addresses, accounts, begins auth.Throttle

	mu   sync.Mutex
	used map[crm.RecordID]int64 // what number each credential's last proof had, so that none is used twice
}

// New returns a Gate.
func New(cfg Config) *Gate {
	g := &Gate{cfg: cfg, passwords: cmp.Or(cfg.Passwords, auth.NewPasswords()), used: map[crm.RecordID]int64{},
		tries:     meter.Counters("sign_ins_total", "Tries to sign in or to confirm who one is.", "way", "outcome"),
		addresses: auth.Throttle{Burst: 30, Every: 10 * time.Second},
		accounts:  auth.Throttle{Burst: 5, Every: 15 * time.Second},
		begins:    auth.Throttle{Burst: 60, Every: time.Second},
	}
	if cfg.Registry != nil {
		g.tries.WithLabelValues("password", string(crm.CodeUnauthorized)) // see meter.Known
		cfg.Registry.MustRegister(g.tries)
	}
	return g
}

// A Visitor is where somebody asks from.
type Visitor struct {
	Address string // IP address
	Agent   string // name of the browser
	Origin  string // of the page, as this node is called there: https://lisbon.example.com
}

// host returns the name in the origin, without port.
func (v Visitor) host() string {
	_, host, _ := strings.Cut(v.Origin, "://")
	if i := strings.LastIndexByte(host, ':'); i > strings.LastIndexByte(host, ']') {
		host = host[:i]
	}
	return host
}

// A Proof is what somebody shows. One of Passkey, Invitation and Password is set.
type Proof struct {
	Email, Password string
	Code            string // of the telephone, or a recovery code
	Passkey         []byte // what the browser has answered to BeginPasskey, as JSON
	Begun           string // what BeginPasskey gave
}

// A Person is a user and how he proves who he is.
type Person struct {
	ID          crm.RecordID
	Email, Name string
	SignedOut   time.Time // everywhere; sessions of before are void
	Credentials []Credential

	made   time.Time // his record
	strict time.Time // since when his role demands two proofs; zero: it does not
}

// of returns the person's credentials of a kind.
func (p *Person) of(kind string) (out []Credential) {
	for _, c := range p.Credentials {
		if c.Kind == kind {
			out = append(out, c)
		}
	}
	return out
}

// An Entered is a person who was let in.
type Entered struct {
	Person
	Secret  string // of the session: for the cookie
	Session auth.Session
}

var errWrong = &crm.Error{Code: crm.CodeUnauthorized, Item: "sign in", Message: "the e-mail address, the password or the code is wrong"}

// Enter makes a session of who proves that he is a user. Whom an attempt was about is in the
// result also if it fails, as far as that is known.
func (g *Gate) Enter(ctx context.Context, v Visitor, p Proof) (Entered, error) {
	who, way, err := g.prove(ctx, v, p, crm.RecordID{})
	if err != nil {
		return Entered{Person: who}, err
	}
	return g.admit(v, who, way, g.cfg.Now())
}

// admit makes the session.
func (g *Gate) admit(v Visitor, who Person, way string, confirmed time.Time) (e Entered, err error) {
	e.Person = who
	e.Secret, e.Session, err = g.cfg.Sessions.Begin(auth.Session{User: who.ID.String(), Actor: who.Email, Way: way, Address: v.Address, Agent: strings.ToValidUTF8(v.Agent, ""),
		Confirmed: confirmed.UTC(), SignedOut: who.SignedOut}, g.cfg.Now())
	return e, err
}

// Confirm notes in a session that its user has proved anew who he is.
func (g *Gate) Confirm(ctx context.Context, v Visitor, s auth.Session, p Proof) (Entered, error) {
	user, err := crm.ParseRecordID(s.User)
	if err != nil {
		return Entered{}, err
	}
	who, way, err := g.prove(ctx, v, p, user)
	if err != nil {
		return Entered{Person: who}, err
	}
	if slices.Contains(single, way) { // he has not proved less than before
		way = s.Way
	}
	e, err := g.Settle(s, way)
	e.Person = who
	return e, err
}

// prove returns who has shown the proof, and by which way. If user is given, it must be him.
func (g *Gate) prove(ctx context.Context, v Visitor, p Proof, user crm.RecordID) (who Person, way string, err error) {
	way = "password"
	if p.Passkey != nil {
		way = "passkey"
	}
	defer func() { g.count(way, err) }()
	if err := throttled(&g.addresses, Block(v.Address), g.cfg.Now()); err != nil {
		return who, way, err
	}
	if p.Passkey != nil {
		if who, err = g.provePasskey(ctx, v, p); err == nil && !user.IsZero() && who.ID != user {
			err = errWrong
		}
	} else {
		who, way, err = g.provePassword(ctx, v, p, user)
	}
	if err == nil {
		g.addresses.Return(Block(v.Address), g.cfg.Now())
	}
	return who, way, err
}

func (g *Gate) provePassword(ctx context.Context, v Visitor, p Proof, user crm.RecordID) (who Person, way string, err error) {
	way = "password"
	found, err := g.find(ctx, p.Email, user)
	if err != nil {
		return who, way, err
	}
	account := crm.FoldText(cmp.Or(found.Email, p.Email))
	// A stranger who guesses uses up the tries of his own address, not those of the user.
	keys := []string{account + " " + Block(v.Address)}
	if !g.knows(found, v) {
		keys = append(keys, account)
	}
	for _, key := range keys {
		if err := throttled(&g.accounts, key, g.cfg.Now()); err != nil {
			return found, way, err
		}
	}
	hash, old := "", found.of("password")
	if len(old) > 0 {
		hash = old[len(old)-1].secret
	}
	ok, weak, err := g.passwords.Check(ctx, p.Password, hash)
	if err != nil {
		return found, way, err
	}
	if !ok {
		return found, way, errWrong
	}
	if len(found.of("totp")) > 0 {
		way = "password+code"
		if err := g.checkCode(ctx, found, p.Code); err != nil {
			return found, way, err
		}
	}
	for _, key := range keys {
		g.accounts.Forget(key)
	}
	if weak { // where nothing may be written now, the next time will do
		_ = g.storePassword(ctx, found.Email, &found, p.Password, false)
	}
	return found, way, nil
}

// knows reports whether the person was let in here from that address lately.
func (g *Gate) knows(who Person, v Visitor) bool {
	for _, s := range g.cfg.Sessions.List(g.cfg.Now()) {
		if s.User == who.ID.String() && s.Address == v.Address {
			return true
		}
	}
	return false
}

func throttled(t *auth.Throttle, key string, now time.Time) error {
	if wait := t.Take(key, now); wait > 0 {
		return &crm.Error{Code: CodeTooMany, Item: "sign in", Message: fmt.Sprintf("there were too many wrong tries: wait %d seconds and try again, or use a passkey", int(wait.Seconds())+1)}
	}
	return nil
}

// once reports whether the number is higher than that of the last proof with the credential, and
// remembers it.
func (g *Gate) once(id crm.RecordID, number int64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if number <= g.used[id] {
		return false
	}
	g.used[id] = number
	return true
}

func (g *Gate) count(way string, err error) {
	outcome := "in"
	if err != nil {
		outcome = string(crm.CodeOf(err))
	}
	g.tries.WithLabelValues(way, outcome).Inc()
}

// Who returns the session of a secret, its user, who has done something or only listens, and what he owes. The error
// says why there is none.
func (g *Gate) Who(ctx context.Context, secret string, done bool) (Person, auth.Session, Debt, error) {
	s, err := g.cfg.Sessions.Find(secret, done, g.cfg.Now())
	if err != nil {
		return Person{}, s, "", err
	}
	who, err := g.holder(ctx, s)
	if err == nil && who.ID.IsZero() {
		_, err = g.cfg.Sessions.End(func(x auth.Session) bool { return x.ID == s.ID }, g.cfg.Now())
		err = cmp.Or(err, error(&auth.Error{Code: auth.CodeSessionUnknown, Msg: "you were signed out everywhere, or your account was closed: sign in again"}))
	}
	if err != nil {
		return who, s, "", err
	}
	debt, err := g.owes(ctx, who, s)
	return who, s, debt, err
}

// holder returns the user of a session, nobody if the session is void.
func (g *Gate) holder(ctx context.Context, s auth.Session) (who Person, err error) {
	user, err := crm.ParseRecordID(s.User)
	if err != nil {
		return who, err
	}
	err = g.read(ctx, func(rd *store.Reader) (err error) { who, err = personOf(rd, user); return err })
	if !who.SignedOut.Equal(s.SignedOut) {
		return Person{}, err
	}
	return who, err
}

// Leave ends a session.
func (g *Gate) Leave(id string) (int, error) {
	return g.cfg.Sessions.End(func(s auth.Session) bool { return s.ID == id }, g.cfg.Now())
}

// Sessions returns the sessions of a user at this node, or of all.
func (g *Gate) Sessions(user crm.RecordID) []auth.Session {
	out := []auth.Session{}
	for _, s := range g.cfg.Sessions.List(g.cfg.Now()) {
		if user.IsZero() || s.User == user.String() {
			out = append(out, s)
		}
	}
	return out
}

// Proved returns when the user with the e-mail address last proved at this node who he is, zero if he has
// not done so since then, or not as far as his role demands.
func (g *Gate) Proved(ctx context.Context, email string, since time.Time) (last time.Time, err error) {
	for _, s := range g.cfg.Sessions.Proved(email, since, g.cfg.Now()) {
		who, err := g.holder(ctx, s)
		if err != nil {
			return last, err
		}
		if !strings.EqualFold(who.Email, email) { // it is void, or he has another address now
			continue
		}
		debt, err := g.owes(ctx, who, s)
		if err != nil {
			return last, err
		}
		if debt == OwesNothing && s.Confirmed.After(last) {
			last = s.Confirmed
		}
	}
	return last, nil
}

// SignedOut returns when the user with the e-mail address was last signed out everywhere, or else
// when his record was made: what was given out before is void, or was somebody else's with his address.
func (g *Gate) SignedOut(ctx context.Context, email string) (time.Time, error) {
	var who Person
	err := g.read(ctx, func(rd *store.Reader) (err error) { who, err = lookUp(rd, email); return err })
	if who.made.After(who.SignedOut) {
		return who.made, err
	}
	return who.SignedOut, err
}

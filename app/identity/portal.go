package identity

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/store"
)

// How long a link lets a customer in.
const (
	WelcomeFor = 3 * 24 * time.Hour // that of an invitation
	LinkFor    = 15 * time.Minute   // one that he has asked for
	maxLinks   = 5                  // that wait at once
	maxNamed   = 5                  // customers with one e-mail address who are written to
)

// PortalConfig says which customers a Portal lets in.
type PortalConfig struct {
	Node     Node
	Sessions *auth.Sessions // of customers alone
	Keys     *auth.CustomerKeys

	Passwords *auth.Passwords      // nil: auth.NewPasswords()
	Registry  *prometheus.Registry // nil: nothing is counted
	Now       func() time.Time
}

// A Portal is the way for customers into one node. A customer is a contact that may use it. His sessions
// are none of a [Gate], and how he gets in is known to the node where he was invited, and to no other.
type Portal struct {
	cfg       PortalConfig
	passwords *auth.Passwords
	tries     *prometheus.CounterVec // way, outcome

	addresses, accounts, asks, letters auth.Throttle
}

// NewPortal returns a Portal.
func NewPortal(cfg PortalConfig) *Portal {
	p := &Portal{cfg: cfg, passwords: cmp.Or(cfg.Passwords, auth.NewPasswords()),
		tries:     meter.Counters("portal_sign_ins_total", "Tries of customers to sign in.", "way", "outcome"),
		addresses: auth.Throttle{Burst: 30, Every: 10 * time.Second},
		accounts:  auth.Throttle{Burst: 5, Every: 15 * time.Second},
		asks:      auth.Throttle{Burst: 10, Every: time.Minute},
		letters:   auth.Throttle{Burst: 3, Every: 5 * time.Minute},
	}
	if cfg.Registry != nil {
		cfg.Registry.MustRegister(p.tries)
	}
	return p
}

// A Customer is a contact who may use the portal.
type Customer struct {
	ID       crm.RecordID
	Email    string
	Name     string // with that of the account, if he has one
	Language string // that he wants to be written to in; "": unknown
}

// A Key lets a customer in once.
type Key struct {
	Customer
	Secret string
	Until  time.Time
}

var errNoCustomer = &auth.Error{Code: auth.CodeSessionUnknown, Msg: "you are not signed in here, or not any more: sign in"}

// customerOf returns who the record is, nobody if he may not use the portal.
func customerOf(rd *store.Reader, e *crm.Entity, r *crm.Record) (c Customer, err error) {
	value := func(name string) crm.Value {
		if f := e.Field(name); f != nil {
			return r.Value(f.ID)
		}
		return crm.Value{}
	}
	if r == nil || r.Deleted || !value("portal").Bool() || value("email").Str() == "" {
		return c, nil
	}
	c = Customer{ID: r.ID, Email: value("email").Str(), Name: e.TitleOf(r), Language: value("locale").Str()}
	if at := value("account"); !at.IsNull() {
		account, err := rd.Title(rd.Schema().Entity("account").ID, at.Link())
		if err != nil {
			return c, err
		}
		if account != "" {
			c.Name += " (" + account + ")"
		}
	}
	return c, nil
}

func (p *Portal) read(ctx context.Context, fn func(rd *store.Reader, contacts *crm.Entity) error) error {
	_, err := p.cfg.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		e := rd.Schema().Entity("contact")
		if e == nil || e.Field("portal") == nil {
			return &crm.Error{Code: crm.CodeUnavailable, Item: "portal", Message: "not every node knows yet how customers sign in: upgrade them all"}
		}
		return fn(rd, e)
	})
	return err
}

// with returns the customer with the id, nobody if there is none here.
func (p *Portal) with(ctx context.Context, id crm.RecordID) (c Customer, err error) {
	err = p.read(ctx, func(rd *store.Reader, e *crm.Entity) error {
		r, err := rd.Record(e.ID, id)
		if r == nil || err != nil {
			return err
		}
		c, err = customerOf(rd, e, r)
		return err
	})
	return c, err
}

// called returns the customers with the e-mail address, a few at most.
func (p *Portal) called(ctx context.Context, email string) (out []Customer, err error) {
	err = p.read(ctx, func(rd *store.Reader, e *crm.Entity) error {
		for r, err := range rd.Having(e, e.Field("email"), crm.EmailValue(email)) {
			if err != nil {
				return err
			}
			c, err := customerOf(rd, e, r)
			if err != nil {
				return err
			}
			if !c.ID.IsZero() && crm.FoldText(c.Email) == crm.FoldText(email) {
				out = append(out, c)
			}
			if len(out) == maxNamed {
				break
			}
		}
		return nil
	})
	return out, err
}

// Invite returns a key for a contact who may use the portal.
func (p *Portal) Invite(ctx context.Context, contact crm.RecordID) (Key, error) {
	c, err := p.with(ctx, contact)
	if err != nil {
		return Key{}, err
	}
	if c.ID.IsZero() {
		return Key{}, &crm.Error{Code: crm.CodeInvalid, Item: contact.String(), Message: "only a contact with an e-mail address who may use the portal can be invited"}
	}
	return p.cut(c, WelcomeFor)
}

// cut makes a key.
func (p *Portal) cut(c Customer, good time.Duration) (Key, error) {
	now, secret := p.cfg.Now().UTC(), rand.Text()
	k := Key{Customer: c, Secret: strings.ReplaceAll(c.ID.String(), "-", "") + secret, Until: now.Add(good).Truncate(time.Second)}
	return k, p.cfg.Keys.Change(c.ID.String(), func(at *auth.CustomerKey) error {
		at.For(c.Email)
		maps.DeleteFunc(at.Links, func(_ string, until time.Time) bool { return !now.Before(until) })
		for len(at.Links) >= maxLinks { // the one that ends first
			delete(at.Links, slices.MinFunc(slices.Collect(maps.Keys(at.Links)), func(a, b string) int { return at.Links[a].Compare(at.Links[b]) }))
		}
		at.Links[hashSecret(secret)] = k.Until
		return nil
	})
}

// Admits reports whether somebody may ask for a link from that address now.
func (p *Portal) Admits(v Visitor) error { return throttled(&p.asks, Block(v.Address), p.cfg.Now()) }

// Ask returns a key for each customer with the e-mail address: none for a stranger, nor for whom too
// many were asked for. What it takes tells the two apart, so whoever asks must not wait for it.
func (p *Portal) Ask(ctx context.Context, email string) (out []Key, err error) {
	found, err := p.called(ctx, email)
	if err != nil || len(found) == 0 || p.letters.Take(crm.FoldText(email), p.cfg.Now()) > 0 {
		return nil, err
	}
	for _, c := range found {
		k, err := p.cut(c, LinkFor)
		if err != nil {
			return out, err
		}
		out = append(out, k)
	}
	return out, nil
}

// An Admitted is a customer who was let in.
type Admitted struct {
	Customer
	Secret  string // of the session: for the cookie
	Session auth.Session
}

// Open lets in who has a key, which is void then.
func (p *Portal) Open(ctx context.Context, v Visitor, secret string) (a Admitted, err error) {
	defer func() { p.count("link", err) }()
	if err := throttled(&p.addresses, Block(v.Address), p.cfg.Now()); err != nil {
		return a, err
	}
	worn := &crm.Error{Code: crm.CodeUnauthorized, Item: "link", Message: "this link was used, or is too old: ask for a new one"}
	const digits = 32
	if len(secret) <= digits {
		return a, worn
	}
	id, wrong := crm.ParseRecordID(secret[:8] + "-" + secret[8:12] + "-" + secret[12:16] + "-" + secret[16:20] + "-" + secret[20:digits])
	if wrong != nil {
		return a, worn
	}
	if a.Customer, err = p.with(ctx, id); err != nil || a.ID.IsZero() {
		return Admitted{}, orElse(err, worn)
	}
	if k, err := p.cfg.Keys.Get(id.String()); err != nil || len(k.Links) == 0 { // strangers make no files
		return Admitted{}, orElse(err, worn)
	}
	err = p.cfg.Keys.Change(id.String(), func(at *auth.CustomerKey) error {
		until, ok := at.Links[hashSecret(secret[digits:])]
		if !ok || !p.cfg.Now().Before(until) || at.Email != a.Email {
			return worn
		}
		delete(at.Links, hashSecret(secret[digits:]))
		return nil
	})
	if err != nil {
		return Admitted{Customer: a.Customer}, err
	}
	p.addresses.Return(Block(v.Address), p.cfg.Now())
	return p.admit(v, a.Customer, "link")
}

func orElse(err error, other *crm.Error) error {
	if err != nil {
		return err
	}
	return other
}

// Enter lets in who knows the e-mail address and the password of a customer. Of several with one address
// it is who has set his last.
func (p *Portal) Enter(ctx context.Context, v Visitor, email, password string) (a Admitted, err error) {
	defer func() { p.count("password", err) }()
	now := p.cfg.Now()
	here, account := Block(v.Address), crm.FoldText(email)
	if err := throttled(&p.addresses, here, now); err != nil {
		return a, err
	}
	if err := throttled(&p.accounts, account, now); err != nil { // a link lets in all the same
		return a, err
	}
	found, err := p.called(ctx, email)
	if err != nil {
		return a, err
	}
	var key auth.CustomerKey
	for _, c := range found {
		k, err := p.cfg.Keys.Get(c.ID.String())
		if err != nil {
			return a, err
		}
		if k.Password != "" && k.Email == c.Email && !k.Set.Before(key.Set) {
			a.Customer, key = c, k
		}
	}
	ok, _, err := p.passwords.Check(ctx, password, key.Password)
	if err != nil {
		return a, err
	}
	if !ok {
		return a, &crm.Error{Code: crm.CodeUnauthorized, Item: "sign in", Message: "the e-mail address or the password is wrong"}
	}
	p.addresses.Return(here, p.cfg.Now())
	p.accounts.Forget(account)
	return p.admit(v, a.Customer, "password")
}

func (p *Portal) admit(v Visitor, c Customer, way string) (a Admitted, err error) {
	a.Customer = c
	a.Secret, a.Session, err = p.cfg.Sessions.Begin(auth.Session{User: c.ID.String(), Actor: c.Email, Way: way, Address: v.Address,
		Agent: strings.ToValidUTF8(v.Agent, ""), Confirmed: p.cfg.Now().UTC()}, p.cfg.Now())
	return a, err
}

// SetPassword gives a customer who is signed in another password, and signs him out everywhere else.
func (p *Portal) SetPassword(ctx context.Context, s auth.Session, password string) error {
	id, err := crm.ParseRecordID(s.User)
	if err != nil {
		return err
	}
	c, err := p.with(ctx, id)
	if err != nil || c.ID.IsZero() {
		return orElse(err, &crm.Error{Code: crm.CodeNotFound, Item: s.User, Message: "there is no such customer any more"})
	}
	if err := auth.CheckPassword(password, c.Name, c.Email); err != nil {
		return err
	}
	hash, err := p.passwords.Hash(ctx, password)
	if err != nil {
		return err
	}
	if err := p.cfg.Keys.Change(s.User, func(at *auth.CustomerKey) error {
		at.Email, at.Password, at.Set, at.Links = c.Email, hash, p.cfg.Now().UTC(), nil
		return nil
	}); err != nil {
		return err
	}
	_, err = p.cfg.Sessions.End(func(x auth.Session) bool { return x.User == s.User && x.ID != s.ID }, p.cfg.Now())
	return err
}

// Who returns the customer of a session, who has done something or only listens. The error says why
// there is none: a contact that was deleted or merged, or may not use the portal any more, is out at once.
func (p *Portal) Who(ctx context.Context, secret string, done bool) (Customer, auth.Session, error) {
	s, err := p.cfg.Sessions.Find(secret, done, p.cfg.Now())
	if err != nil {
		return Customer{}, s, err
	}
	id, err := crm.ParseRecordID(s.User)
	if err != nil {
		return Customer{}, s, err
	}
	c, err := p.with(ctx, id)
	if err == nil && c.ID.IsZero() {
		if err = p.Forget(s.User); err == nil {
			err = errNoCustomer
		}
	}
	if err == nil && c.Email != s.Actor { // an address that was mended may have let in a stranger
		if err = p.Leave(s.ID); err == nil {
			err = errNoCustomer
		}
	}
	return c, s, err
}

// Forget takes away all by which somebody got in.
func (p *Portal) Forget(id string) error {
	if _, err := p.cfg.Sessions.End(func(s auth.Session) bool { return s.User == id }, p.cfg.Now()); err != nil {
		return err
	}
	return p.cfg.Keys.Drop(id)
}

// Leave ends a session.
func (p *Portal) Leave(id string) error {
	_, err := p.cfg.Sessions.End(func(s auth.Session) bool { return s.ID == id }, p.cfg.Now())
	return err
}

// Sweep forgets who is no customer any more.
func (p *Portal) Sweep(ctx context.Context) error {
	ids, err := p.cfg.Keys.Customers()
	if err != nil {
		return err
	}
	for _, text := range ids {
		var c Customer
		if id, wrong := crm.ParseRecordID(text); wrong == nil {
			if c, err = p.with(ctx, id); err != nil {
				return err
			}
		}
		if c.ID.IsZero() {
			if err := p.Forget(text); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *Portal) count(way string, err error) {
	outcome := "in"
	if err != nil {
		outcome = string(crm.CodeOf(err))
	}
	p.tries.WithLabelValues(way, outcome).Inc()
}

package identity

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/store"
)

// Limits on portal sign-in links.
const (
	PortalInvitationTTL  = 3 * 24 * time.Hour // lifetime of an invitation link
	LinkTTL              = 15 * time.Minute   // lifetime of a link that the customer requested
	maxUnusedLinks       = 5                  // unused links per customer
	maxCustomersPerEmail = 5                  // customers with the same email address who receive a link
)

// PortalConfig configures a Portal.
type PortalConfig struct {
	Node     Node
	Sessions *auth.Sessions // separate from the sessions of users
	Keys     *auth.CustomerKeys

	Passwords *auth.Passwords      // required
	Registry  *prometheus.Registry // nil: no metrics
	Now       func() time.Time
}

// A Portal signs customers in to one node. A customer is a contact with portal access. Customer sessions
// are separate from those of an [Authenticator], and customer credentials are stored only on the node that
// issued the invitation.
type Portal struct {
	cfg      PortalConfig
	attempts *prometheus.CounterVec // by method and outcome

	addressThrottle, accountThrottle, linkRequestThrottle, emailThrottle auth.Throttle
}

// NewPortal returns a Portal.
func NewPortal(cfg PortalConfig) *Portal {
	p := &Portal{cfg: cfg,
		attempts:            meter.Counters("portal_sign_ins_total", "Customer portal sign-in attempts.", "method", "outcome"),
		addressThrottle:     auth.Throttle{Burst: 30, Every: 10 * time.Second},
		accountThrottle:     auth.Throttle{Burst: 5, Every: 15 * time.Second},
		linkRequestThrottle: auth.Throttle{Burst: 10, Every: time.Minute},
		emailThrottle:       auth.Throttle{Burst: 3, Every: 5 * time.Minute},
	}
	if cfg.Registry != nil {
		cfg.Registry.MustRegister(p.attempts)
	}
	return p
}

// A Customer is a contact who may use the portal.
type Customer struct {
	ID       crm.RecordID
	Email    string
	Name     string // includes the account name, if any
	Language string // preferred language for email; "" if unknown
}

// A Link is a single-use sign-in link for a customer.
type Link struct {
	Customer
	Secret    string
	ExpiresAt time.Time
}

var errNotSignedIn = &auth.Error{Code: auth.CodeSessionUnknown, Msg: "you are not signed in, or your session has ended: sign in"}

// customerOf converts a contact record. It returns the zero Customer if the contact has no portal access.
func customerOf(rd *store.Reader, e *crm.Entity, r *crm.Record) (c Customer, err error) {
	row := e.Row(r)
	if r == nil || r.Deleted || !row.Value(field.Portal).Bool() || row.Text(field.Email) == "" {
		return c, nil
	}
	c = Customer{ID: r.ID, Email: row.Text(field.Email), Name: e.TitleOf(r), Language: row.Text(field.Locale)}
	if link := row.Value(field.Account); !link.IsNull() {
		account, err := rd.Title(rd.Schema().Entity("account").ID, link.Link())
		if err != nil {
			return c, err
		}
		if account != "" && crm.FoldText(account) != crm.FoldText(c.Name) { // a personal account has the same name
			c.Name += " (" + account + ")"
		}
	}
	return c, nil
}

func (p *Portal) read(ctx context.Context, fn func(rd *store.Reader, contacts *crm.Entity) error) error {
	_, err := p.cfg.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		e := rd.Schema().Entity("contact")
		if e == nil || e.Field(field.Portal) == nil {
			return &crm.Error{Code: crm.CodeUnavailable, Item: "portal", Message: "the customer portal is not supported by every node yet: upgrade all nodes"}
		}
		return fn(rd, e)
	})
	return err
}

// customerByID returns the customer with that ID, or the zero Customer if this node has none.
func (p *Portal) customerByID(ctx context.Context, id crm.RecordID) (c Customer, err error) {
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

// customersByEmail returns up to maxCustomersPerEmail customers with that address, as their primary one or as another.
// Links go only to the primary one, because a former address may now belong to someone else.
func (p *Portal) customersByEmail(ctx context.Context, email string) (out []Customer, err error) {
	err = p.read(ctx, func(rd *store.Reader, e *crm.Entity) error {
		contacts, err := crm.WithEmail(rd, e, email)
		if err != nil {
			return err
		}
		for _, r := range contacts {
			c, err := customerOf(rd, e, r)
			if err != nil {
				return err
			}
			if !c.ID.IsZero() {
				out = append(out, c)
			}
			if len(out) == maxCustomersPerEmail {
				break
			}
		}
		return nil
	})
	return out, err
}

// Invite creates an invitation link for a contact with portal access.
func (p *Portal) Invite(ctx context.Context, contact crm.RecordID) (Link, error) {
	c, err := p.customerByID(ctx, contact)
	if err != nil {
		return Link{}, err
	}
	if c.ID.IsZero() {
		const message = "only a contact with an email address and portal access can be invited"
		return Link{}, &crm.Error{Code: crm.CodeInvalid, Item: contact.String(), Message: message}
	}
	return p.newLink(c, PortalInvitationTTL)
}

// newLink creates and stores a link that is valid for ttl.
func (p *Portal) newLink(c Customer, ttl time.Duration) (Link, error) {
	now, secret := p.cfg.Now().UTC(), rand.Text()
	k := Link{Customer: c, Secret: strings.ReplaceAll(c.ID.String(), "-", "") + secret, ExpiresAt: now.Add(ttl).Truncate(time.Second)}
	return k, p.cfg.Keys.Update(c.ID.String(), func(stored *auth.CustomerKey) error {
		stored.BindEmail(c.Email)
		maps.DeleteFunc(stored.SignInLinks, func(_ string, expiresAt time.Time) bool { return !now.Before(expiresAt) })
		for len(stored.SignInLinks) >= maxUnusedLinks { // evict the link that expires first
			byExpiry := func(x, y string) int { return stored.SignInLinks[x].Compare(stored.SignInLinks[y]) }
			delete(stored.SignInLinks, slices.MinFunc(slices.Collect(maps.Keys(stored.SignInLinks)), byExpiry))
		}
		stored.SignInLinks[hashSecret(secret)] = k.ExpiresAt
		return nil
	})
}

// ThrottleLinkRequest returns an error if the client's address has requested too many links.
func (p *Portal) ThrottleLinkRequest(client Client) error {
	return checkThrottle(&p.linkRequestThrottle, Subnet(client.Address), p.cfg.Now())
}

// CreateLinks returns a link for each customer with that email address. It returns none if the address is
// unknown or too many links were requested for it. Its timing reveals whether the address is known, so the
// requester must not wait for it.
func (p *Portal) CreateLinks(ctx context.Context, email string) (out []Link, err error) {
	customers, err := p.customersByEmail(ctx, email)
	if err != nil || len(customers) == 0 || p.emailThrottle.Take(crm.FoldCase(email), p.cfg.Now()) > 0 {
		return nil, err
	}
	for _, c := range customers {
		k, err := p.newLink(c, LinkTTL)
		if err != nil {
			return out, err
		}
		out = append(out, k)
	}
	return out, nil
}

// A PortalSignInResult is a signed-in customer with their session.
type PortalSignInResult struct {
	Customer
	Secret  string // session secret for the cookie
	Session auth.Session
}

// SignInWithLink signs a customer in with the secret of a link and invalidates the link.
func (p *Portal) SignInWithLink(ctx context.Context, client Client, secret string) (result PortalSignInResult, err error) {
	defer func() { p.countAttempt("link", err) }()
	if err := checkThrottle(&p.addressThrottle, Subnet(client.Address), p.cfg.Now()); err != nil {
		return result, err
	}
	errInvalidLink := &crm.Error{Code: crm.CodeUnauthorized, Item: "link", Message: "this link has expired or was already used: request a new one"}
	const idLength = 32
	if len(secret) <= idLength {
		return result, errInvalidLink
	}
	id, parseErr := crm.ParseRecordID(secret[:8] + "-" + secret[8:12] + "-" + secret[12:16] + "-" + secret[16:20] + "-" + secret[20:idLength])
	if parseErr != nil {
		return result, errInvalidLink
	}
	if result.Customer, err = p.customerByID(ctx, id); err != nil || result.ID.IsZero() {
		return PortalSignInResult{}, errOr(err, errInvalidLink)
	}
	// Check first, so that Keys.Update does not create a file for an invalid link.
	if k, err := p.cfg.Keys.Get(id.String()); err != nil || len(k.SignInLinks) == 0 {
		return PortalSignInResult{}, errOr(err, errInvalidLink)
	}
	err = p.cfg.Keys.Update(id.String(), func(stored *auth.CustomerKey) error {
		expiresAt, ok := stored.SignInLinks[hashSecret(secret[idLength:])]
		if !ok || !p.cfg.Now().Before(expiresAt) || stored.Email != result.Email {
			return errInvalidLink
		}
		delete(stored.SignInLinks, hashSecret(secret[idLength:]))
		return nil
	})
	if err != nil {
		return PortalSignInResult{Customer: result.Customer}, err
	}
	p.addressThrottle.Refund(Subnet(client.Address), p.cfg.Now())
	return p.startSession(client, result.Customer, "link")
}

func errOr(err error, fallback *crm.Error) error {
	if err != nil {
		return err
	}
	return fallback
}

// SignIn signs a customer in with an email address and password. If several customers share the address,
// it uses the one whose password was set most recently.
func (p *Portal) SignIn(ctx context.Context, client Client, email, password string) (result PortalSignInResult, err error) {
	defer func() { p.countAttempt("password", err) }()
	now := p.cfg.Now()
	subnet, account := Subnet(client.Address), crm.FoldCase(email)
	if err := checkThrottle(&p.addressThrottle, subnet, now); err != nil {
		return result, err
	}
	if err := checkThrottle(&p.accountThrottle, account, now); err != nil { // sign-in links still work while the account is throttled
		return result, err
	}
	customers, err := p.customersByEmail(ctx, email)
	if err != nil {
		return result, err
	}
	var key auth.CustomerKey
	for _, c := range customers {
		k, err := p.cfg.Keys.Get(c.ID.String())
		if err != nil {
			return result, err
		}
		if k.Password != "" && k.Email == c.Email && crm.FoldCase(c.Email) == account && !k.PasswordSetAt.Before(key.PasswordSetAt) {
			result.Customer, key = c, k
		}
	}
	ok, _, err := p.cfg.Passwords.Check(ctx, password, key.Password)
	if err != nil {
		return result, err
	}
	if !ok {
		return result, &crm.Error{Code: crm.CodeUnauthorized, Item: "sign in", Message: "incorrect email address or password"}
	}
	p.addressThrottle.Refund(subnet, p.cfg.Now())
	p.accountThrottle.Reset(account)
	return p.startSession(client, result.Customer, "password")
}

func (p *Portal) startSession(client Client, c Customer, method string) (result PortalSignInResult, err error) {
	result.Customer = c
	result.Secret, result.Session, err = p.cfg.Sessions.Begin(auth.Session{User: c.ID.String(), Actor: c.Email, Method: method, Address: client.Address,
		UserAgent: strings.ToValidUTF8(client.UserAgent, ""), AuthenticatedAt: p.cfg.Now().UTC()}, p.cfg.Now())
	return result, err
}

// SetPassword changes the password of a signed-in customer and ends their other sessions.
func (p *Portal) SetPassword(ctx context.Context, s auth.Session, password string) error {
	id, err := crm.ParseRecordID(s.User)
	if err != nil {
		return err
	}
	c, err := p.customerByID(ctx, id)
	if err != nil || c.ID.IsZero() {
		return errOr(err, &crm.Error{Code: crm.CodeNotFound, Item: s.User, Message: "the customer no longer exists"})
	}
	if err := auth.ValidateNewPassword(password, c.Name, c.Email); err != nil {
		return err
	}
	hash, err := p.cfg.Passwords.Hash(ctx, password)
	if err != nil {
		return err
	}
	if err := p.cfg.Keys.Update(s.User, func(stored *auth.CustomerKey) error {
		stored.Email, stored.Password, stored.PasswordSetAt, stored.SignInLinks = c.Email, hash, p.cfg.Now().UTC(), nil
		return nil
	}); err != nil {
		return err
	}
	_, err = p.cfg.Sessions.End(func(x auth.Session) bool { return x.User == s.User && x.ID != s.ID }, p.cfg.Now())
	return err
}

// LookupSession returns the customer and the session for a session secret. active is true for user
// activity and false for background requests. The error explains why there is no valid session. A contact
// who is deleted, merged or loses portal access is signed out immediately.
func (p *Portal) LookupSession(ctx context.Context, secret string, active bool) (Customer, auth.Session, error) {
	s, err := p.cfg.Sessions.Find(secret, active, p.cfg.Now())
	if err != nil {
		return Customer{}, s, err
	}
	id, err := crm.ParseRecordID(s.User)
	if err != nil {
		return Customer{}, s, err
	}
	c, err := p.customerByID(ctx, id)
	if err == nil && c.ID.IsZero() {
		if err = p.Revoke(s.User); err == nil {
			err = errNotSignedIn
		}
	}
	if err == nil && c.Email != s.Actor { // the email address has changed; the old one may have been a mistake and belong to someone else
		if err = p.EndSession(s.ID); err == nil {
			err = errNotSignedIn
		}
	}
	return c, s, err
}

// Revoke ends a customer's sessions and deletes their password and links.
func (p *Portal) Revoke(id string) error {
	if _, err := p.cfg.Sessions.End(func(s auth.Session) bool { return s.User == id }, p.cfg.Now()); err != nil {
		return err
	}
	return p.cfg.Keys.Delete(id)
}

// EndSession ends a session.
func (p *Portal) EndSession(id string) error {
	_, err := p.cfg.Sessions.End(func(s auth.Session) bool { return s.ID == id }, p.cfg.Now())
	return err
}

// RevokeFormerCustomers revokes the credentials of contacts who are no longer customers.
func (p *Portal) RevokeFormerCustomers(ctx context.Context) error {
	ids, err := p.cfg.Keys.Customers()
	if err != nil {
		return err
	}
	for _, text := range ids {
		var c Customer
		if id, parseErr := crm.ParseRecordID(text); parseErr == nil {
			if c, err = p.customerByID(ctx, id); err != nil {
				return err
			}
		}
		if c.ID.IsZero() {
			if err := p.Revoke(text); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *Portal) countAttempt(method string, err error) {
	outcome := "success"
	if err != nil {
		outcome = string(crm.CodeOf(err))
	}
	p.attempts.WithLabelValues(method, outcome).Inc()
}

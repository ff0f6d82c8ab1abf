package identity

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// A Credential is one means by which a user authenticates.
type Credential struct {
	ID        crm.RecordID
	Kind      string // password, totp, recovery, passkey, identity or invitation
	Name      string // label chosen by the user
	CreatedAt time.Time
	ExpiresAt time.Time // zero: never expires

	key, secret string
	generation  string
	version     crm.Version

	encryptedSecret crm.Value    // plaintext only in a credential that is being added; app.Write encrypts it
	original        crm.RecordID // ID of the original record if this is a copy; otherwise equal to ID
}

// read calls fn with an unrestricted reader, so that it can read credential records.
func (a *Authenticator) read(ctx context.Context, fn func(*store.Reader) error) error {
	_, err := a.cfg.Node.Read(ctx, crm.Consistency{Level: crm.Local}, fn)
	return err
}

// findUser returns the user with that ID, or with that email address if id is zero, including their
// credentials. It returns the zero User if there is no such active user.
func (a *Authenticator) findUser(ctx context.Context, email string, id crm.RecordID) (usr User, err error) {
	err = a.read(ctx, func(rd *store.Reader) error {
		if id.IsZero() {
			if usr, err = userByEmail(rd, email); err != nil || usr.ID.IsZero() {
				return err
			}
			id = usr.ID
		}
		if usr, err = activeUser(rd, id); err != nil || usr.ID.IsZero() {
			return err
		}
		usr.Credentials, err = credentialsOf(rd, usr, a.cfg.Now())
		return err
	})
	return usr, err
}

func userByEmail(rd *store.Reader, email string) (User, error) {
	e := rd.Schema().Entity("user")
	if e == nil || e.Field(field.Email) == nil || !e.Field(field.Email).Unique {
		return User{}, nil
	}
	id, ok, err := rd.Lookup(e, e.Field(field.Email), crm.EmailValue(email))
	if !ok || err != nil {
		return User{}, err
	}
	return activeUser(rd, id)
}

// activeUser returns the user with that ID, or the zero User if the user is missing, deleted or
// deactivated.
func activeUser(rd *store.Reader, id crm.RecordID) (User, error) {
	e := rd.Schema().Entity("user")
	if e == nil {
		return User{}, nil
	}
	r, err := rd.SharedRecord(e.ID, id)
	if r == nil || r.Deleted || err != nil {
		return User{}, err
	}
	row := e.Row(r)
	if active := row.Value(field.Active); !active.IsNull() && !active.Bool() {
		return User{}, nil
	}
	return User{
		ID:               id,
		Email:            row.Text(field.Email),
		Name:             row.Text(field.Name),
		site:             row.Text(field.Site),
		generation:       crm.GenerationOf(r),
		mfaRequiredSince: access.MFARequiredSince(rd.Schema(), row.Value(field.Roles).Set()),
	}, nil
}

// credentialsOf returns the user's valid credentials, oldest first.
func credentialsOf(rd *store.Reader, usr User, now time.Time) (out []Credential, err error) {
	e := rd.Schema().EntityByID(crm.EntityCredential)
	for r, err := range rd.Having(e, e.FieldByID(crm.CredentialUser), crm.TextValue(usr.ID.String())) {
		if err != nil {
			return nil, err
		}
		c := credentialOf(rd, r)
		belongsToUser := r.Value(crm.CredentialUser).Str() == usr.ID.String()
		unexpired := c.ExpiresAt.IsZero() || now.Before(c.ExpiresAt)
		if belongsToUser && c.generation == usr.generation.Credentials && unexpired {
			out = append(out, c)
		}
	}
	return withoutDuplicates(out), nil
}

func credentialOf(rd *store.Reader, r *crm.Record) Credential {
	c := Credential{
		ID:         r.ID,
		Kind:       r.Value(crm.CredentialKind).Str(),
		Name:       r.Value(crm.CredentialName).Str(),
		CreatedAt:  r.Value(crm.FieldCreatedAt).Time().UTC(),
		key:        r.Value(crm.CredentialKey).Str(),
		secret:     r.Value(crm.CredentialSecret).Str(),
		generation: r.Value(crm.CredentialGeneration).Str(),
		version:    rd.Version(r),
	}
	c.encryptedSecret, c.original = r.Value(crm.CredentialEncryptedSecret), r.ID
	if id, err := crm.ParseRecordID(r.Value(crm.CredentialOriginal).Str()); err == nil {
		c.original = id
	}
	if expiresAt := r.Value(crm.CredentialUntil); !expiresAt.IsNull() {
		c.ExpiresAt = expiresAt.Time().UTC()
	}
	return c
}

// A credentialChange is a request being built to edit one user's credentials or sign the user out.
type credentialChange struct {
	crm.Request
	user crm.RecordID
	seen string // the user's session generation when the change was authorized
	now  time.Time
}

func (a *Authenticator) newCredentialChange(actor, intent string, usr User) *credentialChange {
	req := crm.Request{Actor: actor, Intent: crm.IntentCredentialPrefix + intent}
	return &credentialChange{Request: req, user: usr.ID, seen: usr.generation.Sessions(), now: a.cfg.Now()}
}

// add appends an op that creates the credential, and returns the credential's ID.
func (c *credentialChange) add(cred Credential) crm.RecordID {
	id := crm.NewRecordID(c.now, randomSource)
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityCredential, Record: id, Cells: []crm.Input{
		{Field: crm.CredentialUser, Value: crm.TextValue(c.user.String())}, {Field: crm.CredentialKind, Value: crm.ChoiceValue(cred.Kind)}}}
	for _, text := range []crm.Input{
		{Field: crm.CredentialName, Value: crm.TextValue(cred.Name)},
		{Field: crm.CredentialKey, Value: crm.TextValue(cred.key)},
		{Field: crm.CredentialSecret, Value: crm.TextValue(cred.secret)},
	} {
		if text.Value.Str() != "" {
			op.Cells = append(op.Cells, text)
		}
	}
	if !cred.ExpiresAt.IsZero() {
		op.Cells = append(op.Cells, crm.Input{Field: crm.CredentialUntil, Value: crm.InstantMillis(cred.ExpiresAt.UnixMilli())})
	}
	if c.seen != "" {
		op.Cells = append(op.Cells, crm.Input{Field: crm.CredentialSeen, Value: crm.TextValue(c.seen)})
	}
	if !cred.encryptedSecret.IsNull() {
		op.Cells = append(op.Cells, crm.Input{Field: crm.CredentialEncryptedSecret, Value: cred.encryptedSecret})
	}
	c.Ops = append(c.Ops, op)
	return id
}

// drop appends ops that delete the credentials.
func (c *credentialChange) drop(list ...Credential) {
	for _, cred := range list {
		c.Ops = append(c.Ops, crm.Op{Kind: crm.OpDelete, Entity: crm.EntityCredential, Record: cred.ID, BaseVersion: cred.version})
	}
}

// commit commits the change. A replica does not wait for the masters.
func (a *Authenticator) commit(ctx context.Context, c *credentialChange) error {
	_, err := a.cfg.Node.Commit(ctx, c.Request)
	return err
}

// addSignOutOp adds an op to c that revokes the user's sessions and tokens on all nodes.
func (a *Authenticator) addSignOutOp(ctx context.Context, c *credentialChange) error {
	return a.read(ctx, func(rd *store.Reader) error {
		e := rd.Schema().Entity("user")
		f := e.Field(field.SignedOut)
		if f == nil {
			const message = "signing out on all nodes is not supported by every master yet: upgrade all masters"
			return &crm.Error{Code: crm.CodeUnavailable, Item: "signed_out", Message: message}
		}
		r, err := rd.Record(e.ID, c.user)
		if r == nil || err != nil {
			return err
		}
		at := crm.InstantMillis(c.now.UnixMilli())
		if last := r.Value(f.ID); crm.Compare(last, at) > 0 {
			at = last // this node's clock is behind, and the value must not move backwards
		}
		cells := []crm.Input{{Field: f.ID, Value: at}}
		patch := crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: c.user, BaseVersion: rd.Version(r), Cells: cells}
		c.Ops = slices.Insert(c.Ops, 0, patch)
		return nil
	})
}

// SignOut signs a user out on all nodes, revoking their existing sessions and tokens.
func (a *Authenticator) SignOut(ctx context.Context, actor string, user crm.RecordID) error {
	c := a.newCredentialChange(actor, "sign-out", User{ID: user})
	if err := a.addSignOutOp(ctx, c); err != nil {
		return err
	}
	if err := a.commit(ctx, c); err != nil {
		return err
	}
	_, err := a.cfg.Sessions.End(func(s auth.Session) bool { return s.User == user.String() }, a.cfg.Now())
	return err
}

// Subnet returns the network that a single household or office typically controls, for use as a rate-limit
// key: the /64 prefix of an IPv6 address, or an IPv4 address itself.
func Subnet(address string) string {
	ip, err := netip.ParseAddr(address)
	if err != nil || !ip.Is6() || ip.Is4In6() {
		return address
	}
	p, err := ip.Prefix(64)
	if err != nil {
		return address
	}
	return p.String()
}

// CredentialsByUser returns the unexpired credentials that this node holds, keyed by user ID.
func (a *Authenticator) CredentialsByUser(ctx context.Context) (map[string][]Credential, error) {
	out := map[string][]Credential{}
	err := a.read(ctx, func(rd *store.Reader) error {
		for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityCredential)) {
			if err != nil {
				return err
			}
			if c := credentialOf(rd, r); c.ExpiresAt.IsZero() || a.cfg.Now().Before(c.ExpiresAt) {
				user := r.Value(crm.CredentialUser).Str()
				out[user] = append(out[user], c)
			}
		}
		return nil
	})
	for user, list := range out {
		out[user] = withoutDuplicates(list)
	}
	return out, err
}

package identity

import (
	"context"
	"net/netip"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// A Credential is one way in which a user proves who he is.
type Credential struct {
	ID    crm.RecordID
	Kind  string // password, totp, recovery, passkey, identity or invitation
	Name  string // what its owner calls it
	Made  time.Time
	Until time.Time // zero: for good

	key, secret string
	seen        crm.Token
}

// read calls fn with all that is at this node, credentials too.
func (g *Gate) read(ctx context.Context, fn func(*store.Reader) error) error {
	_, err := g.cfg.Node.Read(ctx, crm.Demand{Level: crm.Local}, fn)
	return err
}

// find returns the user with the id, or else with the e-mail address, with his credentials; a
// Person without an id if there is none who works here.
func (g *Gate) find(ctx context.Context, email string, id crm.RecordID) (who Person, err error) {
	err = g.read(ctx, func(rd *store.Reader) error {
		if id.IsZero() {
			if who, err = lookUp(rd, email); err != nil || who.ID.IsZero() {
				return err
			}
			id = who.ID
		}
		if who, err = personOf(rd, id); err != nil || who.ID.IsZero() {
			return err
		}
		who.Credentials, err = credentialsOf(rd, crm.CredentialUser, id.String(), g.cfg.Now())
		return err
	})
	return who, err
}

func lookUp(rd *store.Reader, email string) (Person, error) {
	e := rd.Schema().Entity("user")
	if e == nil || e.Field("email") == nil || !e.Field("email").Unique {
		return Person{}, nil
	}
	id, ok, err := rd.Lookup(e, e.Field("email"), crm.EmailValue(email))
	if !ok || err != nil {
		return Person{}, err
	}
	return personOf(rd, id)
}

// personOf returns the user of that id, if he works here.
func personOf(rd *store.Reader, id crm.RecordID) (Person, error) {
	e := rd.Schema().Entity("user")
	if e == nil {
		return Person{}, nil
	}
	r, err := rd.Record(e.ID, id)
	if r == nil || r.Deleted || err != nil {
		return Person{}, err
	}
	value := func(name string) crm.Value {
		if f := e.Field(name); f != nil {
			return r.Value(f.ID)
		}
		return crm.Value{}
	}
	if active := value("active"); !active.IsNull() && !active.Bool() {
		return Person{}, nil
	}
	who := Person{ID: id, Email: value("email").Str(), Name: value("name").Str(), made: r.Value(crm.FieldCreatedAt).Time().UTC(), strict: access.TwoProofs(rd.Schema(), value("roles").Set())}
	if at := value("signed_out"); !at.IsNull() {
		who.SignedOut = at.Time().UTC()
	}
	return who, nil
}

// credentialsOf returns the credentials whose field has the value, without those that have ended,
// the newest last.
func credentialsOf(rd *store.Reader, f crm.FieldID, value string, now time.Time) (out []Credential, err error) {
	e := rd.Schema().EntityByID(crm.EntityCredential)
	for r, err := range rd.Having(e, e.FieldByID(f), crm.TextValue(value)) {
		if err != nil {
			return nil, err
		}
		c := credentialOf(rd, r)
		if r.Value(f).Str() == value && (c.Until.IsZero() || now.Before(c.Until)) {
			out = append(out, c)
		}
	}
	return out, nil
}

func credentialOf(rd *store.Reader, r *crm.Record) Credential {
	c := Credential{ID: r.ID, Kind: r.Value(crm.CredentialKind).Str(), Name: r.Value(crm.CredentialName).Str(), Made: r.Value(crm.FieldCreatedAt).Time().UTC(),
		key: r.Value(crm.CredentialKey).Str(), secret: r.Value(crm.CredentialSecret).Str(), seen: rd.Token(r)}
	if until := r.Value(crm.CredentialUntil); !until.IsNull() {
		c.Until = until.Time().UTC()
	}
	return c
}

// A change is an edit of a user's credentials.
type change struct {
	crm.Request
	user crm.RecordID
	now  time.Time
}

func (g *Gate) change(actor, intent string, user crm.RecordID) *change {
	return &change{Request: crm.Request{Actor: actor, Intent: "credential." + intent}, user: user, now: g.cfg.Now()}
}

// add makes a credential.
func (c *change) add(x Credential) crm.RecordID {
	id := crm.NewRecordID(c.now, randomness)
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityCredential, Record: id, Cells: []crm.Input{
		{Field: crm.CredentialUser, Value: crm.TextValue(c.user.String())}, {Field: crm.CredentialKind, Value: crm.ChoiceValue(x.Kind)}}}
	for _, text := range []crm.Input{{Field: crm.CredentialName, Value: crm.TextValue(x.Name)}, {Field: crm.CredentialKey, Value: crm.TextValue(x.key)}, {Field: crm.CredentialSecret, Value: crm.TextValue(x.secret)}} {
		if text.Value.Str() != "" {
			op.Cells = append(op.Cells, text)
		}
	}
	if !x.Until.IsZero() {
		op.Cells = append(op.Cells, crm.Input{Field: crm.CredentialUntil, Value: crm.InstantMillis(x.Until.UnixMilli())})
	}
	c.Ops = append(c.Ops, op)
	return id
}

// drop deletes credentials.
func (c *change) drop(list ...Credential) {
	for _, x := range list {
		c.Ops = append(c.Ops, crm.Op{Kind: crm.OpDelete, Entity: crm.EntityCredential, Record: x.ID, Seen: x.seen})
	}
}

// commit has the node take the change. At a branch that waits for nobody else.
func (g *Gate) commit(ctx context.Context, c *change) error {
	_, err := g.cfg.Node.Commit(ctx, c.Request)
	return err
}

// signOut voids the user's sessions and tokens at every node.
func (g *Gate) signOut(ctx context.Context, c *change) error {
	return g.read(ctx, func(rd *store.Reader) error {
		e := rd.Schema().Entity("user")
		f := e.Field("signed_out")
		if f == nil {
			return &crm.Error{Code: crm.CodeUnavailable, Item: "signed_out", Message: "not every master knows yet how people are signed out: upgrade them all"}
		}
		r, err := rd.Record(e.ID, c.user)
		if r == nil || err != nil {
			return err
		}
		if last := r.Value(f.ID); !last.IsNull() && c.now.Before(last.Time()) {
			c.now = last.Time().Add(time.Millisecond) // this node's clock is behind, and the value must not move backwards
		}
		c.Ops = append(c.Ops, crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: c.user, Seen: rd.Token(r), Cells: []crm.Input{{Field: f.ID, Value: crm.InstantMillis(c.now.UnixMilli())}}})
		return nil
	})
}

// SignOut signs a user out at every node: his sessions and tokens of before are void.
func (g *Gate) SignOut(ctx context.Context, actor string, user crm.RecordID) error {
	c := g.change(actor, "sign-out", user)
	if err := g.signOut(ctx, c); err != nil {
		return err
	}
	if err := g.commit(ctx, c); err != nil {
		return err
	}
	_, err := g.cfg.Sessions.End(func(s auth.Session) bool { return s.User == user.String() }, g.cfg.Now())
	return err
}

// Block returns the network of an address that one household or office has: of IPv6 the first 64
// bits, of IPv4 the address.
func Block(address string) string {
	a, err := netip.ParseAddr(address)
	if err != nil || !a.Is6() || a.Is4In6() {
		return address
	}
	p, err := a.Prefix(64)
	if err != nil {
		return address
	}
	return p.String()
}

// Ways returns how each user proves who he is, by the id of his record.
func (g *Gate) Ways(ctx context.Context) (map[string][]Credential, error) {
	out := map[string][]Credential{}
	err := g.read(ctx, func(rd *store.Reader) error {
		for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityCredential)) {
			if err != nil {
				return err
			}
			if c := credentialOf(rd, r); c.Until.IsZero() || g.cfg.Now().Before(c.Until) {
				user := r.Value(crm.CredentialUser).Str()
				out[user] = append(out[user], c)
			}
		}
		return nil
	})
	return out, err
}

package accounts

import (
	"context"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// A Service manages how users, customers and service accounts reach one node. Package identity
// verifies credentials; this package decides who may manage them. Set the fields before use; a use
// case fails with crm.CodeNotFound if the node lacks what it needs. It is safe for concurrent use.
type Service struct {
	App    *app.App
	Gate   *identity.Gate   // signs users in; may be nil
	Portal *identity.Portal // signs customers in; may be nil
	Tokens *auth.Tokens     // of users and customers; may be nil
	Uses   *auth.Uses       // when each service account was last served; nil: none is idle

	links chan api.LinkRequest // sign-in links that Run has yet to send
}

// New returns a Service with the exported fields of s.
func New(s Service) *Service {
	s.links = make(chan api.LinkRequest, maxLinks)
	return &s
}

// ErrNoGate is the error of a use case that needs a Gate at a node without one.
var ErrNoGate = app.NotOffered("sign in", "a node where people work")

// user returns the user with that id, if the caller sees the record.
func (s *Service) user(ctx context.Context, c *app.Call, id crm.RecordID) (_ crm.RecordID, to app.Recipient, err error) {
	if s.Gate == nil {
		return id, to, ErrNoGate
	}
	err = c.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		e, rec, err := app.LiveRecord(rd.Reader, "user", id)
		if err == nil {
			id, to = rec.ID, app.RecipientOf(e, rec)
		}
		return err
	})
	return id, to, err
}

// Input is the input of a use case about one user, with a request body.
type Input[B any] struct {
	app.ByID
	Body B
}

// SetPassword gives a user a new password.
func (s *Service) SetPassword(ctx context.Context, c *app.Call, in Input[api.PasswordRequest]) (app.None, error) {
	id, _, err := s.user(ctx, c, in.ID)
	if err != nil {
		return app.None{}, err
	}
	return app.None{}, s.Gate.SetPassword(ctx, c.Actor, id, in.Body.Password)
}

// Invite creates a link with which a user can set a password once.
func (s *Service) Invite(ctx context.Context, c *app.Call, in Input[api.InviteRequest]) (out api.Invitation, err error) {
	mailer := c.App.Env().Mail
	id, to, err := s.user(ctx, c, in.ID)
	if err == nil && in.Body.Mail {
		err = mailer.Ready()
	}
	if err != nil {
		return out, err
	}
	secret, until, err := s.Gate.Invite(ctx, c.Actor, id, in.Body.Afresh)
	path := "/signin#invitation=" + secret
	if err != nil || !in.Body.Mail {
		return api.Invitation{Path: path, Until: until}, err
	}
	return api.Invitation{SentTo: to.Email, Until: until}, mailer.SendLink(ctx, mail.Invitation, to, path)
}

// SignOut ends a user's sessions and tokens at every node.
func (s *Service) SignOut(ctx context.Context, c *app.Call, in app.ByID) (app.None, error) {
	id, _, err := s.user(ctx, c, in.ID)
	if err != nil {
		return app.None{}, err
	}
	return app.None{}, s.Gate.SignOut(ctx, c.Actor, id)
}

// SignIns returns how each user signs in, and when each was last seen at this node.
func (s *Service) SignIns(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.SignIn], err error) {
	if s.Gate == nil {
		return out, ErrNoGate
	}
	ways, err := s.Gate.Ways(ctx)
	if err != nil {
		return out, err
	}
	users, err := app.Query(ctx, c, usersByEmail)
	if err != nil {
		return out, err
	}
	found := map[string]*api.SignIn{}
	of := func(user string) *api.SignIn {
		if found[user] == nil {
			found[user] = &api.SignIn{User: user, Ways: []string{}}
		}
		return found[user]
	}
	for user, list := range ways {
		in := of(user)
		for _, cred := range list {
			switch {
			case cred.Kind == "invitation":
				in.Invited = &cred.Until
			case cred.Kind != "recovery" && !slices.Contains(in.Ways, cred.Kind):
				in.Ways = append(in.Ways, cred.Kind)
			}
		}
	}
	if watch := c.App.Env().Watch; watch != nil {
		for actor, at := range watch.Seen() {
			if user := users[crm.FoldText(actor)]; user != "" {
				of(user).Seen = &at
			}
		}
	}
	for _, x := range s.Gate.Sessions(crm.RecordID{}) {
		if in := of(x.User); !in.Now || in.Seen.Before(x.Seen) {
			in.Now, in.Seen = true, &x.Seen
		}
	}
	for _, user := range slices.Sorted(maps.Keys(found)) {
		out.Items = append(out.Items, *found[user])
	}
	return out, nil
}

// usersByEmail maps folded e-mail addresses to the ids of users.
func usersByEmail(rd *app.Reader) (map[string]string, error) {
	e, err := app.EntityOf(rd.Schema(), "user")
	if err != nil {
		return nil, err
	}
	users := map[string]string{}
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return nil, err
		}
		users[crm.FoldText(rec.Value(e.Field("email").ID).Str())] = rec.ID.String()
	}
	return users, nil
}

// ExplainInput is the input of Explain.
type ExplainInput struct {
	app.ByID
	Entity string       `query:"entity" required:"true" doc:"Entity of the record"`
	Record crm.RecordID `query:"record" required:"true"`
}

// Explain returns what a user may do with a record, and which permissions say so.
func Explain(rd *app.Reader, in ExplainInput) (out access.Explanation, err error) {
	who, err := actorOf(rd, "user", in.ID)
	if err != nil {
		return out, err
	}
	_, rec, err := app.LiveRecord(rd.Reader, in.Entity, in.Record)
	if err != nil {
		return out, err
	}
	rd.Disclose(rec.ID)
	return access.Explain(rd.Reader, who, rd.App.Now(), rec)
}

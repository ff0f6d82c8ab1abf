package accounts

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// Describe returns a session as the API shows it. current is the id of the caller's session.
func Describe(x auth.Session, current string) api.SessionText {
	t := api.SessionText{ID: x.ID, Actor: x.Actor, Way: x.Way, Address: x.Address, Agent: x.Agent, Made: x.Made, Seen: x.Seen, Current: x.ID == current}
	if !x.Confirmed.IsZero() {
		t.Confirmed = &x.Confirmed
	}
	return t
}

// Own returns the caller's session and the id of its user. The error has crm.CodeForbidden if the
// caller uses a token.
func (s *Service) Own(c *app.Call) (auth.Session, crm.RecordID, error) {
	if c.Session != "" {
		for _, x := range s.Gate.Sessions(crm.RecordID{}) {
			if x.ID == c.Session {
				user, err := crm.ParseRecordID(x.User)
				return x, user, err
			}
		}
	}
	return auth.Session{}, crm.RecordID{}, &crm.Error{Code: crm.CodeForbidden, Item: "session", Message: "this is for people who are signed in: a token cannot prove who uses it"}
}

// Session returns the caller's session, with the administrative work that its user may do.
func (s *Service) Session(ctx context.Context, c *app.Call) (api.SessionText, error) {
	x, _, err := s.Own(c)
	if err != nil {
		return api.SessionText{}, err
	}
	out := Describe(x, c.Session)
	err = c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) { out.May, err = powersOf(rd); return err })
	return out, err
}

// powersOf says what of an administrator's work is for whom the Reader is.
func powersOf(rd *app.Reader) (out []string, err error) {
	if !rd.Limited() {
		out = append(out, "administer")
	}
	for _, power := range []struct {
		name string
		may  func() (bool, error)
	}{
		{"audit", func() (bool, error) { return privacy.MayAudit(rd) }},
		{"approve", func() (bool, error) {
			return rd.May(access.Edit, &crm.Record{Entity: crm.EntityEmergency, Territory: crm.HeadOffice})
		}},
		{"erase", func() (bool, error) { return privacy.MayErase(rd) }},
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

// SessionsInput is the input of Sessions.
type SessionsInput struct {
	Actor string `query:"actor" doc:"Only sessions of this e-mail address"`
}

// Sessions returns the sessions at this node: all for an administrator, otherwise the caller's own.
func (s *Service) Sessions(ctx context.Context, c *app.Call, in SessionsInput) (out api.Items[api.SessionText], err error) {
	if s.Gate == nil {
		return out, ErrNoGate
	}
	limited, err := c.App.Limited(ctx, c.Actor)
	if err != nil {
		return out, err
	}
	for _, x := range s.Gate.Sessions(crm.RecordID{}) {
		who := crm.FoldText(x.Actor)
		if (!limited || who == crm.FoldText(c.Actor)) && (in.Actor == "" || who == crm.FoldText(in.Actor)) {
			out.Items = append(out.Items, Describe(x, c.Session))
		}
	}
	return out, nil
}

// SessionID is the input of EndSession.
type SessionID struct {
	ID string `path:"id" doc:"Id of the session"`
}

// EndSession ends one of the sessions that Sessions returns.
func (s *Service) EndSession(ctx context.Context, c *app.Call, in SessionID) (app.None, error) {
	visible, err := s.Sessions(ctx, c, SessionsInput{})
	if err != nil {
		return app.None{}, err
	}
	if !slices.ContainsFunc(visible.Items, func(x api.SessionText) bool { return x.ID == in.ID }) {
		return app.None{}, &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(in.ID), Message: "there is no such session at this node, or not any more"}
	}
	_, err = s.Gate.Leave(in.ID)
	return app.None{}, err
}

// Credentials returns the caller's passwords, passkeys and authenticator apps, without secrets.
func (s *Service) Credentials(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.CredentialText], err error) {
	_, user, err := s.Own(c)
	if err != nil {
		return out, err
	}
	list, err := s.Gate.Credentials(ctx, user)
	for _, x := range list {
		out.Items = append(out.Items, api.CredentialText{ID: c.Disclose(x.ID), Kind: x.Kind, Name: x.Name, Made: x.Made})
	}
	return out, err
}

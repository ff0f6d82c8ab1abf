package accounts

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// ToAPISession converts a session to its API form. currentID is the ID of the caller's session.
func ToAPISession(x auth.Session, currentID string) api.Session {
	out := api.Session{
		ID:         x.ID,
		Actor:      x.Actor,
		Method:     x.Method,
		Address:    x.Address,
		UserAgent:  x.UserAgent,
		CreatedAt:  x.CreatedAt,
		LastSeenAt: x.LastSeenAt,
		Current:    x.ID == currentID,
	}
	if !x.AuthenticatedAt.IsZero() {
		out.AuthenticatedAt = &x.AuthenticatedAt
	}
	return out
}

// CallerSession returns the caller's session and the ID of its user. The error has crm.CodeForbidden if
// the caller uses a token.
func (s *Service) CallerSession(c *app.Call) (auth.Session, crm.RecordID, error) {
	if c.Session != "" {
		for _, x := range s.Authenticator.Sessions(crm.RecordID{}) {
			if x.ID == c.Session {
				user, err := crm.ParseRecordID(x.User)
				return x, user, err
			}
		}
	}
	return auth.Session{}, crm.RecordID{}, &crm.Error{
		Code:    crm.CodeForbidden,
		Item:    "session",
		Message: "this operation requires a browser session and cannot be used with an API token: sign in first",
	}
}

// Session returns the caller's session, with the user's administrative privileges.
func (s *Service) Session(ctx context.Context, c *app.Call) (api.Session, error) {
	x, _, err := s.CallerSession(c)
	if err != nil {
		return api.Session{}, err
	}
	out := ToAPISession(x, c.Session)
	if out.Mail, err = company.CanSendLink(ctx, c.App, mail.Invitation); err != nil {
		return out, err
	}
	err = c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) {
		out.CanImport = importer.CheckPermission(rd.Reader, "") == nil
		if out.Privileges, err = privilegesOf(rd); err != nil {
			return err
		}
		if out.CanCreate, err = permittedEntities(rd, access.Create); err != nil {
			return err
		}
		if out.CanExport, err = permittedEntities(rd, access.Export); err != nil {
			return err
		}
		user, err := rd.UserRecord()
		if user != nil {
			e := rd.Schema().EntityByID(user.Entity)
			out.User = &api.SearchHit{ID: user.ID.String(), Entity: e.Name, Title: e.TitleOf(user), ETag: rd.Version(user).String()}
			out.Roles = e.Row(user).Value(field.Roles).Set()
			out.Locale = e.Row(user).Text(field.Locale)
		}
		return err
	})
	return out, err
}

// permittedEntities returns the entities for which the user may perform an action on at least some records.
func permittedEntities(rd *app.Reader, action access.Action) (out []string, err error) {
	permitted, err := rd.ForAction(action)
	if err != nil {
		return nil, err
	}
	for _, e := range permitted.Schema().Entities {
		if !e.System && !e.Retired {
			out = append(out, e.Name)
		}
	}
	return out, nil
}

// privilegesOf returns the administrative privileges of the reader's user.
func privilegesOf(rd *app.Reader) (out []string, err error) {
	if !rd.Restricted() {
		out = append(out, "administer")
	}
	for _, privilege := range []struct {
		name  string
		check func() (bool, error)
	}{
		{"audit", func() (bool, error) { return privacy.MayAudit(rd) }},
		{"approve", func() (bool, error) {
			return rd.May(access.Edit, &crm.Record{Entity: crm.EntityBreakGlass, Territory: crm.HeadOffice})
		}},
		{"manage_site", func() (bool, error) {
			site, err := managedSite(rd.App, rd.Reader, rd.Actor)
			return site != "", err
		}},
		{"erase", func() (bool, error) { return privacy.MayErase(rd) }},
	} {
		ok, err := privilege.check()
		if err != nil {
			return nil, err
		}
		if ok {
			out = append(out, privilege.name)
		}
	}
	return out, nil
}

// SessionsInput is the input of Sessions.
type SessionsInput struct {
	Actor string `query:"actor" doc:"Only sessions of the user with this email address"`
}

// Sessions returns the sessions at this node: all for an administrator, otherwise the caller's own.
func (s *Service) Sessions(ctx context.Context, c *app.Call, in SessionsInput) (out api.Items[api.Session], err error) {
	if s.Authenticator == nil {
		return out, ErrNoAuthenticator
	}
	restricted, err := c.App.IsRestricted(ctx, c.Actor)
	if err != nil {
		return out, err
	}
	for _, x := range s.Authenticator.Sessions(crm.RecordID{}) {
		actor := crm.FoldCase(x.Actor)
		if (!restricted || actor == crm.FoldCase(c.Actor)) && (in.Actor == "" || actor == crm.FoldCase(in.Actor)) {
			out.Items = append(out.Items, ToAPISession(x, c.Session))
		}
	}
	return out, nil
}

// SessionID is the input of EndSession.
type SessionID struct {
	ID string `path:"id" doc:"ID of the session"`
}

// EndSession ends one of the sessions that Sessions returns.
func (s *Service) EndSession(ctx context.Context, c *app.Call, in SessionID) (app.None, error) {
	visible, err := s.Sessions(ctx, c, SessionsInput{})
	if err != nil {
		return app.None{}, err
	}
	if !slices.ContainsFunc(visible.Items, func(x api.Session) bool { return x.ID == in.ID }) {
		return app.None{}, &crm.Error{
			Code:    crm.CodeNotFound,
			Item:    app.Truncate(in.ID),
			Message: "the session does not exist on this node or has already ended",
		}
	}
	_, err = s.Authenticator.EndSession(in.ID)
	return app.None{}, err
}

// Credentials returns the caller's passwords, passkeys and authenticator apps, without secrets.
func (s *Service) Credentials(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.Credential], err error) {
	_, user, err := s.CallerSession(c)
	if err != nil {
		return out, err
	}
	list, err := s.Authenticator.Credentials(ctx, user)
	for _, x := range list {
		out.Items = append(out.Items, api.Credential{ID: c.Disclose("credential", x.ID), Kind: x.Kind, Name: x.Name, CreatedAt: x.CreatedAt})
	}
	return out, err
}

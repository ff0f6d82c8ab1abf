package accounts

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// A Service manages the access of users, customers and service accounts to one node. Package identity
// verifies credentials; this package decides who may manage them. Set the fields before use; a use case
// fails with crm.CodeNotFound if a field that it needs is nil. It is safe for concurrent use.
type Service struct {
	App                *app.App
	Authenticator      *identity.Authenticator // signs users in; may be nil
	Portal             *identity.Portal        // signs customers in; may be nil
	Setup              *Setup                  // creates the first admin; may be nil
	Tokens             *auth.Tokens            // API tokens of users and customers; may be nil
	ServiceAccountUses *auth.UsageLog          // when each service account was last used; nil: idle accounts are not rejected

	links        *outgoing.LinkSender
	linkRequests chan func(context.Context) error // each sends a requested link when Run calls it
}

// New returns a Service with the exported fields of s.
func New(s Service) *Service {
	s.links = outgoing.NewLinkSender(s.App)
	s.linkRequests = make(chan func(context.Context) error, maxQueuedLinks)
	return &s
}

// ErrNoAuthenticator is returned by a use case that needs an Authenticator on a node that has none.
var ErrNoAuthenticator = app.NotSupported("sign in", "a node that serves users")

// loadUser returns the ID and email recipient of a user whose record the caller can see.
func (s *Service) loadUser(ctx context.Context, c *app.Call, id crm.RecordID) (_ crm.RecordID, recipient app.Recipient, err error) {
	if s.Authenticator == nil {
		return id, recipient, ErrNoAuthenticator
	}
	err = c.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		e, rec, err := app.LiveRecord(rd.Reader, "user", id)
		if err == nil {
			id, recipient = rec.ID, app.RecipientOf(e, rec)
		}
		return err
	})
	return id, recipient, err
}

// Input is the input of a use case about one user, with a request body.
type Input[B any] struct {
	app.ByID
	Body B
}

// SetPassword gives a user a new password.
func (s *Service) SetPassword(ctx context.Context, c *app.Call, in Input[api.PasswordRequest]) (app.None, error) {
	id, _, err := s.loadUser(ctx, c, in.ID)
	if err != nil {
		return app.None{}, err
	}
	return app.None{}, s.Authenticator.SetPassword(ctx, c.Actor, id, in.Body.Password)
}

// invitationPath is followed by the secret of an invitation. A URL fragment does not reach servers or logs.
const invitationPath = "/signin#invitation="

// RequestPasswordReset queues an email with a link that sets a new password. Run sends it later, so that neither the
// result nor its timing reveals whether a user has that address.
func (s *Service) RequestPasswordReset(ctx context.Context, client identity.Client, in api.SignInLinkRequest) error {
	if err := cmp.Or(company.CheckMail(ctx, s.App), s.Authenticator.ThrottleResetRequest(client)); err != nil {
		return err
	}
	return s.queueLink(func(ctx context.Context) error {
		usr, secret, err := s.Authenticator.BeginPasswordReset(ctx, in.Email)
		if err != nil || secret == "" {
			return err
		}
		to := app.Recipient{Email: usr.Email, Name: usr.Name, Language: in.Language}
		notice := outgoing.Notice{Kind: mail.PasswordReset, To: to, Path: invitationPath + secret}
		_, err = s.links.Send(ctx, notice, s.App.Now().Add(identity.PasswordResetTTL))
		return err
	})
}

// Invite creates a single-use link with which a user can set a password.
func (s *Service) Invite(ctx context.Context, c *app.Call, in Input[api.InviteRequest]) (out api.Invitation, err error) {
	id, recipient, err := s.loadUser(ctx, c, in.ID)
	if err == nil && in.Body.SendEmail {
		err = company.CheckMail(ctx, c.App)
	}
	if err != nil {
		return out, err
	}
	reset := in.Body.ResetCredentials
	target, err := findInvitationTarget(ctx, c, id, reset)
	if err != nil {
		return out, err
	}
	options := identity.InviteOptions{Reset: reset, ViaBranch: target.isBranch}
	secret, expiresAt, err := s.Authenticator.Invite(ctx, c.Actor, id, options)
	if err == nil && target.isBranch { // a promotion just before the edit has not revoked the invitation
		target, err = findInvitationTarget(ctx, c, id, reset)
	}
	if err != nil {
		return out, err
	}
	path := invitationPath + secret
	out = api.Invitation{URL: target.url + path, TrustURL: target.trustURL, ExpiresAt: expiresAt}
	if in.Body.SendEmail {
		notice := outgoing.Notice{Kind: mail.Invitation, To: recipient, Base: target.url, Path: path}
		notice.Data.TrustLink = target.trustURL
		out, err = s.sendInvitation(ctx, notice, expiresAt)
	}
	out.WaitingBranch = target.waitingBranch
	return out, err
}

// An invitationTarget is the node to which an invitation leads.
type invitationTarget struct {
	url, trustURL string
	isBranch      bool
	waitingBranch string // see [api.Invitation]
}

// findInvitationTarget returns the user's branch if it may set their password, and otherwise head office. A reset at
// a master always leads to head office, because its purpose may be to take the account back from the branch.
func findInvitationTarget(ctx context.Context, c *app.Call, user crm.RecordID, reset bool) (t invitationTarget, err error) {
	isResetAtMaster := reset && c.App.Env().Master
	_, err = c.App.TrustedNode(app.System).Read(ctx, app.Local, func(rd *store.Reader) error {
		e, rec, err := app.LiveRecord(rd, "user", user)
		if err != nil {
			return err
		}
		urls, urlErr := app.URLsOf(rd, c.App.Env())
		policy, policyErr := webca.ReadPolicy(rd)
		limited, err := access.IsLimitedToSite(rd, e.Row(rec), c.App.Now())
		site, prefersBranch := e.Row(rec).Text(field.Site), limited && !isResetAtMaster
		if t.url = urls.HeadOffice(); prefersBranch {
			t.url = urls.ForSite(site)
		}
		t.isBranch, t.trustURL = t.url != urls.HeadOffice(), policy.TrustPage(t.url, urls.HeadOffice())
		if err = cmp.Or(err, urlErr, policyErr); err != nil || !prefersBranch || t.isBranch {
			return err
		}
		waiting, err := isWaitingToJoin(rd, site)
		if waiting {
			t.waitingBranch = site
		}
		return err
	})
	return t, err
}

// isWaitingToJoin reports whether the site has an unused join token for a branch, even an expired one.
func isWaitingToJoin(rd *store.Reader, site string) (bool, error) {
	for token, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityJoinToken)) {
		if err != nil {
			return false, err
		}
		isBranch := auth.Role(token.Value(crm.JoinTokenRole).Str()).AssignedRole() == auth.RoleReplica
		if isBranch && token.Value(crm.JoinTokenSite).Str() == site && token.Value(crm.JoinTokenStatus).Str() == "open" {
			return true, nil
		}
	}
	return false, nil
}

// sendInvitation emails an invitation. If the email has to wait, the caller gets a user's link, which they could also
// have asked for. They get a customer's link only if the node cannot reach the mail server.
func (s *Service) sendInvitation(ctx context.Context, n outgoing.Notice, expiresAt time.Time) (api.Invitation, error) {
	postponed, err := s.links.Send(ctx, n, expiresAt)
	offline := mail.IsUnreachable(err) && ctx.Err() == nil // a caller must not get the link by canceling
	if !postponed && !offline {
		return api.Invitation{SentTo: n.To.Email, ExpiresAt: expiresAt}, err
	}
	out := api.Invitation{TrustURL: n.Data.TrustLink, ExpiresAt: expiresAt}
	if postponed {
		out.Postponed = app.ErrorOf(err).Message
	}
	if offline || n.Kind == mail.Invitation {
		out.URL = n.Base + n.Path
	}
	return out, nil
}

// SignOut ends a user's sessions and tokens at every node.
func (s *Service) SignOut(ctx context.Context, c *app.Call, in app.ByID) (app.None, error) {
	id, _, err := s.loadUser(ctx, c, in.ID)
	if err != nil {
		return app.None{}, err
	}
	return app.None{}, s.Authenticator.SignOut(ctx, c.Actor, id)
}

// SignIns returns each user's sign-in methods and when the user was last seen on this node.
func (s *Service) SignIns(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.SignInStatus], err error) {
	if s.Authenticator == nil {
		return out, ErrNoAuthenticator
	}
	credentials, err := s.Authenticator.CredentialsByUser(ctx)
	if err != nil {
		return out, err
	}
	users, err := app.Query(ctx, c, userIDsByEmail)
	if err != nil {
		return out, err
	}
	statuses := map[string]*api.SignInStatus{}
	statusOf := func(user string) *api.SignInStatus {
		if statuses[user] == nil {
			statuses[user] = &api.SignInStatus{User: user, Methods: []string{}}
		}
		return statuses[user]
	}
	for user, list := range credentials {
		status := statusOf(user)
		for _, cred := range list {
			switch {
			case cred.Kind == "invitation":
				status.InvitationExpiresAt = &cred.ExpiresAt
			case cred.Kind != "recovery" && !slices.Contains(status.Methods, cred.Kind):
				status.Methods = append(status.Methods, cred.Kind)
			}
		}
	}
	if detector := c.App.Env().Anomalies; detector != nil {
		for actor, at := range detector.LastActive() {
			if user := users[crm.FoldCase(actor)]; user != "" {
				statusOf(user).LastSeenAt = &at
			}
		}
	}
	for _, session := range s.Authenticator.Sessions(crm.RecordID{}) {
		if status := statusOf(session.User); !status.SignedIn || status.LastSeenAt.Before(session.LastSeenAt) {
			status.SignedIn, status.LastSeenAt = true, &session.LastSeenAt
		}
	}
	for _, user := range slices.Sorted(maps.Keys(statuses)) {
		out.Items = append(out.Items, *statuses[user])
	}
	return out, nil
}

// userIDsByEmail maps case-folded email addresses to user IDs.
func userIDsByEmail(rd *app.Reader) (map[string]string, error) {
	e, err := app.EntityOf(rd.Schema(), "user")
	if err != nil {
		return nil, err
	}
	users := map[string]string{}
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return nil, err
		}
		users[crm.FoldCase(e.Row(rec).Text(field.Email))] = rec.ID.String()
	}
	return users, nil
}

// ExplainInput is the input of Explain.
type ExplainInput struct {
	app.ByID
	Entity string       `query:"entity" required:"true" doc:"Entity of the record"`
	Record crm.RecordID `query:"record" required:"true"`
}

// Explain returns what a user may do with a record, and which permissions grant it.
func Explain(rd *app.Reader, in ExplainInput) (out access.Explanation, err error) {
	actor, err := actorOf(rd, "user", in.ID)
	if err != nil {
		return out, err
	}
	_, rec, err := app.LiveRecord(rd.Reader, in.Entity, in.Record)
	if err != nil {
		return out, err
	}
	rd.DiscloseRefs(rec.Ref())
	return access.Explain(rd.Reader, actor, rd.App.Env().Self, rd.App.Now(), rec)
}

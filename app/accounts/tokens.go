package accounts

import (
	"cmp"
	"context"
	"net/netip"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// actorOf returns the actor name of a user or contact.
func actorOf(rd *app.Reader, entity string, id crm.RecordID) (string, error) {
	e, rec, err := app.LiveRecord(rd.Reader, entity, id)
	if err != nil {
		return "", err
	}
	if entity == "contact" {
		return access.CustomerActor(rec.ID), nil
	}
	actor := e.Row(rec).Text(field.Email)
	if !access.NeedsAuthorization(actor) { // the token would be an operator's
		return "", app.Invalid("email", "%q is not an email address such as ana@example.com", app.Truncate(actor))
	}
	return actor, nil
}

// removeToken removes the token of a user or contact, and reports whether there was one.
func (s *Service) removeToken(ctx context.Context, c *app.Call, entity string, id crm.RecordID) (actor string, found bool, err error) {
	if s.Tokens == nil {
		return "", false, app.NotSupported("manage user tokens", "a node that stores API tokens")
	}
	if actor, err = app.Query(ctx, c, func(rd *app.Reader) (string, error) { return actorOf(rd, entity, id) }); err != nil {
		return "", false, err
	}
	if err = s.Tokens.Remove(actor); auth.CodeOf(err) == auth.CodeTokenInvalid {
		return actor, false, nil
	}
	return actor, true, err
}

// CreateToken returns the use case that gives a user or contact a new token for this node, which
// replaces the previous one.
func (s *Service) CreateToken(entity string) func(context.Context, *app.Call, app.ByID) (api.UserToken, error) {
	return func(ctx context.Context, c *app.Call, in app.ByID) (out api.UserToken, err error) {
		if out.Token, err = auth.NewBearer(c.App.Env().Rand); err != nil {
			return out, err
		}
		if out.Actor, _, err = s.removeToken(ctx, c, entity, in.ID); err != nil {
			return out, err
		}
		generation := ""
		if s.Authenticator != nil {
			if generation, err = s.Authenticator.TokenGeneration(ctx, out.Actor); err != nil {
				return out, err
			}
		}
		return out, s.Tokens.AddInGeneration(out.Actor, out.Actor, out.Token, generation, c.App.Now())
	}
}

// RevokeToken returns the use case that revokes the token of a user or contact at this node.
func (s *Service) RevokeToken(entity string) func(context.Context, *app.Call, app.ByID) (app.None, error) {
	return func(ctx context.Context, c *app.Call, in app.ByID) (app.None, error) {
		actor, found, err := s.removeToken(ctx, c, entity, in.ID)
		if err == nil && !found {
			err = &crm.Error{Code: crm.CodeNotFound, Item: actor, Message: "this user has no API token on this node"}
		}
		return app.None{}, err
	}
}

// refusalMessages explains to the owner of a service account why it was rejected and how to fix that.
var refusalMessages = map[access.Refusal]string{
	access.RefusalDisabled:     "the service account is disabled; ask an administrator to enable it",
	access.RefusalExpired:      "the service account has expired; ask an administrator to extend it",
	access.RefusalIdle:         "the service account has been idle for too long on this node; ask an administrator to enable it again",
	access.RefusalWrongAddress: "the service account is not allowed from this IP address; ask an administrator to add the address",
	access.RefusalMetricsOnly:  "the service account has no role, so it can only read /metrics; use another account",
	access.RefusalKeyRotated:   "this API key has been rotated; use the service account's new key",
}

// AuthenticateServiceAccount returns the actor of the service account whose API key has that hash, or ""
// if there is none. If the account may not be used from addr now, it also returns the reason and an
// *auth.Error.
func (s *Service) AuthenticateServiceAccount(
	ctx context.Context, hash, addr string, forMetrics bool,
) (actor string, refusal access.Refusal, err error) {
	var c access.ServiceAccount
	_, err = s.App.Read(ctx, app.Caller{Actor: "sign-in"}, app.Local, func(rd *store.Reader) error {
		e := rd.Schema().EntityByID(crm.EntityServiceAccount)
		for _, f := range []crm.FieldID{crm.ServiceAccountKeyHash, crm.ServiceAccountOldKeyHash} {
			for rec, err := range rd.Having(e, e.FieldByID(f), crm.TextValue(hash)) {
				if err != nil {
					return err
				}
				c.Record = cmp.Or(c.Record, rec)
			}
		}
		return nil
	})
	if err != nil || c.Record == nil {
		return "", "", err
	}
	ip, _ := netip.ParseAddr(addr) // an unparsable address becomes the zero address, which no range contains
	now := s.App.Now()
	lastUsed := now
	if s.ServiceAccountUses != nil {
		lastUsed = s.ServiceAccountUses.LastUsed(c.Actor())
	}
	if refusal = c.RefusalReason(now, hash, ip, lastUsed); refusal == "" && c.MetricsOnly() && !forMetrics {
		refusal = access.RefusalMetricsOnly
	}
	if refusal != "" {
		return c.Actor(), refusal, &auth.Error{Code: auth.CodeServiceAccount, Msg: refusalMessages[refusal]}
	}
	if s.ServiceAccountUses != nil {
		err = s.ServiceAccountUses.Record(c.Actor(), now)
	}
	return c.Actor(), "", err
}

package accounts

import (
	"cmp"
	"context"
	"net/netip"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// actorOf returns the actor that a user or a contact is.
func actorOf(rd *app.Reader, entity string, id crm.RecordID) (string, error) {
	e, rec, err := app.LiveRecord(rd.Reader, entity, id)
	if err != nil {
		return "", err
	}
	if entity == "contact" {
		return access.CustomerActor(rec.ID), nil
	}
	return rec.Value(e.Field("email").ID).Str(), nil
}

// removeToken removes the token of a user or contact, and reports whether there was one.
func (s *Service) removeToken(ctx context.Context, c *app.Call, entity string, id crm.RecordID) (who string, found bool, err error) {
	if s.Tokens == nil {
		return "", false, app.NotOffered("token of a person", "a node that keeps tokens")
	}
	if who, err = app.Query(ctx, c, func(rd *app.Reader) (string, error) { return actorOf(rd, entity, id) }); err != nil {
		return "", false, err
	}
	if err = s.Tokens.Remove(who); auth.CodeOf(err) == auth.CodeTokenInvalid {
		return who, false, nil
	}
	return who, true, err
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
		at := c.App.Now()
		if s.Gate != nil {
			signedOut, err := s.Gate.SignedOut(ctx, out.Actor)
			if err != nil {
				return out, err
			}
			if signedOut.After(at) { // by the clock of another node
				at = signedOut
			}
		}
		return out, s.Tokens.Add(out.Actor, out.Actor, out.Token, at)
	}
}

// RevokeToken returns the use case that revokes the token of a user or contact at this node.
func (s *Service) RevokeToken(entity string) func(context.Context, *app.Call, app.ByID) (app.None, error) {
	return func(ctx context.Context, c *app.Call, in app.ByID) (app.None, error) {
		who, found, err := s.removeToken(ctx, c, entity, in.ID)
		if err == nil && !found {
			err = &crm.Error{Code: crm.CodeNotFound, Item: who, Message: "there is no token of this person for this node"}
		}
		return app.None{}, err
	}
}

// whyRefused says what a connector's owner is to do.
var whyRefused = map[access.Refusal]string{
	access.Stopped:   "the connector was stopped; an administrator can start it",
	access.Ended:     "the connector has come to its end; an administrator can extend it",
	access.Idle:      "the connector was not used here for so long that this node refuses it; an administrator can start it again",
	access.Elsewhere: "the connector may not be used from this address; an administrator can add the address",
	access.Replaced:  "the connector has a newer token: use that",
}

// Connector returns the actor of the service account whose token has that hash, "" if there is
// none. If the account may not be used now from addr, it also returns the reason and an *auth.Error.
func (s *Service) Connector(ctx context.Context, hash, addr string) (actor string, why access.Refusal, err error) {
	var c access.Connector
	_, err = s.App.Read(ctx, app.Caller{Actor: "sign-in"}, app.Local, func(rd *store.Reader) error {
		e := rd.Schema().EntityByID(crm.EntityConnector)
		for _, f := range []crm.FieldID{crm.ConnectorToken, crm.ConnectorOldToken} {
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
	from, _ := netip.ParseAddr(addr) // an unknown address is the zero one, which no range contains
	now := s.App.Now()
	used := now
	if s.Uses != nil {
		used = s.Uses.Last(c.Actor())
	}
	if why := c.Refuses(now, hash, from, used); why != "" {
		return c.Actor(), why, &auth.Error{Code: auth.CodeConnector, Msg: whyRefused[why]}
	}
	if s.Uses != nil {
		err = s.Uses.Note(c.Actor(), now)
	}
	return c.Actor(), "", err
}

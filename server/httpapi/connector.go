package httpapi

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/http"
	"net/netip"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// bearer returns whom a token is of: whom this node has given it, or the connector that has it.
// An error may name a connector, too, which then may not ask.
func (s *Server) bearer(r *http.Request) (actor string, err error) {
	header := r.Header.Get("Authorization")
	actor, err = s.cfg.Authenticate(header)
	if auth.CodeOf(err) != auth.CodeTokenUnknown {
		return actor, err
	}
	hash, herr := auth.HashAuthorization(header)
	if herr != nil {
		return "", err
	}
	found, name, cerr := s.connector(r.Context(), hex.EncodeToString(hash[:]), addressOf(r))
	if !found {
		return "", cmp.Or(cerr, err)
	}
	return name, cerr
}

// whyRefused says what a connector's owner is to do.
var whyRefused = map[access.Refusal]string{
	access.Stopped:   "the connector was stopped; an administrator can start it",
	access.Ended:     "the connector has come to its end; an administrator can extend it",
	access.Idle:      "the connector was not used here for so long that this node refuses it; an administrator can start it again",
	access.Elsewhere: "the connector may not be used from this address; an administrator can add the address",
	access.Replaced:  "the connector has a newer token: use that",
}

// connector finds the one that has the token with a hash, and judges whether it is served.
func (s *Server) connector(ctx context.Context, hash, addr string) (found bool, actor string, err error) {
	var c access.Connector
	_, err = s.readAs(ctx, "sign-in", crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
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
		return false, "", err
	}
	from, err := netip.ParseAddr(addr)
	if err != nil {
		from = netip.Addr{} // which no range has
	}
	now := s.now()
	used := now
	if s.cfg.Uses != nil {
		used = s.cfg.Uses.Last(c.Actor())
	}
	if why := c.Refuses(now, hash, from, used); why != "" {
		s.metrics.connectors.WithLabelValues(string(why)).Inc()
		return true, c.Actor(), &auth.Error{Code: auth.CodeConnector, Msg: whyRefused[why]}
	}
	if s.cfg.Uses != nil {
		err = s.cfg.Uses.Note(c.Actor(), now)
	}
	return true, c.Actor(), err
}

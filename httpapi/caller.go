package httpapi

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/access"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/signin"
	"github.com/tradepost-crm/tradepost/store"
)

// A Caller is who asks: what a request knows of him.
type Caller struct {
	Actor     string    // whose rights count
	Address   string    // IP address that he asks from; "": unknown
	Session   string    // id of his session; "": he came with a token
	Confirmed time.Time // when he last proved who he is: in the session, or with a token at this node; zero: not yet

	owes  signin.Debt  // what his session lacks
	still func() error // see Server.still
}

// FreshFor is how long a proof is good for what asks for a fresh one.
const FreshFor = 15 * time.Minute

// Fresh returns an error with [CodeStepUp] if the caller has a session and last proved who he
// is longer ago than [FreshFor]. A token has nothing to prove anew.
func (c Caller) Fresh(now time.Time) error {
	if c.Session == "" || !c.Confirmed.IsZero() && now.Sub(c.Confirmed) < FreshFor {
		return nil
	}
	return &crm.Error{Code: CodeStepUp, Item: "session", Message: "this needs a fresh proof of who you are: confirm with your password or passkey, and try again"}
}

// Himself is Fresh for what gives away or destroys what is private, for which people who come with a
// token have to prove who they are too, in a browser beside. Programs, and the operator of the node, have
// nobody who could.
func (c Caller) Himself(now time.Time) error {
	if c.Session != "" || !access.Asks(c.Actor) || access.IsConnector(c.Actor) || now.Sub(c.Confirmed) < FreshFor {
		return c.Fresh(now)
	}
	return &crm.Error{Code: CodeStepUp, Item: c.Actor, Message: "this needs a fresh proof of who you are, which a token is not: sign in at this node in a browser, and do this again within 15 minutes"}
}

// askAgain is how often it is asked whether somebody may still have what is being made for him.
const askAgain = 500 * time.Millisecond

// while runs what takes long to answer. If the caller may not have it any more its context ends, and
// while returns why. It asks in a transaction of its own, so it must not be called in one.
func (c Caller) while(ctx context.Context, make func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var asking sync.WaitGroup
	asking.Go(func() {
		tick := time.NewTicker(askAgain)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if err := c.still(); err != nil {
				cancel(err)
				return
			}
		}
	})
	err := make(ctx)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	cancel(nil)
	asking.Wait()
	return err
}

// headerUnattended marks a request that a page makes by itself, with nobody before it: it keeps no session alive.
const headerUnattended = "Tradepost-Unattended"

// callerOf returns who asks, or has asked and is still being answered.
func (s *Server) callerOf(r *http.Request, asks bool) (Caller, error) {
	c := Caller{Address: addressOf(r)}
	var err error
	if secret := cookie(r, cookieSession); secret != "" && s.cfg.Gate != nil && r.Header.Get("Authorization") == "" {
		who, x, debt, err := s.cfg.Gate.Who(r.Context(), secret, asks && r.Header.Get(headerUnattended) == "")
		c.Actor, c.Session, c.Confirmed, c.owes = who.Email, x.ID, x.Confirmed, debt
		return c, err
	}
	c.Actor, err = s.bearer(r)
	if err == nil && s.cfg.Gate != nil && access.Asks(c.Actor) {
		c.Confirmed, err = s.cfg.Gate.Proved(r.Context(), c.Actor, s.now().Add(-FreshFor))
	}
	return c, err
}

// weigh notes whether the ops, which are the edit or a part of it, change who may do what. It refuses
// to take back that somebody was signed out everywhere: whoever had his session would be in again.
func (ed *edit) weigh(rd *store.Reader, ops []crm.Op) error {
	ed.empowers = ed.empowers || access.Empowers(rd.Schema(), ops)
	e := rd.Schema().Entity("user")
	if e == nil || e.Field("signed_out") == nil {
		return nil
	}
	f := e.Field("signed_out").ID
	for _, op := range ops {
		i := slices.IndexFunc(op.Cells, func(c crm.Input) bool { return c.Field == f })
		if op.Entity != e.ID || i < 0 {
			continue
		}
		was, err := rd.Record(e.ID, op.Record)
		if err != nil {
			return err
		}
		if was != nil && op.Cells[i].Value.Time().Before(was.Value(f).Time()) {
			return &crm.Error{Code: crm.CodeForbidden, Item: "signed_out", Message: "a new password and a sign-out everywhere are not taken back: sign in again"}
		}
	}
	return nil
}

// addressOf returns the IP address of who asks, "" if it is unknown.
func addressOf(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	return host
}

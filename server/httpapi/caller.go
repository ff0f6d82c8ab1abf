package httpapi

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// A Caller is the authenticated sender of a request.
type Caller struct {
	app.Caller
	Address string // IP address; "": unknown

	owes  identity.Debt // what the session lacks
	still func() error  // see Server.still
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
	c := Caller{Caller: app.Caller{Channel: app.API}, Address: addressOf(r)}
	var err error
	if secret := cookie(r, cookieSession); secret != "" && s.cfg.Gate != nil && r.Header.Get("Authorization") == "" {
		who, x, debt, err := s.cfg.Gate.Who(r.Context(), secret, asks && r.Header.Get(headerUnattended) == "")
		c.Actor, c.Session, c.AuthenticatedAt, c.owes = who.Email, x.ID, x.Confirmed, debt
		return c, err
	}
	c.Actor, err = s.bearer(r)
	if err == nil && s.cfg.Gate != nil && access.Asks(c.Actor) {
		c.AuthenticatedAt, err = s.cfg.Gate.Proved(r.Context(), c.Actor, s.now().Add(-app.RecentLogin))
	}
	return c, err
}

// addressOf returns the IP address of who asks, "" if it is unknown.
func addressOf(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	return host
}

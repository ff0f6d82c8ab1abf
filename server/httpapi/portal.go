package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// portalPath is below which customers are served. What is there knows their sessions and no others, and what
// is elsewhere does not know them.
const portalPath = "/portal"

// cookieCustomer has the session of a customer.
const cookieCustomer = "customer"

// portalRoutes are how customers sign in, and those routes that are for them too.
func (s *Server) portalRoutes() []route {
	if s.cfg.Portal == nil {
		return nil
	}
	out := []route{
		{method: "GET", path: "/api/v1/about", open: true, handle: s.aboutPortal},
		{method: "POST", path: "/api/v1/link", open: true, handle: s.askLink},
		{method: "POST", path: "/api/v1/session", open: true, handle: s.enterPortal},
		{method: "GET", path: "/api/v1/session", customer: true, handle: s.showCustomer},
		{method: "DELETE", path: "/api/v1/session", customer: true, handle: s.leavePortal},
		{method: "POST", path: "/api/v1/password", customer: true, handle: s.setCustomerPassword},
	}
	for _, r := range s.routes() {
		if r.customer {
			r.handle = aboutBusiness(r.handle)
			out = append(out, r)
		}
	}
	for i := range out {
		out[i].under = portalPath
	}
	return out
}

// aboutBusiness refuses the records of the cluster itself, as what happened to edits: they name who works here.
func aboutBusiness(h handler) handler {
	return func(w http.ResponseWriter, r *http.Request, c Caller) error {
		if name := r.PathValue("entity"); slices.Contains([]string{"attention", "merge"}, name) {
			return &crm.Error{Code: crm.CodeUnknownEntity, Item: name, Message: "there is no such entity"}
		}
		return h(w, r, c)
	}
}

// customerOf returns the customer who asks.
func (s *Server) customerOf(r *http.Request, asks bool) (Caller, error) {
	c := Caller{Caller: app.Caller{Channel: app.Portal}, Address: addressOf(r)}
	who, x, err := s.cfg.Portal.Who(r.Context(), cookie(r, cookieCustomer), asks)
	if err != nil {
		return c, err
	}
	c.Actor, c.Session, c.AuthenticatedAt = access.CustomerActor(who.ID), x.ID, x.Confirmed
	return c, nil
}

// aboutPortal answers GET /portal/api/v1/about.
func (s *Server) aboutPortal(w http.ResponseWriter, _ *http.Request, _ Caller) error {
	return writeJSON(w, http.StatusOK, api.About{Company: s.cfg.Company.Name, Colour: s.cfg.Company.Colour, Mail: s.cfg.Mail != nil})
}

func customerText(c identity.Customer) api.CustomerText {
	return api.CustomerText{ID: c.ID.String(), Name: c.Name}
}

// enterPortal answers POST /portal/api/v1/session: the secret of a link, or an e-mail address and a password.
func (s *Server) enterPortal(w http.ResponseWriter, r *http.Request, _ Caller) error {
	var link, email, password string
	if err := readShape(w, r, shape{"link": &link, "email": &email, "password": &password}); err != nil {
		return err
	}
	var in identity.Admitted
	var err error
	if link != "" {
		in, err = s.cfg.Portal.Open(r.Context(), visitorOf(r), link)
	} else {
		in, err = s.cfg.Portal.Enter(r.Context(), visitorOf(r), email, password)
	}
	look := &w.(*recorder).look
	if !in.ID.IsZero() {
		look.entry.Records = append(look.entry.Records, in.ID)
	}
	if err != nil {
		return err
	}
	if err := look.recognise(access.CustomerActor(in.ID)); err != nil {
		_ = s.cfg.Portal.Leave(in.Session.ID) // nobody has its secret
		return err
	}
	if _, before, err := s.cfg.Portal.Who(r.Context(), cookie(r, cookieCustomer), false); err == nil {
		if err := s.cfg.Portal.Leave(before.ID); err != nil {
			return err
		}
	}
	setCookie(w, r, cookieCustomer, in.Secret)
	return writeJSON(w, http.StatusCreated, customerText(in.Customer))
}

// showCustomer answers GET /portal/api/v1/session.
func (s *Server) showCustomer(w http.ResponseWriter, r *http.Request, _ Caller) error {
	who, _, err := s.cfg.Portal.Who(r.Context(), cookie(r, cookieCustomer), true)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, customerText(who))
}

// leavePortal answers DELETE /portal/api/v1/session.
func (s *Server) leavePortal(w http.ResponseWriter, r *http.Request, c Caller) error {
	if err := s.cfg.Portal.Leave(c.Session); err != nil {
		return err
	}
	setCookie(w, r, cookieCustomer, "")
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// setCustomerPassword answers POST /portal/api/v1/password. It needs a fresh proof, as by a new link.
func (s *Server) setCustomerPassword(w http.ResponseWriter, r *http.Request, c Caller) error {
	if err := c.RequireRecentSession(s.now()); err != nil {
		return err
	}
	var password string
	if err := readShape(w, r, shape{"password": &password}); err != nil {
		return err
	}
	_, x, err := s.cfg.Portal.Who(r.Context(), cookie(r, cookieCustomer), true)
	if err != nil {
		return err
	}
	if err := s.cfg.Portal.SetPassword(r.Context(), x, password); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// linkAsked is a link that somebody wants to be sent.
type linkAsked struct{ email, language string }

// maxLinksAsked is how many may wait.
const maxLinksAsked = 200

// askLink answers POST /portal/api/v1/link. What is done about it follows later, so that neither the answer
// nor its time tells whether somebody has that address.
func (s *Server) askLink(w http.ResponseWriter, r *http.Request, _ Caller) error {
	var asked linkAsked
	if err := readShape(w, r, shape{"email": &asked.email, "language": &asked.language}); err != nil {
		return err
	}
	if err := cmp.Or(s.posts(), s.cfg.Portal.Admits(visitorOf(r))); err != nil {
		return err
	}
	select {
	case s.links <- asked:
	default:
		return &crm.Error{Code: mail.CodeUnavailable, Item: "link", Message: "too many people ask for a link: try again in some minutes"}
	}
	return writeJSON(w, http.StatusAccepted, struct{}{})
}

// sendLinks writes the letters that are asked for until ctx ends.
func (s *Server) sendLinks(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case asked := <-s.links:
			if err := s.sendLink(ctx, asked); err != nil {
				s.log.Warn("a customer's link was not sent", "error", err)
			}
		}
	}
}

func (s *Server) sendLink(ctx context.Context, asked linkAsked) error {
	keys, err := s.cfg.Portal.Ask(ctx, asked.email)
	for _, k := range keys {
		err = cmp.Or(err, s.post(ctx, mail.SignIn, addressee{k.Email, k.Name, cmp.Or(k.Language, asked.language)}, linkPath(k)))
	}
	return err
}

// sweepEvery is how long the address of who was erased may stay among the keys of customers.
const sweepEvery = time.Hour

// sweepPortal has the portal forget who is no customer any more until ctx ends.
func (s *Server) sweepPortal(ctx context.Context) {
	if s.cfg.Portal == nil {
		return
	}
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if s.cfg.App.Ready() != nil { // it may not have its contacts yet
			continue
		}
		if err := s.cfg.Portal.Sweep(ctx); err != nil && ctx.Err() == nil {
			s.log.Warn("former customers were not forgotten; it will be tried again", "error", err)
		}
	}
}

// linkPath is the page that a key opens. What follows the # no server and no log sees.
func linkPath(k identity.Key) string { return portalPath + "/#link=" + k.Secret }

// inviteCustomer answers POST /api/v1/contact/{id}/invitation by who may edit the contact: it may use the
// portal from now on, and gets a link. Without mail the answer has it.
func (s *Server) inviteCustomer(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if s.cfg.Portal == nil {
		return elsewhere("invite a customer", "a node where people work")
	}
	if err := readShape(w, r, shape{}); err != nil {
		return err
	}
	id, err := s.openPortal(r, caller)
	if err != nil {
		return err
	}
	k, err := s.cfg.Portal.Invite(r.Context(), id)
	if err != nil {
		return err
	}
	if s.cfg.Mail == nil {
		return writeJSON(w, http.StatusCreated, api.Invitation{Path: linkPath(k), Until: k.Until})
	}
	if err := s.post(r.Context(), mail.Welcome, addressee{k.Email, k.Name, k.Language}, linkPath(k)); err != nil {
		return err
	}
	return writeJSON(w, http.StatusCreated, api.Invitation{SentTo: k.Email, Until: k.Until})
}

// openPortal lets the contact in the path use the portal, and returns its id.
func (s *Server) openPortal(r *http.Request, caller Caller) (crm.RecordID, error) {
	id, err := pathID(r)
	if err != nil {
		return id, err
	}
	req := crm.Request{Actor: caller.Actor, Intent: "contact.invite"}
	open := false
	_, err = s.readAs(r.Context(), caller.Actor, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		e, contact, err := app.LiveRecord(rd, "contact", id)
		if err != nil {
			return err
		}
		edits, err := rd.To(access.Edit)
		if err != nil {
			return err
		}
		theirs, err := edits.Record(e.ID, contact.ID)
		if err != nil {
			return err
		}
		f := e.Field("portal")
		switch {
		case f == nil || theirs == nil:
			return &crm.Error{Code: crm.CodeForbidden, Item: "portal", Message: "your role does not let you invite customers; ask who may, or an administrator"}
		case addresseeOf(e, contact).email == "":
			return &crm.Error{Code: crm.CodeRequired, Item: "email", Message: "the contact has no e-mail address, by which customers sign in: enter it first"}
		}
		id, open = contact.ID, contact.Value(f.ID).Bool()
		req.Ops = []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: id, Seen: rd.Token(contact), Cells: []crm.Input{{Field: f.ID, Value: crm.BoolValue(true)}}}}
		return rd.Permit(req.Ops) // also if it is open: a link shows who has it what the customer sees
	})
	if err != nil || open {
		return id, err
	}
	if err := s.cfg.Portal.Forget(id.String()); err != nil { // it may have been closed to shut a thief out
		return id, err
	}
	_, err = s.cfg.App.Commit(r.Context(), caller.Caller, req)
	return id, err
}

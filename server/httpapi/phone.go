package httpapi

import (
	"net/http"
	"net/textproto"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/channel/phone"
)

func (s *Server) phoneRoutes() []route {
	atMaster := func(h handler) handler { return h.onlyIf(s.cfg.App.Env().Master, "manage phone lines", "a master") }
	return withTag("inbound",
		newRoute("GET /api/v1/phone-lines", "list_phone_lines", admins, app.AuditRead, handleCall(phone.Lines), "List the phone lines of this node"),
		newRoute("POST /api/v1/phone-lines", "save_phone_line", admins, app.AuditAction,
			atMaster(handleCall(phone.SaveLine)), "Create a phone line or replace its settings", needsRecentLogin),
		newRoute("DELETE /api/v1/phone-lines/{name}", "remove_phone_line", admins, app.AuditAction,
			atMaster(handleCall(phone.RemoveLine)), "Remove a phone line"),
		newRoute("GET /api/v1/calls/dialer", "get_dialer", staff, app.AuditDenials,
			handleCall(phone.Dialer), "Get the line on which the caller can start calls", excludedFromDemand),
		newRoute("POST /api/v1/calls", "start_call", staff, app.AuditAction, handleCall(s.phone.Dial), "Start a call through the phone provider", created),
		newRoute("POST /api/v1/calls/{id}/claim", "claim_call", staff, app.AuditAction,
			handleCall(s.phone.Claim), "Become the owner of an unowned call that rang for the caller"),
		newRoute("GET /api/v1/channel-refusals", "list_channel_refusals", admins, app.AuditRead,
			handleCall(channel.Refusals), "List the input that this node's channels have refused"),
		newRoute("GET /api/v1/sender-candidates", "list_sender_candidates", staff, app.AuditRead,
			handleRead("search", channel.Candidates), "List the customers who may have sent an activity or opened a case"),
	)
}

// receiveCallEvent handles POST /phone/{line}. The signature of the request authenticates it.
func (s *Server) receiveCallEvent(x *exchange, r *http.Request) error {
	x.call.Consistency = app.Local
	return s.acceptInput(x, "phone", func() error {
		reply, err := s.phone.Receive(x.ctx(), &x.call, phone.Webhook{
			Line:   r.PathValue("line"),
			URI:    r.URL.RequestURI(),
			Header: textproto.MIMEHeader(r.Header),
			Body:   r.Body,
		})
		if err != nil {
			return err
		}
		return x.sendResult(reply)
	})
}

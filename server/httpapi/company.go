package httpapi

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/outgoing"
)

// companyRoutes returns the routes for the company's own settings.
func (s *Server) companyRoutes() []route {
	atMaster := func(h handler) handler {
		return h.onlyIf(s.cfg.App.Env().Master, "change the company's settings", "a master")
	}
	return withTag("company",
		newRoute("PATCH /api/v1/company-settings", "change_company", admins, app.AuditAction,
			atMaster(handleCall(company.Editor{Sources: s.dependencySources()}.Change)),
			"Change the company's letterhead, currency and regional settings in one edit"),
		newRoute("GET /api/v1/mail-server", "get_mail_server", admins, app.AuditDenials, handleCall(company.GetMailServer),
			"Get the settings for outgoing email"),
		newRoute("PUT /api/v1/mail-server", "set_mail_server", admins, app.AuditAction, atMaster(handleCall(outgoing.SetMailServer)),
			"Test and replace the settings for outgoing email", needsRecentLogin),
		newRoute("DELETE /api/v1/mail-server", "remove_mail_server", admins, app.AuditAction, atMaster(handleCall(company.RemoveMailServer)),
			"Remove the company's SMTP server and its secrets", needsRecentLogin))
}

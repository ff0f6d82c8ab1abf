package httpapi

import (
	"bytes"
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/campaign"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// unsubscribePattern accepts requests from any origin, such as a webmail client. Its token is the only credential.
const unsubscribePattern = "POST " + outgoing.UnsubscribePath + "{token}"

// campaignRoutes returns the operations that a campaign has in addition to those of every record.
func campaignRoutes() []route {
	return withTag("campaigns",
		newRoute("GET /api/v1/campaign/{id}/audience", "campaign_audience", staff, app.AuditRead,
			handleCall(campaign.Audience).withQueryMetrics("report"),
			"Count who would get a campaign, and why others would not", scansEntity),
		newRoute("GET /api/v1/campaign/{id}/results", "campaign_results", staff, app.AuditRead,
			handleRead("report", campaign.Results),
			"Get the deliveries, responses, leads and revenue of a campaign", scansEntity),
		newRoute("POST /api/v1/campaign/{id}/test", "test_campaign", staff, app.AuditEdit,
			handleCall(campaign.SendTest), "Queue a test email in each language"),
		newRoute("POST /api/v1/campaign/{id}/send", "send_campaign", staff, app.AuditEdit,
			handleCall(campaign.Schedule), "Start, schedule or resume a campaign"),
		newRoute("POST /api/v1/campaign/{id}/pause", "pause_campaign", staff, app.AuditEdit,
			handleCall(campaign.Pause), "Pause a campaign"),
		newRoute("POST /api/v1/campaign/{id}/cancel", "cancel_campaign", staff, app.AuditEdit,
			handleCall(campaign.Cancel), "Cancel a campaign and skip its pending members"),
	)
}

// unsubscribePage asks for confirmation on GET, because link scanners open every link, and unsubscribes on POST (RFC 8058).
func (s *Server) unsubscribePage(x *exchange, r *http.Request) error {
	state, status, action := "confirm", http.StatusOK, campaign.CheckToken
	if r.Method == http.MethodPost {
		state, action = "done", campaign.Unsubscribe
	}
	switch err := action(x.ctx(), s.cfg.App, r.PathValue("token")); {
	case err == nil:
	case crm.CodeOf(err) == crm.CodeNotFound:
		state, status = "invalid", http.StatusNotFound
	default:
		s.log.WarnContext(x.ctx(), "failed to unsubscribe", "error", err)
		state, status = "failed", http.StatusServiceUnavailable
	}
	data := struct {
		*i18n.Texts
		Company, State string
	}{i18n.SignInTexts(i18n.PreferredLanguages("", r.Header.Get("Accept-Language"))...), s.brand(x.ctx()).Name, state}
	var b bytes.Buffer
	if err := pageTemplates.ExecuteTemplate(&b, "unsubscribe.html", data); err != nil {
		return err
	}
	x.Header().Set("Content-Type", "text/html; charset=utf-8")
	x.WriteHeader(status)
	x.Write(b.Bytes())
	return nil
}

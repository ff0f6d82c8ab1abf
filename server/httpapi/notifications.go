package httpapi

import (
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/notifications"
)

// subscriptionRoutes returns the operations on a user's notification emails and calendar link.
func subscriptionRoutes() []route {
	return withTag("records",
		newRoute("GET /api/v1/notifications/settings", "get_notification_settings", staff, app.AuditRead,
			handleCall(notifications.Settings), "Get which notifications you get by email, and whether you have a calendar link"),
		newRoute("PUT /api/v1/notifications/settings", "set_notification_email", staff, app.AuditEdit,
			handleCall(notifications.SetEmail), "Choose which notifications you get by email"),
		newRoute("POST /api/v1/agenda/link", "create_calendar_link", staff, app.AuditAction,
			handleCall(notifications.CreateCalendarLink), "Create your iCalendar link, and revoke the previous one", created),
		newRoute("DELETE /api/v1/agenda/link", "revoke_calendar_link", staff, app.AuditEdit,
			handleCall(notifications.RevokeCalendarLink), "Revoke your iCalendar link"),
	)
}

// calendarFeed serves calendar programs, which cannot sign in. Its token is the only credential.
func (s *Server) calendarFeed(x *exchange, r *http.Request) error {
	if err := s.checkUnlocked(false); err != nil {
		return err
	}
	feed, err := notifications.Calendar(x.ctx(), s.cfg.App, r.URL.Query().Get("token"))
	if err != nil {
		return err
	}
	x.Header().Set("Content-Type", "text/calendar; charset=utf-8")
	x.Write(feed)
	return nil
}

package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Subscriptions manages the caller's notification emails and calendar link. The caller must be a user.
type Subscriptions struct{ c *Client }

// Get returns the current settings.
func (s Subscriptions) Get(ctx context.Context) (api.NotificationSettings, error) {
	return fetch[api.NotificationSettings](ctx, s.c, request{method: "GET", path: path("notifications", "settings")})
}

// SetEmail selects the notifications to email: api.EmailNone, api.EmailReminders or api.EmailAll.
func (s Subscriptions) SetEmail(ctx context.Context, which string) (api.WriteResult, error) {
	body := api.NotificationEmail{Email: which}
	return fetch[api.WriteResult](ctx, s.c, request{method: "PUT", path: path("notifications", "settings"), body: body})
}

// CreateCalendarLink returns a new link, and revokes the previous one.
func (s Subscriptions) CreateCalendarLink(ctx context.Context) (api.CalendarLink, error) {
	return fetch[api.CalendarLink](ctx, s.c, request{method: "POST", path: path("agenda", "link")})
}

// RevokeCalendarLink revokes the link, if there is one.
func (s Subscriptions) RevokeCalendarLink(ctx context.Context) (api.WriteResult, error) {
	return fetch[api.WriteResult](ctx, s.c, request{method: "DELETE", path: path("agenda", "link")})
}

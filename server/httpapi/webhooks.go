package httpapi

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/webhook"
)

// webhookRoutes returns the routes for webhooks and for pausing the job queue, which only masters have.
func webhookRoutes(cfg *Config) []route {
	routes := slices.Concat(withTag("webhooks",
		newRoute("GET /api/v1/webhooks", "list_webhooks", admins, app.AuditRead, handleCall(webhook.List), "List webhooks"),
		newRoute("POST /api/v1/webhooks", "add_webhook", admins, app.AuditAction,
			handleCall(webhook.Create), "Create a webhook and return its secret", created, needsRecentLogin),
		newRoute("PATCH /api/v1/webhooks/{name}", "change_webhook", admins, app.AuditAction,
			handleCall(webhook.Update), "Change, enable or disable a webhook", needsRecentLogin),
		newRoute("DELETE /api/v1/webhooks/{name}", "remove_webhook", admins, app.AuditAction,
			handleCall(webhook.Remove), "Remove a webhook and its deliveries"),
		newRoute("POST /api/v1/webhooks/{name}/rotate-secret", "rotate_webhook_secret", admins, app.AuditAction,
			handleCall(webhook.RotateSecret), "Replace the secret of a webhook", needsRecentLogin),
		newRoute("GET /api/v1/webhooks/{name}/deliveries", "list_webhook_deliveries", admins, app.AuditRead,
			handleCall(webhook.Deliveries), "List the deliveries of a webhook, latest first"),
		newRoute("POST /api/v1/webhooks/{name}/replay", "replay_webhook", admins, app.AuditAction, handleCall(webhook.Replay), "Send deliveries again"),
	), withTag("jobs",
		newRoute("POST /api/v1/job-queue/pause", "pause_job_queue", admins, app.AuditAction, handleCall(queue.Pause), "Stop starting outbound jobs"),
		newRoute("POST /api/v1/job-queue/resume", "resume_job_queue", admins, app.AuditAction,
			handleCall(queue.Resume), "Run queued jobs again after a pause or a restore"),
	))
	for i := range routes {
		routes[i].handler = routes[i].onlyIf(cfg.App.Env().Master, "manage webhooks and the job queue", "a master")
	}
	return routes
}

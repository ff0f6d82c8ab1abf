package httpapi

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/workflow"
)

func (s *Server) jobRoutes() []route {
	j := bulk.Service{Jobs: s.cfg.Jobs, Sources: s.dependencySources(), Cancelers: workflow.Cancelers()}
	routes := withTag("jobs",
		newRoute("GET /api/v1/jobs", "list_jobs", staff, app.AuditRead, handleCall(j.List), "List jobs of all kinds", whileDrained),
		newRoute("POST /api/v1/jobs", "upload_import", staff, app.AuditAction,
			handleCall(j.Upload), "Upload a file to import", created, noDeadline, idempotent),
		newRoute("POST /api/v1/mass-updates", "start_mass_update", staff, app.AuditAction,
			handleCall(j.StartMass), "Start a job that changes many records, or undoes such a change",
			accepted, idempotent, scansEntity),
		newRoute("POST /api/v1/mass-updates/preview", "preview_mass_update", staff, app.AuditRead,
			handleCall(j.PreviewMass), "Count the records that a mass update would change", scansEntity),
		newRoute("GET /api/v1/jobs/{id}", "get_job", staff, app.AuditRead,
			handleCall(j.Get), "Get the progress of an import or mass update", whileDrained),
		newRoute("GET /api/v1/jobs/{id}/status", "get_job_status", staff, app.AuditRead,
			handleCall(j.Status), "Get the status of a job of any kind", whileDrained),
		newRoute("DELETE /api/v1/jobs/{id}", "remove_job", staff, app.AuditAction,
			handleCall(j.Remove), "Remove a job that is not running; its records are kept", whileDrained),
		newRoute("POST /api/v1/jobs/{id}/analyze", "analyze_import", staff, app.AuditAction,
			handleCall(j.Analyze), "Analyze the file and map its columns to fields", noDeadline, parsesUpload),
		newRoute("POST /api/v1/jobs/{id}/plan", "plan_import", staff, app.AuditAction,
			handleCall(j.Plan), "Get the plan for importing an archive", noDeadline, parsesUpload),
		newRoute("POST /api/v1/jobs/{id}/preview", "preview_import", staff, app.AuditAction,
			handleCall(j.Preview), "Preview the first rows of an import", parsesUpload),
		newRoute("GET /api/v1/jobs/{id}/cells", "list_invalid_rows", staff, app.AuditRead,
			handleCall(j.InvalidRows), "List the rows that failed, or would fail", whileDrained, parsesUpload),
		newRoute("PUT /api/v1/jobs/{id}/cells", "correct_cells", staff, app.AuditAction,
			handleCall(j.Correct), "Correct cells of a file before it is imported", parsesUpload),
		newRoute("POST /api/v1/jobs/{id}/start", "start_import", staff, app.AuditAction,
			handleCall(j.Start), "Start an import, or a dry run", accepted, noDeadline, idempotent, parsesUpload),
		newRoute("POST /api/v1/jobs/{id}/cancel", "cancel_job", staff, app.AuditAction,
			handleCall(j.Cancel), "Cancel a job; changes made so far are kept", whileDrained),
		newRoute("POST /api/v1/jobs/{id}/retry", "retry_job", staff, app.AuditAction,
			handleCall(j.Retry), "Continue a failed, canceled or waiting job now", idempotent, continuesJob),
		newRoute("GET /api/v1/job-queue", "job_queue_status", admins, app.AuditRead,
			handleCall(j.QueueStatus), "Get the status of the job queue"),
		newRoute("POST /api/v1/jobs/{id}/undo", "undo_job", staff, app.AuditAction,
			handleCall(j.Undo), "Undo an import", accepted, idempotent, continuesJob),
		newRoute("GET /api/v1/jobs/{id}/failed", "download_failed_rows", staff, app.AuditRead, handleStream(func(x *exchange, in bulk.ID) error {
			mediaType, write, err := j.FailedRows(x.ctx(), &x.call, in)
			if err != nil {
				return err
			}
			return x.download(mediaType, write)
		}, mediaCSV, "application/zip"), "Download the rows that failed, with the reasons", whileDrained),
	)
	for i, r := range routes {
		routes[i].handler = r.onlyIf(j.Jobs != nil, "import", "a node that runs jobs")
	}
	return routes
}

package httpapi

import (
	"io"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/jobs"
)

func (s *Server) jobRoutes() []route {
	j := jobs.Service{Jobs: s.cfg.Jobs}
	routes := tagged("jobs",
		op("GET /api/v1/jobs", "list_jobs", staff, app.AuditRead, call(j.List), "List jobs, newest first", whileDrained),
		op("POST /api/v1/jobs", "upload_import", staff, app.AuditAction, call(j.Upload), "Upload a file to import", created, slow, idempotent),
		op("POST /api/v1/mass-updates", "start_mass_update", staff, app.AuditAction, call(j.StartMass), "Start a job that changes many records, or undoes such a change", accepted, idempotent),
		op("POST /api/v1/mass-updates/preview", "preview_mass_update", staff, app.AuditRead, call(j.PreviewMass), "Count the records that a mass update would change"),
		op("GET /api/v1/jobs/{id}", "get_job", staff, app.AuditRead, call(j.Get), "Get the progress of a job", whileDrained),
		op("DELETE /api/v1/jobs/{id}", "remove_job", staff, app.AuditAction, call(j.Remove), "Remove a job that is not running; its records are kept"),
		op("POST /api/v1/jobs/{id}/survey", "survey_import", staff, app.AuditAction, call(j.Survey), "Analyze the file and map its columns to fields", slow),
		op("POST /api/v1/jobs/{id}/preview", "preview_import", staff, app.AuditAction, call(j.Preview), "Preview the first rows of an import"),
		op("GET /api/v1/jobs/{id}/cells", "list_invalid_rows", staff, app.AuditRead, call(j.InvalidRows), "List the rows that failed, or would fail", whileDrained),
		op("PUT /api/v1/jobs/{id}/cells", "correct_cells", staff, app.AuditAction, call(j.Correct), "Correct cells of a file before it is imported"),
		op("POST /api/v1/jobs/{id}/start", "start_import", staff, app.AuditAction, call(j.Start), "Start an import, or a dry run", accepted, slow, idempotent),
		op("POST /api/v1/jobs/{id}/cancel", "cancel_job", staff, app.AuditAction, call(j.Cancel), "Cancel a job; changes made so far are kept", accepted, whileDrained),
		op("POST /api/v1/jobs/{id}/resume", "resume_job", staff, app.AuditAction, call(j.Resume), "Resume a stopped job", accepted, idempotent),
		op("POST /api/v1/jobs/{id}/undo", "undo_job", staff, app.AuditAction, call(j.Undo), "Undo an import", accepted, idempotent),
		op("GET /api/v1/jobs/{id}/failed", "download_failed_rows", staff, app.AuditRead, stream(func(x *exchange, in jobs.ID) error {
			return x.download(mediaCSV, func(w io.Writer) error { return j.FailedRows(x.ctx(), &x.call, in, w) })
		}, mediaCSV), "Download the rows that failed, with the reasons", whileDrained),
	)
	for i, r := range routes {
		routes[i].handler = r.only(j.Jobs != nil, "import", "a node that runs jobs")
	}
	return routes
}

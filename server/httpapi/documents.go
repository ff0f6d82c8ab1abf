package httpapi

import (
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/document"
)

func documentRoutes(cfg *Config) (routes []route) {
	d := cfg.Documents
	for _, entity := range document.Entities {
		path, name, audience := "GET /api/v1/"+entity+"/{id}/", strings.ReplaceAll(entity, "_", " "), staff
		if entity == "invoice" || entity == "credit_note" {
			audience = staffAndCustomers
		}
		routes = append(routes, newRoute(path+"pdf", "download_"+entity+"_pdf", audience, app.AuditRead,
			handleCall(d.Download(entity)).withMediaTypes(document.MediaType), "Download one "+name+" as a PDF"))
		if entity != "quote" {
			routes = append(routes, newRoute(path+"warnings", "list_"+entity+"_warnings", staff, app.AuditRead,
				handleRead("point", d.Warnings(entity)), "List the details that one "+name+" lacks for billing"))
		}
	}
	return withTag("documents", append(routes,
		newRoute("GET /api/v1/account/{id}/statement", "download_account_statement", staff, app.AuditRead,
			handleCall(d.Statement).withMediaTypes(document.MediaType), "Download an account's statement for a period as a PDF"),
		newRoute("POST /api/v1/message_template/preview", "preview_template", staff, app.AuditRead,
			handleRead("point", document.PreviewText), "Fill in the merge fields of a text for one record"),
		newRoute("POST /api/v1/letters", "create_letters", staff, app.AuditExport, handleCall(d.CreateLetters),
			"Create letters as one PDF, and log each on its timeline", idempotent, noDeadline),
		newRoute("POST /api/v1/letters/preview", "preview_letters", staff, app.AuditExport,
			handleCall(d.PreviewLetters), "Create letters as one PDF without logging them", noDeadline),
		newRoute("POST /api/v1/faxes", "send_fax", staff, app.AuditAction,
			handleCall(d.SendFax), "Send a letter or a sales document by fax", created, idempotent),
		newRoute("POST /api/v1/faxes/preview", "preview_fax", staff, app.AuditRead,
			handleCall(d.PreviewFax), "Get the number and the PDF of a fax without sending it"),
	)...)
}

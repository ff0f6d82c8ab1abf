package httpapi

import (
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/document"
)

func (s *Server) documentRoutes() (routes []route) {
	d := s.cfg.Documents
	for _, entity := range document.Entities {
		routes = append(routes, newRoute("GET /api/v1/"+entity+"/{id}/pdf", "download_"+entity+"_pdf", staff, app.AuditRead,
			handleCall(d.Download(entity)).withMediaTypes(document.MediaType), "Download one "+strings.ReplaceAll(entity, "_", " ")+" as a PDF"))
	}
	return withTag("documents", routes...)
}

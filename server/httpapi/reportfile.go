package httpapi

import (
	"context"
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/web"
)

// formatPDF is a format of reports beside CSV.
const formatPDF = "pdf"

var reportTypes = map[string]string{formatPDF: "application/pdf", importer.CSV: mediaTypes[importer.CSV]}

// reportFile answers GET /api/v1/reports/file?format=&title=&language= and the parameters of a report with a
// file: for who may write the records that are counted into one.
func (s *Server) reportFile(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, append([]string{"format", "title", "language"}, reportParams...)...)
	if err != nil {
		return err
	}
	asked, err := summaryOf(q)
	if err != nil {
		return err
	}
	return s.sendFile(w, r, caller, q, func(*store.Reader, *web.Texts) (printout, error) {
		return printout{title: q.text("title"), parts: []printoutPart{{asked: asked}}}, nil
	})
}

// dashboardFile answers GET /api/v1/dashboards/{id}/file?format=&language= with a file of all its cards.
func (s *Server) dashboardFile(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "format", "language")
	if err != nil {
		return err
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	return s.sendFile(w, r, caller, q, func(rd *store.Reader, texts *web.Texts) (printout, error) {
		return dashboardPrintout(rd, id, texts)
	})
}

// sendFile answers with a printout, in the format and the language that q names.
func (s *Server) sendFile(w http.ResponseWriter, r *http.Request, caller Caller, q params, find printoutFinder) error {
	format := q.text("format")
	if reportTypes[format] == "" {
		return app.Invalid("format", "%q is not csv or pdf", app.Truncate(format))
	}
	return caller.while(r.Context(), func(ctx context.Context) error {
		_, b, err := s.printed(ctx, caller.Actor, find, format, web.In(languages(r, q.text("language"))...))
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", reportTypes[format])
		w.WriteHeader(http.StatusOK)
		_, err = w.Write(b)
		return err
	})
}

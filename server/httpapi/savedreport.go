package httpapi

import (
	"net/http"
	"slices"

	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/store"
)

// savedReports answers GET /api/v1/reports/saved?mine=.
func (s *Server) savedReports(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "mine")
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		found, err := reports.Saved(rd, caller.Actor)
		if err != nil {
			return 0, err
		}
		if q.text("mine") == "true" {
			found = slices.DeleteFunc(found, func(v api.SavedReport) bool { return v.By != caller.Actor })
		}
		return len(found), p.marshal(api.Items[api.SavedReport]{Items: found})
	})
}

package httpapi

import (
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/store"
)

// annex answers GET /api/v1/{entity}/{id}/annex.
func (s *Server) annex(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		_, rec, err := app.LiveRecord(rd, r.PathValue("entity"), id)
		if err != nil {
			return 1, err
		}
		files, err := attached(rd, rec.ID)
		if err != nil {
			return 1, err
		}
		open, scanned, err := attentions(rd, params{"record": {rec.ID.String()}})
		if err != nil {
			return 1, err
		}
		return 1 + len(files) + scanned, p.marshal(api.Annex{Files: files, Attention: open.Items})
	})
}

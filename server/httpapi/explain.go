package httpapi

import (
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// explainRights answers GET /api/v1/user/{id}/rights?entity=&record= with an [access.Explanation].
func (s *Server) explainRights(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "entity", "record")
	if err != nil {
		return err
	}
	user, err := pathID(r)
	if err != nil {
		return err
	}
	id, err := crm.ParseRecordID(q.text("record"))
	if err != nil {
		return app.Invalid("record", "%s", err.Error())
	}
	return s.answer(w, r, caller.Actor, "point", func(rd *store.Reader, p *page) (int, error) {
		who, err := userNamed(rd, user)
		if err != nil {
			return 1, err
		}
		_, rec, err := app.LiveRecord(rd, q.text("entity"), id)
		if err != nil {
			return 2, err
		}
		why, err := access.Explain(rd, who, s.now(), rec)
		if err != nil {
			return 2, err
		}
		return 2, p.marshal(why)
	})
}

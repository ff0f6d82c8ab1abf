package records

import (
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// validateFeedback keeps scores on their scale, because one outlier would distort every average.
func validateFeedback(rd *store.Reader, req *crm.Request, _ time.Time) error {
	e := rd.Schema().Entity("feedback")
	if e == nil || e.Field("score") == nil {
		return nil
	}
	for r, err := range app.Edited(rd, e, req.Ops, "score", "kind") {
		if err != nil {
			return err
		}
		least, most := int64(1), int64(5)
		if kind := e.Field("kind"); kind != nil && r.Value(kind.ID).Str() == "nps" {
			least, most = 0, 10
		}
		if score := r.Value(e.Field("score").ID); !score.IsNull() && (score.Int() < least || score.Int() > most) {
			return app.Invalid("score", "a score is %d to %d", least, most)
		}
	}
	return nil
}

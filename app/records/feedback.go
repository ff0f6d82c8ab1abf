package records

import (
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// validateFeedback rejects scores that are out of range, because one outlier would distort every average.
func validateFeedback(rd *store.Reader, req *crm.Request, _ time.Time) error {
	e := rd.Schema().Entity("feedback")
	if e == nil || e.Field(field.Score) == nil {
		return nil
	}
	for r, err := range app.EditedRecords(rd, e, req.Ops, field.Score, field.Kind) {
		if err != nil {
			return err
		}
		minScore, maxScore := int64(1), int64(5)
		if e.Row(r).Text(field.Kind) == "nps" {
			minScore, maxScore = 0, 10
		}
		if score := e.Row(r).Value(field.Score); !score.IsNull() && (score.Int() < minScore || score.Int() > maxScore) {
			return app.Invalid("score", "the score must be between %d and %d", minScore, maxScore)
		}
	}
	return nil
}

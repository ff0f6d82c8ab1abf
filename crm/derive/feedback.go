package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// classifyFeedback sets the sentiment of each changed survey response.
func classifyFeedback(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "feedback" || now.Deleted || !e.fieldsChanged(was, now, []string{field.Kind, field.Score, field.Sentiment}) {
			continue
		}
		var v crm.Value
		if s := sentiment(e.value(now, field.Kind).Str(), e.value(now, field.Score)); s != "" {
			v = crm.ChoiceValue(s)
		}
		e.setIfValid(d, now, field.Sentiment, v)
	}
	return nil
}

// sentiment applies the standard thresholds. For NPS, 9 or 10 is a promoter and 6 or less is a detractor.
// For CSAT, 4 or 5 is satisfied.
func sentiment(kind string, score crm.Value) string {
	n := score.Int()
	switch {
	case score.IsNull():
	case kind == "nps" && n >= 9:
		return "promoter"
	case kind == "nps" && n >= 7:
		return "passive"
	case kind == "nps":
		return "detractor"
	case kind == "csat" && n >= 4:
		return "satisfied"
	case kind == "csat" && n == 3:
		return "neutral"
	case kind == "csat":
		return "dissatisfied"
	}
	return ""
}

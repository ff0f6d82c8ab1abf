package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// judge says of each answer of a customer what it means.
func judge(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "feedback" || now.Deleted || !e.differs(was, now, []string{"kind", "score", "standing"}) {
			continue
		}
		var v crm.Value
		if s := standing(e.value(now, "kind").Str(), e.value(now, "score")); s != "" {
			v = crm.ChoiceValue(s)
		}
		e.put(d, now, "standing", v)
	}
	return nil
}

// standing follows the usual bounds: who answers 9 or 10 of 10 is a promoter and up to 6
// a detractor; who gives 4 or 5 of 5 is satisfied.
func standing(kind string, score crm.Value) string {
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

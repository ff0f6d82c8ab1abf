package httpapi

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// givenByUs refuses a customer's new record that has its number or its id. No right can say it: the node numbers
// records before they are judged, and one with the id of a contact would be that person's, whomever it names.
func givenByUs(e *crm.Entity, in []member) error {
	for _, m := range in {
		if f := e.Field(m.name); m.name == "id" || f != nil && f.Series != "" {
			return &crm.Error{Code: crm.CodeForbidden, Item: m.name, Message: "this is given by us: leave it out"}
		}
	}
	return nil
}

// checkLinks refuses a link to what the reader does not show, in the same words whether that is there or not.
func checkLinks(rd *store.Reader, ops []crm.Op) error {
	for _, op := range ops {
		for _, c := range op.Cells {
			f := rd.Schema().EntityByID(op.Entity).FieldByID(c.Field)
			if f.Kind != crm.Link || c.Value.IsNull() {
				continue
			}
			if _, _, err := liveRecord(rd, f.Target, c.Value.Link()); err != nil {
				return under(f.Name, err)
			}
		}
	}
	return nil
}

// checkScores keeps feedback on its scale: one answer beyond it would decide the average of all.
func checkScores(rd *store.Reader, ops []crm.Op) error {
	e := rd.Schema().Entity("feedback")
	if e == nil || e.Field("score") == nil {
		return nil
	}
	for r, err := range left(rd, e, ops) {
		if err != nil {
			return err
		}
		least, most := int64(1), int64(5)
		if kind := e.Field("kind"); kind != nil && r.Value(kind.ID).Str() == "nps" {
			least, most = 0, 10
		}
		if score := r.Value(e.Field("score").ID); !score.IsNull() && (score.Int() < least || score.Int() > most) {
			return invalid("score", "a score is %d to %d", least, most)
		}
	}
	return nil
}

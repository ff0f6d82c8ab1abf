package access

import (
	"github.com/tradepost-crm/tradepost/crm/field"
)

// ownsCaseOf reports whether r is an activity of a case that the actor owns. A user who is assigned a case outside their
// territories needs its conversation too.
func (s *Scope) ownsCaseOf(r Row) (bool, error) {
	e := s.view.Schema().EntityByID(r.Entity)
	if e == nil || e.Name != "activity" || s.user.IsZero() || e.Field(field.Case) == nil {
		return false, nil
	}
	cases, id := s.schema.Entity("case"), r.Value(e.Field(field.Case).ID).Link()
	if cases == nil || id.IsZero() {
		return false, nil
	}
	c, err := s.view.Record(cases.ID, id)
	return c != nil && !c.Deleted && s.view.Schema().Row(c).Link(field.Owner) == s.user, err
}

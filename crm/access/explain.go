package access

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Reason says whether somebody may do something with a record, and why.
type Reason struct {
	Action string   `json:"action"`
	May    bool     `json:"may"`
	Level  string   `json:"level"` // how far the right reaches that says so
	Roles  []string `json:"roles"` // that have it, or a farther one
	Why    string   `json:"why"`   // all, territory, own, team or shared: what makes the record his to act on; beyond: the right does not reach it; none: he has no right
}

// An Explanation says what somebody may do with one record.
type Explanation struct {
	Roles   []string `json:"roles"`          // that he has now, also in an emergency
	Open    bool     `json:"open,omitempty"` // they keep nothing from him
	Reasons []Reason `json:"reasons"`        // one for each action
	Hidden  []string `json:"hidden"`         // names of the fields that he does not see
	Fixed   []string `json:"fixed"`          // names of those that he sees and does not enter
}

// Explain says what the actor may do with a record, and which of his rights say so.
func Explain(v crm.View, actor string, now time.Time, r *crm.Record) (Explanation, error) {
	emergency, err := EmergencyOf(v, actor, now)
	if err != nil {
		return Explanation{}, err
	}
	s, err := sightOf(v, actor, Read, emergency)
	if err != nil {
		return Explanation{}, err
	}
	if s == nil {
		s = &Sight{roles: &roles{open: true}}
	}
	out := Explanation{Roles: append([]string{}, s.names...), Open: s.open, Hidden: []string{}, Fixed: []string{}}
	for a := range actions {
		why := Reason{Action: a.String(), May: true, Level: All.String(), Roles: out.Roles, Why: All.String()}
		if !s.open {
			if why, err = s.reason(a, r); err != nil {
				return out, err
			}
		}
		out.Reasons = append(out.Reasons, why)
	}
	if s.open {
		return out, nil
	}
	for _, f := range v.Schema().EntityByID(r.Entity).Fields {
		switch g := s.grants[r.Entity]; {
		case f.ID < crm.FirstField:
		case slices.Contains(g.closed[Read], f.ID):
			out.Hidden = append(out.Hidden, f.Name)
		case slices.Contains(g.closed[Edit], f.ID):
			out.Fixed = append(out.Fixed, f.Name)
		}
	}
	return out, nil
}

func (s *Sight) reason(a Action, r *crm.Record) (Reason, error) {
	l := s.reach(a, r.Entity)
	why := Reason{Action: a.String(), Level: l.String(), Roles: []string{}, Why: "none"}
	e := s.view.Schema().EntityByID(r.Entity)
	for _, name := range s.names {
		if l != None && rolesOf(s.view.Schema(), []string{name}, Read).grants[e.ID].reach[a] >= l {
			why.Roles = append(why.Roles, name)
		}
	}
	for _, near := range []Level{Own, Team, Territory, All} {
		if near > l {
			break
		}
		ok, err := s.within(near, rowOf(r))
		if err != nil {
			return why, err
		}
		if ok {
			why.May, why.Why = true, near.String()
			return why, nil
		}
	}
	if l == None {
		return why, nil
	}
	why.Why = "beyond"
	may, err := s.May(a, r)
	if may {
		why.May, why.Why = true, "shared"
	}
	return why, err
}

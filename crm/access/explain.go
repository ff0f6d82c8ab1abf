package access

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Reason says whether an actor may perform an action on a record, and why.
type Reason struct {
	Action  string   `json:"action"`
	Allowed bool     `json:"allowed"`
	Level   string   `json:"level"` // access level of the deciding permission
	Roles   []string `json:"roles"` // the actor's roles that grant that level or a wider one
	// Basis is what grants access: all, territory, own, team or shared. It is beyond if the record is outside the
	// access level, and none if there is no permission.
	Basis string `json:"basis"`
}

// An Explanation describes an actor's access to one record.
type Explanation struct {
	Roles        []string `json:"roles"`                  // current roles, including a break-glass role
	Unrestricted bool     `json:"unrestricted,omitempty"` // the roles grant full access
	Reasons      []Reason `json:"reasons"`                // one for each action
	Hidden       []string `json:"hidden"`                 // names of hidden fields
	ReadOnly     []string `json:"read_only"`              // names of read-only fields
}

// Explain reports what the actor may do with a record at a node, and which permissions allow it.
func Explain(v crm.View, actor string, node crm.NodeID, now time.Time, r *crm.Record) (Explanation, error) {
	breakGlass, err := BreakGlassOf(v, actor, node, now)
	if err != nil {
		return Explanation{}, err
	}
	s, err := scopeOf(v, actor, Read, breakGlass)
	if err != nil {
		return Explanation{}, err
	}
	if s == nil {
		s = &Scope{roles: &roles{fullAccess: true}}
	}
	out := Explanation{Roles: append([]string{}, s.names...), Unrestricted: s.fullAccess, Hidden: []string{}, ReadOnly: []string{}}
	for a := range numActions {
		result := Reason{Action: a.String(), Allowed: true, Level: All.String(), Roles: out.Roles, Basis: All.String()}
		if !s.fullAccess {
			if result, err = s.explainAction(a, r); err != nil {
				return out, err
			}
		}
		out.Reasons = append(out.Reasons, result)
	}
	if s.fullAccess {
		return out, nil
	}
	for _, f := range v.Schema().EntityByID(r.Entity).Fields {
		switch g := s.grants[r.Entity]; {
		case f.ID < crm.FirstField:
		case slices.Contains(g.denied[Read], f.ID):
			out.Hidden = append(out.Hidden, f.Name)
		case slices.Contains(g.denied[Edit], f.ID):
			out.ReadOnly = append(out.ReadOnly, f.Name)
		}
	}
	return out, nil
}

func (s *Scope) explainAction(a Action, r *crm.Record) (Reason, error) {
	l := s.level(a, r.Entity)
	result := Reason{Action: a.String(), Level: l.String(), Roles: []string{}, Basis: "none"}
	e := s.view.Schema().EntityByID(r.Entity)
	for _, name := range s.names {
		if l != None && rolesOf(s.view.Schema(), []string{name}, Read).grants[e.ID].levels[a] >= l {
			result.Roles = append(result.Roles, name)
		}
	}
	for _, level := range []Level{Own, Team, Territory, All} {
		if level > l {
			break
		}
		ok, err := s.levelCovers(level, rowOf(r))
		if ok && a.writes() && l != All {
			ok, err = s.May(a, r) // a site setting must also belong to the actor's site
		}
		if err != nil {
			return result, err
		}
		if ok {
			result.Allowed, result.Basis = true, level.String()
			return result, nil
		}
	}
	if l == None {
		return result, nil
	}
	result.Basis = "beyond"
	allowed, err := s.May(a, r)
	if allowed {
		result.Allowed, result.Basis = true, "shared"
	}
	return result, err
}

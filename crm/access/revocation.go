package access

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A Change is the masters' state of a record that controls access. A replica that is far behind compares it with its
// own copy, to enforce revocations before the record itself arrives.
type Change struct {
	Entity crm.EntityID `json:"entity"`
	ID     crm.RecordID `json:"id"`
	Terms  []string     `json:"terms,omitempty"` // see termsOf
}

// ControlsAccess reports whether records of e can have a Change. e may be nil.
func ControlsAccess(e *crm.Entity) bool {
	return e != nil && (e.Name == "user" || e.ID == crm.EntityCredential || slices.Contains(privilegeEntities, e.Name))
}

// ChangeOf returns the Change for a record of e. It contains only values that every site holds.
func ChangeOf(e *crm.Entity, r *crm.Record) Change { return Change{e.ID, r.ID, termsOf(e, r)} }

// termsOf lists the values of r on which access depends. Access can narrow only if one of them disappears, so each
// role and each territory is a term of its own. A deleted record has none.
func termsOf(e *crm.Entity, r *crm.Record) []string {
	if r == nil || r.Deleted {
		return nil
	}
	terms := []string{"exists"}
	for _, f := range e.Fields {
		isUserTerm := e.Name == "user" && slices.Contains(identityFields, f.Name)
		isAccountTerm := e.ID == crm.EntityServiceAccount && !f.ReadOnly && f.ID != crm.ServiceAccountStarted
		switch {
		case !isUserTerm && !isAccountTerm && (e.ID != crm.EntitySite || f.ID != crm.SiteTerritories):
		case slices.Contains([]string{field.Roles, field.SigninSites, field.Territories}, f.Name):
			for _, element := range r.Value(f.ID).Set() {
				terms = append(terms, f.Name+"="+element)
			}
		default:
			terms = append(terms, fmt.Sprint(f.Name, "=", r.Value(f.ID)))
		}
	}
	return terms
}

// Revoked returns the actors, case-folded, to whom v may give access that changes take away. complete is false if
// others at the site may lose access too, because a role has changed or the site has lost a territory.
func Revoked(v crm.View, site string, changes []Change) (actors []string, complete bool, err error) {
	complete = true
	for _, c := range changes {
		e := v.Schema().EntityByID(c.Entity)
		if !ControlsAccess(e) || e.ID == crm.EntityPermission { // even a new permission can narrow a role
			complete = false
			continue
		}
		r, err := v.Record(c.Entity, c.ID)
		if err != nil {
			return nil, false, err
		}
		switch isLost := func(term string) bool { return !slices.Contains(c.Terms, term) }; {
		case !slices.ContainsFunc(termsOf(e, r), isLost):
		case e.ID == crm.EntitySite:
			complete = complete && r.Value(crm.SiteName).Str() != site
		default:
			actor, err := actorOfRecord(v, r)
			if err != nil {
				return nil, false, err
			}
			actors = append(actors, crm.FoldCase(actor))
		}
	}
	return actors, complete, nil
}

// actorOfRecord returns the actor of a user, a service account or a credential.
func actorOfRecord(v crm.View, r *crm.Record) (string, error) {
	users := v.Schema().Entity("user")
	switch r.Entity {
	case crm.EntityServiceAccount:
		return ServiceAccount{r}.Actor(), nil
	case crm.EntityCredential:
		id, err := crm.ParseRecordID(r.Value(crm.CredentialUser).Str())
		if err != nil {
			return "", err
		}
		if r, err = v.Record(users.ID, id); r == nil {
			return CustomerActor(id), err
		}
	}
	return users.Row(r).Text(field.Email), nil
}

// OnlyRemovesAccess reports whether there are ops, and they only deactivate users or sign them out.
func OnlyRemovesAccess(s *crm.Schema, ops []crm.Op) bool {
	users := s.Entity("user")
	isOtherChange := func(c crm.Input) bool {
		f := users.FieldByID(c.Field)
		return f == nil || f.Name != field.SignedOut && (f.Name != field.Active || !c.Value.Equal(crm.BoolValue(false)))
	}
	return users != nil && len(ops) > 0 && !slices.ContainsFunc(ops, func(op crm.Op) bool {
		return op.Kind != crm.OpPatch || op.Entity != users.ID || slices.ContainsFunc(op.Cells, isOtherChange)
	})
}
